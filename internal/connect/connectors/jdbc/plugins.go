package jdbc

import (
	"context"
	"log/slog"
	"net/url"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/jdbc/dialect"
	"barnabas/internal/connect/connectors/jdbc/dialect/mysql"
	"barnabas/internal/connect/connectors/jdbc/dialect/postgres"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/drivers/dbconn"
)

// Plugins returns the source and the sinks.
func Plugins() []connect.Plugin {
	return []connect.Plugin{
		{Name: "io.confluent.connect.jdbc.JdbcSourceConnector", Aliases: []string{"io.aiven.connect.jdbc.JdbcSourceConnector"},
			New: func() connect.Configurable { return new(sourceConnector) }},
		{Name: "io.confluent.connect.jdbc.JdbcSinkConnector", Aliases: []string{"io.aiven.connect.jdbc.JdbcSinkConnector"},
			New: func() connect.Configurable { return new(sinkConnector) }},
		{Name: "io.debezium.connector.jdbc.JdbcSinkConnector", New: func() connect.Configurable { return new(debeziumConnector) }},
	}
}

const reopens = "a failed task is reopened with the worker's back-off"

// database holds the settings that both connectors have.
type database struct {
	url, user, password, dialectName string
	properties                       map[string]string
	zoneName, calendarName           string
	quoting                          string
	quotes                           bool
	limits                           *confine.Limits

	// Set by validation.
	db       *dbconn.Config
	dialect  dialect.Dialect
	traits   *dialect.Traits
	calendar dialect.Calendar
}

// Confine implements confine.Plugin.
func (d *database) Confine(limits *confine.Limits) { d.limits = limits }

func (d *database) defineURL(k *connect.Keys) {
	k.Group("Database")
	key := k.String(&d.url, "connection.url", "", "A jdbc:postgresql://, jdbc:mysql:// or jdbc:mariadb:// URL. Several hosts are tried in order. "+
		"PG* environment variables and option files are ignored. It is treated as a secret if it contains a password.").Required()
	if text, _ := k.Lookup("connection.url"); strings.Contains(strings.ToLower(text), "password") || strings.Contains(text, "@") {
		key.Type("PASSWORD")
	}
}

func (d *database) define(k *connect.Keys) {
	d.defineURL(k)
	k.String(&d.user, "connection.user", "", "The database user.").Importance("HIGH")
	k.Password(&d.password, "connection.password", "The user's password.").Importance("HIGH")
	k.Prefixed(&d.properties, "connection.", "Further parameters, as in the URL. Those that apply are, on PostgreSQL, "+
		"user, password, channelBinding, sslmode, ssl, sslrootcert, sslcert, sslkey, sslpassword, connectTimeout, socketTimeout, currentSchema, options, "+
		"ApplicationName, targetServerType and readOnly; on MySQL, user, password, allowPublicKeyRetrieval, sslMode, useSSL, requireSSL, verifyServerCertificate, "+
		"trustServerCertificate, tlsVersions, serverSslCert, the key stores, connectTimeout, socketTimeout, sessionVariables, connectionCollation and zeroDateTimeBehavior.").Type("PASSWORD")
	k.String(&d.dialectName, "dialect.name", "", "The SQL dialect, which must be that of the URL.").Importance("LOW").
		OneOf("", "PostgreSqlDatabaseDialect", "MySqlDatabaseDialect", "GenericDatabaseDialect")
	k.String(&d.zoneName, "db.timezone", "UTC", "The time zone of timestamp columns that have none. On MySQL it should be the server's.")
	k.String(&d.calendarName, "date.calendar.system", "PROLEPTIC_GREGORIAN", "LEGACY reads and writes dates before 15 October 1582 in the Julian calendar, as java.util.Date does.").
		OneOf("LEGACY", "PROLEPTIC_GREGORIAN").Importance("LOW")
	k.String(&d.quoting, "quote.sql.identifiers", "always", "With never, names are folded to lower case on PostgreSQL, as unquoted names are. They are still quoted.").
		OneOf("always", "never")
	k.NoEffect(reopens, "connection.attempts", "connection.backoff.ms")
	k.Refuse("jdbc.credentials.provider.class", "Java classes cannot be loaded; use a config provider in connection.password",
		"io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider")
	k.Bool(&d.quotes, "sql.quote.identifiers", true, "Aiven's key. false is quote.sql.identifiers=never.").Importance("LOW")
	k.Validate(d.validate)
}

func (d *database) validate() (err error) {
	text := d.url
	for _, name := range sorting.Keys(d.properties) {
		separator := "?"
		if strings.Contains(text, "?") {
			separator = "&"
		}
		text += separator + url.QueryEscape(name) + "=" + url.QueryEscape(d.properties[name])
	}
	d.db, err = dbconn.ParseURL(text)
	if err != nil {
		return connect.Invalid("connection.url", "%v", err)
	}
	d.db.Limits = d.limits
	if err := d.limits.CheckPaths("connection.url", d.db.TLS.Paths()...); err != nil {
		return err
	}
	if d.db.User == "" {
		d.db.User = d.user
	}
	if d.db.Password == "" {
		d.db.Password = d.password
	}
	if d.db.User == "" {
		return connect.Invalid("connection.user", "a user is required, here or in the URL")
	}
	d.dialect = mysql.Dialect{}
	if d.db.Dialect == dbconn.Postgres {
		d.dialect = postgres.Dialect{}
	}
	d.traits = d.dialect.Traits()
	if d.dialectName != "" && d.dialectName != "GenericDatabaseDialect" && d.dialectName != d.traits.ConfluentName {
		return connect.Invalid("dialect.name", "the URL is that of %v", d.db.Dialect)
	}
	d.quotes = d.quotes && d.quoting != "never"
	d.calendar.Julian = d.calendarName == "LEGACY"
	d.calendar.Zone, err = codec.LoadZone(d.zoneName)
	if err != nil || d.zoneName == "" {
		return connect.Invalid("db.timezone", "%q is neither a zone such as Europe/Paris nor an offset such as +02:00", d.zoneName)
	}
	return nil
}

// fold returns the name that the server would make of an identifier under quote.sql.identifiers.
func (d *database) fold(name string) string {
	if !d.quotes && d.traits.FoldsNames {
		return strings.ToLower(name)
	}
	return name
}

func (d *database) open(ctx context.Context) (dialect.Conn, error) { return d.dialect.Open(ctx, d.db) }

// openForTask is open with a warning about the URL.
func (d *database) openForTask(ctx context.Context, log *slog.Logger) (dialect.Conn, error) {
	if len(d.db.Ignored) > 0 {
		log.Warn("these connection parameters are unknown or tune a Java driver, and have no effect", "parameters", strings.Join(d.db.Ignored, ","))
	}
	return d.open(ctx)
}

func (d *database) warnOfZone(db dialect.Conn, log *slog.Logger) {
	if db.Shifts(d.calendar.Zone) {
		log.Warn("db.timezone differs from the session's time zone, so TIMESTAMP columns are shifted", "db.timezone", d.zoneName)
	}
}

package dbconn

import (
	"strings"
	"time"

	"barnabas/internal/connect/confine"
)

// Dialect is a family of servers that share a protocol.
type Dialect int

// The dialects. MySQL includes MariaDB.
const (
	Postgres Dialect = iota + 1
	MySQL
)

func (d Dialect) String() string {
	if d == Postgres {
		return "PostgreSQL"
	}
	return "MySQL"
}

// Quote quotes each name as an identifier and joins them with dots. Empty names are left out.
// A zero byte, which no identifier can hold and which would end a PostgreSQL query, becomes U+FFFD.
func (d Dialect) Quote(names ...string) string {
	quote := "`"
	if d == Postgres {
		quote = `"`
	}
	quoted := make([]string, 0, len(names))
	for _, name := range names {
		if name != "" {
			name = strings.ReplaceAll(name, "\x00", "\uFFFD")
			quoted = append(quoted, quote+strings.ReplaceAll(name, quote, quote+quote)+quote)
		}
	}
	return strings.Join(quoted, ".")
}

// Config describes how to reach a database.
type Config struct {
	Dialect        Dialect
	Addrs          []string // "host:port", tried in order
	Database       string
	User, Password string
	TLS            TLS
	ConnectTimeout time.Duration // for each address, including the login; 0 means 30 s
	ReadTimeout    time.Duration // for each read from the socket; 0 means none
	// Limits are those of the connector's owner, or nil.
	Limits *confine.Limits

	// PostgreSQL only.
	Application    string            // application_name; "" means "barnabas-connect"
	Params         map[string]string // startup parameters, such as replication=database; they override the defaults
	Target         string            // "primary", "standby", or "" for any server
	ChannelBinding string            // "disable", "require", or "" to use it if possible
	ReadOnly       bool              // for the caller: start transactions as READ ONLY
	UntypedText    bool              // for the caller: stringtype=unspecified, with which the server reads a text as its column's type
	// LocalSettings leaves bytea_output, extra_float_digits and search_path to the caller, who sets them
	// in each transaction. A pooler refuses them at the login, or drops them.
	LocalSettings bool

	// MySQL only.
	AllowPublicKeyRetrieval bool
	Collation               string // of utf8mb4, or "" for the server's default; it must be a plain name
	SessionVariables        string // assignments for SET, run after the login
	ZeroDatesAsNull         bool   // for the caller: read 0000-00-00 as null

	// Ignored lists the URL's parameters that have no effect, for a warning.
	Ignored []string
}

package mysql

import (
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/posix"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

// driverTLS is the strictest mode that the properties of the JDBC driver ask for. They can only
// make database.ssl.mode stricter, so that a leftover useSSL=false does not turn TLS off.
type driverTLS struct {
	mode dbconn.TLSMode
	key  string // the key that asks for mode, or "" if none requires TLS
}

func (t *driverTLS) define(k *connect.Keys, property string, ifTrue dbconn.TLSMode) {
	for _, name := range cdc.DriverKeys(k, property) {
		text, _ := k.Lookup(name)
		switch strings.ToLower(strings.TrimSpace(text)) {
		case "false", "no":
			k.NoEffect("only database.ssl.mode can relax TLS", name)
		default:
			k.String(new(string), name, "", "Makes database.ssl.mode stricter.").OneOf("true", "yes")
			t.raise(name, ifTrue)
		}
	}
}

func (t *driverTLS) defineMode(k *connect.Keys) {
	for _, name := range cdc.DriverKeys(k, "sslMode") {
		text, _ := k.Lookup(name)
		mode, err := dbconn.ParseTLSMode(strings.TrimSpace(text))
		if err == nil && mode < dbconn.Require {
			k.NoEffect("only database.ssl.mode can relax TLS", name)
			continue
		}
		k.String(new(string), name, "", "Makes database.ssl.mode stricter.").Check(func(string) error { return err })
		t.raise(name, mode)
	}
}

func (t *driverTLS) raise(key string, mode dbconn.TLSMode) {
	if t.key == "" || mode > t.mode {
		t.mode = mode
		t.key = key
	}
}

// defineDriverKeys declares the keys that Debezium passes on to its JDBC driver. One that has an
// equivalent is honored, one that concerns security is refused, and the rest log a
// warning. It must follow defineConnection, whose TLS settings it completes.
func (c *Connector) defineDriverKeys(k *connect.Keys) {
	var asked driverTLS
	ifUsed := dbconn.Require
	if c.name == "mariadb" {
		ifUsed = dbconn.VerifyFull // as in MariaDB's driver
	}
	asked.define(k, "useSSL", ifUsed)
	asked.define(k, "useSsl", ifUsed)
	asked.define(k, "requireSSL", dbconn.Require)
	asked.define(k, "verifyServerCertificate", dbconn.VerifyCA)
	asked.defineMode(k)
	tls := &c.server.TLS
	if asked.key != "" || modeRequiresTLS(k) {
		c.defineStore(k, "trustCertificateKeyStore", &tls.RootFile, &tls.RootPassword)
		c.defineStore(k, "clientCertificateKeyStore", &tls.KeyFile, &tls.KeyPassword)
	}
	k.Validate(func() error {
		if asked.key == "" {
			return nil
		}
		if _, set := k.Lookup("database.ssl.mode"); set && tls.Mode == dbconn.Disable {
			return connect.Invalid(asked.key, "it requires TLS, which database.ssl.mode turns off")
		}
		tls.Mode = max(tls.Mode, asked.mode)
		return nil
	})

	const directLogin = "the connector logs in directly, with database.user and database.password"
	for _, prefix := range []string{"database.", "driver."} {
		for _, property := range []string{"ssl*", "tls*", "enabledSSL*", "enabledSsl*", "trustStore*", "keyStore*", "serverSslCert"} {
			k.Refuse(prefix+property, "use the keys database.ssl.*")
		}
		defineTLSVersions(k, prefix+"enabledTLSProtocols")
		defineTLSVersions(k, prefix+"tlsVersions")
		for _, property := range []string{"socketFactory", "socksProxyHost", "authenticationPlugins", "disabledAuthenticationPlugins", "restrictedAuth", "credentialType", "serverRSAPublicKeyFile"} {
			k.Refuse(prefix+property, directLogin)
		}
	}
	k.Refuse("driver.trustCertificate*", "use the keys database.ssl.*")
	k.Refuse("driver.clientCertificate*", "use the keys database.ssl.*")
	k.Refuse("driver.user", directLogin)
	k.Refuse("driver.password", directLogin)
	k.NoEffect("use database.initial.statements", "driver.sessionVariables", "driver.initSql")
	k.NoEffect("there is no JDBC driver", "driver.")
}

// defineTLSVersions refuses a list of versions only if it forbids TLS 1.2, which the connector would use nevertheless.
func defineTLSVersions(k *connect.Keys, name string) {
	const reason = "TLS 1.2 and 1.3 are always allowed"
	if text, _ := k.Lookup(name); strings.Contains(strings.ToLower(text), "tlsv1.2") {
		k.NoEffect(reason, name)
		return
	}
	k.Refuse(name, reason, "TLSv1.2", "TLSv1.2,TLSv1.3")
}

// modeRequiresTLS reports whether database.ssl.mode is set to a mode that requires TLS.
func modeRequiresTLS(k *connect.Keys) bool {
	text, _ := k.Lookup("database.ssl.mode")
	mode, err := dbconn.ParseTLSMode(strings.TrimSpace(text))
	return err == nil && mode >= dbconn.Require
}

// defineStore declares the driver's properties for a key store. The keys database.ssl.* take precedence.
func (c *Connector) defineStore(k *connect.Keys, store string, file, password *string) {
	var location, secret string
	for _, name := range cdc.DriverKeys(k, store+"Url") {
		k.String(&location, name, "", "The file: URL of the store.")
		k.Validate(func() error { return c.server.Limits.CheckPaths(name, pathOfStore(location)) })
	}
	for _, name := range cdc.DriverKeys(k, store+"Password") {
		k.Password(&secret, name, "Password of the store.")
	}
	for _, name := range cdc.DriverKeys(k, store+"Type") {
		k.NoEffect("the type of a store is detected", name)
	}
	k.Validate(func() error {
		if *file == "" && location != "" {
			*file = pathOfStore(location)
			*password = secret
		}
		return nil
	})
}

func pathOfStore(url string) string { return posix.PathOfURL(strings.TrimPrefix(url, "file:")) }

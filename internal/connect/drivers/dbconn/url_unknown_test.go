package dbconn

import (
	"crypto/tls"
	"strings"
	"testing"
)

func TestHarmlessAndUnknownParametersAreListed(t *testing.T) {
	for url, want := range map[string]string{
		"mysql://h/d?createDatabaseIfNotExist=true&tinyInt1isBit=true&new=1": "createDatabaseIfNotExist,tinyInt1isBit,new",
		"mysql://h/d?characterEncoding=latin1&allowLoadLocalInfile=true":     "characterEncoding,allowLoadLocalInfile",
		"mysql://h/d?connectionCollation=utf8mb4_unicode_ci":                 "",
		"mysql://h/d?connectionCollation=utf8mb4_bin,a%3Db":                  "connectionCollation",
		"mysql://h/d?jdbcCompliantTruncation=false":                          "jdbcCompliantTruncation",
		"postgresql://h/d?useSSL=false&targetServerType=preferSecondary":     "useSSL,targetServerType",
		"postgresql://h/d?password=a&hunter=2&more=3&user=u&charSet=UTF8":    "(one after the password),(one after the password),charSet",
	} {
		if got, err := ParseURL("jdbc:" + url); err != nil || strings.Join(got.Ignored, ",") != want {
			t.Errorf("%s: got %+v, %v", url, got, err)
		}
	}
}

func TestParametersAboutSecurityOrDataAreRefused(t *testing.T) {
	for _, url := range []string{"postgresql://h/d?sslmod=verify-full", "postgresql://h/d?useSSL=true", "postgresql://h/d?PGHOST=other",
		"postgresql://h/d?requireAuth=scram-sha-256", "mysql://h/d?forceConnectionTimeZoneToSession=true", "mysql://h/d?socksProxyHost=p",
		"mysql://h/d?enabledTLSProtocols=TLSv1.1", "mariadb://h/d?initSql=x"} {
		_, parameter, _ := strings.Cut(url, "?")
		name, _, _ := strings.Cut(parameter, "=")
		if _, err := ParseURL("jdbc:" + url); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v", url, err)
		}
	}
}

func TestFactoryThatVerifiesNeedsAModeThatVerifies(t *testing.T) {
	const url = "jdbc:postgresql://h/d?sslfactory=org.postgresql.ssl.DefaultJavaSSLFactory&"
	for _, query := range []string{"", "sslmode=allow", "sslmode=prefer", "sslmode=require", "ssl=true&sslmode=require"} {
		if _, err := ParseURL(url + query); err == nil || !strings.Contains(err.Error(), "sslfactory") || !strings.Contains(err.Error(), "verify-ca") {
			t.Errorf("%s: got %v", query, err)
		}
	}
	for query, want := range map[string]TLSMode{"sslmode=disable": Disable, "sslmode=verify-ca": VerifyCA, "sslmode=verify-full": VerifyFull, "ssl=true": VerifyFull} {
		if c, err := ParseURL(url + query); err != nil || c.TLS.Mode != want {
			t.Errorf("%s: got %+v, %v", query, c, err)
		}
	}
}

func TestURLLimitsTheTLSVersions(t *testing.T) {
	for query, want := range map[string][2]uint16{
		"enabledTLSProtocols=TLSv1.2":                    {tls.VersionTLS12, tls.VersionTLS12},
		"tlsVersions=TLSv1.3":                            {tls.VersionTLS13, tls.VersionTLS13},
		"enabledSslProtocolSuites=TLSv1,TLSv1.3,TLSv1.2": {tls.VersionTLS12, tls.VersionTLS13},
	} {
		c, err := ParseURL("jdbc:mysql://h/d?" + query)
		if err != nil {
			t.Fatal(err)
		}
		secure, err := c.TLS.attempts(nil, "h", 1)
		if err != nil || [2]uint16{secure.TLSConfig.MinVersion, secure.TLSConfig.MaxVersion} != want {
			t.Errorf("%s: got %+v, %v", query, secure, err)
		}
	}
}

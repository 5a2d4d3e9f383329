package dbconn

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"barnabas/internal/connect/connectors/dbtest"
)

func TestTLSModesVerifyTheIssuerAndTheHost(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	root := filepath.Join(t.TempDir(), "root.pem")
	if err := os.WriteFile(root, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		mode, root, host string
		accepted         bool
		// wrongName is set if the name must be what is refused, so that a trusted issuer would not help.
		wrongName bool
	}{
		{mode: "require", host: "other.test", accepted: true},
		{mode: "verify-ca", root: root, host: "other.test", accepted: true},
		{mode: "verify-ca", host: "127.0.0.1"},
		{mode: "verify-ca", host: "other.test", wrongName: true},
		{mode: "VERIFY_CA", host: "192.0.2.1", wrongName: true},
		{mode: "verify-full", root: root, host: "127.0.0.1", accepted: true},
		{mode: "verify-full", root: root, host: "other.test"},
		{mode: "verify_identity", host: "127.0.0.1"},
	} {
		mode, err := ParseTLSMode(c.mode)
		if err != nil {
			t.Fatal(err)
		}
		config, err := (&TLS{Mode: mode, RootFile: c.root}).attempts(nil, c.host, 1)
		if err != nil {
			t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), config.TLSConfig)
		if err == nil {
			_ = conn.Close()
		}
		_, wrongName := errors.AsType[x509.HostnameError](err)
		if (err == nil) != c.accepted || (err != nil && Classify(err) != Refused) || (c.wrongName && !wrongName) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestRequiredTLSDoesNotFallBackToPlainText(t *testing.T) {
	respond := func(*dbtest.Session, string, []any) *dbtest.Result { return nil }
	postgres := dbtest.StartPostgres(t, respond)
	mysql := dbtest.StartMySQL(t, "9.6.0", respond)
	for _, mode := range []TLSMode{Prefer, Require, VerifyCA, VerifyFull} {
		c := Config{User: "u", Addrs: []string{"127.0.0.1:" + postgres.Port}, TLS: TLS{Mode: mode}}
		_, postgresErr := c.ConnectPostgres(t.Context())
		c.Addrs = []string{"127.0.0.1:" + mysql.Port}
		_, mysqlErr := c.ConnectMySQL(t.Context())
		if (postgresErr == nil) != (mode == Prefer) || (mysqlErr == nil) != (mode == Prefer) {
			t.Errorf("mode %d: %v; %v", mode, postgresErr, mysqlErr)
		}
	}
}

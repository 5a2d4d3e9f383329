package kafkaconn

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/clientopt"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/tlsconfig"
)

func TestAnOwnersClientResolvesNoVariableOfTheWorker(t *testing.T) {
	t.Setenv("CANARY", "canary")
	properties := client.Properties{"bootstrap.servers": "127.0.0.1:1", "acks": "${env:CANARY}", "config.providers": "env",
		"config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"}
	if _, err := NewProducer(nil, properties); err == nil || !strings.Contains(err.Error(), "canary") {
		t.Errorf("without an owner: %v", err)
	}
	_, openErr := NewProducer(new(confine.Limits), properties)
	for _, err := range []error{openErr, Check(new(confine.Limits), client.ForProducer, properties)} {
		if err == nil || strings.Contains(err.Error(), "canary") {
			t.Errorf("with an owner: %v", err)
		}
	}
}

// serveTLS completes handshakes on loopback until the test ends.
func serveTLS(t *testing.T, authority *catest.Authority) (address string) {
	t.Helper()
	stores, err := tlsconfig.Load(authority.Properties("server"))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", stores.Server(tls.NoClientCert))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = conn.(*tls.Conn).HandshakeContext(t.Context()) // The client reports a failure.
			_ = conn.Close()
		}
	}()
	return listener.Addr().String()
}

func TestAnOwnersClientChecksWhatItDials(t *testing.T) {
	authority := catest.New(t)
	address := serveTLS(t, authority)
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "ca.pem"), authority.CertPEM, 0o600); err != nil {
		t.Fatal(err)
	}
	dial := func(protocol string, forbidden ...netip.Prefix) error {
		var engine *kgo.Client
		limits := &confine.Limits{Files: localfs.Home(home, nil), Forbidden: forbidden}
		admin, err := NewAdmin(limits, client.Properties{"bootstrap.servers": address, "security.protocol": protocol, "ssl.truststore.location": "ca.pem"},
			func(s *clientopt.Settings) {
				s.OnAdminConn = func(conn *adminconn.Conn) { engine = adminconn.ClientOf(conn.Engine) }
			})
		if err != nil {
			t.Fatal(err)
		}
		conn, err := engine.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))(t.Context(), "tcp", address)
		if err == nil {
			_ = conn.Close() // The server may have closed it first.
		}
		return errors.Join(err, admin.Close())
	}
	for _, protocol := range []string{"PLAINTEXT", "SSL"} {
		if err := dial(protocol); err != nil {
			t.Errorf("%s to an allowed address: %v", protocol, err)
		}
		if err := dial(protocol, netip.MustParsePrefix("127.0.0.1/32")); !errors.Is(err, confine.ErrAddress) {
			t.Errorf("%s to a forbidden address: %v", protocol, err)
		}
	}
	if err := os.WriteFile(filepath.Join(home, "ca.pem"), catest.New(t).CertPEM, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](dial("SSL")); !untrusted {
		t.Error("a server of another authority is trusted")
	}
}

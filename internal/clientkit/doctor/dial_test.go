package doctor

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca"
)

func TestAnExpiredCertificateCallsForRenewal(t *testing.T) {
	authority, err := ca.New("test", time.Now().Add(time.Hour))
	must(t, err)
	pair, err := authority.Issue(pkix.Name{CommonName: "node"}, []string{"127.0.0.1"}, time.Now().Add(-time.Minute))
	must(t, err)
	certificate, err := tls.X509KeyPair(pair.CertPEM, pair.KeyPEM)
	must(t, err)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}})
	must(t, err)
	t.Cleanup(func() { must(t, listener.Close()) })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = conn.(*tls.Conn).Handshake() // the client reports the result
			_ = conn.Close()
		}
	}()
	roots := x509.NewCertPool()
	roots.AddCert(authority.Certificate)
	_, failure := tls.Dial("tcp", listener.Addr().String(), &tls.Config{RootCAs: roots})
	e := &exam{SecurityProtocol: "SSL", Timeout: testwait.Limit}
	if cause, action := e.explain(t.Context(), listener.Addr().String(), failure); !strings.Contains(cause, "expired") || !strings.Contains(action, "barnabas secure renew") {
		t.Errorf("%s: %s", cause, action)
	}
}

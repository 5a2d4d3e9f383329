package httpd

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"
)

func TestHTTPSFollowsASwappedLinkAndReportsExpiry(t *testing.T) {
	t.Parallel()
	authority := catest.New(t)
	link := filepath.Join(t.TempDir(), "tls.pem")
	swap := func(left time.Duration) (metric string) {
		pair, err := authority.Issue(pkix.Name{CommonName: "service"}, []string{"127.0.0.1"}, time.Now().Add(left))
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.Symlink(catest.File(t, pair.KeyStore()), link+".new"), os.Rename(link+".new", link)); err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf(`barnabas_tls_certificate_expiry_timestamp_seconds{listener="https",store="keystore"} %v`, float64(pair.Certificate.NotAfter.Unix()))
	}
	swap(time.Hour)
	s, _ := start(t, "listeners=https://127.0.0.1:0", "ssl.keystore.location="+link)
	want := swap(48 * time.Hour)
	roots := x509.NewCertPool()
	roots.AddCert(authority.Certificate)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}}
	testwait.NoError(t, "the new certificate", func() error {
		response, err := client.Get(s.URLs()[0] + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		if err := errors.Join(err, response.Body.Close()); err != nil {
			t.Fatal(err)
		}
		left := time.Until(response.TLS.PeerCertificates[0].NotAfter)
		if left > time.Hour && strings.Contains(string(text), want) {
			return nil
		}
		return fmt.Errorf("the certificate expires in %v; want %s in\n%s", left, want, text)
	})
}

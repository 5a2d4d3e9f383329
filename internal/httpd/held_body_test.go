package httpd

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

func echoHeldBody(r *Request) (any, error) {
	body, err := r.HoldBody(time.Millisecond)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	stream, err := body.Stream("text/plain")
	if err == nil {
		_, err = io.Copy(stream, body)
	}
	return nil, err
}

func TestAHeldBodyWithExpectBecomesAStreamOverTLS(t *testing.T) {
	id := newIdentity(t, "server")
	settings := NewSettings(map[string]string{"listeners": "https://127.0.0.1:0", "ssl.keystore.location": id.keyStore, "idle.timeout.ms": "600000"})
	service := Service{Name: "test", Routes: []Route{{Method: "POST", Path: "/echo", Handle: echoHeldBody}}}
	s, err := Start(ReadConfig(settings, 0), service, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	roots := x509.NewCertPool()
	roots.AddCert(id.Leaf)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ExpectContinueTimeout: testwait.Limit}
	body, more := io.Pipe()
	request, err := http.NewRequestWithContext(testwait.Context(t), "POST", s.URLs()[0]+"/echo", body)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Expect", "100-continue")
	response, err := transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.WriteString(more, "after the headers")
	err = errors.Join(err, more.Close())
	got, readErr := io.ReadAll(response.Body)
	if err := errors.Join(err, readErr, response.Body.Close()); err != nil || string(got) != "after the headers" {
		t.Errorf("got %q, %v", got, err)
	}
}

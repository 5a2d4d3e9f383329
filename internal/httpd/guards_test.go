package httpd

import (
	"bytes"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

func TestOnlyTheListedPathsAreOpen(t *testing.T) {
	a := Authentication{ByService: true, OpenPaths: []string{"/one", "/tree/*"}}
	for path, want := range map[string]bool{"/one": true, "/one/below": false, "/tree": true, "/tree/a/b": true, "/trees": false, "/livez/a": false} {
		if got := a.IsOpen(&url.URL{Path: path}); got != want {
			t.Errorf("%s: open is %v", path, got)
		}
	}
}

func TestAUserNeedsOneOfTheRoles(t *testing.T) {
	for _, c := range []struct {
		user, required string
		want           bool
	}{
		{user: "p", required: "**", want: true}, {user: "p,dev", required: "*", want: true},
		{user: "p", required: "*"}, {user: "p, ", required: "*"}, {user: "admin,dev", required: "admin"},
	} {
		if u, err := parseUser(c.user, []string{c.required}); err != nil || u.allowed != c.want {
			t.Errorf("%+v: allowed is %v (%v)", c, u.allowed, err)
		}
	}
}

func TestAHostOrOriginMustMatchWhole(t *testing.T) {
	s := &Server{config: Config{AlwaysCheckHost: true, HostName: "own.test"}}
	for _, c := range []struct {
		host, origin string
		refused      bool
	}{
		{host: "own.test", origin: "http://own.test"},
		{host: "own.test.other.test", refused: true},
		{host: "own.test", origin: "http://own.test.other.test", refused: true},
		{host: "own.test", origin: "https://own.test:1", refused: true},
	} {
		raw := &http.Request{Host: c.host, Header: http.Header{"Origin": {c.origin}}}
		if got := s.checkBrowser(&Request{Request: raw.WithContext(t.Context()), server: &s.requestEnv, writer: httptest.NewRecorder()}); got != c.refused {
			t.Errorf("%+v: refused is %v", c, got)
		}
	}
}

func TestOnlyAWholeUncompressedBodyReachesAHandler(t *testing.T) {
	s, _ := start(t)
	conn := dial(t, s, "POST /echo/1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n{}")
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if response, err := io.ReadAll(conn); !bytes.HasPrefix(response, []byte("HTTP/1.1 400")) {
		t.Errorf("a body that ends early: %s, %v", response, err)
	}
	if status, text, _ := call(s, "POST /echo/1", strings.NewReader("{}"), "Content-Encoding", "gzip"); status != 415 {
		t.Errorf("a compressed body: %d %s", status, text)
	}
}

func TestABufferIsReleasedOnlyAfterItHasBeenSentWhole(t *testing.T) {
	route := Route{Method: "POST", Path: "/echo", Status: 200, Handle: func(r *Request) (any, error) {
		body, err := r.ReadBodyInto(append(make([]byte, 0, 100), "an earlier request"...))
		return Raw{Body: body, Sent: func() { clear(body) }}, err
	}}
	config := ReadConfig(NewSettings(map[string]string{"client.timeout.ms": "60000"}), 0)
	s, err := Start(config, Service{Name: "test", Routes: []Route{route}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []int{1, writeChunk} {
		want := strings.Repeat("abc", n)
		if status, got, _ := call(s, "POST /echo", strings.NewReader(want)); status != 200 || got != want {
			t.Errorf("%d bytes come back as %d: %d %.40q", len(want), len(got), status, got)
		}
	}
	if err := s.Close(); err != nil || s.buffered.Load() != 0 {
		t.Errorf("%d bytes are still charged (%v)", s.buffered.Load(), err)
	}
}

func TestOnlyTheEnabledTLSVersionsAreOffered(t *testing.T) {
	for enabled, want := range map[string][2]uint16{"TLSv1.3": {tls.VersionTLS13, 0}, "TLSv1.2": {tls.VersionTLS12, tls.VersionTLS12}} {
		if c := ReadTLS(NewSettings(map[string]string{"ssl.enabled.protocols": enabled})).Server(); [2]uint16{c.MinVersion, c.MaxVersion} != want {
			t.Errorf("%s: from %x to %x", enabled, c.MinVersion, c.MaxVersion)
		}
	}
}

func TestCipherSuitesThatGoLacksAreLeftOutUnlessNoneIsLeft(t *testing.T) {
	const lacking = "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256"
	var logged bytes.Buffer
	log := slog.New(slog.NewTextHandler(&logged, nil))

	s := NewSettings(map[string]string{"ssl.cipher.suites": lacking + ",TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"})
	offered := ReadTLS(s).Server().CipherSuites
	if !slices.Equal(offered, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384}) {
		t.Errorf("the offered suites are %x", offered)
	}
	// These settings name no key store, which must be their only error.
	if err := s.Finish(log); err == nil || err.Error() != "ssl.keystore.location: an https listener needs it" {
		t.Errorf("a list with one supported suite gives %v", err)
	}
	if !strings.Contains(logged.String(), lacking) {
		t.Errorf("no warning names the suite that is left out: %q", &logged)
	}

	s = NewSettings(map[string]string{"ssl.cipher.suites": lacking})
	ReadTLS(s)
	if err := s.Finish(log); err == nil || !strings.Contains(err.Error(), lacking) {
		t.Errorf("a list without a supported suite gives %v", err)
	}
}

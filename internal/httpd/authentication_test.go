package httpd

import (
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBasicAuthenticationWithAJAASFile(t *testing.T) {
	const md5OfPassword = "5f4dcc3b5aa765d61d8327deb882cf99"
	users := writeFile(t, "alice: se:cret, admin\nbob: MD5:"+md5OfPassword+",dev,admin\ncarol: c,dev\n")
	t.Setenv("SCHEMA_REGISTRY_OPTS", "-Xmx1g -Djava.security.auth.login.config="+
		writeFile(t, `Registry { org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="`+users+`" debug="false"; };`))
	s, _ := start(t, "authentication.method=BASIC", "authentication.realm=Registry", "authentication.roles=admin", "authentication.skip.paths=/echo/open,/echo/public/*")
	for _, c := range []struct {
		request, login string
		want           int
	}{
		{"POST /echo/1", "alice:se:cret", 200}, {"POST /echo/1", "bob:password", 200}, {"POST /echo/1", "carol:c", 403},
		{"POST /echo/1", "", 401}, {"POST /echo/1", "alice:se", 401}, {"POST /echo/1", "nobody:", 401}, {"POST /echo/1", "bob:MD5:" + md5OfPassword, 401},
		{"GET /livez", "", 200}, {"GET /readyz", "", 200}, {"GET /metrics", "", 401}, {"HEAD /metrics", "", 401}, {"OPTIONS /echo/1", "", 401}, {"GET /nothing", "", 401}, {"GET /nothing", "bob:password", 404},
		{"POST /echo/open", "", 200}, {"POST /echo/opener", "", 401},
		{"POST /echo/%6Fpen", "", 200}, {"POST /echo/public/a%2Fb", "", 404}, {"POST /echo/public%2Fprivate", "", 401},
	} {
		var headers []string
		if c.login != "" {
			headers = []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(c.login))}
		}
		status, text, header := call(s, c.request, strings.NewReader(`{"name":"x"}`), headers...)
		if status != c.want || (header.Get("WWW-Authenticate") != "") != (status == 401) {
			t.Errorf("%s as %q: %d %s %v, want %d", c.request, c.login, status, text, header, c.want)
		}
	}
}

func TestMistakesInAuthenticationStopTheStart(t *testing.T) {
	for text, want := range map[string]string{"": "at least one user", "planted\n": "no password", "a: OBF:planted": "not supported", "a: MD5:planted": "32 hexadecimal", "a\x00:\x00planted": "line 1: the line contains a NUL byte"} {
		if _, err := ReadUsers(writeFile(t, text), []string{"**"}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "planted") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	for want, p := range map[string]map[string]string{
		"needs authentication.method": {UsersFileKey: "users"},
		"needs an https listener":     {"ssl.client.authentication": "REQUIRED"},
		`"[hidden]@host:1" must be`:   {"listeners": "https://user:planted@host:1"},
		"must be one of NONE, BASIC":  {"authentication.method": "KAFKA"},
		"PropertyFileLoginModule":     {"authentication.method": "BASIC", "authentication.realm": "R", "barnabas.jaas.file": writeFile(t, "R { com.example.Ldap required; };")},
	} {
		s := NewSettings(p)
		ReadConfig(s, 0)
		if err := s.Finish(slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", p, err, want)
		}
	}
}

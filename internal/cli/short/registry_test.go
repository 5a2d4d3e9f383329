package short

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"barnabas/internal/cli/profile"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
)

// responding starts a web server that gives every request the same response, and returns its URL.
func responding(t *testing.T, status int, body string) string {
	return serving(t, httptest.NewServer, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body) // the client may have left
	})
}

// serving returns a URL that begins with http://, also for a server with TLS.
func serving(t *testing.T, start func(http.Handler) *httptest.Server, handler http.HandlerFunc) string {
	server := start(handler)
	t.Cleanup(server.Close)
	return "http://" + server.Listener.Addr().String()
}

// sending starts a server that sends a text which is no HTTP in place of a response, and hangs up.
func sending(t *testing.T, text string) string {
	return serving(t, httptest.NewServer, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = io.WriteString(conn, text) // the client may have left
		_ = conn.Close()
	})
}

func closedPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return "http://" + l.Addr().String()
}

// guessing returns a cluster whose guessed registry is at a URL of the test.
func guessing(url string) *profile.Cluster {
	return &profile.Cluster{Name: "local", Properties: map[string]string{profile.RegistryKey: url}, GuessedRegistry: true}
}

func runOn(t *testing.T, cluster *profile.Cluster, run func(*Call) error) (output string, exit int) {
	var out strings.Builder
	c := &Call{Context: t.Context(), Stdout: &out, Stderr: &out, cluster: cluster}
	exit = c.run(example(run), []string{"delete", "g"})
	return out.String(), exit
}

func printPresence(c *Call) error {
	registry, err := c.OptionalRegistry()
	if err == nil {
		c.Printf("registry: %t", registry != nil)
	}
	return err
}

func listSubjects(c *Call) error {
	registry, err := c.Registry()
	if err != nil {
		return err
	}
	_, err = registry.Subjects(c.Context)
	return err
}

func TestAGuessedRegistryIsAbsentOnlyIfSomethingElseIsThere(t *testing.T) {
	t.Parallel()
	registry, _ := registrytest.Start(t, testnode.Start(t).Addr())
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for name, c := range map[string]struct {
		url, warning string
		counts       bool
	}{
		"a registry":                  {url: registry, counts: true},
		"a registry with plain JSON":  {url: responding(t, 404, `{"error_code":40401,"message":"Subject not found."}`), counts: true},
		"a registry with a login":     {url: responding(t, 401, `{"error_code":401,"message":"Unauthorized"}`), counts: true},
		"a registry that fails":       {url: responding(t, 500, `{"error_code":50001,"message":"Error in the backend data store"}`), counts: true},
		"a proxy without its backend": {url: responding(t, 502, "<h1>Bad Gateway</h1>"), counts: true},
		"a server that hangs":         {url: serving(t, httptest.NewServer, hang), counts: true},
		"a server that hangs up":      {url: sending(t, ""), counts: true},
		"nothing":                     {url: closedPort(t)},
		"a web server":                {url: responding(t, 404, "<h1>Not Found</h1>")},
		"a page for every path":       {url: responding(t, 200, "<html></html>")},
		"JSON for every path":         {url: responding(t, 200, "[]")},
		"a REST proxy":                {url: responding(t, 404, `{"error_code":404,"message":"HTTP 404 Not Found"}`)},
		"another protocol":            {url: sending(t, "-ERR unknown command\r\n")},
		"a web server with a login":   {url: responding(t, 401, "<h1>Sign in</h1>"), warning: "asks for a login"},
		"TLS":                         {url: serving(t, httptest.NewTLSServer, http.NotFound), warning: "expects TLS"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, exit := runOn(t, guessing(c.url), printPresence)
			warning, found := strings.CutSuffix(out, fmt.Sprint("registry: ", c.counts))
			if exit != 0 || !found || !strings.Contains(warning, c.warning) || strings.Contains(warning, c.url) != (c.warning != "") {
				t.Errorf("exit %d\n%s", exit, out)
			}
			if c.counts {
				return
			}
			out, exit = runOn(t, guessing(c.url), listSubjects)
			if exit != ExitFailed || !strings.Contains(out, "no schema registry responds at "+c.url) || !strings.Contains(out, "profile set local") {
				t.Errorf("a command that needs the registry: exit %d\n%s", exit, out)
			}
		})
	}
}

func TestARegistryThatTheUserExpectsIsNeverTakenForAbsent(t *testing.T) {
	t.Parallel()
	named := guessing(responding(t, 404, "<h1>Not Found</h1>"))
	named.GuessedRegistry = false
	if out, _ := runOn(t, named, printPresence); out != "registry: true" {
		t.Errorf("a named registry:\n%s", out)
	}
	withLogin := guessing(responding(t, 401, "<h1>Sign in</h1>"))
	withLogin.ExpectsRegistry = true
	if out, exit := runOn(t, withLogin, printPresence); exit != ExitFailed || !strings.Contains(out, "profile set local schema.registry.url=") {
		t.Errorf("a profile with only the registry's login: exit %d\n%s", exit, out)
	}
}

func TestErrorsOfARegistryNameItsAddress(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		responding(t, 401, `{"error_code":401,"message":"Unauthorized"}`): "basic.auth.user.info",
		responding(t, 500, `{"error_code":50001,"message":"No store."}`):  "No store.",
		sending(t, ""): "is unavailable",
	} {
		if out, exit := runOn(t, guessing(url), listSubjects); exit != ExitFailed || strings.Count(out, url) != 1 || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d\n%s", url, exit, out)
		}
	}
}

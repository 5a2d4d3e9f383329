package console_test

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/services/console/consoletest"
)

// proxy is a reverse proxy that ends TLS. It serves nothing outside its prefix.
type proxy struct {
	*httptest.Server
	prefix string
	// strip removes the prefix, and keepHost passes the browser's Host header on.
	strip, keepHost bool
}

// listen reserves the proxy's address, and returns the console's public.url.
func (p *proxy) listen(t *testing.T) string {
	t.Helper()
	p.Server = httptest.NewUnstartedServer(nil)
	t.Cleanup(p.Close)
	return "https://" + p.Listener.Addr().String() + p.prefix
}

// serve returns a browser that reaches the console through the proxy.
func (p *proxy) serve(t *testing.T, c *consoletest.Console) *consoletest.Console {
	t.Helper()
	target, err := url.Parse(c.URL)
	if err != nil {
		t.Fatal(err)
	}
	var handler http.Handler = &httputil.ReverseProxy{Transport: c.Browser().HTTP.Transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.SetXForwarded()
		if p.keepHost {
			r.Out.Host = r.In.Host
		}
	}}
	if p.strip {
		handler = http.StripPrefix(p.prefix, handler)
	}
	mux := http.NewServeMux()
	mux.Handle(p.prefix+"/", handler)
	p.Config.Handler = mux
	p.StartTLS()
	browser := c.Browser().At(p.URL + p.prefix)
	browser.HTTP.Transport = p.Client().Transport
	return browser
}

func TestTheConsoleWorksBelowAPathPrefix(t *testing.T) {
	t.Parallel()
	for name, p := range map[string]*proxy{
		"prefix and host kept":          {prefix: "/tools/kafka", keepHost: true},
		"prefix stripped, host changed": {prefix: "/tools/kafka", strip: true},
		"prefix named like a page":      {prefix: "/topics", strip: true, keepHost: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			direct := startSecured(t, "public.url", p.listen(t)+"/")
			c := p.serve(t, direct)
			checkApplicationLoads(t, c, p.URL)
			for _, path := range []string{"/livez", "/readyz"} {
				for _, via := range []*consoletest.Console{c, direct} {
					if response, body := send(t, via, "GET", path, ""); response.StatusCode != 200 || body != "ok\n" {
						t.Errorf("%s%s: status %d: %s", via.URL, path, response.StatusCode, body)
					}
				}
			}
			response, _ := send(t, c, "POST", "/api/session", `{"user":"root","password":"root"}`)
			if cookie := response.Cookies()[0]; !cookie.Secure || cookie.Path != p.prefix+"/" {
				t.Errorf("the cookie is %v", cookie)
			}
			for origin, want := range map[string]int{p.URL: 200, strings.Replace(p.URL, "https", "http", 1): 403, "https://other.test": 403} {
				if response, body := send(t, c, "POST", "/api/topics", `{"name":"new"}`, "Origin", origin); response.StatusCode != want {
					t.Errorf("Origin %s: status %d, want %d: %s", origin, response.StatusCode, want, body)
				}
			}
			testwait.Contains(t, c.Log, `"forwarded_for":"127.0.0.1"`)
			if c.Do("GET", "/api/topics/a%2Fb", nil, nil) != 404 || !strings.Contains(string(c.Body), "a/b") {
				t.Errorf("an escaped slash: %s", c.Body)
			}
			checkTailStreams(t, c)
		})
	}
}

// checkApplicationLoads opens a deep link, and the files that the page and its style sheet name.
func checkApplicationLoads(t *testing.T, c *consoletest.Console, origin string) {
	t.Helper()
	response, page := send(t, c, "GET", "/topics/t/messages?q=1", "")
	if !strings.HasPrefix(response.Header.Get("Content-Security-Policy"), "default-src 'none'") {
		t.Errorf("the page's headers are %v", response.Header)
	}
	files := regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(page, -1)
	if len(files) < 3 {
		t.Fatalf("the page is %s", page)
	}
	for _, file := range files {
		response, content := send(t, c.At(origin), "GET", file[1], "")
		if response.StatusCode != 200 || strings.HasPrefix(content, "<!doctype") {
			t.Errorf("%s: status %d: %.40s", file[1], response.StatusCode, content)
		}
		if absolute := regexp.MustCompile("[(\"'`]/assets/[\\w.-]+").FindString(content); absolute != "" {
			t.Errorf("%s refers to %s, outside the prefix", file[1], absolute)
		}
	}
}

// checkTailStreams expects a record of topic t while the response is still open.
func checkTailStreams(t *testing.T, c *consoletest.Console) {
	t.Helper()
	tail, err := c.HTTP.Post(c.URL+"/api/topics/t/tail", "application/json", strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tail.Body.Close() }()
	if tail.Header.Get("X-Accel-Buffering") != "no" {
		t.Errorf("the stream's headers are %v", tail.Header)
	}
	c.Must("POST", "/api/topics/t/records", object{"value": object{"format": "text", "text": "streamed"}}, nil)
	for lines := bufio.NewScanner(tail.Body); !strings.Contains(lines.Text(), "streamed"); {
		if !lines.Scan() {
			t.Fatalf("the live tail has ended early: %v", lines.Err())
		}
	}
}

func TestThePublicURLNamesTheHostAndTheOrigin(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": silentAddress(t), "public.url": "https://Tools.test:443/kafka"})
	for _, test := range []struct {
		host, origin string
		want         int
	}{
		{"tools.test", "https://tools.test", 200}, {"127.0.0.1", "https://tools.test", 200}, {"localhost:1", "http://localhost:1", 200},
		{"tools.test", "http://tools.test", 403}, {"tools.test", "https://tools.test:8443", 403}, {"other.test", "", 403},
	} {
		if response, body := send(t, c, "GET", "/kafka/api/session", "", "Host", test.host, "Origin", test.origin); response.StatusCode != test.want {
			t.Errorf("%+v: status %d: %s", test, response.StatusCode, body)
		}
	}
	testwait.Contains(t, c.Log, "has no authentication") // a loopback listener behind a proxy gets a warning
	if _, body := send(t, c, "GET", "/kafkaapi/session", ""); !strings.HasPrefix(body, "<!doctype") {
		t.Errorf("a path that only starts like the prefix: %s", body)
	}
}

func TestASignInAtThePlainListenerGetsACookieThatBrowsersKeep(t *testing.T) {
	t.Parallel()
	c := startSecured(t, "public.url", "https://tools.test/kafka")
	for origin, secure := range map[string]bool{c.URL: false, "https://tools.test": true, "": true} {
		response, body := send(t, c, "POST", "/kafka/api/session", `{"user":"root","password":"root"}`, "Origin", origin)
		if cookies := response.Cookies(); len(cookies) != 1 || cookies[0].Secure != secure {
			t.Errorf("from the origin %q: %v %s", origin, cookies, body)
		}
	}
}

func TestAProxyThatDropsItsPortAdmitsNoPageOfTheDefaultPort(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": silentAddress(t), "public.url": "https://tools.test:8443"})
	for origin, want := range map[string]int{"https://tools.test:8443": 200, "https://tools.test": 403, "http://tools.test": 403} {
		if response, body := send(t, c, "GET", "/api/session", "", "Host", "tools.test", "Origin", origin); response.StatusCode != want {
			t.Errorf("%s: status %d: %s", origin, response.StatusCode, body)
		}
	}
}

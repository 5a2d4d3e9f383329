package httpd

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

type greeting struct {
	Name  string    `json:"name" openapi:"required"`
	Count *int32    `json:"count,omitempty"`
	Next  *greeting `json:"next,omitempty"`
}

// start serves a small API. Its route /wait signals on entered and returns when the server stops.
func start(t *testing.T, pairs ...string) (s *Server, entered chan struct{}) {
	t.Helper()
	properties := map[string]string{"listeners": "http://127.0.0.1:0", "client.timeout.ms": "60000"}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		properties[name] = value
	}
	log := slog.New(slog.DiscardHandler)
	settings := NewSettings(properties)
	c := ReadConfig(settings, 0)
	entered = make(chan struct{}, 10)
	s, err := Start(c, Service{Name: "test", ContentType: "application/json", Routes: []Route{
		{Method: "POST", Path: "/echo/{id}", Consumes: []string{"application/json"}, Produces: []string{"application/json"},
			Body: greeting{}, Response: greeting{}, Handle: func(r *Request) (any, error) {
				var g greeting
				err := r.ReadJSON(&g)
				g.Name += r.PathValue("id")
				return g, err
			}},
		{Method: "GET", Path: "/panic", Handle: func(*Request) (any, error) { panic("secret") }},
		{Method: "POST", Path: "/wait", Handle: func(r *Request) (any, error) {
			_, err := r.ReadBody()
			entered <- struct{}{}
			<-r.Stopping().Done()
			return nil, err
		}},
		{Method: "POST", Path: "/stream", Handle: func(r *Request) (any, error) {
			stream, err := r.Stream("text/plain")
			for lines := bufio.NewScanner(stream); err == nil && lines.Scan(); {
				_, err = fmt.Fprintln(stream, strings.ToUpper(lines.Text()))
				err = errors.Join(err, stream.Flush())
			}
			return nil, err
		}},
	}}, log)
	if err := errors.Join(err, settings.Finish(log)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, entered
}

func call(s *Server, request string, body io.Reader, headers ...string) (status int, text string, header http.Header) {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, s.URLs()[0]+path, body)
	if err != nil {
		return 0, err.Error(), nil
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	r.Host = r.Header.Get("Host")
	r.Close = true
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return 0, err.Error(), nil
	}
	defer func() { _ = response.Body.Close() }()
	b, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(b), response.Header
}

func TestRequestsGetClearResponses(t *testing.T) {
	s, _ := start(t, "max.request.body.bytes=2000", "access.control.allow.origin=https://good.example")
	fits := `{"name":"` + strings.Repeat("x", 1989) + `"}`
	for _, c := range []struct {
		request, body string
		headers       []string
		status        int
		want          string
	}{
		{"POST /echo/a%2Fb/", "\ufeff" + `{"name":"<é>"}`, nil, 200, `{"name":"<é>a/b"}`},
		{"POST /echo/1", fits, nil, 200, "x1"},
		{"POST /echo/1", fits + " ", nil, 413, "max.request.body.bytes"},
		{"POST /echo/1", "{\n\"name\":\"caf\xe9\"}", nil, 400, "line 2: byte 0xE9 is not valid UTF-8"},
		{"POST /echo/1", `{"name":`, nil, 400, "Malformed JSON"},
		{"POST /echo/1", `{"count":"1"}`, nil, 400, "count must be of type integer"},
		{"POST /echo/1", ``, nil, 422, "needs a JSON body"},
		{"POST /echo/1", strings.Repeat("[", 300), nil, 400, "nested more than 256"},
		{"POST /echo/1", `{"name":"\"` + strings.Repeat("[", 300) + `"}`, nil, 200, "[1"},
		{"POST /echo/1", `{}`, []string{"Content-Type", "text/plain"}, 415, "application/json"},
		{"POST /echo/1", `{}`, []string{"Accept", "text/html"}, 406, "application/json"},
		{"POST /echo/1", `{}`, []string{"Accept", "text/html, application/*;q=0.5", "Content-Type", "Application/JSON; charset=utf-8"}, 200, "1"},
		{"POST /echo/1", `{}`, []string{"Origin", "https://other.example"}, 403, "access.control.allow.origin"},
		{"POST /echo/1", `{}`, []string{"Origin", "https://good.example"}, 200, "1"},
		{"POST /echo/1", `{}`, []string{"Host", "rebound.example"}, 403, "host.name"},
		{"GET /echo/1", ``, nil, 405, "only POST"},
		{"GET /nothing", ``, nil, 404, "/openapi.json"},
		{"POST /echo/x/../1", `{}`, nil, 404, "no such path"},
		{"GET /panic", ``, nil, 500, "the server's log"},
		{"GET /readyz", ``, nil, 200, "ok"},
		{"GET /metrics", ``, nil, 200, `test_http_requests_total{method="GET",route="/panic",status="500"} 1`},
		{"GET /openapi.json", ``, nil, 200, `"next":{"allOf":[{"$ref":"#/components/schemas/Greeting"}],"nullable":true}},"required":["name"]`},
	} {
		// A body of unknown length is sent in chunks.
		for _, body := range []io.Reader{strings.NewReader(c.body), io.MultiReader(strings.NewReader(c.body))} {
			status, text, _ := call(s, c.request, body, c.headers...)
			var failure Error
			if status != c.status || !strings.Contains(text, c.want) || (status >= 400 && (json.Unmarshal([]byte(text), &failure) != nil || failure.Code != status)) {
				t.Errorf("%s %.40s %v: got %d %.200s", c.request, c.body, c.headers, status, text)
			}
			if c.status == 500 {
				break
			}
		}
	}
	status, _, header := call(s, "OPTIONS /echo/1", nil, "Origin", "https://good.example", "Access-Control-Request-Method", "POST")
	if status != 204 || header.Get("Access-Control-Allow-Origin") != "https://good.example" || !strings.Contains(header.Get("Access-Control-Allow-Methods"), "POST") {
		t.Errorf("the preflight got %d %v", status, header)
	}
}

func dial(t *testing.T, s *Server, text string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(s.URLs()[0], "http://"))
	if err == nil {
		_, err = io.WriteString(conn, text)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(testwait.Limit)); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestSlowClientsAreCutOff(t *testing.T) {
	s, _ := start(t, "client.timeout.ms=500")
	slowHeader := dial(t, s, "POST /echo/1 HTTP/1.1\r\nHost: loc")
	slowBody := dial(t, s, "POST /echo/1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\n{")
	for _, conn := range []net.Conn{slowHeader, slowBody} {
		if response, err := io.ReadAll(conn); err != nil || (len(response) > 0 && !bytes.HasPrefix(response, []byte("HTTP/1.1 40"))) {
			t.Errorf("got %q, %v", response, err)
		}
	}
}

func TestIdleConnectionsMakeRoomAndBodiesShareABudget(t *testing.T) {
	s, entered := start(t, "server.connection.limit=3", "max.request.body.bytes=2000", "max.buffered.request.bytes=3000")
	finished := make(chan int)
	go func() {
		status, _, _ := call(s, "POST /wait", strings.NewReader(strings.Repeat("x", 2000)))
		finished <- status
	}()
	<-entered
	oldest := dial(t, s, "")
	dial(t, s, "")
	if status, text, _ := call(s, "POST /echo/1", strings.NewReader(strings.Repeat(" ", 1500))); status != 429 {
		t.Errorf("got %d %s", status, text)
	}
	if _, err := oldest.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the oldest idle connection got %v", err)
	}
	s.stop()
	if status := <-finished; status != 204 {
		t.Errorf("the request in progress ended with %d", status)
	}
}

func TestLargeRequestsLeaveMemoryForSmallOnes(t *testing.T) {
	s, entered := start(t, "max.request.body.bytes=400000", "max.buffered.request.bytes=400000")
	if status, text, _ := call(s, "POST /echo/1", strings.NewReader(`{"x":[`+strings.Repeat("0,", maxValues)+`0]}`)); status != 413 || !strings.Contains(text, "values") {
		t.Errorf("too many values got %d %s", status, text)
	}
	if err := (&Request{server: &s.requestEnv}).Reserve(400001); err == nil || !strings.Contains(err.Error(), "split it") {
		t.Errorf("a request that can never fit got %v", err)
	}
	dial(t, s, "POST /wait HTTP/1.1\r\nHost: localhost\r\nContent-Length: 400000\r\n\r\n"+strings.Repeat("x", 400000))
	<-entered
	if status, text, _ := call(s, "POST /echo/1", strings.NewReader(`{"name":"small"}`)); status != 200 {
		t.Errorf("a small request got %d %s", status, text)
	}
}

func TestAStreamRespondsWhileTheRequestIsOpen(t *testing.T) {
	s, _ := start(t)
	conn := dial(t, s, "POST /stream HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n")
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(response.Body)
	for _, word := range []string{"one", "two"} {
		_, err := fmt.Fprintf(conn, "4\r\n%s\n\r\n", word)
		if line, readErr := lines.ReadString('\n'); err != nil || line != strings.ToUpper(word)+"\n" {
			t.Fatalf("got %q, %v, %v", line, err, readErr)
		}
	}
}

func TestSettingsAreRefusedOrReportedByName(t *testing.T) {
	var lines bytes.Buffer
	settings := NewSettings(map[string]string{"listeners": "https://localhost:1,localhost:2", "authentication.method": "BASIC", "idle.timeout.ms": "soon", "typo": "1"})
	ReadConfig(settings, 0)
	err := settings.Finish(slog.New(slog.NewTextHandler(&lines, nil)))
	for _, want := range []string{`"localhost:2"`, "ssl.keystore.location", "authentication.method", "idle.timeout.ms"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %s: %v", want, err)
		}
	}
	if !strings.Contains(lines.String(), "keys=typo") {
		t.Errorf("the log is %q", lines.String())
	}
	if c := ReadConfig(NewSettings(nil), 8081); len(c.Listeners) != 1 || c.Listeners[0].Address != "127.0.0.1:8081" {
		t.Errorf("the default is %v", c.Listeners)
	}
}

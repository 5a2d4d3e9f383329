package httpd

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

func TestResponsesOfEverySizeArriveWhole(t *testing.T) {
	body := func(n int) []byte { return bytes.Repeat([]byte("0123456789"), n/10+1)[:n] }
	settings := NewSettings(map[string]string{"listeners": "http://127.0.0.1:0", "client.timeout.ms": "60000"})
	s, err := Start(ReadConfig(settings, 0), Service{Name: "test", ContentType: "text/plain", Routes: []Route{
		{Method: "GET", Path: "/{n}", Status: 200, Handle: func(r *Request) (any, error) {
			n, err := strconv.Atoi(r.PathValue("n"))
			return Raw{Body: body(n)}, err
		}},
	}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	c, err := net.Dial("tcp", strings.TrimPrefix(s.URLs()[0], "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	sizes := []int{minGathered - 1, minGathered, 7000, 1, maxGathered, maxGathered + 1, 7000}
	for _, n := range sizes { // pipelined, so that a gathered response lies between others
		if _, err := fmt.Fprintf(c, "GET /%d HTTP/1.1\r\nHost: localhost\r\n\r\n", n); err != nil {
			t.Fatal(err)
		}
	}
	in := bufio.NewReader(c)
	for _, n := range sizes {
		response, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(response.Body); err != nil || !bytes.Equal(got, body(n)) {
			t.Fatalf("a body of %d bytes arrived as %d other bytes: %v", n, len(got), err)
		}
	}
}

// Package consoletest runs a console inside a Go test and sends it requests.
package consoletest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/security/auditline"
	"barnabas/internal/services/console"
)

// Console is a running console as one browser sees it.
type Console struct {
	URL string
	// HTTP keeps the browser's cookies.
	HTTP *http.Client
	// Body is that of the last response.
	Body []byte
	t    testing.TB
	log  *testwait.Log
}

// Log returns what the console has logged so far, at all levels.
func (c *Console) Log() string {
	return c.log.String()
}

// At returns the same browser with another URL in front of its paths.
func (c *Console) At(url string) *Console {
	other := *c
	other.URL = url
	return &other
}

// Start runs a console on a free port until the test ends.
func Start(t testing.TB, properties map[string]string) *Console {
	t.Helper()
	all := map[string]string{"listeners": "http://127.0.0.1:0"}
	maps.Copy(all, properties)
	ctx, cancel := context.WithCancel(context.Background())
	ready := make(chan string, 1)
	done := make(chan error, 1)
	c := &Console{t: t, log: new(testwait.Log)}
	log := slog.New(auditline.NewTextHandler(c.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	go func() {
		done <- console.Run(ctx, all, httpd.Environment{Log: log, Version: "test", Ready: func(urls []string) { ready <- urls[0] }})
	}()
	select {
	case c.URL = <-ready:
	case err := <-done:
		t.Fatalf("the console did not start: %v", err)
	}
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the console did not stop cleanly: %v", err)
		}
	})
	return c.Browser()
}

// Browser returns the same console with no cookies.
func (c *Console) Browser() *Console {
	jar, _ := cookiejar.New(nil) // it never fails
	return &Console{URL: c.URL, t: c.t, log: c.log, HTTP: &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}}
}

// Do sends body as JSON and returns the status. It decodes a success into response. Either may be nil.
func (c *Console) Do(method, path string, body, response any) int {
	c.t.Helper()
	check := func(err error) {
		c.t.Helper()
		if err != nil {
			c.t.Fatalf("%s %s: %v", method, path, err)
		}
	}
	var encoded bytes.Buffer
	if body != nil {
		check(json.NewEncoder(&encoded).Encode(body))
	}
	request, err := http.NewRequest(method, c.URL+path, &encoded)
	check(err)
	request.Header.Set("Content-Type", "application/json")
	r, err := c.HTTP.Do(request)
	check(err)
	c.Body, err = io.ReadAll(r.Body)
	check(err)
	check(r.Body.Close())
	if response != nil && r.StatusCode < 300 {
		check(json.Unmarshal(c.Body, response))
	}
	return r.StatusCode
}

// Must is Do for a request that has to succeed.
func (c *Console) Must(method, path string, body, response any) {
	c.t.Helper()
	if status := c.Do(method, path, body, response); status >= 300 {
		c.t.Fatalf("%s %s: status %d: %s", method, path, status, c.Body)
	}
}

// Until waits for a condition, as testwait.Until does. A failure shows the last response.
func (c *Console) Until(what string, holds func() bool) {
	c.t.Helper()
	testwait.NoError(c.t, what, func() error {
		if !holds() {
			return fmt.Errorf("the last response was %s", c.Body)
		}
		return nil
	})
}

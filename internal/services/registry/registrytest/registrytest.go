// Package registrytest runs a schema registry inside a test.
package registrytest

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/httpd"
	"barnabas/internal/security/auditline"
	"barnabas/internal/services/registry"
)

// Start runs a registry on a free port against a cluster, with further settings as "key=value". It
// returns the registry's URL when it is ready. The end of the test calls stop.
func Start(t testing.TB, bootstrap string, settings ...string) (url string, stop func()) {
	t.Helper()
	return StartWithLog(t, bootstrap, t.Output(), settings...)
}

// StartWithLog is Start with another destination for the log.
func StartWithLog(t testing.TB, bootstrap string, log io.Writer, settings ...string) (url string, stop func()) {
	t.Helper()
	properties := map[string]string{"listeners": "http://127.0.0.1:0", "kafkastore.bootstrap.servers": bootstrap, "access.log.enable": "false"}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		properties[key] = value
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	ready := make(chan string, 1)
	done := make(chan error, 1)
	go func() {
		done <- registry.Run(ctx, properties, httpd.Environment{Log: slog.New(auditline.NewTextHandler(log, nil)), Version: "test",
			Ready: func(urls []string) { ready <- urls[0] }})
	}()
	select {
	case url = <-ready:
	case err := <-done:
		t.Fatalf("the schema registry did not start: %v", err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the schema registry failed: %v", err)
		}
	})
	t.Cleanup(stop)
	return url, stop
}

// Package registrytest runs a schema registry inside a Go test, without a broker.
//
// It has the HTTP interface and the compatibility rules of the Barnabas schema registry, and keeps
// its schemas in memory. It works with streamstest as well as with kafkatest.
//
//	c, err := registry.NewClient(client.Properties{"schema.registry.url": registrytest.Start(t)})
package registrytest

import (
	"log/slog"
	"testing"

	"barnabas/internal/services/registry"
)

// Start starts an empty registry on a free loopback port and returns its URL. The compatibility
// level is BACKWARD until a request to /config changes it. The registry stops when the test ends.
func Start(t testing.TB) (url string) {
	t.Helper()
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	server, err := registry.StartInMemory(log)
	if err != nil {
		t.Fatalf("registrytest: %v", err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Errorf("registrytest: %v", err)
		}
	})
	return server.URLs()[0]
}

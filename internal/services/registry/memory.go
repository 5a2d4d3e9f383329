package registry

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"barnabas/internal/httpd"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/services/registry/store"
)

// stateStore is where the handlers read and change the state. See store.Store for the methods.
type stateStore interface {
	Snapshot() *catalog.Snapshot
	Latest(ctx context.Context) (snapshot *catalog.Snapshot, current bool)
	Change(ctx context.Context, decide store.Decide) error
	ClusterID() string
}

// StartInMemory serves an empty registry with the default settings on a free loopback port. It
// needs no cluster, and its state ends with the server.
func StartInMemory(log *slog.Logger) (*httpd.Server, error) {
	c, err := readConfig(map[string]string{"listeners": "http://127.0.0.1:0", "access.log.enable": "false",
		"kafkastore.bootstrap.servers": "unused"}, log)
	if err != nil {
		return nil, err
	}
	g := &registry{config: c, version: "test", opened: make(chan struct{}), store: &memoryStore{state: catalog.NewState(c.store.Defaults)}}
	close(g.opened)
	return httpd.Start(c.http, g.service(), log)
}

// memoryStore is a stateStore without a topic.
type memoryStore struct {
	mu    sync.Mutex
	state *catalog.State // guarded by mu
}

func (m *memoryStore) Snapshot() *catalog.Snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Snapshot()
}

func (m *memoryStore) Latest(context.Context) (*catalog.Snapshot, bool) { return m.Snapshot(), true }

func (m *memoryStore) Change(_ context.Context, decide store.Decide) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	// No write is ever aborted, so the state knows every id that is taken.
	records, err := decide(m.state.Snapshot(), func(string) int32 { return 0 })
	if err != nil {
		return err
	}
	for _, r := range records {
		if err := m.state.Apply(r); err != nil {
			return fmt.Errorf("applying a change: %w", err)
		}
	}
	return nil
}

func (*memoryStore) ClusterID() string { return "in-memory" }

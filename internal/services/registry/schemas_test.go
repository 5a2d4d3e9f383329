package registry

import (
	"context"
	"fmt"
	"testing"

	"barnabas/internal/services/registry/catalog"
)

// laggingStore has read less than the topic has.
type laggingStore struct {
	stateStore
	read, whole *catalog.Snapshot
}

func (s laggingStore) Snapshot() *catalog.Snapshot { return s.read }

func (s laggingStore) Latest(context.Context) (*catalog.Snapshot, bool) { return s.whole, true }

func TestALaggingInstanceTakesNoIDForThatOfTheDefaultContext(t *testing.T) {
	state := catalog.NewState(catalog.Defaults{})
	var lagging laggingStore
	for _, subject := range []string{"other", ":.a:first", ":.b:s"} {
		lagging.read = state.Snapshot()
		err := state.Apply(catalog.Record{Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, subject),
			Value: []byte(`{"id":1,"schema":"\"int\""}`)})
		if err != nil {
			t.Fatal(err)
		}
	}
	lagging.whole = state.Snapshot()
	g := &registry{store: lagging}
	if _, v, err := g.findID(t.Context(), 1, "s"); err != nil || v.Subject != ":.b:s" {
		t.Errorf("found %+v, %v", v, err)
	}
}

package memstore

import (
	"context"
	"errors"
	"slices"
	"testing"

	"barnabas/internal/objectstore"
)

// The tests of s3store compare this store with the others.

func TestFaultsFailRequestsBeforeOrAfterTheirEffect(t *testing.T) {
	s := New()
	broken := errors.New("broken")
	faults := map[string]Fault{"refused": {Err: broken}, "lost": {Err: broken, Applied: true}, "cut": {Cut: 1}}
	s.Inject(func(_ context.Context, r Request) Fault { return faults[r.Key] })
	for key, fault := range faults {
		if err := s.Put(t.Context(), key, objectstore.Body{[]byte("abc")}, objectstore.PutOptions{}); !errors.Is(err, fault.Err) {
			t.Errorf("%s: %v", key, err)
		}
	}
	if keys := s.Keys(); !slices.Equal(keys, []string{"cut", "lost"}) {
		t.Errorf("the store has %v", keys)
	}
	if objectstore.ReadAt(t.Context(), s, "cut", make([]byte, 3), 0) == nil {
		t.Error("the response is whole")
	}
	if c := s.Counts(); c.Requests[Put] != 3 || c.Requests[Get] != 1 || c.Uploaded != 6 || c.Downloaded != 2 {
		t.Errorf("the counts are %+v", c)
	}
}

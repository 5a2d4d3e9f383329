package state

import (
	"encoding/binary"
	"testing"
)

func sessionKey(start, end int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte("k"), uint64(end)), uint64(start))
}

func TestHeldStoreKeepsWhatARecordAtTheLimitNeedsAlsoAfterARestart(t *testing.T) {
	const day = 86_400_000
	store := NewMemory()
	open := func() *Segmented {
		layout, err := OpenSegmented(SessionSuffix, 10_000)(store, nil)
		if err != nil {
			t.Fatal(err)
		}
		return layout.(*Segmented)
	}
	s := open()
	s.Limit(100_000, 100_000)
	for _, key := range [][]byte{sessionKey(85_000, 90_000), sessionKey(day, day)} {
		if err := s.Put(key, []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Expire(); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*Segmented{s, open()} {
		if value, err := s.Get(sessionKey(85_000, 90_000)); value == nil || err != nil {
			t.Errorf("the session one retention before the limit is gone: %v", err)
		}
		if last := s.LastEnd(100_000); last != 105_000 {
			t.Errorf("a search for sessions goes on to %d", last)
		}
	}
	s.Limit(200_000, 200_000)
	if !s.Expired(90_000) {
		t.Error("the session has not expired after the limit rose")
	}
}

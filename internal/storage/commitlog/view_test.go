package commitlog

import (
	"errors"
	"testing"
)

func TestReadOfARetiringSegmentKeepsNoHold(t *testing.T) {
	fx := newFixture(t)
	fx.fill(3, 100)
	s := fx.log.Snapshot()
	seg := s.segments[0]
	f := seg.log.TryHold()
	f.Release()
	seg.gone.Store(true) // the read comes between the two steps of retire
	if _, err := s.Read(ReadRequest{UpTo: s.LogEnd(), MaxBytes: 1000}); !errors.Is(err, ErrStale) {
		t.Errorf("read: %v", err)
	}
	seg.dropFiles()
	if f.TryHold() {
		t.Error("the file is still open")
	}
}

package runtime

import (
	"log/slog"
	"testing"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/protocol/kafka"
)

// Another broker may have written to the log between the two leaderships.
func TestLoadOfAnEarlierLeadershipIsNotServed(t *testing.T) {
	r := New(Options[*group.Core]{Wheel: wheel.New(time.Millisecond, epoch), Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	defer r.Close()
	s := newShard(r, 0)
	defer s.exec.Close()
	s.led = &Leadership{Epoch: 2, Log: handle{fakeLog: newFakeLog(), at: 2}}
	s.wanted = s.led
	s.setPhase(loading)
	s.load = &load[*group.Core]{s: s, led: s.led}
	registry := new(timeline.Registry)
	s.ended = &load[*group.Core]{s: s, led: &Leadership{}, cancel: func() {}, registry: registry, core: group.New(group.Options{Registry: registry})}
	s.react()
	if got := s.phase().refusal(); got != kafka.ErrCoordinatorLoadInProgress {
		t.Errorf("requests get %v", got)
	}
}

package network

import (
	"bytes"
	"sync/atomic"
	"testing"

	"barnabas/internal/base/testwait"
)

// A producer with five batches of 16 KiB in flight sends more than firstRead at a time, and its
// socket is empty after each burst. That must not shrink the buffer again.
func TestBurstsOfAProducerComeAsOneRun(t *testing.T) {
	const inFlight = 5
	var whole atomic.Bool
	s := start(t, func(c *Conn, run []*Request) {
		if len(run) == inFlight {
			whole.Store(true)
		}
		echoAll(c, run)
	}, soonAsleep)
	c := s.dial(t)
	burst := bytes.Repeat(frame(1, produce(16<<10)), inFlight)
	for range 500 {
		c.send(burst)
		for range inFlight {
			c.receive()
		}
		if whole.Load() {
			return
		}
		testwait.Until(t, "it sleeps", func() bool { return asleep(s) == 1 })
	}
	t.Error("no burst was read at once")
}

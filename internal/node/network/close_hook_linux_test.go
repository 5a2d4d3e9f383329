package network

import (
	"sync/atomic"
	"testing"

	"barnabas/internal/base/testwait"
)

func TestOnCloseRunsOnceHoweverTheConnectionEnds(t *testing.T) {
	for _, tc := range []struct {
		name              string
		sleeps, byOurSide bool
	}{{"peer closes", false, false}, {"peer closes while asleep", true, false}, {"server closes", false, true}, {"server closes while asleep", true, true}} {
		t.Run(tc.name, func(t *testing.T) {
			var calls atomic.Int32
			conns := make(chan *Conn, 1)
			s := start(t, func(c *Conn, run []*Request) {
				c.OnClose(func() { calls.Add(1) })
				conns <- c
				echoAll(c, run)
			}, func(o *Options) {
				if tc.sleeps {
					soonAsleep(o)
				}
			})
			peer := s.dial(t)
			peer.send(frame(1, metadata()))
			peer.receive()
			c := <-conns
			if tc.sleeps {
				testwait.Until(t, "it sleeps", func() bool { return asleep(s) == 1 })
			}
			if calls.Load() != 0 {
				t.Fatal("the callback ran while the connection was open")
			}
			if tc.byOurSide {
				c.Close()
			} else if err := peer.Close(); err != nil {
				t.Fatal(err)
			}
			testwait.Until(t, "the connection ends", func() bool { return s.Stats().Listeners[0].Open.Load() == 0 && calls.Load() > 0 })
			c.OnClose(func() { calls.Add(10) })
			if got := calls.Load(); got != 11 {
				t.Errorf("calls = %d, want 1 from the close and 10 from the late registration", got)
			}
		})
	}
}

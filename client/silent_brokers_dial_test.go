package client

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

// A machine that has failed does not respond to a new connection either.
func TestADialEndsWhenItsBrokerIsFoundSilent(t *testing.T) {
	const address = "127.0.0.1:1"
	ctx := testwait.Context(t)
	stopped, stop := context.WithCancel(ctx)
	stop() // no probes are sent
	w := newSilenceWatch()
	w.ctx = stopped
	w.dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		w.markSilent("127.0.0.1:2", time.Now())
		if ctx.Err() != nil {
			t.Error("the silence of another broker has ended the dial")
		}
		w.markSilent(address, time.Now())
		<-ctx.Done()
		return nil, ctx.Err()
	}
	_, err := w.dialUnlessSilent(ctx, "tcp", address)
	if ctx.Err() != nil || err == nil || !strings.Contains(err.Error(), "has stopped responding") || len(w.dials) > 0 {
		t.Errorf("the dial gives %v, and %d remain", err, len(w.dials))
	}
}

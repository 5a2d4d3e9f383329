package standby

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/adminconn"
)

func TestOnlyAnErrorThatWouldRepeatIsARefusal(t *testing.T) {
	for err, want := range map[error]bool{
		kerr.InvalidConfig:      true,
		kerr.NotController:      false,
		errors.New("no broker"): false,
		fmt.Errorf("%w: %w", client.ErrTimeout, kerr.InvalidConfig): false,
	} {
		if got := isRefusal(err); got != want {
			t.Errorf("%v: got %t", err, got)
		}
	}
}

func TestACheckIsRepeatedOnlyWhileABrokerIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &inspect.Cluster{Conn: &adminconn.Conn{Timeout: time.Minute}}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		for _, c := range []struct {
			ctx     context.Context
			err     error
			repeats bool
		}{
			{ctx: t.Context(), err: errNotVisible, repeats: true},
			{ctx: t.Context(), err: client.ErrUnknownTopic, repeats: true},
			{ctx: t.Context(), err: kerr.InvalidConfig},
			{ctx: canceled, err: errNotVisible},
		} {
			checks := 0
			err := await(c.ctx, cluster, func() error {
				checks++
				return c.err
			})
			if !errors.Is(err, c.err) || (checks > 1) != c.repeats {
				t.Errorf("%v: %d checks have ended with %v", c.err, checks, err)
			}
		}
	})
}

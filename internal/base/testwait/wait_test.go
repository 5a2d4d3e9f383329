package testwait_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/testwait"
)

// failingTest keeps the message with which a wait ends its test.
type failingTest struct {
	testing.TB
	message string
}

func (f *failingTest) Fatalf(format string, args ...any) {
	f.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failureOf runs a wait, and returns its failure or "".
func failureOf(t *testing.T, wait func(testing.TB)) string {
	test := &failingTest{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait(test)
	}()
	<-done
	return test.message
}

// Each wait is for something that happens after a delay.
var waits = []struct {
	name    string
	wait    func(t testing.TB, happened <-chan struct{})
	failure string
}{
	{"Until", func(t testing.TB, happened <-chan struct{}) {
		testwait.Until(t, "a leader", func() bool { return isClosed(happened) })
	}, "waiting for a leader: gave up after 3m0s"},
	{"NoError", func(t testing.TB, happened <-chan struct{}) {
		testwait.NoError(t, "a leader", func() error {
			if !isClosed(happened) {
				return errors.New("no such topic")
			}
			return nil
		})
	}, "no such topic"},
	{"Equal", func(t testing.TB, happened <-chan struct{}) {
		testwait.Equal(t, "the flag", true, func() bool { return isClosed(happened) })
	}, "got false, want true"},
	{"Receive", func(t testing.TB, happened <-chan struct{}) {
		testwait.Receive(t, "the end", happened)
	}, "waiting for the end: gave up after 3m0s"},
	{"Log", func(t testing.TB, happened <-chan struct{}) {
		var log testwait.Log
		fmt.Fprintln(&log, "starting")
		go func() {
			<-happened
			fmt.Fprintln(&log, "serving")
		}()
		log.Await(t, "starting", "serving")
	}, "\"serving\" is not in:\nstarting"},
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

func TestWaitEndsSoonAfterItsEvent(t *testing.T) {
	for _, w := range waits {
		for _, delay := range []time.Duration{0, 20 * time.Millisecond, testwait.Limit - time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				happened := make(chan struct{})
				time.AfterFunc(delay, func() { close(happened) })
				failure := failureOf(t, func(t testing.TB) { w.wait(t, happened) })
				late := time.Since(start) - delay
				if failure != "" || late < 0 || late > min(delay/10+time.Millisecond, 100*time.Millisecond) {
					t.Errorf("%s ended %v after an event at %v, with the failure %q", w.name, late, delay, failure)
				}
			})
		}
	}
}

func TestWaitFailsAtTheLimitAndSaysWhatItSaw(t *testing.T) {
	for _, w := range waits {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			happened := make(chan struct{})
			defer close(happened)
			failure := failureOf(t, func(t testing.TB) { w.wait(t, happened) })
			if took := time.Since(start).Truncate(time.Second); took != testwait.Limit || !strings.Contains(failure, w.failure) {
				t.Errorf("%s failed after %v with %q, want %q", w.name, took, failure, w.failure)
			}
		})
	}
}

func TestPollTriesAgainAfterAnAttemptThatPassedTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paused := false
		err := testwait.Poll(t.Context(), func() error {
			if paused {
				return nil
			}
			paused = true
			time.Sleep(2 * testwait.Limit)
			return errors.New("read before the pause")
		})
		if err != nil {
			t.Error(err)
		}
	})
}

func TestPollEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	last := errors.New("not yet")
	err := testwait.Poll(ctx, func() error { return last })
	if !errors.Is(err, context.Canceled) || !errors.Is(err, last) {
		t.Errorf("got %v, want both the context's error and the last attempt's", err)
	}
}

func TestContextLastsUntilTheLimitOrTheLastCleanup(t *testing.T) {
	var ctx context.Context
	synctest.Test(t, func(t *testing.T) {
		ctx = testwait.Context(t)
		if deadline, _ := ctx.Deadline(); time.Until(deadline) != testwait.Limit {
			t.Errorf("the context ends in %v", time.Until(deadline))
		}
		t.Cleanup(func() {
			if ctx.Err() != nil {
				t.Error("the context has ended before a cleanup that may need it")
			}
		})
	})
	if ctx.Err() == nil {
		t.Error("the context has outlived its test")
	}
}

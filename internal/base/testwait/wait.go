package testwait

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// Limit is the longest that a test waits for one thing. It is also the value for a timeout that a
// test has to configure and does not expect to reach.
const Limit = 3 * time.Minute

// The pause between two attempts is a tenth of the time waited so far, within these bounds. So a short
// wait ends soon after its condition holds, and a long one leaves the processor to the code under test.
const (
	minPause = time.Millisecond
	maxPause = 100 * time.Millisecond
)

// Context returns a context that ends [Limit] from now, or when the test ends. Unlike t.Context, it is
// still valid in the cleanups that are registered after this call. A test with many long steps takes a
// new context for each.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), Limit)
	t.Cleanup(cancel)
	return ctx
}

// Poll calls try until it returns nil. After [Limit], or when ctx ends, it gives up with an error that
// wraps try's last one. The last attempt begins after the limit, so a condition that came true while the
// whole process was paused is still seen.
func Poll(ctx context.Context, try func() error) error {
	start := time.Now()
	for {
		waited := time.Since(start)
		err := try()
		if err == nil {
			return nil
		}
		if waited >= Limit {
			return fmt.Errorf("gave up after %v: %w", Limit, err)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(min(max(waited/10, minPause), maxPause)):
		}
	}
}

// NoError waits until try returns nil. A failure shows what was awaited, and try's last error.
func NoError(t testing.TB, what string, try func() error) {
	t.Helper()
	if err := Poll(context.Background(), try); err != nil {
		t.Fatalf("waiting for %s: %v", what, err)
	}
}

var errDoesNotHold = errors.New("the condition does not hold")

// Until waits until holds returns true.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	NoError(t, what, func() error {
		if !holds() {
			return errDoesNotHold
		}
		return nil
	})
}

// Equal waits until read returns want. It is the way to check a counter or a metric.
func Equal[T comparable](t testing.TB, what string, want T, read func() T) {
	t.Helper()
	NoError(t, what, func() error {
		if got := read(); got != want {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
}

// Contains waits until read returns a text with all the wanted parts, and returns that text. It is the
// way to check a log or a page of metrics.
func Contains(t testing.TB, read func() string, wanted ...string) string {
	t.Helper()
	var text string
	NoError(t, "a text", func() error {
		text = read()
		for _, part := range wanted {
			if !strings.Contains(text, part) {
				return fmt.Errorf("%q is not in:\n%s", part, text)
			}
		}
		return nil
	})
	return text
}

// Receive waits for a value from ch and returns it. A closed channel gives the zero value.
func Receive[T any](t testing.TB, what string, ch <-chan T) T {
	t.Helper()
	var value T
	select {
	case value = <-ch:
	case <-time.After(Limit):
		t.Fatalf("waiting for %s: gave up after %v", what, Limit)
	}
	return value
}

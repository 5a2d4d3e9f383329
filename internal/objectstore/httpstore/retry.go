package httpstore

import (
	"context"
	"errors"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/objectstore"
)

// Retries says how a request is repeated.
type Retries struct {
	Attempts int
	// Backoff is the first pause, and doubles.
	Backoff time.Duration
	// Final, if set, selects further errors that end the tries.
	Final func(error) bool
}

// Do calls try until it succeeds or fails with an error that is not transient. It returns the last error.
func (r Retries) Do(ctx context.Context, try func() error) error {
	var backoff retry.Backoff
	for attempt := 1; ; attempt++ {
		err := try()
		if err == nil || attempt >= r.Attempts || r.isFinal(err) || !backoff.Sleep(ctx, r.Backoff, 20*time.Second) {
			return err
		}
	}
}

func (r Retries) isFinal(err error) bool {
	for _, class := range [...]error{objectstore.ErrNotFound, objectstore.ErrExists, objectstore.ErrTruncated, objectstore.ErrWrongSize} {
		if errors.Is(err, class) {
			return true
		}
	}
	_, ofSource := errors.AsType[sourceError](err)
	return ofSource || objectstore.Permanent(err) || (r.Final != nil && r.Final(err))
}

// TryTimeout returns how long a try may take that sends size bytes: a minute, and a second for every 256 KiB.
func TryTimeout(size int64) time.Duration {
	return time.Minute + time.Duration(size/(256<<10))*time.Second
}

package reader

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/remotelog"
)

const (
	// The pause after a failed download doubles from firstBackoff to lastBackoff.
	firstBackoff = 100 * time.Millisecond
	lastBackoff  = 3200 * time.Millisecond
	// damageAttempts is how often in a row an object must be damaged or missing before clients are
	// told. A deletion by retention, of which this broker has not heard yet, looks the same at first.
	damageAttempts = 4
	// maxFailures is the number of failed places that a segment remembers.
	maxFailures = 64

	logInterval = time.Minute
	maxLogKinds = 1024
)

// place is what a download was for. Only the log has positions.
type place struct {
	part     part
	position int64
}

// failure is the last error at a place. It ends with the next successful download.
type failure struct {
	place
	err     error
	retry   time.Time
	backoff retry.Backoff
	damaged int // attempts in a row
}

func (s *segment) failureAt(where place) *failure {
	for i := range s.failures {
		if s.failures[i].place == where {
			return &s.failures[i]
		}
	}
	return nil
}

// errorOr returns the last error of the log at a start, or else err. A client thus sees a lasting
// error also while the download is repeated.
func (s *segment) errorOr(at start, err error) error {
	if f := s.failureAt(place{part: logPart, position: at.position}); f != nil {
		return f.err
	}
	return err
}

func (s *segment) recover(where place) {
	s.failures = slices.DeleteFunc(s.failures, func(f failure) bool { return f.place == where })
}

// failLocked records and logs a failed download.
func (r *Reader) failLocked(s *segment, where place, err error) {
	if r.closed {
		return
	}
	f := s.failureAt(where)
	if f == nil {
		if len(s.failures) == maxFailures {
			s.failures = slices.Delete(s.failures, 0, 1)
		}
		s.failures = append(s.failures, failure{place: where})
		f = &s.failures[len(s.failures)-1]
	}
	f.err = err
	f.retry = r.now.Add(f.backoff.Next(firstBackoff, lastBackoff))
	f.damaged++
	r.countLocked(s.meta.Partition.Topic, Traffic{Errors: 1})
	if !isDamage(err) {
		f.damaged = 0
		r.logStoreFailureLocked(s, err)
		return
	}
	r.cache.remove(cacheKey{segment: keyOf(&s.meta), part: manifestPart}) // it may be the cause
	if errors.Is(err, errForeign) {
		r.cache.remove(cacheKey{segment: keyOf(&s.meta), part: offsetPart})
	}
	if f.damaged >= damageAttempts {
		f.err = fmt.Errorf("%w: %w", remotelog.ErrUnreadable, err)
		r.reportUnreadableLocked(s, where, err)
	}
}

// logStoreFailureLocked logs once in an interval for the whole store, since an outage fails every segment.
func (r *Reader) logStoreFailureLocked(s *segment, err error) {
	if r.logged.Allow("", r.now, logInterval, maxLogKinds) {
		r.after = append(r.after, func() { r.log.Warn("cannot download from the remote store; retrying", s.attributes(err)...) })
	}
}

func (r *Reader) reportUnreadableLocked(s *segment, where place, err error) {
	r.unreadable.add(s, where, err, r.now)
	const text = "an object of a remote segment is damaged or missing; consumers cannot read past it until it is restored in the store"
	if r.logged.Allow(text+s.meta.ID.String(), r.now, logInterval, maxLogKinds) {
		r.after = append(r.after, func() { r.log.Error(text, s.attributes(err)...) })
	}
}

// logLocked warns of a segment's fault that does not stop readers.
func (r *Reader) logLocked(s *segment, text string, err error) {
	if r.logged.Allow(text+s.meta.ID.String(), r.now, logInterval, maxLogKinds) {
		r.after = append(r.after, func() { r.log.Warn(text, s.attributes(err)...) })
	}
}

func (s *segment) attributes(err error) []any {
	return []any{"partition", s.meta.Partition.TopicPartition().String(), "first_offset", s.meta.Start, "last_offset", s.meta.Last, "error", err}
}

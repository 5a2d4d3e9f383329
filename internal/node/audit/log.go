package audit

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
	"barnabas/internal/security/acl"
	"barnabas/internal/security/auditline"
)

const (
	// maxQueued bounds the bytes that wait for the file. Events that clients can cause at will
	// are dropped from maxQueuedRoutine on, which leaves the rest to changes.
	maxQueued        = 32 << 20
	maxQueuedRoutine = 8 << 20
	// tick is how often the writer tries again after an error, and looks for the end of a window.
	tick = time.Second
	// closeTimeout is how long Close waits for a write that does not return.
	closeTimeout = 10 * time.Second
)

// Options configure a Log.
type Options struct {
	// Path is the file, or Stdout.
	Path string
	// MaxFileBytes is the size at which the file is rotated; -1 is never.
	MaxFileBytes int64
	Node         kafka.BrokerID
	Now          func() time.Time
	// Log gets the errors of the file.
	Log *slog.Logger
}

// Log is an audit log. It is safe for concurrent use, and only Close waits. A nil Log records nothing.
type Log struct {
	o       Options
	node    string
	wake    chan struct{}
	closing chan struct{}
	closed  chan error // gets the writer's result

	droppedTotal atomic.Int64
	failing      atomic.Bool

	mu      sync.Mutex
	queue   []byte           // guarded by mu; whole lines
	taken   int              // guarded by mu; bytes that the writer has taken and not written
	repeats repeats          // guarded by mu
	dropped map[string]int64 // guarded by mu; by kind, since the last line that counted them
}

// Open opens the file and starts its writer.
func Open(o Options) (*Log, error) {
	out, err := openOutput(o.Path, o.MaxFileBytes)
	if err != nil {
		return nil, err
	}
	return start(o, out), nil
}

func start(o Options, out io.WriteCloser) *Log {
	l := &Log{
		o: o, node: `"node":` + strconv.Itoa(int(o.Node)), dropped: map[string]int64{},
		wake: make(chan struct{}, 1), closing: make(chan struct{}), closed: make(chan error, 1),
	}
	l.endWindowLocked(o.Now())
	go func() { l.closed <- errors.Join(l.write(out), out.Close()) }()
	return l
}

// Close writes what is queued and closes the file. It is called once, after the last event.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	close(l.closing)
	select {
	case err := <-l.closed:
		return err
	case <-time.After(closeTimeout):
		return fmt.Errorf("the audit log %s did not take its last lines within %v", l.o.Path, closeTimeout)
	}
}

// Dropped is how many events have got no line because of a limit.
func (l *Log) Dropped() int64 { return l.droppedTotal.Load() }

// Failing reports whether the last write has failed.
func (l *Log) Failing() bool { return l.failing.Load() }

// Login records an authentication, which failed if failure is not nil.
func (l *Log) Login(c Client, mechanism string, failure error) {
	if l == nil {
		return
	}
	e := event{Kind: kindLogin, Client: c, Mechanism: mechanism}
	if failure != nil {
		e.Error = failure.Error()
	}
	l.record(e, true)
}

// Revocation records that a connection ends because its credential is no longer valid.
func (l *Log) Revocation(c Client, reason error) {
	if l == nil {
		return
	}
	l.record(event{Kind: kindRevoked, Client: c, Error: reason.Error()}, true)
}

// Denial records that the authorizer failed a request, or a part of it.
func (l *Log) Denial(c Client, d security.Denial) {
	if l == nil {
		return
	}
	l.record(event{
		Kind: kindDenial, Client: c, Request: d.Request, Operation: acl.OperationName(d.Operation), Resource: d.Resource.String() + ":" + d.Name,
	}, true)
}

// record queues an event. A routine one is subject to the limits of repeats.
func (l *Log) record(e event, routine bool) {
	object, err := e.Encode()
	now := l.o.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.repeats.end) {
		l.endWindowLocked(now)
	}
	if routine && l.repeats.repeat(object) {
		return
	}
	size := l.taken + len(l.queue) + len(object)
	if err != nil || size > maxQueued || (routine && (size > maxQueuedRoutine || !l.repeats.add(object, e.Address))) {
		l.dropLocked(e.Kind, 1)
		return
	}
	l.queue = auditline.Append(l.queue, now, l.node, object)
	chans.Wake(l.wake)
}

func (l *Log) dropLocked(kind string, count int64) {
	l.dropped[kind] += count
	l.droppedTotal.Add(count)
}

// endWindowLocked queues the counts of the events that got no line of their own.
func (l *Log) endWindowLocked(now time.Time) {
	summaries, err := l.repeats.restart(now)
	if err != nil {
		l.o.Log.Error("BUG: a line of the audit log cannot be read back", "error", err)
	}
	for _, e := range summaries {
		if !l.queueSummaryLocked(now, e, maxQueuedRoutine) {
			l.dropLocked(e.Of, e.Count)
		}
	}
	for _, kind := range [...]string{kindLogin, kindRevoked, kindDenial, kindChange} {
		count := l.dropped[kind]
		if count > 0 && l.queueSummaryLocked(now, event{Kind: kindDropped, Of: kind, Count: count}, maxQueued) {
			delete(l.dropped, kind)
		}
	}
}

func (l *Log) queueSummaryLocked(now time.Time, e event, limit int) bool {
	object, err := e.Encode()
	if err != nil || l.taken+len(l.queue)+len(object) > limit {
		return false
	}
	l.queue = auditline.Append(l.queue, now, l.node, object)
	return true
}

// write is the writer's goroutine. Lines that could not be written are kept and tried again.
func (l *Log) write(out io.Writer) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var rest []byte
	var err error
	for {
		wake := l.wake
		if err != nil {
			wake = nil // only the ticker leads to the next try
		}
		select {
		case <-wake:
		case <-ticker.C:
		case <-l.closing:
			return l.writeLast(out, rest)
		}
		rest, err = l.flush(out, rest, false)
		l.report(err)
	}
}

// writeLast empties the queue first, so that the counts of the last window find space in it.
func (l *Log) writeLast(out io.Writer, rest []byte) error {
	rest, err := l.flush(out, rest, false)
	if err == nil {
		rest, err = l.flush(out, rest, true)
	}
	if err != nil {
		return fmt.Errorf("the audit log lacks its last %d bytes: %w", len(rest), err)
	}
	return nil
}

// flush writes rest and the queue, and returns what is left.
func (l *Log) flush(out io.Writer, rest []byte, endWindow bool) ([]byte, error) {
	now := l.o.Now()
	l.mu.Lock()
	if endWindow || !now.Before(l.repeats.end) {
		l.endWindowLocked(now)
	}
	lines := append(rest, l.queue...)
	l.queue = nil
	l.taken = len(lines)
	l.mu.Unlock()
	if len(lines) == 0 {
		return nil, nil
	}
	written, err := out.Write(lines)
	l.mu.Lock()
	l.taken -= written
	l.mu.Unlock()
	if written == len(lines) {
		return nil, err
	}
	return lines[written:], err
}

func (l *Log) report(err error) {
	switch failed := l.failing.Swap(err != nil); {
	case err != nil && !failed:
		l.o.Log.Error("the audit log cannot be written; its lines wait in memory, and are dropped when that is full", "file", l.o.Path, "error", err)
	case err == nil && failed:
		l.o.Log.Info("the audit log is written again", "file", l.o.Path)
	}
}

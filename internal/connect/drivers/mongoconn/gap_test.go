package mongoconn

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
)

// cappedOplog is a server whose oplog loses its oldest entries.
type cappedOplog struct {
	entries []string
	lost    int32
	opened  int
	// onRequest runs before the server sees a request.
	onRequest func()
}

// cappedCursor is a router's: its first response is empty, and only its second checks the position.
type cappedCursor struct {
	fakeCursor
	server   *cappedOplog
	requests int
}

func (c *cappedCursor) next(ctx context.Context) (bson.Raw, error) {
	c.requests++
	if c.requests == 1 {
		return nil, nil
	}
	c.server.onRequest()
	if c.requests == 2 && c.at < c.server.lost {
		return nil, mongo.CommandError{Code: 286}
	}
	c.oplog = c.server.entries
	c.at = max(c.at, c.server.lost)
	return c.fakeCursor.next(ctx)
}

func (l *cappedOplog) watch(t *testing.T) *Stream {
	s := &Stream{client: &Client{timeout: time.Hour}, token: parse(`{n: 0}`)}
	s.open = func(_ context.Context, o StreamOptions) (cursor, error) {
		l.opened++
		if l.opened > 50 {
			t.Fatal("the stream opens cursors without end")
		}
		return &cappedCursor{at: o.After.Lookup("n").Int32(), server: l}, nil
	}
	check(t, s.start(t.Context()))
	return s
}

// drain calls Next ten times, and returns the field a of the events.
func drain(t *testing.T, s *Stream) (values []int32, err error) {
	for range 10 {
		event, err := s.Next(t.Context())
		if err != nil {
			return values, err
		}
		if event != nil {
			values = append(values, event.Lookup("a").Int32())
		}
	}
	return values, nil
}

func TestAGapNeverSkipsChanges(t *testing.T) {
	for _, delay := range []string{"caller", "request", "caller twice"} {
		for _, following := range []string{`a: 3`, ``} {
			synctest.Test(t, func(t *testing.T) {
				l := &cappedOplog{entries: []string{`a: 1`}, onRequest: func() {}}
				s := l.watch(t)
				_, err := drain(t, s)
				check(t, err)
				if delay == "caller twice" {
					time.Sleep(time.Minute)
					_, err = drain(t, s)
					check(t, err)
				}
				l.onRequest = func() {
					time.Sleep(time.Minute)
					l.entries = []string{`a: 1`, `a: 2`, following}
					l.lost = 2
					l.onRequest = func() {}
				}
				if delay != "request" {
					l.onRequest()
				}
				got, err := drain(t, s)
				if len(got) > 0 || Classify(err) != HistoryLost || s.Token().Lookup("n").Int32() != 1 {
					t.Errorf("%s, %q: got %v and %v at %v, want lost history at 1", delay, following, got, err, s.Token())
				}
			})
		}
	}
}

func TestSlowResponsesAdvanceAndTimelyOnesKeepTheCursor(t *testing.T) {
	for _, delay := range []time.Duration{maxAwait, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			l := &cappedOplog{entries: []string{``, `a: 1`, ``, `a: 2`}, onRequest: func() { time.Sleep(delay) }}
			got, err := drain(t, l.watch(t))
			if err != nil || !slices.Equal(got, []int32{1, 2}) || (l.opened == 1) != (delay == maxAwait) {
				t.Errorf("%v: got %v and %v from %d cursors", delay, got, err, l.opened)
			}
		})
	}
}

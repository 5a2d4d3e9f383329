package task

import (
	"context"
	"strings"
	"testing"
	"time"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/remotelog/bucket"
)

const testQuietPeriod = time.Minute

// quietBroker returns a new process with a quiet period.
func (w *world) quietBroker(segments int) *broker {
	b := w.broker("", segments)
	b.w.o.QuietPeriod = testQuietPeriod
	return b
}

// A fault run found this: the write of a manifest hung, the upload was deleted, and then the write
// arrived. Each round below runs in a new process.
func TestWriteThatArrivesAfterTheDeletionIsRemoved(t *testing.T) {
	expire := func(b *broker) func(context.Context) (time.Time, error) {
		b.view.History.LogStart = 10
		return b.Expire
	}
	sweep := func(b *broker) func(context.Context) (time.Time, error) { return b.sweeper.Sweep }
	for _, c := range []struct {
		name  string
		state TopicState
		round func(*broker) func(context.Context) (time.Time, error)
		// failingAppend is the uploader's append that fails. The second would begin the deletion.
		failingAppend int
	}{
		{name: "by the uploader", state: Live, round: expire},
		{name: "by a new leader", state: Live, round: expire, failingAppend: 2},
		{name: "of a deleted topic", state: Deleted, round: sweep, failingAppend: 2},
		{name: "with tiering turned off", state: Disabled, round: sweep, failingAppend: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			var late string
			w.store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
				if r.Op != memstore.Put || !strings.HasSuffix(r.Key, string(bucket.ManifestSuffix)) {
					return memstore.Fault{}
				}
				late = r.Key
				return memstore.Fault{Err: errDown}
			})
			w.failAppend(c.failingAppend)
			expectError(t, w.run(w.quietBroker(1).Copy), errDown)
			w.state = c.state
			w.must(c.round(w.quietBroker(1)))
			w.store.Set(late, []byte("late"))
			w.expect("0:deleting", 1)

			end := w.now.Add(testQuietPeriod)
			w.now = end.Add(-time.Millisecond)
			if again, err := c.round(w.quietBroker(1))(t.Context()); err != nil || !again.Equal(end) {
				t.Fatalf("the next round is at %v, want %v: %v", again, end, err)
			}
			w.now = end
			w.must(c.round(w.quietBroker(1)))
			w.expect("", 0)
		})
	}
}

func TestDeletionOfAFinishedSegmentHasNoQuietPeriod(t *testing.T) {
	w := newWorld(t)
	b := w.quietBroker(2)
	w.must(b.Copy)
	b.keepLast()
	w.must(b.Expire)
	w.expect("10:finished", 3)
}

package journal_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/record"
)

const prefix = "site/"

var (
	commit = record.EndTxnMarker{Commit: true}
	abort  = record.EndTxnMarker{}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// backup is a writer, and the cluster that it copies.
type backup struct {
	*journaltest.Cluster
	t       *testing.T
	store   *memstore.Store
	at      journal.Location
	options journal.WriterOptions
	writer  *journal.Writer
	editor  *journal.Editor
	// points has the cluster at each point.
	points map[int64]*journaltest.Cluster
}

func newBackup(t *testing.T, options journal.WriterOptions) *backup {
	store := memstore.New()
	b := &backup{Cluster: journaltest.NewCluster(), t: t, store: store, options: options, points: map[int64]*journaltest.Cluster{}}
	b.at = journal.Location{Store: store, Prefix: prefix}
	b.reopen()
	return b
}

func (b *backup) reopen() {
	b.writer = must(journal.OpenWriter(b.t.Context(), b.at, b.options))
	b.editor = b.writer.Editor()
	b.t.Cleanup(b.writer.Close)
}

// secondInstance returns a backup with a writer of its own, which continues from the newest point.
func (b *backup) secondInstance() *backup {
	other := *b
	other.Cluster = journaltest.NewCluster()
	other.reopen()
	if last, found := other.writer.Last(); found {
		other.Cluster = b.points[last.Number].Clone()
	}
	return &other
}

func (b *backup) ok(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// round commits a point, and returns its number.
func (b *backup) round() int64 {
	b.t.Helper()
	b.Now = b.Now.Add(time.Minute)
	h, written, err := b.Commit(b.t.Context(), b.writer)
	if err != nil || !written {
		b.t.Fatalf("written: %v, error: %v", written, err)
	}
	b.points[h.Number] = b.Committed()
	return h.Number
}

// fold folds all entries so far.
func (b *backup) fold() {
	b.t.Helper()
	b.ok(b.editor.EndChapter(b.t.Context()))
	for range b.editor.Progress().Foldable {
		b.ok(b.editor.Fold(b.t.Context()))
	}
}

// expire makes a point the horizon, and trims all spans before it.
func (b *backup) expire(number int64) {
	b.t.Helper()
	ctx := b.t.Context()
	b.ok(b.editor.Expire(ctx, must(b.reader().Point(ctx, number)).Header))
	for _, s := range b.editor.OldSpans() {
		b.ok(b.editor.Trim(ctx, s))
	}
}

func (b *backup) reader() *journal.Reader { return must(journal.Open(b.t.Context(), b.at)) }

// check reads all kept points, and verifies the journal.
func (b *backup) check() {
	b.t.Helper()
	r := b.reader()
	kept := 0
	for number, c := range b.points {
		if number >= must(r.Oldest(b.t.Context())).Number {
			b.ok(c.Check(b.t.Context(), r, number))
			kept++
		}
	}
	report := must(r.Verify(b.t.Context(), journal.VerifyOptions{ReadData: true}))
	if len(report.Problems) > 0 || report.Points != kept || report.Bytes != report.TotalBytes {
		b.t.Fatalf("%d points are kept, and the report is %+v", kept, report)
	}
}

// keys returns the keys in a directory of the journal.
func (b *backup) keys(dir string) (keys []string) {
	for _, key := range b.store.Keys() {
		if strings.HasPrefix(key, prefix+journal.Dir+dir) {
			keys = append(keys, key)
		}
	}
	return keys
}

// requests returns the requests of a function.
func (b *backup) requests(run func()) (all []memstore.Request) {
	var mu sync.Mutex
	b.store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
		mu.Lock()
		defer mu.Unlock()
		all = append(all, r)
		return memstore.Fault{}
	})
	defer b.store.Inject(nil)
	run()
	return all
}

func count(requests []memstore.Request, op memstore.Op, dir string) (n int) {
	for _, r := range requests {
		if r.Op == op && strings.HasPrefix(r.Key, prefix+journal.Dir+dir) {
			n++
		}
	}
	return n
}

// before runs a function before the first request of a kind, which then gets a fault.
func (b *backup) before(op memstore.Op, dir string, run func() memstore.Fault) {
	var once sync.Once
	b.store.Inject(func(_ context.Context, r memstore.Request) (fault memstore.Fault) {
		if count([]memstore.Request{r}, op, dir) == 1 {
			once.Do(func() {
				b.store.Inject(nil)
				fault = run()
			})
		}
		return fault
	})
}

func wantError(t *testing.T, err, class error, text string) {
	t.Helper()
	if err == nil || (class != nil && !errors.Is(err, class)) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %v with %q", err, class, text)
	}
}

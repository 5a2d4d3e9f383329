package journal_test

import (
	"context"
	"errors"
	"reflect"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

var errReset = errors.New("connection reset")

func TestNewJournalBeginsAtItsFirstNumber(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{FirstNumber: 18})
	_, err := journal.Open(t.Context(), b.at)
	wantError(t, err, journal.ErrNoBackup, prefix+journal.Dir)
	if _, found := b.writer.Last(); found || must(journal.Newest(t.Context(), b.at)) != 0 {
		t.Fatal("an empty journal has a point")
	}
	b.store.Set(prefix+journal.Dir+"entries/README", []byte("foreign"))
	if number := b.round(); number != 18 || must(journal.Newest(t.Context(), b.at)) != 18 || b.writer.Horizon() != 18 {
		t.Fatalf("the first point is %d", number)
	}
	b.check()
}

func TestRequestsFollowBytesAndNotPartitions(t *testing.T) {
	for _, c := range []struct{ partitions, padding, packs int }{{1, 0, 1}, {2000, 0, 1}, {35, 100_000, 4}} {
		b := newBackup(t, journal.WriterOptions{PackSize: 1 << 20})
		b.Padding = c.padding
		ids := b.CreateTopic("orders", int32(c.partitions))
		b.round()
		for _, id := range ids {
			b.Append(id, journaltest.Plain)
		}
		before := b.writer.Stats()
		requests := b.requests(func() { b.round() })
		if packs := count(requests, memstore.Put, "packs/"); packs != c.packs || len(requests) != packs+3 {
			t.Errorf("%+v: %v", c, requests)
		}
		stats := b.writer.Stats()
		if stats.Requests-before.Requests != int64(len(requests)) || stats.BytesWritten != b.store.Counts().Uploaded || stats.BytesStored != stats.BytesWritten {
			t.Errorf("%+v: the totals are %+v", c, stats)
		}
	}
}

func TestIdleClusterAddsNothing(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	offsets := state.PartitionID{Topic: state.ID{9}}
	b.Other.Topics[offsets.Topic] = state.Topic{Name: "__consumer_offsets", Kind: state.Followed, Configs: map[string]string{}}
	b.Other.Deleted[state.ID{8}] = state.Deleted{Name: "gone", Noticed: time.Now()}
	b.Other.Partitions[offsets] = state.Partition{End: 5}
	first := b.round()
	b.reopen()
	b.Other.Partitions[offsets] = state.Partition{End: 6}
	requests := b.requests(func() {
		if h, written, err := b.Commit(t.Context(), b.writer); written || err != nil || h.Number != first {
			t.Errorf("got %+v, %v, %v", h, written, err)
		}
	})
	if len(requests) > 0 {
		t.Errorf("requests: %v", requests)
	}
	b.Lacks = []string{"the ACLs"}
	b.round()
	if got := b.reader().Newest().Partitions[offsets].End; got != 6 {
		t.Errorf("the next point has the end %d", got)
	}
	b.Other.Positions[state.PositionKey{Group: "billing"}] = state.Position{Offset: 1}
	b.round()
}

func TestChangesCoverEveryFieldOfTheState(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.round()
	for _, field := range reflect.VisibleFields(reflect.TypeFor[state.State]()) {
		switch value := reflect.ValueOf(b.Other).Elem().FieldByIndex(field.Index); field.Name {
		case "Cluster":
			b.Other.Cluster.Chosen = true
		case "Access":
			b.Other.Access.Authorizer = true
		default:
			value.SetMapIndex(reflect.Zero(field.Type.Key()), reflect.Zero(field.Type.Elem()))
		}
		b.round()
	}
	b.Other = state.New()
	b.round()
	b.check()
}

func batchAt(offset kafka.Offset) []byte {
	builder := record.NewBuilder(record.BatchOptions{BaseOffset: offset})
	builder.Append(record.Record{Value: []byte("value")})
	return must(builder.Build())
}

func TestAddRefusesRunsThatDoNotFit(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	b.Append(id, journaltest.Plain)
	b.round()
	b.reopen()
	for text, r := range map[string]journal.Run{
		"has reached offset 2": {From: 1, To: 3, Batches: batchAt(2)},
		"do not fit":           {From: 2, To: 3, Batches: batchAt(3)},
		"not fit":              {From: 2, To: 4, Batches: slices.Concat(batchAt(3), batchAt(2))},
		"a batch of":           {From: 2, To: 3, Batches: batchAt(2)[:65]},
	} {
		r.Partition = id
		r.Copy = 1
		wantError(t, b.writer.Add(t.Context(), r), nil, text)
	}
	b.Append(id, journaltest.Plain)
	b.round()
	b.check()
}

func TestSmallRunDoesNotKeepItsResponseInMemory(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	response := make([]byte, 1<<20)
	size := copy(response, batchAt(0))
	pointer := weak.Make(&response[0])
	b.ok(b.writer.Add(t.Context(), journal.Run{To: 1, Batches: response[:size]}))
	runtime.GC()
	if pointer.Value() != nil {
		t.Error("the response is still in memory")
	}
}

func TestCommitRefusesOffsetsThatAreNotStored(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	b.Skip(id, 10)
	b.round()
	b.DeleteRecords(id, 4)
	b.round()
	for text, change := range map[string]func(*state.Partition){
		"offsets 4 to 10 ":      func(p *state.Partition) { p.End = 11 },
		"offsets 2 to 9 ":       func(p *state.Partition) { p.Start = 2 }, // They may have expired.
		"(copy 7)":              func(p *state.Partition) { p.Extents = []state.Extent{{Copy: 7}} },
		"has reached offset 10": func(p *state.Partition) { *p = state.Partition{Start: 4, End: 8, Extents: p.Extents} },
	} {
		s := b.State()
		p := s.Partitions[id]
		change(&p)
		s.Partitions[id] = p
		_, _, err := b.writer.Commit(t.Context(), state.Header{}, s)
		wantError(t, err, nil, text)
	}
}

func TestAddWaitsForSlowUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBackup(t, journal.WriterOptions{PackSize: 1})
		id := b.CreateTopic("orders", 1)[0]
		for range 20 {
			b.Append(id, journaltest.Plain)
		}
		var waiting atomic.Int32
		release := make(chan struct{})
		b.store.Inject(func(context.Context, memstore.Request) memstore.Fault {
			waiting.Add(1)
			<-release
			return memstore.Fault{}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := b.Flush(ctx, b.writer); !errors.Is(err, context.DeadlineExceeded) || waiting.Load() != 4 {
			t.Errorf("%d uploads wait, and the error is %v", waiting.Load(), err)
		}
		close(release)
		b.round() // The same writer continues.
		b.check()
	})
}

func TestFailedUploadPreventsTheEntry(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	b.round()
	b.Append(id, journaltest.Plain)
	b.before(memstore.Put, "packs/", func() memstore.Fault { return memstore.Fault{Err: objectstore.ErrDenied} })
	_, _, err := b.Commit(t.Context(), b.writer)
	wantError(t, err, objectstore.ErrDenied, "packs/")
	b.check()
}

func TestLostResponseToAnEntryIsNotTakenForAnotherWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBackup(t, journal.WriterOptions{})
		for range 2 {
			b.CreateTopic("orders", 1)
			b.before(memstore.Put, "entries/", func() memstore.Fault { return memstore.Fault{Err: errReset, Applied: true} })
			b.round()
		}
		b.check()
	})
}

func TestInterruptedEntryStopsTheWriter(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	b.before(memstore.Put, "entries/", func() memstore.Fault {
		cancel()
		return memstore.Fault{}
	})
	_, _, err := b.Commit(ctx, b.writer)
	wantError(t, err, context.Canceled, "")
	if _, _, err := b.Commit(t.Context(), b.writer); err == nil || errors.Is(err, context.Canceled) {
		t.Errorf("the next commit: %v", err)
	}
}

func TestWriterThatPausesLosesToAnotherWriter(t *testing.T) {
	takeovers := map[string]func(*backup){
		"the number is taken": func(second *backup) { second.round() },
		"the number is free again": func(second *backup) {
			second.round()
			second.fold()
		},
	}
	for name, takeOver := range takeovers {
		for points := range 2 {
			b := newBackup(t, journal.WriterOptions{})
			for range points {
				b.round()
			}
			b.Append(b.CreateTopic("orders", 1)[0], journaltest.Plain)
			b.before(memstore.Put, "entries/", func() memstore.Fault {
				second := b.secondInstance()
				second.CreateTopic("payments", 2)
				takeOver(second)
				return memstore.Fault{}
			})
			if _, _, err := b.Commit(t.Context(), b.writer); !errors.Is(err, journal.ErrOtherWriter) {
				t.Fatalf("%s, after %d points: %v", name, points, err)
			}
			b.check()
		}
	}
}

// A crash has left entries that are folded. The next fold must not delete newer ones before them.
func TestEntriesAreDeletedInAscendingOrder(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.round()
	b.ok(b.editor.EndChapter(t.Context()))
	b.before(memstore.Delete, "entries/", func() memstore.Fault { return memstore.Fault{Err: objectstore.ErrDenied} })
	wantError(t, b.editor.Fold(t.Context()), objectstore.ErrDenied, "")
	want := b.keys("entries/")
	var got []string
	for _, r := range b.requests(b.fold) {
		if r.Op == memstore.Delete {
			got = append(got, r.Key)
		}
	}
	if len(want) != 3 || !slices.Equal(got, want) {
		t.Errorf("deleted %q, want %q", got, want)
	}
}

// overwriting ignores the condition of a write, as Google's store does.
type overwriting struct{ objectstore.Archive }

func (s overwriting) Put(ctx context.Context, key string, body objectstore.Body, _ objectstore.PutOptions) error {
	return s.Archive.Put(ctx, key, body, objectstore.PutOptions{})
}

func TestOtherWriterIsNoticedInAStoreThatOverwrites(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.at.Store = overwriting{Archive: b.store}
	b.reopen()
	b.round()
	second := b.secondInstance()
	second.CreateTopic("payments", 1)
	second.round()
	b.CreateTopic("orders", 1)
	_, _, err := b.Commit(t.Context(), b.writer)
	wantError(t, err, journal.ErrOtherWriter, "entries/000000000002")
	b.check()
}

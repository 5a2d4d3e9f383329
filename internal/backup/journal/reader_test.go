package journal_test

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
)

func (b *backup) wantValues(id state.PartitionID, want ...string) {
	b.t.Helper()
	r := b.reader()
	got := must(journaltest.Read(b.t.Context(), r, r.Newest(), journaltest.Starts(r.Newest())))
	if !slices.Equal(got[id], want) {
		b.t.Errorf("got %q, want %q", got[id], want)
	}
}

func TestReadLeavesOutWhatIsNotCommitted(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	b.Append(id, 1) // 0, aborted in a later span
	b.Append(id, 2) // 2, aborted in this one
	b.EndTransaction(id, 2, abort)
	b.Append(id, 2) // 5
	b.EndTransaction(id, 2, commit)
	b.Append(id, 2) // 8, open
	b.Append(id, journaltest.Plain)
	b.round()
	b.fold()
	b.EndTransaction(id, 1, abort)
	b.round()
	b.wantValues(id, "5 of copy 1", "10 of copy 1")

	s := b.State()
	p := s.Partitions[id]
	p.Transactions = []state.Transaction{{Producer: 2, First: 8, Included: true}}
	s.Partitions[id] = p
	_, _, err := b.writer.Commit(t.Context(), state.Header{}, s)
	b.ok(err)
	b.wantValues(id, "5 of copy 1", "8 of copy 1", "10 of copy 1")
}

func TestAbortMarkerCountsOnlyInItsExtent(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	b.Append(id, 1)
	b.Append(id, 2)
	b.EndTransaction(id, 1, abort)
	b.EndTransaction(id, 2, commit)
	b.round()
	b.wantValues(id, "2 of copy 1")
	b.Truncate(id, 4)
	b.EndTransaction(id, 1, commit)
	b.EndTransaction(id, 2, abort)
	b.round()
	b.wantValues(id, "0 of copy 1")
	b.check()
}

func TestNewCopyIsReadBeforeTheOlderOne(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("table", 1)[0]
	for range 3 {
		b.Append(id, journaltest.Plain)
	}
	b.Recopy(id, 0)
	b.Append(id, journaltest.Plain)
	b.round()
	b.fold()
	b.Recopy(id, 3)
	b.round()
	b.wantValues(id, "0 of copy 1 compacted", "4 of copy 1 compacted", "6 of copy 1")
}

// randomBackup has a trimmed span, a newer one, and entries that are not folded.
func randomBackup(t *testing.T) *backup {
	b := newBackup(t, journal.WriterOptions{PackSize: 3000})
	fillRandomly(b)
	return b
}

func fillRandomly(b *backup) {
	random := rand.New(rand.NewPCG(73, 1))
	for i := range 9 {
		for range 20 {
			b.Change(random)
		}
		number := b.round()
		if i == 2 || i == 5 {
			b.fold()
		}
		if i == 3 {
			b.expire(number)
		}
	}
}

func TestReadContinuesFromAnyOffset(t *testing.T) {
	b := randomBackup(t)
	r := b.reader()
	p := r.Newest()
	for id, partition := range p.Partitions {
		for offset := range partition.End + 2 {
			from := map[state.PartitionID]kafka.Offset{id: offset}
			if got, want := must(journaltest.Read(t.Context(), r, p, from)), b.Expected(from); !reflect.DeepEqual(got, want) {
				t.Fatalf("from %d: got %q, want %q", offset, got, want)
			}
		}
	}
	for _, err := range r.Read(t.Context(), p, journaltest.Starts(p)) {
		if err != nil {
			t.Fatal(err)
		}
		break // The iterator must not yield again.
	}
}

func TestReadOfOneTopicSkipsTheOthers(t *testing.T) {
	b := newBackup(t, journal.WriterOptions{})
	b.Padding = 100_000
	orders := b.CreateTopic("orders", 1)[0]
	payments := b.CreateTopic("payments", 1)[0]
	for _, ids := range [][]state.PartitionID{{payments}, {orders, payments, payments, orders}, {payments}} {
		for _, id := range ids {
			b.Append(id, journaltest.Plain)
		}
		b.round()
		b.fold()
	}
	r := b.reader()
	before := b.store.Counts().Downloaded
	requests := b.requests(func() {
		got := must(journaltest.Read(t.Context(), r, r.Newest(), map[state.PartitionID]kafka.Offset{orders: 0}))
		if len(got) != 1 || len(got[orders]) != 2 {
			t.Errorf("got %q", got)
		}
	})
	downloaded := b.store.Counts().Downloaded - before
	if count(requests, memstore.Get, "spans/") != 2 || count(requests, memstore.Get, "packs/") != 2 || downloaded > 205_000 {
		t.Errorf("%d bytes in %v", downloaded, requests)
	}
	if sizes := must(r.Sizes(t.Context(), r.Newest())); sizes[orders]/1000 != 200 || sizes[payments]/1000 != 400 {
		t.Errorf("sizes: %v", sizes)
	}
	b.check()
}

func TestPointsAreFoundByNumberAndTime(t *testing.T) {
	b := randomBackup(t)
	r := b.reader()
	var headers []state.Header
	for h, err := range r.Headers(t.Context(), time.Time{}, time.Time{}) {
		b.ok(err)
		headers = append(headers, h)
	}
	if len(headers) != 6 || !reflect.DeepEqual(headers[0], must(r.Oldest(t.Context()))) || !reflect.DeepEqual(headers[5], r.Newest().Header) {
		t.Fatalf("headers: %+v", headers)
	}
	for _, h := range headers {
		for _, later := range []time.Duration{0, 59 * time.Second} {
			if got := must(r.At(t.Context(), h.Ended.Add(later))); got.Number != h.Number {
				t.Errorf("%v after point %d is point %d", later, h.Number, got.Number)
			}
		}
	}
	var between []state.Header
	for h, err := range r.Headers(t.Context(), headers[1].Ended, headers[3].Ended) {
		if err != nil {
			t.Fatal(err)
		}
		between = append(between, h)
	}
	if !reflect.DeepEqual(between, headers[1:4]) {
		t.Errorf("between: %+v", between)
	}
	_, err := r.At(t.Context(), headers[0].Ended.Add(-time.Second))
	wantError(t, err, journal.ErrNoPoint, "the oldest is 6, of 2027-01-01T00:04:00Z")
	_, err = r.Point(t.Context(), 1)
	wantError(t, err, journal.ErrNoPoint, "1 has expired")
	_, err = r.Point(t.Context(), headers[0].Number+1) // an entry of upkeep
	wantError(t, err, journal.ErrNoPoint, "the newest is")
}

// manyPacks has more packs than a reader downloads ahead.
func manyPacks(t *testing.T) (*backup, state.PartitionID) {
	b := newBackup(t, journal.WriterOptions{})
	id := b.CreateTopic("orders", 1)[0]
	for range 12 {
		b.Append(id, journaltest.Plain)
		b.round()
	}
	return b, id
}

// readDuring reads the newest point, and calls a function after the first batches.
func (b *backup) readDuring(change func()) (journaltest.Values, error) {
	r := b.reader()
	got := journaltest.Values{}
	for all, err := range r.Read(b.t.Context(), r.Newest(), journaltest.Starts(r.Newest())) {
		if err != nil {
			return got, err
		}
		if len(got) == 0 {
			change()
		}
		b.ok(got.Add(all))
	}
	return got, nil
}

func TestReaderFollowsUpkeep(t *testing.T) {
	b, id := manyPacks(t)
	readers := []*journal.Reader{b.reader(), b.reader()}
	got := must(b.readDuring(b.fold))
	if want := b.Expected(map[state.PartitionID]kafka.Offset{id: 0}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	b.ok(b.points[3].Check(t.Context(), readers[0], 3))
	if report := must(readers[1].Verify(t.Context(), journal.VerifyOptions{})); len(report.Problems) > 0 || report.Points != 12 {
		t.Errorf("report: %+v", report)
	}
	b.before(memstore.Get, "entries/", func() memstore.Fault {
		b.fold()
		return memstore.Fault{}
	})
	b.check()
}

func TestPointExpiresWhileItIsRead(t *testing.T) {
	b, id := manyPacks(t)
	_, err := b.readDuring(func() {
		b.DeleteTopic(id.Topic)
		horizon := b.round()
		b.fold()
		b.expire(horizon)
	})
	wantError(t, err, journal.ErrNoPoint, "12 has expired")
}

func TestEveryDamagedObjectIsNamed(t *testing.T) {
	b := randomBackup(t)
	entries := b.keys("entries/")
	for _, key := range b.store.Keys() {
		good, _ := b.store.Object(key)
		flipped := func(at int) []byte { return slices.Concat(good[:at], []byte{^good[at]}, good[at+1:]) }
		for name, data := range map[string][]byte{
			"first byte": flipped(0),
			"middle":     flipped(len(good) / 2),
			"last byte":  flipped(len(good) - 1),
			"cut":        good[:len(good)-1],
			"longer":     append(slices.Clone(good), 0),
			"missing":    nil,
		} {
			b.store.Set(key, data)
			if data == nil {
				b.store.Remove(key)
			}
			// Nothing names the newest entry. Without it, the journal ends earlier.
			if data != nil || key != entries[len(entries)-1] {
				b.wantDamage(key, name)
			}
		}
		b.store.Set(key, good)
	}
	b.check()
}

// wantDamage expects that Verify names an object, and that each point is read correctly or names it too.
func (b *backup) wantDamage(key, how string) {
	ctx := b.t.Context()
	names := func(err error) bool { return errors.Is(err, journal.ErrDamaged) && strings.Contains(err.Error(), key) }
	r, err := journal.Open(ctx, b.at)
	if names(err) {
		return
	}
	b.ok(err)
	if report := must(r.Verify(ctx, journal.VerifyOptions{ReadData: true})); len(report.Problems) != 1 || !names(report.Problems[0]) {
		b.t.Fatalf("%s, %s: problems: %v", key, how, report.Problems)
	}
	for number, c := range b.points {
		if err := c.Check(ctx, r, number); err != nil && !names(err) && number >= b.writer.Horizon() {
			b.t.Fatalf("%s, %s: %v", key, how, err)
		}
	}
}

func TestEntryOfAnotherHistoryIsRefused(t *testing.T) {
	b, _ := manyPacks(t)
	other, _ := manyPacks(t)
	key := b.keys("entries/")[5]
	data, _ := other.store.Object(key)
	b.store.Set(key, data)
	_, err := journal.Open(t.Context(), b.at)
	wantError(t, err, journal.ErrDamaged, key)
}

func TestOffsetsThatNoPackHasAreAnError(t *testing.T) {
	b, id := manyPacks(t)
	r := b.reader()
	p := r.Newest()
	partition := p.Partitions[id]
	partition.End += 2
	p.Partitions[id] = partition
	got, err := journaltest.Read(t.Context(), r, p, journaltest.Starts(p))
	wantError(t, err, journal.ErrDamaged, "offsets 24 to 25 of partition 0")
	if len(got) > 0 {
		t.Errorf("the read began: %q", got)
	}
}

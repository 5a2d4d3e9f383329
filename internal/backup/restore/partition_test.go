package restore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/logstate"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

const closingEpoch = 999

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sourceLog is one history of a partition, with one batch for each offset.
type sourceLog struct {
	epochs []kafka.EpochStart
	// events has one letter for each offset: "." is a plain record, and "a" to "c" a record of that
	// producer's transaction. "A" to "C" abort it, and "1" to "3" commit it.
	events string
}

type source struct {
	t      *testing.T
	store  *memstore.Store
	bucket *bucket.Bucket
	count  byte
}

func newSource(t *testing.T) *source {
	store := memstore.New()
	return &source{t: t, store: store, bucket: bucket.New(store, bucket.Layout{})}
}

// upload stores the offsets of a log from start to end as a broker would, and returns the keys' stem.
func (s *source) upload(log sourceLog, start, end kafka.Offset) string {
	s.count++
	segment := remotelog.Segment{Partition: kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}, ID: kafka.UUID{s.count},
		Start: start, Last: end - 1, Epochs: epochsIn(log.epochs, start, end), MaxTimestamp: 1000}
	var data, aborted []byte
	open := map[kafka.ProducerID]kafka.Offset{}
	for offset := range end {
		event := log.events[offset]
		producer := kafka.ProducerID(event & 0xf)
		options := record.BatchOptions{BaseOffset: offset, LeaderEpoch: lastEpoch(epochsIn(log.epochs, offset, offset+1)), Transactional: event != '.', Control: event != '.' && event < 'a'}
		content := record.Record{Value: []byte{event}}
		if options.Transactional {
			options.Producer = &record.Producer{ID: producer}
		}
		if _, begun := open[producer]; event >= 'a' && !begun {
			open[producer] = offset
		}
		if options.Control && event >= 'A' && offset >= start {
			aborted = appendFields(append(aborted, 0, 0), int64(producer), int64(open[producer]), int64(offset), 0)
		}
		if options.Control {
			content = record.EndTxnMarker{Commit: event < 'A'}.Record(0)
			delete(open, producer)
		}
		builder := record.NewBuilder(options)
		builder.Append(content)
		batch, err := builder.Build()
		check(s.t, err)
		if offset >= start {
			data = append(data, batch...)
		}
	}
	segment.Size = int32(len(data))
	segment.TxnIndexEmpty = aborted == nil
	indexes := remotelog.Indexes{LeaderEpochs: logstate.EncodeEpochs(epochsIn(log.epochs, 0, end)), ProducerSnapshot: snapshotOf(open), Txn: aborted}
	check(s.t, s.bucket.Upload(s.t.Context(), segment, remotelog.Upload{Log: bytes.NewReader(data), Indexes: indexes}, nil))
	return bucket.NameOf(segment).String()
}

func appendFields(b []byte, fields ...int64) []byte {
	for _, field := range fields {
		b = binary.BigEndian.AppendUint64(b, uint64(field))
	}
	return b
}

func snapshotOf(open map[kafka.ProducerID]kafka.Offset) []byte {
	snapshot := binary.BigEndian.AppendUint32([]byte{0, 1, 0, 0, 0, 0}, uint32(len(open)))
	for producer, first := range open {
		snapshot = appendFields(append(appendFields(snapshot, int64(producer)), make([]byte, 30)...), int64(first))
	}
	binary.BigEndian.PutUint32(snapshot[2:], crc32.Checksum(snapshot[6:], crc32.MakeTable(crc32.Castagnoli)))
	return snapshot
}

func (s *source) plan(saved state.Partition, choice History) *partition {
	found, withoutManifest, err := readSource(s.t.Context(), Options{Source: s.bucket, Parallelism: 2, Progress: func(string, ...any) {}}, Options{}.selects)
	check(s.t, err)
	p := &partition{source: s.bucket, saved: saved, choice: choice}
	p.withoutManifest = withoutManifest[kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}]
	if len(found) > 0 {
		p.segments = found["t"][0].partitions[0]
	}
	check(s.t, p.plan(s.t.Context(), closingEpoch))
	return p
}

// want compares a plan with a text. "#2 4-8" is the second upload with the offsets 4 to 7, and
// "[8-9 a@5]" a segment of markers that aborts the transaction of producer a that began at 5.
func (s *source) want(p *partition, want string) {
	s.t.Helper()
	var parts []string
	for _, piece := range p.pieces {
		parts = append(parts, fmt.Sprintf("#%d %d-%d", piece.name.ID[0], piece.name.Start, piece.end))
	}
	for _, m := range slices.Backward(p.markers) {
		end, err := inspect.DecodeIndexes(&bucket.Manifest{}, m.indexes)
		check(s.t, err)
		if !bytes.Equal(m.indexes.ProducerSnapshot, snapshotOf(nil)) {
			s.t.Errorf("the snapshot of a segment of markers has producers")
		}
		text := fmt.Sprintf("[%d-%d", m.segment.Start, m.segment.Last+1)
		for _, txn := range end.Aborted {
			text += fmt.Sprintf(" %c@%d", 'a'+rune(txn.Producer)-1, txn.First)
		}
		parts = append(parts, text+"]")
	}
	if got := strings.Join(parts, ", "); got != want {
		s.t.Errorf("got  %s\nwant %s", got, want)
	}
}

func wantText(t *testing.T, lines []string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(lines, "\n"), part) {
			t.Errorf("%q lacks %q", lines, part)
		}
	}
}

func plain(epochs ...kafka.EpochStart) sourceLog {
	return sourceLog{epochs: append([]kafka.EpochStart{{}}, epochs...), events: strings.Repeat(".", 40)}
}

func backupOf(log sourceLog, end kafka.Offset) state.Partition {
	p := state.Partition{Wanted: end}
	for _, e := range log.epochs {
		p.Epochs = append(p.Epochs, state.Epoch(e))
	}
	return p
}

// KAFKA-16890: replicas roll at different offsets.
func TestOverlappingSegmentsLeaveNoGap(t *testing.T) {
	s := newSource(t)
	log := plain(kafka.EpochStart{Epoch: 1, Start: 12})
	for _, r := range [][2]kafka.Offset{{0, 5}, {5, 10}, {0, 4}, {4, 14}, {14, 20}, {14, 20}} {
		s.upload(log, r[0], r[1])
	}
	p := s.plan(backupOf(log, 25), "")
	s.want(p, "#1 0-5, #4 4-14, #5 14-20, [20-21]")
	if len(p.gaps) > 0 || p.conflict != "" {
		t.Errorf("gaps %q, conflict %q", p.gaps, p.conflict)
	}
}

// KAFKA-15241: after an unclean election the store has two histories.
func TestHistoriesAreNeverMixed(t *testing.T) {
	s := newSource(t)
	old := plain()
	elected := plain(kafka.EpochStart{Epoch: 1, Start: 7})
	s.upload(old, 0, 5)
	s.upload(old, 5, 10)
	s.upload(old, 10, 30)
	s.upload(elected, 5, 12)
	const newest = "#1 0-5, #4 5-12, [12-13]"

	p := s.plan(backupOf(elected, 14), "")
	s.want(p, newest)
	wantText(t, p.notes, "history of leader epoch 1", "another history (1)")
	if p.conflict != "" {
		t.Errorf("a backup after the election: %s", p.conflict)
	}
	if p := s.plan(backupOf(old, 7), ""); p.conflict != "" {
		t.Errorf("a backup of the common part: %s", p.conflict)
	}

	before := backupOf(old, 11)
	wantText(t, []string{s.plan(before, "").conflict}, "from offset 7")
	s.want(s.plan(before, BackupHistory), "#1 0-5, #2 5-10, #3 10-30, [30-31]")
	p = s.plan(before, NewestHistory)
	s.want(p, newest)
	if got := translate(p.extent, 10); got != 7 {
		t.Errorf("an offset of the other history becomes %d, which skips records", got)
	}
}

// The new leader has uploaded nothing, so the highest epoch in the store is that of the dead history.
func TestATransactionThatOnlyTheOtherHistoryCommitsIsAborted(t *testing.T) {
	s := newSource(t)
	dead := sourceLog{epochs: []kafka.EpochStart{{}}, events: "ab.2c.1.3."}
	s.upload(dead, 0, 3)
	s.upload(dead, 3, 10)
	saved := backupOf(plain(kafka.EpochStart{Epoch: 1, Start: 6}), 8)
	wantText(t, []string{s.plan(saved, "").conflict}, "from offset 6")
	s.want(s.plan(saved, BackupHistory), "#1 0-3, #2 3-6, [6-8 a@0 c@4]")
}

func TestOpenTransactionsAreAborted(t *testing.T) {
	s := newSource(t)
	log := sourceLog{epochs: []kafka.EpochStart{{}}, events: "cab.2b"}
	s.upload(log, 0, 3)
	s.upload(log, 3, 6)
	p := s.plan(state.Partition{}, "")
	s.want(p, "#1 0-3, #2 3-6, [6-9 c@0 a@1 b@5]")
	// A reader stops at an entry whose last stable offset is past its range.
	want := slices.Concat(appendFields([]byte{0, 0}, 3, 0, 6, 1), appendFields([]byte{0, 0}, 1, 1, 7, 5), appendFields([]byte{0, 0}, 2, 5, 8, 9))
	if got := p.markers[0].indexes; !bytes.Equal(got.Txn, want) || string(got.LeaderEpochs) != "0\n2\n0 0\n999 6\n" {
		t.Errorf("transaction index %x, epochs %q", got.Txn, got.LeaderEpochs)
	}
}

func TestGapsAreNamedAndFilled(t *testing.T) {
	s := newSource(t)
	log := sourceLog{epochs: []kafka.EpochStart{{}}, events: "abc.A...B..c"}
	s.upload(log, 0, 4)
	lost := s.upload(log, 4, 8)
	s.upload(log, 8, 12)
	s.store.Remove(lost + ".log")
	p := s.plan(backupOf(log, 12), "")
	wantText(t, p.gaps, "offsets 4 to 7 are missing", lost+".log")
	// The marker of a is lost. That of b is in the third segment, and c is open at the end.
	s.want(p, "#1 0-4, #3 8-12, [4-8 a@0], [12-13 c@2]")
}

func TestLossAtEitherEndIsAGap(t *testing.T) {
	log := plain()
	saved := backupOf(log, 15)
	saved.End = 12
	for name, c := range map[string]struct {
		saved   state.Partition
		segment int
		harm    func(s *memstore.Store, stem string)
		gap     string
	}{
		"first deleted":    {saved, 0, func(s *memstore.Store, stem string) { s.Remove(stem + ".rsm-manifest") }, "offsets 0 to 3"},
		"last deleted":     {saved, 2, func(s *memstore.Store, stem string) { s.Remove(stem + ".rsm-manifest") }, "offsets 8 to 11"},
		"last truncated":   {state.Partition{}, 2, func(s *memstore.Store, stem string) { s.Set(stem+".log", []byte("x")) }, "from 8 on"},
		"manifest damaged": {state.Partition{}, 2, func(s *memstore.Store, stem string) { s.Set(stem+".rsm-manifest", []byte("{")) }, ".rsm-manifest"},
		"manifest lost":    {saved, 1, func(s *memstore.Store, stem string) { s.Remove(stem + ".rsm-manifest") }, `.log" has records from offset 4 on`},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(t)
			stems := []string{s.upload(log, 0, 4), s.upload(log, 4, 8), s.upload(log, 8, 12)}
			c.harm(s.store, stems[c.segment])
			p := s.plan(c.saved, "")
			wantText(t, p.gaps, c.gap)
			if len(p.pieces) != 2 {
				t.Errorf("%d segments remain", len(p.pieces))
			}
		})
	}
}

func TestDeletedRecordsStayDeleted(t *testing.T) {
	s := newSource(t)
	log := plain()
	s.upload(log, 0, 4)
	s.upload(log, 4, 8)
	saved := backupOf(log, 30)
	saved.Start = 6
	p := s.plan(saved, "")
	s.want(p, "#2 4-8, [8-9]")
	if epochs := string(p.markers[0].indexes.LeaderEpochs); p.extent.LogStart != 6 || epochs != "0\n2\n0 6\n999 8\n" {
		t.Errorf("log start %d, epochs %q", p.extent.LogStart, epochs)
	}
	for committed, want := range map[kafka.Offset]kafka.Offset{2: 6, 7: 7, 8: 9, math.MaxInt64: 9} {
		if got := translate(p.extent, committed); got != want {
			t.Errorf("offset %d becomes %d, want %d", committed, got, want)
		}
	}
	saved.Start = 20
	s.want(s.plan(saved, ""), "[20-21]")
}

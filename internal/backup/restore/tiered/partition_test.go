package tiered

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

const closingEpoch = 999

func planOf(s *restoretest.RemoteStore, saved state.Partition, choice History) *Partition {
	found, withoutManifest, err := ReadSource(s.T.Context(), Options{Source: s.Bucket, Parallelism: 2, Progress: func(string, ...any) {}}, func(string) bool { return true })
	check(s.T, err)
	p := &Partition{Source: s.Bucket, Saved: saved, Choice: choice}
	p.WithoutManifest = withoutManifest[kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}]
	if len(found) > 0 {
		p.Segments = found["t"][0].Partitions[0]
	}
	check(s.T, p.Plan(s.T.Context(), closingEpoch))
	return p
}

// wantPlan compares a plan with a text. "#2 4-8" is the second upload with the offsets 4 to 7, and
// "[8-9 a@5]" a segment of markers that aborts the transaction of producer a that began at 5.
func wantPlan(s *restoretest.RemoteStore, p *Partition, want string) {
	s.T.Helper()
	var parts []string
	for _, piece := range p.pieces {
		parts = append(parts, fmt.Sprintf("#%d %d-%d", piece.name.ID[0], piece.name.Start, piece.end))
	}
	for _, m := range slices.Backward(p.markers) {
		end, err := inspect.DecodeIndexes(&bucket.Manifest{}, m.indexes)
		check(s.T, err)
		if !bytes.Equal(m.indexes.ProducerSnapshot, restoretest.SnapshotOf(nil)) {
			s.T.Errorf("the snapshot of a segment of markers has producers")
		}
		text := fmt.Sprintf("[%d-%d", m.segment.Start, m.segment.Last+1)
		for _, txn := range end.Aborted {
			text += fmt.Sprintf(" %c@%d", 'a'+rune(txn.Producer)-1, txn.First)
		}
		parts = append(parts, text+"]")
	}
	if got := strings.Join(parts, ", "); got != want {
		s.T.Errorf("got  %s\nwant %s", got, want)
	}
}

// KAFKA-16890: replicas roll at different offsets.
func TestOverlappingSegmentsLeaveNoGap(t *testing.T) {
	s := restoretest.NewSource(t)
	log := restoretest.Plain(kafka.EpochStart{Epoch: 1, Start: 12})
	for _, r := range [][2]kafka.Offset{{0, 5}, {5, 10}, {0, 4}, {4, 14}, {14, 20}, {14, 20}} {
		s.Upload(log, r[0], r[1])
	}
	p := planOf(s, restoretest.BackupOf(log, 25), "")
	wantPlan(s, p, "#1 0-5, #4 4-14, #5 14-20, [20-21]")
	if len(p.Gaps) > 0 || p.Conflict != "" {
		t.Errorf("gaps %q, conflict %q", p.Gaps, p.Conflict)
	}
}

// KAFKA-15241: after an unclean election the store has two histories.
func TestHistoriesAreNeverMixed(t *testing.T) {
	s := restoretest.NewSource(t)
	old := restoretest.Plain()
	elected := restoretest.Plain(kafka.EpochStart{Epoch: 1, Start: 7})
	s.Upload(old, 0, 5)
	s.Upload(old, 5, 10)
	s.Upload(old, 10, 30)
	s.Upload(elected, 5, 12)
	const newest = "#1 0-5, #4 5-12, [12-13]"

	p := planOf(s, restoretest.BackupOf(elected, 14), "")
	wantPlan(s, p, newest)
	restoretest.WantText(t, p.Notes, "history of leader epoch 1", "another history (1)")
	if p.Conflict != "" {
		t.Errorf("a backup after the election: %s", p.Conflict)
	}
	if p := planOf(s, restoretest.BackupOf(old, 7), ""); p.Conflict != "" {
		t.Errorf("a backup of the common part: %s", p.Conflict)
	}

	before := restoretest.BackupOf(old, 11)
	restoretest.WantText(t, []string{planOf(s, before, "").Conflict}, "from offset 7")
	wantPlan(s, planOf(s, before, BackupHistory), "#1 0-5, #2 5-10, #3 10-30, [30-31]")
	p = planOf(s, before, NewestHistory)
	wantPlan(s, p, newest)
	if got := p.Extent.Translate(10); got != 7 {
		t.Errorf("an offset of the other history becomes %d, which skips records", got)
	}
}

// The new leader has uploaded nothing, so the highest epoch in the store is that of the dead history.
func TestATransactionThatOnlyTheOtherHistoryCommitsIsAborted(t *testing.T) {
	s := restoretest.NewSource(t)
	dead := restoretest.SourceLog{Epochs: []kafka.EpochStart{{}}, Events: "ab.2c.1.3."}
	s.Upload(dead, 0, 3)
	s.Upload(dead, 3, 10)
	saved := restoretest.BackupOf(restoretest.Plain(kafka.EpochStart{Epoch: 1, Start: 6}), 8)
	restoretest.WantText(t, []string{planOf(s, saved, "").Conflict}, "from offset 6")
	wantPlan(s, planOf(s, saved, BackupHistory), "#1 0-3, #2 3-6, [6-8 a@0 c@4]")
}

func TestOpenTransactionsAreAborted(t *testing.T) {
	s := restoretest.NewSource(t)
	log := restoretest.SourceLog{Epochs: []kafka.EpochStart{{}}, Events: "cab.2b"}
	s.Upload(log, 0, 3)
	s.Upload(log, 3, 6)
	p := planOf(s, state.Partition{}, "")
	wantPlan(s, p, "#1 0-3, #2 3-6, [6-9 c@0 a@1 b@5]")
	// A reader stops at an entry whose last stable offset is past its range.
	want := slices.Concat(restoretest.AppendFields([]byte{0, 0}, 3, 0, 6, 1), restoretest.AppendFields([]byte{0, 0}, 1, 1, 7, 5), restoretest.AppendFields([]byte{0, 0}, 2, 5, 8, 9))
	if got := p.markers[0].indexes; !bytes.Equal(got.Txn, want) || string(got.LeaderEpochs) != "0\n2\n0 0\n999 6\n" {
		t.Errorf("transaction index %x, epochs %q", got.Txn, got.LeaderEpochs)
	}
}

func TestGapsAreNamedAndFilled(t *testing.T) {
	s := restoretest.NewSource(t)
	log := restoretest.SourceLog{Epochs: []kafka.EpochStart{{}}, Events: "abc.A...B..c"}
	s.Upload(log, 0, 4)
	lost := s.Upload(log, 4, 8)
	s.Upload(log, 8, 12)
	s.Store.Remove(lost + ".log")
	p := planOf(s, restoretest.BackupOf(log, 12), "")
	restoretest.WantText(t, p.Gaps, "offsets 4 to 7 are missing", lost+".log")
	// The marker of a is lost. That of b is in the third segment, and c is open at the end.
	wantPlan(s, p, "#1 0-4, #3 8-12, [4-8 a@0], [12-13 c@2]")
}

func TestLossAtEitherEndIsAGap(t *testing.T) {
	log := restoretest.Plain()
	saved := restoretest.BackupOf(log, 15)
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
			s := restoretest.NewSource(t)
			stems := []string{s.Upload(log, 0, 4), s.Upload(log, 4, 8), s.Upload(log, 8, 12)}
			c.harm(s.Store, stems[c.segment])
			p := planOf(s, c.saved, "")
			restoretest.WantText(t, p.Gaps, c.gap)
			if len(p.pieces) != 2 {
				t.Errorf("%d segments remain", len(p.pieces))
			}
		})
	}
}

func TestDeletedRecordsStayDeleted(t *testing.T) {
	s := restoretest.NewSource(t)
	log := restoretest.Plain()
	s.Upload(log, 0, 4)
	s.Upload(log, 4, 8)
	saved := restoretest.BackupOf(log, 30)
	saved.Start = 6
	p := planOf(s, saved, "")
	wantPlan(s, p, "#2 4-8, [8-9]")
	if epochs := string(p.markers[0].indexes.LeaderEpochs); p.Extent.LogStart != 6 || epochs != "0\n2\n0 6\n999 8\n" {
		t.Errorf("log start %d, epochs %q", p.Extent.LogStart, epochs)
	}
	for committed, want := range map[kafka.Offset]kafka.Offset{2: 6, 7: 7, 8: 9, math.MaxInt64: 9} {
		if got := p.Extent.Translate(committed); got != want {
			t.Errorf("offset %d becomes %d, want %d", committed, got, want)
		}
	}
	saved.Start = 20
	wantPlan(s, planOf(s, saved, ""), "[20-21]")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

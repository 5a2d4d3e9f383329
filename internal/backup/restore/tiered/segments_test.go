package tiered

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func withEvents(events string, epochs ...kafka.EpochStart) restoretest.SourceLog {
	return restoretest.SourceLog{Epochs: restoretest.Plain(epochs...).Epochs, Events: events}
}

func TestWhichSegmentsAndMarkersAPartitionGets(t *testing.T) {
	electedAt := func(offset kafka.Offset) kafka.EpochStart { return kafka.EpochStart{Epoch: 1, Start: offset} }
	for name, c := range map[string]struct {
		upload func(*restoretest.RemoteStore)
		saved  state.Partition
		choice History
		want   string
		gaps   int
	}{
		"nothing":             {upload: func(*restoretest.RemoteStore) {}},
		"only issued offsets": {upload: func(*restoretest.RemoteStore) {}, saved: state.Partition{Issued: 5}, want: "[0-5]"},
		"a gap that only the segments show": {want: "#1 0-4, #2 8-12, [4-8], [12-13]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(restoretest.Plain(), 0, 4)
			s.Upload(restoretest.Plain(), 8, 12)
		}},
		"an oldest segment above zero": {want: "#1 4-8, [8-9]", upload: func(s *restoretest.RemoteStore) { s.Upload(restoretest.Plain(), 4, 8) }},
		"a damaged oldest segment": {want: "#2 4-8, [8-9]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Store.Remove(s.Upload(restoretest.Plain(), 0, 4) + ".log")
			s.Upload(restoretest.Plain(), 4, 8)
		}},
		"a damaged segment that another one replaces": {want: "#1 4-8, [8-9]", upload: func(s *restoretest.RemoteStore) {
			s.Upload(restoretest.Plain(), 4, 8)
			s.Store.Remove(s.Upload(restoretest.Plain(), 5, 8) + ".log")
		}},
		"a new history that is shorter than the backup's": {saved: uploadedUpTo(20, restoretest.Plain()), choice: NewestHistory, want: "#1 0-8, [8-9]",
			upload: func(s *restoretest.RemoteStore) { s.Upload(restoretest.Plain(electedAt(4)), 0, 8) }},
		"a whole segment in place of a part": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 8), choice: BackupHistory, want: "#2 0-6, [6-7]", upload: func(s *restoretest.RemoteStore) {
			s.Upload(restoretest.Plain(), 0, 10)
			s.Upload(restoretest.Plain(), 0, 6)
		}},
		"no part in place of a part": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-6, [6-7]", upload: func(s *restoretest.RemoteStore) {
			s.Upload(restoretest.Plain(), 0, 10)
			s.Upload(restoretest.Plain(), 0, 9)
		}},
		"transactions in a part of the only segment": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-6, [6-7 a@1]",
			upload: func(s *restoretest.RemoteStore) { s.Upload(withEvents(".aa3...1"), 0, 8) }},
		"transactions in a part that overlaps": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-4, #2 1-6, [6-7 a@2]", upload: func(s *restoretest.RemoteStore) {
			s.Upload(withEvents("a1a....1"), 0, 4)
			s.Upload(withEvents("a1a....1"), 1, 8)
		}},
		"transactions in a part after a gap": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-2, #2 4-6, [2-4 a@0], [6-7]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(withEvents("a.1....."), 0, 2)
			s.Upload(withEvents("a.1....."), 4, 8)
		}},
		"an abort that only the other history has": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-2, #2 4-6, [2-4 a@0], [6-7]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(withEvents("a......A"), 0, 2)
			s.Upload(withEvents("a......A"), 4, 8)
		}},
		"other transactions after a gap": {want: "#1 0-2, #2 4-8, [2-4 b@1], [8-9 a@0]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(withEvents("ab2.bB.."), 0, 2)
			s.Upload(withEvents("ab2.bB.."), 4, 8)
		}},
		"indexes that are rebuilt after a gap": {want: "#1 0-2, #2 4-8, [2-4], [8-9 b@6]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(withEvents("..a.1.bb"), 0, 2)
			s.Store.Remove(s.Upload(withEvents("..a.1.bb"), 4, 8) + ".indexes")
		}},
		"an epoch that only the backup knows": {saved: restoretest.BackupOf(restoretest.Plain(electedAt(6)), 12), want: "#1 0-4, #2 8-12, [4-8], [12-13]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(restoretest.Plain(), 0, 4)
			s.Store.Remove(s.Upload(restoretest.Plain(electedAt(6)), 8, 12) + ".indexes")
		}},
		"an epoch that begins after either of two logs": {want: "#2 0-8, [8-9]", gaps: 1, upload: func(s *restoretest.RemoteStore) {
			s.Upload(restoretest.Plain(), 0, 8)
			s.Upload(restoretest.Plain(electedAt(4)), 0, 8)
			s.Store.Remove(s.Upload(restoretest.Plain(kafka.EpochStart{Epoch: 2, Start: 8}), 8, 12) + ".indexes")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := restoretest.NewSource(t)
			c.upload(s)
			p := planOf(s, c.saved, c.choice)
			wantPlan(s, p, c.want)
			if len(p.Gaps) != c.gaps {
				t.Errorf("the gaps are %q", p.Gaps)
			}
		})
	}
}

func uploadedUpTo(end kafka.Offset, log restoretest.SourceLog) state.Partition {
	saved := restoretest.BackupOf(log, end)
	saved.End = end
	return saved
}

func TestAFailureOfTheStoreIsNoDefectOfASegment(t *testing.T) {
	s := restoretest.NewSource(t)
	first := s.Upload(withEvents("aA......"), 0, 4)
	s.Upload(withEvents("aA......"), 4, 8)
	p := planOf(s, state.Partition{}, "")
	p.Segments[0].decoded = false
	restoretest.FailReads(s.Store, first+".indexes")
	if err := p.Plan(t.Context(), closingEpoch); !errors.Is(err, restoretest.ErrStore) {
		t.Errorf("the error is %v", err)
	}
}

func TestARebuiltIndexHasAnEntryForEachIntervalAndEachNewerTime(t *testing.T) {
	b := newIndexBuilder(100, openTransactions{})
	for i, timestamp := range []kafka.TimestampMs{5, 7, 6, 6, 6} {
		b.indexBatch(record.Header{BaseOffset: 100 + kafka.Offset(i), MaxTimestamp: timestamp, Size: indexInterval / 2})
	}
	var offsets []byte
	for _, field := range []uint32{2, indexInterval, 4, 2 * indexInterval} {
		offsets = binary.BigEndian.AppendUint32(offsets, field)
	}
	if times := binary.BigEndian.AppendUint32(restoretest.AppendFields(nil, 7), 1); !slices.Equal(b.indexes.Offset, offsets) || !slices.Equal(b.indexes.Time, times) {
		t.Errorf("the offset index is %x, and the time index %x", b.indexes.Offset, b.indexes.Time)
	}
}

func TestASecondRunCopiesOnlyTheSegmentsThatAreIncomplete(t *testing.T) {
	s := restoretest.NewSource(t)
	s.Upload(withEvents("aA......"), 0, 4)
	s.Store.Remove(s.Upload(withEvents("....aA.."), 4, 8) + ".indexes")
	p := planOf(s, state.Partition{}, "")
	target := restoretest.NewSource(t)
	stale := target.Upload(restoretest.Plain(), 20, 24)
	c := NewCopier(s.Bucket, target.Bucket, 1, func(int) {})
	transfers := p.Transfers(kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}, "", 0)
	check(t, c.Copy(t.Context(), "t", state.ID{1}, transfers))

	stemOf := func(segment remotelog.Segment) string { return bucket.NameOf(segment).String() }
	target.Store.Remove(stemOf(transfers[1].Segment) + ".log")
	s.Store.Remove(stemOf(transfers[0].source.Segment) + ".log")
	check(t, c.Copy(t.Context(), "t", state.ID{1}, transfers))
	keys := target.Store.Keys()
	if len(keys) != 3*objectsPerSegment || slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, stale) }) {
		t.Errorf("the target has %q", keys)
	}
}

func TestASegmentOfAnOlderCopyOfTheDiskIsNotRestored(t *testing.T) {
	segment := func(id byte, start, end kafka.Offset, epoch kafka.LeaderEpoch, uploaded kafka.TimestampMs) *Segment {
		described := remotelog.Segment{Start: start, Last: end - 1, Epochs: []kafka.EpochStart{{Epoch: epoch, Start: start}}, EventTimestamp: uploaded}
		return &Segment{name: bucket.Name{ID: kafka.UUID{id}}, manifest: &bucket.Manifest{Segment: described}}
	}
	saved := restoretest.BackupOf(restoretest.Plain(), 20)
	saved.End = 10
	named := []state.ID{{1}, {2}}
	for name, c := range map[string]struct {
		other *Segment
		named []state.ID
		want  bool
	}{
		"the same offsets and epochs":   {other: segment(3, 0, 10, 0, 200), named: named},
		"the point names no segment":    {other: segment(3, 0, 10, 0, 200), want: true},
		"the same offsets, a new epoch": {other: segment(3, 0, 10, 1, 200), named: named, want: true},
		"uploaded after the point's":    {other: segment(3, 10, 20, 0, 100), named: named, want: true},
		"uploaded before the point's":   {other: segment(3, 10, 20, 0, 99), named: named},
		"uploaded at an unknown time":   {other: segment(3, 10, 20, 0, 0), named: named, want: true},
		"without a readable manifest":   {other: &Segment{}, named: named, want: true},
	} {
		own := []*Segment{segment(1, 0, 10, 0, 100), {name: bucket.Name{ID: kafka.UUID{2}}}}
		got := segmentsOfPoint(append(own, c.other, segment(4, 20, 30, 0, 300)), c.named, saved)
		if !slices.Equal(got[:2], own) || slices.Contains(got, c.other) != c.want {
			t.Errorf("%s: %d segments remain", name, len(got))
		}
	}
}

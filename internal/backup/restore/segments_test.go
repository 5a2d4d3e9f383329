package restore

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func withEvents(events string, epochs ...kafka.EpochStart) sourceLog {
	return sourceLog{epochs: plain(epochs...).epochs, events: events}
}

func TestWhichSegmentsAndMarkersAPartitionGets(t *testing.T) {
	electedAt := func(offset kafka.Offset) kafka.EpochStart { return kafka.EpochStart{Epoch: 1, Start: offset} }
	for name, c := range map[string]struct {
		upload func(*source)
		saved  state.Partition
		choice History
		want   string
		gaps   int
	}{
		"nothing":             {upload: func(*source) {}},
		"only issued offsets": {upload: func(*source) {}, saved: state.Partition{Issued: 5}, want: "[0-5]"},
		"a gap that only the segments show": {want: "#1 0-4, #2 8-12, [4-8], [12-13]", gaps: 1, upload: func(s *source) {
			s.upload(plain(), 0, 4)
			s.upload(plain(), 8, 12)
		}},
		"an oldest segment above zero": {want: "#1 4-8, [8-9]", upload: func(s *source) { s.upload(plain(), 4, 8) }},
		"a damaged oldest segment": {want: "#2 4-8, [8-9]", gaps: 1, upload: func(s *source) {
			s.store.Remove(s.upload(plain(), 0, 4) + ".log")
			s.upload(plain(), 4, 8)
		}},
		"a damaged segment that another one replaces": {want: "#1 4-8, [8-9]", upload: func(s *source) {
			s.upload(plain(), 4, 8)
			s.store.Remove(s.upload(plain(), 5, 8) + ".log")
		}},
		"a new history that is shorter than the backup's": {saved: uploadedUpTo(20, plain()), choice: NewestHistory, want: "#1 0-8, [8-9]",
			upload: func(s *source) { s.upload(plain(electedAt(4)), 0, 8) }},
		"a whole segment in place of a part": {saved: backupOf(plain(electedAt(6)), 8), choice: BackupHistory, want: "#2 0-6, [6-7]", upload: func(s *source) {
			s.upload(plain(), 0, 10)
			s.upload(plain(), 0, 6)
		}},
		"no part in place of a part": {saved: backupOf(plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-6, [6-7]", upload: func(s *source) {
			s.upload(plain(), 0, 10)
			s.upload(plain(), 0, 9)
		}},
		"transactions in a part of the only segment": {saved: backupOf(plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-6, [6-7 a@1]",
			upload: func(s *source) { s.upload(withEvents(".aa3...1"), 0, 8) }},
		"transactions in a part that overlaps": {saved: backupOf(plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-4, #2 1-6, [6-7 a@2]", upload: func(s *source) {
			s.upload(withEvents("a1a....1"), 0, 4)
			s.upload(withEvents("a1a....1"), 1, 8)
		}},
		"transactions in a part after a gap": {saved: backupOf(plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-2, #2 4-6, [2-4 a@0], [6-7]", gaps: 1, upload: func(s *source) {
			s.upload(withEvents("a.1....."), 0, 2)
			s.upload(withEvents("a.1....."), 4, 8)
		}},
		"an abort that only the other history has": {saved: backupOf(plain(electedAt(6)), 8), choice: BackupHistory, want: "#1 0-2, #2 4-6, [2-4 a@0], [6-7]", gaps: 1, upload: func(s *source) {
			s.upload(withEvents("a......A"), 0, 2)
			s.upload(withEvents("a......A"), 4, 8)
		}},
		"other transactions after a gap": {want: "#1 0-2, #2 4-8, [2-4 b@1], [8-9 a@0]", gaps: 1, upload: func(s *source) {
			s.upload(withEvents("ab2.bB.."), 0, 2)
			s.upload(withEvents("ab2.bB.."), 4, 8)
		}},
		"indexes that are rebuilt after a gap": {want: "#1 0-2, #2 4-8, [2-4], [8-9 b@6]", gaps: 1, upload: func(s *source) {
			s.upload(withEvents("..a.1.bb"), 0, 2)
			s.store.Remove(s.upload(withEvents("..a.1.bb"), 4, 8) + ".indexes")
		}},
		"an epoch that only the backup knows": {saved: backupOf(plain(electedAt(6)), 12), want: "#1 0-4, #2 8-12, [4-8], [12-13]", gaps: 1, upload: func(s *source) {
			s.upload(plain(), 0, 4)
			s.store.Remove(s.upload(plain(electedAt(6)), 8, 12) + ".indexes")
		}},
		"an epoch that begins after either of two logs": {want: "#2 0-8, [8-9]", gaps: 1, upload: func(s *source) {
			s.upload(plain(), 0, 8)
			s.upload(plain(electedAt(4)), 0, 8)
			s.store.Remove(s.upload(plain(kafka.EpochStart{Epoch: 2, Start: 8}), 8, 12) + ".indexes")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(t)
			c.upload(s)
			p := s.plan(c.saved, c.choice)
			s.want(p, c.want)
			if len(p.gaps) != c.gaps {
				t.Errorf("the gaps are %q", p.gaps)
			}
		})
	}
}

func uploadedUpTo(end kafka.Offset, log sourceLog) state.Partition {
	saved := backupOf(log, end)
	saved.End = end
	return saved
}

func TestAFailureOfTheStoreIsNoDefectOfASegment(t *testing.T) {
	s := newSource(t)
	first := s.upload(withEvents("aA......"), 0, 4)
	s.upload(withEvents("aA......"), 4, 8)
	p := s.plan(state.Partition{}, "")
	p.segments[0].decoded = false
	failReads(s.store, first+".indexes")
	if err := p.plan(t.Context(), closingEpoch); !errors.Is(err, errStore) {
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
	if times := binary.BigEndian.AppendUint32(appendFields(nil, 7), 1); !slices.Equal(b.indexes.Offset, offsets) || !slices.Equal(b.indexes.Time, times) {
		t.Errorf("the offset index is %x, and the time index %x", b.indexes.Offset, b.indexes.Time)
	}
}

func TestOnlyCopiesThatNoTopicHasHadAreDeleted(t *testing.T) {
	for phase, want := range map[progress.Phase]int{progress.Copying: 0, progress.Registering: 0, progress.Creating: objectsPerSegment, progress.Done: objectsPerSegment} {
		target := newSource(t)
		target.upload(plain(), 0, 4)
		e := &execution{Plan: &Plan{options: Options{Target: target.bucket}}}
		check(t, e.abandon(t.Context(), &Topic{Name: "t", previous: progress.Topic{Phase: phase, Target: state.ID{1}}}))
		if got := target.store.Keys(); len(got) != want {
			t.Errorf("after the phase %s, the target has %q", phase, got)
		}
	}
}

func TestASecondRunCopiesOnlyTheSegmentsThatAreIncomplete(t *testing.T) {
	s := newSource(t)
	s.upload(withEvents("aA......"), 0, 4)
	s.store.Remove(s.upload(withEvents("....aA.."), 4, 8) + ".indexes")
	topic := &Topic{Name: "t", partitions: []*partition{s.plan(state.Partition{}, "")}, progress: progress.Topic{Target: state.ID{1}}}
	target := newSource(t)
	stale := target.upload(plain(), 20, 24)
	e := &execution{Plan: &Plan{options: Options{Source: s.bucket, Target: target.bucket, Parallelism: 1, Progress: func(string, ...any) {}}}, requests: make(semaphore, 1)}
	transfers := topic.transfers()
	check(t, e.copySegments(t.Context(), topic, transfers))

	stemOf := func(segment remotelog.Segment) string { return bucket.NameOf(segment).String() }
	target.store.Remove(stemOf(transfers[1].segment) + ".log")
	s.store.Remove(stemOf(transfers[0].source.Segment) + ".log")
	check(t, e.copySegments(t.Context(), topic, transfers))
	keys := target.store.Keys()
	if len(keys) != 3*objectsPerSegment || slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, stale) }) {
		t.Errorf("the target has %q", keys)
	}
}

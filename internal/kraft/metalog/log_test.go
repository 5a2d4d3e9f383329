package metalog

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testLog is the log of node 1, one of two static voters, on a disk in memory.
type testLog struct {
	*Log
	t    *testing.T
	disk *vfs.Mem
}

func fixedTime() time.Time { return time.UnixMilli(1_795_961_430_000) }

func formatOptions(disk vfs.FS) FormatOptions {
	return FormatOptions{
		FS: disk, ClusterID: "test", NodeID: 1, LogDirs: []string{"data"}, MetadataDir: "data", Controller: true,
		Levels: ServedLevels(kafka.LatestMetadataVersion), Now: fixedTime, Random: rand.NewChaCha8([32]byte{1}),
	}
}

func votersOf(ids ...kafka.BrokerID) (set raft.VoterSet) {
	for _, id := range ids {
		set = append(set, raft.Voter{ID: id})
	}
	return set
}

func newLog(t *testing.T) *testLog {
	disk := vfs.NewMem(nil)
	_, err := Format(formatOptions(disk))
	must(t, err)
	log, err := Open(Options{
		FS: disk, Dir: "data", NodeID: 1, StaticVoters: votersOf(1, 2), SegmentBytes: 1 << 20, SegmentAge: time.Hour,
		Loop: Loop{SetMembership: func(raft.Membership) {}, Submit: func(func() error) {}}, Now: fixedTime, Logger: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	t.Cleanup(log.Abandon)
	return &testLog{Log: log, t: t, disk: disk}
}

// topicBatch is a batch that creates two topics.
func topicBatch(t *testing.T, base kafka.Offset, epoch kafka.LeaderEpoch) record.Batch {
	frame, err := metarec.Encode(nil, &metarec.TopicRecord{Name: "t", TopicID: kafka.UUID{1}}, 0)
	must(t, err)
	b, err := dataBatch([][]byte{frame, frame}, record.BatchOptions{BaseOffset: base, LeaderEpoch: epoch}, 1)
	must(t, err)
	return b
}

// appendTopics appends a topicBatch in each epoch.
func (l *testLog) appendTopics(epochs ...kafka.LeaderEpoch) {
	for _, epoch := range epochs {
		must(l.t, l.AppendFollower(epoch, topicBatch(l.t, l.LogEnd(), epoch)))
	}
}

func (l *testLog) appendControl(epoch kafka.LeaderEpoch, records ...metarec.ControlRecord) {
	b, err := ControlBatch(record.BatchOptions{BaseOffset: l.LogEnd(), LeaderEpoch: epoch}, 1, records...)
	must(l.t, err)
	must(l.t, l.AppendFollower(epoch, b))
	must(l.t, l.LearnVoters([]record.Batch{b}))
}

// snapshotBytes writes a snapshot of the log with the frames and returns its file.
func (l *testLog) snapshotBytes(id SnapshotID, frames ...[]byte) []byte {
	w, err := l.CreateSnapshot(id, 1, id.EndOffset)
	must(l.t, err)
	must(l.t, errors.Join(w.Append(frames), w.Finish()))
	data, err := vfs.ReadFile(l.disk.Crash(), l.snapshots.path(id))
	must(l.t, err)
	return data
}

func TestOnlyBatchesThatContinueTheLogAreAcceptedFromALeader(t *testing.T) {
	l := newLog(t)
	l.appendTopics(3)
	flipped := topicBatch(t, 2, 3)
	flipped[len(flipped)-2] ^= 1
	for name, raw := range map[string][]byte{
		"an earlier epoch":          topicBatch(t, 2, 2),
		"an epoch after the leader": topicBatch(t, 2, 6),
		"an overlap":                topicBatch(t, 1, 3),
		"a gap":                     topicBatch(t, 3, 3),
		"a wrong checksum":          flipped,
		"falling epochs":            slices.Concat(topicBatch(t, 2, 4), topicBatch(t, 4, 3)),
	} {
		if _, _, err := l.CheckFetched(5, raw); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	_, _, err := l.CheckFetched(5, topicBatch(t, 2, 5))
	must(t, err)
}

func TestATruncationRemovesWholeBatchesAndWhatTheySaidOfTheQuorum(t *testing.T) {
	l := newLog(t)
	l.appendTopics(1)
	l.appendControl(2, KRaftVersionRecord(1), VotersRecord(votersOf(1, 2, 3)))
	must(t, l.Truncate(3, 2))
	if m, end := l.Membership(), l.View().End(); m.KRaftVersion != 0 || len(m.Voters) != 2 || end != (raft.Position{Offset: 2, Epoch: 1}) {
		t.Errorf("%+v, log end %+v", m, end)
	}
}

func TestAFailedAppendReportsWhatWasWrittenAndLeavesTheEndsEpoch(t *testing.T) {
	l := newLog(t)
	l.appendTopics(1)
	failing := vfs.OpWrite
	l.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == failing && strings.HasSuffix(op.Path, ".log") {
			return vfs.Fault{Err: syscall.ENOSPC}
		}
		return vfs.Fault{}
	})
	written, err := l.AppendLeader(2, []record.Batch{topicBatch(t, 2, 2)})
	if end := l.View().End(); err == nil || len(written) != 0 || end != (raft.Position{Offset: 2, Epoch: 1}) {
		t.Errorf("%v, %d batches, log end %+v", err, len(written), end)
	}
	failing = vfs.OpCreate
	large, err := dataBatch([][]byte{make([]byte, 1<<20-100)}, record.BatchOptions{BaseOffset: 4}, 1)
	must(t, err)
	written, err = l.AppendLeader(2, []record.Batch{topicBatch(t, 2, 2), large})
	if err == nil || len(written) != 1 || l.LogEnd() != 4 {
		t.Errorf("%v, %d batches, log end %d", err, len(written), l.LogEnd())
	}
}

func TestAnInstalledSnapshotIsDurableBeforeTheLogGoesAndBringsItsVoters(t *testing.T) {
	leader := newLog(t)
	leader.appendControl(3, KRaftVersionRecord(1), VotersRecord(votersOf(1, 2, 3)))
	leader.appendTopics(3)
	leader.appendControl(3, VotersRecord(votersOf(1, 2, 3, 4)))
	id := SnapshotID{EndOffset: 4, Epoch: 3}
	data := leader.snapshotBytes(id)

	l := newLog(t)
	l.appendTopics(1)
	must(t, l.StoreChunk(raft.StoreSnapshot{ID: id.position(), Bytes: data, Last: true}))
	var named, synced bool
	l.disk.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpRename && !synced && op.Path == l.dir+"/00000000000000000000.log" {
			t.Error("the log is removed before the name of the snapshot is durable")
		}
		named = named || (op.Kind == vfs.OpRename && strings.HasSuffix(op.Path, partSnapshotSuffix))
		synced = synced || (named && op.Kind == vfs.OpSyncDir)
		return vfs.Fault{}
	})
	must(t, l.InstallDownload(id))
	stored, err := vfs.ReadFile(l.disk.Crash(), l.snapshots.path(id))
	must(t, err)
	if m := l.Membership(); !slices.Equal(stored, data) || len(m.Voters) != 3 || m.Offset != 3 {
		t.Errorf("%d of %d bytes, %+v", len(stored), len(data), m)
	}
	for epoch, want := range map[kafka.LeaderEpoch]bool{2: false, 3: true} {
		if end, known := l.View().EpochEnd(epoch); known != want {
			t.Errorf("the end of epoch %d: %+v, %v", epoch, end, known)
		}
	}
}

func TestASnapshotWithAnUnreadableRecordIsNeitherInstalledNorServedOnceFound(t *testing.T) {
	leader := newLog(t)
	leader.appendTopics(3)
	id := SnapshotID{EndOffset: 2, Epoch: 3}
	data := leader.snapshotBytes(id, []byte{0xff})
	if err := newLog(t).StoreChunk(raft.StoreSnapshot{ID: id.position(), Bytes: data, Last: true}); err == nil {
		t.Error("the download is accepted")
	}
	leader.damaged = map[string]damage{leader.snapshots.path(id): {}}
	if _, _, err := leader.ReadChunk(id, 0, 100); !errors.Is(err, ErrNoSnapshot) {
		t.Errorf("a chunk of a damaged snapshot: %v", err)
	}
}

func TestTheStoredCommittedBatchMustBeTheOneInTheLog(t *testing.T) {
	l := newLog(t)
	l.appendTopics(1)
	crc := topicBatch(t, 0, 1).CRC()
	for stored, want := range map[uint32]bool{crc: true, crc + 1: false} {
		must(t, l.WriteCommittedBatch(0, stored, false))
		if _, ok := l.ReadCommittedBatch(); ok != want {
			t.Errorf("checksum %d for a batch with %d: %v", stored, crc, ok)
		}
	}
}

func TestChangesOfALaterEpochAreMissingFromARecoveredLogOfTheSameLength(t *testing.T) {
	l := newLog(t)
	l.appendTopics(1, 2)
	for point, want := range map[raft.Position]bool{{Offset: 4, Epoch: 2}: false, {Offset: 4, Epoch: 1}: true, {Offset: 3, Epoch: 2}: true} {
		if lost, err := l.changesAfter(point); err != nil || (lost != "") != want {
			t.Errorf("recovered at %+v: %q, %v", point, lost, err)
		}
	}
}

func TestAtomicRecordsAreNeverSplitIntoBatches(t *testing.T) {
	frames := make([][]byte, MaxBatchRecords+1)
	if _, err := DataBatches(frames, Atomic, record.BatchOptions{}, 1); !errors.Is(err, ErrTooLarge) {
		t.Error(err)
	}
}

func TestFormattingRefusesToAddADirectoryToAnotherCluster(t *testing.T) {
	o := formatOptions(newLog(t).disk)
	o.ClusterID = "other"
	o.LogDirs = []string{"data", "more"}
	o.IgnoreFormatted = true
	if n, err := Format(o); err == nil || n != 0 {
		t.Errorf("%d directories were formatted: %v", n, err)
	}
}

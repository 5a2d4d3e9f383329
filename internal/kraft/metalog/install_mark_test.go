package metalog

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
)

// failFrom lets a disk make a number of changes and fails the later ones. It returns whether any has failed.
func failFrom(disk *vfs.Mem, step int) (failed func() bool) {
	changes := []vfs.OpKind{vfs.OpSync, vfs.OpSyncDir, vfs.OpRename, vfs.OpRemove}
	disk.Inject(func(op vfs.Op) vfs.Fault {
		if slices.Contains(changes, op.Kind) {
			step--
		}
		if step < 0 {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
	return func() bool { return step < 0 }
}

// aftermaths are the states of a disk after a power cut, after torn writes and after an exit.
func aftermaths(disk *vfs.Mem, seed int) map[string]*vfs.Mem {
	disk.Inject(nil)
	return map[string]*vfs.Mem{"power cut": disk.Crash(), "torn writes": disk.CrashTorn(uint64(seed)), "exit": disk}
}

func (l *testLog) persistEpoch(epoch kafka.LeaderEpoch) error {
	state := raft.InitialElection()
	state.Epoch = epoch
	return l.voter.Persist(state, l.Membership())
}

// downloaded returns a voter in epoch 3 with the log of threeSegments, which has fetched a snapshot.
func downloaded(t *testing.T, id SnapshotID) *testLog {
	leader := newLog(t)
	for leader.segments.LogEnd() < id.EndOffset {
		leader.appendTopics(id.Epoch)
	}
	l := threeSegments(t)
	must(t, l.voter.StoreRecovery(raft.Recovery{}, true))
	must(t, l.persistEpoch(3))
	must(t, l.StoreChunk(raft.StoreSnapshot{ID: id.position(), Bytes: leader.snapshotBytes(id), Last: true}))
	return l
}

// expectWhole checks that a start finds the old log or the snapshot, and that the node may vote.
func (l *testLog) expectWhole(disk *vfs.Mem, id SnapshotID, when string) {
	log, err := l.openOn(disk, true)
	must(l.t, err)
	want := raft.Position{Offset: 18, Epoch: 1}
	if log.snapshots.has(id) {
		want = id.position()
	}
	if end := log.View().End(); end != want || log.voter.recovery.Restricted() {
		l.t.Fatalf("%s: the log ends at %+v, not at %+v, with %+v", when, end, want, log.voter.recovery)
	}
	for name := range l.files(disk.Crash()) {
		if isInstallMark(name) {
			l.t.Fatalf("%s: %s stays", when, name)
		}
	}
}

// The first snapshot is ahead of the log, and the second is of a history that the log has left.
func TestAVoterThatCrashesWhileItInstallsASnapshotKeepsItsVote(t *testing.T) {
	for _, id := range []SnapshotID{{EndOffset: 24, Epoch: 3}, {EndOffset: 8, Epoch: 3}} {
		for step, more := 0, true; more; step++ {
			l := downloaded(t, id)
			failed := failFrom(l.disk, step)
			if err := l.InstallDownload(id); !failed() {
				must(t, err)
			}
			more = failed()
			for kind, disk := range aftermaths(l.disk, step) {
				l.expectWhole(disk, id, fmt.Sprintf("snapshot %s, %s at step %d", id, kind, step))
			}
		}
	}
}

func TestAStartThatCompletesAnInstallationMayCrashToo(t *testing.T) {
	id := SnapshotID{EndOffset: 24, Epoch: 3}
	l := downloaded(t, id)
	must(t, l.snapshots.markInstall(id))
	must(t, l.disk.Rename(l.download.path, l.snapshots.path(id)))
	must(t, l.disk.SyncDir(l.dir))
	for step, more := 0, true; more; step++ {
		disk := l.disk.Crash()
		failed := failFrom(disk, step)
		if _, err := l.openOn(disk, true); !failed() {
			must(t, err)
		}
		more = failed()
		for kind, after := range aftermaths(disk, step) {
			l.expectWhole(after, id, fmt.Sprintf("%s at step %d", kind, step))
		}
	}
}

func TestOnlyItsOwnMarkExcusesALogThatEndsBeforeASnapshot(t *testing.T) {
	id := SnapshotID{EndOffset: 24, Epoch: 3}
	l := downloaded(t, id)
	must(t, l.snapshots.markInstall(SnapshotID{EndOffset: 20, Epoch: 3}))
	must(t, l.disk.Rename(l.download.path, l.snapshots.path(id)))
	log, err := l.openOn(l.disk, true)
	must(t, err)
	if !log.voter.recovery.Restricted() {
		t.Error("the node votes although it may have lost records")
	}
}

// A backup from the moment of an installation can be copied over the files of a later time.
func TestAnOldMarkDoesNotHideDamageToTheNewLog(t *testing.T) {
	id := SnapshotID{EndOffset: 24, Epoch: 3}
	l := downloaded(t, id)
	must(t, l.InstallDownload(id))
	l.appendTopics(3, 3)
	must(t, l.segments.Flush(28))
	l.flipBatch(24)
	must(t, vfs.WriteFile(l.disk, filepath.Join(l.dir, id.installMarkName()), nil))
	log, err := l.openOn(l.disk, true)
	must(t, err)
	if floor := log.voter.recovery.Floor; floor.Offset < 28 {
		t.Errorf("the node votes as if its log ended at %+v", floor)
	}
}

package metalog

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// threeSegments makes a synced log with the segments [0, 6), [6, 12) and [12, 18), and two records in each batch.
func threeSegments(t *testing.T) *testLog {
	l := newLog(t)
	for i := range 3 {
		if i > 0 {
			must(t, l.Roll())
		}
		l.appendTopics(1, 1, 1)
	}
	must(t, l.segments.Flush(18))
	return l
}

func (l *testLog) flip(path string, pos int) {
	data, err := vfs.ReadFile(l.disk, path)
	must(l.t, err)
	f, err := l.disk.Open(path, vfs.ReadWrite)
	must(l.t, err)
	_, err = f.WriteAt([]byte{data[pos] ^ 1}, int64(pos))
	must(l.t, errors.Join(err, f.Sync(), f.Close()))
}

// flipBatch damages the batch of threeSegments that begins at an offset.
func (l *testLog) flipBatch(o kafka.Offset) {
	l.flip(segmentPath(l.dir, o-o%6, ".log"), int(o%6/2+1)*len(topicBatch(l.t, 0, 1))-2)
}

// files returns the content of each file in the log's directory on a disk.
func (l *testLog) files(disk vfs.FS) map[string][]byte {
	entries, err := disk.ReadDir(l.dir)
	must(l.t, err)
	all := map[string][]byte{}
	for _, e := range entries {
		all[e.Name], err = vfs.ReadFile(disk, filepath.Join(l.dir, e.Name))
		must(l.t, err)
	}
	return all
}

// openOn opens the log on another disk and abandons it.
func (l *testLog) openOn(disk vfs.FS, peers bool) (*Log, error) {
	o := l.opts
	o.FS = disk
	o.Clustered = func() bool { return peers }
	log, err := Open(o)
	if err == nil {
		log.Abandon()
	}
	return log, err
}

// damageCase is damage to the files of threeSegments.
type damageCase struct {
	snapshot    kafka.Offset // where one ends, or 0
	badSnapshot bool
	killed      bool           // there was no clean shutdown
	shortened   int            // by so many bytes of the last batch
	flipped     []kafka.Offset // batches
	removed     []kafka.Offset // segments
	end         kafka.Offset   // of the log that a node with peers keeps; 18 if nothing is lost
}

var damageCases = []damageCase{
	{flipped: []kafka.Offset{0}},
	{flipped: []kafka.Offset{6}, end: 6},
	{flipped: []kafka.Offset{8}, end: 8},
	{flipped: []kafka.Offset{16}, end: 16},
	{flipped: []kafka.Offset{2, 14}, end: 2},
	{killed: true, flipped: []kafka.Offset{16}, end: 16},
	{shortened: 5, end: 16},
	{killed: true, snapshot: 18, badSnapshot: true, shortened: 5},
	{removed: []kafka.Offset{0}},
	{removed: []kafka.Offset{6}, end: 6},
	{removed: []kafka.Offset{12}, end: 12},
	{snapshot: 8, flipped: []kafka.Offset{4}, end: 18},
	{snapshot: 8, flipped: []kafka.Offset{0, 6}, end: 18},
	{snapshot: 8, flipped: []kafka.Offset{8}, end: 8},
	{snapshot: 8, flipped: []kafka.Offset{2, 14}, end: 14},
	{snapshot: 16, flipped: []kafka.Offset{16}, end: 16},
	{snapshot: 18, flipped: []kafka.Offset{16}, end: 18},
	{snapshot: 8, badSnapshot: true, end: 18},
	{snapshot: 8, badSnapshot: true, removed: []kafka.Offset{0}},
	{snapshot: 8, badSnapshot: true, flipped: []kafka.Offset{4}},
}

func eachDamage(t *testing.T, test func(*testing.T, *testLog, damageCase)) {
	for _, c := range damageCases {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			l := threeSegments(t)
			id := SnapshotID{EndOffset: c.snapshot, Epoch: 1}
			if c.snapshot > 0 {
				size := len(l.snapshotBytes(id))
				if c.badSnapshot {
					l.flip(l.snapshots.path(id), size-2)
				}
			}
			if !c.killed {
				must(t, l.segments.Close())
			}
			if c.shortened > 0 {
				path := segmentPath(l.dir, 12, ".log")
				must(t, vfs.WriteFile(l.disk, path, l.files(l.disk)[filepath.Base(path)][:3*len(topicBatch(t, 0, 1))-c.shortened]))
			}
			for _, o := range c.flipped {
				l.flipBatch(o)
			}
			for _, base := range c.removed {
				must(t, l.disk.Remove(segmentPath(l.dir, base, ".log")))
			}
			must(t, l.disk.SyncDir(l.dir))
			test(t, l, c)
		})
	}
}

// expectSalvaged opens the log on a disk as a node with peers. The node must vote as if it had all
// records, and each intact batch that the snapshot lacks must still be in a file.
func (l *testLog) expectSalvaged(disk *vfs.Mem, c damageCase, when string) {
	l.t.Helper()
	log, err := l.openOn(disk, true)
	if err != nil {
		l.t.Fatalf("%s: %v", when, err)
	}
	floor := log.voter.recovery.Floor
	if log.LogEnd() != c.end || (floor.Offset >= 18 && floor.Epoch == 1) != (c.end < 18) {
		l.t.Fatalf("%s: log end %d, floor %+v", when, log.LogEnd(), floor)
	}
	from := c.snapshot
	if latest, _ := log.LatestSnapshot(); c.badSnapshot {
		from = 0
		if _, err := disk.Stat(l.snapshots.path(SnapshotID{EndOffset: c.snapshot, Epoch: 1})); err == nil {
			l.t.Fatalf("%s: the damaged snapshot is still in use", when)
		}
	} else if latest.EndOffset != c.snapshot {
		l.t.Fatalf("%s: the latest snapshot is %s", when, latest)
	}
	var kept []byte
	for name, data := range l.files(disk.Crash()) {
		if strings.Contains(name, ".log") {
			kept = append(kept, data...)
		}
	}
	for o := from; o < 18; o += 2 {
		damaged := slices.Contains(c.flipped, o) || slices.Contains(c.removed, o-o%6) || (o == 16 && c.shortened > 0)
		if !damaged && !bytes.Contains(kept, topicBatch(l.t, o, 1)) {
			l.t.Fatalf("%s: the batch at offset %d is in no file", when, o)
		}
	}
}

func TestTheOnlyCopyOfADamagedLogOpensWholeOrStaysUnchanged(t *testing.T) {
	eachDamage(t, func(t *testing.T, l *testLog, c damageCase) {
		disk := l.disk.Crash()
		log, err := l.openOn(disk, false)
		if c.end == 18 {
			must(t, err)
			if log.LogEnd() != 18 {
				t.Errorf("log end %d", log.LogEnd())
			}
		} else if changed := !maps.EqualFunc(l.files(disk), l.files(l.disk), bytes.Equal); err == nil || changed {
			t.Errorf("%v, files changed: %v", err, changed)
		}
	})
}

// The disk fails from each of the changes in turn on. Then the process ends, or the power fails.
func TestANodeWithPeersSetsDamageAsideAndRemembersItsLogEndAcrossCrashes(t *testing.T) {
	changes := []vfs.OpKind{vfs.OpSync, vfs.OpSyncDir, vfs.OpRename, vfs.OpRemove}
	eachDamage(t, func(t *testing.T, l *testLog, c damageCase) {
		for step, left := 0, -1; left < 0; step++ {
			disk := l.disk.Crash()
			left = step
			disk.Inject(func(op vfs.Op) vfs.Fault {
				if slices.Contains(changes, op.Kind) {
					left--
				}
				if left < 0 {
					return vfs.Fault{Err: syscall.EIO}
				}
				return vfs.Fault{}
			})
			if _, err := l.openOn(disk, true); left >= 0 {
				must(t, err)
			}
			disk.Inject(nil)
			l.expectSalvaged(disk.Crash(), c, fmt.Sprintf("power cut at step %d", step))
			l.expectSalvaged(disk.CrashTorn(uint64(step)), c, fmt.Sprintf("torn writes at step %d", step))
			l.expectSalvaged(disk, c, fmt.Sprintf("exit at step %d", step))
		}
	})
}

func TestRecordsThatWereSetAsideOutliveMoreDamageAtTheSameOffset(t *testing.T) {
	for _, o := range []kafka.Offset{0, 8} {
		l := threeSegments(t)
		for range 2 {
			must(t, l.segments.Close())
			l.flipBatch(o)
			l.opts.Clustered = func() bool { return true }
			log, err := Open(l.opts)
			must(t, err)
			t.Cleanup(log.Abandon)
			l.Log = log
			l.appendTopics(1)
		}
		must(t, l.segments.Close())
		l.flipBatch(o)
		l.expectSalvaged(l.disk, damageCase{flipped: []kafka.Offset{o}, end: o}, "after three starts")
	}
}

func TestAControllerThatLostAllSegmentsStartsOnlyWithPeersAndDoesNotVote(t *testing.T) {
	l := newLog(t)
	state := `{"clusterId":"","leaderId":2,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0}`
	for name := range l.files(l.disk) {
		must(t, l.disk.Remove(filepath.Join(l.dir, name)))
	}
	must(t, vfs.WriteFileAtomic(l.disk, filepath.Join(l.dir, electionFileName), []byte(state)))
	if _, err := l.openOn(l.disk, false); err == nil || !strings.Contains(err.Error(), "segments are missing") {
		t.Fatal(err)
	}
	for range 2 {
		log, err := l.openOn(l.disk, true)
		must(t, err)
		if !log.voter.recovery.Forgot {
			t.Fatalf("%+v", log.voter.recovery)
		}
		l.disk = l.disk.Crash()
	}
}

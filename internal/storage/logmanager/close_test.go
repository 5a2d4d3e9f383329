package logmanager

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/storage/logdir"
)

// stop closes the directory, and returns the operations on each log's files by kind and by name without the offset.
func (d *testDir) stop() map[string]map[string]int {
	byLog := map[string]map[string]int{}
	d.disk.Inject(func(op vfs.Op) vfs.Fault {
		if folder := filepath.Dir(op.Path); filepath.Dir(folder) == dirPath {
			if byLog[folder] == nil {
				byLog[folder] = map[string]int{}
			}
			byLog[folder][string(op.Kind)+" "+strings.TrimLeft(filepath.Base(op.Path), "0123456789")]++
		}
		return vfs.Fault{}
	})
	defer d.disk.Inject(nil)
	d.Close(1)
	return byLog
}

func (d *testDir) expectStopOperations(want map[string]int) {
	d.t.Helper()
	byLog := d.stop()
	for _, p := range d.List() {
		if got := byLog[d.Folder(p.TopicPartition())]; !maps.Equal(got, want) {
			d.t.Errorf("the operations on %s are\n%v, want\n%v", p.TopicPartition(), got, want)
			return
		}
	}
}

func TestTheFileOperationsOfAStopPerLog(t *testing.T) {
	d, _ := dirWithLogs(t, batchFrom)
	appendToAll := func() {
		for _, r := range d.List() {
			p := r.(*testReplica)
			epoch := p.log.LatestEpoch() + 1
			must(t, p.log.AssignEpoch(epoch))
			d.time = d.time.Add(time.Duration(epoch+1) * time.Second) // for an entry in the time index
			p.append(epoch, 1)
			p.log.SetHighWatermark(p.log.LogEnd())
		}
		must(t, d.checkpointHighWatermarks())
	}
	appendToAll()
	want := map[string]int{
		"open leader-epoch-checkpoint.tmp":   1,
		"create leader-epoch-checkpoint.tmp": 1,
		"write leader-epoch-checkpoint.tmp":  1,
		"rename leader-epoch-checkpoint.tmp": 1,
		"open .snapshot":                     1,
		"create .snapshot":                   1,
		"write .snapshot":                    1,
		"open .timeindex":                    1,
		"write .timeindex":                   1,
		"open .log":                          1,
		"read .log":                          1,
		"sync .log":                          1, // Volume.Confirm
		"open partition.metadata":            1,
		"read partition.metadata":            1,
	}
	d.expectStopOperations(want)

	d = d.crashed()
	d.expectLogsRead(0)
	appendToAll()
	// The earlier summary has the topic id.
	delete(want, "open partition.metadata")
	delete(want, "read partition.metadata")
	d.expectStopOperations(want)

	d = d.crashed()
	d.expectLogsRead(0)
	d.expectStopOperations(nil)

	// A start after a crash has read the topic ids, so the stop does not.
	d = d.crashed()
	d.expectLogsRead(0)
	d = d.crashed()
	d.expectLogsRead(batchFrom)
	appendToAll()
	d.expectStopOperations(want)
	d.crashed().expectLogsRead(0)
}

// syncfs reports a failed write-back once, so the sync after the step would succeed without the bytes.
func TestAStopEndsAfterAFailedEarlySync(t *testing.T) {
	d := newDir(t)
	for i := range writeBackLogs {
		p := d.add(fmt.Sprint("t", i), d.Create)
		must(t, p.log.AssignEpoch(0))
		p.append(0, 1)
	}
	d.SyncNames()
	staged := 0
	failed := false
	d.failWhen(syscall.ENOSPC, func(op vfs.Op) bool {
		if filepath.Base(op.Path) == "leader-epoch-checkpoint.tmp" {
			if op.Kind == vfs.OpRename {
				t.Errorf("%s is renamed", op.Path)
			}
			staged++
		}
		fails := staged > 0 && op.Kind == vfs.OpSyncDir && !failed
		failed = failed || fails
		return fails
	})
	d.Close(1)
	if clean := d.crashed().CleanShutdown().Clean; clean || !failed {
		t.Errorf("a sync has failed: %v; the shutdown is clean: %v", failed, clean)
	}
	d.expectStored(logdir.RecoveryPoints, d.List()[0].(*testReplica), 0)
}

// blockedVolume is a volume whose Sync announces itself, and then returns what it is sent.
type blockedVolume struct {
	vfs.Volume
	begun   chan struct{}
	results chan error
}

func (v blockedVolume) Sync() error {
	v.begun <- struct{}{}
	return <-v.results
}

func TestLogsAreClosedDuringOneEarlySyncAtATime(t *testing.T) {
	volume := blockedVolume{begun: make(chan struct{}, 3), results: make(chan error)}
	early := writeBack{volume: volume}
	for range 3 * writeBackLogs {
		early.countLog()
	}
	volume.results <- syscall.EIO
	close(volume.results)
	err := early.wait()
	early.countLog()
	if again := early.wait(); err != syscall.EIO || again != err || len(volume.begun) != 1 {
		t.Errorf("%d syncs return %v, then %v", len(volume.begun), err, again)
	}
}

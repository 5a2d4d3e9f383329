package logmanager

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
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

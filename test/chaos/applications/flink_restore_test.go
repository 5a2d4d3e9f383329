package applications

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The input has these records in turn. Each count is a multiple of partitions, and the
// new records outnumber the lost ones, so without a margin the job's offsets are in range.
const (
	backedUpRecords = 600
	lostRecords     = 300
	newRecords      = 600
)

func TestFlinkSkipsNothingAfterARestoreWithAMargin(t *testing.T) {
	d := runFlinkThroughRestore(t)
	d.expectPromisesKept()
}

// This shows that the job does continue from its checkpoint, so that it is the margin that protects it.
func TestFlinkSkipsNewRecordsAfterARestoreWithoutAMargin(t *testing.T) {
	d := runFlinkThroughRestore(t, "--offset-margin", "0")
	d.awaitInputCommitted()
	var want anomalies
	for i := range lostRecords {
		want.missing = append(want.missing, backedUpRecords+lostRecords+i)
	}
	if found := d.audit(exactCopy, kgo.ReadCommitted()); !reflect.DeepEqual(found, want) {
		t.Errorf("got %v, want %v", found, want)
	}
}

// runFlinkThroughRestore lets a job read further than the backup of its input reaches. It then deletes
// and restores the input, writes new records, and starts the job from its checkpoint.
func runFlinkThroughRestore(t *testing.T, restoreFlags ...string) *driver {
	if *onApache {
		t.Skip("a restore into Apache Kafka does not keep offsets")
	}
	binary := buildBarnabas(t)
	d := newDriver(t, binary, exactCopy)
	job := newFlinkJob(d, flinkOptions{version: "2.2", guarantee: exactlyOnce})
	job.start(2)
	d.write(backedUpRecords)
	backup := d.backUpInput(binary)
	d.write(lostRecords)
	d.awaitInputCommitted() // Flink commits offsets after the checkpoint that has them.
	must(t, d.application.Kill())

	d.deleteInput()
	restore := []string{"cluster", "restore", "--bootstrap-server", d.cluster.Bootstrap(), "--from", backup, "--topic", inputTopic, "--execute"}
	out, err := binary.Tool(append(restore, restoreFlags...)...)
	if err != nil || out.Exit != 0 {
		t.Fatalf("the restore: %+v, error %v", out, err)
	}
	d.write(newRecords)
	job.start(2)
	return d
}

// backUpInput takes a restore point with all that was written, stops the backup, and returns its properties file.
func (d *driver) backUpInput(binary *kit.Barnabas) string {
	d.t.Helper()
	now := time.Now()
	backup, err := binary.StartService(d.t, d.dir, "backup", "bootstrap.servers="+d.cluster.Bootstrap(), "store=file://"+d.t.TempDir(), "topics="+inputTopic)
	must(d.t, err)
	d.await("a restore point", func() error {
		_, response, err := backup.Call("GET /status", "", "")
		if err != nil {
			return err
		}
		var status struct{ ProtectedUntil time.Time }
		if err := json.Unmarshal([]byte(response), &status); err != nil || status.ProtectedUntil.Before(now) {
			return fmt.Errorf("the backup's status is %s", response)
		}
		return nil
	})
	must(d.t, backup.Kill())
	return backup.Properties()
}

// deleteInput deletes the input, and waits until no broker knows it.
func (d *driver) deleteInput() {
	d.t.Helper()
	_, err := d.admin.DeleteTopic(testwait.Context(d.t), inputTopic)
	must(d.t, err)
	d.await("the deletion of the input", func() error {
		for _, node := range d.cluster.Nodes {
			known, err := node.Partitions()
			if err != nil {
				return err
			}
			if slices.ContainsFunc(known, func(p kit.Partition) bool { return p.Topic == inputTopic }) {
				return fmt.Errorf("node %d still has it", node.ID)
			}
		}
		return nil
	})
}

package mirror

import (
	"fmt"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/kafkatest"
)

// A restart must not apply auto.offset.reset again, which would skip the records in between.
func TestTaskThatStartsAtTheEndLosesNothingInARestart(t *testing.T) {
	t.Parallel()
	a := newSite(t, kafkatest.Topic("t", 2))
	a.write("t", 0, "old") // and partition 1 is empty
	var worker connectortest.Source
	open := func() connect.Source {
		source, err := worker.Open(t.Context(), connectortest.New[connect.SourceConnector](t, Plugins(), "MirrorSourceConnector", map[string]string{
			"source.cluster.alias": "A", "target.cluster.alias": "B", "source.cluster.bootstrap.servers": a.Addr(), "target.cluster.bootstrap.servers": a.Addr(),
			"task.assigned.partitions": "t-0,t-1", "source.consumer.auto.offset.reset": "latest",
			"emit.offset-syncs.enabled": "false", "sync.topic.configs.enabled": "false", "sync.topic.acls.enabled": "false"}))
		must(t, err)
		return source
	}
	first := open()
	must(t, worker.Poll(t.Context(), first))
	must(t, first.Close())
	if len(worker.CommittedPartitions()) != 2 {
		t.Fatalf("the starting offsets are not committed: %v", worker.Marks)
	}
	a.write("t", 0, "new")
	a.write("t", 1, "new")
	second := open()
	must(t, worker.PollUntil(t.Context(), second, func() bool { return len(worker.Records) >= 2 }))
	must(t, second.Close())
	for _, r := range worker.Records {
		if r.Value.Text() != "new" {
			t.Errorf("copied %q", r.Value.Text())
		}
	}
}

func TestTaskResumesAfterTheLastCopiedRecord(t *testing.T) {
	t.Parallel()
	a := newSite(t, kafkatest.Topic("t", 1))
	a.write("t", 0, "copied", "next", "last")
	var worker connectortest.Source
	worker.SetOffset(connect.Position{"cluster": "A", "topic": "t", "partition": 0}, connect.Position{"offset": 0})
	source, err := worker.Open(t.Context(), connectortest.New[connect.SourceConnector](t, Plugins(), "MirrorSourceConnector", map[string]string{
		"source.cluster.alias": "A", "target.cluster.alias": "B", "source.cluster.bootstrap.servers": a.Addr(), "target.cluster.bootstrap.servers": a.Addr(),
		"task.assigned.partitions": "t-0", "emit.offset-syncs.enabled": "false", "sync.topic.configs.enabled": "false", "sync.topic.acls.enabled": "false"}))
	must(t, err)
	must(t, worker.PollUntil(t.Context(), source, func() bool { return len(worker.Records) > 0 }))
	must(t, source.Close())
	if got := worker.Records[0].Value.Text(); got != "next" {
		t.Errorf("the task has resumed with %q", got)
	}
}

func TestCopyIsExactlyOnceOnlyIfItSkipsAbortedRecords(t *testing.T) {
	for level, want := range map[string]bool{"read_committed": true, "read_uncommitted": false} {
		if got := configured(t, "source.consumer.isolation.level", level).ExactlyOnce(); got != want {
			t.Errorf("with %s ExactlyOnce is %v", level, got)
		}
	}
}

func TestIdleTaskReportsASourceClusterThatIsDown(t *testing.T) {
	t.Parallel()
	a := newSite(t, kafkatest.Topic("t", 1))
	var worker connectortest.Source
	source, err := worker.Open(t.Context(), connectortest.New[connect.SourceConnector](t, Plugins(), "MirrorSourceConnector", map[string]string{
		"source.cluster.alias": "A", "target.cluster.alias": "B", "source.cluster.bootstrap.servers": a.Addr(), "target.cluster.bootstrap.servers": a.Addr(),
		"task.assigned.partitions": "t-0", "emit.offset-syncs.enabled": "false", "sync.topic.configs.enabled": "false", "sync.topic.acls.enabled": "false"}))
	must(t, err)
	probe := func() string {
		source.(*sourceTask).heard = time.Now().Add(-probeAfter)
		err := source.Poll(t.Context(), discard{})
		return fmt.Sprint("error ", err != nil, ", retry ", connect.IsRetry(err))
	}
	testwait.Equal(t, "the result of a probe", "error false, retry false", probe)
	must(t, a.Stop())
	testwait.Equal(t, "the result of a probe", "error true, retry true", probe)
	must(t, source.Close())
}

package node

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// Neither a leader nor a follower on a full disk blocks acks=all, although no replica would
// be dropped for lagging.
func TestFullDisksDoNotBlockAReplicatedPartition(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "controller", "broker", "broker", "broker")
	nodes := map[kafka.BrokerID]*fixture{}
	disks := map[kafka.BrokerID]*vfs.Mem{}
	for id := range kafka.BrokerID(4) {
		o, log := p.options(int(id+1), "replica.lag.time.max.ms=600000", "replica.fetch.backoff.ms=50")
		disk := vfs.NewMem(time.Now)
		o.NewFS = func() vfs.FS { return disk }
		n := launch(t, o, log)
		t.Cleanup(func() { _ = n.Kill() })
		nodes[id+1] = n
		disks[id+1] = disk
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	f := nodes[2]
	c, _ := f.client(kgo.DefaultProduceTopic("t"), kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	if _, err := kadm.NewClient(c).CreateTopic(testwait.Context(t), 1, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	produced := 0
	produce := func() {
		t.Helper()
		if err := c.ProduceSync(testwait.Context(t), kgo.StringRecord(fmt.Sprint(produced))).FirstErr(); err != nil {
			t.Fatal(err)
		}
		produced++
	}
	partition := func() *image.Partition { return f.Image().Topics.ByName("t").Partition(0) }
	produce()
	replicas := partition().Replicas
	for _, full := range []kafka.BrokerID{replicas[0], replicas[2]} { // the leader, then a follower
		disks[full].Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpWrite && strings.Contains(op.Path, "/t-0/") {
				return vfs.Fault{Err: syscall.ENOSPC}
			}
			return vfs.Fault{}
		})
		produce()
		testwait.Until(t, "the replica has left the ISR", func() bool { return !slices.Contains(partition().ISR, full) })
	}
	if got := partition().Leader; got != replicas[1] {
		t.Errorf("broker %d leads, want %d", got, replicas[1])
	}
	for _, disk := range disks {
		disk.Inject(nil)
	}
	testwait.Until(t, "all replicas are in sync again", func() bool { return len(partition().ISR) == 3 })
	produce()
	f.consume("t", produced)
}

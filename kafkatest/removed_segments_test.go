package kafkatest

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
)

// slip is an operator's mistake on the files of partition 0 of the topic with its name.
type slip struct {
	name    string
	configs []string
	apply   func(t *testing.T, n *Node, topic string, backup map[string][]byte)
}

// removeSegment removes the files with the given suffixes of the i-th segment, from the end if negative.
func removeSegment(i int, suffixes ...string) func(*testing.T, *Node, string, map[string][]byte) {
	return func(t *testing.T, n *Node, topic string, _ map[string][]byte) {
		paths, _ := partitionFiles(n, topic, ".log")
		stem := strings.TrimSuffix(paths[(i+len(paths))%len(paths)], ".log")
		for _, suffix := range suffixes {
			if there, err := vfs.Exists(n.options.memory, stem+suffix); err != nil || there {
				must(t, n.options.memory.Remove(stem+suffix))
			}
		}
	}
}

func copyBackup(t *testing.T, n *Node, topic string, backup map[string][]byte) {
	for name, data := range backup {
		if path.Base(path.Dir(name)) == topic+"-0" {
			must(t, vfs.WriteFile(n.options.memory, name, data))
		}
	}
}

var segmentFiles = []string{".log", ".index", ".timeindex", ".snapshot"}

var slips = []slip{
	{name: "oldest", apply: removeSegment(0, segmentFiles...)},
	{name: "oldest-compacted", configs: []string{"cleanup.policy=compact"}, apply: removeSegment(0, segmentFiles...)},
	{name: "middle", apply: removeSegment(2, segmentFiles...)},
	{name: "middle-compacted", configs: []string{"cleanup.policy=compact"}, apply: removeSegment(2, ".log")},
	{name: "middle-compacted-all-files", configs: []string{"cleanup.policy=compact"}, apply: removeSegment(2, segmentFiles...)},
	{name: "backup", apply: copyBackup},
}

// slipCluster has three nodes without a scrub, so that only the start can notice a slip.
type slipCluster struct {
	*Cluster
	t      *testing.T
	topics []string
	values []string
}

func startSlipCluster(t *testing.T, list []slip, more ...Option) *slipCluster {
	c := &slipCluster{t: t}
	options := repairOptions(append(more, Config("barnabas.scrub.enable", "false"), Config("log.cleaner.backoff.ms", "3600000"))...)
	for _, s := range list {
		c.topics = append(c.topics, s.name)
		options = append(options, Topic(s.name, 1, append(s.configs, "internal.segment.bytes=400")...))
	}
	c.Cluster = StartCluster(t, 3, options...)
	return c
}

// write adds batches of two records to each topic, and waits until all replicas have them.
func (c *slipCluster) write(batches int) {
	cl := clusterClient(c.t, c.Cluster, kgo.ManualFlushing(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	for range batches {
		for range 2 {
			value := fmt.Sprint("value-", len(c.values))
			c.values = append(c.values, value)
			for _, topic := range c.topics {
				cl.Produce(testwait.Context(c.t), &kgo.Record{Topic: topic, Key: []byte(value), Value: []byte(value)}, func(_ *kgo.Record, err error) {
					if err != nil {
						c.t.Error(err)
					}
				})
			}
		}
		must(c.t, cl.Flush(testwait.Context(c.t)))
	}
	awaitFullISR(c.t, c.Cluster, c.topics...)
	for _, topic := range c.topics {
		awaitLogs(c.t, c.Cluster, topic, logBytes(c.Node(c.Leader(topic, 0)), topic))
	}
}

func (c *slipCluster) backUp(n *Node) map[string][]byte {
	backup := map[string][]byte{}
	for _, topic := range c.topics {
		paths, contents := partitionFiles(n, topic, "")
		for i, name := range paths {
			backup[name] = contents[i]
		}
	}
	return backup
}

// moveLeaders restarts the other nodes in turn, so that their partitions get new leaders.
func (c *slipCluster) moveLeaders() {
	for _, id := range []int{2, 3, 2} {
		awaitFullISR(c.t, c.Cluster, c.topics...)
		if !slices.ContainsFunc(c.topics, func(topic string) bool { return c.Leader(topic, 0) == id }) {
			continue
		}
		must(c.t, c.Node(id).Stop())
		must(c.t, c.Node(id).Restart())
	}
}

func TestSlipsOnOneReplicaAreRepairedAtItsStart(t *testing.T) {
	t.Parallel()
	c := startSlipCluster(t, slips)
	n := c.Node(1)
	c.write(5)
	must(t, n.Stop())
	backup := c.backUp(n)
	must(t, n.Restart())
	c.write(1)
	c.moveLeaders() // an epoch that begins in the part that the backup cuts off
	c.write(12)
	must(t, n.Stop())
	want := map[string][]byte{}
	for _, s := range slips {
		want[s.name] = logBytes(n, s.name)
		s.apply(t, n, s.name, backup)
	}
	must(t, n.Restart())
	for _, topic := range c.topics {
		awaitLogs(t, c.Cluster, topic, want[topic])
	}
	c.moveLeaders()
	expectCommitted(t, c.Cluster, c.topics, c.values)
}

// The log start is inside the first batch of the removed segment, or the node was killed before
// its first checkpoint.
func TestOldestSegmentIsRepairedFromTheLogStartOn(t *testing.T) {
	t.Parallel()
	for name, deleted := range map[string]int{"deleted-records": 1, "no-checkpoint": 0} {
		t.Run(name, func(t *testing.T) {
			c := startSlipCluster(t, slips[:1], Config("log.flush.offset.checkpoint.interval.ms", "3600000"))
			c.write(12)
			n := c.Node(1)
			stop := (*Node).Crash
			if deleted > 0 {
				var before kadm.Offsets
				before.AddOffset("oldest", 0, int64(deleted), -1)
				responses, err := kadm.NewClient(clusterClient(t, c.Cluster)).DeleteRecords(testwait.Context(t), before)
				must(t, err)
				must(t, responses.Error())
				stop = (*Node).Stop
			}
			must(t, stop(n))
			want := logBytes(n, "oldest")
			slips[0].apply(t, n, "oldest", nil)
			must(t, n.Restart())
			awaitLogs(t, c.Cluster, "oldest", want)
			c.moveLeaders()
			expectCommitted(t, c.Cluster, c.topics, c.values[deleted:])
		})
	}
}

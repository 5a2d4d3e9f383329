package sim

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/broker/replica"
	"barnabas/internal/kraft/metadata/loader"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var sizes = flag.String("sizes", "4x600,8x1200", "the clusters of TestSizingModel, as brokers x partitions")

const (
	sizedReplicas        = 3
	sizedVoters          = 3
	sizedTopicPartitions = 100
	sizedBatchBytes      = 4000
)

// sizingConstants reads the rows "| `name` | number" of the guide, so that the page cannot
// differ from what is checked.
func sizingConstants(t *testing.T) func(name string) float64 {
	page, err := os.ReadFile("../../../docs/operate/sizing.md")
	if err != nil {
		t.Fatal(err)
	}
	return func(name string) float64 {
		row := regexp.MustCompile("\n\\| `" + name + "` \\| ([0-9,.]+)").FindSubmatch(page)
		if row == nil {
			t.Fatalf("the guide has no constant %s", name)
		}
		value, err := strconv.ParseFloat(strings.ReplaceAll(string(row[1]), ",", ""), 64)
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// sizedCluster is a simulated cluster without faults, with topics beside the checked one.
type sizedCluster struct {
	*world
	t          *testing.T
	constant   func(string) float64
	partitions float64
	topics     []string
	bytes      map[int]float64 // of messages, by port
}

// TestSizingModel compares the model of docs/operate/sizing.md with simulated clusters.
func TestSizingModel(t *testing.T) {
	for size := range strings.SplitSeq(*sizes, ",") {
		t.Run(size, func(t *testing.T) {
			var brokers, partitions int
			if _, err := fmt.Sscanf(size, "%dx%d", &brokers, &partitions); err != nil {
				t.Fatal(err)
			}
			c := &sizedCluster{t: t, constant: sizingConstants(t), partitions: float64(partitions), bytes: map[int]float64{}, world: newWorld(Scenario{
				Seed: 1, Brokers: brokers, Voters: sizedVoters, Partitions: 1, ReplicationFactor: sizedReplicas, MinISR: 2,
				FetchBytes: 1 << 20, SnapshotBytes: 1 << 30, MetadataSegmentBytes: 1 << 30,
			}, nil)}
			c.onMessage = func(port, bytes int) { c.bytes[port] += float64(bytes) }
			c.formCluster()
			c.runFor(time.Second)
			before := c.heap()
			c.createTopics(partitions)
			c.checkTraffic()
			c.checkMemory(before)
			c.checkMetadata()
			c.checkFailover()
		})
	}
}

// expect fails unless a measurement is within a share of the model's value.
func (c *sizedCluster) expect(what string, got, model, share float64) {
	c.t.Helper()
	c.t.Logf("%-28s %12.0f, model %12.0f, ratio %.3f", what, got, model, got/model)
	if got < model*(1-share) || got > model*(1+share) {
		c.t.Errorf("%s: %.0f is not within %.0f%% of the model's %.0f", what, got, 100*share, model)
	}
}

func (c *sizedCluster) createTopics(partitions int) {
	for ; partitions > 0; partitions -= sizedTopicPartitions {
		name := fmt.Sprint("sized-", len(c.topics))
		c.topics = append(c.topics, name)
		c.administer(&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: name, NumPartitions: int32(min(partitions, sizedTopicPartitions)), ReplicationFactor: sizedReplicas},
		}}, func(kmsg.Response) {})
	}
	c.runFor(2 * time.Second) // new leaders hurry their followers for a second
}

// eachPartition visits the committed state of the partitions of the added topics.
func (c *sizedCluster) eachPartition(visit func(topic string, number int32, leader kafka.BrokerID, replicas []kafka.BrokerID)) {
	for _, name := range c.topics {
		for number, p := range c.metadata.image().Topics.ByName(name).All() {
			visit(name, number, p.Leader, p.Replicas)
		}
	}
}

func (c *sizedCluster) diskBytes() (sum float64) {
	for _, n := range c.nodes[:c.Brokers] {
		entries, err := n.disk.ReadDir(dataDir)
		c.must(err)
		for _, e := range entries {
			if strings.HasPrefix(e.Name, "sized-") {
				info, err := n.disk.Stat(dataDir + "/" + e.Name + "/00000000000000000000.log")
				c.must(err)
				sum += float64(info.Size)
			}
		}
	}
	return sum
}

// checkTraffic measures the idle cluster, and then a batch in each partition.
func (c *sizedCluster) checkTraffic() {
	links := map[link]bool{}
	fetchers := 0
	c.eachPartition(func(_ string, _ int32, leader kafka.BrokerID, replicas []kafka.BrokerID) {
		for _, id := range replicas[1:] {
			links[link{from: id, to: leader}] = true
		}
	})
	for _, n := range c.nodes[:c.Brokers] {
		fetchers += len(n.process.broker.replicas.Fetchers())
	}
	brokers := float64(c.Brokers)
	c.t.Logf("%d fetchers, %d pairs of follower and leader, at most %.0f", fetchers, len(links), brokers*(brokers-1))
	// The checked topic may add its own.
	if fetchers < len(links) || fetchers > min(len(links)+sizedReplicas-1, c.Brokers*(c.Brokers-1)) {
		c.t.Errorf("%d fetchers for %d pairs", fetchers, len(links))
	}
	clear(c.bytes)
	c.runFor(time.Second)
	rounds := float64(time.Second) / float64(c.nodes[0].config.Replication.FetchMaxWait)
	idle := c.bytes[brokerPort]
	c.expect("idle replication, bytes", idle, float64(fetchers)*rounds*c.constant("idle fetch"), 0.1)

	builder := record.NewBuilder(record.BatchOptions{})
	builder.Append(record.Record{Timestamp: c.now().UnixMilli(), Value: make([]byte, sizedBatchBytes)})
	batch, err := builder.Build()
	c.must(err)
	clear(c.bytes)
	c.eachPartition(func(topic string, number int32, leader kafka.BrokerID, _ []kafka.BrokerID) {
		p := c.nodes[leader-1].process
		c.after(0, p, func() {
			p.broker.replicas.Produce([]*replica.Produce{{
				Version: 12, Acks: 1, Timeout: time.Second, Caller: produceCaller{b: p.broker, reply: func(kmsg.Response) {}},
				Appends: []replica.Append{{Topic: topic, Records: slices.Clone(batch), Out: &kmsg.ProduceResponseTopicPartition{Partition: number}}},
			}})
		})
	})
	c.runFor(time.Second)
	written := c.partitions * float64(len(batch))
	c.expect("replication, bytes", c.bytes[brokerPort]-idle, (sizedReplicas-1)*(written+c.partitions*c.constant("fetch overhead")), 0.02)
	c.expect("segments, bytes", c.diskBytes(), sizedReplicas*written, 0)
}

// heap is the live heap without the simulated disks, whose size a copy shows.
func (c *sizedCluster) heap() float64 {
	live := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for _, n := range c.nodes {
		volume, err := n.disk.OpenVolume(dataDir)
		c.must(err)
		c.must(volume.Sync())
	}
	all := live()
	var copies []any
	for _, n := range c.nodes {
		copies = append(copies, n.disk.Crash())
	}
	disks := live() - all
	runtime.KeepAlive(copies)
	return all - disks
}

func (c *sizedCluster) checkMemory(before float64) {
	clear(c.metadata.images) // only the checker keeps old images
	images := float64(len(c.nodes) + 1)
	model := c.partitions * (images*c.constant("image") + sizedReplicas*c.constant("replica"))
	c.expect("heap of all nodes, bytes", c.heap()-before, model, 0.25)
}

func (c *sizedCluster) checkMetadata() {
	var bytes float64
	c.must(loader.Content(c.metadata.image(), func(frames [][]byte) error {
		for _, frame := range frames {
			builder := record.NewBuilder(record.BatchOptions{})
			empty := builder.Size()
			builder.Append(record.Record{Value: frame})
			bytes += float64(builder.Size() - empty)
		}
		return nil
	}))
	c.expect("snapshot, bytes", bytes, c.partitions*c.constant("partition record"), 0.1)
}

// checkFailover kills one broker, and then cuts the power of another.
func (c *sizedCluster) checkFailover() {
	session := c.nodes[0].config.Lifecycle.SessionTimeout
	hosted := c.partitions * sizedReplicas / float64(c.Brokers)
	clear(c.bytes)
	c.runFor(time.Second)
	idle := c.bytes[controllerPort]
	offset := c.metadata.committed.end()
	clear(c.bytes)
	took := c.failBroker(c.nodes[0])
	c.runFor(time.Second - took)
	c.expect("failover, records", float64(c.metadata.committed.end()-offset), hosted, 0.1)
	c.expect("failover, bytes for a node", (c.bytes[controllerPort]-idle)/float64(len(c.nodes)-2), hosted*c.constant("change record"), 0.15)
	if limit := time.Duration(c.constant("failover messages")) * time.Millisecond; took > limit {
		c.t.Errorf("a killed broker was replaced after %v, the model says %v", took, limit)
	}
	c.nodes[1].poweredOff = true
	silent := c.failBroker(c.nodes[1])
	c.t.Logf("failover after %v when killed, after %v when silent", took, silent)
	c.expect("silent failover, ms", float64(silent.Milliseconds()), float64(session.Milliseconds()), 0.25)
}

// failBroker ends a broker's process and returns when no other broker takes it for a leader.
func (c *sizedCluster) failBroker(n *node) time.Duration {
	began := c.elapsed
	n.process.onDeath = func() {}
	n.process.exit()
	for slices.ContainsFunc(c.nodes[:c.Brokers], func(other *node) bool {
		return other.process != nil && !other.process.broker.image.Cluster.Broker(n.id).Fenced
	}) {
		c.runFor(time.Millisecond)
		if c.elapsed-began > convergenceTimeout {
			c.t.Fatalf("broker %d is not fenced", n.id)
		}
	}
	c.eachPartition(func(topic string, number int32, leader kafka.BrokerID, _ []kafka.BrokerID) {
		if leader == n.id || leader == kafka.NoBroker {
			c.t.Fatalf("%s-%d has the leader %d", topic, number, leader)
		}
	})
	return c.elapsed - began
}

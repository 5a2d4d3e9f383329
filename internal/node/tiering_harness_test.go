package node

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var tieringTraps = flag.Bool("tiering", false, "run the tests of tiered storage that need a cluster")

// tieredCluster has a topic t of one partition, and a store in memory.
type tieredCluster struct {
	*plan
	store    *memstore.Store
	settings []string
	nodes    map[int]*fixture // those that run
	// values is what t must hold, by offset. The empty value is no record for read_committed.
	values []string
	// tag begins the values that are produced.
	tag string
	// sameKey selects the offsets whose records share a key. It may be nil.
	sameKey func(offset int) bool
}

// tieredNode starts one node with both roles.
func tieredNode(t *testing.T, settings ...string) *tieredCluster {
	c := newTieredCluster(newPlan(t, 1, combined), settings)
	c.up(1)
	return c
}

// tieredBrokers starts a controller 1 and the brokers 2, 3 and 4. Broker 4 alone has the metadata
// topic, so that a test can stop the replicas of t, which are on 2 and 3.
func tieredBrokers(t *testing.T, settings ...string) *tieredCluster {
	if !*tieringTraps {
		t.Skip("needs -tiering")
	}
	t.Parallel()
	c := newTieredCluster(newPlan(t, 1, "controller", "broker", "broker", "broker"), settings)
	c.up(1)
	c.up(4)
	testwait.Until(t, "the metadata topic exists", func() bool { return c.nodes[4].Image().Topics.ByName(remotelog.MetadataTopic) != nil })
	c.up(2)
	c.up(3)
	return c
}

func newTieredCluster(p *plan, settings []string) *tieredCluster {
	return &tieredCluster{plan: p, store: memstore.New(), nodes: map[int]*fixture{}, tag: "a", settings: append([]string{
		"remote.log.storage.system.enable=true", "rsm.config.storage.backend.class=" + bucket.S3Class,
		"rsm.config.storage.s3.bucket.name=b", "rsm.config.key.prefix=p/",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"remote.log.manager.task.interval.ms=10", "remote.log.manager.task.retry.backoff.ms=10", "remote.log.manager.task.retry.backoff.max.ms=50",
		"log.retention.check.interval.ms=10", "log.initial.task.delay.ms=0", "unclean.leader.election.interval.ms=20",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1",
	}, settings...)}
}

// up starts a node and waits until it serves.
func (c *tieredCluster) up(id int, settings ...string) *fixture {
	c.t.Helper()
	o, log := c.options(id, slices.Concat(c.settings, settings)...)
	o.OpenStore = func(objectstore.Config) (objectstore.Archive, error) { return c.store, nil }
	n := launch(c.t, o, log)
	c.t.Cleanup(func() { _ = n.Kill() })
	n.awaitServing()
	c.nodes[id] = n
	return n
}

func (c *tieredCluster) kill(id int) {
	c.t.Helper()
	if err := c.nodes[id].Kill(); err != nil {
		c.t.Fatal(err)
	}
	delete(c.nodes, id)
}

// down stops a node in order.
func (c *tieredCluster) down(id int) {
	c.nodes[id].stop()
	delete(c.nodes, id)
}

func (c *tieredCluster) wipe(id int) {
	c.t.Helper()
	c.down(id)
	if err := os.RemoveAll(c.dirs[id]); err != nil {
		c.t.Fatal(err)
	}
}

// broker returns the running broker with the lowest id.
func (c *tieredCluster) broker() *fixture {
	ids := slices.Sorted(maps.Keys(c.nodes))
	return c.nodes[ids[slices.IndexFunc(ids, func(id int) bool { return c.nodes[id].broker != nil })]]
}

// request sends a request to the controller or to the leader of its partitions.
func (c *tieredCluster) request(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	client, done := c.broker().client(quickRetries()...)
	defer done()
	resp, err := client.Request(testwait.Context(c.t), req)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp
}

// createTopic creates t, by default with segments of 1 KiB, of which one sealed one stays on the disk.
func (c *tieredCluster) createTopic(settings ...string) {
	c.t.Helper()
	values := map[string]string{"remote.storage.enable": "true", "internal.segment.bytes": "1024", "local.retention.bytes": "1024"}
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		values[key] = value
	}
	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 3}}}
	if len(c.roles) == 1 {
		topic.ReplicaAssignment[0].Replicas = []int32{1}
	}
	for key, value := range values {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	if r := c.request(req).(*kmsg.CreateTopicsResponse).Topics[0]; r.ErrorCode != 0 {
		c.t.Fatal(kafka.ErrorCode(r.ErrorCode), *r.ErrorMessage)
	}
	c.values = nil
}

func (c *tieredCluster) admin(do func(context.Context, *kadm.Client) error) {
	c.t.Helper()
	client, done := c.broker().client(quickRetries()...)
	defer done()
	if err := do(testwait.Context(c.t), kadm.NewClient(client)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *tieredCluster) alter(settings ...string) {
	c.t.Helper()
	var changes []kadm.AlterConfig
	for _, s := range settings {
		key, value, _ := strings.Cut(s, "=")
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	c.admin(func(ctx context.Context, a *kadm.Client) error {
		resp, err := a.AlterTopicConfigs(ctx, changes, "t")
		if err == nil && resp[0].Err != nil {
			return fmt.Errorf("%w: %s", resp[0].Err, resp[0].ErrMessage)
		}
		return err
	})
}

func (c *tieredCluster) deleteTopic(name string) {
	c.t.Helper()
	c.admin(func(ctx context.Context, a *kadm.Client) error {
		_, err := a.DeleteTopic(ctx, name)
		return err
	})
}

func (c *tieredCluster) deleteRecords(topic string, below int64) {
	c.t.Helper()
	c.admin(func(ctx context.Context, a *kadm.Client) error {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, below, -1)
		resp, err := a.DeleteRecords(ctx, offsets)
		if err != nil {
			return err
		}
		return resp.Error()
	})
}

// write produces n batches of one record. Three of them fill a segment.
func (c *tieredCluster) write(n int) {
	c.t.Helper()
	client, done := c.broker().client(append(quickRetries(), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))...)
	defer done()
	for range n {
		value := fmt.Sprintf("%s%0240d", c.tag, len(c.values))
		r := &kgo.Record{Topic: "t", Key: []byte(strconv.Itoa(len(c.values))), Value: []byte(value)}
		if c.sameKey != nil && c.sameKey(len(c.values)) {
			r.Key = []byte("x")
		}
		if err := client.ProduceSync(testwait.Context(c.t), r).FirstErr(); err != nil || r.Offset != int64(len(c.values)) {
			c.t.Fatalf("record %d got offset %d: %v", len(c.values), r.Offset, err)
		}
		c.values = append(c.values, value)
	}
}

// read checks with read_committed that t has exactly the expected records from an offset on.
func (c *tieredCluster) read(from int64) {
	c.t.Helper()
	client, done := c.broker().client(append(quickRetries(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(from)}}),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	defer done()
	ctx := testwait.Context(c.t)
	for next := from; next < int64(len(c.values)); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("at offset %d: %v", next, err)
		}
		for r := range fetches.RecordsAll() {
			for c.values[next] == "" {
				next++
			}
			if r.Offset != next || string(r.Value) != c.values[next] {
				c.t.Fatalf("got %.1s at offset %d, want %.1s at %d", r.Value, r.Offset, c.values[next], next)
			}
			next++
		}
	}
}

// listOffset returns the leader's response to ListOffsets for t, or -1 after an error.
func (c *tieredCluster) listOffset(timestamp int64) int64 {
	c.t.Helper()
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}}}
	p := c.request(req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return -1
	}
	return p.Offset
}

// localSegments counts the segments of t on a broker's disks.
func (c *tieredCluster) localSegments(id int) (n int) {
	for _, dir := range c.nodes[id].config.Node.LogDirs {
		n += len(must(filepath.Glob(filepath.Join(dir, "t-0", "*.log"))))
	}
	return n
}

// awaitTiered waits until the brokers have only the last two segments of t, and all sealed ones are uploaded.
func (c *tieredCluster) awaitTiered(ids ...int) {
	c.t.Helper()
	for _, id := range ids {
		testwait.Until(c.t, fmt.Sprint("broker ", id, " has deleted its older segments"), func() bool { return c.localSegments(id) <= 2 })
	}
	c.awaitUploads()
}

func (c *tieredCluster) awaitUploads() {
	c.t.Helper()
	testwait.Until(c.t, "the sealed segments are uploaded", func() bool { return c.listOffset(kafka.TimestampLatestTiered) >= int64(len(c.values)-4) })
}

func (c *tieredCluster) awaitLeader(id kafka.BrokerID) {
	c.t.Helper()
	testwait.Until(c.t, fmt.Sprint("broker ", id, " leads"), func() bool { return c.broker().partition("t").Leader == id })
}

func (c *tieredCluster) awaitISR(size int) {
	c.t.Helper()
	testwait.Until(c.t, fmt.Sprint("the ISR has ", size, " replicas"), func() bool { return len(c.broker().partition("t").ISR) == size })
}

func (c *tieredCluster) awaitLog(id int, text string) {
	c.t.Helper()
	c.nodes[id].log.Await(c.t, text)
}

// metric returns a metric without labels.
func (c *tieredCluster) metric(id int, name string) float64 {
	c.t.Helper()
	_, page := c.nodes[id].get("/metrics")
	_, rest, _ := strings.Cut(page, "\n"+name+" ")
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	if err != nil {
		c.t.Fatalf("%s: %v", name, err)
	}
	return value
}

// objects returns the keys of the segments' objects, in order.
func (c *tieredCluster) objects() []string {
	return slices.DeleteFunc(c.store.Keys(), func(key string) bool { return strings.Contains(key, "_clusters/") })
}

// recorded replays the metadata topic as a client, and returns its segments and its end.
func (c *tieredCluster) recorded() (segments []remotelog.Segment, end int64) {
	c.t.Helper()
	c.admin(func(ctx context.Context, a *kadm.Client) error {
		ends, err := a.ListEndOffsets(ctx, remotelog.MetadataTopic)
		end = ends[remotelog.MetadataTopic][0].Offset
		return err
	})
	client, done := c.broker().client(append(quickRetries(), kgo.ConsumeTopics(remotelog.MetadataTopic))...)
	defer done()
	replayed := catalog.New()
	for next := int64(0); next < end; {
		fetches := client.PollFetches(testwait.Context(c.t))
		if err := fetches.Err(); err != nil {
			c.t.Fatal(err)
		}
		for r := range fetches.RecordsAll() {
			must(replayed.Replay(r.Value))
			next = r.Offset + 1
		}
	}
	for _, p := range replayed.Partitions() {
		segments = append(segments, replayed.All(p)...)
	}
	return segments, end
}

// awaitAgreement waits until all recorded segments are finished, and the store has exactly their objects.
func (c *tieredCluster) awaitAgreement() (segments []remotelog.Segment) {
	c.t.Helper()
	testwait.Until(c.t, "the store and the metadata agree", func() bool {
		segments, _ = c.recorded()
		var want []string
		for _, s := range segments {
			if s.State != remotelog.CopyFinished {
				return false
			}
			stem := bucket.Stem("p/" + bucket.NameOf(s).String())
			want = append(want, stem.Key(bucket.LogSuffix), stem.Key(bucket.IndexesSuffix), stem.Key(bucket.ManifestSuffix))
		}
		slices.Sort(want)
		return slices.Equal(want, c.objects())
	})
	return segments
}

// refuse fails the requests of the given kinds until the injector is replaced.
func (c *tieredCluster) refuse(err error, ops ...memstore.Op) {
	c.store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
		if slices.Contains(ops, r.Op) {
			return memstore.Fault{Err: err}
		}
		return memstore.Fault{}
	})
}

// hangAt blocks the first request for a key with a suffix until it is canceled, and returns a function
// that waits for that request. The result says whether it takes effect.
func (c *tieredCluster) hangAt(op memstore.Op, suffix bucket.Suffix, result memstore.Fault) (await func()) {
	var reached atomic.Bool
	c.store.Inject(func(ctx context.Context, r memstore.Request) memstore.Fault {
		if r.Op != op || !strings.HasSuffix(r.Key, string(suffix)) || reached.Swap(true) {
			return memstore.Fault{Err: ctx.Err()}
		}
		<-ctx.Done()
		return memstore.Fault{Err: ctx.Err(), Applied: result.Applied}
	})
	return func() { testwait.Until(c.t, fmt.Sprint(op, " of ", suffix), reached.Load) }
}

func quickRetries() []kgo.Opt {
	return []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond })}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

package manual

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// cluster starts the drill's first nodes.
func (d *drill) cluster(o kit.ClusterOptions) *kit.Cluster {
	d.t.Helper()
	o.Properties = append(o.Properties, "broker.heartbeat.interval.ms=200", "broker.session.timeout.ms=6000",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	c, err := kit.NewCluster(d.server, d.dir, o)
	d.must(err)
	c.EndWith(d.t)
	d.nodes = slices.Clone(c.Nodes)
	d.start(c.Nodes...)
	d.must(c.WaitBrokers())
	return c
}

// newHost returns a stopped node with an empty disk, new ports, and otherwise the configuration of another.
func (d *drill) newHost(like *kit.Node, id int32) *kit.Node {
	d.t.Helper()
	ports, err := kit.FreePorts(3)
	d.must(err)
	n := like.As(d.server)
	n.ID = id
	n.Dir = filepath.Join(d.dir, fmt.Sprint("host-", len(d.nodes)+1))
	n.Port = ports[0]
	n.Controller = ports[1]
	n.Admin = fmt.Sprint("127.0.0.1:", ports[2])
	n.EndWith(d.t)
	d.nodes = append(d.nodes, n)
	d.must(os.MkdirAll(n.DataDir(), 0o755))
	d.must(os.WriteFile(n.Properties(), []byte(d.file(like.Properties())), 0o644))
	listeners := "listeners=PLAINTEXT://" + n.Address() + ",CONTROLLER://" + n.ControllerAddress()
	d.configure(n, fmt.Sprint("node.id=", id), listeners, "advertised."+listeners, "log.dirs="+n.DataDir(), "barnabas.admin.listener="+n.Admin)
	return n
}

// configure overrides keys in a node's file.
func (d *drill) configure(n *kit.Node, lines ...string) {
	d.t.Helper()
	d.must(os.WriteFile(n.Properties(), []byte(d.file(n.Properties())+strings.Join(lines, "\n")+"\n"), 0o644))
}

func (d *drill) file(path ...string) string {
	d.t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	d.must(err)
	return string(data)
}

// start starts nodes together, and waits until they are ready.
func (d *drill) start(nodes ...*kit.Node) {
	d.t.Helper()
	for _, n := range nodes {
		d.must(n.Launch())
	}
	for _, n := range nodes {
		d.awaitReady(n)
	}
}

func (d *drill) awaitReady(n *kit.Node) {
	d.t.Helper()
	testwait.NoError(d.t, "a ready node", func() error {
		d.must(n.Crashed())
		req, err := http.NewRequestWithContext(testwait.Context(d.t), http.MethodGet, "http://"+n.Admin+"/readyz", nil)
		d.must(err)
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		d.must(resp.Body.Close())
		if resp.StatusCode != http.StatusOK {
			return fmt.Errorf("node %d is not ready", n.ID)
		}
		return nil
	})
}

// stop stops nodes with SIGTERM, one after the other.
func (d *drill) stop(nodes ...*kit.Node) {
	d.t.Helper()
	for _, n := range nodes {
		d.must(n.Stop())
	}
}

// loseDisk kills a node and empties its log directory.
func (d *drill) loseDisk(n *kit.Node) {
	d.t.Helper()
	d.must(n.Kill())
	d.sh(n, "rm -r /var/lib/barnabas; mkdir /var/lib/barnabas")
}

// create creates a topic. An assignment is as for the topics tool.
func (d *drill) create(on *kit.Node, topic, assignment string, options ...string) {
	d.t.Helper()
	d.sh(on, fmt.Sprintf("barnabas topics --bootstrap-server localhost:9092 --create --topic %s --replica-assignment %s %s", topic, assignment, strings.Join(options, " ")))
}

// awaitISR waits until a node sees a leader and exactly these in-sync replicas in every partition of a topic.
func (d *drill) awaitISR(on *kit.Node, topic string, want ...int32) {
	d.t.Helper()
	testwait.NoError(d.t, "the ISR of "+topic, func() error {
		partitions, err := on.Partitions()
		if err != nil {
			return err
		}
		partitions = slices.DeleteFunc(partitions, func(p kit.Partition) bool { return p.Topic != topic })
		for _, p := range partitions {
			if p.Leader < 0 || !slices.Equal(slices.Sorted(slices.Values(p.ISR)), want) {
				return fmt.Errorf("%s has the leader %d and the ISR %v, want %v", p, p.Leader, p.ISR, want)
			}
		}
		if len(partitions) == 0 {
			return fmt.Errorf("node %d does not know %s", on.ID, topic)
		}
		return nil
	})
}

func (d *drill) client(on *kit.Node, opts ...kgo.Opt) *kgo.Client {
	d.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(on.Address()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))...)
	d.must(err)
	return cl
}

// send writes one batch. Every record has a later timestamp than the one before.
func (d *drill) send(cl *kgo.Client, topic string, partition int32, value string) {
	d.t.Helper()
	d.clock = d.clock.Add(time.Second)
	d.must(cl.ProduceSync(testwait.Context(d.t), &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value), Timestamp: d.clock}).FirstErr())
}

// produce writes values to partition 0 with acks=all.
func (d *drill) produce(on *kit.Node, topic string, values ...string) {
	d.t.Helper()
	cl := d.client(on)
	defer cl.Close()
	for _, value := range values {
		d.send(cl, topic, 0, value)
	}
}

// leaveOpen writes the value "open" to partition 0 of each topic, in a transaction that it does not end.
func (d *drill) leaveOpen(on *kit.Node, id string, topics ...string) {
	d.t.Helper()
	cl := d.client(on, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	defer cl.Close()
	d.must(cl.BeginTransaction())
	for _, topic := range topics {
		d.send(cl, topic, 0, "open")
	}
}

// expectRecords reads partition 0 to its end with read_committed, and compares the values.
func (d *drill) expectRecords(on *kit.Node, topic string, want ...string) {
	d.t.Helper()
	cl := d.client(on, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	ctx := testwait.Context(d.t)
	var got []string
	for atEnd := false; (!atEnd || len(got) < len(want)) && ctx.Err() == nil; {
		cl.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			for _, r := range p.Records {
				atEnd = r.Offset+1 >= p.HighWatermark
				if !r.Attrs.IsControl() {
					got = append(got, string(r.Value))
				}
			}
		})
	}
	if !slices.Equal(got, want) || ctx.Err() != nil {
		d.t.Fatalf("%s has %q, want %q (%v)", topic, got, want, ctx.Err())
	}
}

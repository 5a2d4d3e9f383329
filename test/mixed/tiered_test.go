package mixed

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const tieredTopic = "tiered"

// tieredCluster has one tiered partition on three nodes.
type tieredCluster struct {
	t        *testing.T
	c        *kit.Cluster
	admin    *kadm.Client
	producer *kgo.Client
	began    time.Time

	committed []tieredRecord
	end       int64 // after the last record that was written
}

type tieredRecord struct {
	offset int64
	value  string
}

// TestTieredTakeover replaces the nodes of a tiered Apache Kafka cluster by Barnabas, and back.
// Each kind reads what the other has uploaded, and rebuilds a replica from it.
func TestTieredTakeover(t *testing.T) {
	for _, store := range []string{"bucket", "directory"} {
		t.Run(store, func(t *testing.T) {
			apache, err := kit.InstallTieredApache()
			check(t, err)
			properties := kit.TieredDirectory(t.TempDir(), 3)
			if store == "bucket" {
				minio, err := kit.StartMinIO(t, t.TempDir(), "logs")
				check(t, err)
				properties = kit.TieredBucket(minio.URL, "logs", 3)
			}
			for _, variable := range kit.NoAWSLookups() {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			barnabas, err := kit.BuildBarnabas(t.TempDir())
			check(t, err)
			apache.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
			startTieredCluster(t, apache, properties).takeOverAndHandBack(apache, barnabas)
		})
	}
}

func (x *tieredCluster) takeOverAndHandBack(apache, barnabas kit.Server) {
	x.upload(1)
	x.readFrom(1)

	x.replace(1, barnabas)
	x.readFrom(1)
	x.upload(1)
	x.readFrom(2)
	x.upload(2)
	x.rebuild(1, 2) // Barnabas, from the uploads of Apache Kafka

	x.replace(2, barnabas)
	x.controlBy(barnabas)
	x.upload(2)
	x.rebuild(3, 2) // Apache Kafka, from the uploads of Barnabas
	x.upload(3)
	_, err := x.admin.CreateTopic(testwait.Context(x.t), 1, 3, map[string]*string{"remote.storage.enable": new("true")}, "another")
	if !errors.Is(err, kerr.InvalidConfig) {
		x.t.Errorf("a new tiered topic beside an Apache Kafka broker: %v", err)
	}

	x.replace(3, barnabas)
	x.upload(3)
	x.readFrom(3)

	for id := range int32(3) {
		x.replace(id+1, apache)
		x.readFrom(id + 1)
	}
	x.upload(1)
	x.readFrom(1)
	compared, err := x.c.WaitEqualReplicas()
	check(x.t, err)
	out, err := barnabas.(*kit.Barnabas).Tool("cluster", "verify-remote", "--bootstrap-server", x.c.Bootstrap(), "--storage-config", x.c.Node(1).Properties(), "--read-data")
	if err != nil || out.Exit != 0 {
		x.t.Errorf("verify-remote: %v, %+v", err, out)
	}
	x.logf("equal replicas: %+v; %s", compared, out.Stdout)
}

func startTieredCluster(t *testing.T, apache kit.Server, properties []string) *tieredCluster {
	c, err := kit.NewCluster(apache, t.TempDir(), kit.ClusterOptions{Combined: 3, Properties: append(properties,
		"rsm.config.key.prefix=mixed/", "transaction.state.log.num.partitions=3", "min.insync.replicas=2",
		"broker.heartbeat.interval.ms=500", "auto.leader.rebalance.enable=false", "auto.create.topics.enable=false")})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	check(t, c.CreateTopic(tieredTopic, 1, 3, "remote.storage.enable=true", "segment.bytes=1048576", "local.retention.bytes=1"))
	x := &tieredCluster{t: t, c: c, began: time.Now()}
	x.admin = kadm.NewClient(x.newClient())
	x.producer = x.newClient(kgo.TransactionalID("tiered"), kgo.DefaultProduceTopic(tieredTopic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
	return x
}

func (x *tieredCluster) newClient(options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(x.c.Addresses()...), kgo.MetadataMinAge(100*time.Millisecond))...)
	check(x.t, err)
	x.t.Cleanup(cl.Close)
	return cl
}

func (x *tieredCluster) logf(format string, args ...any) {
	x.t.Logf("%5.1fs: %s", time.Since(x.began).Seconds(), fmt.Sprintf(format, args...))
}

func (x *tieredCluster) replace(id int32, kind kit.Server) {
	n := x.c.Node(id)
	check(x.t, errors.Join(n.Stop(), n.Switch(kind)))
	check(x.t, x.c.Start())
	check(x.t, x.c.WaitFullISR())
	x.logf("node %d runs as %T", id, kind)
}

func (x *tieredCluster) controlBy(kind kit.Server) {
	for {
		active, err := x.c.ActiveController()
		check(x.t, err)
		if active.Is(kind) {
			return
		}
		check(x.t, active.Stop())
		_, err = x.c.ActiveController()
		check(x.t, errors.Join(err, x.c.Start(), x.c.WaitFullISR()))
	}
}

// assign waits until the partition has these replicas in sync, and the first one leads.
func (x *tieredCluster) assign(replicas ...int32) {
	check(x.t, x.c.Await(fmt.Sprint("replicas ", replicas), func() error {
		partitions, err := x.c.Node(replicas[0]).Partitions()
		if err != nil {
			return err
		}
		p := partitions[slices.IndexFunc(partitions, func(p kit.Partition) bool { return p.Topic == tieredTopic })]
		switch {
		case !slices.Equal(p.Replicas, replicas):
			var altered kadm.AlterPartitionAssignmentsResponses
			altered, err = x.admin.AlterPartitionAssignments(testwait.Context(x.t), kadm.AlterPartitionAssignmentsReq{tieredTopic: {0: replicas}})
			err = errors.Join(err, altered.Error())
		case p.Leader != replicas[0]:
			_, err = x.admin.ElectLeaders(testwait.Context(x.t), kadm.ElectPreferredReplica, kadm.TopicsSet{tieredTopic: {0: {}}})
		case len(p.ISR) == len(replicas):
			return nil
		}
		return errors.Join(err, fmt.Errorf("the partition is %+v with leader %d, replicas %v, ISR %v", p, p.Leader, p.Replicas, p.ISR))
	}))
}

func (x *tieredCluster) lead(id int32) { x.assign(id, id%3+1, (id+1)%3+1) }

// upload writes transactions that span segments, one of them aborted, and waits until the node has
// uploaded most of them and deleted its copy.
func (x *tieredCluster) upload(id int32) {
	const recordsEach = 1100
	x.lead(id)
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		check(x.t, x.producer.BeginTransaction())
		var records []*kgo.Record
		for i := range int64(recordsEach) {
			records = append(records, &kgo.Record{Value: fmt.Appendf(nil, "%01000d", x.end+i)})
		}
		check(x.t, x.producer.ProduceSync(testwait.Context(x.t), records...).FirstErr())
		check(x.t, x.producer.EndTransaction(testwait.Context(x.t), outcome))
		for _, r := range records {
			x.end = r.Offset + 1
			if outcome == kgo.TryCommit {
				x.committed = append(x.committed, tieredRecord{offset: r.Offset, value: string(r.Value)})
			}
		}
	}
	x.awaitLocalStart(id, x.end-2*recordsEach)
	x.logf("node %d has uploaded; the log ends at %d", id, x.end)
}

func (x *tieredCluster) replicaDir(id int32) string {
	return filepath.Join(x.c.Node(id).DataDir(), tieredTopic+"-0")
}

func (x *tieredCluster) awaitLocalStart(id int32, least int64) {
	check(x.t, x.c.Await("the deletion of uploaded segments", func() error {
		start, err := kit.LocalStart(x.replicaDir(id))
		if err == nil && start < least {
			err = fmt.Errorf("the local log of node %d starts at %d, below %d", id, start, least)
		}
		return err
	}))
}

// rebuild removes a node's replica and adds it again, and reads from it. Its leader lacks most
// records on disk, so the replica starts from a remote segment.
func (x *tieredCluster) rebuild(id, leader int32) {
	third := 6 - id - leader
	x.assign(leader, third)
	check(x.t, x.c.Await("the removal of the replica", func() error {
		if _, err := kit.LocalStart(x.replicaDir(id)); err == nil {
			return errors.New("its directory exists")
		}
		return nil
	}))
	x.assign(leader, third, id)
	x.logf("node %d has rebuilt its replica", id)
	x.readFrom(id)
}

// readFrom checks that a node serves exactly the committed records, most of them from the store.
func (x *tieredCluster) readFrom(id int32) {
	x.lead(id)
	x.awaitLocalStart(id, x.end/4)
	cl := x.newClient(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tieredTopic: {0: kgo.NewOffset().At(0)}}))
	defer cl.Close()
	ctx := testwait.Context(x.t)
	for rest := x.committed; len(rest) > 0; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); errors.Is(err, kerr.OffsetOutOfRange) || ctx.Err() != nil {
			x.t.Fatalf("node %d at offset %d: %v", id, rest[0].offset, err)
		}
		for _, r := range fetches.Records() {
			if len(rest) == 0 || rest[0] != (tieredRecord{offset: r.Offset, value: string(r.Value)}) {
				x.t.Fatalf("node %d serves a wrong record at offset %d, with %d committed ones left", id, r.Offset, len(rest))
			}
			rest = rest[1:]
		}
	}
	x.logf("node %d has served %d committed records", id, len(x.committed))
}

package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Apache Kafka's RLMExpirationTask counts the uploaded local segments of a new leader twice.
func TestTrapFailoverBelowRetentionBytes(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic("retention.bytes=11000", "local.retention.bytes=8000")
	c.write(31)
	c.awaitUploads()
	c.kill(2)
	c.awaitLeader(3)
	c.write(3)
	c.awaitUploads()
	c.awaitAgreement()
	c.read(0)
	c.write(6)
	testwait.Until(t, "retention applies", func() bool { return c.listOffset(kafka.TimestampEarliest) == 3 })
	c.read(3)
}

// KAFKA-16890 and KAFKA-15168: replicas roll at different offsets. KAFKA-15351 and KAFKA-15352: the
// log start is lost in a failover.
func TestTrapOverlappingSegments(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic("local.retention.bytes=-2")
	c.write(1)
	c.down(3)
	c.write(9)
	c.awaitUploads()
	c.alter("internal.segment.bytes=1400")
	c.up(3)
	c.awaitISR(2)
	c.kill(2)
	c.awaitLeader(3)
	c.write(11)
	c.alter("local.retention.bytes=1400")
	c.awaitTiered(3)
	segments := c.awaitAgreement()
	if !slices.ContainsFunc(segments[1:], func(s remotelog.Segment) bool { return s.Broker == 3 && s.Start <= 8 }) {
		t.Fatalf("no segment overlaps: %+v", segments)
	}
	c.read(0)
	c.deleteRecords("t", 10)
	testwait.Until(t, "the old leader's segments are gone", func() bool { return c.awaitAgreement()[0].Broker == 3 })
	c.read(10)
	c.up(2)
	c.awaitISR(2)
	c.kill(3)
	c.awaitLeader(2)
	testwait.Until(t, "the log start is kept", func() bool { return c.listOffset(kafka.TimestampEarliest) == 10 })
	c.read(10)
}

// KAFKA-15241: after an unclean election the store has another history at the same offsets.
func TestTrapUncleanElection(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic("unclean.leader.election.enable=true")
	c.write(4)
	c.down(3)
	c.write(15)
	c.awaitTiered(2)
	c.kill(2)
	c.up(3)
	c.awaitLeader(3)
	c.values = c.values[:4]
	c.tag = "b"
	c.write(21)
	c.awaitTiered(3)
	c.read(0)
	c.up(2)
	c.awaitISR(2)
	c.down(3)
	c.awaitLeader(2)
	c.read(0)
}

// KAFKA-17062, KAFKA-17428 and KAFKA-16511: unfinished uploads and deletions leak.
func TestTrapKillBetweenSteps(t *testing.T) {
	for _, op := range []memstore.Op{memstore.Put, memstore.Delete} {
		for _, suffix := range []bucket.Suffix{bucket.LogSuffix, bucket.IndexesSuffix, bucket.ManifestSuffix} {
			t.Run(fmt.Sprint(op, suffix), func(t *testing.T) {
				c := tieredBrokers(t)
				c.createTopic()
				c.write(9)
				c.awaitUploads()
				hangs := c.hangAt(op, suffix, memstore.Fault{Applied: true})
				c.deleteRecords("t", 3)
				c.write(4)
				hangs()
				c.kill(2)
				c.awaitLeader(3)
				c.awaitTiered(3)
				if segments := c.awaitAgreement(); len(segments) != 3 || segments[0].Start != 3 {
					t.Errorf("the segments are %+v", segments)
				}
				c.read(3)
			})
		}
	}
}

// A rebuilt replica of Apache Kafka 4.4.0 forgets the producers, and serves aborted records as the
// leader. KAFKA-16780 and KAFKA-17801: an abort is indexed where its marker is.
func TestTrapWipedBrokerKnowsAnOpenTransaction(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic()
	c.write(1)
	producer, _ := c.nodes[4].client(append(quickRetries(), kgo.TransactionalID("x"), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	ctx := testwait.Context(t)
	noError(t, producer.BeginTransaction())
	noError(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: make([]byte, 241)}).FirstErr())
	c.values = append(c.values, "")
	c.write(12)
	noError(t, producer.EndTransaction(ctx, kgo.TryAbort))
	c.values = append(c.values, "")
	testwait.Until(t, "the marker is written", func() bool { return c.listOffset(kafka.TimestampLatest) == 15 })
	c.write(2)
	c.awaitTiered(2)
	if local := c.listOffset(kafka.TimestampEarliestLocal); local <= 1 || local > 14 {
		t.Fatalf("the local log starts at %d: the record must be remote, and the marker local", local)
	}
	c.wipe(3)
	c.awaitISR(1)
	c.up(3)
	c.awaitISR(2)
	c.kill(2)
	c.awaitLeader(3)
	c.read(0)
	c.write(12)
	c.awaitTiered(3)
	c.read(1)
}

// KAFKA-19523 and KAFKA-19599: a rebuild or a read comes before the metadata is loaded.
func TestTrapDelayedMetadataTopic(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic()
	c.write(16)
	c.awaitTiered(2, 3)
	c.down(4)
	c.wipe(3)
	c.down(2)
	c.up(2)
	c.awaitLeader(2)
	c.up(3)
	c.write(9)
	c.read(12)
	const rebuilds = "kafka_server_brokertopicmetrics_buildremotelogauxstate"
	testwait.Until(t, "a failed rebuild is counted", func() bool { return c.metric(3, rebuilds+"errors_total") > 0 })
	if code := c.nodes[2].fetchOnce("t", 0); code == kafka.ErrOffsetOutOfRange || c.listOffset(kafka.TimestampEarliest) != 0 {
		t.Fatalf("a remote read gets %v, and the log start is %d", code, c.listOffset(kafka.TimestampEarliest))
	}
	testwait.Equal(t, "the leader's unready partitions", 1, func() float64 { return c.metric(2, "barnabas_remote_catalog_unready_partitions") })
	if c.localSegments(2) != 5 {
		t.Fatalf("the leader must keep its segments, and has %d", c.localSegments(2))
	}
	c.up(4)
	c.awaitISR(2)
	testwait.Until(t, "a rebuild counts as successful", func() bool { return c.metric(3, rebuilds+"requests_total") > c.metric(3, rebuilds+"errors_total") })
	c.awaitTiered(2, 3)
	c.kill(2)
	c.awaitLeader(3)
	c.read(0)
}

func TestTrapTopicDeletedWhileItsBrokersAreDown(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic()
	c.write(10)
	c.awaitTiered(2, 3)
	c.down(4)
	c.down(2)
	c.deleteTopic("t")
	c.down(3)
	if len(c.objects()) != 9 {
		t.Fatalf("the objects are %q", c.objects())
	}
	c.up(4)
	testwait.Until(t, "the objects are gone", func() bool { return len(c.awaitAgreement()) == 0 })
}

// KAFKA-15388: a topic that was once compacted has gaps at the ends of its segments.
func TestTrapOnceCompactedTopic(t *testing.T) {
	c := tieredBrokers(t, "log.cleaner.backoff.ms=10")
	c.createTopic("remote.storage.enable=false", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
	c.sameKey = func(offset int) bool { return offset%3 == 2 && offset <= 20 }
	c.write(22)
	testwait.Until(t, "the log is compacted", func() bool { return c.nodes[2].broker.replicas.TopicStats()[0].Partitions[0].Bytes < 5200 })
	for offset := 2; offset < 20; offset += 3 {
		c.values[offset] = ""
	}
	c.alter("cleanup.policy=delete")
	c.alter("remote.storage.enable=true")
	c.write(6)
	c.awaitTiered(2)
	for _, from := range []int64{0, 2, 5, 17} {
		c.read(from)
	}
}

// KAFKA-16711: a move between log directories stops the uploads.
func TestTrapMoveDuringUploads(t *testing.T) {
	c := tieredBrokers(t)
	dirs := []string{c.dirs[2], t.TempDir()}
	c.wipe(2)
	replicas := c.up(2, "log.dirs="+strings.Join(dirs, ",")).broker.replicas
	c.createTopic()
	c.write(10)
	c.awaitTiered(2)
	target := 1 - replicas.DirOf(kafka.TopicPartition{Topic: "t"})
	uploading := make(chan struct{}, 1)
	moved := make(chan struct{})
	c.store.Inject(func(ctx context.Context, r memstore.Request) memstore.Fault {
		if r.Op == memstore.Put && strings.HasSuffix(r.Key, string(bucket.LogSuffix)) {
			chans.Wake(uploading)
			select {
			case <-moved:
			case <-ctx.Done():
			}
		}
		return memstore.Fault{Err: ctx.Err()}
	})
	c.write(9)
	testwait.Until(t, "an upload has begun", func() bool { return len(uploading) > 0 })
	c.admin(func(ctx context.Context, a *kadm.Client) error {
		_, err := a.AlterBrokerReplicaLogDirs(ctx, 2, kadm.AlterReplicaLogDirsReq{dirs[target]: {"t": {0: {}}}})
		return err
	})
	testwait.Until(t, "the replica has moved", func() bool { return replicas.DirOf(kafka.TopicPartition{Topic: "t"}) == target })
	close(moved)
	c.write(9)
	c.awaitTiered(2)
	c.awaitAgreement()
	c.read(0)
}

func TestTrapLeaderWithAWrongPrefix(t *testing.T) {
	c := tieredBrokers(t)
	c.down(2)
	c.up(2, "rsm.config.key.prefix=typo/")
	c.createTopic()
	c.write(16)
	c.awaitTiered(2)
	c.awaitLog(3, "the same rsm.config.key.prefix")
	if local := c.localSegments(3); local != 6 {
		t.Fatalf("the follower has kept %d segments", local)
	}
	c.down(2)
	c.awaitLeader(3)
	c.write(3)
	c.read(0)
	testwait.Until(t, "the upload is held back", func() bool { return c.metric(3, "kafka_server_brokertopicmetrics_remotecopyerrors_total") > 0 })
	for _, key := range c.objects() {
		name, misplaced := strings.CutPrefix(key, "typo/")
		if !misplaced {
			t.Fatalf("%s was uploaded to a store that lacks the earlier segments", key)
		}
		data, _ := c.store.Object(key)
		c.store.Set("p/"+name, data)
	}
	c.awaitTiered(3)
	c.read(0)
}

func TestTrapTruncatedMetadataTopic(t *testing.T) {
	c := tieredBrokers(t)
	c.createTopic()
	c.write(10)
	c.awaitTiered(2, 3)
	c.down(4)
	earlier := filepath.Join(t.TempDir(), "earlier")
	noError(t, os.CopyFS(earlier, os.DirFS(c.dirs[4])))
	c.up(4)
	c.write(9)
	c.awaitTiered(2, 3)
	objects := c.objects()
	c.down(4)
	c.dirs[4] = earlier
	c.up(4)
	c.awaitLog(2, "it was truncated after this broker had read it")
	c.read(0)
	c.deleteRecords("t", 6)
	c.write(9)
	testwait.Until(t, "the partition is reported", func() bool { return c.metric(2, failingMetric) == 1 && c.metric(3, failingMetric) == 1 })
	if local := c.localSegments(2); local != 5 || slices.ContainsFunc(objects, func(key string) bool { return !slices.Contains(c.objects(), key) }) {
		t.Errorf("%d local segments and the objects %q are left", local, c.objects())
	}
}

// The brokers are clients of the metadata topic, with the security of the inter-broker listener.
func TestTrapSecuredInterBrokerListener(t *testing.T) {
	if !*tieringTraps {
		t.Skip("needs -tiering")
	}
	t.Parallel()
	c := newTieredCluster(newPlan(t, 1, combined), []string{
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT", "inter.broker.listener.name=INTERNAL",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN",
		`listener.name.internal.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="b" password="s" user_b="s";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	})
	c.up(1, "listeners=PLAINTEXT://"+c.clients[1]+",CONTROLLER://"+c.controllers[1]+",INTERNAL://"+reservePort(t))
	c.createTopic()
	c.write(10)
	c.awaitLog(1, "the brokers' principal needs Read and Write")
	c.admin(func(ctx context.Context, a *kadm.Client) error {
		acls := kadm.NewACLs().Allow("User:b").AllowHosts().Topics(remotelog.MetadataTopic).ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := a.CreateACLs(ctx, acls.Operations(kadm.OpRead, kadm.OpWrite))
		return err
	})
	c.awaitTiered(1)
	c.read(0)
}

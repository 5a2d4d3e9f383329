package kafkatest

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/credentials/jaas"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// lastLeader is a cluster in which broker 1 leads the topic "t". The quorum outlasts all but
// the last of the topic's replicas. Broker 1 keeps its metadata
// apart from its log directory.
type lastLeader struct {
	*Cluster
	t      *testing.T
	client *kgo.Client
	logDir string // of broker 1
	values []string
}

func startLastLeader(t *testing.T, replicas []int32, options ...Option) *lastLeader {
	root := t.TempDir()
	l := &lastLeader{t: t, logDir: filepath.Join(root, "data")}
	l.Cluster = StartCluster(t, 2*len(replicas)-1, append([]Option{
		Dir(root), NodeConfig(1, "log.dirs", l.logDir), NodeConfig(1, "metadata.log.dir", filepath.Join(root, "metadata")),
		Config("broker.heartbeat.interval.ms", "200"), Config("replica.fetch.backoff.ms", "50"), Config("min.insync.replicas", "1"),
	}, options...)...)
	t.Cleanup(func() { crashAll(t, l.Cluster) })
	l.client = clusterClient(t, l.Cluster, kgo.DefaultProduceTopic("t"))
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}}
	resp, err := req.RequestWith(testwait.Context(t), l.client)
	if err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("creating the topic: %+v, %v", resp, err)
	}
	return l
}

func (l *lastLeader) produce(n int) {
	var records []*kgo.Record
	for range n {
		value := fmt.Sprint(len(l.values))
		l.values = append(l.values, value)
		records = append(records, kgo.StringRecord(value))
	}
	must(l.t, l.client.ProduceSync(testwait.Context(l.t), records...).FirstErr())
}

func (l *lastLeader) stop(ids ...int) {
	for _, id := range ids {
		must(l.t, l.Node(id).Stop())
	}
}

func (l *lastLeader) start(ids ...int) {
	for _, id := range ids {
		must(l.t, l.Node(id).Restart())
	}
}

func (l *lastLeader) disableELR() {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "eligible.leader.replicas.version", UpgradeType: 2}}
	resp, err := req.RequestWith(testwait.Context(l.t), l.client)
	if err != nil || resp.ErrorCode != 0 {
		l.t.Fatalf("disabling eligible leader replicas: %+v, %v", resp, err)
	}
}

// awaitInSync waits until so many replicas are in sync.
func (l *lastLeader) awaitInSync(n int) {
	awaitPartition(l.t, l.client, "t", "a full ISR", func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader > 0 && len(p.ISR) == n })
}

// expectWhole checks that each replica ends where the acknowledged records do, and reads them.
func (l *lastLeader) expectWhole(replicas int) {
	l.awaitInSync(replicas)
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -2
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	for id := 1; id <= replicas; id++ {
		resp, err := req.RequestWith(testwait.Context(l.t), newClient(l.t, l.Node(id)).SeedBrokers()[0])
		must(l.t, err)
		if p := resp.Topics[0].Partitions[0]; p.Offset != int64(len(l.values)) {
			l.t.Fatalf("broker %d has %d of %d records (%v)", id, p.Offset, len(l.values), kafka.ErrorCode(p.ErrorCode))
		}
	}
	expectCommitted(l.t, l.Cluster, []string{"t"}, l.values)
}

// expectOffline checks a partition whose only live replica is broker 1. The controller decides on it
// when it unfences that broker.
func (l *lastLeader) expectOffline() {
	if p := nodeOf(l.Node(1).running).Image().Topics.ByName("t").Partition(0); p.Leader != kafka.NoBroker {
		l.t.Fatalf("broker %d leads although other replicas are down", p.Leader)
	}
}

// awaitOperator waits until all replicas are online, and checks that the partition has neither a
// leader nor a candidate.
func (l *lastLeader) awaitOperator(replicas int) {
	var p *image.Partition
	testwait.Until(l.t, "all replicas are online", func() bool {
		img := nodeOf(l.newest()).Image()
		p = img.Topics.ByName("t").Partition(0)
		for id := kafka.BrokerID(1); int(id) <= replicas; id++ {
			directory, _ := p.Directory(id)
			if b := img.Cluster.Broker(id); !b.Active() || !b.HasDirectory(directory) {
				return false
			}
		}
		return true
	})
	if p.Leader != kafka.NoBroker || len(p.LastKnownELR()) > 0 {
		l.t.Fatalf("the leader is %d and the last known one %v", p.Leader, p.LastKnownELR())
	}
}

func (l *lastLeader) electUncleanly() {
	results, err := kadm.NewClient(l.client).ElectLeaders(testwait.Context(l.t), kadm.ElectLiveReplica, kadm.TopicsSet{"t": {0: {}}})
	must(l.t, err)
	must(l.t, results["t"][0].Err)
}

// format is storage format --ignore-formatted.
func (l *lastLeader) format(id int, metadataDir string, logDirs ...string) {
	_, err := metalog.Format(metalog.FormatOptions{
		FS: vfs.NewOS(nil), ClusterID: l.identity.ID, IgnoreFormatted: true, NodeID: kafka.BrokerID(id), LogDirs: logDirs, MetadataDir: metadataDir,
		Levels: metalog.ServedLevels(kafka.LatestMetadataVersion), Now: time.Now, Random: rand.Reader,
	})
	must(l.t, err)
}

func TestLastLeaderWithoutItsReplicaErasesNoOther(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		replicas []int32
		withELR  bool
	}{
		{"three replicas", []int32{1, 2, 3}, true},
		{"two replicas and no eligible leader replicas", []int32{1, 2}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := startLastLeader(t, c.replicas)
			if !c.withELR {
				l.disableELR()
			}
			l.produce(1000)
			for _, id := range slices.Backward(c.replicas) {
				l.stop(int(id))
			}
			must(t, os.RemoveAll(filepath.Join(l.logDir, "t-0")))
			l.start(1)
			l.expectOffline()
			for _, id := range c.replicas[1:] {
				l.start(int(id))
			}
			l.expectWhole(len(c.replicas))
		})
	}
}

func TestLastLeaderFromAnOldBackupErasesNoOther(t *testing.T) {
	t.Parallel()
	l := startLastLeader(t, []int32{1, 2})
	l.disableELR()
	l.produce(100)
	l.stop(1)
	backup := t.TempDir()
	must(t, os.CopyFS(backup, os.DirFS(l.logDir)))
	l.start(1)
	l.awaitInSync(2)
	l.produce(900)
	l.stop(2, 1)
	must(t, os.RemoveAll(l.logDir))
	must(t, os.CopyFS(l.logDir, os.DirFS(backup)))
	l.start(2, 1)
	l.expectWhole(2)
}

// The steps are those of docs/operate/disks.md.
func TestReplacingAFailedDiskErasesNoOtherReplica(t *testing.T) {
	t.Parallel()
	disks := []string{filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")}
	l := startLastLeader(t, []int32{1, 2}, NodeConfig(1, "log.dirs", strings.Join(disks, ",")))
	l.produce(1000)
	l.stop(2)
	disk := disks[0]
	if _, err := os.Stat(filepath.Join(disk, "t-0")); err != nil {
		disk = disks[1]
	}
	must(t, os.Rename(disk, disk+".failed"))
	must(t, os.WriteFile(disk, nil, 0o600))
	// Creating a replica in each directory makes the broker notice.
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "other", NumPartitions: -1, ReplicationFactor: -1}}
	for i := range int32(4) {
		req.Topics[0].ReplicaAssignment = append(req.Topics[0].ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i, Replicas: []int32{1}})
	}
	_, err := req.RequestWith(testwait.Context(t), l.client)
	must(t, err)
	testwait.Until(t, "the partition has no leader", func() bool { return l.Leader("t", 0) <= 0 })
	l.start(2)
	l.stop(1)

	must(t, os.Remove(disk))
	l.format(1, filepath.Join(filepath.Dir(l.logDir), "metadata"), disks...)
	l.start(1)
	l.expectWhole(2)
}

// Both in-sync brokers start on empty mount points. Electing the stale third would erase them once
// their volumes are back.
func TestUnmountedVolumesAreNotTakenForLost(t *testing.T) {
	t.Parallel()
	disks := map[int]string{1: filepath.Join(t.TempDir(), "data"), 2: filepath.Join(t.TempDir(), "data")}
	metadata := map[int]string{1: t.TempDir(), 2: t.TempDir()}
	options := []Option{Config("min.insync.replicas", "2")}
	for id, disk := range disks {
		options = append(options, NodeConfig(id, "log.dirs", disk), NodeConfig(id, "metadata.log.dir", metadata[id]))
	}
	l := startLastLeader(t, []int32{1, 2, 3}, options...)
	l.produce(100)
	l.stop(3)
	l.produce(900)
	l.stop(2, 1)
	for id, disk := range disks {
		must(t, os.Rename(disk, disk+".unmounted"))
		l.format(id, metadata[id], disk)
	}
	l.start(3, 2, 1)
	l.awaitOperator(3)

	for id, disk := range disks {
		l.stop(id)
		must(t, os.RemoveAll(disk))
		must(t, os.Rename(disk+".unmounted", disk))
		l.start(id)
	}
	l.awaitOperator(3)
	l.electUncleanly()
	l.expectWhole(3)
}

// An unclean election takes the first live replica, which here is empty.
func TestUncleanElectionChoosesTheBestLiveLog(t *testing.T) {
	t.Parallel()
	l := startLastLeader(t, []int32{1, 2, 3})
	l.produce(1000)
	l.stop(3, 2, 1)
	must(t, os.RemoveAll(filepath.Join(l.logDir, "t-0")))
	l.start(2, 1)
	l.expectOffline()
	l.electUncleanly()
	l.expectWhole(2)
}

func TestComparingLogsNeedsNoPermissionForTheTopic(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	c := StartCluster(t, 3, Dir(root), Topic("t", 1, "min.insync.replicas=1"), Config("broker.heartbeat.interval.ms", "200"),
		Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		Config("sasl.enabled.mechanisms", "PLAIN"), Config("sasl.mechanism.inter.broker.protocol", "PLAIN"),
		Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+" required username=broker password=p user_broker=p user_admin=p;"),
		Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		Config("super.users", "User:ANONYMOUS;User:admin"), Config("allow.everyone.if.no.acl.found", "true"))
	defer crashAll(t, c)
	cl := clusterClient(t, c, kgo.SASL(plain.Auth{User: "admin", Pass: "p"}.AsMechanism()), kgo.DefaultProduceTopic("t"))
	_, err := kadm.NewClient(cl).CreateACLs(testwait.Context(t), kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:other").Operations(kadm.OpRead))
	must(t, err)
	must(t, cl.ProduceSync(testwait.Context(t), kgo.StringRecord("before")).FirstErr())
	crashAll(t, c)
	for id := 1; id <= 3; id++ {
		must(t, c.Node(id).Restart())
	}
	after := kgo.StringRecord("after")
	must(t, cl.ProduceSync(testwait.Context(t), after).FirstErr())
	if after.Offset != 1 {
		t.Errorf("the second record has the offset %d", after.Offset)
	}
}

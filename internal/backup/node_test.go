package backup

import (
	"errors"
	"regexp"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestMain(m *testing.M) {
	testrun.Tune()
	m.Run()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, node *kafkatest.Node) *inspect.Cluster {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": node.Addr()}
	admin := must(client.NewAdmin(properties, client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })))
	t.Cleanup(func() { check(t, admin.Close()) })
	return inspect.NewCluster(admin, conn, properties)
}

func openRunner(t *testing.T, cluster *inspect.Cluster, dir string, scope Scope) *Runner {
	r := New(Options{Cluster: cluster, Bucket: bucket.New(objectstore.Files(dir), bucket.Layout{}), Scope: scope})
	t.Cleanup(r.Close)
	return r
}

func openProducer(t *testing.T, cluster *inspect.Cluster, properties client.Properties) *client.Producer {
	p := must(cluster.NewProducer(properties))
	t.Cleanup(func() { _ = p.CloseContext(t.Context()) })
	return p
}

func send(t *testing.T, p *client.Producer, topic, key string, size int) {
	must(p.SendSync(t.Context(), client.ProducerRecord{Topic: topic, Partition: new(int32), Key: []byte(key), Value: make([]byte, size)}))
}

// keysOf returns the keys that a point restores in partition 0 of a topic.
func keysOf(t *testing.T, r *Runner, point state.Point, topic string) (keys []string) {
	id, _, _ := point.TopicNamed(topic)
	var it record.Iterator
	defer it.Close()
	for all, err := range must(journal.Open(t.Context(), r.location)).Read(t.Context(), point, map[state.PartitionID]kafka.Offset{{Topic: id}: 0}) {
		for _, records := range must(all, err) {
			for rest := records.Batches; len(rest) > 0; rest = rest[must(record.ParseHeader(rest)).Size:] {
				for it.Reset(rest[:must(record.ParseHeader(rest)).Size]); it.Next(); {
					keys = append(keys, string(it.Record().Key))
				}
			}
		}
	}
	return keys
}

func TestANodeWithoutTieredStorageIsBackedUp(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster := connect(t, testnode.Start(t, kafkatest.Topic("in", 1), kafkatest.Topic("out", 1, "max.message.bytes=99999")))
	check(t, cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.BrokerConfigs(""): {client.Set("message.max.bytes", "2000000"), client.Set("plugin.password", password)}}))
	defaults := client.BrokerConfigs("")
	testwait.Until(t, "the defaults", func() bool { return len(must(cluster.Admin.DescribeConfigs(ctx, defaults))[defaults]) >= 2 })
	r := openRunner(t, cluster, t.TempDir(), Scope{Include: regexp.MustCompile("")})
	p := openProducer(t, cluster, client.Properties{"transactional.id": "app", "compression.type": "zstd"})
	check(t, p.InitTransactions(ctx))
	begin := func(key string, offset int64) {
		check(t, p.BeginTransaction())
		send(t, p, "out", key, 1)
		check(t, p.SendOffsetsToTransaction(ctx, client.Offsets{{Topic: "in"}: client.At(offset)}, client.GroupMetadata{GroupID: "app", GenerationID: -1}))
	}
	want := func(offset kafka.Offset, keys ...string) state.Point {
		t.Helper()
		point := must(r.Once(ctx)).Point
		in, _, _ := point.TopicNamed("in")
		got := keysOf(t, r, point, "out")
		if position := point.Positions[state.PositionKey{Group: "app", Topic: in}]; position.Offset != offset || !slices.Equal(got, keys) || len(point.Lacks) > 0 {
			t.Fatalf("the point has %q and the offset %d, and lacks %q", got, position.Offset, point.Lacks)
		}
		return point
	}
	want(0)
	begin("first", 1)
	check(t, p.CommitTransaction(ctx))
	begin("aborted", 2)
	want(1, "first")
	check(t, p.AbortTransaction(ctx))
	begin("second", 3)
	want(1, "first")
	check(t, p.CommitTransaction(ctx))
	r.Close()
	point := want(3, "first", "second")

	_, out, _ := point.TopicNamed("out")
	if c := point.Cluster; c.MayRepeat || c.Defaults["message.max.bytes"] != "2000000" || !slices.Equal(c.Withheld, []string{"plugin.password"}) || out.Configs["max.message.bytes"] != "99999" {
		t.Errorf("the point has %+v and %+v", c, out)
	}
	if must(r.Once(ctx)).Written {
		t.Error("an idle node got a new point")
	}
}

func TestClusterBackupNeedsOnlyItsDocumentedPermissions(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	dir := t.TempDir()
	cluster := connect(t, testnode.Start(t, kafkatest.Tiered(dir),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), kafkatest.Config("allow.everyone.if.no.acl.found", "true"),
		kafkatest.Topic("tiered", 1, "remote.storage.enable=true", "internal.segment.bytes=5000"), kafkatest.Topic("table", 1, "cleanup.policy=compact"), kafkatest.Topic("plain", 1)))
	p := openProducer(t, cluster, nil)
	for _, topic := range []string{"tiered", "tiered", "tiered", "table", "plain"} {
		send(t, p, topic, "k", 2000)
	}
	check(t, cluster.Admin.AlterConsumerGroupOffsets(ctx, "g", client.Offsets{{Topic: "tiered"}: client.At(1)}))
	tiered := must(cluster.Topic(ctx, "tiered"))
	var catalog inspect.Catalog
	var segments []remotelog.Segment
	testwait.Until(t, "the upload", func() bool {
		check(t, catalog.CatchUp(ctx, cluster))
		segments = catalog.All(tiered.Partition(0))
		return len(segments) == 1 && catalog.Finished(segments[0])
	})
	var acls []client.ACL
	allow := func(kind, name string, operations ...string) {
		for _, operation := range operations {
			acls = append(acls, client.ACL{ResourceType: kind, ResourceName: name, PatternType: "LITERAL", Principal: "User:ANONYMOUS", Host: "*", Operation: operation, Permission: "ALLOW"})
		}
	}
	allow("CLUSTER", "kafka-cluster", "DESCRIBE", "DESCRIBE_CONFIGS")
	allow("TOPIC", "*", "DESCRIBE", "DESCRIBE_CONFIGS")
	allow("GROUP", "*", "DESCRIBE", "DESCRIBE_CONFIGS")
	allow("TOPIC", "table", "READ")
	allow("TOPIC", kafka.RemoteLogMetadataTopic, "READ")
	check(t, cluster.Admin.CreateACLs(ctx, acls...))
	testwait.Until(t, "the ACLs", func() bool { return len(must(cluster.Admin.DescribeACLs(ctx, client.ACLFilter{}))) == len(acls) })

	r := openRunner(t, cluster, dir, Scope{})
	result := must(r.Once(ctx))
	point := result.Point
	id := state.PartitionID{Topic: state.ID(tiered.ID)}
	if len(point.Lacks) > 0 || len(point.Access.ACLs) != len(acls) || !point.Cluster.MayRepeat || point.Positions[state.PositionKey{Group: "g", Topic: id.Topic}].Offset != 1 {
		t.Errorf("the point is %+v and %+v", point.Header, point.State)
	}
	if !slices.Equal(point.Segments[id], []state.ID{state.ID(segments[0].ID)}) || !slices.Equal(keysOf(t, r, point, "table"), []string{"k"}) {
		t.Errorf("the point names the segments %v", point.Segments)
	}
	unprotected := r.Status().Unprotected
	for _, name := range []string{"tiered", "plain"} {
		if e := unprotected[name]; e.Offsets != 1 || e.Oldest.IsZero() || len(unprotected) != 2 {
			t.Errorf("unprotected: %v", unprotected)
		}
	}
	if _, err := openRunner(t, cluster, t.TempDir(), Scope{}).Once(ctx); !errors.Is(err, inspect.ErrWrongStore) {
		t.Errorf("another store: %v", err)
	}
}

package backup

import (
	"regexp"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientopt"
	"barnabas/internal/config"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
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

func connect(t *testing.T, node interface{ Addr() string }) *inspect.Cluster {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": node.Addr()}
	admin := must(client.NewAdmin(properties, client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })))
	t.Cleanup(func() { check(t, admin.Close()) })
	return inspect.NewCluster(admin, conn, properties)
}

func openRunner(t *testing.T, cluster *inspect.Cluster, dir string) *Runner {
	r := New(Options{Cluster: cluster, Bucket: bucket.New(objectstore.Files(dir), bucket.Layout{}), Scope: Scope{Include: regexp.MustCompile("")}})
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

// A restored mark would make the commands refuse to change a user that nothing manages.
func TestTheMarksOfTheChartsUsersAreNotSaved(t *testing.T) {
	t.Parallel()
	cluster := connect(t, testnode.Start(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS")))
	mark := adminops.UserMark("app", "kafka/users")
	other := mark
	other.Principal = "User:ann"
	check(t, cluster.Admin.CreateACLs(t.Context(), mark, other))
	var s settings
	(&admin{Cluster: cluster}).readACLs(t.Context(), &s)
	if !slices.Equal(s.access.ACLs, []state.ACL{state.ACL(other)}) {
		t.Errorf("the ACLs are %+v", s.access.ACLs)
	}
}

func TestANodeWithoutTieredStorageIsBackedUp(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster := connect(t, testnode.Start(t, kafkatest.Topic("in", 1), kafkatest.Topic("out", 1, "max.message.bytes=99999")))
	check(t, cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.BrokerConfigs(""): {client.Set("message.max.bytes", "2000000"), client.Set("plugin.password", password)}}))
	defaults := client.BrokerConfigs("")
	testwait.Until(t, "the defaults", func() bool { return len(must(cluster.Admin.DescribeConfigs(ctx, defaults))[defaults]) >= 2 })
	r := openRunner(t, cluster, t.TempDir())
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

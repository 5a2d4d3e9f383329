package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestALostClusterComesBack(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	old := startSite(t, append(withACLs(), kafkatest.Config("log.retention.ms", "-1"))...)
	old.createTiered("orders", 2)
	old.create("_schemas", 1, "cleanup.policy=compact", "message.timestamp.type=LogAppendTime")
	old.create("clicks", 3, "retention.ms=1234567")
	plain := old.producer(nil)
	txn := old.producer(client.Properties{"transactional.id": "x"})
	check(t, txn.InitTransactions(ctx))
	transact := func(topic string, end func(context.Context) error, keys ...string) {
		check(t, txn.BeginTransaction())
		old.send(txn, topic, keys...)
		check(t, end(ctx))
		// The marker is written after the response.
		testwait.Until(t, "the marker", func() bool {
			return !slices.ContainsFunc(must(old.Admin.DescribeProducers(ctx, client.TopicPartition{Topic: topic})), func(p client.ProducerState) bool { return p.TransactionStart >= 0 })
		})
	}
	old.send(plain, "orders", "deleted", "first")
	transact("orders", txn.AbortTransaction, "padA", "padB", "padC") // offsets 2 to 5
	transact("orders", txn.CommitTransaction, "kept")                // 6 and 7
	transact("orders", txn.AbortTransaction, "padD", "padE")         // 8; 9 and the marker stay local
	old.awaitUpload("orders", 9)
	must(old.Admin.DeleteRecords(ctx, map[client.TopicPartition]int64{{Topic: "orders"}: 1}))
	transact("_schemas", txn.AbortTransaction, "aborted")
	old.send(plain, "_schemas", "s1", "s2")
	must(plain.SendSync(ctx, client.ProducerRecord{Topic: "_schemas", Key: []byte("gone"), Headers: []client.Header{{Key: "h", Value: []byte("w")}}}))
	old.send(plain, "clicks", "c")
	schemas := old.records("_schemas")
	old.commit("behind", "orders", 6)
	old.commit("ahead", "orders", 11)
	old.commit("behind", "_schemas", 3)
	old.commit("behind", "clicks", 1)
	acl := topicACL("DENY", "eve", "PREFIXED", "ord")
	old.createACLs(acl)
	check(t, old.Admin.AlterClientQuotas(ctx, client.QuotaChange{Entity: client.QuotaEntity{"user": nil}, Ops: []client.QuotaOp{{Key: "request_percentage", Value: new(900.0)}}}))
	check(t, old.Admin.AlterConfigs(ctx, client.ConfigChanges{client.GroupConfigs("idle"): {client.Set("consumer.session.timeout.ms", "50000")}}))
	check(t, old.Admin.AlterUserSCRAMCredentials(ctx, client.SetSCRAMPassword("alice", client.SCRAMCredential{Mechanism: "SCRAM-SHA-256", Iterations: 4096}, "secret")))
	testwait.Until(t, "the user", func() bool { return len(must(old.Admin.DescribeUserSCRAMCredentials(ctx))) == 1 })
	old.addTieredPoint()
	old.wantUnchanged()

	s := startSite(t, withACLs()...)
	command := "restore --from " + old.config
	s.run(command, 2, "Nothing was changed", "SCRAM users again", "alice", "clicks is restored empty", "open at offset 9 (1) are aborted")
	if _, err := s.Topic(ctx, "orders"); !errors.Is(err, client.ErrUnknownTopic) {
		t.Fatalf("after the plan alone: %v", err)
	}
	s.run(command+" --execute", 2, "Restored 3 topics")
	s.wantRecords("orders", "1:first 6:kept")
	s.wantRecords("_schemas", "2:s1 3:s2 4:gone")
	for i, r := range s.records("_schemas") {
		if want := schemas[i]; !r.Timestamp.Equal(want.Timestamp) || (r.Value == nil) != (want.Value == nil) || fmt.Sprint(r.Headers) != fmt.Sprint(want.Headers) {
			t.Errorf("record %d is %+v, want %+v", i, r, want)
		}
	}
	s.wantOffset("behind", "orders", 6)
	s.wantOffset("ahead", "orders", 11)
	s.wantOffset("behind", "_schemas", 3)
	s.wantOffset("behind", "clicks", 1)
	if got := fmt.Sprint(s.configOf("_schemas"), s.configOf("clicks")); got != "map[cleanup.policy:compact message.timestamp.type:LogAppendTime retention.ms:-1] map[retention.ms:1234567]" {
		t.Errorf("configurations: %s", got)
	}
	if got := must(s.Admin.DescribeACLs(ctx, client.ACLFilter{})); !slices.Equal(got, []client.ACL{acl}) {
		t.Errorf("ACLs: %v", got)
	}
	quotas := must(s.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{}))
	group := must(s.Configs(ctx, client.GroupConfigs, []string{"idle"}))["idle"]
	if len(quotas) != 1 || quotas[0].Values["request_percentage"] != 900 || group.Own["consumer.session.timeout.ms"] != "50000" {
		t.Errorf("quotas %v, group %v", quotas, group.Own)
	}

	// The new cluster hands out the same producer ids, and a group continues into the new records.
	txn = s.producer(client.Properties{"transactional.id": "x"})
	check(t, txn.InitTransactions(ctx))
	check(t, txn.InTransaction(ctx, func() error { s.send(txn, "orders", "new"); return nil }))
	consumer := must(client.NewConsumer(client.Properties{"bootstrap.servers": s.node.Addr(), "group.id": "behind", "isolation.level": "read_committed", "fetch.max.wait.ms": "20"}))
	check(t, consumer.Subscribe([]string{"orders"}, client.RebalanceListener{}))
	var keys []string
	polling := testwait.Context(t)
	for !slices.Contains(keys, "new") {
		for r := range must(consumer.Poll(polling)).All() {
			keys = append(keys, string(r.Key))
		}
	}
	check(t, errors.Join(consumer.CommitSync(ctx, nil), consumer.Close()))
	if !slices.Equal(keys, []string{"kept", "new"}) {
		t.Errorf("the group read %s", keys)
	}
	s.run(command+" --execute", 2, "restored already")
	s.wantRecords("orders", "1:first 6:kept 1000000011:new")
	s.run("verify-remote --read-data", 0, "agree")
}

func TestARestoredTopicIsReplicatedAndRestoredAgain(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	old.commit("g", "logs", 3)
	old.addTieredPoint()
	// As after an unclean election whose leader has uploaded nothing: the second segment is half foreign.
	old.amendPoint(func(point *state.Point) {
		id, _, _ := point.TopicNamed("logs")
		point.Partitions[state.PartitionID{Topic: id}] = state.Partition{End: 3, Wanted: 5, Epochs: []state.Epoch{{}, {Epoch: 1, Start: 3}}}
	})
	old.wantUnchanged()

	dir := t.TempDir()
	cluster := testnode.StartCluster(t, 3, kafkatest.Tiered(dir))
	s := connect(t, cluster.Node(1), dir)
	command := "restore --execute --replication-factor 3 --from " + old.config
	s.run(command, 1, "two histories: from offset 3 on")
	s.run(command+" --history backup", 2, "follows the backup's history", "lacks the last 2 offsets")
	s.send(s.producer(nil), "logs", "padA", "padB", "padC")
	s.awaitUpload("logs", 1_000_000_008)
	testwait.Until(t, "all replicas", func() bool {
		return len(must(s.Admin.DescribeTopics(t.Context(), "logs"))["logs"].Partitions[0].InSync) == 3
	})
	leader := cluster.Leader("logs", 0)
	check(t, cluster.Node(leader).Stop())
	s = connect(t, cluster.Node(leader%3+1), dir)
	s.wantRecords("logs", "0:pad0 1:pad1 2:pad2 1000000006:padA 1000000007:padB 1000000008:padC")
	s.addTieredPoint()

	third := startSite(t)
	third.run("restore --execute --replication-factor 3 --from "+s.config, 1, "has 3 replicas")
	third.run("restore --execute --from "+s.config, 2, "gets fewer than its 3 replicas")
	third.wantRecords("logs", "0:pad0 1:pad1 2:pad2 1000000006:padA 1000000007:padB")
	third.wantOffset("g", "logs", 6)
	if epoch := must(third.Topic(t.Context(), "logs")).LeaderEpoch; epoch != 2_000_000 {
		t.Errorf("the leader epoch is %d", epoch)
	}
}

// interrupter ends a restore at its n-th step. A step is a report of progress, or the moment before or
// after a write to the store.
type interrupter struct {
	objectstore.Archive
	remaining atomic.Int32
	cancel    func()
}

func (i *interrupter) step() {
	if i.remaining.Add(-1) == 0 {
		i.cancel()
	}
}

func (i *interrupter) around(ctx context.Context, write func() error) error {
	i.step()
	defer i.step()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return write()
}

func (i *interrupter) Put(ctx context.Context, key string, body objectstore.Body, o objectstore.PutOptions) error {
	return i.around(ctx, func() error { return i.Archive.Put(ctx, key, body, o) })
}

func (i *interrupter) PutFrom(ctx context.Context, key string, content io.ReaderAt, size int64) error {
	return i.around(ctx, func() error { return i.Archive.PutFrom(ctx, key, content, size) })
}

func (i *interrupter) Copy(ctx context.Context, key string, from objectstore.Source) error {
	return i.around(ctx, func() error { return i.Archive.Copy(ctx, key, from) })
}

// restoreUntil restores one topic, and reports whether it was interrupted at the step.
func (s *site) restoreUntil(step int, old *site, topic, as string, atProgress func(string)) bool {
	return s.interruptRestore(step, restore.Options{Source: old.bucket(), Topics: []string{topic}, As: as}, atProgress)
}

func (s *site) interruptRestore(step int, o restore.Options, atProgress func(string)) bool {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	target := &interrupter{Archive: objectstore.Files(s.dir), cancel: cancel}
	o.Cluster = s.Cluster
	o.Target = bucket.New(target, bucket.Layout{})
	o.Parallelism = 1
	o.Progress = func(format string, _ ...any) {
		if atProgress != nil {
			atProgress(format)
		}
		target.step()
	}
	plan := must(restore.NewPlan(ctx, o))
	target.remaining.Store(int32(step))
	if _, err := plan.Execute(ctx); ctx.Err() == nil {
		check(s.t, err)
	}
	return ctx.Err() != nil
}

// interruptBeforeRecords ends a restore that has created its topics, before it writes their records.
func (s *site) interruptBeforeRecords(o restore.Options) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	o.Cluster = s.Cluster
	o.Target = s.bucket()
	o.Progress = func(format string, _ ...any) {
		if strings.HasPrefix(format, "importing the records") || strings.HasPrefix(format, "producing the records") {
			cancel()
		}
	}
	if _, err := must(restore.NewPlan(ctx, o)).Execute(ctx); err == nil || ctx.Err() == nil {
		s.t.Fatalf("the restore was not interrupted before its records: %v", err)
	}
}

func TestARestoreContinuesAfterEachStep(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.createTiered("tiered", 1)
	old.create("table", 1, "cleanup.policy=compact")
	p := old.producer(nil)
	old.send(p, "tiered", "pad0", "pad1", "pad2")
	old.send(p, "table", "a", "b", "c")
	old.awaitUpload("tiered", 2)
	old.commit("g", "tiered", 1)
	old.commit("g", "table", 1)
	old.addTieredPoint()
	old.wantUnchanged()
	s := startSite(t)
	for topic, want := range map[string]string{"tiered": "0:pad0 1:pad1", "table": "0:a 1:b 2:c"} {
		step := 0
		for interrupted := true; interrupted; {
			step++
			name := fmt.Sprint(topic, step)
			interrupted = s.restoreUntil(step, old, topic, name, nil)
			s.restoreUntil(0, old, topic, name, nil)
			s.wantRecords(name, want)
			s.wantOffset("g", name, 1)
			if _, left := s.configOf(name)[kafka.RestoreInProgressKey]; left {
				t.Errorf("%s keeps the configuration of its loading", name)
			}
		}
		if step < 8 {
			t.Errorf("%s took only %d steps", topic, step)
		}
	}
	s.run("verify-remote", 0, "agree")

	// A topic that was deleted before its restore ended must not get the same id again.
	for step := 1; ; step++ {
		s.restoreUntil(step, old, "tiered", "again", nil)
		if first, err := s.Topic(t.Context(), "again"); err == nil {
			check(t, s.Admin.DeleteTopics(t.Context(), "again"))
			s.restoreUntil(0, old, "tiered", "again", nil)
			if must(s.Topic(t.Context(), "again")).ID == first.ID {
				t.Error("the id of a deleted topic is used again")
			}
			break
		}
	}
	s.wantRecords("again", "0:pad0 1:pad1")

	// A group that has begun to read keeps its offset.
	s.restoreUntil(0, old, "table", "read", func(format string) {
		if strings.HasPrefix(format, "committing") {
			s.commit("g", "read", 3)
		}
	})
	s.wantOffset("g", "read", 3)

	// Records of another client must not pass for those of an earlier run.
	produced := restore.Options{Source: old.bucket(), Topics: []string{"table"}, As: "shared", NewOffsets: true}
	s.interruptBeforeRecords(produced)
	s.wantRecords("shared", "")
	s.send(s.producer(nil), "shared", "foreign")
	s.run("restore --execute --new-offsets --topic table --as shared --from "+old.config, 1, "another client has written")
}

func TestARenamedTopicKeepsItsACLs(t *testing.T) {
	t.Parallel()
	old := startSite(t, withACLs()...)
	old.createACLs(topicACL("DENY", "eve", "PREFIXED", "pay"), topicACL("ALLOW", "*", "LITERAL", "*"), topicACL("ALLOW", "bob", "LITERAL", "payments"), topicACL("ALLOW", "carl", "LITERAL", "other"))
	old.create("payments", 1, "cleanup.policy=compact")
	old.send(old.producer(nil), "payments", "a")
	old.addTieredPoint()
	command := "restore --execute --topic payments --as drill --from " + old.config

	open := startSite(t)
	open.run(command, 1, "the target has no authorizer", "nothing was changed")
	open.run(command+" --skip-acls", 0, "No ACL is restored")

	s := startSite(t, withACLs()...)
	s.createACLs(topicACL("ALLOW", "dave", "PREFIXED", "dr"))
	s.run(strings.Replace(command, "--execute", "", 1), 0, "An ACL of the target that the backup does not have applies to topic drill", "User:dave")
	want := []client.ACL{topicACL("DENY", "eve", "LITERAL", "drill"), topicACL("ALLOW", "*", "LITERAL", "drill"), topicACL("ALLOW", "bob", "LITERAL", "drill"), topicACL("ALLOW", "dave", "PREFIXED", "dr")}
	checked := false
	s.restoreUntil(0, old, "payments", "drill", func(format string) {
		if format != "creating %s" {
			return
		}
		checked = true
		// This runs on a goroutine of the restore, which would hang if t.Fatal ended it.
		err := testwait.Poll(t.Context(), func() error {
			got := must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))
			if len(got) != len(want) || slices.ContainsFunc(want, func(acl client.ACL) bool { return !slices.Contains(got, acl) }) {
				return fmt.Errorf("before the topic exists, the ACLs are %v", got)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	})
	if !checked {
		t.Error("the topic was not created")
	}
}

func TestARestoreRefusesWhatWouldGoWrong(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	segments := old.fill("logs")
	old.create("table", 1, "cleanup.policy=compact")
	old.create("reborn", 1)
	old.send(old.producer(nil), "table", "a")
	old.send(old.producer(nil), "reborn", "a")
	old.addTieredPoint()
	check(t, old.Admin.DeleteTopics(t.Context(), "reborn"))
	old.fill("reborn")
	old.fill("newer")
	from := "restore --execute --from " + old.config
	old.run(from, 1, "the same store and prefix")
	alias := filepath.Join(t.TempDir(), "alias")
	check(t, os.Symlink(old.dir, alias))
	old.run("restore --execute --topic logs --as copy --from "+storeConfig(t, alias), 1, "the same store and prefix")
	check(t, old.node.Stop())

	connect(t, testnode.Start(t), t.TempDir()).run(from+" --topic logs", 1, "lack remote.log.storage.system.enable=true")
	s := startSite(t)
	s.run("restore --from "+storeConfig(t, t.TempDir()), 1, "no backup and no segment")
	s.run(from+" --topic absent", 1, "Topic absent is not in the backup")
	s.run(from+" --topic logs --replication-factor 3", 1, "live brokers in the target (1)")
	s.run(from+" --topic logs --config no.such.key=1", 1, "The target refuses topic logs")
	s.run("restore --topic logs --config retention.ms=1 --from "+old.config, 2, "3 of 3 segments are older than retention.ms")
	s.create("logs", 1)
	s.run(from, 1, "Topic logs exists in the target", "reborn was deleted and created again after the backup")
	s.run(from+" --exclude absent,logs --history newest", 0, "newer is not in the backup, and is restored from its manifests")
	s.wantRecords("newer", filled)
	s.wantRecords("reborn", filled)
	s.wantRecords("logs", "")
	s.run(from+" --topic reborn --as first --history backup", 2, "restored empty")

	check(t, os.Truncate(old.path(segments[1], bucket.LogSuffix), 100))
	s.run(from+" --topic logs --as gaps", 1, "offsets 2 to 3 are missing", segments[1].ID.String()+".log", "--allow-gaps")
	s.run(from+" --topic logs --as gaps --allow-gaps", 2, "restored with a gap")
	s.run(from+" --topic logs --as gaps", 2, "restored already", "gaps of 2 offsets")
	s.wantRecords("gaps", "0:pad0 1:pad1 4:pad4 5:pad5")

	released := releasedGenerations(t)
	from = "restore --execute --topic table --as t2 --from " + storeConfig(t, released)
	for _, object := range must(filepath.Glob(released + "/_backup/0000000002/*.log")) {
		check(t, os.Truncate(object, 10))
	}
	s.run(from, 1, "_backup/0000000002/", "SHA-256", "--generation")
	check(t, os.Truncate(released+"/_backup/0000000002/index.json.gz", 40))
	s.run(from, 1, "0000000002/index.json.gz", "the store has [2 1]")
	s.run(from+" --generation 1", 0)
	s.wantRecords("t2", releasedTable)
	s.run("restore --topic newer --as n2 --generation none --from "+old.config, 0, "No backup is used", "3 segments")
	s.run("verify-remote --read-data", 0)
}

func TestThePlanWarnsOfAGroupWithMembers(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	old.commit("app", "logs", 1)
	old.commit("idle", "logs", 1)
	old.addTieredPoint()

	s := startSite(t)
	s.create("other", 1)
	s.send(s.producer(nil), "other", "a")
	s.commit("idle", "other", 0)
	s.commit("app", "other", 0)
	consumer := must(client.NewConsumer(client.Properties{"bootstrap.servers": s.node.Addr(), "group.id": "app", "fetch.max.wait.ms": "20"}))
	check(t, consumer.Subscribe([]string{"other"}, client.RebalanceListener{}))
	testwait.Until(t, "the member", func() bool { return len(slices.Collect(must(consumer.Poll(testwait.Context(t))).All())) > 0 })
	command := "restore --topic logs --as copy --from " + old.config
	if out := s.run(command, 2, "Warning: Group app has members", "Nothing was changed"); strings.Contains(out, "Group idle") {
		t.Errorf("an empty group is reported:\n%s", out)
	}
	if out := s.run(command+" --skip-offsets", 2); strings.Contains(out, "has members") {
		t.Errorf("a group that gets no offsets is reported:\n%s", out)
	}
	check(t, consumer.Close())
	s.run(command+" --execute", 2)
	s.wantOffset("app", "copy", 1)
}

func TestAWrongStoreIsRefused(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	wrong := t.TempDir()
	option := " --storage-config " + storeConfig(t, wrong)
	command := "restore --execute --from " + s.config + option
	s.run(command, 1, "not the store that the cluster uses", "_clusters/")
	segments := s.fill("logs")
	s.run(command, 1, "not the store that the cluster uses", "logs-")
	s.run("verify-remote"+option, 3, "WRONG-STORE")
	if entries := must(os.ReadDir(wrong)); len(entries) > 0 {
		t.Errorf("the wrong store has %v", entries)
	}

	// A broker that has used the wrong store by mistake has left its marker there, and then an upload.
	check(t, os.CopyFS(wrong+"/_clusters", os.DirFS(s.dir+"/_clusters")))
	must(s.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: remotelog.MetadataTopic, Value: []byte("unreadable")}))
	s.run(command, 1, "lacks the newest uploads")
	manifest := s.path(segments[2], bucket.ManifestSuffix)
	stray := strings.Replace(manifest, s.dir, wrong, 1)
	check(t, os.MkdirAll(filepath.Dir(stray), 0o700))
	check(t, os.Rename(manifest, stray))
	s.run(command, 1, "lacks most of the uploads")
}

// Apache Kafka 4.4 responds to the restore keys as to any unknown key.
func TestApacheKafkaIsNoTarget(t *testing.T) {
	t.Parallel()
	listener := tooltest.Listen(t)
	port := int32(listener.Addr().(*net.TCPAddr).Port)
	go tooltest.FakeNode{MaxVersions: map[kmsg.Key]int16{kmsg.Metadata: 12, kmsg.CreateTopics: 7}, Fill: func(response kmsg.Response) {
		switch r := response.(type) {
		case *kmsg.MetadataResponse:
			r.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: port}}
			r.ControllerID = 1
		case *kmsg.CreateTopicsResponse:
			r.Topics = []kmsg.CreateTopicsResponseTopic{{ErrorCode: int16(kafka.ErrInvalidConfig), ErrorMessage: new("Unknown topic config name: " + kafka.RestoreLeaderEpochKey)}}
		}
	}}.Serve(listener)
	_, stderr, exit := tooltest.Call(Run, "restore", "--bootstrap-server", listener.Addr().String(), "--storage-config", storeConfig(t, t.TempDir()), "--from", storeConfig(t, t.TempDir()))
	if exit != 1 || !strings.Contains(stderr, "only a Barnabas cluster") {
		t.Errorf("exit code %d: %s", exit, stderr)
	}
}

func TestMistakesOnTheCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"restore":                                  "from",
		"restore --from f --as x":                  "--as needs exactly one --topic",
		"restore --from f --topic ../x":            "Topic name is invalid",
		"restore --from f --history both":          "--history must be",
		"restore --from f --generation 0":          "--generation must be",
		"restore --from f --config retention.ms":   "name=value",
		"restore --from f --topic a --exclude b":   "exclude",
		"restore --from f --at noon":               "--at: ",
		"restore --from f --at 2999-01-01":         "--at must be a time in the past",
		"restore --from f --at 1h --generation 1":  "generation",
		"verify-remote --parallelism 0":            "--parallelism must be",
		"verify-remote --grace soon":               "--grace must be",
		"restore --from f --replication-factor -1": "--replication-factor must be",
	} {
		_, stderr, exit := tooltest.CallLine(Run, line+" --bootstrap-server 127.0.0.1:1 --storage-config absent")
		if first, _, _ := strings.Cut(stderr, "\n"); exit != 1 || !strings.Contains(first, want) {
			t.Errorf("%s: exit code %d: %s", line, exit, first)
		}
	}
}

func TestARestoreRebuildsLostIndexes(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.createTiered("orders", 1)
	txn := old.producer(client.Properties{"transactional.id": "x"})
	check(t, txn.InitTransactions(t.Context()))
	check(t, txn.BeginTransaction())
	old.send(txn, "orders", "padA", "padB", "padC")
	check(t, txn.AbortTransaction(t.Context()))
	testwait.Until(t, "the marker", func() bool {
		return must(old.Ranges(t.Context(), must(old.Topic(t.Context(), "orders"))))[client.TopicPartition{Topic: "orders"}].End == 4
	})
	old.send(old.producer(nil), "orders", "pad4", "pad5", "pad6", "pad7")
	segments := old.awaitUpload("orders", 7)
	old.addTieredPoint()
	// The abort marker is in the second segment, and its transaction begins in the first.
	for _, segment := range segments[1:] {
		check(t, os.Remove(old.path(segment, bucket.IndexesSuffix)))
	}
	old.wantUnchanged()

	s := startSite(t)
	s.run("restore --execute --from "+old.config, 2, "offsets 2 to 4 are rebuilt from the log")
	s.wantRecords("orders", "4:pad4 5:pad5 6:pad6")
	s.run("verify-remote --read-data", 0)
}

func TestAMoreOpenTargetIsReported(t *testing.T) {
	t.Parallel()
	old := startSite(t, withACLs()...)
	old.create("hidden", 1)
	old.addTieredPoint()
	command := "restore --topic hidden --as copy --from " + old.config
	startSite(t).run(command, 1, "the target has no authorizer")

	s := startSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
	s.run(command, 0, "Warning: The target sets allow.everyone.if.no.acl.found", "which have no ACL: copy.")
	acl := topicACL("ALLOW", "ANONYMOUS", "LITERAL", "copy")
	acl.Operation = "ALL"
	s.createACLs(acl)
	testwait.Until(t, "the ACL", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 1 })
	for _, closed := range []*site{s, startSite(t, withACLs()...)} {
		if out := closed.run(command, 0); strings.Contains(out, "allow.everyone") {
			t.Errorf("a closed topic is reported:\n%s", out)
		}
	}
}

// Barnabas 0.4 lists level 1, and 0.5 the levels 1 to 3.
func TestOnlyABrokerOfTheCurrentLevelImports(t *testing.T) {
	t.Parallel()
	for level, want := range map[int16]error{1: importer.ErrOldNodes, 3: importer.ErrOldNodes, 4: nil} {
		listener := tooltest.Listen(t)
		port := int32(listener.Addr().(*net.TCPAddr).Port)
		features := []kmsg.ApiVersionsResponseSupportedFeature{{Name: kafka.FeatureImport, MinVersion: 1, MaxVersion: level}}
		go tooltest.FakeNode{Features: features, MaxVersions: map[kmsg.Key]int16{kmsg.Metadata: 12, kmsg.CreateTopics: 7}, Fill: func(response kmsg.Response) {
			switch r := response.(type) {
			case *kmsg.MetadataResponse:
				r.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "127.0.0.1", Port: port}}
				r.ControllerID = 1
			case *kmsg.CreateTopicsResponse:
				r.Topics = []kmsg.CreateTopicsResponseTopic{{}}
			}
		}}.Serve(listener)
		target := tool.Target{Servers: listener.Addr().String()}
		admin := must(tool.OpenAdmin(tool.IO{Context: t.Context(), Stderr: t.Output()}, target))
		t.Cleanup(admin.Done)
		if got, err := importer.Supported(t.Context(), must(clusterOf(admin, target))); got != (want == nil) || !errors.Is(err, want) {
			t.Errorf("a broker of level %d imports: %t, %v", level, got, err)
		}
	}
}

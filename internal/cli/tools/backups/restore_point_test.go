package backups

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// startPlainSite starts a node without tiered storage. Its store is only for a backup.
func startPlainSite(t *testing.T, options ...kafkatest.Option) *site {
	return connect(t, testnode.Start(t, options...), t.TempDir())
}

// copyAll takes a restore point as barnabas backup does.
func (s *site) copyAll() state.Point {
	s.t.Helper()
	result, err := s.backUp(s.t.Context(), backup.Options{})
	check(s.t, err)
	return result.Point
}

// amendPoint adds a restore point that differs from the newest one.
func (s *site) amendPoint(amend func(*state.Point)) {
	s.t.Helper()
	w := must(journal.OpenWriter(s.t.Context(), journal.Location{Store: s.bucket().Store()}, journal.WriterOptions{}))
	defer w.Close()
	point, _ := w.Last()
	point.State = point.Clone()
	amend(&point)
	_, _, err := w.Commit(s.t.Context(), point.Header, point.State)
	check(s.t, err)
}

// restore is run for a restore from the store of a site, without --storage-config.
func (s *site) restore(from *site, line string, exit int, texts ...string) string {
	s.t.Helper()
	stdout, stderr, got := tooltest.CallLine(Run, strings.TrimSpace(fmt.Sprintf("restore --bootstrap-server %s --from %s %s", s.node.Addr(), from.config, line)))
	if got != exit {
		s.t.Fatalf("restore %s: exit code %d, want %d\n%s%s", line, got, exit, stdout, stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stdout+stderr, text) {
			s.t.Errorf("restore %s: the output lacks %q\n%s%s", line, text, stdout, stderr)
		}
	}
	return stdout + stderr
}

func at(point state.Point) string { return " --at " + point.Ended.Format(time.RFC3339Nano) }

// write sends records with a new producer, which knows no earlier life of the topic.
func (s *site) write(topic string, keys ...string) {
	s.t.Helper()
	s.send(s.producer(nil), topic, keys...)
}

func (s *site) deleteTopic(name string) {
	s.t.Helper()
	check(s.t, s.Admin.DeleteTopics(s.t.Context(), name))
	testwait.Until(s.t, "the deletion", func() bool { return !slices.Contains(must(s.Admin.ListTopics(s.t.Context())), name) })
}

func (s *site) createKnown(name string, partitions int32, pairs ...string) {
	s.t.Helper()
	s.create(name, partitions, pairs...)
	testwait.Until(s.t, "the topic", func() bool { return slices.Contains(must(s.Admin.ListTopics(s.t.Context())), name) })
}

func (s *site) wantRange(topic string, start, end int64) {
	s.t.Helper()
	got := must(s.Ranges(s.t.Context(), must(s.Topic(s.t.Context(), topic))))[client.TopicPartition{Topic: topic}]
	if got.Start != start || got.End != end {
		s.t.Errorf("%s has the offsets %v, want %d to %d", topic, got, start, end)
	}
}

// join gives a group a member that has read a record and commits nothing.
func (s *site) join(group, topic string) *client.Consumer {
	consumer := must(client.NewConsumer(client.Properties{"bootstrap.servers": s.node.Addr(), "group.id": group, "fetch.max.wait.ms": "20",
		"enable.auto.commit": "false", "auto.offset.reset": "earliest"}))
	check(s.t, consumer.Subscribe([]string{topic}, client.RebalanceListener{}))
	ctx := testwait.Context(s.t)
	testwait.Until(s.t, "the member", func() bool { return len(slices.Collect(must(consumer.Poll(ctx)).All())) > 0 })
	return consumer
}

func TestADeletedTopicComesBackIntoItsRunningCluster(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 2, "retention.ms=-1")
	s.create("other", 1)
	s.write("orders", "trimmed", "a", "b")
	s.write("other", "x")
	must(s.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "orders"}: 1}))
	s.commit("billing", "orders", 2)
	original := s.copyAll()
	s.restore(s, "--topic orders", 1, "never overwrites records")
	s.deleteTopic("orders")
	s.copyAll()

	// A running client creates the topic again.
	s.createKnown("orders", 1)
	s.copyAll()
	s.restore(s, "--topic orders --execute", 1, "exists in the target, and is empty", fmt.Sprint("generation ", original.Number, " of"),
		"up to 2 records", "the offsets of 1 group", "orders was deleted between")
	s.deleteTopic("orders")
	s.copyAll()

	// The topic stays closed until its group has its offsets, and the backup goes on meanwhile.
	consumer := s.join("billing", "other")
	s.restore(s, "--topic orders --execute", 1, "group billing: it has members")
	if s.configOf("orders")[kafka.RestoreInProgressKey] != "true" {
		t.Error("the topic is open, although a group lacks its offsets")
	}
	s.copyAll()
	check(t, consumer.Close())
	s.restore(s, "--topic orders --execute", 0, "continues an earlier run", "Restored 1 topic")
	s.wantRecords("orders", "1:a 2:b")
	s.wantRange("orders", 1, 3)
	s.wantOffset("billing", "orders", 2)

	s.write("orders", "new")
	s.copyAll()
	s.restore(s, "--topic orders --execute", 0, "restored already", "Restored 0 topics", "delete it first")
	s.wantRecords("orders", "1:a 2:b 1000003:new")
	s.restore(s, "--topic orders --as again --execute", 0)
	s.wantRecords("again", "1:a 2:b 1000003:new")
}

func TestARestoreAsksWhichTopicOfANameIsWanted(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 3)
	s.write("orders", "a", "b")
	s.commit("billing", "orders", 1)
	original := s.copyAll()
	s.deleteTopic("orders")
	s.createKnown("orders", 1)
	s.write("orders", "stray")
	s.copyAll()
	choice := fmt.Sprint("--generation ", original.Number)
	s.restore(s, "--topic orders --as copy --execute", 1, "2 topics of that name", choice+" (partitions: 3, records: up to 2, deleted by", "records: up to 1, not deleted")
	s.deleteTopic("orders")
	s.copyAll()
	s.restore(s, "--topic orders --execute", 1, "2 topics of that name")
	s.restore(s, "--topic orders --execute "+choice, 0)
	s.wantRecords("orders", "0:a 1:b")
	s.restore(s, "--topic ordrs", 1, "Check its name")
}

// A consumer that outlives its topic commits a position that the backup never saw.
func TestAnOffsetPastTheEndOfAHeldTopicIsReplaced(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a", "b", "c")
	s.commit("ahead", "orders", 1)
	s.commit("within", "orders", 1)
	s.copyAll()
	s.deleteTopic("orders")
	s.interruptBeforeRecords(restore.Options{Source: s.bucket(), Topics: []string{"orders"}})
	s.commit("ahead", "orders", 5)
	s.commit("within", "orders", 3)
	s.restore(s, "--topic orders --execute", 0)
	s.wantOffset("ahead", "orders", 1)
	s.wantOffset("within", "orders", 3)
}

func TestATopicGoesBackToBeforeItsBadRecords(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t, withACLs()...)
	revoked := topicACL("ALLOW", "eve", "LITERAL", "orders")
	kept := []client.ACL{topicACL("ALLOW", "bob", "LITERAL", "orders"), topicACL("ALLOW", "carl", "PREFIXED", "ord")}
	s.createACLs(append(kept, revoked)...)
	awaitACLs := func(n int) []client.ACL {
		testwait.Until(t, "the ACLs", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == n })
		return must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))
	}
	awaitACLs(3)
	s.create("orders", 1)
	s.write("orders", "a", "b")
	s.commit("idle", "orders", 2)
	s.commit("live", "orders", 1)
	good := s.copyAll()
	s.write("orders", "bad", "worse")
	s.commit("idle", "orders", 4)
	must(s.Admin.DeleteACLs(t.Context(), revoked.Filter()))
	awaitACLs(2)
	bad := s.copyAll()

	consumer := s.join("live", "orders")
	s.restore(s, "--topic orders --as orders-good --execute"+at(good), 0, "Group live has members, so it gets no offsets", "is not restored: "+revoked.String())
	check(t, consumer.Close())
	s.wantRecords("orders-good", "0:a 1:b")
	s.wantRecords("orders", "0:a 1:b 2:bad 3:worse")
	s.wantOffset("idle", "orders", 4)
	s.wantOffset("live", "orders", 1)
	if acls := awaitACLs(3); !slices.Contains(acls, topicACL("ALLOW", "bob", "LITERAL", "orders-good")) {
		t.Errorf("the ACLs are %v", acls)
	}
	s.restore(s, "--topic orders --as orders-good"+at(bad), 1, fmt.Sprintf("is from restore point %d", good.Number))
	s.restore(s, "--topic orders --as early --at 1000h", 1, "no restore point at or before")

	s.deleteTopic("orders")
	s.copyAll()
	s.restore(s, "--topic orders --execute --at "+formatTime(good.Ended), 0, " of "+formatTime(good.Ended))
	s.write("orders", "new")
	s.wantRecords("orders", "0:a 1:b 1000004:new")
	s.wantOffset("idle", "orders", 2)
	s.wantOffset("live", "orders", 1)
}

func TestAnInterruptedRestoreKeepsItsPoint(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("a", 1)
	old.create("b", 1)
	old.write("a", "first")
	old.write("b", "first")
	first := old.copyAll()
	s := startSite(t)
	s.interruptBeforeRecords(restore.Options{Source: old.bucket(), Exclude: []string{"b"}})
	old.write("a", "second")
	old.write("b", "second")
	second := old.copyAll()
	s.restore(old, fmt.Sprint("--generation ", second.Number), 1, fmt.Sprint("Use --generation ", first.Number))
	s.restore(old, "--at 0s", 0, "An earlier run has used restore point")
	s.restore(old, "--offset-margin 0 --execute", 0, "An earlier run has used restore point")
	s.wantRecords("a", "0:first")
	s.wantRecords("b", "0:first")
	s.wantRange("b", 0, 1)
	s.restore(old, "--execute", 0, "restored already")
	// The offset of the later point's record stays unused.
	s.write("b", "new")
	s.wantRecords("b", "0:first 2:new")
}

func TestRecordsThatWereNotUploadedAreALoss(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.create("orders", 1, "remote.storage.enable=true")
	old.write("orders", "a", "b", "c")
	old.addTieredPoint()
	s := startSite(t)
	s.restore(old, "", 1, "--storage-config")
	s.run("restore --from "+old.config, 2, "Warning: LOSS: Topic orders lacks the last 3 offsets", "Nothing was changed")
	var plan restore.Plan
	check(t, json.Unmarshal([]byte(s.run("restore --execute --offset-margin 0 -o json --from "+old.config, 2)), &plan))
	if plan.Topics[0].Missing != 3 || len(plan.Losses) != 1 || !slices.Contains(plan.Warnings, plan.Losses[0]) {
		t.Errorf("the plan is %+v", plan)
	}
	s.write("orders", "new")
	s.wantRecords("orders", "3:new")
}

func TestOffsetsOfATieredTopicAreNotIssuedTwice(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	old.write("logs", "x", "y", "z")
	old.commit("done", "logs", 10)
	old.addTieredPoint()
	old.write("logs", "later")
	old.addTieredPoint()
	s := startSite(t)
	s.run("restore --execute --offset-margin 0 --generation 1 --from "+old.config, 2, "lacks the last 4 offsets", "had read records of topic logs that are not restored, and continue at its end: done.")
	s.write("logs", "new")
	s.wantRecords("logs", filled+" 11:new")
	s.wantOffset("done", "logs", 11)
}

func TestThePlanNamesConnectorsThatAreAheadOfTheRecords(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("lines")
	old.create("connect-offsets", 1, "cleanup.policy=compact")
	must(old.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "connect-offsets", Key: []byte(`["tail",{"filename":"f"}]`), Value: []byte(`{"position":7}`)}))
	old.addTieredPoint()
	s := startSite(t)
	s.run("restore --from "+old.config, 2, "source connectors can be ahead of the restored records: tail. One that writes to lines skips")

	// A backup that copies the topic has all records before the position.
	whole := connect(t, old.node, t.TempDir())
	whole.copyAll()
	plain := startPlainSite(t)
	if out := plain.restore(whole, "--execute", 0, "The target has no tiered storage"); strings.Contains(out, "connectors") {
		t.Errorf("a connector is named:\n%s", out)
	}
	plain.wantRecords("lines", filled+" 6:pad6")
	s.restore(whole, "--execute --topic lines --offset-margin 0", 0)
	s.write("lines", "pad7", "pad8")
	s.awaitUpload("lines", 7)
	s.wantRecords("lines", filled+" 6:pad6 7:pad7 8:pad8")
}

func callRegistry(t *testing.T, method, url, body string) string {
	t.Helper()
	request := must(http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	response := must(http.DefaultClient.Do(request))
	text := must(io.ReadAll(response.Body))
	check(t, response.Body.Close())
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", url, text)
	}
	return strings.TrimSpace(string(text))
}

func registerSchema(t *testing.T, registry, subject, kind string) int {
	t.Helper()
	var registered struct{ ID int }
	check(t, json.Unmarshal([]byte(callRegistry(t, http.MethodPost, registry+"/subjects/"+subject+"/versions", `{"schema":"\"`+kind+`\""}`)), &registered))
	return registered.ID
}

func TestSchemaIDsAreNotIssuedTwice(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	registry, stop := registrytest.Start(t, old.node.Addr())
	registerSchema(t, registry, "first", "int")
	registerSchema(t, registry, ":.team:first", "int")
	early := old.copyAll()
	registerSchema(t, registry, "second", "long")
	old.copyAll()
	stop()
	for _, option := range []string{"", " --new-offsets"} {
		s := startPlainSite(t)
		s.restore(old, "--execute"+option+at(early), 0, "continues with id 1003")
		registry, stop = registrytest.Start(t, s.node.Addr())
		if subjects := callRegistry(t, http.MethodGet, registry+"/subjects?subjectPrefix=:*:", ""); subjects != `[":.team:first","first"]` {
			t.Errorf("the subjects are %s", subjects)
		}
		if id, inContext := registerSchema(t, registry, "new", "string"), registerSchema(t, registry, ":.team:new", "string"); id != 1003 || inContext != 1002 {
			t.Errorf("the new ids are %d, and %d in a context", id, inContext)
		}
		stop()
	}
}

// A broker that was set back to a copy of its disk has left a segment of the same leader epoch, with other records.
func TestARestoreFollowsTheSegmentsThatThePointNames(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.createTiered("abandoned", 1)
	old.write("abandoned", "x0", "x1", "x2", "x3", "x4", "padX", "padY", "padZ")
	foreign := old.awaitUpload("abandoned", 6)[0]
	own := old.fill("logs")[0]
	old.addTieredPoint()
	check(t, old.node.Stop())
	manifest := must(old.bucket().Manifest(t.Context(), foreign))
	foreign.Partition = own.Partition
	foreign.EventTimestamp = own.EventTimestamp - 1
	check(t, old.bucket().Copy(t.Context(), old.bucket(), manifest, foreign))

	s := startSite(t)
	s.run("restore --execute --topic logs --from "+old.config, 2)
	s.wantRecords("logs", filled)
}

func TestAGroupReadsAPartitionThatIsNewerThanTheBackup(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	old.commit("g", "logs", 3)
	old.addTieredPoint()
	point := must(journal.Open(t.Context(), journal.Location{Store: old.bucket().Store()})).Newest()
	check(t, old.Admin.CreatePartitions(t.Context(), client.NewPartitions{Topic: "logs", Total: 2}))
	p := old.producer(nil)
	for range 3 {
		must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "logs", Partition: new(int32(1)), Value: make([]byte, paddingBytes)}))
	}
	old.write("logs", "pad7", "pad8")
	old.awaitUpload("logs", 8)
	testwait.Until(t, "the upload", func() bool { return len(must(filepath.Glob(old.dir+"/logs-*/1/*manifest"))) > 0 })

	s := startSite(t)
	s.run("restore --execute --from "+old.config, 0, "Group g had no offset for 1 of the partitions", "also gets 3 offsets that were written after the restore point")
	offsets := must(s.Admin.ListConsumerGroupOffsets(t.Context(), "g"))
	if added, ok := offsets[client.TopicPartition{Topic: "logs", Partition: 1}]; !ok || added.Offset != 0 {
		t.Errorf("the group has the offsets %v", offsets)
	}

	// With a time, the later uploads are left out, also within a segment.
	s.run("restore --execute --topic logs --as then --from "+old.config+at(point), 0)
	s.write("then", "new")
	s.wantRecords("then", filled+" 6:pad6 8:new")
}

func TestARecordWithoutAKeyIsRestored(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.create("table", 1)
	must(old.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "table", Value: []byte("v")}))
	check(t, old.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("table"): {client.Set("cleanup.policy", "compact")}}))
	testwait.Until(t, "the policy", func() bool { return old.configOf("table")["cleanup.policy"] == "compact" })
	old.write("table", "a")
	old.addTieredPoint()
	s := startPlainSite(t)
	for name, option := range map[string]string{"imported": "", "produced": " --new-offsets"} {
		s.restore(old, "--execute --topic table --as "+name+option, 0)
		s.wantRecords(name, "0: 1:a")
		if got := fmt.Sprint(s.configOf(name)); got != "map[cleanup.policy:compact]" {
			t.Errorf("%s has the configuration %s", name, got)
		}
	}
}

func TestClusterDefaultsComeBack(t *testing.T) {
	t.Parallel()
	cluster := client.BrokerConfigs("")
	defaults := func(s *site) map[string]string {
		values := map[string]string{}
		for _, e := range must(s.Admin.DescribeConfigs(t.Context(), cluster))[cluster] {
			values[e.Name] = e.Value
		}
		return values
	}
	old := startPlainSite(t)
	old.create("orders", 1)
	old.write("orders", "a")
	check(t, old.Admin.AlterConfigs(t.Context(), client.ConfigChanges{cluster: {client.Set("min.insync.replicas", "2"), client.Set("message.max.bytes", "5000000"), client.Set("log.cleaner.threads", "2"), client.Set("max.connections.per.ip.overrides", "127.0.0.9:5")}}))
	testwait.Until(t, "the defaults", func() bool { return defaults(old)["message.max.bytes"] != "" })
	old.copyAll()
	s := startPlainSite(t)
	check(t, s.Admin.AlterConfigs(t.Context(), client.ConfigChanges{cluster: {client.Set("log.cleaner.threads", "1")}}))
	testwait.Until(t, "the default", func() bool { return defaults(s)["log.cleaner.threads"] != "" })
	s.restore(old, "--execute", 0, "message.max.bytes=5000000 is restored", "log.cleaner.threads=2 is not restored, because the target has set 1",
		"127.0.0.9:5 is not restored, because it is tied to the old machines")
	restored := defaults(s)
	if restored[kafka.ProducerIDFloorKey] == "" {
		t.Error("the restore has not raised the producer ids")
	}
	delete(restored, kafka.ProducerIDFloorKey)
	if got := fmt.Sprint(restored); got != "map[log.cleaner.threads:1 message.max.bytes:5000000 min.insync.replicas:2]" {
		t.Errorf("the defaults are %s", got)
	}
	s.wantRecords("orders", "0:a")
}

func TestThePlanSaysWhatThePointHasAndLacks(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1, "retention.ms=-1")
	must(old.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Key: []byte("old"), Timestamp: time.Now().Add(-48 * time.Hour)}))
	txn := old.producer(client.Properties{"transactional.id": "x"})
	check(t, txn.InitTransactions(t.Context()))
	check(t, txn.BeginTransaction())
	old.send(txn, "orders", "open")
	old.write("orders", "after")
	complete := old.copyAll()
	s := startPlainSite(t)
	upTo := " up to " + complete.Began.UTC().Format(time.RFC3339)
	if out := s.restore(old, "", 0, "is complete"+upTo, "open at the restore point (1) are left out"); strings.Contains(out, "retention") {
		t.Errorf("the plan warns of retention:\n%s", out)
	}
	s.restore(old, "--config retention.ms=86400000", 0, "its first records, from ", "older than retention.ms")
	s.restore(old, "--config retention.ms=0", 0, "the whole restore point is older than retention.ms")
	s.restore(old, "--config retention.bytes=10", 0, "more than retention.bytes")

	old.amendPoint(func(point *state.Point) {
		topic, _, _ := point.TopicNamed("orders")
		partition := point.Partitions[state.PartitionID{Topic: topic}]
		partition.Wanted += 5
		point.Partitions[state.PartitionID{Topic: topic}] = partition
		point.Lacks = []string{"the quotas"}
		point.Cluster.MayRepeat = true
		point.Positions = map[state.PositionKey]state.Position{{Group: "g", Topic: topic}: {Offset: 1}}
	})
	s.restore(old, "--execute", 2, "complete only"+upTo, "LOSS: Restore point 2 lacks the quotas", "LOSS: Topic orders lacks the last 5 offsets", "may repeat")
	s.wantRecords("orders", "0:old 2:after")
	s.wantRange("orders", 0, 3)
	s.write("orders", "new")
	s.wantRecords("orders", "0:old 2:after 1000008:new")
}

func TestADamagedPackLeavesItsTopicClosed(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1, "retention.ms=-1")
	old.write("orders", "a")
	old.copyAll()
	pack := must(filepath.Glob(old.dir + "/_backup/journal/packs/*"))[0]
	intact := must(os.ReadFile(pack))
	check(t, os.WriteFile(pack, append([]byte{1}, intact[1:]...), 0o600))
	s := startPlainSite(t)
	s.restore(old, "--execute", 1, filepath.Base(pack))
	if s.configOf("orders")[kafka.RestoreInProgressKey] != "true" {
		t.Error("the topic is open without its records")
	}
	check(t, os.WriteFile(pack, intact, 0o600))
	s.restore(old, "--execute", 0)
	s.wantRecords("orders", "0:a")
}

func TestADamagedEntryLosesOnlyTheLaterPoints(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1, "retention.ms=-1")
	for _, value := range []string{"a", "b", "c"} {
		old.write("orders", value)
		old.copyAll()
	}
	entries := must(filepath.Glob(old.dir + "/_backup/journal/entries/*"))
	for damaged, want := range map[int]string{1: "0:a", 2: "0:a 1:b"} {
		intact := must(os.ReadFile(entries[damaged]))
		check(t, os.WriteFile(entries[damaged], intact[:len(intact)-1], 0o600))
		s := startPlainSite(t)
		s.restore(old, "--execute", 2, "LOSS: The restore points after", filepath.Base(entries[damaged]))
		s.wantRecords("orders", want)
		check(t, os.WriteFile(entries[damaged], intact, 0o600))
	}
}

func TestARestoreAtNewOffsetsContinuesWithoutDuplicates(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 2, "message.timestamp.type=LogAppendTime")
	old.write("orders", "trimmed", "a")
	txn := old.producer(client.Properties{"transactional.id": "x"})
	check(t, txn.InitTransactions(t.Context()))
	check(t, txn.BeginTransaction())
	old.send(txn, "orders", "aborted")
	check(t, txn.AbortTransaction(t.Context()))
	testwait.Until(t, "the marker", func() bool {
		return must(old.Ranges(t.Context(), must(old.Topic(t.Context(), "orders"))))[client.TopicPartition{Topic: "orders"}].End == 4
	})
	must(old.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "orders"}: 1}))
	old.copyAll()
	old.write("orders", "b", "c")
	old.commit("gap", "orders", 3)
	old.commit("done", "orders", 6)
	old.copyAll()
	original := old.records("orders")

	s := startSite(t)
	for step, interrupted := 1, true; interrupted; step++ {
		name := fmt.Sprint("copy", step)
		interrupted = s.interruptRestore(step, restore.Options{Source: old.bucket(), Topics: []string{"orders"}, As: name, NewOffsets: true}, nil)
		s.restore(old, "--execute --new-offsets --topic orders --as "+name, 0)
		s.wantRecords(name, "0:a 1:b 2:c")
		s.wantOffset("gap", name, 1)
		s.wantOffset("done", name, 3)
		if got := s.records(name); !got[2].Timestamp.Equal(original[2].Timestamp) || fmt.Sprint(s.configOf(name)) != "map[message.timestamp.type:LogAppendTime]" {
			t.Errorf("%s has the timestamp %v and the configuration %v", name, got[2].Timestamp, s.configOf(name))
		}
	}
	s.restore(old, "--new-offsets", 0, "at new offsets", "Records get new offsets")
	s.restore(old, "--new-offsets --topic orders --as copy1", 0, "restored already")
}

// releasedTable is the records of the topic table in both released generations.
const releasedTable = "1:b 2:a 3:c"

// releasedGenerations returns a copy of a store that Barnabas 0.3 has written two generations to.
func releasedGenerations(t *testing.T) string {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("../../../backup/generation/testdata/0.3")))
	return dir
}

func TestGenerationsOfTheLastReleaseAreRestored(t *testing.T) {
	t.Parallel()
	old := &site{config: storeConfig(t, releasedGenerations(t))}
	s := startPlainSite(t)
	s.restore(old, "--execute", 2, "generation 2", "LOSS: Topic clicks is restored empty", "continues with id 1003")
	s.wantRecords("table", releasedTable)
	s.wantOffset("readers", "table", 2)
	s.restore(old, "--execute --topic gone", 0, "generation 1")
	s.wantRecords("gone", "0:g")
	s.restore(old, "--topic _schemas --as schemas --generation 1", 0, "continues with id 1003")
}

func TestAGenerationThatIsLaterThanTheJournalIsTheNewestPoint(t *testing.T) {
	t.Parallel()
	dir := releasedGenerations(t)
	w := must(journal.OpenWriter(t.Context(), journal.Location{Store: objectstore.Files(dir)}, journal.WriterOptions{FirstNumber: 2}))
	defer w.Close()
	earlier := time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)
	_, _, err := w.Commit(t.Context(), state.Header{Began: earlier, Ended: earlier}, state.New())
	check(t, err)
	if out := runOffline(t, "restore-points --from file://"+dir, 0, "3 restore points"); strings.Contains(out, "Newest: 2 of 2020") {
		t.Errorf("the listing is\n%s", out)
	}
	old := &site{config: storeConfig(t, dir)}
	s := startPlainSite(t)
	s.restore(old, "--at 0s", 2, "LOSS: Topic clicks")
	s.restore(old, "--execute", 2, "LOSS: Topic clicks")
	s.wantRecords("table", releasedTable)
}

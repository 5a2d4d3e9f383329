package backups

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func (s *site) bucket() *bucket.Bucket { return bucket.New(objectstore.Files(s.dir), bucket.Layout{}) }

// points returns the numbers of the restore points, oldest first.
func (s *site) points() (numbers []int64) {
	for _, p := range listPoints(s.t, "--from", s.config, "--since", "1h").Points {
		numbers = append(numbers, p.Number)
	}
	return numbers
}

// backUp runs a backup that must end with the exit code 0, and returns its report.
func (s *site) backUp() (report backupReport) {
	s.t.Helper()
	stdout, stderr, exit := tooltest.Call(Run, "backup", "-o", "json", "--bootstrap-server", s.node.Addr(), "--storage-config", s.config)
	if exit != 0 || json.Unmarshal([]byte(stdout), &report) != nil {
		s.t.Fatalf("exit code %d\n%s%s", exit, stdout, stderr)
	}
	return report
}

func TestGoodGenerationsAreNotRotatedAway(t *testing.T) {
	t.Parallel()
	s := startSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
	s.create("secret", 1)
	s.create("public", 1)
	s.commit("private", "public", 0)
	s.run("backup", 0)
	s.send(s.producer(nil), "public", "a")
	complete := s.backUp().Generation
	// With any ACL on a resource, only those whom it allows have access.
	group := topicACL("ALLOW", "bob", "LITERAL", "private")
	group.ResourceType = "GROUP"
	s.createACLs(group, topicACL("ALLOW", "bob", "PREFIXED", "sec"), topicACL("ALLOW", "bob", "LITERAL", kafka.ConsumerOffsetsTopic))
	testwait.Until(t, "the ACLs", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 3 })
	p := s.producer(nil)
	for range 12 {
		s.send(p, "public", "a")
		s.run("backup --retention 1ms", 2, "INCOMPLETE", "any topic with a name such as sec-", "group private")
	}
	want := s.points()
	if len(want) != 13 || want[0] != complete {
		t.Errorf("the generations are %v, and the last complete one is %d", want, complete)
	}
	check(t, s.node.Stop())
	startSite(t, withACLs()...).run("restore --from "+s.config, 2, "lacks")

	// A new cluster has the old prefix, and may have been formatted with the old cluster id.
	successor := startSiteIn(t, s.dir)
	successor.run("backup", 1, "the backups of another cluster")
	if got := s.points(); !slices.Equal(got, want) {
		t.Errorf("after a backup of the new cluster, the generations are %v", got)
	}
	writer := must(journal.OpenWriter(t.Context(), journal.Location{Store: objectstore.Files(s.dir)}, journal.WriterOptions{}))
	defer writer.Close()
	newest, _ := writer.Last()
	twin := newest.Clone()
	twin.Cluster.ID = must(successor.Brokers(t.Context())).ClusterID
	header, _, err := writer.Commit(t.Context(), newest.Header, twin)
	check(t, err)
	successor.run("backup", 1, "the backups of another cluster", "no topic of")
	if got := s.points(); !slices.Equal(got, append(want, header.Number)) {
		t.Errorf("after a backup of a cluster with the old id, the generations are %v", got)
	}
}

func TestABackupWithoutChangesNamesThePointThatHolds(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("table", 1, "cleanup.policy=compact")
	s.send(s.producer(nil), "table", "a")
	first := s.backUp()
	s.run("backup", 0, "Nothing has changed since generation 1", "table")
	second := s.backUp()
	if !first.Written || second.Written || second.Generation != first.Generation || !second.Time.After(first.Time) || !slices.Equal(first.Topics, second.Topics) {
		t.Errorf("the reports are\n%+v\n%+v", first, second)
	}
}

func TestRecordsThatAreNotUploadedAreCountedWithTheirAge(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("orders", 1, "remote.storage.enable=true")
	s.create("clicks", 1)
	p := s.producer(nil)
	s.send(p, "orders", "a", "b", "c")
	s.send(p, "clicks", "a")
	s.run("backup", 0, "a restore would lack 4 offsets", "run barnabas backup", "s old")
	topics := s.backUp().Topics
	if clicks, orders := topics[0], topics[1]; clicks.Unprotected != 1 || clicks.Pending != 0 || orders.Unprotected != 3 || orders.Pending != 3 || orders.Oldest.IsZero() {
		t.Errorf("the topics are %+v", topics)
	}
}

func TestTheAgeOfUnprotectedRecordsIsThatOfTheWorstPartition(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.createTiered("orders", 2)
	p := s.producer(nil)
	old := time.Now().Add(-5 * 24 * time.Hour).Truncate(time.Second)
	must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Partition: new(int32(1)), Timestamp: old, Value: []byte("quiet")}))
	s.send(p, "orders", "pad0", "pad1", "pad2")
	s.awaitUpload("orders", 2)
	s.run("backup", 0, "120h")
	if orders := s.backUp().Topics[0]; !orders.Oldest.Equal(old) || orders.Unprotected != 2 || !orders.Newest.After(old) {
		t.Errorf("the topic is %+v", orders)
	}
}

func TestASmallTableWithALargeLogStaysInTheBackup(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("table", 1, "cleanup.policy=compact")
	// Uncompressed, the versions of the one key have more than 256 MiB.
	const versions = 290
	p := s.producer(client.Properties{"compression.type": "zstd"})
	value := make([]byte, 950_000)
	for range versions {
		must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "table", Key: []byte("k"), Value: value}))
	}
	s.wantCopied("table", versions)
}

func TestAUsersTableIsNotTakenForConnects(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("chores", 1, "cleanup.policy=compact")
	must(s.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "chores", Key: []byte("task-17"), Value: []byte(`{"title":"paint","properties":{"color":"red"}}`)}))
	s.wantCopied("chores", 1)
}

// wantCopied runs a backup, and checks that it has a topic's only partition up to an offset.
func (s *site) wantCopied(topic string, end kafka.Offset) {
	s.t.Helper()
	if report := s.backUp().Topics[0]; report.Name != topic || report.Kind != state.Copied || report.Unprotected != 0 {
		s.t.Errorf("the topic is %+v", report)
	}
	newest := must(journal.Open(s.t.Context(), journal.Location{Store: objectstore.Files(s.dir)})).Newest()
	id, _, _ := newest.TopicNamed(topic)
	if got := newest.Partitions[state.PartitionID{Topic: id}]; got.Start != 0 || got.End != end {
		s.t.Errorf("the backup has %+v", got)
	}
	runOffline(s.t, "verify-backup --read-data --from "+s.config, 0)
}

func TestATopicThatLosesItsProtectionChangesTheExitCode(t *testing.T) {
	t.Parallel()
	s := startSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
	s.create("table", 1, "cleanup.policy=compact")
	s.create("former", 1, "cleanup.policy=compact")
	p := s.producer(nil)
	s.send(p, "table", "a")
	s.send(p, "former", "a")
	s.run("backup", 0)
	check(t, s.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("former"): {client.Set("cleanup.policy", "delete")}}))
	testwait.Until(t, "the configuration", func() bool { return s.configOf("former")["cleanup.policy"] == "delete" })
	s.run("backup", 2, "Not protected: the records of former")
	s.run("backup", 0, "Not protected: the records of former")

	s.send(p, "table", "b")
	acls := []client.ACL{topicACL("ALLOW", "ANONYMOUS", "LITERAL", "table"), topicACL("DENY", "ANONYMOUS", "LITERAL", "table")}
	acls[0].Operation = "ALL"
	s.createACLs(acls...)
	testwait.Until(t, "the ACLs", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 2 })
	for range 2 {
		s.run("backup", 2, "INCOMPLETE", "table")
	}
}

func TestConnectsPasswordsAreCopiedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("any-name", 1, "cleanup.policy=compact")
	p := s.producer(nil)
	s.send(p, "any-name", "target-state-db")
	must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "any-name", Key: []byte("connector-db"), Value: []byte(`{"properties":{"password":"hunter2"}}`)}))
	stored := func() bool {
		return slices.ContainsFunc(must(filepath.Glob(s.dir+"/_backup/journal/*/*")), func(path string) bool { return bytes.Contains(must(os.ReadFile(path)), []byte("hunter2")) })
	}
	output := s.run("backup", 0, "Not protected: the records of any-name", "--include-connect-configs")
	if stored() {
		t.Error("the password is stored without a request")
	}
	output += s.run("backup --include-connect-configs", 0, "with any passwords in them")
	if !stored() || strings.Contains(output, "hunter2") {
		t.Errorf("stored: %v, output: %s", stored(), output)
	}
	startSite(t).run("restore --from "+s.config, 0, "has Connect's configurations")
}

func TestAnInterruptedBackupLeavesOnlyWholeGenerations(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("table", 1, "cleanup.policy=compact")
	s.create("large", 1, "cleanup.policy=compact")
	p := s.producer(nil)
	s.send(p, "table", "a")
	for range 2 {
		must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "large", Key: []byte("k"), Value: make([]byte, 600_000)}))
	}
	for step, done := int32(1), false; !done; step++ {
		ctx, cancel := context.WithCancel(t.Context())
		store := &interrupter{Archive: objectstore.Files(s.dir), cancel: cancel}
		store.remaining.Store(step)
		runner := backup.New(backup.Options{Cluster: s.Cluster, Bucket: bucket.New(store, bucket.Layout{}), Progress: func(string, ...any) { store.step() }})
		_, err := runner.Once(ctx)
		runner.Close()
		done = ctx.Err() == nil
		cancel()
		if done {
			check(t, err)
		}
		r, err := journal.Open(t.Context(), journal.Location{Store: objectstore.Files(s.dir)})
		if errors.Is(err, journal.ErrNoBackup) && !done {
			continue
		}
		check(t, err)
		large, _, _ := r.Newest().TopicNamed("large")
		if newest := r.Newest(); len(newest.Lacks) > 0 || newest.Partitions[state.PartitionID{Topic: large}].End != 2 {
			t.Fatalf("step %d left %+v", step, newest)
		}
		runOffline(t, "verify-backup --read-data --from "+s.config, 0)
	}
}

// counter counts the writes that have a text.
type counter struct {
	text string
	atomic.Int32
}

func (c *counter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(c.text)) {
		c.Add(1)
	}
	return len(p), nil
}

func TestRepeatedBackupsSurviveOutages(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "store")
	check(t, os.Mkdir(dir, 0o700))
	node := testnode.Start(t, kafkatest.Tiered(dir), kafkatest.Topic("t", 1))
	properties := storeConfig(t, dir, "default.api.timeout.ms=1000", "request.timeout.ms=1000")
	written := &counter{text: "Wrote generation"}
	failed := &counter{text: "will be repeated"}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	exit := make(chan int, 1)
	go func() {
		exit <- Run([]string{"backup", "--every", "20ms", "--bootstrap-server", node.Addr(), "--storage-config", properties, "--command-config", properties},
			tool.IO{Context: ctx, Stdout: written, Stderr: failed})
	}()
	// Without a change, a backup writes nothing and does not need the store.
	p := connect(t, node, dir)
	next := func(c *counter) {
		before := c.Load()
		p.send(p.producer(nil), "t", "a")
		testwait.Until(t, c.text, func() bool { return c.Load() > before })
	}
	next(written)
	before := failed.Load()
	check(t, node.Stop())
	testwait.Until(t, failed.text, func() bool { return failed.Load() > before })
	check(t, node.Restart())
	next(written)
	check(t, os.Rename(dir, dir+".away"))
	next(failed)
	check(t, errors.Join(os.RemoveAll(dir), os.Rename(dir+".away", dir)))
	next(written)
	cancel()
	if code := testwait.Receive(t, "the end of the command", exit); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestDisabledUploadsAreNamed(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	check(t, old.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("logs"): {client.Set("remote.log.copy.disable", "true")}}))
	testwait.Until(t, "the configuration", func() bool { return old.configOf("logs")["remote.log.copy.disable"] == "true" })
	old.run("backup", 0, "Not protected: the new records of logs: remote.log.copy.disable=true")
	startSite(t).run("restore --from "+old.config, 2, "logs is restored only up to its last upload", "remote.log.copy.disable=true")
}

func TestAFutureTimestampHasNoAge(t *testing.T) {
	began := time.Now().Add(-time.Minute)
	for after, want := range map[time.Duration]string{-time.Minute: "1m0s old", time.Second: "0s old", 50 * time.Minute: "age unknown"} {
		if got := describeAge(began.Add(after), began); !strings.HasPrefix(got, want) {
			t.Errorf("%v after the backup began: %s", after, got)
		}
	}
}

func TestAFileWithoutAStoreIsExplained(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	check(t, os.WriteFile(file, []byte("node.id=1"), 0o600))
	if _, _, err := readStoreConfig(file); err == nil || !strings.Contains(err.Error(), "KAFKA_RSM_CONFIG_* are not read") {
		t.Error(err)
	}
}

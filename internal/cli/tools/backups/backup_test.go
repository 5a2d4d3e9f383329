package backups

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/backup"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
	"barnabas/kafkatest"
)

func (s *site) bucket() *bucket.Bucket { return bucket.New(objectstore.Files(s.dir), bucket.Layout{}) }

func (s *site) generations() []int64 { return must(generation.List(s.t.Context(), s.bucket())) }

func TestGoodGenerationsAreNotRotatedAway(t *testing.T) {
	t.Parallel()
	s := startSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
	s.create("secret", 1)
	s.create("public", 1)
	s.commit("private", "public", 0)
	s.run("backup", 0)
	s.run("backup", 0)
	// With any ACL on a resource, only those whom it allows have access.
	group := topicACL("ALLOW", "bob", "LITERAL", "private")
	group.ResourceType = "GROUP"
	s.createACLs(group, topicACL("ALLOW", "bob", "PREFIXED", "sec"))
	await(t, "the ACLs", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 2 })
	for range backup.KeptGenerations {
		s.run("backup", 2, "INCOMPLETE", "any topic with a name such as sec-", "group private")
	}
	want := []int64{12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2}
	if got := s.generations(); !slices.Equal(got, want) {
		t.Errorf("the generations are %v", got)
	}
	check(t, s.node.Stop())
	startSite(t, withACLs()...).run("restore --from "+s.config, 1, "The newest generation is incomplete", "--generation 12")

	// A new cluster has the old prefix, and may have been formatted with the old cluster id.
	successor := startSiteIn(t, s.dir)
	successor.run("backup", 1, "the backups of another cluster")
	newest := must(generation.Read(t.Context(), s.bucket(), 12))
	newest.ClusterID = must(successor.Brokers(t.Context())).ClusterID
	check(t, generation.Write(t.Context(), s.bucket(), newest))
	successor.run("backup", 1, "no topic of generation 12 exists here")
	if got := s.generations(); !slices.Equal(got, want) {
		t.Errorf("after a backup of the new cluster, the generations are %v", got)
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
		return slices.ContainsFunc(must(filepath.Glob(s.dir+"/_backup/*/*")), func(path string) bool { return bytes.Contains(must(os.ReadFile(path)), []byte("hunter2")) })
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
		runner := backup.Runner{Options: backup.Options{Cluster: s.Cluster, Bucket: bucket.New(store, bucket.Layout{}), MaxTopicSize: 1 << 20, Progress: func(string, ...any) { store.step() }}}
		_, err := runner.Run(ctx)
		done = ctx.Err() == nil
		cancel()
		if done {
			check(t, err)
		}
		for _, number := range s.generations() {
			x := must(generation.Read(t.Context(), s.bucket(), number))
			if len(x.Lacks) > 0 || len(x.Topics) != 2 || x.Topics[0].Reason != "it is compacted and larger than 1 MiB" {
				t.Fatalf("step %d left %+v", step, x)
			}
			check(t, generation.ReadRecords(t.Context(), s.bucket(), number, *x.Topics[1].Partitions[0].Records, func(*record.Record) error { return nil }))
		}
	}
	if len(s.generations()) == 0 {
		t.Error("no generation was written")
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
	node := kafkatest.Start(t, kafkatest.Tiered(dir), kafkatest.Topic("t", 1))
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
	next := func(c *counter) {
		before := c.Load()
		await(t, c.text, func() bool { return c.Load() > before })
	}
	next(written)
	check(t, node.Stop())
	next(failed)
	check(t, node.Restart())
	next(written)
	check(t, os.Rename(dir, dir+".away"))
	next(failed)
	check(t, errors.Join(os.RemoveAll(dir), os.Rename(dir+".away", dir)))
	next(written)
	cancel()
	if code := <-exit; code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestDisabledUploadsAreNamed(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	check(t, old.Admin.AlterConfigs(t.Context(), client.TopicConfigs("logs"), client.Set("remote.log.copy.disable", "true")))
	await(t, "the configuration", func() bool { return old.configOf("logs")["remote.log.copy.disable"] == "true" })
	old.run("backup", 0, "Not protected: the new records of logs: remote.log.copy.disable=true")
	startSite(t).run("restore --from "+old.config, 0, "logs is restored only up to its last upload", "remote.log.copy.disable=true")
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

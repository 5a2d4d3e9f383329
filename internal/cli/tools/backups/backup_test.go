package backups

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

func (s *site) bucket() *bucket.Bucket { return bucket.New(objectstore.Files(s.dir), bucket.Layout{}) }

// points returns the numbers of the restore points, oldest first.
func (s *site) points() (numbers []int64) {
	for _, p := range listPoints(s.t, "--from", s.config, "--since", "1h").Points {
		numbers = append(numbers, p.Number)
	}
	return numbers
}

func (s *site) journal() journal.Location { return journal.Location{Store: objectstore.Files(s.dir)} }

// backUp takes a restore point of all topics. The site's store is the default of o.Bucket.
func (s *site) backUp(ctx context.Context, o backup.Options) (backup.Result, error) {
	o.Cluster = s.Cluster
	o.Bucket = cmp.Or(o.Bucket, s.bucket())
	o.Scope.Include = regexp.MustCompile("")
	runner := backup.New(o)
	defer runner.Close()
	return runner.Once(ctx)
}

func wantTexts(t *testing.T, lines []string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(strings.Join(lines, "\n"), text) {
			t.Errorf("%q is not in %q", text, lines)
		}
	}
}

func TestGoodGenerationsAreNotRotatedAway(t *testing.T) {
	t.Parallel()
	s := startSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
	s.create("secret", 1)
	s.create("public", 1)
	s.commit("private", "public", 0)
	s.copyAll()
	s.send(s.producer(nil), "public", "a")
	complete := s.copyAll().Number
	// With any ACL on a resource, only those whom it allows have access.
	group := topicACL("ALLOW", "bob", "LITERAL", "private")
	group.ResourceType = "GROUP"
	s.createACLs(group, topicACL("ALLOW", "bob", "PREFIXED", "sec"), topicACL("ALLOW", "bob", "LITERAL", kafka.ConsumerOffsetsTopic))
	testwait.Until(t, "the ACLs", func() bool { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) == 3 })
	p := s.producer(nil)
	for range 12 {
		s.send(p, "public", "a")
		wantTexts(t, must(s.backUp(t.Context(), backup.Options{Retention: time.Millisecond})).Point.Lacks, "any topic with a name such as sec-", "group private")
	}
	want := s.points()
	if len(want) != 13 || want[0] != complete {
		t.Errorf("the generations are %v, and the last complete one is %d", want, complete)
	}
	check(t, s.node.Stop())
	startSite(t, withACLs()...).run("restore --from "+s.config, 2, "lacks")

	// A new cluster has the old prefix, and may have been formatted with the old cluster id.
	successor := startSiteIn(t, s.dir)
	if _, err := successor.backUp(t.Context(), backup.Options{}); !errors.Is(err, backup.ErrOtherCluster) {
		t.Errorf("a backup of the new cluster: %v", err)
	}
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
	if _, err := successor.backUp(t.Context(), backup.Options{}); !errors.Is(err, backup.ErrOtherCluster) || !strings.Contains(err.Error(), "no topic of") {
		t.Errorf("a backup of a cluster with the old id: %v", err)
	}
	if got := s.points(); !slices.Equal(got, append(want, header.Number)) {
		t.Errorf("after a backup of a cluster with the old id, the generations are %v", got)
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
	s.copyAll()
	newest := must(journal.Open(s.t.Context(), s.journal())).Newest()
	id, saved, _ := newest.TopicNamed(topic)
	if saved.Kind != state.Copied {
		s.t.Errorf("the topic is %+v", saved)
	}
	if got := newest.Partitions[state.PartitionID{Topic: id}]; got.Start != 0 || got.End != end || got.Missing() > 0 {
		s.t.Errorf("the backup has %+v", got)
	}
	runOffline(s.t, "verify-backup --read-data --from "+s.config, 0)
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
	warnings := must(s.backUp(t.Context(), backup.Options{})).Warnings
	wantTexts(t, warnings, "The records of any-name are not protected", "include.connect.configs=true")
	if stored() {
		t.Error("the password is stored without a request")
	}
	warnings = append(warnings, must(s.backUp(t.Context(), backup.Options{ConnectConfigs: true})).Warnings...)
	wantTexts(t, warnings, "with any passwords in them")
	if output := strings.Join(warnings, "\n"); !stored() || strings.Contains(output, "hunter2") {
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
		_, err := s.backUp(ctx, backup.Options{Bucket: bucket.New(store, bucket.Layout{})})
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

func TestDisabledUploadsAreNamed(t *testing.T) {
	t.Parallel()
	old := startSite(t)
	old.fill("logs")
	check(t, old.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("logs"): {client.Set("remote.log.copy.disable", "true")}}))
	testwait.Until(t, "the configuration", func() bool { return old.configOf("logs")["remote.log.copy.disable"] == "true" })
	old.addTieredPoint()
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

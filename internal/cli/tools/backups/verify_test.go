package backups

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/verify"
	"barnabas/internal/base/testwait"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/remotelog/remoterec"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// record appends the start of a segment's upload to the metadata topic.
func (s *site) record(segment remotelog.Segment) {
	segment.State = remotelog.CopyStarted
	must(s.producer(nil).SendSync(s.t.Context(), client.ProducerRecord{Topic: remotelog.MetadataTopic, Value: must(catalog.EncodeSegment(segment))}))
}

func TestVerifyRemoteNamesEachDisagreement(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	segments := s.fill("logs")
	s.addTieredPoint()
	if output := s.run("verify-remote --read-data --grace 0s", 0, "Checked 3 segments", "9 objects"); strings.Contains(output, "Skipped") {
		t.Errorf("_backup/ or _clusters/ is not ignored: %s", output)
	}

	stray := segments[0]
	stray.ID = kafka.UUID{9}
	check(t, os.WriteFile(s.path(stray, bucket.LogSuffix), []byte("x"), 0o600))
	s.run("verify-remote", 2, "ORPHAN "+bucket.NameOf(stray).String()+".log")
	stray.Broker = kafka.NoBroker // so that the broker leaves it alone
	s.record(stray)
	s.run("verify-remote", 0, "are running: 1")

	data := must(os.ReadFile(s.path(segments[0], bucket.LogSuffix)))
	data[500] ^= 1
	check(t, os.WriteFile(s.path(segments[0], bucket.LogSuffix), data, 0o600))
	s.run("verify-remote", 0)
	s.run("verify-remote --read-data", 3, "DAMAGED "+bucket.NameOf(segments[0]).String()+".log", "checksum")

	stray.Partition.ID = kafka.UUID{8}
	s.record(stray)
	check(t, os.Truncate(s.path(segments[1], bucket.LogSuffix), 10))
	check(t, os.Remove(s.path(segments[2], bucket.IndexesSuffix)))
	s.run("verify-remote --grace 0s", 3, "UNKNOWN-TOPIC logs-0", "UNFINISHED-UPLOAD",
		"WRONG-SIZE "+bucket.NameOf(segments[1]).String()+".log", "MISSING "+bucket.NameOf(segments[2]).String()+".indexes")
}

// hookedStore runs a function before and after the listing of all objects.
type hookedStore struct {
	objectstore.Archive
	before, after func()
	listings      int
}

func (h *hookedStore) List(ctx context.Context, prefix, token string) (objectstore.Page, error) {
	if prefix == "" {
		h.listings++
		h.before()
		defer h.after()
	}
	return h.Archive.List(ctx, prefix, token)
}

func (s *site) verify(store objectstore.Archive) []verify.Finding {
	return must(verify.Run(s.t.Context(), verify.Options{Cluster: s.Cluster, Bucket: bucket.New(store, bucket.Layout{}), ReadData: true,
		Grace: time.Hour, Pause: 10 * time.Millisecond, Parallelism: 2, Progress: func(string, ...any) {}})).Findings
}

func TestVerifyRemoteIgnoresWhatChangesMeanwhile(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.fill("logs")
	id := must(s.Topic(t.Context(), "logs")).Partition(0)
	// Segments are uploaded before the listing, and they and older ones are deleted after it.
	store := &hookedStore{Archive: objectstore.Files(s.dir), before: func() {
		s.send(s.producer(nil), "logs", "pad7", "pad8", "pad9", "pad10")
		s.awaitUpload("logs", 10)
	}, after: func() {
		must(s.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "logs"}: 8}))
		var segments inspect.Catalog
		testwait.Until(t, "the deletions", func() bool {
			check(t, segments.CatchUp(t.Context(), s.Cluster))
			return len(segments.All(id)) == 1
		})
	}}
	if findings := s.verify(store); len(findings) > 0 || store.listings != 1 {
		t.Errorf("%d listings, false alarms: %v", store.listings, findings)
	}
}

func TestVerifyRemoteFindsAGap(t *testing.T) {
	t.Parallel()
	s := startSite(t, testnode.Retention())
	lost := s.fill("logs")[1]
	check(t, s.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("logs"): {client.Set("local.retention.bytes", "1")}}))
	testwait.Until(t, "the local deletions", func() bool {
		return must(s.Positions(t.Context(), []kafka.TopicIDPartition{lost.Partition}))[lost.Partition].LocalStart >= 4
	})
	lost.Broker = kafka.NoBroker
	p := s.producer(nil)
	// After a record that it cannot read, the leader does not raise its log start past the deleted segment.
	must(p.SendSync(t.Context(), client.ProducerRecord{Topic: remotelog.MetadataTopic, Value: []byte("unreadable")}))
	for _, lost.State = range []remotelog.State{remotelog.DeleteStarted, remotelog.DeleteFinished} {
		must(p.SendSync(t.Context(), client.ProducerRecord{Topic: remotelog.MetadataTopic, Value: must(catalog.EncodeUpdate(lost))}))
	}
	findings := s.verify(objectstore.Files(s.dir))
	want := verify.Finding{Kind: verify.Gap, Subject: "logs-0", Detail: "offsets 2 to 3 are neither on the leader nor in a remote segment"}
	if len(findings) == 0 || findings[0] != want || findings[len(findings)-1].Kind != verify.UnreadableMetadata {
		t.Errorf("findings: %v", findings)
	}
}

// A broker that kept an earlier partition count of the metadata topic wrote such records.
func TestMetadataInAPartitionThatBrokersDoNotReadIsReported(t *testing.T) {
	t.Parallel()
	s := startSite(t, kafkatest.Config("rlmm.config.remote.log.metadata.topic.num.partitions", "2"))
	segment := s.fill("logs")[0]
	s.run("verify-remote", 0)
	segment.ID = kafka.UUID{9}
	segment.Broker = kafka.NoBroker
	segment.State = remotelog.CopyStarted
	other := 1 - remoterec.Partition(segment.Partition, 2)
	must(s.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: remotelog.MetadataTopic, Partition: &other, Value: must(catalog.EncodeSegment(segment))}))
	s.run("verify-remote", 3, "MISPLACED-METADATA logs-0", "brokers read only partition")
}

package node

import (
	"errors"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// The topic is created as Apache Kafka does it, without retention.bytes, before tiering is enabled.
func TestRemoteMetadataKeepsItsRecords(t *testing.T) {
	t.Parallel()
	const metadata = kafka.RemoteLogMetadataTopic
	dir := t.TempDir()
	tiering := []string{"remote.log.storage.system.enable=true", "rsm.config.storage.backend.class=" + bucket.FileSystemClass, "rsm.config.storage.root=" + t.TempDir()}
	f := start(t, dir)
	f.create(metadata, 1, map[string]*string{"retention.ms": new("-1")})
	f.produce(metadata, 0, 10)
	f.create("other", 1, nil)
	f.produce("other", 0, 10)
	f.stop()
	f = start(t, dir, tiering...)
	f.create("tiered", 1, map[string]*string{"remote.storage.enable": new("true")})
	f.stop()

	f = start(t, dir, append(tiering, "log.retention.bytes=0", "log.retention.check.interval.ms=10", "log.initial.task.delay.ms=0")...)
	c, _ := f.client()
	admin := kadm.NewClient(c)
	startOf := func(topic string) int64 {
		offsets, err := admin.ListStartOffsets(testwait.Context(t), topic)
		if err != nil {
			t.Fatal(err)
		}
		return offsets[topic][0].Offset
	}
	testwait.Until(t, "retention has run", func() bool { return startOf("other") == 10 })
	f.produce("other", 10, 1)
	testwait.Until(t, "retention has run again", func() bool { return startOf("other") == 11 })
	deleted, err := admin.DeleteRecords(testwait.Context(t), kadm.Offsets{metadata: {0: {Topic: metadata, At: 4}}})
	if err != nil || !errors.Is(deleted.Error(), kerr.PolicyViolation) {
		t.Errorf("DeleteRecords: %v, %v", deleted.Error(), err)
	}
	if start := startOf(metadata); start != 0 {
		t.Errorf("the log start is %d", start)
	}
}

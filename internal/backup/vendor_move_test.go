package backup

import (
	"maps"
	"slices"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/standby"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// The source has the traits of Redpanda and of Confluent Cloud, and two values that no translation knows.
func TestAWholeMoveFromAVendor(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	v := vendors["Redpanda"].vendor
	v.hidesOffsets = true
	v.defaults = maps.Clone(v.defaults)
	v.defaults["message.timestamp.type"] = "BrokerTime"
	v.defaults["retention.ms"] = "infinite"
	s := startVendorSite(t, v, kafkatest.Config("transaction.max.timeout.ms", "3600000"), kafkatest.Config("log.retention.hours", "24"))
	s.locked(s.commit)
	r := s.openRunner(nil)
	// Without __consumer_offsets, only a round that finds no new transaction knows that the offsets match the records.
	for range 2 {
		must(r.Once(ctx))
	}

	target := connect(t, testnode.Start(t, kafkatest.Config("log.retention.ms", "86400000")))
	follower := standby.New(standby.Options{Cluster: target, Backup: r.Bucket, Configs: map[string]string{"segment.ms": "5000000", "flush.ms": "1"}})
	check(t, follower.Once(ctx))
	if status := follower.Status(); status.Topics != 2 || len(status.Failures) > 0 || !hasText(status.Warnings, "does not get message.timestamp.type=BrokerTime") {
		t.Fatalf("the status is %+v", status)
	}

	options := standby.PromotionOptions{Cluster: target, Backup: r.Bucket, Source: connect(t, s.mock), Timeout: 20 * time.Second, WritersStopped: true, IdleTime: 3 * time.Second,
		Configs: map[string]string{"flush.ms": "never"}, Progress: func(string, ...any) {}, Waiting: func([]string) {}}
	if problems := must(standby.PlanPromotion(ctx, options)).Problems; !hasText(problems, "flush.ms") {
		t.Errorf("an invalid override gives the problems %q", problems)
	}
	options.Configs["flush.ms"] = "2"
	report := must(standby.Promote(ctx, options))
	said := slices.Concat(report.Notes, report.Warnings)
	for _, want := range []string{"the same records and committed offsets", "Topic table gets retention.ms=-1, which deletes nothing", "intended: transaction.max.timeout.ms=3600000 (the target has 900000)."} {
		if !hasText(said, want) {
			t.Errorf("the report lacks %q: %q", want, said)
		}
	}
	if len(report.Losses) > 0 || hasText(said, "may repeat") {
		t.Errorf("the report has the losses %q, and says %q", report.Losses, said)
	}

	want := map[string]string{"retention.ms": "-1", "delete.retention.ms": "9223372036854", "segment.ms": "5000000", "flush.ms": "2", "max.message.bytes": "1048576", "max.compaction.lag.ms": "9223372036854"}
	if got := must(target.Configs(ctx, client.TopicConfigs, []string{"plain"}))["plain"].Own; !maps.Equal(got, want) {
		t.Errorf("the promoted topic has %v", got)
	}
	for _, topic := range []string{"plain", "table"} {
		var keys []string
		check(t, target.Read(ctx, must(target.Ranges(ctx, must(target.Topic(ctx, topic)))), func(r *client.Record) error {
			keys = append(keys, string(r.Key))
			return nil
		}))
		if !slices.Equal(keys, []string{"0", "1"}) {
			t.Errorf("%s has the keys %q", topic, keys)
		}
	}
}

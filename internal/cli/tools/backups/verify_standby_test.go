package backups

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/compare"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// compareWith compares a standby with a site's backup, without long waits.
func (s *site) compareWith(from *site, amend ...func(*compare.Options)) *compare.Report {
	s.t.Helper()
	o := compare.Options{Cluster: s.Cluster, Backup: from.bucket(), Pause: 20 * time.Millisecond, Progress: func(string, ...any) {}}
	for _, change := range amend {
		change(&o)
	}
	return must(compare.Run(s.t.Context(), o))
}

func TestAStandbyIsComparedWithItsBackup(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t, withACLs()...)
	target := startPlainSite(t, withACLs()...)
	acl := topicACL("ALLOW", "billing", "LITERAL", "orders")
	quota := func(value float64) client.QuotaChange {
		return client.QuotaChange{Entity: client.QuotaEntity{"user": new("billing")}, Ops: []client.QuotaOp{{Key: "producer_byte_rate", Value: &value}}}
	}
	source.createACLs(acl)
	check(t, source.Admin.AlterClientQuotas(t.Context(), quota(1000)))
	source.createKnown("orders", 2, "retention.ms=86400000")
	source.createKnown("app-store-changelog", 1, "cleanup.policy=compact")
	source.write("app-store-changelog", "k", "k")
	source.write("orders", "deleted", "a", "b")
	must(source.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "orders"}: 1}))
	aborted := source.begin("aborted")
	source.send(aborted, "orders", "never")
	check(t, aborted.AbortTransaction(t.Context()))
	source.awaitMarkers("orders", 5)
	source.send(source.begin("open"), "orders", "open")
	source.write("orders", "after")
	source.commit("app", "orders", 2)
	source.commit("ahead", "orders", 7)
	source.copyAll()
	verify := "verify-standby --from " + source.config
	target.call(verify, 1, "the cluster is no standby")
	target.follow(source)
	target.call(verify, 0, "4 records in 3 partitions of 2 topics, 2 group positions, 1 ACL and 1 quota", "The standby equals its backup")
	target.call(verify+" --topic missing", 1, "follows no topic missing")

	// The follower applies a point between the choice of the compared one and the reading of the standby.
	source.write("app-store-changelog", "k")
	must(source.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "orders"}: 2}))
	check(t, source.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("orders"): {client.Set("retention.ms", "172800000")}}))
	testwait.Equal(t, "the retention", "172800000", func() string { return source.configOf("orders")["retention.ms"] })
	source.commit("app", "orders", 3)
	source.copyAll()
	attempts := 0
	report := target.compareWith(source, func(o *compare.Options) {
		o.Progress = func(format string, _ ...any) {
			if strings.HasPrefix(format, "comparing the settings") {
				attempts++
				target.follow(source)
			}
		}
	})
	wantEqual(t, "the findings and attempts with a newer point", fmt.Sprint(report.Differences, report.Incomplete, attempts), "[] [] 1")

	must(target.Admin.DeleteACLs(t.Context(), acl.Filter()))
	check(t, target.Admin.AlterClientQuotas(t.Context(), quota(5)))
	check(t, target.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("orders"): {client.Set("retention.ms", "1")}}))
	target.deleteTopic("app-store-changelog")
	target.call(verify, 3, "lacks this ACL", "The quota producer_byte_rate", `retention.ms of topic orders is "1"`, "lacks topic app-store-changelog", "4 differences")
}

// importLog replaces partition 0 of a followed topic by records of the form OFFSET:KEY=VALUE, or OFFSET:KEY for a
// tombstone.
func (s *site) importLog(topic string, timestamp time.Time, records string) {
	ctx := s.t.Context()
	name := kafka.TopicPartition{Topic: topic}
	check(s.t, importer.Reset(ctx, s.Cluster, []kafka.TopicPartition{name}))
	held := must(importer.Open(ctx, s.Cluster, []kafka.TopicPartition{name}))
	defer held.Close()
	for text := range strings.FieldsSeq(records) {
		r := record.Record{Timestamp: timestamp.UnixMilli()}
		must(fmt.Sscanf(text, "%d:%s", &r.Offset, &text))
		key, value, hasValue := strings.Cut(text, "=")
		r.Key = []byte(key)
		if hasValue {
			r.Value = []byte(value)
		}
		builder := record.NewBuilder(record.BatchOptions{BaseOffset: r.Offset})
		builder.Append(r)
		check(s.t, held.Append(ctx, name, must(builder.Build())))
	}
	check(s.t, held.Flush(ctx))
}

func TestOnlyCompactionExplainsARecordThatOneSideLacks(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	const whole = "0:a=1 1:b=1 2:c=1 3:a=2 4:b 5:c=2 6:d=1"
	cases := map[string]struct{ log, want string }{
		"plain-equal":       {log: whole},
		"plain-value":       {log: strings.Replace(whole, "a=2", "a=3", 1), want: "offset 3 differs in its value"},
		"plain-empty":       {log: strings.Replace(whole, "4:b", "4:b=", 1), want: "offset 4 differs in its value"},
		"plain-key":         {log: strings.Replace(whole, "c=1", "x=1", 1), want: "offset 2 differs in its key"},
		"plain-hole":        {log: strings.Replace(whole, "2:c=1", "", 1), want: "lacks the record at offset 2"},
		"plain-short":       {log: strings.Replace(whole, "6:d=1", "", 1), want: "lacks the record at offset 6"},
		"plain-long":        {log: whole + " 7:e=1", want: "ends at offset 8 on the standby"},
		"table-compacted":   {log: "3:a=2 4:b 5:c=2 6:d=1"},
		"table-expired":     {log: "3:a=2 5:c=2 6:d=1"},
		"table-lost":        {log: "0:a=1 4:b 5:c=2 6:d=1", want: "lacks the record at offset 3"},
		"table-resurrected": {log: "1:b=1 3:a=2 5:c=2 6:d=1", want: "lacks the tombstone at offset 4"},
		"table-short":       {log: "3:a=2 4:b 5:c=2", want: "lacks the record at offset 6"},
	}
	timestamp := time.Now()
	p := source.producer(nil)
	for name := range cases {
		source.createKnown(name, 1, "cleanup.policy="+map[string]string{"plain": "delete", "table": "compact"}[name[:5]])
		for text := range strings.FieldsSeq(whole) {
			r := client.ProducerRecord{Topic: name, Key: []byte(text[2:3]), Timestamp: timestamp}
			if _, value, hasValue := strings.Cut(text, "="); hasValue {
				r.Value = []byte(value)
			}
			p.Send(t.Context(), r, func(_ client.RecordMetadata, err error) { check(t, err) })
		}
	}
	check(t, p.Flush(t.Context()))
	source.copyAll()
	target.follow(source)
	for name, c := range cases {
		target.importLog(name, timestamp, c.log)
	}
	for _, maxKeys := range []int{0, 1} {
		report := target.compareWith(source, func(o *compare.Options) { o.MaxKeys = maxKeys })
		for name, c := range cases {
			others := func(text string) bool { return !strings.Contains(text, name+"-0") }
			got := strings.Join(slices.DeleteFunc(slices.Concat(report.Differences, report.Incomplete), others), " ")
			if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
				t.Errorf("%s with %d keys: got %q, want %q", name, maxKeys, got, c.want)
			}
		}
	}
}

func TestAReloadDuringAComparisonIsNoDifference(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	id, _, _ := source.copyAll().TopicNamed("orders")
	source.amendPoint(func(p *state.Point) {
		p.Partitions[state.PartitionID{Topic: id}] = state.Partition{Wanted: 2, Issued: 2, Progress: state.Progress{Fresh: true}}
	})
	target.follow(source)
	report := target.compareWith(source, func(o *compare.Options) { o.Timeout = time.Millisecond })
	wantEqual(t, "the differences before the reload", fmt.Sprint(report.Differences), "[]")
	wantSentence(t, report.Incomplete, "orders-0 was not compared")

	source.write("orders", "c")
	source.copyAll()
	report = target.compareWith(source, func(o *compare.Options) {
		o.Timeout = time.Millisecond
		o.Progress = func(format string, _ ...any) {
			if strings.HasPrefix(format, "comparing the settings") {
				target.follow(source)
			}
		}
	})
	wantEqual(t, "the findings", fmt.Sprint(report.Differences, report.Incomplete), "[] []")
}

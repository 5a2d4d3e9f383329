package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// follow applies the newest point of a site's backup with a new follower, as after a crash.
func (s *site) follow(from *site, amend ...func(*standby.Options)) standby.Status {
	s.t.Helper()
	f := s.newFollower(from, amend...)
	check(s.t, f.Once(s.t.Context()))
	return f.Status()
}

func (s *site) newFollower(from *site, amend ...func(*standby.Options)) *standby.Follower {
	o := standby.Options{Cluster: s.Cluster, Backup: from.bucket(), Interval: 10 * time.Millisecond, DeletedRetention: time.Hour}
	for _, change := range amend {
		change(&o)
	}
	return standby.New(o)
}

// keepFollowing runs a follower until the end of the test.
func (s *site) keepFollowing(from *site) *standby.Follower {
	f := s.newFollower(from)
	ctx, stop := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = f.Run(ctx) })
	s.t.Cleanup(func() {
		stop()
		running.Wait()
	})
	return f
}

func awaitPoint(t *testing.T, f *standby.Follower, point state.Point) {
	t.Helper()
	testwait.NoError(t, "the follower", func() error {
		if status := f.Status(); status.Applied.Number < point.Number {
			return fmt.Errorf("it has %+v, want point %d", status, point.Number)
		}
		return nil
	})
}

func (s *site) begin(id string) *client.Producer {
	p := s.producer(client.Properties{"transactional.id": id})
	check(s.t, p.InitTransactions(s.t.Context()))
	check(s.t, p.BeginTransaction())
	return p
}

// awaitMarkers waits until partition 0 of a topic has an end, which includes the markers that follow a commit or an abort.
func (s *site) awaitMarkers(topic string, end int64) {
	s.t.Helper()
	partition := client.TopicPartition{Topic: topic}
	testwait.Equal(s.t, "the log end", end, func() int64 {
		return must(s.Admin.ListOffsets(s.t.Context(), client.LatestOffset, partition))[partition]
	})
}

func (s *site) isFollowed(topic string) bool {
	configs, err := s.Configs(s.t.Context(), client.TopicConfigs, []string{topic})
	_, followed := configs[topic].FollowedTopic()
	return err == nil && followed
}

func wantSentence(t *testing.T, sentences []string, part string) {
	t.Helper()
	if !slices.ContainsFunc(sentences, func(s string) bool { return strings.Contains(s, part) }) {
		t.Errorf("%q lacks %q", sentences, part)
	}
}

func TestAStandbyFollowsTopicsAndIsPromotedAfterADisaster(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 1, "retention.ms=86400000", "max.message.bytes=70000")
	source.write("orders", "a", "b", "c")
	follower := target.keepFollowing(source)
	awaitPoint(t, follower, source.copyAll())

	source.write("orders", "d")
	must(source.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "orders"}: 1}))
	check(t, source.Admin.CreatePartitions(t.Context(), client.NewPartitions{Topic: "orders", Total: 3}))
	check(t, source.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("orders"): {client.Set("retention.ms", "172800000"), client.Unset("max.message.bytes")}}))
	source.createKnown("later", 1)
	source.write("later", "x")
	source.commit("billing", "orders", 2)
	point := source.copyAll()
	awaitPoint(t, follower, point)
	if status := follower.Status(); status.Topics != 2 || status.Partitions != 4 || !status.CompleteUpTo.Equal(point.Began) || len(status.Failures) > 0 {
		t.Errorf("the status is %+v", status)
	}
	target.restore(source, "", 1, "belongs to a standby")

	source.wantUnchanged()
	target.promote(source, "--source-lost", 0, "The window of loss begins", "Nothing was changed")
	if !target.isFollowed("orders") {
		t.Fatal("the plan has released the topic")
	}
	target.promote(source, "--source-lost --execute", 0, "Promoted 2 topics")
	target.wantRecords("orders", "1:b 2:c 3:d")
	target.wantRecords("later", "0:x")
	target.wantOffset("billing", "orders", 2)
	if got := fmt.Sprint(target.configOf("orders"), must(target.Topic(t.Context(), "orders")).Partitions); got != "map[retention.ms:172800000] 3" {
		t.Errorf("the configuration and the partitions are %s", got)
	}
	testwait.Equal(t, "the phase", standby.Promoted, func() standby.Phase { return follower.Status().Phase })
	target.promote(source, "--source-lost --execute", 0, "It is not repeated")
}

func TestAPartitionStopsAtItsFirstOpenTransaction(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 1)
	// The abort marker comes after the first record of a transaction that is still open.
	aborted := source.begin("aborted")
	source.send(aborted, "orders", "never")
	slow := source.begin("slow")
	source.send(slow, "orders", "slow")
	check(t, aborted.AbortTransaction(t.Context()))
	source.awaitMarkers("orders", 3)
	source.write("orders", "plain")
	source.copyAll()
	target.follow(source)

	check(t, slow.CommitTransaction(t.Context()))
	source.awaitMarkers("orders", 5)
	source.send(source.begin("open"), "orders", "open")
	source.write("orders", "last")
	source.copyAll()
	target.follow(source)
	target.promote(source, "--source-lost --execute", 0, "open at the restore point (1)")
	target.wantRecords("orders", "1:slow 3:plain 6:last")
}

func TestOnlyThePartitionWithAChangedHistoryIsLoadedAgain(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 2)
	source.write("orders", "a", "b")
	must(source.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Partition: new(int32(1)), Key: []byte("other")}))
	point := source.copyAll()
	target.follow(source)

	// The backup has found the log replaced, and has not copied the new one yet.
	id, _, _ := point.TopicNamed("orders")
	source.amendPoint(func(p *state.Point) {
		p.Partitions[state.PartitionID{Topic: id}] = state.Partition{Wanted: 2, Issued: 2, Progress: state.Progress{Fresh: true}}
	})
	status := target.follow(source)
	wantSentence(t, status.Failures, "orders-0 waits to be loaded again")
	if status.Reloads != 0 {
		t.Errorf("%d partitions were emptied before the backup had their records", status.Reloads)
	}
	source.copyAll()
	status = target.follow(source)
	if status.Reloads != 1 || status.ImportedBytes > 3*record.HeaderSize || status.ImportedBytes == 0 {
		t.Errorf("the status is %+v, want the two batches of one partition", status)
	}
	target.promote(source, "--source-lost --execute", 0)
	if got := len(target.records("orders")); got != 3 {
		t.Errorf("the topic has %d records, want 3", got)
	}
}

func TestADeletedTopicStaysUntilAPointIsPastItsRetention(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	for _, name := range []string{"accident", "obsolete", "kept"} {
		source.createKnown(name, 1)
		source.write(name, "a")
	}
	source.commit("billing", "accident", 1)
	source.copyAll()
	target.follow(source)
	source.write("accident", "b")
	source.copyAll()
	source.deleteTopic("accident")
	source.deleteTopic("obsolete")
	source.copyAll()
	// The clock is past this retention, but the point is not.
	if status := target.follow(source, func(o *standby.Options) { o.DeletedRetention = 0 }); len(status.Deleted) != 2 {
		t.Fatalf("the deleted topics are %+v", status.Deleted)
	}
	target.promote(source, "--source-lost", 2, "the standby still has them: accident, obsolete", "2 of the cluster's 3 topics were deleted")
	target.promote(source, "--source-lost --topic accident", 1, "add --deleted")
	target.promote(source, "--deleted --topic accident --execute", 0)
	target.wantRecords("accident", "0:a 1:b")
	target.wantOffset("billing", "accident", 1)
	target.promote(source, "--source-lost", 0, "the standby still has them: obsolete")

	source.write("kept", "b")
	source.copyAll()
	target.follow(source, func(o *standby.Options) { o.DeletedRetention = 0 })
	testwait.Equal(t, "the topics", fmt.Sprint([]string{kafka.StandbyStateTopic, kafka.StandbyPointsTopic, "accident", "kept"}), func() string {
		return fmt.Sprint(slices.DeleteFunc(slices.Sorted(slices.Values(must(target.Admin.ListTopics(t.Context())))), kafka.IsInternalTopic))
	})
}

func TestAPromotionOffersADeletedTopicWhoseNameWasUsedAgain(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	names := []string{"accident", "intended", "unused"}
	for _, name := range names {
		source.createKnown(name, 1)
	}
	source.commit("billing", "accident", 0)
	source.write("accident", "old")
	source.write("intended", "old", "older", "oldest")
	source.copyAll()
	target.follow(source)
	for _, name := range names {
		source.deleteTopic(name)
		source.createKnown(name, 2)
		source.write(name, "new")
	}
	source.copyAll()
	if status := target.follow(source); len(status.Deleted) != 2 || !status.Deleted[0].NameInUse || status.Topics != 1 {
		t.Errorf("the status is %+v, want the two old topics that have records", status)
	}
	target.promote(source, "--source-lost", 2, "2 of the cluster's 2 topics were deleted")
	target.promote(source, "--source-lost --topic accident", 0, "--topic accident --deleted")
	target.promote(source, "--deleted --topic accident --execute", 0)
	target.promote(source, "--source-lost --topic intended --topic unused --execute", 0, "replaces it by the new one")
	target.wantRange("intended", 0, 1)
	target.wantRecords("accident", "0:old")
	target.wantRecords("intended", "0:new")
	target.wantRecords("unused", "0:new")
}

func TestAPromotionNamesTheGroupsThatReadAReplacedTopic(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	for _, name := range []string{"re", "stays"} {
		source.createKnown(name, 1)
		source.write(name, "old")
	}
	source.copyAll()
	target.follow(source)
	for group, topic := range map[string]string{"s1": "re", "s2": "stays"} {
		consumer := target.join(group, topic)
		defer func() { check(t, consumer.Close()) }()
	}
	source.deleteTopic("re")
	source.createKnown("re", 1)
	source.write("re", "new", "newer")
	source.copyAll()
	target.follow(source)
	const warning = "These groups are reading them: s1."
	wantNoText(t, target.promote(source, "--source-lost --topic stays", 0), "are reading")
	target.promote(source, "--source-lost --topic re", 0, warning)
	target.promoteAsLost(source, "--topic re", warning)
}

func TestTheFollowerChangesNothingThatItDidNotCreate(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t, withACLs()...)
	target := startPlainSite(t, withACLs()...)
	shared := topicACL("ALLOW", "both", "LITERAL", "orders")
	revoked := topicACL("ALLOW", "leaver", "PREFIXED", "ord")
	own := topicACL("ALLOW", "operator", "LITERAL", "*")
	setQuota := func(s *site, user string, value *float64) {
		check(t, s.Admin.AlterClientQuotas(t.Context(), client.QuotaChange{Entity: client.QuotaEntity{"user": &user}, Ops: []client.QuotaOp{{Key: "producer_byte_rate", Value: value}}}))
	}
	access := func(s *site) string {
		var all []string
		for _, acl := range must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{})) {
			all = append(all, acl.Principal)
		}
		for _, q := range must(s.Admin.DescribeClientQuotas(t.Context(), client.QuotaFilter{})) {
			all = append(all, fmt.Sprint(*q.Entity["user"], "=", q.Values["producer_byte_rate"]))
		}
		return strings.Join(slices.Sorted(slices.Values(all)), " ")
	}
	wantAccess := func(s *site, want string) {
		t.Helper()
		testwait.Equal(t, "the ACLs and quotas", want, func() string { return access(s) })
	}
	target.createACLs(shared, own)
	setQuota(target, "both", new(1000.0))
	target.createKnown("local", 1)
	source.createACLs(shared, revoked)
	setQuota(source, "both", new(2000.0))
	setQuota(source, "leaver", new(3000.0))
	source.createKnown("local", 2, "retention.ms=1000")
	source.createKnown("orders", 1)
	wantAccess(source, "User:both User:leaver both=2000 leaver=3000")
	wantAccess(target, "User:both User:operator both=1000")
	source.copyAll()
	status := target.follow(source)
	target.write("local", "mine")
	wantSentence(t, status.Failures, "Topic local is not followed")
	wantSentence(t, status.Warnings, "keeps its own producer_byte_rate")
	if !status.CompleteUpTo.IsZero() || !target.isFollowed("orders") {
		t.Errorf("the status is %+v", status)
	}
	target.promote(source, "--source-lost --execute", 1, "The standby has a topic local of its own")
	wantAccess(target, "User:both User:leaver User:operator both=1000 leaver=3000")

	must(source.Admin.DeleteACLs(t.Context(), shared.Filter(), revoked.Filter()))
	setQuota(source, "both", nil)
	setQuota(source, "leaver", nil)
	source.deleteTopic("local")
	wantAccess(source, "")
	source.copyAll()
	source.write("orders", "a")
	source.copyAll()
	target.follow(source, func(o *standby.Options) { o.DeletedRetention = 0 })
	wantAccess(target, "User:both User:operator both=1000")
	target.wantRecords("local", "0:mine")
}

func TestAStandbyRefusesAnotherBackupAndItsOwn(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	other := startPlainSite(t)
	target := startPlainSite(t)
	for _, s := range []*site{source, other} {
		s.createKnown("orders", 1)
		s.write("orders", "a")
		s.copyAll()
	}
	target.promote(source, "--source-lost", 1, "the cluster is no standby")
	target.follow(source)
	wantSentence(t, []string{fmt.Sprint(target.newFollower(other).Once(t.Context()))}, "the standby follows the backup")
	target.promote(other, "--source-lost --execute", 1, "the standby follows the backup")
	target.promote(source, "--source "+other.node.Addr(), 1, "but the backup is of cluster")
	wantSentence(t, []string{fmt.Sprint(source.newFollower(source).Once(t.Context()))}, "it must name the standby")
}

func TestTheFollowerSaysWhatItsPointLacks(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	source.amendPoint(func(p *state.Point) { p.Lacks = []string{"topic secret and its configuration"} })
	wantSentence(t, target.follow(source).Warnings, "lacks topic secret")
}

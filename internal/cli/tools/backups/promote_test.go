package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/standby/quiesce"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/kafkatest"
)

// sameAtSource is in the result of each planned promotion without a loss.
const sameAtSource = "the same records and committed offsets as the promoted topics"

// asSource returns the options of a planned promotion that takes the pauses between a test's steps for no producer's.
func (s *site) asSource() string {
	return "--source " + s.node.Addr() + " --writers-stopped --idle-time 3s"
}

func (s *site) clusterID() string { return must(s.Admin.DescribeCluster(s.t.Context())).ID }

// confirmed adds to the options of a promotion after a disaster, so that it does not wait for the backup's next point.
func (s *site) confirmed(line string) string {
	if strings.Contains(line, "--confirm-cluster") {
		return line
	}
	return strings.Replace(line, "--source-lost", "--source-lost --confirm-cluster="+s.clusterID(), 1)
}

// promote runs the command on a standby. It checks the exit code, and that the output has some texts.
func (s *site) promote(from *site, line string, exit int, texts ...string) string {
	s.t.Helper()
	stdout, stderr, got := tooltest.CallLine(Run, fmt.Sprintf("promote --bootstrap-server %s --from %s %s", s.node.Addr(), from.config, s.confirmed(line)))
	if got != exit {
		s.t.Fatalf("promote %s: exit code %d, want %d\n%s%s", line, got, exit, stdout, stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stdout+stderr, text) {
			s.t.Errorf("promote %s: the output lacks %q\n%s%s", line, text, stdout, stderr)
		}
	}
	return stdout + stderr
}

// promoteWith runs a planned promotion of the whole cluster, and calls onStep with each step that it reports.
func (s *site) promoteWith(ctx context.Context, from *site, onStep func(step string), amend ...func(*standby.PromotionOptions)) (*standby.Report, error) {
	o := standby.PromotionOptions{Cluster: s.Cluster, Backup: from.bucket(), Source: from.Cluster, Timeout: testwait.Limit,
		WritersStopped: true, ConfirmedCluster: s.clusterID(), IdleTime: quiesce.MinIdleTime,
		Progress: func(format string, args ...any) { onStep(fmt.Sprintf(format, args...)) },
		Waiting:  func(reasons []string) { onStep("waiting for " + strings.Join(reasons, "; ")) }}
	for _, change := range amend {
		change(&o)
	}
	return standby.Promote(ctx, o)
}

// startFollowedPair returns a source with the records a and b in the topic orders, and a standby that has them.
func startFollowedPair(t *testing.T) (source, target *site) {
	source = startPlainSite(t, withACLs()...)
	target = startPlainSite(t, withACLs()...)
	source.createKnown("orders", 1)
	source.write("orders", "a", "b")
	source.commit("billing", "orders", 1)
	source.copyAll()
	target.follow(source)
	return source, target
}

func TestAPlannedPromotionNamesWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	planned := source.asSource()
	open := source.begin("payments-7")
	source.send(open, "orders", "c")
	source.copyAll()
	member := source.join("billing", "orders")
	source.write("orders", "d")
	source.commit("audit", "orders", 1)
	source.createKnown("unseen", 1)
	check(t, source.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("orders"): {client.Set("retention.ms", "-1")}}))
	source.createACLs(topicACL("ALLOW", "new", "LITERAL", "orders"))
	reasons := []string{"records of these topics: orders", "offsets of these groups: audit", "stop and leave: billing", "transactions to end: payments-7 in orders",
		"leaves one behind): unseen", "configurations of these topics: orders", "changed ACLs"}
	target.promote(source, planned, 0, reasons...)
	target.promote(source, planned+" --execute --timeout 0s", 1, append(reasons, "nothing was promoted")...)

	check(t, open.CommitTransaction(t.Context()))
	source.awaitMarkers("orders", 5)
	check(t, member.Close())
	source.copyAll()
	target.promote(source, planned+" --execute", 0, sameAtSource)
	target.wantRecords("orders", "0:a 1:b 2:c 3:d")
	target.wantRange("orders", 0, 5)
	target.wantOffset("billing", "orders", 1)
	target.wantOffset("audit", "orders", 1)
}

func TestAPlannedPromotionReportsAWriteAfterItsPoint(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	report, err := target.promoteWith(t.Context(), source, func(step string) {
		if step == "opening orders" {
			source.write("orders", "late")
		}
	})
	check(t, err)
	wantSentence(t, report.Losses, "The source has changed during the promotion")
	if slices.ContainsFunc(report.Notes, func(note string) bool { return strings.Contains(note, sameAtSource) }) {
		t.Errorf("the notes are %q", report.Notes)
	}
	target.promote(source, "--execute "+source.asSource(), 2, "The source has changed")
}

func TestAPlannedPromotionTakesAWriteDuringItsCatchUp(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	written := false
	report, err := target.promoteWith(t.Context(), source, func(step string) {
		if strings.HasPrefix(step, "bringing the standby") && !written {
			written = true
			source.write("orders", "late")
			source.copyAll()
		}
	})
	check(t, err)
	wantSentence(t, report.Notes, sameAtSource)
	target.wantRecords("orders", "0:a 1:b 2:late")
}

func TestTheDenialOfWritesStaysAtTheSource(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	denials := func(s *site) int {
		return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{Permission: "DENY"})))
	}

	interrupted, interrupt := context.WithCancel(t.Context())
	_, err := target.promoteWith(interrupted, source, func(step string) {
		if strings.HasPrefix(step, "bringing the standby") {
			interrupt()
		}
	})
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "the source accepts writes again") {
		t.Fatalf("the interrupted promotion has returned %v", err)
	}
	testwait.Equal(t, "the denials after a promotion that did not begin", 0, func() int { return denials(source) })

	// A last write makes the promotion take a point that has the ACL.
	written := false
	report, err := target.promoteWith(t.Context(), source, func(step string) {
		if strings.HasPrefix(step, "bringing the standby") && !written {
			written = true
			source.write("orders", "super")
			if len(source.copyAll().Access.ACLs) != 2 {
				t.Error("the point lacks the denial")
			}
		}
	})
	check(t, err)
	wantSentence(t, report.Notes, "The source has ACLs that deny writes")
	target.wantRecords("orders", "0:a 1:b 2:super")
	if denials(source) != 2 || denials(target) != 0 {
		t.Errorf("the source has %d denials, and the standby %d", denials(source), denials(target))
	}
	startPlainSite(t, withACLs()...).restore(source, "", 0, "ACLs that deny WRITE to all users", "ACLs that deny READ on groups")
}

// interruptAt ends a promotion at the first step with a prefix.
func (s *site) interruptAt(from *site, prefix string, amend ...func(*standby.PromotionOptions)) {
	s.t.Helper()
	ctx, interrupt := context.WithCancel(s.t.Context())
	defer interrupt()
	_, err := s.promoteWith(ctx, from, func(step string) {
		if strings.HasPrefix(step, prefix) {
			interrupt()
		}
	}, amend...)
	if !errors.Is(err, context.Canceled) {
		s.t.Fatalf("the promotion has returned %v, want its interruption at %q", err, prefix)
	}
}

func TestAnInterruptedPromotionKeepsItsPointAfterADisaster(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	open := source.begin("open")
	source.send(open, "orders", "open")
	source.write("orders", "c")
	source.copyAll()
	target.interruptAt(source, "opening orders", func(o *standby.PromotionOptions) { o.Source = nil })

	// The source and its backup return.
	check(t, open.CommitTransaction(t.Context()))
	source.write("orders", "d")
	source.copyAll()
	wantSentence(t, []string{fmt.Sprint(target.newFollower(source).Once(t.Context()))}, "was interrupted")
	target.promote(source, "--source-lost --topic orders --execute", 1, "run that one again first")
	target.promote(source, "--source-lost --offset-margin auto --execute", 1, "has begun with another offset margin")
	target.promote(source, "--source-lost --execute", 0, "continues an interrupted promotion")
	target.wantRecords("orders", "0:a 1:b 3:c")
	if phase := target.follow(source).Phase; phase != standby.Promoted {
		t.Errorf("the follower is %s", phase)
	}
}

func TestAnInterruptedPlannedPromotionTakesWhatTheSourceHasAcceptedSince(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	target.interruptAt(source, "opening orders")
	source.write("orders", "c")
	source.commit("billing", "orders", 3)
	source.copyAll()
	target.promote(source, "--execute "+source.asSource(), 0, sameAtSource)
	target.wantRecords("orders", "0:a 1:b 2:c")
	target.wantOffset("billing", "orders", 3)
}

func TestNothingFollowsIntoAPromotedTopic(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	source.createKnown("rest", 1)
	source.write("rest", "a")
	source.commit("billing", "rest", 1)
	follower := target.keepFollowing(source)
	awaitPoint(t, follower, source.copyAll())
	target.promote(source, "--topic orders --execute "+source.asSource(), 0, "also read topics that are not promoted: billing", sameAtSource)
	target.write("orders", "new")
	source.write("orders", "stray")
	source.write("rest", "b")
	awaitPoint(t, follower, source.copyAll())
	target.wantRecords("orders", "0:a 1:b 2:new")

	target.deleteTopic("orders")
	source.write("rest", "c")
	awaitPoint(t, follower, source.copyAll())
	if status := follower.Status(); status.Topics != 1 || status.PromotedTopics != 1 || len(status.Failures) > 0 {
		t.Errorf("the status is %+v", status)
	}
	output := target.promote(source, "--execute "+source.asSource(), 2, "Promoted 1 topic", "and the standby lacks them: orders.")
	if strings.Contains(output, sameAtSource) {
		t.Error(output)
	}
	target.wantRecords("rest", "0:a 1:b 2:c")
	if slices.Contains(must(target.Admin.ListTopics(t.Context())), "orders") {
		t.Error("the deleted topic has come back")
	}
}

func TestAPromotionNeedsToBeToldWhetherTheSourceIsLost(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"":                                            "or --source-lost after a disaster",
		"--source a:1 --offset-margin auto":           "offset-margin",
		"--source-lost --deny-writes":                 "needs --source",
		"--source-lost --writers-stopped":             "needs --source",
		"--source a:1 --idle-time 1s":                 "at least 3s",
		"--source a:1 --deny-writes --no-deny-writes": "no-deny-writes",
		"--source-lost --timeout soon":                "--timeout must be a duration",
	} {
		_, stderr, exit := tooltest.CallLine(Run, strings.TrimSpace("promote --bootstrap-server unused:1 --from file:///unused "+line))
		if exit == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit code %d, want an error with %q\n%s", line, exit, want, stderr)
		}
	}
}

func TestOnlyAPromotionAfterADisasterSkipsOffsetsAndSchemaIDs(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	source.createKnown("orders", 1)
	source.write("orders", "a")
	registry, stop := registrytest.Start(t, source.node.Addr())
	registerSchema(t, registry, "first", "int")
	stop()
	source.copyAll()
	for _, c := range []struct {
		options string
		next    int64
		nextID  int
	}{{options: source.asSource(), next: 1, nextID: 2}, {options: "--source-lost --offset-margin 500", next: 501, nextID: 1002}} {
		target := startPlainSite(t)
		target.follow(source)
		target.promote(source, c.options+" --execute", 0)
		target.wantRange("orders", 0, 1)
		target.write("orders", "b")
		target.wantRange("orders", 0, c.next+1)
		registry, stop := registrytest.Start(t, target.node.Addr())
		if id := registerSchema(t, registry, "second", "long"); id != c.nextID {
			t.Errorf("%s: the next schema id is %d, want %d", c.options, id, c.nextID)
		}
		stop()
	}
}

func TestAPlannedPromotionRemovesOnlyStoppedMembersForGood(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	join := func(properties client.Properties) *client.Consumer {
		maps.Copy(properties, client.Properties{"enable.auto.commit": "false", "auto.offset.reset": "earliest", "heartbeat.interval.ms": "50", "fetch.max.wait.ms": "20"})
		member := must(source.NewConsumer(properties))
		check(t, member.Subscribe([]string{"orders"}, client.RebalanceListener{}))
		testwait.Until(t, "the member", func() bool { return len(slices.Collect(must(member.Poll(testwait.Context(t))).All())) > 0 })
		check(t, member.CommitSync(t.Context(), client.Offsets{{Topic: "orders"}: client.At(2)}))
		return member
	}
	// A static member does not leave when it is closed, and this one's session outlasts the test.
	check(t, join(client.Properties{"group.id": "billing", "group.instance.id": "one", "session.timeout.ms": "1800000"}).Close())
	running := join(client.Properties{"group.id": "audit"})
	source.copyAll()
	polling, stopPolling := context.WithCancel(t.Context())
	var polls sync.WaitGroup
	polls.Go(func() {
		for polling.Err() == nil {
			_, _ = running.Poll(polling)
		}
	})
	removed := false
	report, err := target.promoteWith(t.Context(), source, func(step string) {
		removed = removed || strings.HasPrefix(step, "removing the members of audit, billing")
		if removed && strings.Contains(step, "stop and leave: audit (") && polling.Err() == nil {
			stopPolling()
			polls.Wait()
			check(t, running.Close())
		}
	}, func(o *standby.PromotionOptions) { o.RemoveMembers = true })
	if polling.Err() == nil {
		t.Error("the promotion has not waited for the running member")
	}
	stopPolling()
	polls.Wait()
	check(t, err)
	wantSentence(t, report.Notes, sameAtSource)
}

func TestAPromotionWithoutOffsetsDoesNotClaimThem(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	output := target.promote(source, "--skip-offsets --execute "+source.asSource(), 0, "The groups got no offsets")
	if strings.Contains(output, sameAtSource) {
		t.Error(output)
	}
}

func TestAnInterruptedPromotionCanEndAfterItsPointHasExpired(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	target.interruptAt(source, "opening orders", func(o *standby.PromotionOptions) { o.Source = nil })
	source.write("orders", "c")
	newest := source.copyAll()
	w := must(journal.OpenWriter(t.Context(), journal.Location{Store: source.bucket().Store()}, journal.WriterOptions{}))
	editor := w.Editor()
	check(t, editor.EndChapter(t.Context()))
	check(t, editor.Fold(t.Context()))
	check(t, editor.Expire(t.Context(), newest.Header))
	w.Close()

	target.promote(source, "--source-lost --execute", 1, "these topics cannot be finished: orders")
	check(t, target.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("orders"): {client.Unset(kafka.RestoreInProgressKey), client.Unset(kafka.RestoreFollowsKey)}}))
	testwait.Until(t, "the release", func() bool { return !target.isFollowed("orders") })
	target.promote(source, "--source-lost --execute", 2, "may lack their last records")
	target.promote(source, "--source-lost --execute", 2, "It is not repeated")
	target.wantRecords("orders", "0:a 1:b")
}

func TestPromotedTopicsKeepWhatTheSourcesBrokersHadSet(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t, kafkatest.Config("message.max.bytes", "5000000"), kafkatest.Config("log.message.timestamp.type", "LogAppendTime"))
	target := startPlainSite(t, kafkatest.Config("compression.type", "zstd"))
	check(t, source.Admin.AlterConfigs(t.Context(), client.ConfigChanges{client.BrokerConfigs(""): {client.Set("log.cleaner.min.compaction.lag.ms", "7000"), client.Set("log.message.timestamp.after.max.ms", "9000")}}))
	effective := func(s *site) string {
		return fmt.Sprint(must(s.Configs(t.Context(), client.TopicConfigs, []string{"orders"}))["orders"].Effective)
	}
	source.createKnown("orders", 1)
	source.createKnown("refunds", 1)
	testwait.Contains(t, func() string { return effective(source) }, "message.timestamp.after.max.ms:9000")
	source.copyAll()
	target.follow(source)
	target.promote(source, "--source-lost --topic orders --topic refunds --execute", 0, "These topics get max.message.bytes=5000000, which they inherited from the old brokers: orders, refunds.")
	if got := fmt.Sprint(target.configOf("orders")); got != "map[max.message.bytes:5000000 message.timestamp.type:LogAppendTime min.compaction.lag.ms:7000]" {
		t.Errorf("the topic has %s", got)
	}
	testwait.Contains(t, func() string { return effective(target) }, "message.timestamp.after.max.ms:9000", "compression.type:zstd")
}

func TestThePromotionOfTheRestReportsClientsThatWereForgottenAtTheSource(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	for _, name := range []string{"cleaned", "recreated", "tidy", "accident", "rest"} {
		source.createKnown(name, 1)
		source.write(name, "a")
	}
	source.copyAll()
	target.follow(source)
	source.deleteTopic("accident")
	source.copyAll()
	target.promote(source, "--deleted --execute", 0)
	const chosen = " --execute --topic orders --topic cleaned --topic recreated --topic tidy"
	target.promote(source, "--source-lost"+chosen, 0)

	source.commit("billing", "orders", 2)
	source.write("cleaned", "forgotten")
	source.copyAll()
	for _, name := range []string{"cleaned", "recreated", "tidy"} {
		source.deleteTopic(name)
	}
	for _, name := range []string{"recreated", "accident"} {
		source.createKnown(name, 1)
		source.write(name, "forgotten")
	}
	source.copyAll()
	planned := source.asSource()
	target.promote(source, planned+chosen, 2, "It is not repeated", "lacks them: cleaned, recreated.")
	target.promote(source, planned+" --execute", 2, "lacks them: cleaned, recreated.", "lacks them: accident.", "repeat that on the standby: billing.")
}

func TestAPromotedTopicGetsNoCopyOfAWildcardACL(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	count := func(s *site) int { return len(must(s.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) }
	wildcard := topicACL("ALLOW", "app", "LITERAL", "*")
	source.createACLs(wildcard)
	testwait.Equal(t, "the ACLs", 1, func() int { return count(source) })
	source.copyAll()
	target.promote(source, "--source-lost --topic orders --execute", 0)
	must(source.Admin.DeleteACLs(t.Context(), wildcard.Filter()))
	testwait.Equal(t, "the ACLs", 0, func() int { return count(source) })
	source.copyAll()
	target.promote(source, "--source-lost --execute", 0, "deleted on the standby too")
	testwait.Equal(t, "the standby's ACLs", 0, func() int { return count(target) })
}

func TestAPlannedPromotionKeepsOrReportsTheAcknowledgementsOfShareGroups(t *testing.T) {
	t.Parallel()
	source := startGroupSite(t)
	target := startGroupSite(t)
	source.createKnown("jobs", 1)
	source.write("jobs", "a", "b", "c")
	for group, finishFirst := range map[string]func(*client.ShareRecord) error{"drained": (*client.ShareRecord).Accept, "stuck": (*client.ShareRecord).Release} {
		source.setStart(group, "jobs", 0)
		consumer := must(client.NewShareConsumer(client.Properties{"bootstrap.servers": source.node.Addr(), "group.id": group, "share.acknowledgement.mode": "explicit"}))
		check(t, consumer.Subscribe([]string{"jobs"}))
		var records []*client.ShareRecord
		for len(records) == 0 {
			records = must(consumer.Poll(testwait.Context(t)))
		}
		check(t, finishFirst(records[0]))
		for _, r := range records[1:] {
			check(t, r.Accept())
		}
		check(t, consumer.Close())
	}
	testwait.Equal(t, "the lags", "0 1", func() string {
		lagOf := func(group string) int64 {
			return must(groupadmin.DescribeShareOffsets(t.Context(), source.Conn, group))[0].Lag
		}
		return fmt.Sprint(lagOf("drained"), lagOf("stuck"))
	})
	source.copyAll()
	target.follow(source)
	target.promote(source, "--execute "+source.asSource(), 2, "get them again: stuck.")
	target.wantStarts("drained", "jobs-0:3")
	target.wantStarts("stuck", "jobs-0:0")
}

func TestADrainedShareGroupStartsAtTheLogEnd(t *testing.T) {
	t.Parallel()
	source := startGroupSite(t)
	target := startGroupSite(t)
	source.createKnown("jobs", 1)
	source.write("jobs", "a", "b", "c")
	source.setStart("drained", "jobs", 0)
	point := source.copyAll()
	id, _, _ := point.TopicNamed("jobs")
	promotion := &restore.Promotion{DrainedShares: map[state.PositionKey]bool{{Group: "drained", Topic: id, Share: true}: true}, SourceHasStopped: true}
	plan := must(restore.NewPlan(t.Context(), restore.Options{Cluster: target.Cluster, Source: source.bucket(), Generation: point.Number, Rules: promotion.Rules(), Parallelism: 1, Progress: func(string, ...any) {}}))
	must(plan.Execute(t.Context()))
	target.wantStarts("drained", "jobs-0:3")
}

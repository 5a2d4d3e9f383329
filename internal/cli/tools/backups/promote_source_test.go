package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/acls"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode/secured"
)

// loginAs returns the site of a secured node as a user sees it, and the file with the user's properties.
func loginAs(t *testing.T, node *secured.Node, user string) (*site, string) {
	var lines []string
	for key, value := range node.Login(user) {
		lines = append(lines, key+"="+value)
	}
	target := tool.Target{Servers: node.Addr(), ConfigFile: filepath.Join(t.TempDir(), "client.properties")}
	check(t, os.WriteFile(target.ConfigFile, []byte(strings.Join(lines, "\n")), 0o600))
	admin := must(tool.OpenAdmin(tool.IO{Context: t.Context(), Stderr: t.Output()}, target))
	t.Cleanup(admin.Done)
	dir := t.TempDir()
	return &site{Cluster: must(clusterOf(admin, target)), t: t, node: node.Node, dir: dir, config: storeConfig(t, dir)}, target.ConfigFile
}

func (s *site) countDenials() int {
	return len(must(s.Admin.DescribeACLs(s.t.Context(), client.ACLFilter{Permission: "DENY"})))
}

func wantNoText(t *testing.T, output, text string) {
	t.Helper()
	if strings.Contains(output, text) {
		t.Errorf("the output has %q\n%s", text, output)
	}
}

func TestAPlannedPromotionDeniesWritesAndCommitsByDefault(t *testing.T) {
	t.Parallel()
	node := secured.Start(t)
	node.AddUsers(t, "mover", "watcher")
	node.AddACLs(t, "* ALLOW ALL TOPIC *", "* ALLOW ALL GROUP *", "* ALLOW DESCRIBE TRANSACTIONAL_ID *",
		"* ALLOW DESCRIBE CLUSTER kafka-cluster", "* ALLOW DESCRIBE_CONFIGS CLUSTER kafka-cluster", "mover ALLOW ALTER CLUSTER kafka-cluster")
	source, mover := loginAs(t, node, "mover")
	_, watcher := loginAs(t, node, "watcher")
	_, root := loginAs(t, node, "root")
	target := startPlainSite(t, withACLs()...)
	for _, name := range []string{"orders", "first"} {
		source.createKnown(name, 1)
		source.write(name, "a")
	}
	source.commit("billing", "orders", 1)
	source.copyAll()
	target.follow(source)
	planned := "--source " + node.Addr() + " --source-config "
	target.promote(source, planned+watcher+" --execute", 1, "lacks ALTER on the cluster", "add --writers-stopped")

	// A super user cannot see that the denial works.
	output := target.promote(source, planned+root+" --topic first --execute", 0, sameAtSource, "not seen to stop this login", "--operation Write --topic=first\n")
	wantNoText(t, output, "Nothing is lost")
	source.commit("billing", "orders", 1)

	output = target.promote(source, planned+mover+" --execute", 0, "When its clients have stopped, the source gets ACLs", "Nothing is lost")
	wantNoText(t, output, "An earlier run")
	target.promote(source, planned+mover+" --execute", 0, "has accepted no record and no commit since")
	source.createKnown("later", 1)
	send := func(topic string) error {
		_, err := source.producer(client.Properties{"enable.idempotence": "false"}).SendSync(t.Context(), client.ProducerRecord{Topic: topic})
		return err
	}
	commit := func() error {
		return source.Admin.AlterConsumerGroupOffsets(t.Context(), "billing", client.Offsets{{Topic: "orders"}: client.At(0)})
	}
	if !errors.Is(send("orders"), client.ErrTopicAuthorization) || !errors.Is(send("later"), client.ErrTopicAuthorization) || !errors.Is(commit(), client.ErrGroupAuthorization) {
		t.Error("the source has accepted a record or a commit")
	}
	if point := source.copyAll(); len(point.Lacks) > 0 || len(point.Positions) != 1 {
		t.Errorf("after the denial, the backup lacks %q, and has the positions %v", point.Lacks, point.Positions)
	}
	source.wantRecords("orders", "0:a")
	if denials := target.countDenials(); denials != 0 {
		t.Errorf("the promoted cluster has %d denials", denials)
	}

	_, undo, _ := strings.Cut(output, "To use it again, run: ")
	undo, _, _ = strings.Cut(undo, "\n")
	for command := range strings.SplitSeq(undo, " && ") {
		if stdout, stderr, exit := tooltest.CallLine(acls.ACLs, strings.ReplaceAll(strings.TrimPrefix(command, "barnabas acls "), "'", "")); exit != 0 {
			t.Fatalf("%s: exit code %d\n%s%s", command, exit, stdout, stderr)
		}
	}
	testwait.Equal(t, "the denials of both promotions", 0, source.countDenials)
	check(t, errors.Join(send("orders"), commit()))
	target.promote(source, planned+mover+" --execute", 2, "lacks them: ", "orders", "repeat that on the standby: billing")
}

func TestSilenceIsNoProofWithoutADenial(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 1)
	source.createKnown("hourly", 1)
	source.writeAt("hourly", "a", 50)
	source.writeAt("orders", "a", 1)
	source.writeAt("orders", "b", 0)
	source.copyAll()
	target.follow(source)
	planned := "--source " + source.node.Addr()
	member := source.join("billing", "orders")
	target.promote(source, planned, 0, "because it has no authorizer", "orders (last at ", "usual pause about ", "may write again: hourly.", " in orders at ", "have members: billing (")
	check(t, member.Close())
	target.promote(source, planned+" --execute --timeout 0s", 1, "nothing was promoted", "add --writers-stopped")
	target.promote(source, planned+" --execute --deny-writes --writers-stopped", 1, "--deny-writes cannot be used")
	target.promote(source, planned+" --execute --writers-stopped --timeout 4s", 1, "still waiting for these topics to be silent for twice their usual pause")

	answer := func(text string) (*standby.Report, string, error) {
		var asked strings.Builder
		terminal := &session{Context: t.Context(), Stdin: strings.NewReader(text), Stderr: &asked}
		report, err := target.promoteWith(t.Context(), source, func(string) {}, func(o *standby.PromotionOptions) {
			o.WritersStopped = false
			o.Confirm = terminal.confirm
		})
		return report, asked.String(), err
	}
	if _, asked, err := answer("\n"); err == nil || !target.isFollowed("orders") || !strings.Contains(asked, "orders (last at ") {
		t.Fatalf("without a yes, the promotion has returned %v after\n%s", err, asked)
	}
	report, _, err := answer("y\n")
	check(t, err)
	wantSentence(t, report.Notes, sameAtSource+". Nothing is known to keep a client from writing there")
	wantNoText(t, fmt.Sprint(report.Notes), "Nothing is lost")
}

func TestADenialThatIsRefusedOrUnsafeIsNotCreated(t *testing.T) {
	t.Parallel()
	t.Run("allow.everyone", func(t *testing.T) {
		t.Parallel()
		source := startPlainSite(t, authorizer("allow.everyone.if.no.acl.found", "true")...)
		target := startPlainSite(t, withACLs()...)
		source.createKnown("orders", 1)
		source.copyAll()
		target.follow(source)
		target.promote(source, source.asSource()+" --execute --deny-writes", 1, "the source accepts writes again", "hides topic orders")
		testwait.Equal(t, "the denials", 0, source.countDenials)
		target.promote(source, source.asSource()+" --execute", 0, "it sets allow.everyone.if.no.acl.found", "Nothing is known to keep")
	})
	t.Run("--no-deny-writes", func(t *testing.T) {
		t.Parallel()
		source, target := startFollowedPair(t)
		planned := "--execute --source " + source.node.Addr()
		target.promote(source, planned, 1, "probably super users", "add --writers-stopped")
		target.promote(source, planned+" --no-deny-writes", 1, "add --writers-stopped")
		target.promote(source, source.asSource()+" --execute --no-deny-writes", 0, "Nothing is known to keep")
		if denials := source.countDenials(); denials != 0 {
			t.Errorf("the source has %d denials", denials)
		}
	})
}

func TestASlowProducerIsWaitedForAlsoInABusyTopic(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 1)
	send := func(p *client.Producer, age time.Duration) {
		must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Timestamp: time.Now().Add(-age)}))
	}
	slow := source.producer(nil)
	busy := source.producer(nil)
	send(slow, time.Minute)
	source.copyAll()
	target.follow(source)
	for age := 30 * time.Second; age >= 0; age -= time.Second {
		send(busy, age)
	}
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	written := false
	_, err := target.promoteWith(ctx, source, func(step string) {
		if strings.Contains(step, "these producers to be silent") {
			giveUp()
		} else if !written {
			written = true
			send(slow, 0)
			source.copyAll()
		}
	}, func(o *standby.PromotionOptions) { o.IdleTime = 0 })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the promotion has returned %v, and has not waited for the producer", err)
	}
}

func TestAMemberThatWorksOnARecordIsNotRemoved(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	// It has got a record, and does not poll again.
	working := source.join("billing", "orders")
	defer func() { check(t, working.Close()) }()
	target.promote(source, source.asSource()+" --remove-members --execute --timeout 5s", 1, "still waiting for the members of these groups to stop and leave: billing")
}

func TestASourceThatIsSaidToBeLostMustNotCompleteAnotherPoint(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 1)
	source.copyAll()
	target.follow(source)
	addPoint := func(interval time.Duration) {
		source.amendPoint(func(p *state.Point) {
			p.Began = time.Now().UTC()
			p.Ended = p.Began
			p.Cluster.IntervalMs = interval.Milliseconds()
		})
	}
	id := target.clusterID()
	addPoint(20 * time.Second)
	target.promote(source, "--source-lost", 0, "The source seems alive")
	_, err := target.promoteWith(t.Context(), source, func(step string) {
		if strings.Contains(step, "to see that the source's backup has stopped") {
			addPoint(25 * time.Second)
		}
	}, func(o *standby.PromotionOptions) {
		o.Source = nil
		o.ConfirmedCluster = ""
	})
	if err == nil || !strings.Contains(err.Error(), "--confirm-cluster="+id) || !target.isFollowed("orders") {
		t.Fatalf("with a running backup, the promotion has returned %v", err)
	}
	target.promote(source, "--source-lost --execute --confirm-cluster another", 1, "is cluster "+id+", and not another")
	target.promote(source, "--source-lost --execute --topic orders --confirm-cluster="+id, 0, "Promoted 1 topic")
}

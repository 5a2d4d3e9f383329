package backups

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/standby"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/services/registry/registrytest"
)

// promoteAlone is promote without a store.
func (s *site) promoteAlone(line string, exit int, texts ...string) {
	s.t.Helper()
	stdout, stderr, got := tooltest.CallLine(Run, fmt.Sprintf("promote --bootstrap-server %s %s", s.node.Addr(), s.confirmed(line)))
	if got != exit {
		s.t.Fatalf("promote %s: exit code %d, want %d\n%s%s", line, got, exit, stdout, stderr)
	}
	for _, text := range texts {
		wantSentence(s.t, []string{stdout + stderr}, text)
	}
}

func TestAStandbyIsPromotedAfterItsStoreIsLost(t *testing.T) {
	t.Parallel()
	source := startGroupSite(t)
	target := startGroupSite(t)
	source.createKnown("orders", 1)
	source.write("orders", "a")
	source.send(source.begin("open"), "orders", "open")
	committed := source.begin("committed")
	source.send(committed, "orders", "committed")
	check(t, committed.CommitTransaction(t.Context()))
	source.awaitMarkers("orders", 4)
	source.write("orders", "b", "c")
	source.commit("billing", "orders", 5)
	source.setStart("workers", "orders", 1)
	check(t, source.Admin.AlterConfigs(t.Context(), client.ConfigChanges{
		client.GroupConfigs("workers"): {client.Set("share.auto.offset.reset", "earliest")},
		client.BrokerConfigs(""):       {client.Set("message.max.bytes", "777777")},
	}))
	registry, stop := registrytest.Start(t, source.node.Addr())
	registerSchema(t, registry, "first", "int")
	registerSchema(t, registry, "second", "string")
	stop()
	point := source.copyAll()
	target.follow(source)
	moved := source.dir + "-moved"
	check(t, os.Rename(source.dir, moved))
	t.Cleanup(func() { check(t, os.Rename(moved, source.dir)) })

	line := target.confirmed("--source-lost --execute --exclude a,b --offset-margin 500")
	_, stderr, exit := tooltest.CallLine(Run, fmt.Sprintf("promote --bootstrap-server %s --from file://%s %s", target.node.Addr(), source.dir, line))
	if exit != 1 || !target.isFollowed("orders") {
		t.Fatalf("the exit code is %d\n%s", exit, stderr)
	}
	since := point.Began.UTC().Format(time.RFC3339)
	wantSentence(t, []string{stderr}, "The standby is complete up to "+since)
	_, offered, _ := strings.Cut(strings.TrimSpace(stderr), "barnabas cluster ")
	stdout, stderr, exit := tooltest.CallLine(Run, offered)
	if exit != 0 || len(offered) != len("promote --bootstrap-server "+target.node.Addr()+" "+line) {
		t.Fatalf("%s: exit code %d\n%s%s", offered, exit, stdout, stderr)
	}
	wantSentence(t, []string{stdout}, "The window of loss begins at "+since)

	target.write("orders", "new")
	target.wantRecords("orders", "0:a 2:committed 4:b 5:c 506:new")
	target.wantOffset("billing", "orders", 5)
	target.wantStarts("workers", "orders-0:1")
	groups := must(target.Configs(t.Context(), client.GroupConfigs, []string{"workers"}))
	defaults := must(target.Configs(t.Context(), client.BrokerConfigs, []string{""}))
	if got := groups["workers"].Own["share.auto.offset.reset"] + " " + defaults[""].Effective["message.max.bytes"]; got != "earliest 777777" {
		t.Errorf("the settings are %s", got)
	}
	registry, stop = registrytest.Start(t, target.node.Addr())
	defer stop()
	if id := registerSchema(t, registry, "third", "long"); id != 1003 {
		t.Errorf("the next schema id is %d", id)
	}
}

func TestAPromotionThatBeganWithTheStoreEndsWithoutIt(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	source.createKnown("audit", 1)
	open := source.begin("open")
	source.send(open, "orders", "open")
	source.write("orders", "c")
	source.commit("billing", "orders", 2)
	source.copyAll()
	target.interruptAt(source, "importing the records", func(o *standby.PromotionOptions) {
		o.Source = nil
		o.Topics = []string{"orders"}
	})

	// The follower goes on with the other topics.
	check(t, open.CommitTransaction(t.Context()))
	source.write("audit", "x")
	source.commit("billing", "orders", 4)
	source.copyAll()
	target.follow(source)
	target.promoteAlone("--source-lost --topic orders --execute", 0, "continues an interrupted promotion")
	target.wantRecords("orders", "0:a 1:b 3:c")
	target.wantOffset("billing", "orders", 2)
	target.promoteAlone("--source-lost --execute", 0, "Promoted 1 topic")
	target.wantRecords("audit", "0:x")
}

func TestADeletedTopicIsPromotedWithoutTheStore(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	// The follower does not see the topic's last point.
	source.commit("billing", "orders", 2)
	source.copyAll()
	source.deleteTopic("orders")
	source.createKnown("orders", 1)
	source.write("orders", "new")
	source.copyAll()
	target.follow(source)
	target.promoteAlone("--source-lost --execute", 1, "whose records only the backup has")
	target.promoteAlone("--deleted --topic orders --execute --offset-margin 0", 0)
	target.wantRecords("orders", "0:a 1:b")
	target.wantOffset("billing", "orders", 2)
}

func TestAPlannedPromotionNeedsTheStore(t *testing.T) {
	t.Parallel()
	_, stderr, exit := tooltest.CallLine(Run, "promote --bootstrap-server unused:1 --source unused:2")
	if exit == 0 || !strings.Contains(stderr, `"[from]"`) {
		t.Errorf("exit code %d\n%s", exit, stderr)
	}
}

func TestAnOfferedCommandCanBePastedIntoAShell(t *testing.T) {
	t.Parallel()
	set := Options("promote")
	check(t, set.Parse([]string{"--from=x", "--topic", "a", "--topic", "b", "--command-config", "it's $HOME/c", "-o", "json"}))
	if got, want := commandWithoutStore(set), `barnabas cluster promote --topic a --topic b --command-config 'it'\''s $HOME/c' -o json`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

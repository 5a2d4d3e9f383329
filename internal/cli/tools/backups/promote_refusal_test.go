package backups

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/testnode/secured"
)

func TestAPlannedMoveOfAClusterWithHiddenTopicsIsRefused(t *testing.T) {
	t.Parallel()
	node := secured.Start(t)
	node.AddUsers(t, "ops")
	node.AddACLs(t, "ops ALLOW ALL TOPIC orders", "ops ALLOW ALL GROUP *", "ops ALLOW ALL TRANSACTIONAL_ID *", "ops ALLOW ALL CLUSTER kafka-cluster")
	root, _ := loginAs(t, node, "root")
	source, ops := loginAs(t, node, "ops")
	target := startPlainSite(t, withACLs()...)
	for _, name := range []string{"orders", "hidden"} {
		root.createKnown(name, 1)
		root.write(name, "a")
	}
	source.copyAll()
	target.follow(source)
	planned := "--execute --idle-time 3s --source " + node.Addr() + " --source-config " + ops
	target.promote(source, planned, 1, "READ on the topic *", "with --topic", "nothing was changed")
	if !target.isFollowed("orders") || root.countDenials() > 0 {
		t.Fatal("the refused promotion has changed a cluster")
	}
	target.promote(source, "--source-lost", 2)
	target.promote(source, planned+" --topic orders", 2, "Promoted 1 topic")
}

func TestThePlanWarnsOfAPatternThatTheBackupDoesNotHaveYet(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	check(t, target.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "own", Partitions: 1}))
	testwait.Until(t, "the topic", func() bool { return must(target.Topics(t.Context()))["own"].Partitions > 0 })
	source.createACLs(topicACL("ALLOW", "ops", "LITERAL", "*"))
	target.promote(source, source.asSource(), 0, "would also open other topics of the standby: own.")
}

func TestAnInterruptedPromotionSaysThatItsDenialIsRemoved(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var stderr strings.Builder
	line := fmt.Sprintf("promote --bootstrap-server %s --from %s %s --execute", target.node.Addr(), source.config, source.asSource())
	exit := Run(strings.Fields(line), tool.IO{Context: ctx, Stdout: io.Discard, Stderr: &stderr, Progress: func(step string) {
		if strings.HasPrefix(step, "bringing the standby") {
			interrupt()
		}
	}})
	const want = "nothing was promoted, and the source accepts writes again"
	if exit == 0 || !strings.Contains(stderr.String(), "Interrupted: "+want) || strings.Count(stderr.String(), want) != 1 {
		t.Errorf("exit code %d\n%s", exit, &stderr)
	}
}

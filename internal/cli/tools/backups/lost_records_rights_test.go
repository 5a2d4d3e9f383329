package backups

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode/secured"
)

func TestTopicsThatTheOldClusterHidesMayHaveLostRecords(t *testing.T) {
	t.Parallel()
	node := secured.Start(t)
	node.AddUsers(t, "ops")
	source, rootFile := loginAs(t, node, "root")
	_, opsFile := loginAs(t, node, "ops")
	target := startPlainSite(t)
	source.createKnown("orders", 1)
	source.copyAll()
	target.follow(source)
	target.promoteAsLost(source, "--skip-acls")
	source.createKnown("new", 1)
	source.write("new", "unseen")
	count := 0
	add := func(permission, kind, name string) {
		t.Helper()
		source.createACLs(client.ACL{ResourceType: kind, ResourceName: name, PatternType: "LITERAL", Principal: "User:ops", Host: "*", Operation: "ALL", Permission: permission})
		count++
		testwait.Equal(t, "the number of ACLs", count, func() int {
			return len(must(source.Admin.DescribeACLs(t.Context(), client.ACLFilter{Principal: new("User:ops")})))
		})
	}
	asOps := "--source-config " + opsFile

	add("ALLOW", "TOPIC", "orders")
	target.saveLost(source, asOps, 2, "needs DESCRIBE on the topic *")
	target.saveLost(source, asOps+" --topic orders", 0, "No file was written")
	add("ALLOW", "TOPIC", "*")
	wantEqual(t, "with a wildcard", target.saveLost(source, asOps, 0), "map[new.jsonl:[0/0:unseen]]")
	add("ALLOW", "CLUSTER", "kafka-cluster")
	add("DENY", "TOPIC", "new")
	target.saveLost(source, asOps, 2, "any topic with a name such as new")
	target.saveLost(source, asOps+" --exclude new", 0)
	wantEqual(t, "as a super user", target.saveLost(source, "--source-config "+rootFile, 0), "map[new.jsonl:[0/0:unseen]]")
}

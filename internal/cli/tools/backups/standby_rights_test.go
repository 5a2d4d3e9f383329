package backups

import (
	"fmt"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/serviceacl"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode/secured"
	"barnabas/kafkatest"
)

// startSecuredStandby returns a site as its super user sees it, and as a user with only the ACLs of a standby's service
// does, with that user's option for a command.
func startSecuredStandby(t *testing.T) (root, service *site, login string) {
	node := secured.Start(t, kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"))
	node.AddUsers(t, serviceacl.Standby)
	root, _ = loginAs(t, node, "root")
	acls := serviceacl.Names{}.Of(serviceacl.Standby)
	root.createACLs(acls...)
	testwait.Equal(t, "the number of ACLs", len(acls), func() int { return len(must(root.Admin.DescribeACLs(t.Context(), client.ACLFilter{}))) })
	service, file := loginAs(t, node, serviceacl.Standby)
	return root, service, " --command-config " + file
}

func TestAStandbyIsFollowedAndPromotedWithTheACLsOfItsService(t *testing.T) {
	t.Parallel()
	source := startTarget(t)
	for _, topic := range []string{"audit", "orders"} {
		source.createKnown(topic, 1)
		source.write(topic, "a", "b")
		source.createACLs(topicACL("ALLOW", "bob", "LITERAL", topic))
	}
	source.commit("auditor", "audit", 1)
	source.commit("billing", "orders", 1)
	source.commit("gone", "orders", 1)
	source.setStart("workers", "orders", 1)
	check(t, source.Admin.AlterClientQuotas(t.Context(), client.QuotaChange{Entity: client.QuotaEntity{"user": new("bob")}, Ops: []client.QuotaOp{{Key: "request_percentage", Value: new(900.0)}}}))
	source.copyAll()
	root, service, login := startSecuredStandby(t)
	follow := func() {
		t.Helper()
		status := service.follow(source)
		wantEqual(t, "the follower's failures and warnings", fmt.Sprint(status.Failures, status.Warnings), "[] []")
	}
	wantMark := func(group, want string) {
		t.Helper()
		testwait.Equal(t, "the mark of group "+group, want, func() string {
			return must(root.Configs(t.Context(), client.GroupConfigs, []string{group}))[group].Own[kafka.StandbyGroupKey]
		})
	}

	follow()
	root.wantOffsets("gone", "orders-0:1")
	source.deleteGroup("gone")
	source.commit("billing", "orders", 2)
	source.copyAll()
	follow()
	root.wantOffsets("gone", "")
	root.wantOffset("billing", "orders", 2)
	root.wantStarts("workers", "orders-0:1")
	wantMark("billing", "followed")
	testwait.Equal(t, "whether the topic is readable", "true", func() string { return root.configOf("orders")[kafka.RestoreReadableKey] })
	root.wantRecords("orders", "0:a 1:b")
	service.call("verify-standby --from "+source.config+login, 0, "3 group positions, 2 ACLs and 1 quota", "The standby equals its backup")

	service.promote(source, "--source-lost --topic audit --execute"+login, 0, "Promoted 1 topic")
	wantMark("auditor", "promoted")
	root.wantOffset("auditor", "audit", 1)

	service.promoteAlone("--source-lost --execute"+login, 0, "Promoted 1 topic")
	wantMark("billing", "")
	root.wantOffset("billing", "orders", 2)
	root.wantStarts("workers", "orders-0:1")
	root.commit("billing", "orders", 1)
	root.write("orders", "own")

	source.write("orders", "late")
	wantEqual(t, "the lost records", service.saveLost(source, login, 0), "map[orders.jsonl:[0/2:late]]")
}

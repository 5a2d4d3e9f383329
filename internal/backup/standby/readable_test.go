package standby

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/kafkatest"
)

// wantReadable checks which topics have the key that lets clients read them.
func (p *pair) wantReadable(when string, want ...string) {
	p.t.Helper()
	p.awaitBroker()
	cluster := p.options.Cluster
	names := sorting.Keys(must(cluster.Topics(p.t.Context())))
	configs := must(cluster.Configs(p.t.Context(), client.TopicConfigs, names))
	var got []string
	for _, name := range names {
		if inspect.IsTrue(configs[name].Own[kafka.RestoreReadableKey]) {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		p.t.Errorf("%s: the readable topics are %v, want %v", when, got, want)
	}
}

// applyIn writes a point, and applies it in a session that lasts.
func (p *pair) applyIn(s *session) Status {
	p.t.Helper()
	p.backUp()
	f := New(p.options)
	check(p.t, f.applyNewest(p.t.Context(), s))
	return f.Status()
}

// startSession returns the session of a follower that has applied an empty point.
func (p *pair) startSession() *session {
	p.backUp()
	p.followWithStatus()
	return p.openSession()
}

func (p *pair) changeTopic(id state.PartitionID, change func(*state.Topic)) {
	topic := p.source.Other.Topics[id.Topic]
	change(&topic)
	p.source.Other.Topics[id.Topic] = topic
}

func TestAPartitionIsLoadedWhenItHasAllOfAPoint(t *testing.T) {
	whole := state.Partition{End: 10, Wanted: 10}
	for name, c := range map[string]struct {
		partition partition
		saved     state.Partition
		want      bool
	}{
		"at the end":            {partition{next: 10}, whole, true},
		"below the end":         {partition{next: 9}, whole, false},
		"before a reload":       {partition{next: 10, awaitsReload: true}, whole, false},
		"the backup is behind":  {partition{next: 10}, state.Partition{End: 10, Wanted: 11}, false},
		"no record is left":     {partition{}, state.Partition{Start: 10, End: 10, Wanted: 10}, true},
		"a transaction is open": {partition{next: 4}, state.Partition{End: 10, Wanted: 10, Transactions: []state.Transaction{{First: 4}}}, true},
	} {
		if got := c.partition.hasAllOf(c.saved); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestATopicIsReadableOnlyAfterItsLoad(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	s := p.startSession()
	ids := p.source.CreateTopic("orders", 2)
	p.appendBatches(ids[0], 2)
	p.appendBatches(ids[1], 2)
	p.source.HoldBack(ids[1], 1)
	p.applyIn(s)
	p.wantReadable("while the backup has a part")

	p.source.HoldBack(ids[1], 0)
	p.appendBatches(ids[0], 2)
	p.source.HoldBack(ids[0], 1)
	p.applyIn(s)
	p.wantReadable("when each partition has been complete once", "orders")
	p.backUp()
	p.followWithStatus()
	p.wantReadable("when a new follower finds the backup behind", "orders")

	s = p.openSession()
	p.source.HoldBack(ids[0], 0)
	p.applyIn(s)
	p.source.Truncate(ids[0], 2)
	p.appendBatches(ids[0], 1)
	putBack := p.backUpAndLose()
	if status := p.applyIn(s); status.Reloads != 1 {
		t.Fatalf("the status is %+v", status)
	}
	p.wantReadable("while a reload is stuck")
	putBack()
	p.applyIn(s)
	p.wantReadable("after the reload", "orders")

	p.source.DeleteTopic(ids[0].Topic)
	p.options.DeletedRetention = DefaultDeletedRetention
	p.applyIn(s)
	p.wantReadable("after its deletion at the source", "orders")
}

func TestInternalAndUncopiedTopicsStayClosed(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	s := p.startSession()
	ids := map[string]state.PartitionID{}
	for _, name := range []string{"_schemas", "app-counts-changelog", "app-join-subscription-response-topic", "orders", "uncopied", "web-changelog"} {
		ids[name] = p.source.CreateTopic(name, 1)[0]
	}
	p.changeTopic(ids["uncopied"], func(t *state.Topic) { t.Kind = state.Unprotected })
	p.source.Other.Positions[state.PositionKey{Group: "app", Topic: ids["orders"].Topic}] = state.Position{}
	p.applyIn(s)
	p.wantReadable("before the registry's first record", "_schemas", "orders", "web-changelog")
	p.changeTopic(ids["_schemas"], func(t *state.Topic) { t.Role = state.Schemas })
	p.applyIn(s)
	p.wantReadable("afterwards", "orders", "web-changelog")
}

func TestTheKeysOfAStandbyAreNotCopiedFromTheSource(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	id := p.source.CreateTopic("orders", 1)[0]
	p.changeTopic(id, func(t *state.Topic) {
		t.Configs = map[string]string{kafka.RestoreReadableKey: "true", kafka.RestoreFollowsKey: auditID.String()}
	})
	p.appendBatches(id, 2)
	p.source.HoldBack(id, 1)
	p.backUp()
	wantText(t, "warnings", p.followWithStatus().Warnings, "")
	p.wantReadable("during the load")
	if got := must(readTopics(t.Context(), p.options.Cluster, nil))["orders"].source; got != id.Topic {
		t.Errorf("the topic follows %s", got)
	}
}

func TestATopicIsUnprotectedUnlessTheStandbyHasItsACLs(t *testing.T) {
	own := []client.ACL{allowance("TOPIC", "PREFIXED", "ord")}
	others := []client.ACL{allowance("TOPIC", "LITERAL", "audit"), allowance("GROUP", "LITERAL", "orders")}
	for name, c := range map[string]struct {
		comparison aclComparison
		want       string
	}{
		"equal ACLs":               {aclComparison{hasAuthorizer: true}, ""},
		"its ACL differs":          {aclComparison{hasAuthorizer: true, differing: own, acceptsOpen: true}, aclsDiffer},
		"other ACLs differ":        {aclComparison{hasAuthorizer: true, differing: others}, ""},
		"the ACLs are hidden":      {aclComparison{denied: true, acceptsOpen: true}, aclsDenied},
		"no authorizer":            {aclComparison{}, noAuthorizer},
		"no authorizer, accepted":  {aclComparison{acceptsOpen: true}, ""},
		"open by default":          {aclComparison{hasAuthorizer: true, mayAllowIfNoACL: true, acls: others}, noACL},
		"an ACL ends that default": {aclComparison{hasAuthorizer: true, mayAllowIfNoACL: true, acls: own}, ""},
	} {
		if got := c.comparison.whyUnprotected("orders"); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestAStandbyWithoutAnAuthorizerDoesNotOpenProtectedTopics(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.source.CreateTopic("orders", 1)
	p.backUp()
	p.followWithStatus()
	p.wantReadable("while the source is open too", "orders")
	p.source.Other.Access = state.Access{Authorizer: true}
	p.options.SkipACLs = true
	p.backUp()
	wantText(t, "warnings", p.followWithStatus().Warnings, "Clients cannot read these topics on the standby: orders.")
	p.wantReadable("with skip.acls")
	p.options.ReadWithoutACLs = true
	wantText(t, "warnings", p.followWithStatus().Warnings, "")
	p.wantReadable("with read.without.acls", "orders")
}

func TestATopicIsReadableOnlyWithItsACLs(t *testing.T) {
	t.Parallel()
	p := startPair(t, append(withAuthorizer(), kafkatest.Config("allow.everyone.if.no.acl.found", "true"))...)
	p.options.DeletedRetention = DefaultDeletedRetention
	s := p.startSession()
	audit := p.source.CreateTopic("audit", 1)[0]
	p.source.CreateTopic("orders", 1)
	p.source.CreateTopic("secret", 1)
	grant := func(topics ...string) {
		p.source.Other.Access = state.Access{Authorizer: true}
		for _, topic := range topics {
			p.source.Other.Access.ACLs = append(p.source.Other.Access.ACLs, state.ACL(allowance("TOPIC", "LITERAL", topic)))
		}
	}
	grant("audit", "orders")
	wantText(t, "warnings", p.applyIn(s).Warnings, "standby: secret. The reason is that they have no ACL")
	p.wantReadable("at first", "audit", "orders")

	p.source.DeleteTopic(audit.Topic)
	p.applyIn(s)
	p.wantReadable("after a deletion", "orders")

	// After a promotion, the follower changes no ACL that is also about the promoted topic.
	s.saved.promotions[0] = savedPromotion{Parts: []part{{Topics: []string{"orders-eu"}}}}
	grant("orders", "secret")
	denial := allowance("TOPIC", "PREFIXED", "ord")
	denial.Permission = "DENY"
	p.source.Other.Access.ACLs = append(p.source.Other.Access.ACLs, state.ACL(denial))
	wantText(t, "warnings", p.applyIn(s).Warnings, "standby: orders. The reason is that the standby lacks")
	p.wantReadable("when a denial is missing", "secret")

	p.options.SkipACLs = true
	p.applyIn(s)
	p.wantReadable("with skip.acls", "orders", "secret")
}

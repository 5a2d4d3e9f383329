package standby

import (
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
)

// parseACLs reads a list such as "+in* -orders +group", which allows a prefix, denies a topic, and allows a group.
func parseACLs(text string) (acls []client.ACL) {
	for word := range strings.FieldsSeq(text) {
		acl := allowance("TOPIC", "LITERAL", word[1:])
		if prefix, isPattern := strings.CutSuffix(word[1:], "*"); isPattern && prefix != "" {
			acl = allowance("TOPIC", "PREFIXED", prefix)
		}
		if word[1:] == "group" {
			acl.ResourceType = "GROUP"
		}
		if word[0] == '-' {
			acl.Permission = "DENY"
		}
		acls = append(acls, acl)
	}
	return acls
}

func accessWith(acls string) state.Access {
	access := state.Access{Authorizer: true}
	for _, acl := range parseACLs(acls) {
		access.ACLs = append(access.ACLs, state.ACL(acl))
	}
	return access
}

func TestTheSourcesACLsOpenOnlySelectedTopics(t *testing.T) {
	for name, c := range map[string]struct {
		source, present, created, begun string
		isService                       bool
		hasClients, onlySelected        bool
		missing, revoked, unapplied     string
	}{
		"patterns of selected topics":        {source: "+ord* +new* +group", missing: "+ord* +new* +group"},
		"a wildcard":                         {source: "+*", missing: "+index +orders"},
		"a prefix of both kinds":             {source: "+in*", missing: "+index"},
		"the copy of a pattern stays":        {source: "+in*", present: "+index", created: "+index"},
		"the copy goes with its pattern":     {present: "+index", created: "+index", revoked: "+index"},
		"a pattern that the standby has":     {source: "+in*", present: "+in*"},
		"an earlier pattern on a service":    {source: "+in*", present: "+in*", created: "+in*", isService: true, missing: "+index", revoked: "+in*"},
		"an earlier one on another topic":    {source: "+in*", present: "+in*", created: "+in*"},
		"the operator's on a service":        {source: "+in*", present: "+in*", isService: true},
		"an earlier denial or literal":       {source: "-in* +inv", present: "-in* +inv", created: "-in* +inv", isService: true},
		"a literal ACL of another topic":     {source: "+inv"},
		"denials":                            {source: "-in* -inv", missing: "-in* -inv"},
		"a revoked denial":                   {present: "-in*", created: "-in*", missing: "-inv", revoked: "-in*"},
		"its copy stays":                     {present: "-inv", created: "-inv"},
		"a revoked grant on another topic":   {present: "+inv", created: "+inv", revoked: "+inv"},
		"a copy on another topic":            {source: "+in*", present: "+inv +index", created: "+inv +index"},
		"a revoked pattern with clients":     {present: "+in*", created: "+in*", hasClients: true, revoked: "+in*"},
		"deleted before any promotion":       {source: "+ord*", created: "+ord*", missing: "+ord*"},
		"deleted by an operator":             {source: "+in* +group -orders", created: "+in* +group -orders", hasClients: true, unapplied: "-orders"},
		"a copy deleted by an operator":      {source: "+*", created: "+index", hasClients: true, missing: "+orders"},
		"an interrupted creation":            {source: "+ord*", begun: "+ord*", hasClients: true, missing: "+ord*"},
		"a follower with clients creates":    {source: "+ord* +in* +new* +group -orders -*", onlySelected: true, missing: "+ord* +index -orders", unapplied: "-*"},
		"a follower with clients deletes":    {present: "+orders +in* -in*", created: "+orders +in* -in*", onlySelected: true, revoked: "+orders", unapplied: "+in*"},
		"a revoked ACL that is gone already": {created: "+in*", onlySelected: true, revoked: "+in*"},
	} {
		scope := aclScope{saved: newSavedState(), selected: []string{"index", "orders"}, others: []string{"inv"}, onlySelected: c.onlySelected}
		if c.isService {
			scope.ownServices = scope.others
		}
		if c.hasClients {
			scope.saved.promotions[0] = savedPromotion{}
		}
		for _, acl := range parseACLs(c.created + " " + c.begun) {
			scope.saved.acls[state.ACL(acl)] = c.created != ""
		}
		got := scope.plan(accessWith(c.source), parseACLs(c.present))
		if !slices.Equal(got.missing, parseACLs(c.missing)) || !slices.Equal(got.revoked, parseACLs(c.revoked)) || !slices.Equal(got.unapplied, parseACLs(c.unapplied)) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestAPromotionGrantsNothingOnTopicsThatItDoesNotOpen(t *testing.T) {
	t.Parallel()
	p := startPair(t, withAuthorizer()...)
	for _, name := range []string{"inv", "orders", "excluded"} {
		p.source.CreateTopic(name, 1)
	}
	follow := func(acls string) {
		p.source.Other.Access = accessWith(acls)
		p.backUp()
		p.followWithStatus()
	}
	follow("+in* +orders")
	must(Promote(t.Context(), p.promotionOptions(Selection{Topics: []string{"inv"}})))
	must(p.options.Cluster.Admin.DeleteACLs(t.Context(), parseACLs("+in*")[0].Filter()))
	p.wantACLs(parseACLs("+orders")...)

	// The ACLs of followed topics are still followed.
	follow("+in* +ord* +group")
	p.wantACLs(parseACLs("+ord*")...)

	p.source.Other.Access = accessWith("+in* +* +group +excluded")
	p.backUp()
	options := p.promotionOptions(Selection{Exclude: []string{"excluded"}})
	for _, report := range []*Report{must(PlanPromotion(t.Context(), options)), must(Promote(t.Context(), options))} {
		wantText(t, "warnings", report.Warnings, "has been deleted on the standby, and is not created again")
		wantText(t, "warnings", report.Warnings, "would also open other topics of the standby: excluded, inv.")
		if text := strings.Join(report.Warnings, "\n"); report.Finished && strings.Contains(text, "that the backup does not have") {
			t.Errorf("the copy of a pattern counts as the standby's own ACL: %s", text)
		}
	}
	p.wantACLs(parseACLs("+orders +group")...)
}

func TestAFollowerBeginsOnlyBesideTheRecordsOfServices(t *testing.T) {
	t.Parallel()
	own := []string{"_schemas", "connect-configs", "t"}
	options := withAuthorizer()
	for _, name := range append(own, "empty") {
		options = append(options, kafkatest.Topic(name, 1))
	}
	p := startPair(t, options...)
	for _, name := range own {
		p.produce(name, 0, 0, "private")
	}
	p.source.CreateTopic("t", 1)
	p.source.Other.Access = accessWith("+* +_schemas")
	p.backUp()
	if err := p.follow(); err == nil || !strings.Contains(err.Error(), "its topic t has records") {
		t.Fatalf("the follower has returned %v", err)
	}
	admin := p.options.Cluster.Admin
	if acls := must(admin.DescribeACLs(t.Context(), client.ACLFilter{})); len(acls) > 0 || must(hasSavedState(t.Context(), p.options.Cluster)) {
		t.Fatalf("the follower has changed the cluster, whose ACLs are %v", acls)
	}
	check(t, admin.DeleteTopics(t.Context(), "t"))
	testwait.Until(t, "the deletion", func() bool { return len(must(p.options.Cluster.Topics(t.Context()))) == len(own) })
	wantText(t, "warnings", p.followWithStatus().Warnings, "would also open other topics of the standby: _schemas, connect-configs, empty.")
	p.wantACLs(parseACLs("+t")...)
	must(Promote(t.Context(), p.promotionOptions(Selection{})))
	p.wantACLs(parseACLs("+t")...)
}

func TestARegistryThatStartsAfterTheFollowerIsNotOpenedByAWildcard(t *testing.T) {
	t.Parallel()
	p := startPair(t, withAuthorizer()...)
	p.source.CreateTopic("orders", 1)
	p.source.CreateTopic("connect-configs", 1)
	p.source.Other.Access = accessWith("+* +connect*")
	p.backUp()
	p.followWithStatus()
	p.wantACLs(parseACLs("+* +connect*")...)
	check(t, p.options.Cluster.Admin.CreateTopics(t.Context(), client.NewTopic{Name: "_schemas", Partitions: 1}))
	p.awaitBroker()
	p.followWithStatus()
	p.wantACLs(parseACLs("+orders +connect-configs +connect*")...)
	// A followed topic of a service is the source's, so its prefix stays.
	must(Promote(t.Context(), p.promotionOptions(Selection{Topics: []string{"orders"}})))
	p.wantACLs(parseACLs("+orders +connect-configs +connect*")...)
}

func TestAMoveInStepsEndsWithTheSourcesPatterns(t *testing.T) {
	t.Parallel()
	revoke := func(acl string) func(*pair) {
		return func(p *pair) { must(p.options.Cluster.Admin.DeleteACLs(p.t.Context(), parseACLs(acl)[0].Filter())) }
	}
	for name, c := range map[string]struct {
		between      func(*pair)
		last         Selection
		want, warned string
	}{
		"the rest":                    {between: func(*pair) {}, want: "+* +shop* +bill"},
		"the last topic":              {between: func(*pair) {}, last: Selection{Topics: []string{"shop1"}}, want: "+* +shop* +bill"},
		"revoked on a promoted topic": {between: revoke("+bill"), want: "+shop* +shop1", warned: "topics of the standby: bill."},
		"revoked on a followed topic": {between: revoke("+shop1"), want: "+shop* +bill", warned: "topics of the standby: shop1."},
		"a topic of the standby's own": {want: "+shop* +shop1 +bill", warned: "topics of the standby: own.", between: func(p *pair) {
			check(p.t, p.options.Cluster.Admin.CreateTopics(p.t.Context(), client.NewTopic{Name: "own", Partitions: 1}))
		}},
		"one with a promoted name": {want: "+shop* +shop1 +bill", warned: "topics of the standby: bill.", between: func(p *pair) {
			check(p.t, p.options.Cluster.Admin.DeleteTopics(p.t.Context(), "bill"))
			check(p.t, p.options.Cluster.Admin.CreateTopics(p.t.Context(), client.NewTopic{Name: "bill", Partitions: 1}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startPair(t, withAuthorizer()...)
			promote := func(s Selection, warned string) {
				t.Helper()
				for _, report := range []*Report{must(PlanPromotion(t.Context(), p.promotionOptions(s))), must(Promote(t.Context(), p.promotionOptions(s)))} {
					aboutACLs := slices.DeleteFunc(report.Warnings, func(text string) bool { return !strings.Contains(text, "ACL") })
					wantText(t, "warnings", aboutACLs, warned)
					if len(aboutACLs) > 1 {
						t.Errorf("the warnings are %q, and only the wildcard needs one", aboutACLs)
					}
				}
			}
			p.source.CreateTopic("bill", 1)
			p.source.CreateTopic("shop1", 1)
			p.backUp()
			p.followWithStatus()
			p.source.Other.Access = accessWith("+* +shop*")
			p.backUp()
			promote(Selection{Topics: []string{"bill"}}, "until the last of them is promoted")
			p.wantACLs(parseACLs("+bill")...)
			p.followWithStatus()
			p.wantACLs(parseACLs("+bill +shop1 +shop*")...)
			c.between(p)
			p.awaitBroker()
			promote(c.last, c.warned)
			p.wantACLs(parseACLs(c.want)...)
		})
	}
}

func TestOnlyARevocationForItsUsersKeepsAPatternFromAPromotedTopic(t *testing.T) {
	scope := aclScope{others: []string{"inv"}, promoted: []string{"inv"}, isPromotion: true}
	for _, c := range []struct {
		pattern, revoked string
		want             int
	}{{"User:a", "User:a", 1}, {"User:a", "User:*", 1}, {"User:*", "User:a", 1}, {"User:a", "User:b", 0}} {
		acls := parseACLs("+* +in*")
		acls[0].Principal = c.pattern
		acls[1].Principal = c.revoked
		if now, _ := scope.obstacles(acls[0], acls[1:]); len(now) != c.want {
			t.Errorf("%+v: the obstacles are %v", c, now)
		}
	}
}

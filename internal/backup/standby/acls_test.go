package standby

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
)

func TestOnlyTheSourcesOwnDenialsAreFollowed(t *testing.T) {
	own := denialOf("audit")
	ofAPromotion := denialOf("orders")
	saved := newSavedState()
	saved.denials[state.ACL(ofAPromotion)] = true
	missing, revoked := saved.aclChanges(state.Access{ACLs: []state.ACL{state.ACL(own), state.ACL(ofAPromotion)}}, nil)
	if !slices.Equal(missing, []client.ACL{own}) || len(revoked) > 0 {
		t.Errorf("the standby would get %v, and lose %v", missing, revoked)
	}
}

func allowance(resourceType, pattern, name string) client.ACL {
	return client.ACL{ResourceType: resourceType, ResourceName: name, PatternType: pattern, Principal: "User:bob", Host: "*", Operation: "READ", Permission: "ALLOW"}
}

func TestTheACLsOfAPromotedTopicAreLeftAlone(t *testing.T) {
	for _, c := range []struct {
		acl      client.ACL
		followed bool
	}{
		{acl: allowance("TOPIC", "LITERAL", "orders")},
		{acl: allowance("TOPIC", "LITERAL", "audit"), followed: true},
		{acl: allowance("TOPIC", "PREFIXED", "orders"), followed: true},
		{acl: allowance("GROUP", "LITERAL", "orders"), followed: true},
	} {
		saved := newSavedState()
		saved.promotions[0] = savedPromotion{Parts: []part{{Topics: []string{"orders"}}}}
		saved.acls[state.ACL(c.acl)] = true
		atSource := state.Access{ACLs: []state.ACL{state.ACL(c.acl)}}
		missing, _ := saved.aclChanges(atSource, nil)
		_, revoked := saved.aclChanges(state.Access{}, []client.ACL{c.acl})
		if (len(missing) > 0) != c.followed || (len(revoked) > 0) != c.followed {
			t.Errorf("%v: the standby would get %v, and lose %v", c.acl, missing, revoked)
		}
		if missing, revoked := saved.aclChanges(atSource, []client.ACL{c.acl}); len(missing)+len(revoked) > 0 {
			t.Errorf("%v: an equal standby would get %v, and lose %v", c.acl, missing, revoked)
		}
	}
}

func withAuthorizer() []kafkatest.Option {
	return []kafkatest.Option{kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), kafkatest.Config("super.users", "User:ANONYMOUS")}
}

func (p *pair) wantACLs(want ...client.ACL) {
	p.t.Helper()
	p.awaitBroker()
	got := must(p.options.Cluster.Admin.DescribeACLs(p.t.Context(), client.ACLFilter{}))
	if len(got) != len(want) || slices.ContainsFunc(want, func(acl client.ACL) bool { return !slices.Contains(got, acl) }) {
		p.t.Errorf("the ACLs are %v, want %v", got, want)
	}
}

func TestOnlyACLsThatAFollowerHasCreatedAreDeleted(t *testing.T) {
	t.Parallel()
	p := startPair(t, withAuthorizer()...)
	p.backUp()
	p.followWithStatus()
	own := allowance("TOPIC", "LITERAL", "own")
	allow := allowance("TOPIC", "LITERAL", "orders")
	deny := denialOf("audit")
	check(t, p.options.Cluster.Admin.CreateACLs(t.Context(), own))
	p.wantACLs(own)
	follow := func(access state.Access) {
		p.source.Other.Access = access
		p.backUp()
		p.followWithStatus()
	}
	follow(state.Access{Authorizer: true, ACLs: []state.ACL{state.ACL(own), state.ACL(allow), state.ACL(deny)}})
	p.wantACLs(own, allow, deny)
	follow(state.Access{Authorizer: true, ACLsUnknown: true})
	p.wantACLs(own, allow, deny)
	p.options.SkipACLs = true
	follow(state.Access{Authorizer: true})
	p.wantACLs(own, allow, deny)
	p.options.SkipACLs = false
	p.followWithStatus()
	p.wantACLs(own)
}

func TestOnlyQuotasThatAFollowerHasSetAreChanged(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	admin := p.options.Cluster.Admin
	entity := map[string]*string{"user": new("bob")}
	wantQuotas := func(want string) {
		t.Helper()
		p.awaitBroker()
		testwait.Equal(t, "the quotas", want, func() string {
			return fmt.Sprint(must(admin.DescribeClientQuotas(t.Context(), client.QuotaFilter{}))[0].Values)
		})
	}
	check(t, admin.AlterClientQuotas(t.Context(), client.QuotaChange{Entity: entity, Ops: []client.QuotaOp{{Key: "request_percentage", Value: new(1.0)}}}))
	p.backUp()
	p.followWithStatus()
	p.awaitBroker()
	s := p.openSession()
	f := New(p.options)
	follow := func(values map[string]float64) []string {
		p.source.Other.Access.Quotas = []state.Quota{{Entity: entity, Values: values}}
		p.backUp()
		check(t, f.applyNewest(t.Context(), s))
		return f.Status().Warnings
	}
	wantText(t, "warnings", follow(map[string]float64{"request_percentage": 1, "producer_byte_rate": 2}), "")
	wantQuotas("map[producer_byte_rate:2 request_percentage:1]")
	wantText(t, "warnings", follow(map[string]float64{"request_percentage": 3, "producer_byte_rate": 4}), "keeps its own request_percentage")
	wantQuotas("map[producer_byte_rate:4 request_percentage:1]")
	follow(nil)
	wantQuotas("map[request_percentage:1]")
}

func TestARefusedQuotaIsTriedAgain(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.source.Other.Access.Quotas = []state.Quota{{Entity: map[string]*string{"user": new("bob")}, Values: map[string]float64{"unknown_rate": 1}}}
	p.backUp()
	p.followWithStatus()
	s := p.openSession()
	f := New(p.options)
	for range 2 {
		check(t, f.applyNewest(t.Context(), s))
		wantText(t, "failures", f.Status().Failures, "refuses to set quotas")
	}
}

func TestALaterPromotionListsTheACLsThatItDeletes(t *testing.T) {
	t.Parallel()
	p := startPair(t, withAuthorizer()...)
	p.source.Other.Access = state.Access{Authorizer: true, ACLs: []state.ACL{state.ACL(allowance("GROUP", "LITERAL", "billing"))}}
	p.backUp()
	p.followWithStatus()
	for name, c := range map[string]struct {
		change func(*promotion)
		want   string
	}{
		"a later one":                 {change: func(*promotion) {}, want: "deleted on the standby too"},
		"the first one":               {change: func(p *promotion) { p.number = 0 }},
		"a continued one":             {change: func(p *promotion) { p.continues = true }},
		"one of deleted topics":       {change: func(p *promotion) { p.Deleted = true }},
		"one that skips ACLs":         {change: func(p *promotion) { p.SkipACLs = true }},
		"its follower skips ACLs":     {change: func(p *promotion) { p.saved.standby.SkipACLs = true }},
		"the backup cannot read them": {change: func(p *promotion) { p.newest.Access.ACLsUnknown = true }},
	} {
		later := &promotion{PromotionOptions: p.promotionOptions(Selection{}), saved: must(readSavedState(t.Context(), p.options.Cluster)), newest: state.Point{State: state.New()}, number: 1}
		later.record.Parts = []part{{}}
		c.change(later)
		report := later.newReport()
		check(t, later.describeACLChanges(t.Context(), report))
		wantText(t, name, report.Warnings, c.want)
	}
}

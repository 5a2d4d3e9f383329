package restore

import (
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
)

func allowRead(pattern, name string) client.ACL {
	return client.ACL{ResourceType: "TOPIC", PatternType: pattern, ResourceName: name, Principal: "User:shop", Host: "*", Operation: "READ", Permission: "ALLOW"}
}

func changedACL(acl client.ACL, change func(*client.ACL)) client.ACL {
	change(&acl)
	return acl
}

var (
	ordersACL   = allowRead("LITERAL", "orders")
	copyACL     = allowRead("LITERAL", "copy")
	prefixACL   = allowRead("PREFIXED", "ord")
	wildcardACL = allowRead("LITERAL", "*")
	groupACL    = changedACL(ordersACL, func(acl *client.ACL) { acl.ResourceType = "GROUP" })
)

func TestACLsOfSelectedTopicsOpenNoOtherTopic(t *testing.T) {
	saved := []client.ACL{ordersACL, prefixACL, wildcardACL, groupACL, allowRead("LITERAL", "ord")}
	promotion := &Promotion{Omits: func(acl client.ACL) bool { return acl == wildcardACL }}
	for name, c := range map[string]struct {
		options Options
		want    []client.ACL
	}{
		"the whole cluster": {want: saved},
		"one topic":         {options: Options{Topics: []string{"orders"}}, want: []client.ACL{ordersACL, ordersACL, ordersACL}},
		"under a new name":  {options: Options{Topics: []string{"orders"}, As: "copy"}, want: []client.ACL{copyACL, copyACL, copyACL}},
		"a promotion":       {options: Options{Topics: []string{"orders"}, Rules: rulesOf(promotion)}, want: []client.ACL{ordersACL, prefixACL}},
	} {
		p, orders := newOrdersPlan()
		p.options = c.options
		orders.Name = c.options.nameOf("orders")
		for _, acl := range saved {
			p.point.Access.ACLs = append(p.point.Access.ACLs, state.ACL(acl))
		}
		if got := p.accessPlanner().wantedACLs(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestACopyInItsOwnClusterGetsOnlyTheCurrentACLs(t *testing.T) {
	for name, c := range map[string]struct {
		saved, present, want []client.ACL
		createdEarlier       bool
		report               []string
	}{
		"an ACL of the old name":        {saved: []client.ACL{ordersACL}, present: []client.ACL{ordersACL}, want: []client.ACL{copyACL}},
		"two ACLs with the same copy":   {present: []client.ACL{ordersACL, prefixACL}, want: []client.ACL{copyACL}},
		"an ACL of both names":          {present: []client.ACL{wildcardACL}},
		"an ACL of neither name":        {saved: []client.ACL{allowRead("LITERAL", "gone")}, present: []client.ACL{groupACL}},
		"an ACL that is copied already": {present: []client.ACL{ordersACL, copyACL}},
		"an ACL of the new name":        {present: []client.ACL{copyACL}, report: []string{"warning: does not apply to topic orders applies to copy"}},
		"the same after an earlier run": {present: []client.ACL{copyACL}, createdEarlier: true},
		"an ACL that was revoked since": {saved: []client.ACL{ordersACL}, report: []string{"warning: has been deleted since"}},
	} {
		t.Run(name, func(t *testing.T) {
			p, orders := newOrdersPlan()
			orders.Name = "copy"
			orders.createdEarlier = c.createdEarlier
			for _, acl := range c.saved {
				p.point.Access.ACLs = append(p.point.Access.ACLs, state.ACL(acl))
			}
			p.accessPlanner().planACLsInPlace(c.present)
			if !slices.Equal(p.access.acls, c.want) {
				t.Errorf("the target gets %v", p.access.acls)
			}
			restoretest.WantReport(t, p.Findings, nil, c.report...)
		})
	}
}

func TestThePlanWarnsOfTopicsThatEveryClientMayRead(t *testing.T) {
	for _, c := range []struct {
		authorizer, mayAllow, want bool
		acls                       []client.ACL
	}{
		{authorizer: true, mayAllow: true, want: true},
		{authorizer: true, mayAllow: true, acls: []client.ACL{prefixACL}},
		{authorizer: true},
		{mayAllow: true},
	} {
		p, _ := newOrdersPlan()
		p.point.Access.Authorizer = c.authorizer
		p.brokers.MayAllowIfNoACL = c.mayAllow
		p.accessPlanner().warnOfDefaultAccess(c.acls)
		if (len(p.Warnings) > 0) != c.want {
			t.Errorf("%+v: %q", c, p.Warnings)
		}
	}
}

func TestThePlanWarnsOfACLsThatStopAllProducers(t *testing.T) {
	denial := client.ACL{ResourceType: "TOPIC", PatternType: "LITERAL", ResourceName: "orders", Principal: "User:*", Host: "*", Operation: "WRITE", Permission: "DENY"}
	p, _ := newOrdersPlan()
	p.accessPlanner().warnOfDeniedWrites([]client.ACL{
		changedACL(denial, func(acl *client.ACL) { acl.ResourceType = "TRANSACTIONAL_ID" }),
		changedACL(denial, func(acl *client.ACL) { acl.Principal = "User:shop" }),
		changedACL(denial, func(acl *client.ACL) { acl.Host = "192.0.2.1" }),
		changedACL(denial, func(acl *client.ACL) { acl.Operation = "READ" }),
		changedACL(denial, func(acl *client.ACL) { acl.Permission = "ALLOW" }),
	})
	restoretest.WantReport(t, p.Findings, nil)
	p.accessPlanner().warnOfDeniedWrites([]client.ACL{denial})
	restoretest.WantReport(t, p.Findings, nil, "warning: Their topics are: orders.")
}

func TestThePlanWarnsOfAnACLOfTheTargetThatAllowsMore(t *testing.T) {
	for name, c := range map[string]struct {
		present, wanted client.ACL
		want            bool
	}{
		"not in the backup":        {present: prefixACL, want: true},
		"in the backup":            {present: prefixACL, wanted: prefixACL},
		"in the backup as literal": {present: prefixACL, wanted: ordersACL},
		"of another topic":         {present: copyACL},
		"a denial":                 {present: changedACL(prefixACL, func(acl *client.ACL) { acl.Permission = "DENY" })},
	} {
		p, _ := newOrdersPlan()
		p.accessPlanner().warnOfWiderAccess(c.present, map[client.ACL]bool{c.wanted: true})
		if (len(p.Warnings) > 0) != c.want {
			t.Errorf("%s: %q", name, p.Warnings)
		}
	}
}

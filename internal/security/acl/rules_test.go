package acl

import (
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/security"
)

func readOfT() ACL {
	return ACL{
		Resource: kmsg.ACLResourceTypeTopic, Name: "t", Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:a", Host: "*",
		Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow,
	}
}

func allowedBy(a ACL, from string, op kmsg.ACLOperation) bool {
	authorizer := New(Options{})
	authorizer.Update(nil, []Stored{{ACL: a}})
	return authorizer.Allows(security.Client{Principal: a.Principal, Address: netip.MustParseAddr(from)}, op, a.Resource, a.Name)
}

func TestAnExactFilterMatchesNoACLThatDiffersInOneField(t *testing.T) {
	filter := Exactly(readOfT())
	for i, change := range []func(*ACL){
		func(*ACL) {},
		func(a *ACL) { a.Resource = kmsg.ACLResourceTypeGroup },
		func(a *ACL) { a.Name = Wildcard },
		func(a *ACL) { a.Pattern = kmsg.ACLResourcePatternTypePrefixed },
		func(a *ACL) { a.Principal = anyUser },
		func(a *ACL) { a.Host = "192.0.2.1" },
		func(a *ACL) { a.Operation = kmsg.ACLOperationAll },
		func(a *ACL) { a.Permission = kmsg.ACLPermissionTypeDeny },
	} {
		a := readOfT()
		change(&a)
		if same := i == 0; filter.Matches(&a) != same || (Compare(a, readOfT()) == 0) != same {
			t.Errorf("%v: the filter or the order is wrong", a)
		}
	}
}

func TestAnOperationImpliesOnlyItsOwnKindOfDescribe(t *testing.T) {
	implied := map[kmsg.ACLOperation]kmsg.ACLOperation{
		kmsg.ACLOperationRead: kmsg.ACLOperationDescribe, kmsg.ACLOperationWrite: kmsg.ACLOperationDescribe, kmsg.ACLOperationDelete: kmsg.ACLOperationDescribe,
		kmsg.ACLOperationAlter: kmsg.ACLOperationDescribe, kmsg.ACLOperationAlterConfigs: kmsg.ACLOperationDescribeConfigs,
	}
	a := readOfT()
	for a.Operation = kmsg.ACLOperationAll; a.Operation <= OperationTwoPhaseCommit; a.Operation++ {
		for op := kmsg.ACLOperationRead; op <= OperationTwoPhaseCommit; op++ {
			want := a.Operation == kmsg.ACLOperationAll || a.Operation == op || implied[a.Operation] == op
			if allowedBy(a, "192.0.2.1", op) != want {
				t.Errorf("%v: %s is not %v", a, OperationName(op), want)
			}
		}
	}
}

func TestAHostStandsForNoOtherAddress(t *testing.T) {
	for _, c := range []struct {
		host, from string
		want       bool
	}{
		{host: "2001:db8:0:0:0:0:0:1", from: "2001:db8::1", want: true},
		{host: "2001:db8:0:0:0:0:0:1", from: "2001:db8::2"},
		{host: "192.0.2.1", from: "192.0.2.0"},
		{host: "192.0.258.0/24", from: "192.0.2.1"},
	} {
		a := readOfT()
		a.Host = c.host
		if allowedBy(a, c.from, a.Operation) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

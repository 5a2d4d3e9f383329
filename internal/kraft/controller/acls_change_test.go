package controller

import (
	"maps"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/security/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (cl *cluster) createACL(a acl.ACL) {
	cl.c.CreateACLs(Context{}, &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: a.Resource, ResourceName: a.Name, ResourcePatternType: a.Pattern,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission,
	}}}, func(*kmsg.CreateACLsResponse) {})
}

func (cl *cluster) deleteACL(a acl.ACL) {
	cl.c.DeleteACLs(Context{}, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: a.Resource, ResourceName: &a.Name, ResourcePatternType: a.Pattern,
		Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.Permission,
	}}}, func(*kmsg.DeleteACLsResponse) {})
}

func TestACLsThatDifferInOneFieldAreCreatedAndDeletedSeparately(t *testing.T) {
	base := acl.ACL{
		Resource: kmsg.ACLResourceTypeTopic, Name: "t", Pattern: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:a", Host: "10.0.0.1", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeDeny,
	}
	cl := newCluster(t)
	defer cl.c.Close()
	cl.lead()
	want := map[acl.ACL]int{}
	expect := func(when string) {
		t.Helper()
		got := map[acl.ACL]int{}
		for r := range immut.Values(cl.image().ACLs) {
			got[StoredACL(r).ACL]++
		}
		if !maps.Equal(got, want) {
			t.Fatalf("%s: %v, want %v", when, got, want)
		}
	}
	for _, change := range []func(*acl.ACL){
		func(*acl.ACL) {},
		func(a *acl.ACL) { a.Resource = kmsg.ACLResourceTypeGroup },
		func(a *acl.ACL) { a.Name = "u" },
		func(a *acl.ACL) { a.Pattern = kmsg.ACLResourcePatternTypePrefixed },
		func(a *acl.ACL) { a.Principal = "User:b" },
		func(a *acl.ACL) { a.Host = "10.0.0.2" },
		func(a *acl.ACL) { a.Operation = kmsg.ACLOperationWrite },
		func(a *acl.ACL) { a.Permission = kmsg.ACLPermissionTypeAllow },
	} {
		a := base
		change(&a)
		cl.createACL(a)
		cl.createACL(a)
		want[a] = 1
	}
	expect("created twice")
	cl.deleteACL(base)
	delete(want, base)
	expect("deleted")
	cl.createACL(base)
	want[base] = 1
	expect("created again")
}

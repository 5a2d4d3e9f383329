package acl

import (
	"strings"
	"sync/atomic"

	"barnabas/internal/base/immut"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Options configure an Authorizer.
type Options struct {
	// SuperUsers are the principals that are allowed everything (super.users).
	SuperUsers []string
	// AllowIfNoACL opens the resources that no ACL applies to (allow.everyone.if.no.acl.found).
	AllowIfNoACL bool
	// Denials logs and counts denied requests.
	Denials *Denials
}

// Authorizer is a security.Authorizer that decides by ACLs. It is safe for concurrent use,
// but only one goroutine may call Update.
type Authorizer struct {
	superUsers   map[string]bool
	allowIfNoACL bool
	denials      *Denials
	index        atomic.Pointer[Index] // nil until the ACLs are loaded
}

// New returns an authorizer that allows only super users until the first Update.
func New(o Options) *Authorizer {
	a := &Authorizer{superUsers: map[string]bool{}, allowIfNoACL: o.AllowIfNoACL, denials: o.Denials}
	for _, principal := range o.SuperUsers {
		a.superUsers[principal] = true
	}
	return a
}

// Update removes and adds ACLs in one step. The first call completes the initial load.
func (a *Authorizer) Update(removed, added []Stored) { a.index.Store(a.Index().With(removed, added)) }

// Index returns the ACLs in force.
func (a *Authorizer) Index() *Index {
	if x := a.index.Load(); x != nil {
		return x
	}
	return &Index{}
}

// Loaded reports whether the initial load is complete.
func (a *Authorizer) Loaded() bool { return a.index.Load() != nil }

// IsSuperUser reports whether the principal is one of super.users.
func (a *Authorizer) IsSuperUser(principal string) bool { return a.superUsers[principal] }

// Allows reports whether the client may do op with the resource. Any DENY that applies wins
// over every ALLOW.
func (a *Authorizer) Allows(c security.Client, op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) bool {
	if a.superUsers[c.Principal] {
		return true
	}
	x := a.index.Load()
	if x == nil {
		return false
	}
	if needsClusterAlter(op, resource, name) && !a.Allows(c, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, security.ClusterName) {
		return false
	}
	s := newSearch(c, op)
	x.visitPatterns(resource, name, s.visit)
	return s.deny == nil && (s.allowed || (a.allowIfNoACL && !s.hasACLs))
}

// needsClusterAlter reports whether an operation is only for those who may change ACLs. A standby gets the wildcard
// ACLs of its source, but no DENY of the source names the topic in which the standby keeps records of other topics,
// and the ACLs that a promotion creates.
func needsClusterAlter(op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) bool {
	if name != kafka.StandbyPointsTopic || resource != kmsg.ACLResourceTypeTopic {
		return false
	}
	return op != kmsg.ACLOperationDescribe && op != kmsg.ACLOperationDescribeConfigs
}

// Denies reports whether a DENY applies to the client's operation on the resource.
func (a *Authorizer) Denies(c security.Client, op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) bool {
	s := newSearch(c, op)
	a.Index().visitPatterns(resource, name, s.visit)
	return s.deny != nil
}

// AllowsAny reports whether the client may do op with some resource of the type, whether or
// not that resource exists. op must be one that no other operation implies.
func (a *Authorizer) AllowsAny(c security.Client, op kmsg.ACLOperation, resource kmsg.ACLResourceType) bool {
	return a.AllowsAnyWithin(c, op, resource, "")
}

// AllowsAnyWithin is AllowsAny for the resources whose names begin with a prefix.
func (a *Authorizer) AllowsAnyWithin(c security.Client, op kmsg.ACLOperation, resource kmsg.ACLResourceType, prefix string) bool {
	if a.superUsers[c.Principal] {
		return true
	}
	x := a.index.Load()
	if x == nil {
		return false
	}
	tree := x.trees[typeSlot(resource)]
	everything := newSearch(c, op)
	if n := tree.find(Wildcard); n != nil && immut.Len(n.literal) > 0 {
		everything.visit(&n.literal)
	}
	if prefix != "" {
		tree.visitPrefixes(prefix, everything.visit)
	}
	if everything.deny != nil || everything.allowed || (a.allowIfNoACL && !everything.hasACLs) {
		return everything.deny == nil
	}
	for _, principal := range [...]string{c.Principal, anyUser} {
		for key, e := range immut.From(x.principal, principalKey{principal: principal, resource: resource}) {
			if key.principal != principal || key.resource != resource {
				break
			}
			if s := newSearch(c, op); strings.HasPrefix(e.Name, prefix) && s.isGrantedBy(e) && !s.coveredByDeny(tree, e) {
				return true
			}
		}
	}
	return false
}

// ReportDenial counts and logs a request that failed because Allows was false.
func (a *Authorizer) ReportDenial(d security.Denial) {
	if !a.denials.admit(&d) {
		return
	}
	s := newSearch(d.Client, d.Operation)
	a.Index().visitPatterns(d.Resource, d.Name, s.visit)
	a.denials.write(&d, s.deny)
}

// search collects what the ACLs say about one client and operation.
type search struct {
	client security.Client
	op     kmsg.ACLOperation

	hasACLs bool // some ACL applies to the resource, for whichever principal
	allowed bool
	deny    *entry
}

func newSearch(c security.Client, op kmsg.ACLOperation) search {
	c.Address = normalize(c.Address)
	return search{client: c, op: op}
}

func (s *search) visit(pattern *byPrincipal) {
	s.hasACLs = true
	for _, principal := range [...]string{s.client.Principal, anyUser} {
		entries, _ := immut.Get(*pattern, principal)
		for _, e := range entries {
			if s.isGrantedBy(e) {
				s.allowed = true
			} else if s.isDeniedBy(e) {
				s.deny = e
			}
		}
	}
}

func (s *search) isGrantedBy(e *entry) bool {
	return e.Permission == kmsg.ACLPermissionTypeAllow && implies(e.Operation, s.op) && e.hosts.contains(s.client.Address)
}

// isDeniedBy applies no implication: a DENY of READ leaves DESCRIBE alone.
func (s *search) isDeniedBy(e *entry) bool {
	return e.Permission != kmsg.ACLPermissionTypeAllow && (e.Operation == s.op || e.Operation == kmsg.ACLOperationAll) &&
		e.hosts.contains(s.client.Address)
}

// coveredByDeny reports whether a literal or prefixed DENY covers every resource of e.
func (s *search) coveredByDeny(tree *node, e *entry) bool {
	if n := tree.visitPrefixes(e.Name, s.visit); e.Pattern == kmsg.ACLResourcePatternTypeLiteral {
		s.visit(&n.literal)
	}
	return s.deny != nil
}

// implies reports whether an ALLOW of granted also allows op.
func implies(granted, op kmsg.ACLOperation) bool {
	switch granted {
	case op, kmsg.ACLOperationAll:
		return true
	case kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter:
		return op == kmsg.ACLOperationDescribe
	case kmsg.ACLOperationAlterConfigs:
		return op == kmsg.ACLOperationDescribeConfigs
	}
	return false
}

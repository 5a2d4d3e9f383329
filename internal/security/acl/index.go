package acl

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// entry is an ACL with its host parsed.
type entry struct {
	Stored
	hosts hosts
}

// principalKey orders entries by principal and resource type.
type principalKey struct {
	principal string
	resource  kmsg.ACLResourceType
	id        kafka.UUID
}

func comparePrincipalKeys(a, b principalKey) int {
	return cmp.Or(strings.Compare(a.principal, b.principal), cmp.Compare(a.resource, b.resource), bytes.Compare(a.id[:], b.id[:]))
}

// resourceTypes is the length of arrays with a place for each resource type.
const resourceTypes = int(kmsg.ACLResourceTypeUser) + 1

// typeSlot is a resource type's place in such an array. Unknown types share the first.
func typeSlot(r kmsg.ACLResourceType) int {
	if r < 0 || r > kmsg.ACLResourceTypeUser {
		return 0
	}
	return int(r)
}

// Index is an immutable set of ACLs. The zero value is empty.
type Index struct {
	trees     [resourceTypes]*node
	principal immut.Map[principalKey, *entry]
}

// Len returns the number of ACLs.
func (x *Index) Len() int { return immut.Len(x.principal) }

// With returns an index without the removed ACLs and with the added ones.
func (x *Index) With(removed, added []Stored) *Index {
	next := *x
	owner := immut.NewOwner()
	if next.Len() == 0 {
		next.principal = immut.New[principalKey, *entry](comparePrincipalKeys)
	}
	for _, s := range removed {
		next.set(owner, s, nil)
	}
	for _, s := range added {
		next.set(owner, s, &entry{Stored: s, hosts: parseHosts(s.Host)})
	}
	return &next
}

// set makes e the entry of s, or removes the entry if e is nil.
func (x *Index) set(owner *immut.Owner, s Stored, e *entry) {
	if key := (principalKey{principal: s.Principal, resource: s.Resource, id: s.ID}); e != nil {
		immut.Set(&x.principal, owner, key, e)
	} else {
		immut.Delete(&x.principal, owner, key)
	}
	tree := &x.trees[typeSlot(s.Resource)]
	*tree = (*tree).with(s.Name, func(n *node) {
		pattern := &n.prefixed
		if s.Pattern == kmsg.ACLResourcePatternTypeLiteral {
			pattern = &n.literal
		}
		if immut.Len(*pattern) == 0 {
			*pattern = immut.New[string, []*entry](strings.Compare)
		}
		old, _ := immut.Get(*pattern, s.Principal)
		list := slices.DeleteFunc(slices.Clone(old), func(other *entry) bool { return other.ID == s.ID })
		if e != nil {
			list = append(list, e)
		}
		if len(list) > 0 {
			immut.Set(pattern, owner, s.Principal, list)
		} else {
			immut.Delete(pattern, owner, s.Principal)
		}
	})
}

// visitPatterns calls visit with each pattern that applies to a resource and has entries.
func (x *Index) visitPatterns(resource kmsg.ACLResourceType, name string, visit func(*byPrincipal)) {
	tree := x.trees[typeSlot(resource)]
	if n := tree.visitPrefixes(name, visit); n != nil && immut.Len(n.literal) > 0 && name != Wildcard {
		visit(&n.literal)
	}
	if n := tree.find(Wildcard); n != nil && immut.Len(n.literal) > 0 {
		visit(&n.literal)
	}
}

// Naming describes the patterns, other than the wildcard, that apply to a resource. It is zero if there is none.
type Naming struct {
	// Exact is true if a literal pattern has the resource's name.
	Exact bool
	// Prefix is the longest of the prefixed patterns, or empty.
	Prefix string
}

// Naming returns the patterns that apply to a resource.
func (x *Index) Naming(resource kmsg.ACLResourceType, name string) (found Naming) {
	for n, rest := x.trees[typeSlot(resource)], name; n != nil; n, rest = n.child(rest) {
		if immut.Len(n.prefixed) > 0 {
			found.Prefix = name[:len(name)-len(rest)]
		}
		if rest == "" {
			found.Exact = immut.Len(n.literal) > 0 && name != Wildcard
			break
		}
	}
	return found
}

// Find returns the ACLs that the filter selects, in the order of Compare. It looks at all
// ACLs only if the filter names neither a resource nor a principal.
func (x *Index) Find(f Filter) []Stored {
	var found []Stored
	collect := func(entries ...*entry) {
		for _, e := range entries {
			if f.Matches(&e.ACL) {
				found = append(found, e.Stored)
			}
		}
	}
	switch {
	case f.Name != nil:
		for slot := range resourceTypes {
			x.visitPatterns(kmsg.ACLResourceType(slot), *f.Name, func(pattern *byPrincipal) {
				if f.Principal != nil {
					list, _ := immut.Get(*pattern, *f.Principal)
					collect(list...)
					return
				}
				for list := range immut.Values(*pattern) {
					collect(list...)
				}
			})
		}
	case f.Principal != nil:
		for key, e := range immut.From(x.principal, principalKey{principal: *f.Principal, resource: -128}) {
			if key.principal != *f.Principal {
				break
			}
			collect(e)
		}
	default:
		for e := range immut.Values(x.principal) {
			collect(e)
		}
	}
	sorting.SortFunc(found, func(a, b Stored) int { return Compare(a.ACL, b.ACL) })
	return found
}

package acl

import (
	"slices"
	"strings"

	"barnabas/internal/base/immut"
)

// byPrincipal holds the entries of one resource pattern. Its slices are never changed.
type byPrincipal = immut.Map[string, []*entry]

// node is a node of an immutable radix tree. Its name is the labels from the root to it. A
// nil node is an empty tree.
type node struct {
	label             string
	firsts            string // the first byte of each child's label
	children          []*node
	literal, prefixed byPrincipal
}

// child returns the child on the way to rest, which is not empty, and what remains of rest
// below it.
func (n *node) child(rest string) (*node, string) {
	if i := strings.IndexByte(n.firsts, rest[0]); i >= 0 {
		if below, ok := strings.CutPrefix(rest, n.children[i].label); ok {
			return n.children[i], below
		}
	}
	return nil, ""
}

// find returns the node with the name, or nil.
func (n *node) find(name string) *node {
	for n != nil && name != "" {
		n, name = n.child(name)
	}
	return n
}

// visitPrefixes calls visit with the prefixed patterns that apply to name, and returns the
// node of name itself, or nil.
func (n *node) visitPrefixes(name string, visit func(*byPrincipal)) *node {
	for n != nil {
		if immut.Len(n.prefixed) > 0 {
			visit(&n.prefixed)
		}
		if name == "" {
			break
		}
		n, name = n.child(name)
	}
	return n
}

// with returns a tree in which change was applied to a copy of the node with the name. It
// creates that node if necessary, and drops nodes that are no longer needed.
func (n *node) with(name string, change func(*node)) *node {
	var next node
	if n != nil {
		next = *n
	}
	if name == "" {
		change(&next)
		return &next
	}
	i := strings.IndexByte(next.firsts, name[0])
	if i < 0 {
		i = len(next.children)
		next.firsts = next.firsts + name[:1]
		next.children = append(slices.Clip(next.children), &node{label: name})
	} else {
		next.children = slices.Clone(next.children)
	}
	child := next.children[i].split(name)
	child = child.with(name[len(child.label):], change).compact()
	if child != nil {
		next.children[i] = child
	} else {
		next.firsts = next.firsts[:i] + next.firsts[i+1:]
		next.children = slices.Delete(next.children, i, i+1)
	}
	return &next
}

// split returns an equivalent subtree whose label is a prefix of name.
func (n *node) split(name string) *node {
	common := 0
	for common < min(len(name), len(n.label)) && name[common] == n.label[common] {
		common++
	}
	if common == len(n.label) {
		return n
	}
	lower := *n
	lower.label = n.label[common:]
	return &node{label: n.label[:common], firsts: lower.label[:1], children: []*node{&lower}}
}

// compact removes a node without entries unless it is a branch.
func (n *node) compact() *node {
	switch {
	case immut.Len(n.literal)+immut.Len(n.prefixed) > 0 || len(n.children) > 1:
		return n
	case len(n.children) == 0:
		return nil
	}
	merged := *n.children[0]
	merged.label = n.label + merged.label
	return &merged
}

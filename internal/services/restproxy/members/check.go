package members

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// Matching says how the code that reads a body finds its members.
type Matching uint8

const (
	// Exact is the matching of jsontree.
	Exact Matching = iota
	// AnyCase is the matching of encoding/json.
	AnyCase
)

// Mistake is an unknown member that must not be ignored.
type Mistake struct {
	name   string // quoted, because the tree's text does not outlive the request
	path   string // of the object; each step starts with a dot
	advice string
}

// String describes the mistake. It begins as the message of Confluent's proxy does.
func (m *Mistake) String() string {
	if m.path == "" {
		return fmt.Sprintf("Unrecognized field %s: %s.", m.name, m.advice)
	}
	return fmt.Sprintf("Unrecognized field %s in %s: %s.", m.name, m.path[1:], m.advice)
}

// Check returns the first mistake in a body, or nil. It leaves values of a wrong type to the caller,
// and allocates only for a mistake.
func (s *Shape) Check(body jsontree.Value, matching Matching) *Mistake {
	o := object{shape: s, value: body, matching: matching}
	hasUnknown := false
	for name, value := range body.Members() {
		i := s.index(name, matching)
		if i < 0 {
			hasUnknown = true
			continue
		}
		o.given |= 1 << i
		if m := &s.members[i]; m.inner != nil {
			if mistake := m.checkInner(value, matching); mistake != nil {
				return mistake
			}
		}
	}
	if !hasUnknown {
		return nil
	}
	return o.checkUnknown()
}

// index returns the position of a member, or -1.
func (s *Shape) index(name string, matching Matching) int {
	for i := range s.members {
		if matching.equal(name, s.members[i].name) {
			return i
		}
	}
	return -1
}

func (m Matching) equal(a, b string) bool {
	return a == b || (m == AnyCase && strings.EqualFold(a, b))
}

func (m *member) checkInner(value jsontree.Value, matching Matching) *Mistake {
	if !m.collection {
		mistake := m.inner.Check(value, matching)
		if mistake != nil {
			mistake.path = "." + m.name + mistake.path
		}
		return mistake
	}
	for i, item := range value.Items() {
		if mistake := m.inner.Check(item, matching); mistake != nil {
			mistake.path = fmt.Sprintf(".%s[%d]%s", m.name, i, mistake.path)
			return mistake
		}
	}
	return nil
}

// object is one object of a body.
type object struct {
	shape    *Shape
	value    jsontree.Value
	matching Matching
	given    uint64 // a bit for each member of shape
}

// rule reports whether an unknown member stands for a missing one.
type rule func(o object, missing *member, name string, value jsontree.Value) bool

// checkUnknown applies the rules, beginning with the one whose advice is the most certain.
func (o object) checkUnknown() *Mistake {
	if mistake := o.apply(object.isMisspelled, "it is probably meant as %q, which is missing"); mistake != nil {
		return mistake
	}
	for _, r := range [...]rule{object.isContent, object.isSelection, object.isUnwrapped} {
		if mistake := o.apply(r, "it probably belongs in %q, which is missing"); mistake != nil {
			return mistake
		}
	}
	for name, value := range o.value.Members() {
		if asksToValidate(name, value) && !o.knows("validate_only") {
			return &Mistake{name: limits.Quote(name), advice: "it has no effect here, so the request would be carried out"}
		}
	}
	return nil
}

func (o object) apply(r rule, advice string) *Mistake {
	for i := range o.shape.members {
		m := &o.shape.members[i]
		if o.given&(1<<i) != 0 || o.excuses(m) {
			continue
		}
		for name, value := range o.value.Members() {
			if !o.knows(name) && r(o, m, name, value) {
				return &Mistake{name: limits.Quote(name), advice: fmt.Sprintf(advice, m.name)}
			}
		}
	}
	return nil
}

func (o object) knows(name string) bool { return o.shape.index(name, o.matching) >= 0 }

// excuses reports whether another member makes m needless.
func (o object) excuses(m *member) bool {
	if m.unless == "" {
		return false
	}
	for name, value := range o.value.Members() {
		if o.matching.equal(name, m.unless) {
			return value.Kind() != jsontree.Null && (m.unlessValue == "" || value.Text() == m.unlessValue)
		}
	}
	return false
}

func (o object) isMisspelled(missing *member, name string, value jsontree.Value) bool {
	switch {
	case missing.equalsAbsence(value):
		return false
	case isOneOf(name, missing.also):
		return true
	case missing.collection && !isContainer(value) && o.given != 0:
		return false // a timestamp beside a seek's offsets is not its list of timestamps
	}
	return resembles(name, missing.letters)
}

func (o object) isContent(missing *member, name string, _ jsontree.Value) bool {
	return missing.content && !slices.Contains(missing.except, name)
}

func (o object) isSelection(missing *member, name string, value jsontree.Value) bool {
	if !missing.selection || missing.equalsAbsence(value) {
		return false
	}
	return isContainer(value) || missing.inner.index(name, o.matching) >= 0
}

func (o object) isUnwrapped(missing *member, name string, _ jsontree.Value) bool {
	if missing.inner == nil {
		return false
	}
	if i := missing.inner.index(name, o.matching); i < 0 || !missing.inner.members[i].content {
		return false
	}
	count := 0
	for other := range o.value.Members() {
		if !o.knows(other) && missing.inner.index(other, o.matching) >= 0 {
			count++
		}
	}
	return count >= 2
}

func asksToValidate(name string, value jsontree.Value) bool {
	return value.Text() == "true" && resembles(name, "validateonly")
}

// equalsAbsence reports whether the member would mean the same with this value as it does absent.
func (m *member) equalsAbsence(value jsontree.Value) bool {
	switch {
	case value.Kind() == jsontree.Null:
		return true
	case m.boolean:
		return value.Text() == "false"
	case m.collection && isContainer(value):
		return value.Len() == 0 && len(value.Text()) <= len("[]") // a payload has its text in place of items
	}
	return false
}

func isContainer(value jsontree.Value) bool {
	return value.Kind() == jsontree.Array || value.Kind() == jsontree.Object
}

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
	return s.read(body, matching).check()
}

func (s *Shape) read(value jsontree.Value, matching Matching) object {
	o := object{shape: s, value: value, matching: matching}
	for name := range value.Members() {
		if i := s.index(name, matching); i >= 0 {
			o.given |= 1 << i
		} else {
			o.hasUnknown = true
		}
	}
	return o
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

// object is one object of a body.
type object struct {
	shape      *Shape
	value      jsontree.Value
	matching   Matching
	given      uint64 // a bit for each member of shape
	hasUnknown bool
}

func (o object) check() *Mistake {
	for i := range o.shape.members {
		if m := &o.shape.members[i]; m.inner != nil && o.given&(1<<i) != 0 {
			if mistake := o.checkInner(m); mistake != nil {
				return mistake
			}
		}
	}
	if !o.hasUnknown {
		return nil
	}
	return o.checkUnknown()
}

// checkInner checks the object or the list that m holds, and what is misplaced between it and o.
func (o object) checkInner(m *member) *Mistake {
	lackingHere := o.lacking()
	var lackingInside uint64
	for name, value := range o.value.Members() {
		if !o.matching.equal(name, m.name) {
			continue
		}
		if m.collection {
			lacking, mistake := o.checkList(m, value)
			if mistake != nil {
				return mistake
			}
			lackingInside |= lacking
			continue
		}
		inner := m.inner.read(value, o.matching)
		if mistake := inner.check(); mistake != nil {
			mistake.path = "." + m.name + mistake.path
			return mistake
		}
		if stray := inner.misplaced(o.shape, lackingHere); stray != "" {
			return &Mistake{name: limits.Quote(stray), path: "." + m.name, advice: "it probably belongs in the enclosing object, which lacks it"}
		}
		lackingInside |= inner.lacking()
	}
	if stray := o.misplaced(m.inner, lackingInside); stray != "" {
		return &Mistake{name: limits.Quote(stray), advice: fmt.Sprintf("it probably belongs in %q, where it is missing", m.name)}
	}
	return nil
}

// checkList checks the entries of m. If o has an unknown member, it also returns what any of them lacks.
func (o object) checkList(m *member, list jsontree.Value) (lacking uint64, _ *Mistake) {
	for i, item := range list.Items() {
		entry := m.inner.read(item, o.matching)
		if mistake := entry.check(); mistake != nil {
			mistake.path = fmt.Sprintf(".%s[%d]%s", m.name, i, mistake.path)
			return 0, mistake
		}
		if o.hasUnknown {
			lacking |= entry.lacking()
		}
	}
	return lacking, nil
}

// lacking returns a bit for each missing member that is the object's content or its address.
func (o object) lacking() (bits uint64) {
	if o.value.Kind() != jsontree.Object {
		return 0
	}
	for i := range o.shape.members {
		if m := &o.shape.members[i]; (m.content || m.address) && o.misses(i) {
			bits |= 1 << i
		}
	}
	return bits
}

// misplaced returns the name of an unknown member that an object of the other shape is lacking, or "".
func (o object) misplaced(other *Shape, lacking uint64) string {
	if !o.hasUnknown || lacking == 0 {
		return ""
	}
	for name, value := range o.value.Members() {
		i := other.index(name, o.matching)
		if i >= 0 && lacking&(1<<i) != 0 && !o.knows(name) && !other.members[i].equalsAbsence(value) {
			return name
		}
	}
	return ""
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
		if !o.misses(i) {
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

// misses reports whether the member at a position is absent and could change the result.
func (o object) misses(i int) bool {
	m := &o.shape.members[i]
	if o.given&(1<<i) != 0 || m.needless {
		return false
	}
	return !slices.ContainsFunc(m.unless, o.meets)
}

func (o object) meets(c condition) bool {
	i := o.shape.index(c.name, Exact)
	if o.given&(1<<i) == 0 {
		return false
	}
	for name, value := range o.value.Members() {
		if o.matching.equal(name, c.name) {
			return !o.shape.members[i].equalsAbsence(value) && (len(c.values) == 0 || hasText(value, c.values))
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
	case m.collection && isContainer(value):
		return value.Len() == 0 && len(value.Text()) <= len("[]") // a payload has its text in place of items
	}
	return !isContainer(value) && hasText(value, m.defaults)
}

// hasText reports whether a value has one of the texts, in any case.
func hasText(value jsontree.Value, texts []string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.EqualFold(text, value.Text()) })
}

func isContainer(value jsontree.Value) bool {
	return value.Kind() == jsontree.Array || value.Kind() == jsontree.Object
}

package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsonformat"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

const (
	// A validation may take baseSteps, and stepsPerByte for each byte of the record, up to maxSteps.
	baseSteps    = 2_000_000
	stepsPerByte = 20
	maxSteps     = 50_000_000
	// maxValidationDepth bounds the subschemas that are open at once.
	maxValidationDepth = 10 * limits.Depth
)

// rules are the points in which Confluent's validators refuse more than the specification demands.
type rules uint8

const (
	assertFormats rules = 1 << iota
	// plainIntegers means that up to draft-07 an integer has no fraction and no exponent, not even as in 1.0.
	plainIntegers
	javaPatterns

	confluentRules = assertFormats | plainIntegers | javaPatterns
)

// validator checks values against nodes. Inside anyOf and its like it only matters
// whether a branch matches, so failures there are not described.
type validator struct {
	budget
	rules   rules
	fault   error // the first fault that the value reached
	parser  jsontree.Parser
	depth   int
	quiet   int // the number of enclosing trials
	scratch []byte
	failure error // why the last check outside a trial failed
}

var validators = sync.Pool{New: func() any { return new(validator) }}

func (v *validator) release() {
	v.parser.Reset()
	v.failure = nil
	v.fault = nil
	if cap(v.scratch) > 1<<16 {
		v.scratch = nil
	}
	validators.Put(v)
}

// AppendFromJSON validates json as Confluent's validating readers do, and appends it without white space.
func (s *Schema) AppendFromJSON(dst, json []byte) ([]byte, error) {
	v := validators.Get().(*validator)
	defer v.release()
	value, err := v.parser.Parse(json)
	if err != nil {
		return dst, err
	}
	if err := v.validate(s.root, value, len(json), confluentRules); err != nil {
		return dst, err
	}
	return jsontree.Append(dst, value, 0), nil
}

// ValidateStored validates a payload that is being read. It accepts what
// AppendFromJSON does, and also what is valid without Confluent's stricter
// rules: other writers do not apply them, and their records must stay readable.
func (s *Schema) ValidateStored(payload []byte) error {
	v := validators.Get().(*validator)
	defer v.release()
	value, err := v.parser.Parse(payload)
	if err != nil {
		return err
	}
	err = v.validate(s.root, value, len(payload), 0)
	if err != nil && v.validate(s.root, value, len(payload), confluentRules) == nil {
		return nil
	}
	return err
}

func (v *validator) validate(root *node, value jsontree.Value, size int, r rules) error {
	v.budget = budget{left: min(baseSteps+stepsPerByte*size, maxSteps)}
	v.rules = r
	v.fault = nil
	valid := v.check(root, value, nil)
	switch {
	case v.left < 0:
		return errors.New("the schema is too complex to validate this record within the limits")
	case v.fault != nil:
		return fmt.Errorf("the schema cannot validate this record: %w", v.fault)
	case !valid:
		return v.failure
	}
	return nil
}

// formatOf returns the format that n asserts under the validator's rules.
func (v *validator) formatOf(n *node) jsonformat.Format {
	if v.rules&assertFormats == 0 {
		return jsonformat.None
	}
	return n.format
}

func (v *validator) matches(p *pattern, s string) bool {
	if v.rules&javaPatterns == 0 {
		return v.run(p.portable(), s)
	}
	return v.run(p.matcher, s)
}

// AppendJSON appends payload without white space. It checks only that payload
// is JSON: many producers do not validate, and their records must stay readable.
func (s *Schema) AppendJSON(dst, payload []byte) ([]byte, error) {
	v := validators.Get().(*validator)
	defer v.release()
	value, err := v.parser.Parse(payload)
	if err != nil {
		return dst, err
	}
	return jsontree.Append(dst, value, 0), nil
}

// fail records why a check fails, and returns false.
func (v *validator) fail(describe func() string) bool {
	if v.quiet == 0 {
		v.failure = errors.New(describe())
	}
	return false
}

// failAt adds a step to the path of the failure, and returns false.
func (v *validator) failAt(step string) bool {
	if v.quiet == 0 && v.left >= 0 {
		v.failure = limits.At(step, v.failure)
	}
	return false
}

func (v *validator) failMissing(name, reason string) bool {
	v.fail(func() string { return "missing, and " + reason })
	return v.failAt(name)
}

// try checks value without describing a failure. If it passes, the members or
// items that n evaluated are added to seen.
func (v *validator) try(n *node, value jsontree.Value, seen []bool) bool {
	own := slices.Clone(seen)
	v.quiet++
	ok := v.spend(len(seen)/16) && v.check(n, value, own)
	v.quiet--
	if ok {
		copy(seen, own)
	}
	return ok
}

// check validates value. seen, unless nil, collects the members or items that
// are evaluated, for an enclosing unevaluatedProperties or unevaluatedItems.
func (v *validator) check(n *node, value jsontree.Value, seen []bool) bool {
	if n == nil {
		return true
	}
	if v.depth > maxValidationDepth {
		v.left = -1
	}
	if !v.spend(1) {
		return false
	}
	if n.faults != nil && v.fault == nil {
		v.fault = n.faults[0].err
	}
	rest := n.unevaluatedProperties
	if value.Kind() == jsontree.Array {
		rest = n.unevaluatedItems
	}
	own := seen
	if rest != nil {
		own = make([]bool, value.Len())
		v.spend(len(own))
	}
	v.depth++
	ok := v.checkOwn(n, value, own) && v.checkCombinations(n, value, own) && (rest == nil || v.checkRest(rest, value, own))
	v.depth--
	if rest != nil {
		for i := range seen {
			seen[i] = true
		}
	}
	return ok
}

func (v *validator) checkRest(rest *node, value jsontree.Value, seen []bool) bool {
	for i, item := range value.Items() {
		if !seen[i] && !v.check(rest, item, nil) {
			return v.failAt(strconv.Itoa(i))
		}
	}
	i := 0
	for name, member := range value.Members() {
		if !seen[i] && !v.check(rest, member, nil) {
			return v.failAt(name)
		}
		i++
	}
	return true
}

// canonical returns the canonical form of value, valid until the next call.
func (v *validator) canonical(value jsontree.Value) []byte {
	v.scratch = appendCanonical(v.scratch[:0], value)
	v.spend(4*len(value) + len(v.scratch)/16)
	return v.scratch
}

func (v *validator) checkOwn(n *node, value jsontree.Value, seen []bool) bool {
	if n.types == 0 {
		return v.fail(func() string { return "the schema does not allow it" })
	}
	if value.Kind() == jsontree.Number {
		v.spend(len(value.Text()) / 16)
	}
	if n.types&typeOf(value) == 0 {
		return v.fail(func() string { return fmt.Sprintf("expected %s, found %s", n.types, typeOf(value)) })
	}
	for _, e := range n.enums {
		if !e.keys[string(v.canonical(value))] {
			return v.fail(func() string { return show(value) + " is not among the allowed values" })
		}
	}
	switch value.Kind() {
	case jsontree.Number:
		if n.plainInteger && v.rules&plainIntegers != 0 && strings.ContainsAny(value.Text(), ".eE") {
			return v.fail(func() string { return "expected an integer without a fraction or an exponent, found " + show(value) })
		}
		return (n.bounds == nil && n.multipleOf == nil) || v.checkNumber(n, value.Decimal())
	case jsontree.String:
		return v.checkString(n, value.Text())
	case jsontree.Array:
		return v.checkArray(n, value, seen)
	case jsontree.Object:
		return v.checkMembers(n, value, seen) && v.checkPresence(n, value, seen)
	}
	return true
}

// show writes a value for a message.
func show(value jsontree.Value) string {
	switch value.Kind() {
	case jsontree.String:
		return limits.Quote(value.Text())
	case jsontree.Array, jsontree.Object:
		return limits.Quote(string(jsontree.Append(nil, value, 0)))
	}
	return phrase.Shorten(value.Text(), 40)
}

func (v *validator) checkNumber(n *node, x jsontree.Decimal) bool {
	for _, b := range n.bounds {
		if !b.admits(x) {
			return v.fail(func() string { return fmt.Sprintf("%s violates %s", x, b) })
		}
	}
	if n.multipleOf != nil && !v.isMultiple(x, *n.multipleOf) {
		return v.fail(func() string { return fmt.Sprintf("%s is not a multiple of %s", x, n.multipleOf) })
	}
	return true
}

func (b *budget) isMultiple(x, of jsontree.Decimal) bool {
	return b.spend(10+x.Digits()+4*of.Digits()) && x.MultipleOf(of)
}

func (v *validator) checkCount(allowed span, n int, keyword string) bool {
	if n < allowed.min {
		return v.fail(func() string { return fmt.Sprintf("%d is below min%s %d", n, keyword, allowed.min) })
	}
	if n > allowed.max {
		return v.fail(func() string { return fmt.Sprintf("%d is above max%s %d", n, keyword, allowed.max) })
	}
	return true
}

func (v *validator) checkString(n *node, s string) bool {
	if n.length != (span{min: 0, max: unbounded}) && (!v.spend(len(s)/16) || !v.checkCount(n.length, utf8.RuneCountInString(s), "Length")) {
		return false
	}
	if n.pattern != nil && !v.matches(n.pattern, s) {
		return v.fail(func() string { return limits.Quote(s) + " does not match the pattern " + limits.Quote(n.pattern.text) })
	}
	if format := v.formatOf(n); format != jsonformat.None && (!v.spend(format.Steps(len(s))) || !format.Accepts(s)) {
		return v.fail(func() string {
			return limits.Quote(s) + " does not have the format " + limits.Quote(n.source.Get("format").Text())
		})
	}
	return true
}

func (v *validator) checkArray(n *node, value jsontree.Value, seen []bool) bool {
	if !v.spend(value.Len()) || !v.checkCount(n.itemCount, value.Len(), "Items") {
		return false
	}
	var distinct map[string]bool
	if n.unique && value.Len() > 1 {
		distinct = map[string]bool{}
	}
	contained := 0
	for i, item := range value.Items() {
		if !v.check(n.item(i), item, nil) {
			return v.failAt(strconv.Itoa(i))
		}
		matched := n.contains != nil && v.try(n.contains, item, nil)
		if matched {
			contained++
		}
		if seen != nil && (n.item(i) != nil || (matched && n.containsEvaluates)) {
			seen[i] = true
		}
		if distinct != nil {
			distinct[string(v.canonical(item))] = true
			if len(distinct) <= i {
				return v.fail(func() string { return fmt.Sprintf("item %d repeats an earlier one, against uniqueItems", i) })
			}
		}
	}
	return n.contains == nil || v.checkCount(n.containsCount, contained, "Contains")
}

func (v *validator) checkMembers(n *node, value jsontree.Value, seen []bool) bool {
	if !v.checkCount(n.propertyCount, value.Len(), "Properties") {
		return false
	}
	i := 0
	for name, member := range value.Members() {
		sub, evaluated := n.properties[name]
		ok := v.spend(1+len(name)/64) && v.check(sub, member, nil)
		for _, p := range n.patterns {
			if ok && v.matches(p.pattern, name) {
				evaluated = true
				ok = v.check(p.schema, member, nil)
			}
		}
		if ok && !evaluated && n.additional != nil {
			evaluated = true
			ok = v.check(n.additional, member, nil)
		}
		if !ok || (n.propertyNames != nil && !v.check(n.propertyNames, jsontree.Literal(jsontree.String, name), nil)) {
			return v.failAt(name)
		}
		if evaluated && seen != nil {
			seen[i] = true
		}
		i++
	}
	return true
}

// checkPresence applies required and the dependencies.
func (v *validator) checkPresence(n *node, value jsontree.Value, seen []bool) bool {
	var present map[string]bool
	if value.Len() > 32 && len(n.required)+len(n.dependencies) > 8 && v.spend(2*value.Len()) {
		present = make(map[string]bool, value.Len())
		for name := range value.Members() {
			present[name] = true
		}
	}
	has := func(name string) bool {
		if present != nil {
			return v.spend(1+len(name)/64) && present[name]
		}
		return v.spend((1+value.Len()/4)*(1+len(name)/64)) && value.Get(name) != nil
	}
	for _, name := range n.required {
		if !has(name) {
			return v.failMissing(name, "the schema requires it")
		}
	}
	for _, d := range n.dependencies {
		if !has(d.name) {
			continue
		}
		for _, name := range d.required {
			if !has(name) {
				return v.failMissing(name, limits.Quote(phrase.Shorten(d.name, 100))+" depends on it")
			}
		}
		if !v.check(d.schema, value, seen) {
			return false
		}
	}
	return true
}

func (v *validator) checkCombinations(n *node, value jsontree.Value, seen []bool) bool {
	for _, sub := range n.allOf {
		if !v.check(sub, value, seen) {
			return false
		}
	}
	if n.anyOf != nil && v.countMatches(n.anyOf, value, seen, 1) == 0 {
		return v.failBranches("anyOf", n.anyOf, value)
	}
	if n.oneOf != nil {
		switch v.countMatches(n.oneOf, value, seen, 2) {
		case 0:
			return v.failBranches("oneOf", n.oneOf, value)
		case 1:
		default:
			return v.fail(func() string { return "it matches more than one schema of oneOf" })
		}
	}
	if n.not != nil && v.try(n.not, value, nil) {
		return v.fail(func() string { return `it matches the schema of "not"` })
	}
	switch {
	case n.when == nil:
		return true
	case v.try(n.when, value, seen):
		return v.check(n.then, value, seen)
	}
	return v.check(n.otherwise, value, seen)
}

// countMatches stops at enough, unless every match must add to seen.
func (v *validator) countMatches(branches []*node, value jsontree.Value, seen []bool, enough int) (count int) {
	for _, sub := range branches {
		if v.try(sub, value, seen) {
			count++
		}
		if (count >= enough && seen == nil) || v.left < 0 {
			break
		}
	}
	return count
}

// failBranches describes a value that matches no branch. If only one branch
// has its type, as in a nullable field, the reason is that branch's.
func (v *validator) failBranches(keyword string, branches []*node, value jsontree.Value) bool {
	if v.quiet > 0 {
		return false
	}
	fitting := slices.DeleteFunc(slices.Clone(branches), func(n *node) bool { return n.target().types&typeOf(value) == 0 })
	if len(fitting) == 1 {
		return v.check(fitting[0], value, nil)
	}
	return v.fail(func() string { return "it matches no schema of " + keyword })
}

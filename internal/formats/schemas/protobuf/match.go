package protobuf

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
)

// Match is how well a stored schema stands for one that a client sends. A greater value is closer.
type Match int

const (
	// NoMatch is another schema.
	NoMatch Match = iota
	// MatchButIndexes has the same declarations, but records of the client could be read as another message.
	MatchButIndexes
	// MatchForLookup may be returned by a lookup, but a registration makes a new version.
	MatchForLookup
	// MatchAmbiguous has the client's indexes in one way of counting, but one of them is another message in another way.
	MatchAmbiguous
	// MatchEquivalent differs only in what the Java client's printer changes.
	MatchEquivalent
	// MatchExact has the same declarations in the same order.
	MatchExact
)

// Normalization says who has asked for schemas to be compared in their normal form.
type Normalization uint8

const (
	// NotNormalized is nobody.
	NotNormalized Normalization = iota
	// NormalizedByConfig is the registry's configuration, of which the client knows nothing.
	NormalizedByConfig
	// NormalizedByClient is the request. The Java client then counts no map entries.
	NormalizedByClient
)

// Match compares s, as a client sent it, with a stored schema.
func (s *Schema) Match(stored *Schema, n Normalization) Match {
	normalize := n != NotNormalized
	level := sameDeclarations
	if normalize {
		level = sameNormalForm
	}
	counted := javaNumbering
	if n == NormalizedByClient && !s.fromDescriptor {
		counted = entriesLast
	}
	exact := s.Folded(normalize) == stored.Folded(normalize)
	closeness := MatchEquivalent
	switch {
	case exact:
		closeness = MatchExact
	case s.equalKeys(stored, level):
	case normalize && s.equalKeys(stored, sameConfluentNormalForm):
		closeness = MatchForLookup
	default:
		return NoMatch
	}
	same, readable := s.compareIndexes(counted, stored)
	ambiguous, _ := stored.AmbiguousIndex()
	switch {
	case normalize && counted == javaNumbering && s.generated && stored.indexes.anyPlacement && s.readsAsPossible(stored):
		return min(closeness, MatchAmbiguous) // as in Confluent's registry
	case !readable:
		return MatchButIndexes
	case !same:
		return MatchForLookup
	case ambiguous == "":
		return closeness
	case counted == javaNumbering && !s.indexes.ambiguous:
		return MatchForLookup // the file has been put in order
	case stored.indexes.order[0] == protocNumbering && !stored.indexes.undecided && !stored.HasEarlierLayout(stored.Text()):
		return MatchForLookup // records that fit two messages are read as protoc counts, and a new version ends that
	case counted == entriesLast:
		return min(closeness, MatchAmbiguous)
	}
	return closeness
}

// compareIndexes follows the indexes that a producer with s writes into a stored
// schema. They are readable if the Java client takes none for another message,
// and this package takes each for the right one.
func (s *Schema) compareIndexes(counted numbering, stored *Schema) (same, readable bool) {
	same = true
	for m, node := range s.indexes.nodes {
		indexes := node.appendIndexes(nil, counted)
		target := stored.indexes.nodes[stored.messages[m.name]]
		if target == nil {
			return false, false
		}
		if bytes.Equal(indexes, target.appendIndexes(nil, javaNumbering)) {
			continue
		}
		same = false
		hit, _ := stored.indexes.find(indexes, javaNumbering)
		read, rival, _ := stored.indexes.candidates(indexes, stored.indexes.order)
		if read == nil {
			read, _ = stored.indexes.displaced(indexes)
		}
		if (hit != nil && !hit.implicit) || (read != target.message && rival != target.message) {
			return false, false
		}
	}
	return same, true
}

// keyLevel says what two schemas with equal keys have in common.
type keyLevel uint8

const (
	sameDeclarations keyLevel = iota
	sameNormalForm
	// Confluent's normal form also moves an enum's first value, and rounds numbers to three decimals.
	sameConfluentNormalForm
	keyLevels
)

func (s *Schema) equalKeys(other *Schema, level keyLevel) bool {
	return s.keys[level]() != "" && s.keys[level]() == other.keys[level]()
}

// comparisonKey returns a text that is unchanged if the Java client parses and
// prints a folded text, or "" for one beyond the limits.
func comparisonKey(folded string, level keyLevel) string {
	o, err := parseOutline(folded)
	if err != nil {
		return ""
	}
	if o.edition == "" {
		o.syntax = cmp.Or(o.syntax, "proto2")
	}
	o.walk("", func(e *element, _ string) {
		e.options = flatten(nil, nil, e.options, level)
		// The client prints no weak import, and no empty oneof in its normal form.
		e.children = slices.DeleteFunc(e.children, func(child *element) bool {
			return child.label == "weak" || (child.kind == oneofElement && len(child.children) == 0 && level != sameDeclarations)
		})
		sorting.SortStableFunc(e.children, func(a, b *element) int {
			switch {
			case a.kind != b.kind:
				return cmp.Compare(a.kind, b.kind)
			case a.kind == importElement:
				return cmp.Compare(a.label, b.label)
			case a.kind == valueElement && level == sameConfluentNormalForm:
				return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.name, b.name))
			case a.kind == extensionsElement && level != sameDeclarations:
				return cmp.Compare(a.number, b.number)
			}
			return 0
		})
	})
	key, err := o.print()
	if err != nil {
		return ""
	}
	return key
}

// flatten appends the options in one spelling: sorted, with one item of a list
// each, and with a path in place of a literal for a message that occurs once.
func flatten(dst []option, parent []string, options []option, level keyLevel) []option {
	var single []option
	occurs := map[string]int{}
	for _, o := range options {
		items := []option{o}
		if o.value.kind == listConstant {
			items = o.value.members
		}
		for _, item := range items {
			single = append(single, option{path: o.path, value: item.value})
			occurs[strings.Join(o.path, ".")]++
		}
	}
	start := len(dst)
	for _, o := range single {
		once := occurs[strings.Join(o.path, ".")] == 1
		o.path = slices.Concat(parent, o.path)
		switch {
		case o.value.kind == messageConstant && once && len(o.value.members) > 0:
			dst = flatten(dst, o.path, o.value.members, level)
			continue
		case o.value.kind == messageConstant:
			o.value.members = flatten(nil, nil, o.value.members, level)
		case o.value.kind == wordConstant:
			o.value.text = canonicalNumber(o.value.text, level)
		}
		dst = append(dst, o)
	}
	if parent == nil {
		slices.SortStableFunc(dst[start:], func(a, b option) int { return slices.Compare(a.path, b.path) })
	}
	return dst
}

func canonicalNumber(word string, level keyLevel) string {
	if level == sameDeclarations {
		return word
	}
	if n, err := strconv.ParseInt(word, 0, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}
	x, err := strconv.ParseFloat(word, 64)
	if err != nil || !strings.ContainsAny(word, ".eE") {
		return word
	}
	if level == sameConfluentNormalForm {
		return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(x, 'f', 3, 64), "0"), ".")
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}

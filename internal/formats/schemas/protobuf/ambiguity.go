package protobuf

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
)

// earlierMark ends the served text of a version that release 0.2 stored, if the text would not show that.
const earlierMark = "// Message indexes count map entries and groups, as in protoc.\n"

// MarkEarlier returns a text that readers take for one that release 0.2 stored.
func MarkEarlier(text string) string {
	o, err := parseOutline(text)
	if err != nil || !o.hasConfluentOrder() || !countedDifferently(o.foldMaps("")) {
		return text
	}
	return text + earlierMark
}

// CutEarlierMark undoes MarkEarlier.
func CutEarlierMark(text string) (stored string, marked bool) {
	return strings.CutSuffix(text, earlierMark)
}

// HasAmbiguousIndex reports whether an index of a text means one message to the Java client and
// another to protoc. It needs no imports.
func HasAmbiguousIndex(text string) bool { return hasSlots(text, hasRivals) }

// HasTwoNumberings reports whether the Java client and protoc give a message of a text different
// indexes. It needs no imports.
func HasTwoNumberings(text string) bool { return hasSlots(text, countedDifferently) }

// hasSlots reports whether a text has maps or groups, and its slots meet a condition.
func hasSlots(text string, condition func([]slot) bool) bool {
	if !strings.Contains(text, "map<") && !strings.Contains(text, "group ") {
		return false
	}
	o, err := parseOutline(text)
	return err == nil && condition(o.foldMaps(""))
}

func inJavaOrder(slots []slot) []slot {
	return sorting.SortedStableFunc(slices.Values(slots), func(a, b slot) int { return rank(a.implicit) - rank(b.implicit) })
}

func countedDifferently(slots []slot) bool {
	java := inJavaOrder(slots)
	for i, s := range slots {
		if s.name != "" && (java[i].name != s.name || countedDifferently(s.nested)) {
			return true
		}
	}
	return false
}

func hasRivals(slots []slot) bool {
	java := inJavaOrder(slots)
	for i, s := range slots {
		if s.name != "" && ((java[i].name != "" && java[i].name != s.name) || hasRivals(s.nested)) {
			return true
		}
	}
	return false
}

// weighLayout takes the layout of a stored text as evidence of who stored it. Release 0.2 read
// records as protoc counts, and the consumers of Confluent's registry as the Java client does.
func (s *Schema) weighLayout(source string, asWritten bool) {
	t := s.indexes
	if !t.ambiguous {
		return
	}
	earlier := asWritten && s.HasEarlierLayout(source)
	if earlier {
		slices.Reverse(t.order)
	}
	if earlier && strings.HasSuffix(source, earlierMark) {
		return
	}
	o, err := parseOutline(source)
	t.undecided = earlier && (err != nil || o.hasConfluentOrder())
	// A text without rivals may be one of release 0.2, whose registry serves no mark.
	t.anyPlacement = err == nil && o.mayBeNormalized() && (!earlier || hasRivals(o.foldMaps("")))
}

// hasConfluentOrder reports whether each message has its fields, oneofs and groups
// in that order, and before its other declarations. Confluent's registry prints them so.
func (o *outline) hasConfluentOrder() bool {
	ordered := true
	o.walk("", func(e *element, _ string) {
		greatest := fieldElement
		for _, child := range e.children {
			if e.isScope() && child.kind >= fieldElement && child.kind <= groupElement && child.kind < greatest {
				ordered = false
			}
			greatest = max(greatest, child.kind)
		}
	})
	return ordered
}

// rival returns the other message, or nil, that protoc has at the Java client's indexes of a node.
func (t *indexTable) rival(node *indexNode) *message {
	other, _ := t.find(node.appendIndexes(nil, javaNumbering), protocNumbering)
	if other == nil || other == node {
		return nil
	}
	return other.message
}

// AmbiguousIndex returns the messages that one index means to the Java client and
// to protoc, or empty names if no index means two messages.
func (s *Schema) AmbiguousIndex() (java, protoc string) {
	if !s.indexes.ambiguous {
		return "", ""
	}
	for _, name := range s.Messages() {
		if m, err := s.named(name); err == nil {
			if rival := s.indexes.rival(s.indexes.nodes[m]); rival != nil {
				return name, string(rival.name)
			}
		}
	}
	return "", ""
}

// writtenNumbering returns the numbering in which a message is written, which is that in which it is read.
// A text of release 0.2 keeps protoc's, because the consumers of that release know no other.
func (t *indexTable) writtenNumbering(node *indexNode) (numbering, error) {
	if !t.undecided {
		return t.order[0], nil
	}
	if rival := t.rival(node); rival != nil {
		return 0, fmt.Errorf("no message index means %s to all readers of this version: the Java client's is that of %s to protoc; "+
			"register the file with its nested messages before its map fields and groups, and write with the new version", node.message.name, rival.name)
	}
	return javaNumbering, nil
}

// readAlike reports whether data has the same JSON as either message.
func (s *Schema) readAlike(a, b *message, data []byte) bool {
	x, _, errA := s.decode(nil, a, data, keepUnknownAny)
	y, _, errB := s.decode(nil, b, data, keepUnknownAny)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

func undecidedError(a, b *message) error {
	return fmt.Errorf("the record's message index means %s or %s, depending on how its producer counted map entries, and its fields do not tell which; "+
		"read it with the generated class of its message, or import its schema id again with one numbering (see barnabas manual registry/protobuf#ambiguous-versions)", a.name, b.name)
}

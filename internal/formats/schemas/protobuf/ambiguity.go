package protobuf

import (
	"bytes"
	"fmt"
	"slices"
)

// weighLayout takes the layout of a stored text as evidence of who stored it. Earlier releases read
// records as protoc counts, and the consumers of Confluent's registry as the Java client does.
func (s *Schema) weighLayout(source string) {
	if !s.indexes.ambiguous || !s.HasEarlierLayout(source) {
		return
	}
	slices.Reverse(s.indexes.order)
	o, err := parseOutline(source)
	s.indexes.undecided = err != nil || o.hasConfluentOrder()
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

// checkWritable refuses a message whose records might not be read here as the Java client reads them.
func (t *indexTable) checkWritable(node *indexNode) error {
	if rival := t.rival(node); rival != nil && t.order[0] != javaNumbering {
		return fmt.Errorf("no message index means %s to all readers of this version: the Java client's is that of %s to protoc; "+
			"register the file with its nested messages before its map fields and groups, and write with the new version", node.message.name, rival.name)
	}
	return nil
}

// readAlike reports whether data has the same JSON as either message.
func (s *Schema) readAlike(a, b *message, data []byte) bool {
	x, _, errA := s.decode(nil, a, data, keepUnknownAny)
	y, _, errB := s.decode(nil, b, data, keepUnknownAny)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

func undecidedError(protoc, java *message) error {
	return fmt.Errorf("the record's message index means %s to the Java client and %s to protoc, and its fields do not tell which; "+
		"read it with the generated class of its message, or import its schema id again with one numbering (see docs/registry/protobuf.md)", java.name, protoc.name)
}

package protobuf

import (
	"encoding/binary"
	"errors"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// numbering is a way to count the messages of a scope. They differ only where a
// scope has maps or groups as well as messages.
type numbering uint8

const (
	javaNumbering   numbering = iota // what is written out, and then the rest
	protocNumbering                  // all at their place in the text
	entriesLast                      // the Java client's with normalize.schemas
	entriesFirst                     // a descriptor's if the map fields come first
	soleMessage                      // entriesLast, and in a scope with one message every index means that
	numberings
)

// indexNode is the file, a message or a map entry.
type indexNode struct {
	message  *message // nil for the file and for an entry
	implicit bool
	parent   *indexNode
	index    [numberings]int
	nested   [numberings][]*indexNode
}

// indexTable converts between messages and the indexes in records.
type indexTable struct {
	root  indexNode
	nodes map[*message]*indexNode
	// ambiguous is true if protoc and the Java client count this text differently.
	// Such a text is not stored, but release 0.2 and other registries did.
	ambiguous bool
	// order lists the numberings by which a record may have been written, the likeliest first.
	order []numbering
	// undecided is true if the text gives no reason to prefer the first of them.
	undecided bool
	// anyPlacement is true if producers may have counted the map entries at any place (normalized.go).
	anyPlacement bool
}

func newIndexTable(messages map[protoreflect.FullName]*message, pkg protoreflect.FullName, slots []slot) *indexTable {
	t := &indexTable{nodes: map[*message]*indexNode{}, order: []numbering{javaNumbering}}
	t.add(&t.root, messages, pkg, slots)
	if t.ambiguous {
		t.order = append(t.order, protocNumbering)
	}
	return t
}

func (t *indexTable) add(parent *indexNode, messages map[protoreflect.FullName]*message, scope protoreflect.FullName, slots []slot) {
	var nodes []*indexNode
	for _, s := range slots {
		node := &indexNode{implicit: s.implicit, parent: parent}
		nodes = append(nodes, node)
		if m := messages[scope.Append(protoreflect.Name(s.name))]; m != nil {
			node.message = m
			t.nodes[m] = node
			t.add(node, messages, m.name, s.nested)
		}
	}
	for n := range numberings {
		isLast := func(node *indexNode) int {
			hidden := node.message == nil || node.implicit
			return rank([numberings]bool{javaNumbering: node.implicit, entriesLast: hidden, entriesFirst: node.message != nil, soleMessage: hidden}[n])
		}
		parent.nested[n] = slices.SortedStableFunc(slices.Values(nodes), func(a, b *indexNode) int { return isLast(a) - isLast(b) })
		for i, node := range parent.nested[n] {
			node.index[n] = i
		}
	}
	nodes = slices.DeleteFunc(nodes, func(node *indexNode) bool { return node.message == nil })
	for _, node := range nodes {
		t.ambiguous = t.ambiguous || node.index[javaNumbering] != node.index[protocNumbering]
	}
	if len(nodes) == 1 {
		parent.nested[soleMessage] = slices.Repeat(nodes, len(slots))
	}
}

// appendIndexes appends a count and that many indexes, as zigzag varints. A count
// of zero stands for the first message.
func (node *indexNode) appendIndexes(dst []byte, n numbering) []byte {
	var path []int
	for ; node.parent != nil; node = node.parent {
		path = append(path, node.index[n])
	}
	if len(path) == 1 && path[0] == 0 {
		path = nil
	}
	dst = binary.AppendVarint(dst, int64(len(path)))
	for _, i := range slices.Backward(path) {
		dst = binary.AppendVarint(dst, int64(i))
	}
	return dst
}

// find returns what the indexes at the start of a payload select, or nil, and the bytes after them.
func (t *indexTable) find(payload []byte, n numbering) (*indexNode, []byte) {
	count, size := binary.Varint(payload)
	node := &t.root
	if size <= 0 || count < 0 || len(node.nested[n]) == 0 {
		return nil, nil
	}
	payload = payload[size:]
	if count == 0 {
		return node.nested[n][0], payload
	}
	for ; count > 0; count-- {
		i, size := binary.Varint(payload)
		if size <= 0 || i < 0 || i >= int64(len(node.nested[n])) {
			return nil, nil
		}
		node = node.nested[n][i]
		payload = payload[size:]
	}
	return node, payload
}

// candidates returns the first and second message that a payload's indexes select.
func (t *indexTable) candidates(payload []byte, order []numbering) (first, second *message, data []byte) {
	for _, n := range order {
		node, rest := t.find(payload, n)
		switch {
		case node == nil || node.message == nil:
		case first == nil:
			first = node.message
			data = rest
		case node.message != first:
			second = node.message
		}
	}
	return first, second, data
}

// displaced returns the message, or nil, of indexes that select a map entry, which no producer
// writes. The producer then counted in its own copy of the file.
func (t *indexTable) displaced(payload []byte) (m *message, data []byte) {
	m, _, data = t.candidates(payload, []numbering{entriesLast, entriesFirst})
	if m == nil {
		m, _, data = t.candidates(payload, []numbering{soleMessage})
	}
	return m, data
}

// indexed returns the message of a payload, and the bytes after its indexes. Where the
// indexes leave a doubt, the message must have all fields of the data. rivals are other
// messages that the payload is just as likely to be.
func (s *Schema) indexed(payload []byte) (m *message, rivals []*message, data []byte, err error) {
	if count, size := binary.Varint(payload); size <= 0 || count < 0 || s.first == nil {
		return nil, nil, nil, errors.New("the payload does not start with the index of a message")
	}
	if s.indexes.anyPlacement {
		if possible, data := s.indexes.possible(payload); len(possible) > 1 {
			possible = s.fitting(possible, data)
			return possible[0], possible[1:], data, nil
		}
	}
	m, rival, data := s.indexes.candidates(payload, s.indexes.order)
	if rival != nil {
		switch fits, rivalFits := s.fits(m, data), s.fits(rival, data); {
		case fits == rivalFits && s.indexes.undecided:
			return m, []*message{rival}, data, nil
		case rivalFits && !fits:
			return rival, nil, data, nil
		}
	}
	if m != nil {
		return m, nil, data, nil
	}
	m, data = s.indexes.displaced(payload)
	if m != nil && s.fits(m, data) {
		return m, nil, data, nil
	}
	return nil, nil, nil, errors.New("the payload's message index names no message of the schema")
}

func (s *Schema) fits(m *message, data []byte) bool {
	_, unknown, err := s.decode(nil, m, data, keepUnknownAny)
	return err == nil && !unknown
}

// sortMessages gives the messages of a descriptor the order in which records count them.
func (t *indexTable) sortMessages(parent *indexNode, messages []*descriptorpb.DescriptorProto) {
	byName := map[string]*descriptorpb.DescriptorProto{}
	var entries, sorted []*descriptorpb.DescriptorProto
	for _, m := range messages {
		byName[m.GetName()] = m
		if m.GetOptions().GetMapEntry() {
			entries = append(entries, m)
		}
	}
	for _, node := range parent.nested[t.order[0]] {
		var m *descriptorpb.DescriptorProto
		if node.message != nil {
			m = byName[string(node.message.name.Name())]
		} else if len(entries) > 0 {
			m = entries[0]
			entries = entries[1:]
		}
		if m != nil && byName[m.GetName()] != nil {
			delete(byName, m.GetName())
			t.sortMessages(node, m.NestedType)
			sorted = append(sorted, m)
		}
	}
	for _, m := range messages {
		if byName[m.GetName()] != nil {
			sorted = append(sorted, m)
		}
	}
	copy(messages, sorted)
}

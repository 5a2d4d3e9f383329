package protobuf

import (
	"slices"
	"strings"
)

// slot is a message that a scope declares, at its place in the text.
type slot struct {
	name string // empty for the entry of a map
	// implicit marks a message that a map or group field declares. protoc counts
	// it at the place of that field, and the Java client does not count it.
	implicit bool
	nested   []slot
}

// foldMaps replaces each entry message that is written out by a map field, and
// returns the messages of e as they were declared.
func (e *element) foldMaps(scope string) (slots []slot) {
	scope = qualify(scope, e.name)
	users := e.repeatedFields(scope)
	folded := map[*element]bool{}
	for _, m := range e.members() {
		if m.kind == fieldElement && m.key != "" {
			slots = append(slots, slot{implicit: true})
		} else if key, _ := m.entryFields(); key != nil && len(users[m.name]) == 1 {
			folded[m] = true
			slots = append(slots, slot{})
		} else if m.isScope() {
			slots = append(slots, slot{name: m.name, implicit: m.kind == groupElement, nested: m.foldMaps(scope)})
		}
	}
	for m := range folded {
		users[m.name][0].becomeMap(m)
	}
	e.children = slices.DeleteFunc(e.children, func(m *element) bool { return folded[m] })
	return slots
}

// repeatedFields returns the repeated fields of e whose types can be nested in it, by the simple
// name of the type. scope is the full name of e.
func (e *element) repeatedFields(scope string) map[string][]*element {
	users := map[string][]*element{}
	for _, f := range e.all(fieldElement) {
		typ := f.types[0].name
		name := typ[strings.LastIndexByte(typ, '.')+1:]
		if full := "." + qualify(scope, name); f.label == "repeated" && (typ == full || strings.HasSuffix(full, "."+typ)) {
			users[name] = append(users[name], f)
		}
	}
	return users
}

// becomeMap turns a repeated field of an entry message into a map field.
func (e *element) becomeMap(entry *element) {
	key, value := entry.entryFields()
	e.label = ""
	e.key = key.types[0].name
	e.types = slices.Clone(value.types)
}

// entryFields returns the fields of a well-formed message with "option map_entry = true".
func (e *element) entryFields() (key, value *element) {
	fields := e.all(fieldElement)
	if marked := e.option("map_entry"); e.kind != messageElement || marked == nil || marked.text != "true" || len(fields) != 2 || len(e.children) != 2 {
		return nil, nil
	}
	if fields[0].number == 2 {
		slices.Reverse(fields)
	}
	if fields[0].number != 1 || fields[1].number != 2 || fields[0].key != "" || fields[1].key != "" || !isMapKey(fields[0].types[0].name) {
		return nil, nil
	}
	return fields[0], fields[1]
}

func (e *element) hasGroup() bool {
	return slices.ContainsFunc(e.members(), func(m *element) bool { return m.kind == groupElement })
}

// markExplicit makes the slots of a printed descriptor those of the descriptor
// itself, which counts every entry. A group cannot be written out, so a scope
// with one keeps its text.
func markExplicit(slots []slot) {
	hasGroup := slices.ContainsFunc(slots, func(s slot) bool { return s.implicit && s.name != "" })
	for i := range slots {
		slots[i].implicit = slots[i].implicit && hasGroup
		markExplicit(slots[i].nested)
	}
}

// arrangeMaps rewrites a folded scope so that protoc and the Java client give
// each message the index that the Java client gives it in slots. An entry that
// is counted before a message is written out. Other map fields follow all messages.
func (o *outline) arrangeMaps(e *element, slots []slot) {
	messages := map[string]*element{}
	for _, m := range e.members() {
		if m.isScope() {
			messages[m.name] = m
		}
	}
	maps := slices.DeleteFunc(e.all(fieldElement), func(f *element) bool { return f.key == "" })
	before := map[*element][]*element{} // the entries that precede each message
	entries := 0
	hasGroup := e.hasGroup()
	for _, s := range slots {
		m := messages[s.name]
		if m == nil {
			if !s.implicit {
				entries++
			}
			continue
		}
		o.arrangeMaps(m, s.nested)
		for ; entries > 0 && len(maps) > 0 && !hasGroup; entries-- {
			before[m] = append(before[m], o.unfold(maps[0]))
			maps = maps[1:]
		}
	}
	var children []*element
	for _, child := range e.children {
		children = append(append(children, before[child]...), child)
	}
	if len(maps) > 0 && !hasGroup {
		first := slices.Index(children, maps[0])
		slices.SortStableFunc(children[first:], func(a, b *element) int { return rank(b.kind == messageElement) - rank(a.kind == messageElement) })
	}
	e.children = children
}

func rank(b bool) int {
	if b {
		return 1
	}
	return 0
}

// unfold turns a map field into a repeated one, and returns its entry message.
func (o *outline) unfold(f *element) *element {
	label := "optional"
	if o.syntax == "proto3" || o.edition != "" {
		label = ""
	}
	entry := &element{
		kind: messageElement, name: entryName(f.name),
		options: []option{{path: []string{"map_entry"}, value: constant{text: "true"}}},
		children: []*element{
			{kind: fieldElement, label: label, name: "key", number: 1, types: []typeRef{{name: f.key}}},
			{kind: fieldElement, label: label, name: "value", number: 2, types: f.types},
		},
	}
	f.label = "repeated"
	f.key = ""
	f.types = []typeRef{{name: entry.name}}
	return entry
}

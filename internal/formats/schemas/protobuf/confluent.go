package protobuf

import "slices"

// AsConfluentReads respells a text as Confluent's registry understands it, or returns "" if that is
// no different. It takes 010 for ten, keeps the last json_name and default of a field, and in its
// normal form makes a map of each field that shares an entry message.
func AsConfluentReads(text string, normalize bool) string {
	o, err := outlineParser{decimal: true}.parse(text)
	if err != nil {
		return ""
	}
	o.walk("", func(e *element, scope string) {
		if e.kind == fieldElement {
			e.keepLastOption("json_name")
			e.keepLastOption("default")
		}
		if normalize && e.isScope() {
			e.foldSharedEntries(scope)
		}
	})
	respelled, err := o.print()
	if err != nil {
		return ""
	}
	o, err = parseOutline(text)
	if err != nil {
		return ""
	}
	if own, err := o.print(); err != nil || own == respelled {
		return ""
	}
	return respelled
}

func (e *element) keepLastOption(name string) {
	if value := e.option(name); value != nil {
		last := option{path: []string{name}, value: *value}
		e.removeOption(name)
		e.options = append(e.options, last)
	}
}

// foldSharedEntries replaces each entry message that several fields of e use by map fields.
func (e *element) foldSharedEntries(fullName string) {
	users := e.repeatedFields(fullName)
	e.children = slices.DeleteFunc(e.children, func(m *element) bool {
		if key, _ := m.entryFields(); key == nil || len(users[m.name]) < 2 {
			return false
		}
		for _, f := range users[m.name] {
			f.becomeMap(m)
		}
		return true
	})
}

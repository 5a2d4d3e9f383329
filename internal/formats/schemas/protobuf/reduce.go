package protobuf

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/limits"
)

// syntheticSuffix ends the names of what only a reduced descriptor declares.
const syntheticSuffix = "__synthetic"

func isSynthetic(name protoreflect.Name) bool {
	return strings.HasSuffix(string(name), syntheticSuffix)
}

// reducer rewrites an outline into one that links and has the same records.
type reducer struct {
	*resolver
	fault error // the first
}

// reduce always rewrites the whole outline, and returns its first fault.
func (r *resolver) reduce() error {
	d := reducer{resolver: r}
	d.scope(&r.outline.element, r.outline.name)
	r.eachType(func(e *element, t *typeRef, scope string) {
		if _, s, ok := r.findType(t.name, scope); ok && r.visible[s.path] {
			t.name = "." + s.linked
			return
		}
		d.report(r.unknownType(e, t.name))
		t.name = "bytes"
	})
	r.outline.walk("", func(e *element, scope string) {
		e.children = slices.DeleteFunc(e.children, d.isDropped)
		e.options = slices.DeleteFunc(e.options, func(o option) bool {
			return o.is("map_entry") || o.is("message_set_wire_format") || !d.qualifyOption(o, scope)
		})
		if e.name != "" && e.kind != importElement && e.kind != fileElement && !isIdentifier(e.name) {
			d.report(faultAt(e, "the name %s is invalid", limits.Quote(e.name)))
		}
		for _, group := range e.all(groupElement) {
			if e.kind != oneofElement {
				group.label = cmp.Or(group.label, "optional")
			}
		}
	})
	r.outline.escapeNames()
	return d.fault
}

func (d *reducer) report(err error) { d.fault = cmp.Or(d.fault, err) }

func (d *reducer) isDropped(e *element) bool {
	switch e.kind {
	case importElement:
		return !d.exists(e.name)
	case reservedElement: // a field may use a reserved number
		return true
	case extensionsElement:
		return d.tolerance == bare || d.outline.syntax == "proto3"
	case serviceElement:
		return d.tolerance == bare
	case extendElement:
		return d.tolerance == bare || len(e.children) == 0
	case oneofElement:
		return len(e.children) == 0
	}
	return false
}

// qualifyOption writes the full names of the extensions in an option, and
// reports whether all of them are declared.
func (d *reducer) qualifyOption(o option, scope string) bool {
	for i, part := range o.path {
		name, ok := extensionName(part)
		if !ok {
			if !isIdentifier(part) && part != groupFieldOption {
				return false
			}
			continue
		}
		full, ok := d.findExtension(name, scope)
		if !ok || (d.tolerance == bare && d.declared[full].path != metaPath) {
			return false
		}
		o.path[i] = "[" + full + "]"
		if part[0] == '(' {
			o.path[i] = "(." + full + ")"
		}
	}
	if !o.value.isStandard() || (o.value.kind == listConstant && o.path != nil && o.path[0][0] == '(') {
		return false
	}
	return !slices.ContainsFunc(o.value.members, func(member option) bool { return len(member.path) > 1 || !d.qualifyOption(member, scope) })
}

// scope makes the names and numbers in a file or message unique.
func (d *reducer) scope(e *element, name string) {
	taken := map[string]bool{}
	for _, m := range e.members() {
		if m.isScope() || m.kind == enumElement || m.kind == serviceElement {
			if taken[m.name] {
				d.report(faultAt(m, "%s is declared twice", limits.Quote(m.name)))
			}
			taken[m.name] = true
		}
	}
	d.dropRepeatedTypes(e)
	if e.kind != fileElement {
		d.fields(e, taken)
	}
	for i, child := range e.children {
		if child.kind == enumElement && d.enum(child, name, taken) {
			e.children[i] = d.isolate(child, name)
		}
	}
	for _, m := range e.members() {
		if m.isScope() && !isSynthetic(protoreflect.Name(m.name)) {
			d.scope(m, qualify(name, m.name))
		}
	}
}

func (d *reducer) dropRepeatedTypes(e *element) {
	seen := map[string]bool{}
	e.children = slices.DeleteFunc(e.children, func(m *element) bool {
		if m.kind != messageElement && m.kind != enumElement {
			return false
		}
		repeated := seen[m.name]
		seen[m.name] = true
		return repeated
	})
}

// fields drops the fields of a message whose numbers are invalid or taken, and
// renames those whose names are.
func (d *reducer) fields(message *element, taken map[string]bool) {
	numbers := map[int64]bool{}
	drop := func(f *element) bool {
		if f.kind != fieldElement && f.kind != groupElement {
			return false
		}
		if numbers[f.number] || f.number < 1 || f.number > int64(protowire.MaxValidNumber) {
			d.report(faultAt(f, "the number %d of field %s is invalid or is used twice", f.number, limits.Quote(f.name)))
			return true
		}
		numbers[f.number] = true
		return false
	}
	message.children = slices.DeleteFunc(message.children, drop)
	fields := message.all(fieldElement)
	for _, oneof := range message.all(oneofElement) {
		oneof.children = slices.DeleteFunc(oneof.children, drop)
		fields = append(fields, oneof.all(fieldElement)...)
	}
	for _, f := range append(fields, message.all(oneofElement)...) {
		name := f.name
		if taken[name] {
			d.report(faultAt(f, "the name %s is used twice", limits.Quote(f.name)))
		}
		for taken[name] || (f.key != "" && taken[entryName(name)]) {
			name += "_" + strconv.Itoa(len(taken))
		}
		if name != f.name && !taken[f.name] && f.option("json_name") == nil {
			f.setJSONName(camelCase(f.name))
		}
		f.name = name
		taken[name] = true
		if f.kind == fieldElement {
			d.field(f, taken)
		}
	}
	separateJSONNames(fields)
}

func (e *element) setJSONName(name string) {
	e.removeOption("json_name")
	e.options = append(e.options, option{path: []string{"json_name"}, value: constant{kind: stringConstant, text: name}})
}

// separateJSONNames gives fields that share a JSON name their declared names in JSON.
func separateJSONNames(fields []*element) {
	byName := map[string][]*element{}
	for _, f := range fields {
		name := camelCase(f.name)
		if given := f.option("json_name"); given != nil {
			name = given.text
		}
		byName[name] = append(byName[name], f)
	}
	for _, sharing := range byName {
		for _, f := range sharing {
			if len(sharing) > 1 {
				f.setJSONName(f.name)
			}
		}
	}
}

func (d *reducer) field(f *element, taken map[string]bool) {
	if d.outline.syntax == "proto3" {
		f.removeOption("default")
	}
	if typ := f.types[0].name; f.label != "repeated" || typ == "string" || typ == "bytes" {
		f.removeOption("packed")
	}
	if f.key == "" {
		return
	}
	taken[entryName(f.name)] = true
	if !isMapKey(f.key) {
		// An enum is the only other key with which records can be written.
		d.report(faultAt(f, "a map cannot have keys of the type %s", limits.Quote(f.key)))
		f.key = "int32"
	}
}

// enum makes an enum valid, and reports whether one of its values has the name
// of something else in the enclosing scope. Only protoc forbids that.
func (d *reducer) enum(e *element, scope string, taken map[string]bool) (clashes bool) {
	names := map[string]bool{}
	numbers := map[int64]bool{}
	e.children = slices.DeleteFunc(e.all(valueElement), func(v *element) bool {
		repeated := names[v.name]
		if repeated {
			d.report(faultAt(v, "the name %s is used twice", limits.Quote(v.name)))
		}
		names[v.name] = true
		return repeated
	})
	for _, v := range e.children {
		_, imported := d.declared[qualify(scope, v.name)]
		clashes = clashes || imported || taken[v.name]
		numbers[v.number] = true
	}
	e.removeOption("allow_alias")
	if len(numbers) < len(e.children) {
		e.options = append(e.options, option{path: []string{"allow_alias"}, value: constant{text: "true"}})
	}
	if len(e.children) == 0 {
		d.report(faultAt(e, "the enum %s has no values", limits.Quote(e.name)))
	}
	if len(e.children) == 0 || d.outline.syntax == "proto3" { // which needs zero as the first value
		if !numbers[0] {
			e.children = append(e.children, &element{kind: valueElement, name: e.name + "_0" + syntheticSuffix})
		}
		sorting.SortStableFunc(e.children, func(a, b *element) int { return rank(b.number == 0) - rank(a.number == 0) })
	}
	if !clashes {
		maps.Copy(taken, names)
	}
	return clashes
}

// isolate returns a message that holds only the enum e, whose values so keep their names.
func (d *reducer) isolate(e *element, scope string) *element {
	holder := &element{kind: messageElement, name: e.name + syntheticSuffix, children: []*element{e}}
	full := qualify(scope, e.name)
	if slices.ContainsFunc(e.children, func(v *element) bool { return v.name == e.name }) {
		e.name += syntheticSuffix
	}
	d.own[full] = symbol{kind: enumElement, linked: qualify(scope, holder.name+"."+e.name)}
	return holder
}

// isStandard reports whether c is other than a word that protoc cannot parse, such as "a-b".
func (c constant) isStandard() bool {
	word := strings.TrimPrefix(c.text, "-")
	if c.kind != wordConstant || isIdentifier(word) {
		return true
	}
	_, floatErr := strconv.ParseFloat(word, 64)
	_, intErr := strconv.ParseUint(word, 0, 64)
	return floatErr == nil || intErr == nil
}

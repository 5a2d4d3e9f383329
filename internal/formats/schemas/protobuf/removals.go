package protobuf

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/limits"
)

// Removals names the messages, fields, enums and values that earlier declares or uses, and s lacks.
// A field or a value must keep both its name and its number, and a field its type and default.
func (s *Schema) Removals(earlier *Schema) []string {
	c := &checker{queued: map[pair]bool{}}
	enums := map[protoreflect.FullName]protoreflect.EnumDescriptor{}
	eachScope(s.file, func(d scope) {
		for _, e := range items(d.Enums()) {
			enums[e.FullName()] = e
		}
	})
	eachScope(earlier.file, func(d scope) {
		for _, e := range items(d.Enums()) {
			c.findRemovedValues(enums[e.FullName()], e)
		}
		m, ok := d.(protoreflect.MessageDescriptor)
		switch {
		case !ok || m.IsMapEntry() || isSynthetic(m.Name()):
		case s.messages[m.FullName()] == nil:
			c.report("message %q", m.FullName())
		default:
			c.enqueue(s.messages[m.FullName()], earlier.messages[m.FullName()])
		}
	})
	compared := map[[2]*enum]bool{}
	for i, steps := 0, 0; i < len(c.queue); i++ {
		p := c.queue[i]
		for _, w := range p.writer.fields {
			steps++
			r := p.reader.byNumber(w.number)
			if c.keepsField(r, w) && w.enum != nil && !compared[[2]*enum{r.enum, w.enum}] {
				compared[[2]*enum{r.enum, w.enum}] = true
				steps += len(w.enum.numbers)
				c.findRemovedValues(r.descriptor.Enum(), w.descriptor.Enum())
			}
		}
		if steps > limits.CompareSteps {
			return []string{limits.TooComplex}
		}
	}
	return slices.Compact(sorting.Sorted(slices.Values(c.messages)))
}

// keepsField reports the earlier field unless next, which may be nil, is the same. It queues their messages.
func (c *checker) keepsField(next, earlier *field) bool {
	if next == nil || next.name != earlier.name || (earlier.list && !next.list) || !sameValues(next.descriptor, earlier.descriptor) {
		c.report("field %q (number %d)", earlier.descriptor.FullName(), earlier.number)
		return false
	}
	if earlier.message != nil {
		c.enqueue(next.message, earlier.message)
	}
	return true
}

// sameValues reports whether two fields have the same type and default.
func sameValues(a, b protoreflect.FieldDescriptor) bool {
	hasDefault := a.HasDefault() || b.HasDefault()
	return a.Kind() == b.Kind() && (!hasDefault || a.Default().Equal(b.Default()))
}

// findRemovedValues compares an enum with next, which may be nil.
func (c *checker) findRemovedValues(next, earlier protoreflect.EnumDescriptor) {
	if next == nil {
		c.report("enum %q", earlier.FullName())
		return
	}
	for _, value := range items(earlier.Values()) {
		if kept := next.Values().ByName(value.Name()); kept == nil || kept.Number() != value.Number() {
			c.report("value %q of enum %q", value.Name(), earlier.FullName())
		}
	}
}

package generator

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/avro"
)

// compiler turns types into rules.
type compiler struct {
	Options
	generator *Generator
	// rules makes all uses of a named type share its iterations, as they do in Java.
	rules       map[*avro.Node]rule
	optionsSize int64
}

// compile returns the rule of a type. path names the field that has it, and is empty at the top.
func (c *compiler) compile(n *avro.Node, path string) (rule, error) {
	if known, found := c.rules[n]; found {
		return known, nil
	}
	a := newAnnotations(annotationsKey, member(n.Source, annotationsKey))
	made, err := c.choose(n, a, path)
	if err != nil {
		return rule{}, err
	}
	made.size += valueSize
	if made.size > maxSize {
		a.fail("a value could be larger than %d MiB", maxSize>>20)
	}
	c.rules[n] = made
	return made, c.finish(a, path)
}

// finish returns the mistake in annotations, and warns about those that were not used.
func (c *compiler) finish(a *annotations, path string) error {
	if a.err != nil {
		return fmt.Errorf("%s: %w", place(path), a.err)
	}
	for _, name := range a.unread() {
		c.warn(path, name+" has no effect here")
	}
	return nil
}

func place(path string) string {
	if path == "" {
		return "the top-level type"
	}
	return "field " + path[1:]
}

func (c *compiler) warn(path, text string) {
	const maxWarnings = 100
	if len(c.generator.Warnings) < maxWarnings {
		c.generator.Warnings = append(c.generator.Warnings, place(path)+": "+text)
	}
}

// choose returns the errors of nested types, and leaves those of n in a.
func (c *compiler) choose(n *avro.Node, a *annotations, path string) (rule, error) {
	switch {
	case a.get("options") != nil:
		return c.options(n, a), nil
	case a.get("iteration") != nil:
		return c.iteration(n, a), nil
	}
	switch n.Kind {
	case avro.Record:
		return c.record(n, path)
	case avro.Union:
		return c.union(n, path)
	case avro.Array:
		element, err := c.compile(n.Element, path)
		return repeated(a.length(), element), err
	case avro.Map:
		entry, err := c.entry(n, a, path)
		return repeated(a.length(), entry), err
	case avro.String:
		return c.text(a, path), nil
	}
	return scalar(n, a), nil
}

func scalar(n *avro.Node, a *annotations) rule {
	switch n.Kind {
	case avro.Boolean:
		return boolean(a)
	case avro.Int, avro.Long:
		return integer(a, widthOf(n))
	case avro.Float:
		return float(a)
	case avro.Double:
		return double(a)
	case avro.Bytes, avro.Fixed:
		return octets(n, a)
	case avro.Enum:
		if len(n.Symbols) == 0 {
			a.fail("an enum needs a symbol")
		}
		return rule{append: func(dst []byte, r *Random) []byte { return binary.AppendVarint(dst, int64(r.below(len(n.Symbols)))) }}
	}
	return rule{append: func(dst []byte, _ *Random) []byte { return dst }}
}

func (c *compiler) record(n *avro.Node, path string) (rule, error) {
	fields := make([]rule, len(n.Fields))
	for i, field := range n.Fields {
		at := path + "." + phrase.Shorten(field.Name, 60)
		if c.HideNames {
			at = path + ".#" + strconv.Itoa(i+1)
		}
		if field.Source.Get(annotationsKey) != nil {
			c.warn(at, annotationsKey+" has no effect on a field; move it into the field's type")
		}
		var err error
		fields[i], err = c.compile(field.Type, at)
		if err != nil {
			return rule{}, err
		}
	}
	return sequence(fields...), nil
}

func sequence(parts ...rule) rule {
	made := rule{append: func(dst []byte, r *Random) []byte {
		for _, part := range parts {
			dst = part.append(dst, r)
		}
		return dst
	}}
	for _, part := range parts {
		made.size += part.size
	}
	return made
}

func (c *compiler) union(n *avro.Node, path string) (rule, error) {
	if len(n.Branches) == 0 {
		return rule{}, fmt.Errorf("%s: a union needs a branch", place(path))
	}
	branches := make([]rule, len(n.Branches))
	made := rule{append: func(dst []byte, r *Random) []byte {
		i := r.below(len(branches))
		return branches[i].append(binary.AppendVarint(dst, int64(i)), r)
	}}
	for i, branch := range n.Branches {
		var err error
		branches[i], err = c.compile(branch, path)
		if err != nil {
			return rule{}, err
		}
		made.size = max(made.size, branches[i].size)
	}
	return made, nil
}

// repeated makes an array or a map.
func repeated(length span, item rule) rule {
	return rule{size: int64(length.most) * item.size, append: func(dst []byte, r *Random) []byte {
		count := length.draw(r)
		if count > 0 {
			dst = binary.AppendVarint(dst, int64(count))
		}
		for range count {
			dst = item.append(dst, r)
		}
		return append(dst, 0)
	}}
}

// entry makes a key and a value of a map.
func (c *compiler) entry(n *avro.Node, a *annotations, path string) (rule, error) {
	keys := newAnnotations("keys", a.get("keys"))
	var key rule
	switch {
	case keys.json == nil:
		key = rule{size: 1, append: func(dst []byte, r *Random) []byte { return append(dst, 2, byte(r.below(asciiCodes))) }}
	case keys.get("options") != nil:
		key = c.options(&avro.Node{Kind: avro.String, Name: "string"}, keys)
	default:
		key = c.text(keys, path)
	}
	if err := c.finish(keys, path); err != nil {
		return rule{}, err
	}
	key.size += valueSize
	value, err := c.compile(n.Element, path)
	return sequence(key, value), err
}

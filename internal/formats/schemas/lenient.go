package schemas

import (
	"bytes"
	"maps"
	"slices"

	"barnabas/internal/formats/schemas/jsontree"
)

// LenientlyCompatible compares two JSON Schemas under the policy LENIENT. Each is given as its
// references followed by its own text. The policy assumes that records have only the properties that
// their schema declares, and that readers ignore unknown ones and fill in defaults. So it compares a
// writer whose objects are closed with a reader whose objects are open.
func LenientlyCompatible(reader, writer []Source) bool {
	closing := &rewriter{edit: closeObject}
	opened, readerErr := rewriteAll(reader, &rewriter{edit: openObject})
	closed, writerErr := rewriteAll(writer, closing)
	if readerErr != nil || writerErr != nil {
		return false
	}
	// If several subschemas declare the properties of one object, closing each would exclude those
	// of the others, and every change would count as compatible.
	if closing.composed {
		closed = writer
	}
	r, readerErr := ParseStored(JSON, opened[len(opened)-1].Text, opened[:len(opened)-1])
	w, writerErr := ParseStored(JSON, closed[len(closed)-1].Text, closed[:len(closed)-1])
	return readerErr == nil && writerErr == nil && len(Pair{Reader: r, Writer: w}.StepIncompatibilities()) == 0
}

// rewriter prints a JSON Schema with the members of each subschema edited.
type rewriter struct {
	edit func(schema jsontree.Value, members []jsontree.Member) []jsontree.Member
	// composed is set if a value has to match several subschemas, or to fail one.
	composed bool
}

func rewriteAll(texts []Source, w *rewriter) ([]Source, error) {
	texts = slices.Clone(texts)
	for i, source := range texts {
		root, err := jsontree.ParseSchema(source.Text)
		if err != nil {
			return nil, err
		}
		texts[i].Text = string(w.appendSchemas(nil, root))
	}
	return texts, nil
}

func hasKeyword(schema jsontree.Value, keywords ...string) bool {
	return slices.ContainsFunc(keywords, func(keyword string) bool { return schema.Get(keyword) != nil })
}

// appendSchemas prints a schema or a list of schemas. It leaves what is below not and if as it is.
func (w *rewriter) appendSchemas(dst []byte, v jsontree.Value) []byte {
	if v.Kind() == jsontree.Array {
		dst = append(dst, '[')
		for i, item := range v.Items() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = w.appendSchemas(dst, item)
		}
		return append(dst, ']')
	}
	if v.Kind() != jsontree.Object {
		return jsontree.Append(dst, v, 0)
	}
	w.composed = w.composed || isComposed(v)
	dst = append(dst, '{')
	for _, m := range w.edit(v, jsontree.SortedMembers(v)) {
		dst = jsontree.AppendKey(dst, m.Name)
		switch m.Name {
		case "items", "prefixItems", "additionalItems", "additionalProperties", "allOf", "anyOf", "oneOf", "then", "else":
			dst = w.appendSchemas(dst, m.Value)
		case "properties", "patternProperties", "definitions", "$defs":
			dst = w.appendNamed(dst, m.Value)
		default:
			dst = jsontree.Append(dst, m.Value, 0)
		}
	}
	return append(dst, '}')
}

func (w *rewriter) appendNamed(dst []byte, v jsontree.Value) []byte {
	if v.Kind() != jsontree.Object {
		return jsontree.Append(dst, v, 0)
	}
	dst = append(dst, '{')
	for name, schema := range v.Members() {
		dst = w.appendSchemas(jsontree.AppendKey(dst, name), schema)
	}
	return append(dst, '}')
}

func isComposed(schema jsontree.Value) bool {
	parts := schema.Get("allOf").Len()
	for _, keyword := range []string{"properties", "$ref", "anyOf", "oneOf", "then", "else", "dependencies", "dependentSchemas"} {
		if hasKeyword(schema, keyword) {
			parts++
		}
	}
	return parts > 1 || hasKeyword(schema, "not", "if", "contains", "dependentRequired", "minProperties", "$dynamicRef", "$recursiveRef")
}

func without(members []jsontree.Member, name string) []jsontree.Member {
	return slices.DeleteFunc(members, func(m jsontree.Member) bool { return m.Name == name })
}

func propertiesOf(schema jsontree.Value) map[string]jsontree.Value {
	return maps.Collect(schema.Get("properties").Members())
}

func openObject(schema jsontree.Value, members []jsontree.Member) []jsontree.Member {
	for _, keyword := range []string{"additionalProperties", "unevaluatedProperties"} {
		if schema.Get(keyword).Kind() == jsontree.Bool {
			members = without(members, keyword)
		}
	}
	properties := propertiesOf(schema)
	for i, m := range members {
		switch {
		case m.Name == "oneOf" && !hasKeyword(schema, "anyOf"):
			members[i].Name = "anyOf" // open branches overlap
		case m.Name == "required" && m.Value.Kind() == jsontree.Array:
			var names [][]byte
			for _, name := range m.Value.Items() {
				if !hasKeyword(properties[name.Text()], "default") {
					names = append(names, jsontree.Append(nil, name, 0))
				}
			}
			// The literal of a number is printed as it is.
			members[i].Value = jsontree.Literal(jsontree.Number, "["+string(bytes.Join(names, []byte(",")))+"]")
		}
	}
	return members
}

func closeObject(schema jsontree.Value, members []jsontree.Member) []jsontree.Member {
	isObject := hasKeyword(schema, "properties") || (jsontree.StringOf(schema.Get("type")) == "object" && !hasKeyword(schema, "$ref", "allOf", "anyOf", "oneOf"))
	if !isObject || schema.Get("additionalProperties").Kind() == jsontree.Object {
		return members
	}
	properties := propertiesOf(schema)
	for _, name := range schema.Get("required").Items() {
		if properties[name.Text()] == nil {
			return members // closed, it would have no values and be compatible with everything
		}
	}
	return append(without(members, "additionalProperties"), jsontree.Member{Name: "additionalProperties", Value: jsontree.Literal(jsontree.Bool, "false")})
}

package schemas_test

import (
	"encoding/json"
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"barnabas/internal/formats/schemas"
)

var seeds = flag.Uint64("seeds", 1200, "how many pairs of JSON Schemas the property test generates")

type object = map[string]any

// jsonGenerator draws schemas and values from one small vocabulary, so that
// random values often match random schemas.
type jsonGenerator struct {
	*rand.Rand
	// For mutation: every subschema, and some values of properties and patternProperties.
	all, properties, patterns []object
}

func (g *jsonGenerator) name() string { return pick(g.Rand, "a", "b", "ab", "c") }

func (g *jsonGenerator) pattern() string {
	return pick(g.Rand, "^a", "^b", "b", "^a$", "^[ab]+$", "^.$", "^(ab|c)", "b$", "^a?b?$", "(?i)A")
}

func (g *jsonGenerator) value(depth int) any {
	switch n := g.IntN(5); {
	case depth > 0 && n == 0:
		items := []any{}
		for range g.IntN(4) {
			items = append(items, g.value(depth-1))
		}
		return items
	case depth > 0 && n <= 2:
		members := object{}
		for range g.IntN(4) {
			members[g.name()] = g.value(depth - 1)
		}
		return members
	}
	return pick[any](g.Rand, nil, true, false, 0.0, 1.0, 2.0, 3.0, -1.0, 0.5, 1.5, "", "a", "ab", "bab")
}

func (g *jsonGenerator) schema(depth int) any {
	if g.IntN(8) == 0 {
		return g.IntN(3) == 0
	}
	s := object{}
	g.all = append(g.all, s)
	for range 1 + g.IntN(3) {
		g.addKeyword(s, depth)
	}
	return s
}

// below returns the schema of a property or item, where recursion is allowed.
func (g *jsonGenerator) below(depth int) any {
	if g.IntN(8) == 0 {
		return object{"$ref": "#"}
	}
	return g.schema(depth - 1)
}

func (g *jsonGenerator) addKeyword(s object, depth int) {
	r := g.Rand
	n := g.IntN(8)
	if depth > 0 {
		n = g.IntN(21)
	}
	switch n {
	case 0, 1:
		s["type"] = pick[any](r, "null", "boolean", "integer", "number", "string", "array", "object", "object", []any{"string", "null"}, []any{"integer", "object"})
	case 2:
		s["enum"] = []any{g.value(0), pick[any](r, []any{}, object{}, object{"a": 1.0}, 4.0)}
	case 3:
		s[pick(r, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf")] = pick(r, 0.5, 1, 2)
	case 4:
		s[pick(r, "min", "max")+pick(r, "Length", "Items", "Properties", "Contains")] = float64(g.IntN(3))
	case 5:
		s["required"] = []any{g.name()}
	case 6:
		s["pattern"] = g.pattern()
		s["uniqueItems"] = g.IntN(2) == 0
	case 7:
		s["dependentRequired"] = object{g.name(): []any{g.name()}}
	case 8, 9, 10:
		s["properties"] = object{g.name(): g.below(depth), g.name(): g.below(depth)}
	case 11:
		s["patternProperties"] = object{g.pattern(): g.below(depth)}
	case 12:
		s[pick(r, "additionalProperties", "items", "unevaluatedProperties", "unevaluatedItems")] = false
	case 13, 14:
		s[pick(r, "additionalProperties", "items", "contains", "unevaluatedProperties", "unevaluatedItems", "propertyNames")] = g.below(depth)
	case 15:
		s["prefixItems"] = []any{g.below(depth), g.below(depth)}[g.IntN(2):]
	case 16, 17, 18:
		s[pick(r, "allOf", "anyOf", "oneOf")] = []any{g.schema(depth - 1), g.schema(depth - 1)}
	case 19:
		s["if"] = g.schema(depth - 1)
		s[pick(r, "then", "else")] = g.schema(depth - 1)
	default:
		if g.IntN(2) == 0 {
			s["not"] = g.schema(depth - 1)
		} else {
			s["dependentSchemas"] = object{g.name(): g.schema(depth - 1)}
		}
	}
}

// bothValidators parses a schema with this package and with another library.
func bothValidators(t *testing.T, root object) (schemas.Schema, *jsonschema.Schema) {
	text, err := json.Marshal(root)
	if err != nil {
		t.Fatal(err)
	}
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("schema.json", root); err != nil {
		t.Fatal(err)
	}
	return mustParse(t, schemas.JSON, string(text)), compiler.MustCompile("schema.json")
}

// randomRoot returns a schema of any keywords.
func (g *jsonGenerator) randomRoot() object {
	root := object{}
	for g.all = append(g.all, root); len(root) < 2; {
		g.addKeyword(root, 2)
	}
	return root
}

// overlappingRoot returns a oneOf of objects that may overlap, where a proof must use what the writer excludes.
func (g *jsonGenerator) overlappingRoot() object {
	var branches []any
	for range 2 + g.IntN(2) {
		properties := object{g.name(): g.schema(0)}
		branch := object{"type": "object", "properties": properties, "additionalProperties": g.IntN(4) == 0}
		if g.IntN(3) == 0 {
			branch["required"] = []any{g.name()}
		}
		g.all = append(g.all, branch)
		g.properties = append(g.properties, properties)
		branches = append(branches, branch)
	}
	return object{"oneOf": branches}
}

// patternRoot returns a schema whose proofs depend on patterns.
func (g *jsonGenerator) patternRoot() object {
	text := object{"pattern": g.pattern(), pick(g.Rand, "minLength", "maxLength"): float64(g.IntN(3))}
	names := object{g.pattern(): g.schema(0), g.pattern(): text}
	g.all = append(g.all, text)
	g.patterns = append(g.patterns, names)
	return object{"allOf": []any{text}, "patternProperties": names, "additionalProperties": g.IntN(2) == 0}
}

func (g *jsonGenerator) mutate() {
	switch s := pick(g.Rand, g.all...); {
	case g.properties != nil && g.IntN(4) > 0:
		pick(g.Rand, g.properties...)[g.name()] = g.schema(0)
	case g.patterns != nil && g.IntN(2) == 0:
		names := g.patterns[0]
		old := pick(g.Rand, slices.Sorted(maps.Keys(names))...)
		sub := names[old]
		delete(names, old)
		names[g.pattern()] = sub
	case g.patterns != nil && g.IntN(2) == 0:
		s["pattern"] = g.pattern()
	case g.patterns != nil:
		s[pick(g.Rand, "minLength", "maxLength")] = float64(g.IntN(4))
	case g.IntN(2) == 0 && len(s) > 0:
		delete(s, pick(g.Rand, slices.Sorted(maps.Keys(s))...))
	default:
		g.addKeyword(s, 1)
	}
}

// The other library decides what is valid, and this package must agree with it.
func TestCompatibleJSONSchemasAcceptOldData(t *testing.T) {
	t.Run("any keywords", func(t *testing.T) { checkJSONPairs(t, *seeds, 20, (*jsonGenerator).randomRoot) })
	t.Run("overlapping oneOf", func(t *testing.T) { checkJSONPairs(t, *seeds/3, 5, (*jsonGenerator).overlappingRoot) })
	t.Run("patterns", func(t *testing.T) { checkJSONPairs(t, *seeds/3, 20, (*jsonGenerator).patternRoot) })
}

// checkJSONPairs fails unless, on average, at least leastRead records are read for a compatible pair.
func checkJSONPairs(t *testing.T, pairs, leastRead uint64, newRoot func(*jsonGenerator) object) {
	var compatible, read uint64
	for seed := range pairs {
		g := jsonGenerator{Rand: rand.New(rand.NewPCG(15, seed))}
		root := newRoot(&g)
		parse := func() (schemas.Schema, *jsonschema.Schema) {
			document := maps.Clone(root)
			document["$schema"] = "https://json-schema.org/draft/2020-12/schema"
			return bothValidators(t, document)
		}
		writer, theirWriter := parse()
		for range 1 + g.IntN(2) {
			g.mutate()
		}
		reader, theirReader := parse()
		reasons := reader.Incompatibilities(writer)
		if slices.ContainsFunc(reasons, func(r string) bool { return strings.Contains(r, "too complex") }) {
			t.Fatalf("seed %d: %s\nreader %s\nwriter %s", seed, reasons, reader.Text(), writer.Text())
		}
		if len(reasons) > 0 {
			continue
		}
		compatible++
		for range 100 {
			value := g.value(2)
			record, err := json.Marshal(value)
			if err != nil {
				t.Fatal(err)
			}
			valid := theirWriter.Validate(value) == nil
			if _, err := writer.AppendFromJSON(nil, record); (err == nil) != valid {
				t.Fatalf("seed %d: %s gives %v for %s, and the library does not", seed, writer.Text(), err, record)
			}
			if !valid {
				continue
			}
			read++
			if theirReader.Validate(value) != nil {
				t.Fatalf("seed %d: called compatible, but refuses %s\nreader %s\nwriter %s", seed, record, reader.Text(), writer.Text())
			}
		}
	}
	if compatible < pairs/4 || compatible > pairs*3/4 || read < leastRead*compatible {
		t.Errorf("%d of %d pairs are compatible, and %d records were read", compatible, pairs, read)
	}
}

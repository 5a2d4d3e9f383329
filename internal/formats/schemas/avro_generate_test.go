package schemas_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// avroPair is two related schemas, and records of the writer in Avro's JSON
// encoding. A change to what this file generates needs new results: see
// test/oracle/avro_test.go.
type avroPair struct {
	Reader, Writer string
	Records        []string
}

type avroType struct {
	kind, name string
	aliases    []string
	extra      string // further members of the declaration
	fields     []*avroField
	symbols    []string
	fallback   bool // the enum has a default
	size       int
	inner      []*avroType // the element, or the branches
	recursive  bool        // an array or nullable union that may hold an enclosing record
}

type avroField struct {
	name, extra string
	aliases     []string
	typ         *avroType
	hasDefault  bool
}

type avroGenerator struct {
	*rand.Rand
	serial int
	closed []*avroType // the named types that are complete, and hold no enclosing record
}

// newAvroPair returns pair number i: a random schema, and a mutation of it.
func newAvroPair(i int) avroPair {
	g := avroGenerator{Rand: rand.New(rand.NewPCG(15, uint64(i)))}
	root := g.record(3, nil)
	if g.IntN(8) == 0 {
		root = g.anyType(3, nil)
	}
	types := reachable(root, nil)
	before := g.snapshot(root)
	for range 1 + g.IntN(3) {
		g.mutate(types[g.IntN(len(types))])
	}
	after := g.snapshot(root)
	if g.IntN(3) == 0 {
		before, after = after, before
	}
	before.Reader = after.Writer
	return before
}

func reachable(t *avroType, seen []*avroType) []*avroType {
	if slices.Contains(seen, t) {
		return seen
	}
	seen = append(seen, t)
	for _, f := range t.fields {
		seen = reachable(f.typ, seen)
	}
	for _, inner := range t.inner {
		seen = reachable(inner, seen)
	}
	return seen
}

func (g *avroGenerator) snapshot(root *avroType) avroPair {
	p := avroPair{Writer: declare(root, map[*avroType]bool{})}
	for range 4 {
		p.Records = append(p.Records, g.value(root, 0))
	}
	return p
}

func (g *avroGenerator) pick(options ...string) string { return options[g.IntN(len(options))] }

func (g *avroGenerator) fresh(prefix string) string {
	g.serial++
	return fmt.Sprint(prefix, g.serial)
}

func (g *avroGenerator) primitive() *avroType {
	t := &avroType{kind: g.pick("null", "boolean", "int", "int", "long", "long", "float", "double", "bytes", "string", "string")}
	if t.kind == "string" && g.IntN(4) == 0 {
		t.extra = `,"avro.java.string":"String"`
	}
	return t
}

func (g *avroGenerator) named(kind string) *avroType {
	return &avroType{kind: kind, name: g.pick("a.", "a.", "a.b.") + g.fresh("T"),
		extra: g.pick("", "", `,"doc":"é\n\u0001\"<"`, `,"z":{"b":[1.50,1e3,-2E-5],"a":null},"doc":""`)}
}

func (g *avroGenerator) record(depth int, open []*avroType) *avroType {
	t := g.named("record")
	for range 1 + g.IntN(4) {
		t.fields = append(t.fields, g.field(depth-1, append(slices.Clip(open), t)))
	}
	return t
}

func (g *avroGenerator) field(depth int, open []*avroType) *avroField {
	return &avroField{name: g.fresh("f"), typ: g.anyType(depth, open), hasDefault: g.IntN(2) == 0,
		extra: g.pick("", "", `,"tag":true,"order":"descending","doc":"d"`, `,"order":"ascending"`)}
}

func (g *avroGenerator) anyType(depth int, open []*avroType) *avroType {
	switch n := g.IntN(14); {
	case n == 0 || n == 1:
		t := g.named("enum")
		t.symbols = []string{"A", "B", "C"}[:1+g.IntN(3)]
		t.fallback = g.IntN(3) == 0
		g.closed = append(g.closed, t)
		return t
	case n == 2:
		t := g.named("fixed")
		t.size = 1 + g.IntN(3)
		g.closed = append(g.closed, t)
		return t
	case n == 3 && len(g.closed) > 0:
		return g.closed[g.IntN(len(g.closed))]
	case n == 4 && len(open) > 0:
		back := open[g.IntN(len(open))]
		if g.IntN(2) == 0 {
			return &avroType{kind: "union", inner: []*avroType{{kind: "null", recursive: true}, back}, recursive: true}
		}
		return &avroType{kind: "array", inner: []*avroType{back}, recursive: true}
	case depth <= 0 || n < 8:
		return g.primitive()
	case n < 10:
		return g.record(depth, open)
	case n < 12:
		return &avroType{kind: g.pick("array", "map"), inner: []*avroType{g.anyType(depth-1, open)}}
	}
	t := &avroType{kind: "union"}
	for len(t.inner) == 0 || g.IntN(3) > 0 {
		if branch := g.anyType(depth-1, open); branch.kind != "union" {
			t.inner = append(t.inner, branch)
		}
	}
	return t
}

func (g *avroGenerator) mutate(t *avroType) {
	switch n := g.IntN(10); {
	case t.recursive:
	case t.name != "" && n == 0:
		t.name = "c." + t.name[strings.LastIndexByte(t.name, '.')+1:]
	case t.name != "" && n <= 2:
		if g.IntN(3) > 0 {
			t.aliases = append(t.aliases, g.pick(t.name, t.name, "other"+t.name))
		}
		t.name = g.fresh("a.N")
	case t.kind == "record":
		g.mutateFields(t)
	case t.kind == "enum":
		t.symbols = []string{"D", "C", "B", "A"}[g.IntN(4):]
		t.fallback = g.IntN(3) == 0
	case t.kind == "fixed":
		t.size++
	case t.kind == "union" && n < 4:
		t.inner = slices.Insert(t.inner, g.IntN(len(t.inner)+1), g.primitive())
	case t.kind == "union" && n < 7:
		t.inner = t.inner[min(1, len(t.inner)-1):]
	case t.kind == "union":
		slices.Reverse(t.inner)
	case t.inner != nil:
		t.kind = g.pick("array", "map")
	default:
		*t = *g.primitive()
	}
}

func (g *avroGenerator) mutateFields(t *avroType) {
	i := g.IntN(len(t.fields))
	switch f := t.fields[i]; g.IntN(7) {
	case 0, 1:
		t.fields = slices.Insert(t.fields, i, g.field(1, nil))
	case 2:
		if len(t.fields) > 1 {
			t.fields = slices.Delete(t.fields, i, i+1)
		}
	case 3:
		if g.IntN(3) > 0 {
			f.aliases = append(f.aliases, f.name)
		}
		f.name = g.fresh("g")
	case 4:
		if f.typ.kind != "union" {
			f.typ = &avroType{kind: "union", inner: []*avroType{g.primitive(), f.typ}}
		}
	case 5:
		f.typ = g.anyType(1, nil)
	default:
		slices.Reverse(t.fields)
	}
}

func (t *avroType) branchName() string {
	if t.name != "" {
		return t.name
	}
	return t.kind
}

// branches leaves out the repeats that a union may not have.
func (t *avroType) branches() []*avroType {
	var all []*avroType
	for _, b := range t.inner {
		if !slices.ContainsFunc(all, func(other *avroType) bool { return other.branchName() == b.branchName() }) {
			all = append(all, b)
		}
	}
	return all
}

func join[T any](items []T, format func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return strings.Join(texts, ",")
}

func quoted(s string) string { return `"` + s + `"` }

func aliasesMember(aliases []string) string {
	if aliases == nil {
		return ""
	}
	return `,"aliases":[` + join(aliases, quoted) + `]`
}

func declare(t *avroType, declared map[*avroType]bool) string {
	inner := func(t *avroType) string { return declare(t, declared) }
	if declared[t] {
		return quoted(t.name)
	}
	declared[t] = t.name != ""
	head := `{"name":"` + t.name + `"` + aliasesMember(t.aliases) + t.extra + `,"type":"` + t.kind + `"`
	switch t.kind {
	case "record":
		return head + `,"fields":[` + join(t.fields, func(f *avroField) string {
			text := `{"type":` + inner(f.typ) + f.extra + aliasesMember(f.aliases) + `,"name":"` + f.name + `"`
			if f.hasDefault {
				text += `,"default":` + defaultOf(f.typ)
			}
			return text + "}"
		}) + "]}"
	case "enum":
		if t.fallback {
			head += `,"default":"A"`
		}
		return head + `,"symbols":[` + join(t.symbols, quoted) + "]}"
	case "fixed":
		return fmt.Sprintf(`%s,"size":%d}`, head, t.size)
	case "array":
		return `{"items":` + inner(t.inner[0]) + `,"type":"array"}`
	case "map":
		return `{"values":` + inner(t.inner[0]) + `,"type":"map"}`
	case "union":
		return "[" + join(t.branches(), inner) + "]"
	}
	return `{"type":"` + t.kind + `"` + t.extra + "}"
}

func defaultOf(t *avroType) string {
	switch t.kind {
	case "record":
		return "{" + join(t.fields, func(f *avroField) string { return quoted(f.name) + ":" + defaultOf(f.typ) }) + "}"
	case "union":
		return defaultOf(t.inner[0])
	case "fixed":
		return quoted(strings.Repeat(`\u00ff`, t.size))
	}
	return map[string]string{"null": "null", "boolean": "true", "int": "-1", "long": "4000000000", "float": "0.50", "double": "1e10",
		"bytes": `"\u0000"`, "string": `"é"`, "enum": `"A"`, "array": "[]", "map": "{}"}[t.kind]
}

// value returns a value of t, spelled as Apache Avro's JSON encoder does.
func (g *avroGenerator) value(t *avroType, depth int) string {
	count := g.IntN(3)
	if t.recursive && depth > 4 {
		count = 0
	}
	switch t.kind {
	case "record":
		return "{" + join(t.fields, func(f *avroField) string { return quoted(f.name) + ":" + g.value(f.typ, depth+1) }) + "}"
	case "array":
		return "[" + join(make([]int, count), func(int) string { return g.value(t.inner[0], depth+1) }) + "]"
	case "map":
		return "{" + join([]string{"", "k"}[:count], func(k string) string { return quoted(k) + ":" + g.value(t.inner[0], depth+1) }) + "}"
	case "union":
		branches := t.branches()
		if b := branches[g.IntN(len(branches))]; b.kind != "null" && (count > 0 || !t.recursive) {
			return "{" + quoted(b.branchName()) + ":" + g.value(b, depth+1) + "}"
		}
	case "enum":
		return quoted(g.pick(t.symbols...))
	case "fixed":
		return quoted(strings.Repeat(g.pick("x", "ÿ", `\u0000`), t.size))
	case "boolean":
		return g.pick("true", "false")
	case "int":
		return g.pick("0", "-64", "2147483647", "-2147483648")
	case "long":
		return g.pick("1", "9007199254740993", "-9223372036854775808")
	case "float", "double":
		return g.pick("0.1", "-2.0", "1.5E10", "1.0E-5")
	case "bytes", "string":
		return quoted(g.pick("", "text", `\n\"<`))
	}
	return "null"
}

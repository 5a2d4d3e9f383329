package tags

import (
	"cmp"
	"slices"
	"strconv"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/jsontree"
)

// shape is one way in which a JSON Schema constrains a value. A schema with several, such as a type
// and an enum, counts as the allOf of them. A path numbers the branches of a combination in the
// order of compareShapes, not in that of the text.
type shape struct {
	kind   string
	schema jsontree.Value
	// step is the word that a combination adds to a path. It is implied if the text has no such keyword.
	step    string
	implied bool
	// parts has the sorted branches of a combination, or what an array, a negation or a condition contains.
	parts []*shape
	// order has what distinguishes shapes of one kind.
	order [][]string
}

// typeKeywords returns the keywords that give a schema without "type" the shape of a type.
func typeKeywords(kind string) []string {
	switch kind {
	case "array":
		return []string{"items", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains"}
	case "object":
		return []string{"properties", "required", "minProperties", "maxProperties", "dependencies", "patternProperties", "additionalProperties", "propertyNames"}
	case "number":
		return []string{"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}
	}
	return []string{"minLength", "maxLength", "pattern", "format"}
}

func hasAny(schema jsontree.Value, keywords ...string) bool {
	return slices.ContainsFunc(keywords, func(keyword string) bool { return schema.Get(keyword) != nil })
}

func combination(step string, schema jsontree.Value, branches []*shape) *shape {
	sorting.SortStableFunc(branches, compareShapes)
	return &shape{kind: "combined", schema: schema, step: step, parts: branches, order: [][]string{{step}}}
}

func shapeOf(schema jsontree.Value) *shape {
	switch {
	case schema.Kind() == jsontree.Bool:
		return &shape{kind: schema.Text()}
	case schema.Get("$ref") != nil:
		return &shape{kind: "reference", schema: schema}
	}
	shapes := typeShapes(schema)
	for _, keyword := range [][2]string{{"allOf", "allof"}, {"anyOf", "anyof"}, {"oneOf", "oneof"}} {
		var branches []*shape
		for _, branch := range schema.Get(keyword[0]).Items() {
			branches = append(branches, shapeOf(branch))
		}
		if len(branches) > 0 {
			shapes = append(shapes, combination(keyword[1], schema, branches))
		}
	}
	if hasAny(schema, "if", "then", "else") {
		shapes = append(shapes, &shape{kind: "conditional", schema: schema,
			parts: []*shape{shapeOf(schema.Get("if")), shapeOf(schema.Get("then")), shapeOf(schema.Get("else"))}})
	}
	if negated := schema.Get("not"); negated != nil {
		shapes = append(shapes, &shape{kind: "not", schema: schema, parts: []*shape{shapeOf(negated)}})
	}
	for _, keyword := range []string{"const", "enum"} {
		if schema.Get(keyword) != nil {
			shapes = append(shapes, &shape{kind: keyword, schema: schema})
		}
	}
	s := &shape{kind: "empty", schema: schema}
	if len(shapes) == 1 {
		s = shapes[0]
	} else if len(shapes) > 1 {
		s = combination("allof", schema, shapes)
		s.implied = true
	}
	annotations := [][]string{textsOf(schema.Get("title")), textsOf(schema.Get("description")), textsOf(schema.Get("default"))}
	s.order = append(annotations, s.order...)
	return s
}

// textsOf returns the sorted items of an array, the sorted names in an object, or the text of a scalar.
func textsOf(v jsontree.Value) (texts []string) {
	for _, item := range v.Items() {
		texts = append(texts, item.Text())
	}
	for name := range v.Members() {
		texts = append(texts, name)
	}
	if v != nil && v.Kind() < jsontree.Array {
		texts = append(texts, v.Text())
	}
	sorting.Sort(texts)
	return texts
}

func typeShapes(schema jsontree.Value) (shapes []*shape) {
	kinds := slices.Compact(textsOf(schema.Get("type")))
	if len(kinds) == 0 {
		kinds = slices.DeleteFunc([]string{"array", "object", "number", "string"}, func(kind string) bool { return !hasAny(schema, typeKeywords(kind)...) })
	}
	for _, kind := range kinds {
		s := &shape{kind: kind, schema: schema}
		switch kind {
		case "integer":
			s.kind = "number"
		case "array":
			s.parts = []*shape{shapeOf(schema.Get("items"))}
		case "object":
			s.order = [][]string{textsOf(schema.Get("properties")), textsOf(schema.Get("required"))}
		}
		shapes = append(shapes, s)
	}
	if schema.Get("type").Kind() != jsontree.Array {
		return shapes
	}
	union := combination("anyof", schema, shapes)
	union.implied = true
	return []*shape{union}
}

func compareShapes(a, b *shape) int {
	if order := cmp.Or(cmp.Compare(a.kind, b.kind), slices.CompareFunc(a.order, b.order, compareTexts), len(a.parts)-len(b.parts)); order != 0 {
		return order
	}
	return slices.CompareFunc(a.parts, b.parts, compareShapes)
}

func compareTexts(a, b []string) int { return cmp.Or(len(a)-len(b), slices.Compare(a, b)) }

// prefix is the start of a path, with and without the implied steps. Each is empty or ends in a dot.
type prefix struct{ full, short string }

func (p prefix) with(step string) prefix {
	return prefix{full: p.full + step + ".", short: p.short + step + "."}
}

func readJSONSchema(o *outline, text string) error {
	d, err := parseDocument(o, text)
	if err != nil {
		return err
	}
	o.topLevel = textsOf(d.root.Get("properties"))
	d.visitShape(shapeOf(d.root), prefix{})
	return nil
}

func (d *document) visitShape(s *shape, at prefix) {
	d.pathBytes += len(at.full)
	if d.full() {
		return
	}
	switch s.kind {
	case "combined":
		for i, branch := range s.parts {
			inner := at.with(s.step + "." + strconv.Itoa(i))
			if s.implied {
				inner.short = at.short
			}
			d.visitShape(branch, inner)
		}
	case "array", "not":
		d.visitShape(s.parts[0], at.with(s.kind))
	case "conditional":
		for i, keyword := range []string{"if", "then", "else"} {
			d.visitShape(s.parts[i], at.with("conditional."+keyword))
		}
	case "object":
		d.visitObject(s.schema, at)
	}
}

func (d *document) visitObject(object jsontree.Value, at prefix) {
	d.addSchema(Record, at, "object", object)
	at = at.with("object")
	for name, property := range object.Get("properties").Members() {
		if property.Kind() == jsontree.Object && !d.full() {
			d.addSchema(Field, at, name, property)
			d.visitShape(shapeOf(property), at.with(name))
		}
	}
	for _, keyword := range []string{"definitions", "$defs"} {
		for name, definition := range object.Get(keyword).Members() {
			if definition.Kind() == jsontree.Object && !d.full() {
				d.visitShape(shapeOf(definition), at.with(keyword+"."+name))
				d.addSchema(Field, at.with(keyword), name, definition)
			}
		}
	}
}

// addSchema adds an entity. A property that is an object is a field and a record, and is listed
// as the first of them.
func (d *document) addSchema(kind Kind, at prefix, name string, schema jsontree.Value) {
	if d.objects[schema.ID()] == nil {
		d.add(Entity{Path: at.full + name, Kind: kind}, d.placeOf(schema))
	} else {
		d.alias(Entity{Path: at.full + name, Kind: kind}, d.placeOf(schema))
	}
	if at.short != at.full {
		d.alias(Entity{Path: at.short + name, Kind: kind}, d.placeOf(schema))
	}
}

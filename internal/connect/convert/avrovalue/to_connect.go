package avrovalue

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/schemas/avro"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// mapped is one use of an Avro type, with its Connect schema.
type mapped struct {
	*avro.Node
	schema *connect.Schema
	// parts are the fields, the element, or the branches; that of a union's null is nil.
	parts []*mapped
	// wraps is true for a union that is a struct, and false for one that is its only other branch.
	wraps bool
}

// slot returns the field of a wrapping union that holds a branch.
func (m *mapped) slot(branch int) int {
	if null := nullBranch(m.Node); null >= 0 && null < branch {
		return branch - 1
	}
	return branch
}

type mapper struct {
	Options
	types, depth, unions int
}

// use is what the place of a type adds to its Connect schema.
type use struct {
	optional bool
	version  int
	field    jsontree.Value // the declaration of the field that has the type
}

func (c *mapper) convert(n *avro.Node, u use) (m *mapped, err error) {
	c.types++
	c.depth++
	defer func() { c.depth-- }()
	if c.types > codec.MaxTypes || c.depth > limits.Depth {
		return nil, codec.TooComplex()
	}
	m = &mapped{Node: n, parts: make([]*mapped, len(n.Branches))}
	null := nullBranch(n)
	if n.Kind == avro.Union && ((len(n.Branches) == 2 && null >= 0) || (len(n.Branches) == 1 && !c.SingletonUnions)) {
		// As in Confluent's converter, the field's default does not reach the branch: a null stays null.
		branch := 0
		if null == 0 {
			branch = len(n.Branches) - 1
		}
		m.parts[branch], err = c.convert(n.Branches[branch], use{optional: null >= 0, version: u.version})
		if err != nil {
			return nil, err
		}
		m.schema = m.parts[branch].schema
		return m, nil
	}
	spec, err := c.spec(m)
	if err != nil {
		return nil, err
	}
	spec.Optional = u.optional || null >= 0
	value := c.annotate(&spec, n, u)
	m.schema, err = connect.NewSchema(spec)
	if err != nil {
		return nil, err
	}
	if v, ok := c.value(m, value); ok && !v.IsNull() { // an invalid default is ignored
		spec.Default = v
		m.schema, err = connect.NewSchema(spec)
	}
	return m, err
}

func (c *mapper) spec(m *mapped) (spec connect.SchemaSpec, err error) {
	switch m.Kind {
	case avro.Null:
		return spec, errors.New("the type null has no Connect schema outside a union")
	case avro.Record:
		return c.record(m)
	case avro.Union:
		return c.union(m)
	case avro.Enum:
		return c.enum(m.Node), nil
	case avro.Array, avro.Map:
		m.parts = make([]*mapped, 1)
		m.parts[0], err = c.convert(m.Element, use{})
		if err != nil {
			return spec, err
		}
		switch e := m.parts[0]; {
		case m.Kind == avro.Map:
			return connect.SchemaSpec{Type: connect.Map, Keys: connect.Primitive(connect.String, false), Values: e.schema}, nil
		case isPair(e.Node) && (e.Name == entryName || e.Property("connect.internal.type") == "MapEntry"):
			return connect.SchemaSpec{Type: connect.Map, Keys: e.parts[0].schema, Values: e.parts[1].schema}, nil
		default:
			return connect.SchemaSpec{Type: connect.Array, Values: e.schema}, nil
		}
	}
	return primitiveSpec(m.Node), nil
}

func logicalType(n *avro.Node) string { return strings.ToLower(n.Property("logicalType")) }

func primitiveSpec(n *avro.Node) connect.SchemaSpec {
	spec := connect.SchemaSpec{Type: [...]connect.Type{avro.Boolean: connect.Boolean, avro.Int: connect.Int32, avro.Long: connect.Int64,
		avro.Float: connect.Float32, avro.Double: connect.Float64, avro.Bytes: connect.Bytes, avro.String: connect.String, avro.Fixed: connect.Bytes}[n.Kind]}
	logical := connect.Logical(max(slices.Index(logicalNames[:], logicalType(n)), 0))
	switch {
	case logical == connect.Decimal && spec.Type == connect.Bytes:
		scale, _ := n.Source.Get("scale").Int64()
		spec = connect.DecimalSpec(int(scale))
		if precision := n.Property("precision"); precision != "" && precision != defaultPrecision {
			codec.SetParameter(&spec, codec.PrecisionParameter, precision)
		}
	case connect.LogicalSpec(logical).Type == spec.Type:
		spec = connect.LogicalSpec(logical)
	case n.Kind == avro.Long && codec.AvroTimeNamed(logicalType(n)).Unit != 0:
		codec.SetParameter(&spec, codec.AvroTimeParameter, logicalType(n))
	case n.Kind == avro.Int && n.Property("connect.type") == "int8":
		spec.Type = connect.Int8
	case n.Kind == avro.Int && n.Property("connect.type") == "int16":
		spec.Type = connect.Int16
	}
	if n.Kind == avro.Fixed {
		codec.SetParameter(&spec, fixedSize, strconv.Itoa(n.Size))
	}
	return spec
}

// note keeps a doc or a default of Avro as a parameter.
func (c *mapper) note(spec *connect.SchemaSpec, key, text string) {
	if text != "" && !c.NoMetadata {
		spec.Parameters = append(spec.Parameters, connect.Parameter{Key: key, Value: text})
	}
}

func (c *mapper) record(m *mapped) (spec connect.SchemaSpec, err error) {
	spec.Type = connect.Struct
	m.parts = make([]*mapped, len(m.Fields))
	c.note(&spec, recordDoc, m.Property("doc"))
	for i, field := range m.Fields {
		c.note(&spec, fieldDocPrefix+field.Name, field.Source.Get("doc").Text())
		m.parts[i], err = c.convert(field.Type, use{field: field.Source})
		if err != nil {
			return spec, limits.At(field.Name, err)
		}
		spec.Fields = append(spec.Fields, connect.Field{Name: field.Name, Schema: m.parts[i].schema})
	}
	return spec, nil
}

func (c *mapper) enum(n *avro.Node) connect.SchemaSpec {
	spec := connect.SchemaSpec{Type: connect.String}
	key := enumParameter
	c.note(&spec, enumDocPrefix+avro.ShortName(n.Name), n.Property("doc"))
	c.note(&spec, enumDefaultPrefix+avro.ShortName(n.Name), n.Property("default"))
	if c.Generalized {
		key = codec.EnumParameter
	}
	codec.SetParameter(&spec, key, n.Name)
	c.types += len(n.Symbols) / 8
	for i, symbol := range n.Symbols {
		p := connect.Parameter{Key: key + "." + symbol, Value: symbol}
		if c.Generalized {
			p.Value = strconv.Itoa(i)
		}
		spec.Parameters = append(spec.Parameters, p)
	}
	return spec
}

func (c *mapper) union(m *mapped) (spec connect.SchemaSpec, err error) {
	spec = connect.SchemaSpec{Type: connect.Struct, Name: unionName}
	m.wraps = true
	if c.Generalized {
		spec.Name = "connect_union_" + strconv.Itoa(c.unions)
		codec.SetParameter(&spec, codec.UnionParameter, spec.Name)
		c.unions++
	}
	for i, branch := range m.Branches {
		if branch.Kind == avro.Null {
			continue
		}
		m.parts[i], err = c.convert(branch, use{optional: true})
		if err != nil {
			return spec, err
		}
		name := avro.ShortName(branch.Name)
		if c.Generalized {
			name = "connect_union_field_" + strconv.Itoa(i)
		} else if c.Enhanced {
			name = branch.Name
		}
		spec.Fields = append(spec.Fields, connect.Field{Name: name, Schema: m.parts[i].schema})
	}
	return spec, nil
}

// annotate applies the properties of a type to spec, and returns the JSON of its default.
func (c *mapper) annotate(spec *connect.SchemaSpec, n *avro.Node, u use) jsontree.Value {
	version, _ := n.Source.Get("connect.version").Int64()
	spec.Version = cmp.Or(int(int32(version)), spec.Version, u.version)
	if !c.NoMetadata {
		spec.Doc = n.Property("connect.doc")
		for _, owner := range [...]jsontree.Value{n.Source, u.field} {
			for key, value := range owner.Get("connect.parameters").Members() {
				codec.SetParameter(spec, key, value.Text())
			}
		}
	}
	for key, value := range n.Source.Members() {
		if strings.HasPrefix(key, "avro") {
			codec.SetParameter(spec, key, value.Text())
		}
	}
	name := n.Property("connect.name")
	if n.Named() {
		name = cmp.Or(name, n.Name)
	}
	if spec.Name == "" && !strings.HasPrefix(name, defaultName) {
		spec.Name = name
	}
	own := n.Source.Get("connect.default")
	ofField := u.field.Get("default")
	if ofField == nil {
		return own
	}
	if own == nil {
		c.note(spec, fieldDefaultFlag, "true")
	}
	return ofField
}

// value returns the Connect value of a default.
func (c *mapper) value(m *mapped, json jsontree.Value) (v connect.Value, ok bool) {
	c.types++
	if c.types > codec.MaxTypes {
		return v, false
	}
	switch t, k := m.schema.Type(), json.Kind(); {
	case k == jsontree.Null:
		return connect.Null(m.schema), m.schema.Optional()
	case m.Kind == avro.Union:
		return c.unionValue(m, json)
	case t <= connect.Int64 && k == jsontree.Number:
		n, whole := json.Int64()
		v, err := codec.IntValue(t, n)
		return v, whole && err == nil
	case (t == connect.Float32 || t == connect.Float64) && (k == jsontree.Number || k == jsontree.String):
		f, err := strconv.ParseFloat(json.Text(), 64)
		return codec.FloatValue(t, f), err == nil
	case t == connect.Boolean:
		return connect.BoolValue(json.True()), k == jsontree.Bool
	case t == connect.String:
		return connect.StringValue(json.Text()), k == jsontree.String
	case t == connect.Bytes:
		c.types += m.Size / 16
		if c.types > codec.MaxTypes {
			return v, false
		}
		return connect.BytesValue(m.DefaultBytes(json.Text())), k == jsontree.String
	case m.Kind == avro.Array && k == jsontree.Array, t >= connect.Map && m.Kind != avro.Array && k == jsontree.Object:
		return c.containerValue(m, json)
	}
	return v, false
}

func (c *mapper) unionValue(m *mapped, json jsontree.Value) (connect.Value, bool) {
	for i, branch := range m.parts {
		if branch == nil {
			continue
		}
		if v, ok := c.value(branch, json); ok && m.wraps {
			fields := make([]connect.Value, len(m.schema.Fields()))
			fields[m.slot(i)] = v
			return connect.StructValue(m.schema, fields), true
		} else if ok {
			return v, true
		}
	}
	return connect.Value{}, false
}

func (c *mapper) containerValue(m *mapped, json jsontree.Value) (connect.Value, bool) {
	var elements []connect.Value
	valid := true
	add := func(part *mapped, json jsontree.Value) {
		v, ok := c.value(part, json)
		elements = append(elements, v)
		valid = valid && ok
	}
	build := connect.MapValue
	switch {
	case m.Kind == avro.Record:
		build = connect.StructValue
		for i, part := range m.parts {
			if member := json.Get(m.Fields[i].Name); member != nil {
				add(part, member)
			} else {
				add(part, m.Fields[i].Default)
			}
		}
	case m.Kind == avro.Map:
		for key, member := range json.Members() {
			elements = append(elements, connect.StringValue(key))
			add(m.parts[0], member)
		}
	case m.schema.Type() == connect.Map:
		for _, entry := range json.Items() {
			add(m.parts[0].parts[0], entry.Get("key"))
			add(m.parts[0].parts[1], entry.Get("value"))
		}
	default:
		build = connect.ArrayValue
		for _, item := range json.Items() {
			add(m.parts[0], item)
		}
	}
	if !valid {
		return connect.Value{}, false
	}
	return build(m.schema, elements), true
}

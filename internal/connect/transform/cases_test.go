package transform

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

// step is a transform, or a predicate that drops the records that fail it.
type step struct {
	Class  string            `json:"class"`
	Config map[string]string `json:"config"`
}

// scenario is records that pass through one instance of a chain.
type scenario struct {
	chain   []step
	records []connect.Record
}

// newStep takes keys and values in turn, and omits the keys whose value is "-".
func newStep(class string, config ...string) step {
	if !strings.HasPrefix(class, "io.") {
		class = "org.apache.kafka.connect.transforms." + class
	}
	s := step{Class: class, Config: map[string]string{}}
	for ; len(config) > 0; config = config[2:] {
		if config[1] != "-" {
			s.Config[config[0]] = config[1]
		}
	}
	return s
}

type generator struct{ *rand.Rand }

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// names returns from one to three different field names, of which records have most.
func (g generator) names() []string {
	all := []string{"a", "b", "c", "d", "é.x"}
	if !g.oneIn(4) {
		all = []string{"a", "c", "é.x"}
	}
	g.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:1+g.IntN(3)]
}

func (g generator) list() string { return strings.Join(g.names(), ",") }

func (g generator) schema(depth int) *connect.Schema {
	spec := connect.SchemaSpec{Type: connect.Type(1 + g.IntN(int(connect.Bytes)))}
	switch n := g.IntN(20); {
	case n < 2 && depth < 3:
		spec = g.structSpec(depth + 1)
	case n == 2:
		spec = connect.SchemaSpec{Type: connect.Array, Values: connect.Primitive(connect.Int32, true)}
	case n == 3 && g.oneIn(2):
		spec = connect.SchemaSpec{Type: connect.Map, Keys: connect.Primitive(connect.String, false), Values: connect.Primitive(connect.Int64, false)}
	case n == 4:
		spec = connect.DecimalSpec(2)
	case n < 8:
		spec = connect.LogicalSpec(pick(g, connect.Date, connect.Time, connect.Timestamp))
	case n < 11:
		spec.Type = pick(g, connect.Int64, connect.String)
	case n == 11:
		spec.Name = "named"
		spec.Doc = "About it."
		spec.Parameters = []connect.Parameter{{Key: "unit", Value: "m"}}
	}
	spec.Optional = g.oneIn(2)
	if g.oneIn(3) && spec.Type != connect.Struct {
		spec.Default = g.present(connect.MustSchema(spec))
	}
	return connect.MustSchema(spec)
}

func (g generator) structSpec(depth int) connect.SchemaSpec {
	spec := connect.SchemaSpec{Type: connect.Struct, Name: pick(g, "", "row"), Version: g.IntN(2)}
	for _, name := range []string{"a", "b", "c", "é.x"}[:4-depth/2*2] {
		// Most often a holds a time and b a struct, so that transforms of those succeed.
		s := g.schema(depth)
		for depth < 2 && !g.oneIn(20) && ((name == "a" && s.Type() != connect.Int64 && s.Type() != connect.Int32) || (name == "b" && s.Type() != connect.Struct)) {
			s = g.schema(depth)
		}
		spec.Fields = append(spec.Fields, connect.Field{Name: name, Schema: s})
	}
	return spec
}

func (g generator) value(s *connect.Schema) connect.Value {
	if s.Optional() && g.oneIn(3) {
		return connect.Null(s)
	}
	return g.present(s)
}

func (g generator) present(s *connect.Schema) connect.Value {
	var v connect.Value
	switch t := s.Type(); {
	case s.Logical() == connect.Decimal:
		n := big.NewInt(pick[int64](g, 1, -1999, 12345678, math.MaxInt64))
		v = connect.BytesValue(connect.AppendUnscaled(nil, n.Lsh(n, pick[uint](g, 0, 0, 20))))
	case s.Logical() == connect.Date:
		v = connect.Int32Value(pick[int32](g, 0, 19782, -3000))
	case s.Logical() == connect.Time:
		v = connect.Int32Value(g.Int32N(millisPerDay))
	case s.Logical() == connect.Timestamp:
		v = connect.Int64Value(pick[int64](g, 1709164800000, 1709200000123, -1))
	case isInteger(t):
		v = fromInt(pick[int64](g, 0, 1, -1, 300, 70000, 1709200000123, -1709200000123), t)
	case t == connect.Float32, t == connect.Float64:
		v = fromFloat(pick(g, 0, 0.5, -2.75, 300.25, 1e10, 1e-5, 1e30, math.NaN(), math.Inf(-1)), t)
	case t == connect.Boolean:
		v = connect.BoolValue(g.oneIn(2))
	case t == connect.String:
		v = connect.StringValue(pick(g, "7", "-12", "+300", "1.5", "TRUE", "", "é", "2024-02-29", "2024-02-29", "99"))
	case t == connect.Bytes:
		v = connect.BytesValue([]byte(pick(g, "", "\x00\xff", "text")))
	case t == connect.Array:
		v = connect.ArrayValue(s, []connect.Value{g.value(s.Values()), g.value(s.Values())})
	case t == connect.Map:
		v = connect.MapValue(s, []connect.Value{connect.StringValue("k"), g.value(s.Values())})
	default:
		var fields []connect.Value
		for _, f := range s.Fields() {
			fields = append(fields, g.value(f.Schema))
		}
		v = connect.StructValue(s, fields)
	}
	return v.As(s)
}

// schemaless returns what JsonConverter reads from v without a schema.
func schemaless(v connect.Value) connect.Value {
	var parts []connect.Value
	switch t := v.Type(); {
	case v.IsNull():
		return connect.Value{}
	case isInteger(t):
		return connect.Int64Value(v.Int())
	case t == connect.Bytes:
		return connect.StringValue("bytes")
	case t < connect.Array:
		return v.As(nil)
	}
	for i, element := range v.Elements() {
		if v.Type() == connect.Struct {
			parts = append(parts, connect.StringValue(v.Schema().Fields()[i].Name))
		}
		parts = append(parts, schemaless(element))
	}
	if v.Type() == connect.Array {
		return connect.ArrayValue(nil, parts)
	}
	return connect.MapValue(nil, parts)
}

// records returns two records with the same schemas and one without.
func (g generator) records() (all []connect.Record) {
	spec := g.structSpec(0)
	spec.Optional = g.oneIn(4)
	key := connect.MustSchema(g.structSpec(1))
	value := connect.MustSchema(spec)
	if g.oneIn(6) {
		key = g.schema(3)
	}
	for i := range 3 {
		r := connect.Record{Topic: pick(g, "orders", "db.shop.items", "a-1"), Key: g.value(key), Value: g.value(value)}
		if i == 2 {
			r.Key = schemaless(r.Key)
			r.Value = schemaless(r.Value)
		}
		if !g.oneIn(4) {
			r.Partition = new(int32(3))
			r.Timestamp = time.UnixMilli(g.Int64N(2e12))
			r.Origin = pick(g, nil, &client.Record{Offset: 42}, &client.Record{Offset: 7})
		}
		for range g.IntN(3) {
			r.Headers = append(r.Headers, connect.Header{Key: pick(g, "a", "b"), Value: connect.StringValue("h")})
		}
		all = append(all, r)
	}
	return all
}

func (g generator) step() step {
	side := pick(g, "$Value", "$Value", "$Key")
	name := g.names()[0]
	types := []string{"int8", "int16", "INT32", "int64", "float32", "float64", "boolean", "string", "string"}
	with := func(class string, config ...string) step {
		return newStep(class, append(config, "replace.null.with.default", pick(g, "-", "false"))...)
	}
	switch g.IntN(20) {
	case 0, 1:
		return with("Cast"+side, "spec", name+":"+pick(g, types...)+pick(g, "", ", c : string"))
	case 2:
		return with("ExtractField"+side, "field", name)
	case 3:
		return with("ExtractField"+side, "field", pick(g, "a.b", "b.a", "b.b.a", "`é.x`", "`b`.c", "c"), "field.syntax.version", "v2")
	case 4, 5:
		return newStep("Flatten"+side, "delimiter", pick(g, "-", "_", ""))
	case 6:
		names := g.list()
		return with("HeaderFrom"+side, "fields", names, "headers", strings.ToUpper(names), "operation", pick(g, "move", "copy"))
	case 7:
		return newStep("HoistField"+side, "field", name)
	case 8, 9:
		return with("InsertField"+side, "topic.field", pick(g, "-", "t", "t!"), "partition.field", pick(g, "-", "p?"), "offset.field", pick(g, "-", "-", "o!"),
			"timestamp.field", pick(g, "-", "ts"), "static.field", pick(g, "s", "s!", "u?", "u", "c"), "static.value", pick(g, "x", ""))
	case 10, 11:
		return with("MaskField"+side, "fields", g.list(), "replacement", pick(g, "-", "-", "***", "300.75"))
	case 12, 13:
		return with("ReplaceField"+side, "exclude", pick(g, "-", g.list()), "include", pick(g, "-", g.list()), "renames", pick(g, "-", name+":new", "a:b,b:a"))
	case 14:
		return with("SetSchemaMetadata"+side, "schema.name", "new.Name", "schema.version", pick(g, "-", "7"))
	case 15, 16:
		return with("TimestampConverter"+side, "field", pick(g, "a", "a", "a", name, "-"), "target.type", pick(g, "string", "unix", "Date", "Time", "Timestamp"),
			"format", "yyyy-MM-dd", "unix.precision", pick(g, "-", "microseconds", "nanoseconds"))
	case 17:
		return pick(g, with("ValueToKey", "fields", g.list()), with("ValueToKey", "fields", "b.a,`é.x`,b.c", "field.syntax.version", "V2"))
	}
	return pick(g, newStep("DropHeaders", "headers", g.list()), newStep("Filter"), newStep("InsertHeader", "header", "n", "value.literal", pick(g, "text", "12", "true", "")),
		newStep("RegexRouter", "regex", `db\.(.*)\.(?<table>.*)`, "replacement", "${table}-$1"), newStep("TimestampRouter"),
		newStep("TimestampRouter", "topic.format", "${timestamp}.${topic}.${topic}", "timestamp.format", "YYYY-ww"),
		newStep("predicates.HasHeaderKey", "name", "a"), newStep("predicates.RecordIsTombstone"), newStep("predicates.TopicNameMatches", "pattern", `\w+|a`))
}

func valueRecords(values ...connect.Value) (all []connect.Record) {
	for _, v := range values {
		all = append(all, connect.Record{Topic: "t", Value: v})
	}
	return all
}

func textRecords(texts ...string) (all []connect.Record) {
	for _, text := range texts {
		all = append(all, valueRecords(connect.StringValue(text))...)
	}
	return all
}

func scenarios() (all []scenario) {
	g := generator{rand.New(rand.NewPCG(16, 2))}
	for i := range 900 {
		s := scenario{records: g.records()}
		for range max(1, i/200) {
			s.chain = append(s.chain, g.step())
		}
		all = append(all, s)
	}
	all = append(all, castScenarios(g)...)
	all = append(all, dateScenarios(g)...)
	all = append(all, namingScenarios(g)...)
	all = append(all, debeziumScenarios(g)...)
	return append(all, timezoneScenarios(g)...)
}

func castScenarios(g generator) (all []scenario) {
	records := textRecords("127", "128", "-0", " 5", "5 ", "1e3", "1.5f", "2d", ".5", "5.", "0x1p3", "0x10", "1_0", "NaN", "nan", "Infinity", "inf", "1e400", "1e-400", "9223372036854775808", "yes", "f")
	for t := connect.Int8; t <= connect.Bytes; t++ {
		spec := connect.SchemaSpec{Type: t, Name: "n", Optional: true}
		for range 6 {
			records = append(records, valueRecords(g.value(connect.MustSchema(spec)))...)
		}
	}
	var rows []connect.Value
	for _, spec := range []connect.SchemaSpec{connect.DecimalSpec(2), connect.DecimalSpec(-2), connect.DecimalSpec(9), connect.LogicalSpec(connect.Date), connect.LogicalSpec(connect.Time), connect.LogicalSpec(connect.Timestamp)} {
		for range 5 {
			rows = append(rows, g.present(structOf("", "a", connect.MustSchema(spec))))
		}
	}
	for t := connect.Int8; t <= connect.String; t++ {
		all = append(all, scenario{chain: []step{newStep("Cast$Value", "spec", t.String())}, records: records},
			scenario{chain: []step{newStep("Cast$Value", "spec", "a:"+t.String())}, records: valueRecords(rows...)})
	}
	return all
}

func dateScenarios(g generator) (all []scenario) {
	times := []connect.Value{connect.Int64Value(0), connect.Int64Value(-1), connect.Int64Value(1735430400000), connect.Int64Value(-12219292800001), connect.Int64Value(-7e13), connect.Int64Value(3e14)}
	for range 12 {
		times = append(times, connect.Int64Value(g.Int64N(4e12)))
	}
	for _, format := range []string{"G y yy yyy yyyyy Y YY M MM MMM MMMM L LLL", "w W D d F E EEEE u", "a H k K h hh m s S SS SSSS", "z zzzz Z X XX XXX", "'o''clock' '' é'T'"} {
		all = append(all, scenario{chain: []step{newStep("TimestampConverter$Value", "target.type", "string", "format", format)}, records: valueRecords(times...)})
	}
	for _, precision := range []string{"seconds", "microseconds", "nanoseconds"} {
		for _, target := range []string{"unix", "Timestamp"} {
			all = append(all, scenario{chain: []step{newStep("TimestampConverter$Value", "target.type", target, "unix.precision", precision)}, records: valueRecords(append(times, connect.Int64Value(math.MaxInt64))...)})
		}
	}
	for _, c := range [][]string{
		{"yyyy-MM-dd", "2024-02-29", "2023-02-29", "2024-13-45", "24-1-2", "2024-02-29T10:00", "2024/02/29", " 2024- 2- 3", "2024--2-3", "0001-01-01", "0000-00-00", "1582-10-10", "1500-02-29", "", "2024-02"},
		{"yyyyMMddHHmmss", "20240229101112", "2024022910111", "202402291011123", "202402", "2024 229101112"},
		{"yyyy-MM-dd'T'HH:mm:ss.SSSSSS'Z'", "2024-02-29T10:11:12.123456Z", "2024-02-29T24:60:61.5Z", "2024-02-29T10:11:12Z"},
		{"yyyy-MM-dd HH:mmX", "2024-02-29 10:11Z", "2024-02-29 10:11+05", "2024-02-29 10:11-0530", "2024-02-29 10:11+5"},
		{"HH:mmXX", "10:11+0530", "10:11+05:30", "10:11+2400"}, {"HH:mmXXX", "10:11+0530", "10:11-05:30", "10:11z"},
		{"EEE, d MMM yyyy HH:mm Z", "Thu, 29 Feb 2024 10:11 +0100", "monday, 29 FEBRUARY 2024 10:11 GMT", "Thu, 29 Feb 2024 10:11 GMT-8:00", "Thu, 29 Feb 2024 10:11 UTC", "Thu, 29 Feb 2024 10:11 PST", "Thu, 1 Aug 2024 10:11 CEST", "Thu, 1 Aug 2024 10:11 EDT", "Thu, 29 Feb 2024 10:11 +01:00", "Thu, 29 2 2024 10:11 GMT", "Thu, 29 Feb 2024 10:11 Z"},
		{"M/d/yy h:mm a", "2/29/24 12:05 AM", "2/29/99 12:05 pm", "2/29/2024 1:05 PM", "2/29/5 13:05 PM"},
		{"YYYY-MM-dd", "2024-06-15", "2021-01-01"}, {"YYYY-ww-u", "2024-10-3", "2021-01-7"}, {"yyyy-DDD", "2024-060", "2023-400"},
		{"yyyy ww", "2024 10"}, {"yyyy ww E", "2024 10 Fri"}, {"yyyy MM W E", "2024 02 2 Mon"}, {"yyyy MM F E", "2024 02 2 Mon"}, {"yyyy MM E", "2024 02 Mon"},
		{"yyyy G", "44 BC", "44 ad"}, {"k", "24", "1"}, {"HH a", "03 PM"}, {"hh", "12"}, {"K a", "11 PM"}, {"ddMMMyyyy", "29Feb2024", "1Feb2024"},
	} {
		all = append(all, scenario{chain: []step{newStep("TimestampConverter$Value", "target.type", "unix", "format", c[0])}, records: textRecords(c[1:]...)})
	}
	return all
}

// namingScenarios has regular expressions, paths, the order of keys, and invalid configurations.
func namingScenarios(g generator) (all []scenario) {
	var topics []connect.Record
	for _, topic := range []string{"orders", "db.shop.items", "ab", "ab", "DB.x"} {
		topics = append(topics, connect.Record{Topic: topic})
	}
	for _, c := range [][2]string{{".*", "x-$0"}, {"(.*?)", "[$1]"}, {"a|ab", "x"}, {`(?i)db\.(.*)`, `\$$1\\`}, {`(?!db)(?<n>.)(.*)`, "$2${n}$1"}, {"(o)?(.*)", "$10$2"}, {"orders", ""}, {`([^.]++)\..*`, "$1"}} {
		all = append(all, scenario{chain: []step{newStep("RegexRouter", "regex", c[0], "replacement", c[1])}, records: topics})
	}
	var inner []connect.Value
	for _, name := range []string{"a", "", "a.b", "a`b", "a`.b", "`a`"} {
		inner = put(inner, name, connect.StringValue(name))
	}
	nested := connect.MapValue(nil, put(append([]connect.Value(nil), inner...), "in", connect.MapValue(nil, inner)))
	for _, path := range []string{"in.a", "in.", "`a.b`", "in.`a.b`", "a`b", "`a`b`", "`a\\`.b`", "``a``", "`in`.a", "`a", "`a\\`", "no.a", "a.b"} {
		all = append(all, scenario{chain: []step{newStep("ExtractField$Value", "field", path, "field.syntax.version", "V2")}, records: valueRecords(nested)})
	}
	columns := strings.Fields("id tenant order_id line region é created_at customer sku a b c day")
	for n := range columns {
		g.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })
		all = append(all, scenario{chain: []step{newStep("ValueToKey", "fields", strings.Join(columns[:n+1], ","))}, records: valueRecords(nested)})
	}
	for _, s := range []step{newStep("ValueToKey", "fields", "a,in,a"), newStep("HeaderFrom$Value", "fields", "a,a", "headers", "x,y", "operation", "copy"), newStep("HeaderFrom$Value", "fields", "a,in", "headers", "x,x", "operation", "move")} {
		all = append(all, scenario{chain: []step{s}, records: valueRecords(nested)})
	}
	for _, s := range []step{
		newStep("Cast$Key"), newStep("Cast$Key", "spec", ""), newStep("Cast$Key", "spec", "a:bytes"), newStep("Cast$Key", "spec", "int8,a:int8"), newStep("Cast$Key", "spec", "a:b:int8"),
		newStep("DropHeaders", "headers", ""), newStep("ExtractField$Key"), newStep("ExtractField$Key", "field", "a", "field.syntax.version", "V3"),
		newStep("HeaderFrom$Key", "fields", "a,b", "headers", "a", "operation", "copy"), newStep("HeaderFrom$Key", "fields", "a", "headers", "a"),
		newStep("InsertField$Key"), newStep("InsertField$Key", "static.field", "a"), newStep("InsertHeader", "header", "a"), newStep("MaskField$Key", "fields", "a", "replacement", ""),
		newStep("RegexRouter", "regex", "(", "replacement", "a"), newStep("RegexRouter", "regex", "a"), newStep("ReplaceField$Key", "renames", "a"), newStep("ReplaceField$Key", "renames", "a:b:c"),
		newStep("SetSchemaMetadata$Key"), newStep("TimestampConverter$Key", "target.type", "string"), newStep("TimestampConverter$Key", "target.type", "string", "format", "yyyyTHH"),
		newStep("TimestampConverter$Key", "target.type", "string", "format", "'open"), newStep("TimestampConverter$Key", "target.type", "string", "format", "XXXX"),
		newStep("ValueToKey"), newStep("predicates.HasHeaderKey", "name", ""), newStep("predicates.TopicNameMatches", "pattern", "["),
	} {
		all = append(all, scenario{chain: []step{s}})
	}
	return all
}

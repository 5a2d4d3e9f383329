package schemas_test

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"barnabas/internal/base/race"
	"barnabas/internal/formats/schemas"
)

// bounded runs f with a small stack, and fails if it allocates too much in
// total. Allocation stands in for time, which depends on the machine.
func bounded(t *testing.T, name string, f func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		defer debug.SetMaxStack(debug.SetMaxStack(32 << 20))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f(t)
		runtime.ReadMemStats(&after)
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > 400 && !race.Enabled {
			t.Errorf("allocated %d MiB", allocated)
		}
	})
}

// series joins format(i, i+1) for i from 0 to n-1.
func series(n int, separator, format string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = strings.NewReplacer("$i", fmt.Sprint(i), "$j", fmt.Sprint(i+1)).Replace(format)
	}
	return strings.Join(parts, separator)
}

// nestedField wraps n levels of length-delimited fields around nothing.
func nestedField(number protowire.Number, n int) (data []byte) {
	for range n {
		data = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), data)
	}
	return data
}

func TestBadSchemasAreRefused(t *testing.T) {
	const p3 = `syntax = "proto3"; `
	descriptor := func(data []byte) string { return base64.StdEncoding.EncodeToString(data) }
	doubling := avroRecord("R0", `{'name':'a','type':'long','default':1}`) + "," +
		series(60, ",", avroRecord("R$j", `{'name':'a','type':'R$i','default':{}},{'name':'b','type':'R$i','default':{}}`))
	ambiguous := avroRecord("A", `{'name':'x','type':['A',`+avroRecord("B", `{'name':'x','type':['A','B']}`)+`]}`)
	for _, c := range []struct {
		typ        schemas.Type
		text, want string
	}{
		{"XML", `<a/>`, "unsupported schema type"},
		{schemas.Avro, strings.Repeat(" ", 5<<20), "the limit is"},
		{schemas.Avro, strings.Repeat("[", 1<<20), "nested more than"},
		{schemas.Avro, `{"type":"int",}`, "invalid JSON at byte 14"},
		{schemas.Avro, avroRecord("R", `{'name':'a','type':'geo.Missing'}`), `field "a": unknown type "geo.Missing"`},
		{schemas.Avro, avroRecord("R", `{'name':'a','type':'int','default':'1'}`), `invalid default for field "a"`},
		{schemas.Avro, avroRecord("R", `{'name':'a','type':['null','int'],'default':true}`), "matches none"},
		{schemas.Avro, avroRecord("R", `{'name':'a','type':'R','default':{}}`), "contains itself"},
		{schemas.Avro, avroRecord("R", `{'name':'a','type':'int'},{'name':'a','type':'int'}`), "two fields"},
		{schemas.Avro, avroRecord("1R", ``), "invalid type name"},
		{schemas.Avro, `["int","int"]`, "twice"},
		{schemas.Avro, js(`{'type':'enum','name':'E','symbols':['A'],'default':'B'}`), "not one of its symbols"},
		{schemas.Avro, "[" + doubling + "]", "the defaults expand"},
		{schemas.Avro, avroRecord("R", `{'name':'a','type':`+ambiguous+`,'default':`+strings.Repeat(`{'x':`, 80)+"1"+strings.Repeat("}", 81)), "too complex"},
		{schemas.Protobuf, ``, "empty"},
		{schemas.Protobuf, p3 + `message M { int32 a = 1 }`, "line 1, column"},
		{schemas.Protobuf, p3 + `message M { Missing a = 1; }`, "unknown type Missing"},
		{schemas.Protobuf, p3 + `import "limits_test.go"; message M { T t = 1; }`, "neither built in nor among the references"},
		{schemas.Protobuf, p3 + `import "default";`, "cycle"},
		{schemas.JSON, js(`{'$ref':'#'}`), "cycle"},
		{schemas.Protobuf, p3 + strings.Repeat("message M {", 100_000), "nested more than"},
		{schemas.Protobuf, p3 + "option (a) = " + strings.Repeat("{a:", 100_000), "nested more than"},
		{schemas.Protobuf, p3 + "option a" + strings.Repeat(" .a", 10_000) + "= 1;", "a name has more than"},
		{schemas.Protobuf, strings.Repeat(";", 1<<20) + `"(confluent."`, "tokens"},
		{schemas.Protobuf, p3 + "message M {" + series(3000, " ", "optional int32 f$i = $j;") + "}", "oneofs"},
		{schemas.Protobuf, p3 + "message M {" + series(5000, " ", "reserved $j;") + "}", "reserved statements"},
		{schemas.Protobuf, descriptor([]byte(strings.Repeat("\x22\x00", 1<<20))), "tokens"},
		{schemas.Protobuf, descriptor(protowire.AppendBytes([]byte{0x22}, nestedField(3, 2000))), "recursion"},
		{schemas.Protobuf, descriptor([]byte("\x22\xff\xff\xff\xff\x0f")), "neither .proto text nor"},
		{schemas.JSON, strings.Repeat(`{"not":`, 100_000), "nested more than"},
		{schemas.JSON, `{"examples":[` + strings.Repeat("0,", 1<<20), "more than 250000 values"},
		{schemas.JSON, `[]`, "an object or a boolean"},
		{schemas.JSON, js(`{'properties':{'a':{'type':'text'}}}`), `at "#/properties/a/type": unknown type "text"`},
		{schemas.JSON, js(`{'required':true}`), "expected an array"},
		{schemas.JSON, js(`{'$ref':'#/definitions/none'}`), "points to nothing"},
		{schemas.JSON, js(`{'$ref':'testdata/avro_compatibility.txt'}`), "neither in the schema nor among its references"},
		{schemas.JSON, js(`{'$ref':'#/definitions/d0','definitions':{` + series(5000, ",", `'d$i':{'$ref':'#/definitions/d$j'}`) + `,'d5000':{}}}`), "nested more than"},
		{schemas.JSON, js(`{'anyOf':[` + strings.Repeat("{},", 100_000) + `{}]}`), "subschemas"},
		{schemas.JSON, js(`{'pattern':'('}`), "not a valid regular expression"},
		{schemas.JSON, js(`{'pattern':'` + strings.Repeat("a{1000}", 500) + `'}`), "instructions"},
		{schemas.JSON, js(`{` + in2020 + `'$ref':'a0','$defs':{` + series(60, ",", `'a$i':{'$\u0069d':'a$i','$dynamicAnchor':'n$i','anyOf':[{'$ref':'a$j'},{'$ref':'b$j'}]},`+
			`'b$i':{'$\u0069d':'b$i','$dynamicAnchor':'n$i','anyOf':[{'$ref':'a$j'},{'$ref':'b$j'}]}`) + `,'a60':{'$id':'a60'},'b60':{'$id':'b60'}}}`), "subschemas"},
	} {
		bounded(t, string(c.typ)+" "+c.want, func(t *testing.T) {
			_, err := schemas.Parse(c.typ, c.text, nil)
			wantError(t, err, c.want)
		})
	}
}

func TestEntangledImportsAreRefused(t *testing.T) {
	diamonds := []schemas.Source{{Name: "60"}, {Name: "61"}}
	diamonds[0].Text = "package a;"
	diamonds[1].Text = "package b;"
	for i := 59; i >= 0; i-- {
		diamonds = append(diamonds, schemas.Source{Name: fmt.Sprint(i), Text: fmt.Sprintf(`import public "%d"; import public "%d";`, i+1, i+2)})
	}
	for want, references := range map[string][]schemas.Source{
		"too entangled": diamonds,
		"cycle":         {{Name: "0", Text: `import "1";`}, {Name: "1", Text: `import "0";`}},
		"the limit is":  make([]schemas.Source, 1001),
	} {
		bounded(t, want, func(t *testing.T) {
			_, err := schemas.Parse(schemas.Protobuf, `import "0"; message M { optional Missing m = 1; }`, references)
			wantError(t, err, want)
		})
	}
}

// doublingRefs is a JSON Schema that visits last 2^60 times.
func doublingRefs(keyword, last string) string {
	return js(`{'$ref':'#/definitions/d0','definitions':{` +
		series(60, ",", `'d$i':{'`+keyword+`':[{'$ref':'#/definitions/d$j'},{'$ref':'#/definitions/d$j'}]}`) + `,'d60':` + last + `}}`)
}

func TestBadRecordsAreRefused(t *testing.T) {
	type record struct {
		typ                  schemas.Type
		schema, record, want string
	}
	count := func(n int64) string { return string(binary.AppendVarint(nil, n)) }
	list := avroRecord("L", `{'name':'next','type':['null','L']}`)
	const node = `syntax = "proto3"; message N { N next = 1; repeated N all = 2; string s = 3; }`
	for _, c := range []record{
		{schemas.Avro, `"string"`, count(1 << 60), "0 remain"},
		{schemas.Avro, `"string"`, count(-1), "-1 bytes"},
		{schemas.Avro, `"int"`, "\x02\x02", "follow the end"},
		{schemas.Avro, `["null"]`, "\x02", "out of range"},
		{schemas.Avro, js(`{'type':'array','items':'null'}`), count(-1<<63) + "\x00", "announces"},
		{schemas.Avro, js(`{'type':'array','items':'null'}`), strings.Repeat(count(1<<19), 100), "values"},
		{schemas.Avro, js(`{'type':'array','items':` + avroRecord("R", `{'type':'null','name':'`+strings.Repeat("n", 400)+`'}`) + `}`), count(1 << 19), "larger than"},
		{schemas.Avro, avroRecord("R", `{'name':'r','type':'R'}`), "", "nested more than"},
		{schemas.Avro, list, strings.Repeat("\x02", 1<<20), "nested more than"},
		{schemas.Protobuf, node, "", "index of a message"},
		{schemas.Protobuf, node, count(1 << 60), "names no message"},
		{schemas.Protobuf, node, "\x00\x1a\xff\xff\xff\xff\x0f", "truncated"},
		{schemas.Protobuf, node, "\x00\x1a\x01\xff", `field "s": the string is not UTF-8`},
		{schemas.Protobuf, node, "\x00" + string(nestedField(1, 2000)), "nested more than"},
		{schemas.Protobuf, node, "\x00" + strings.Repeat("\x4b", 1<<20), "not Protobuf"},
		{schemas.Protobuf, node, "\x00" + strings.Repeat("\x12\x00", 2<<20), "values"},
		{schemas.Protobuf, proto2File, "\x00", `field "id": missing`},
		{schemas.JSON, `{}`, `{"a":1} x`, "invalid JSON"},
	} {
		bounded(t, "payload "+string(c.typ)+" "+c.want, func(t *testing.T) {
			out, err := mustParse(t, c.typ, c.schema).AppendJSON([]byte("head"), []byte(c.record))
			wantError(t, err, c.want)
			if string(out) != "head" {
				t.Errorf("the buffer changed to %.100s", out)
			}
		})
	}
	for _, c := range []record{
		{schemas.Avro, `"int"`, `2147483648`, "not a valid int"},
		{schemas.Avro, `"long"`, `1e999999999`, "not a valid long"},
		{schemas.Avro, `"bytes"`, `"€"`, "U+00FF"},
		{schemas.Avro, `"string"`, "\"\xff\"", "not UTF-8"},
		{schemas.Avro, `["null","int"]`, `1`, `{"TYPE": value}`},
		{schemas.Avro, list, `{}`, `field "next": missing`},
		{schemas.Avro, list, `{"next":null,"nest":1}`, `field "nest": record "L" has no such field`},
		{schemas.Avro, list, strings.Repeat(`{"next":{"L":`, 100_000), "nested more than"},
		{schemas.Avro, js(`{'type':'array','items':` + avroRecord("R", `{'type':'string','name':'s','default':'`+strings.Repeat("x", 1<<20)+`'}`) + `}`),
			"[" + strings.Repeat("{},", 10_000) + "{}]", "larger than"},
		{schemas.Protobuf, proto3File, `{"history":[{"weigth":1}]}`, `field "history.0.weigth"`},
		{schemas.Protobuf, proto3File, `{"free":true,"account":1}`, "same oneof"},
		{schemas.Protobuf, proto3File, `{"orderId":1,"order_id":1}`, "twice"},
		{schemas.Protobuf, proto3File, `{"size":-1}`, "not a valid uint32"},
		{schemas.Protobuf, proto3File, `{"detail":{"@type":"x/Unknown"}}`, "not in the schema"},
		{schemas.Protobuf, proto2File, `{}`, `field "id": missing`},
		{schemas.JSON, `{}`, "[" + strings.Repeat("0,", 2<<20), "values"},
		{schemas.JSON, js(`{'$ref':'#/definitions/a','definitions':{'a':{'anyOf':[{'$ref':'#/definitions/b'}]},'b':{'not':{'$ref':'#/definitions/a'}}}}`), `1`, "cycle"},
		{schemas.JSON, doublingRefs("allOf", `{}`), `1`, "too complex"},
		{schemas.JSON, doublingRefs("anyOf", `false`), `1`, "too complex"},
		{schemas.JSON, js(`{'not':` + `{'pattern':'^(?=a)(a|aa)+$'}}`), `"` + strings.Repeat("a", 100) + `b"`, "too complex"},
		{schemas.JSON, js(`{'allOf':[{'items':{'$ref':'#'}},{'items':{'$ref':'#'}}]}`), strings.Repeat("[", 90) + strings.Repeat("]", 90), "too complex"},
	} {
		bounded(t, "JSON "+string(c.typ)+" "+c.want, func(t *testing.T) {
			out, err := mustParse(t, c.typ, c.schema).AppendFromJSON([]byte("head"), []byte(c.record))
			wantError(t, err, c.want)
			if string(out) != "head" {
				t.Errorf("the buffer changed to %.100s", out)
			}
		})
	}
}

func TestComparisonsAreBounded(t *testing.T) {
	// The last record of the union reaches the first one along 2^n paths.
	avroChain := func(n int, leaf string) string {
		return avroRecord("Top", `{'name':'`+leaf+`','default':null,'type':['null',`+avroRecord("R0", `{'name':'v','type':'`+leaf+`'}`)+","+
			series(n, ",", avroRecord("R$j", `{'name':'a','type':'R$i'},{'name':'b','type':'R$i'}`))+fmt.Sprintf(`]},{'name':'last','type':'R%d'}`, n))
	}
	jsonChain := func(n int, leaf string) string {
		return js(`{'$ref':'#/definitions/d0','definitions':{` +
			series(n, ",", `'d$i':{'properties':{'a':{'$ref':'#/definitions/d$j'},'b':{'$ref':'#/definitions/d$j'}}}`) + fmt.Sprintf(`,'d%d':{'type':'%s'}}}`, n, leaf))
	}
	choices := js(`{'allOf':[` + series(40, ",", `{'anyOf':[{'required':['a$i']},{'required':['b$i']}]}`) + `]}`)
	wide := func(leaf string) string {
		return js(`{'additionalProperties':false,'properties':{` + series(3000, ",", `'p$i':{'oneOf':[{'type':'null'},{'type':'`+leaf+`'}]}`) + `}}`)
	}
	for i, c := range []struct {
		typ                  schemas.Type
		reader, writer, want string
	}{
		{schemas.Avro, avroChain(100, "long"), avroChain(100, "int"), ""},
		{schemas.Avro, avroChain(100, "int"), avroChain(100, "long"), "cannot read the writer's long"},
		{schemas.Avro, avroChain(5000, "long"), avroChain(5000, "int"), "too complex"},
		{schemas.JSON, jsonChain(60, "number"), jsonChain(60, "integer"), ""},
		{schemas.JSON, jsonChain(60, "integer"), jsonChain(60, "number"), "the type number"},
		{schemas.JSON, jsonChain(5000, "number"), jsonChain(5000, "integer"), "too complex"},
		{schemas.JSON, wide("number"), wide("integer"), ""},
		{schemas.JSON, choices, choices, ""},
		{schemas.JSON, `{"minLength":0}`, choices, "too complex"},
		{schemas.JSON, doublingRefs("anyOf", `{'type':'number'}`), doublingRefs("anyOf", `{'type':'integer'}`), "too complex"},
	} {
		bounded(t, fmt.Sprint(c.typ, i), func(t *testing.T) {
			wantCompatibility(t, mustParse(t, c.typ, c.reader), mustParse(t, c.typ, c.writer), c.want)
		})
	}
}

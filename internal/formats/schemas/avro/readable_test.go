package avro_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas/avro"
)

// js lets a test write JSON with single quotes.
func js(text string) string { return strings.ReplaceAll(text, "'", `"`) }

func noReferences(func(name, text string) bool) {}

func mustParse(t testing.TB, text string) *avro.Schema {
	t.Helper()
	s, err := avro.Parse(js(text), noReferences, avro.Options{})
	if err != nil {
		t.Fatalf("%.2000s: %v", text, err)
	}
	return s
}

func logical(kind, name string) string { return `{'type':'` + kind + `','logicalType':'` + name + `'}` }

func annotated(kind, name string) string {
	return `{'type':'` + kind + `','connect.name':'` + name + `'}`
}

func inField(typ string) string {
	return `{'type':'record','name':'Outer','fields':[{'name':'f','type':` + typ + `}]}`
}

const (
	money           = `{'type':'bytes','logicalType':'decimal','precision':10,'scale':2}`
	fixedMoney      = `{'type':'fixed','name':'Money','size':3,'logicalType':'decimal','precision':7,'scale':2}`
	connectDecimal  = `{'type':'bytes','connect.name':'org.apache.kafka.connect.data.Decimal','connect.parameters':{'scale':'-3'}}`
	variableDecimal = `{'type':'record','name':'io.debezium.data.VariableScaleDecimal','fields':[{'name':'scale','type':'int'},{'name':'value','type':'bytes'}]}`
	fixedUUID       = `{'type':'fixed','name':'Id','size':16,'logicalType':'uuid'}`
	duration        = `{'type':'fixed','name':'Span','size':12,'logicalType':'duration'}`
	customer        = `{'type':'record','name':'Customer','fields':[{'name':'name','type':'string'}]}`
	stringMap       = `{'type':'map','values':'string'}`
)

func TestReadableFormShowsWhatValuesMean(t *testing.T) {
	for _, c := range [][3]string{
		{money, "043e6a", `159.78`},
		{money, "02ff", `-0.01`},
		{money, "040080", `1.28`},
		{money, "0280", `-1.28`},
		{money, "0200", `0.00`},
		{fixedMoney, "fff830", `-20.00`},
		{connectDecimal, "020c", `12E3`},
		{variableDecimal, "060405dc", `1.500`},
		{logical("bytes", "big-decimal"), "0804009604", `1.50`},
		{logical("int", "date"), "a2c502", `'2026-12-30'`},
		{annotated("int", "io.debezium.time.Date"), "01", `'1969-12-31'`},
		{logical("int", "time-millis"), "d20f", `'00:00:01.001'`},
		{annotated("long", "io.debezium.time.NanoTime"), "02", `'00:00:00.000000001'`},
		{logical("long", "timestamp-millis"), "01", `'1969-12-31T23:59:59.999Z'`},
		{logical("long", "timestamp-nanos"), "ffffffffffffffffff01", `'1677-09-21T00:12:43.145224192Z'`},
		{logical("long", "local-timestamp-micros"), "02", `'1970-01-01T00:00:00.000001'`},
		{annotated("long", "io.debezium.time.Timestamp"), "02", `'1970-01-01T00:00:00.001'`},
		{fixedUUID, "000102030405060708090a0b0c0d0e0f", `'00010203-0405-0607-0809-0a0b0c0d0e0f'`},
		{duration, "0100000002000000bc0b0000", `'P1M2DT3.004S'`},
		{logical("string", "date"), "0278", `'x'`},

		{`['null',` + money + `]`, "02043e6a", `159.78`},
		{`['null',` + customer + `]`, "020278", `{'name':'x'}`},
		{`['null','string','long']`, "0402", `1`},
		{`['int','long','string']`, "0202", `{'long':1}`},
		{`['int','long','string']`, "0400", `''`},
		{`['null',` + stringMap + `]`, "0202066d6170027800", `{'map':'x'}`},
		{`['int','long',` + stringMap + `]`, "0400", `{'map':{}}`},
		{`['string','double']`, "02000000000000f87f", `{'double':'NaN'}`},

		// These values have no exact form as text.
		{logical("long", "timestamp-millis"), "feffffffffffffffff01", `9223372036854775807`},
		{`['null',` + logical("int", "time-millis") + `]`, "0201", `-1`},
		{money, "00", `{'$encoded':'\u0000'}`},
		{money, "0c414141414141", `{'$encoded':'\fAAAAAA'}`},
		{`'string'`, "0461e9", `{'$encoded':'\u0004aé'}`},
		{logical("string", "uuid"), "0278", `{'$encoded':'\u0002x'}`},
		{stringMap, "0402610002610000", `{'$encoded':'\u0004\u0002a\u0000\u0002a\u0000\u0000'}`},
	} {
		s := mustParse(t, inField(c[0]))
		payload, err := hex.DecodeString(c[1])
		if err != nil {
			t.Fatal(err)
		}
		want := js(`{'f':` + c[2] + `}`)
		if got, err := s.AppendReadable([]byte("head"), payload); err != nil || string(got) != "head"+want {
			t.Errorf("%s: %s gives %s, %v; want %s", c[0], c[1], got, err, want)
		}
		if got, err := s.AppendFromReadable([]byte("head"), []byte(want)); err != nil || string(got) != "head"+string(payload) {
			t.Errorf("%s: %s gives %x, %v; want %s", c[0], want, got[4:], err, c[1])
		}
	}
}

func TestReadableInputHasSeveralSpellings(t *testing.T) {
	for _, c := range [][3]string{
		{money, `'12.34'`, `12.34`},
		{money, `12.3400`, `12.34`},
		{money, `1.2e1`, `12.00`},
		{money, `-0e999999999999999999`, `0.00`},
		{`['null',` + money + `]`, `'5'`, `5.00`},
		{`['null','string']`, `{'string':'x'}`, `'x'`},
		{`['null',` + customer + `]`, `{'Customer':{'name':'x'}}`, `{'name':'x'}`},
		{logical("long", "timestamp-millis"), `'2026-01-01T01:00:00.5+01:00'`, `'2026-01-01T00:00:00.500Z'`},
		{logical("int", "date"), `1`, `'1970-01-02'`},
		{duration, `'P1Y1M1WT1H1M1.5S'`, `'P13M7DT3661.500S'`},
		{`'double'`, `0.10000000000000001`, `0.1`},
	} {
		s := mustParse(t, c[0])
		payload, err := s.AppendFromReadable(nil, []byte(js(c[1])))
		if err != nil {
			t.Errorf("%s refuses %s: %v", c[0], c[1], err)
		} else if got, err := s.AppendReadable(nil, payload); err != nil || string(got) != js(c[2]) {
			t.Errorf("%s: %s comes back as %s, %v; want %s", c[0], c[1], got, err, c[2])
		}
	}
}

func TestReadableInputIsNeverRoundedOrGuessed(t *testing.T) {
	for _, c := range [][3]string{
		{money, `'12.345'`, "would be rounded"},
		{money, `1e-999999999999999999`, "would be rounded"},
		{money, `123456789`, "more than 10 digits"},
		{money, `1e999999999999999999`, "more than 10 digits"},
		{money, `'>j'`, "expected a decimal"},
		{money, `'12,34'`, "expected a decimal"},
		{money, `''`, "expected a decimal"},
		{fixedMoney, `99999.99`, "does not fit"},
		{connectDecimal, `12500`, "would be rounded"},
		{variableDecimal, `1e9999999999`, "out of range"},
		{logical("int", "date"), `'2026-02-30'`, "not a valid date"},
		{logical("int", "date"), `'2026-02-01T10:00:00Z'`, "not a valid date"},
		{logical("int", "time-millis"), `'10:00:00.0001'`, "would be rounded"},
		{logical("long", "timestamp-millis"), `'2026-01-01T00:00:00'`, `"2026-01-01T12:30:00Z"`},
		{logical("long", "local-timestamp-millis"), `'2026-01-01T00:00:00Z'`, `"2026-01-01T12:30:00"`},
		{logical("long", "timestamp-nanos"), `'2026-01-01T00:00:00.0000000001Z'`, "would be rounded"},
		{logical("long", "timestamp-nanos"), `'2300-01-01T00:00:00Z'`, "out of range"},
		{logical("string", "uuid"), `'12'`, "not a UUID"},
		{duration, `'PT0.0001S'`, "not a duration"},
		{duration, `'P1D1M'`, "not a duration"},
		{duration, `'PT2000H'`, "more than"},
		{`'float'`, `16777217`, "would be rounded"},
		{`'double'`, `1e-999`, "would be rounded"},
		{`['int','long']`, `1`, "ambiguous"},
		{`['null','long']`, `'1'`, "matches none"},
		{stringMap, `{'a':'1','a':'2'}`, "given twice"},
		{`'string'`, `{'$encoded':'\u0004a'}`, "is not a value"},
		{`'string'`, `{'$encoded':'\u0002ab'}`, "is not a value"},
	} {
		got, err := mustParse(t, inField(c[0])).AppendFromReadable([]byte("head"), []byte(js(`{'f':`+c[1]+`}`)))
		if err == nil || !strings.HasPrefix(err.Error(), `field "f`) || !strings.Contains(err.Error(), c[2]) || string(got) != "head" {
			t.Errorf("%s with %s gives %q, %v; want an error with %q", c[0], c[1], got, err, c[2])
		}
	}
}

// generator makes schemas whose unions are hard to tell apart, and payloads in the canonical encoding.
type generator struct {
	*rand.Rand
	serial int
}

func pick[T any](g *generator, options ...T) T { return options[g.IntN(len(options))] }

func (g *generator) schema(depth int) string {
	g.serial++
	switch n := g.IntN(8); {
	case depth > 0 && n == 0:
		return fmt.Sprintf(`{'type':'record','name':'R%d','fields':[{'name':'%s','type':%s}%s]}`, g.serial,
			pick(g, "a", "int", "string", "map", fmt.Sprint("R", g.serial)), g.schema(depth-1), pick(g, "", `,{'name':'z','type':'long'}`))
	case depth > 0 && n == 1:
		return pick(g, `{'type':'map','values':`, `{'type':'array','items':`) + g.schema(depth-1) + `}`
	case depth > 0 && n < 6:
		return "[" + g.schema(depth-1) + "," + g.schema(depth-1) + pick(g, "", ",'null'", ","+g.schema(0)) + "]"
	}
	return pick(g, `'boolean'`, `'int'`, `'long'`, `'float'`, `'double'`, `'bytes'`, `'string'`, stringMap, money, fixedMoney,
		connectDecimal, variableDecimal, fixedUUID, duration, `{'type':'enum','name':'E','symbols':['NaN']}`,
		logical("bytes", "big-decimal"), logical("string", "uuid"), logical("int", "date"), logical("int", "time-millis"),
		logical("long", "time-micros"), logical("long", "timestamp-millis"), logical("long", "timestamp-nanos"),
		logical("long", "local-timestamp-micros"))
}

func (g *generator) bytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = pick(g, 0, 0xff, 0x7f, 0xf8, byte(g.Uint32()))
	}
	return b
}

func (g *generator) integer() int64 {
	return pick(g, int64(g.Uint64())>>g.IntN(64), int64(g.Uint64())>>g.IntN(64), math.MinInt64, math.MaxInt64,
		-62167219200_000-g.Int64N(2), 253402300800_000-g.Int64N(2), 86400_000-g.Int64N(2))
}

// unscaled returns a number in the fewest bytes of two's complement, or no bytes.
func (g *generator) unscaled() []byte {
	b := g.bytes(pick(g, 0, 1, 2, 4, 5, 20, 600))
	for len(b) > 1 && b[0] == byte(int8(b[1])>>7) {
		b = b[1:]
	}
	return b
}

func (g *generator) text() string {
	return pick(g, "", "map", "int", "string", "$encoded", "NaN", "12.5", "é\"\n", "a\xff", "\xed\xa0\x80", "0001020A-0405-0607-0809-0a0b0c0d0e0f")
}

func (g *generator) value(dst []byte, n *avro.Node) []byte {
	switch n.Kind {
	case avro.Boolean:
		return append(dst, byte(g.IntN(2)))
	case avro.Int:
		return binary.AppendVarint(dst, int64(int32(g.integer())))
	case avro.Long:
		return binary.AppendVarint(dst, g.integer())
	case avro.Float:
		return append(dst, pick(g, g.bytes(4), []byte{0, 0, 0xc0, 0x7f}, []byte{0, 0, 0, 0x80})...)
	case avro.Double:
		return append(dst, pick(g, g.bytes(8), avro.AppendDouble(nil, math.Inf(-1)), avro.AppendDouble(nil, math.Ldexp(1, g.IntN(200)-100)))...)
	case avro.Bytes:
		if n.Property("logicalType") == "big-decimal" && g.IntN(4) > 0 {
			return avro.AppendBytes(dst, binary.AppendVarint(avro.AppendBytes(nil, g.unscaled()), g.integer()>>pick(g, 0, 32, 60)))
		}
		return avro.AppendBytes(dst, g.unscaled())
	case avro.String:
		return avro.AppendBytes(dst, g.text())
	case avro.Fixed:
		return append(dst, g.bytes(n.Size)...)
	case avro.Enum:
		return append(dst, 0)
	case avro.Union:
		i := g.IntN(len(n.Branches))
		return g.value(binary.AppendVarint(dst, int64(i)), n.Branches[i])
	case avro.Array, avro.Map:
		count := g.IntN(3)
		if count > 0 {
			dst = binary.AppendVarint(dst, int64(count))
		}
		for range count {
			if n.Kind == avro.Map {
				dst = avro.AppendBytes(dst, g.text())
			}
			dst = g.value(dst, n.Element)
		}
		return append(dst, 0)
	}
	for _, f := range n.Fields {
		dst = g.value(dst, f.Type)
	}
	return dst
}

func TestReadableFormRestoresTheSameBytes(t *testing.T) {
	var values, encoded int
	for seed := range uint64(4000) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 1))}
		s, err := avro.Parse(js(inField(g.schema(3))), noReferences, avro.Options{})
		if err != nil {
			continue // a union or a name is repeated
		}
		wantExample(t, s)
		for range 20 {
			payload := g.value(nil, s.Root())
			text, err := s.AppendReadable(nil, payload)
			if err != nil || !json.Valid(text) {
				t.Fatalf("%s: %x gives %s, %v", s.Text(), payload, text, err)
			}
			if back, err := s.AppendFromReadable(nil, text); err != nil || !bytes.Equal(back, payload) {
				t.Fatalf("%s: %x gives %s, and that gives %x, %v", s.Text(), payload, text, back, err)
			}
			values++
			if bytes.Contains(text, []byte(`{"$encoded":`)) {
				encoded++
			}
		}
	}
	if values < 30_000 || encoded == 0 || encoded > values/4 {
		t.Errorf("%d values, of which %d have a part in the binary encoding", values, encoded)
	}
}

func TestReadableDecimalsAgreeWithRationalArithmetic(t *testing.T) {
	s := mustParse(t, money)
	for unscaled := int64(-70000); unscaled < 70000; unscaled += 7 {
		// Four bytes are more than these numbers need, which must not change them.
		got, err := s.AppendReadable(nil, binary.BigEndian.AppendUint32(nil, uint32(unscaled)))
		if want := big.NewRat(unscaled, 100).FloatString(2); err != nil || string(got) != want {
			t.Fatalf("got %s, %v; want %s", got, err, want)
		}
	}
}

func wantExample(t *testing.T, s *avro.Schema) string {
	t.Helper()
	example := s.Example()
	if _, err := s.AppendFromReadable(nil, example); err != nil || len(example) > 1<<20 {
		t.Fatalf("%.2000s has the example %.2000s: %v", s.Text(), example, err)
	}
	return string(example)
}

// doubling returns a record whose smallest value has 2^levels fields.
func doubling(levels int) string {
	text := `{'type':'record','name':'L0','fields':[]}`
	for i := range levels {
		text = fmt.Sprintf(`{'type':'record','name':'L%d','fields':[{'name':'a','type':%s},{'name':'b','type':'L%d'}]}`, i+1, text, i)
	}
	return text
}

func TestExampleIsValidAndBounded(t *testing.T) {
	for _, c := range [][2]string{
		{money, `0.00`},
		{`['null',` + logical("long", "timestamp-millis") + `]`, `'2026-01-01T12:30:00.000Z'`},
		{`{'type':'map','values':['null',` + customer + `]}`, `{'key':{'name':''}}`},
		{inField(`['Outer','null']`), `{'f':null}`},
		{inField(`['Outer','int']`), `{'f':0}`},
		{inField(`{'type':'array','items':'Outer'}`), `{'f':[]}`},
		{inField(`['null',` + doubling(40) + `]`), `{'f':null}`},
		{`['null',{'type':'fixed','name':'F','size':2000000000}]`, `null`},
	} {
		if got := wantExample(t, mustParse(t, c[0])); got != js(c[1]) {
			t.Errorf("%.200s has the example %s, want %s", c[0], got, c[1])
		}
	}
	for _, text := range []string{inField(`'Outer'`), doubling(40), `[]`, `{'type':'enum','name':'E','symbols':[]}`} {
		if got := mustParse(t, text).Example(); got != nil {
			t.Errorf("%.200s has the example %.200s", text, got)
		}
	}
}

// Whatever converts in one direction converts back, and is stable from then on.
func FuzzReadable(f *testing.F) {
	for seed := range uint64(40) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 2))}
		if s, err := avro.Parse(js(inField(g.schema(2))), noReferences, avro.Options{}); err == nil {
			f.Add(s.Text(), g.value(nil, s.Root()))
			f.Add(s.Text(), s.Example())
		}
	}
	f.Fuzz(func(t *testing.T, schema string, data []byte) {
		s, err := avro.Parse(schema, noReferences, avro.Options{Lenient: true})
		if err != nil {
			return
		}
		if s.Example() != nil {
			wantExample(t, s)
		}
		if payload, err := s.AppendFromReadable(nil, data); err == nil {
			data = payload
		}
		text, err := s.AppendReadable(nil, data)
		if err != nil || len(text) > 10_000 || bytes.Count(text, []byte("{"))+bytes.Count(text, []byte("[")) > 150 {
			return // the limits of the two directions differ slightly
		}
		payload, err := s.AppendFromReadable(nil, text)
		if err != nil {
			t.Fatalf("%x gives %s: %v", data, text, err)
		}
		if again, err := s.AppendReadable(nil, payload); err != nil || !bytes.Equal(again, text) {
			t.Fatalf("%s comes back as %s, %v", text, again, err)
		}
	})
}

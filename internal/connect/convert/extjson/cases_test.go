package extjson

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"unicode"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
	"golang.org/x/text/unicode/rangetable"
)

// formats returns the formats in the order of testdata/Recorder.java.
func formats() []Format {
	return []Format{{Mode: Strict}, {Mode: Extended}, {Mode: Relaxed}, {Mode: Simplified}, {Mode: Strict, Compact: true}, {Mode: Relaxed, Compact: true}}
}

func raw(t bson.Type, data []byte) bson.RawValue { return bson.RawValue{Type: t, Value: data} }

func eightBytes(t bson.Type, n uint64) bson.RawValue {
	return raw(t, binary.LittleEndian.AppendUint64(nil, n))
}

func decimalValue(high, low uint64) bson.RawValue {
	return raw(bson.TypeDecimal128, binary.LittleEndian.AppendUint64(eightBytes(0, low).Value, high))
}

func stringValue(text string) bson.RawValue {
	return raw(bson.TypeString, bsoncore.AppendString(nil, text))
}

// documentOf names the values prefix0, prefix1 and so on. Without a prefix it is also an array.
func documentOf(prefix string, values ...bson.RawValue) []byte {
	var elements []byte
	for i, v := range values {
		elements = bsoncore.AppendHeader(elements, bsoncore.Type(v.Type), prefix+strconv.Itoa(i))
		elements = append(elements, v.Value...)
	}
	return bsoncore.BuildDocument(nil, elements)
}

// edgeValues returns values of every BSON type.
func edgeValues() []bson.RawValue {
	id := [12]byte{0, 1, 0xab, 11: 0xff}
	empty := documentOf("")
	all := []bson.RawValue{
		raw(bson.TypeNull, nil), raw(bson.TypeUndefined, nil), raw(bson.TypeMinKey, nil), raw(bson.TypeMaxKey, nil),
		raw(bson.TypeBoolean, []byte{0}), raw(bson.TypeBoolean, []byte{1}), raw(bson.TypeObjectID, id[:]),
		raw(bson.TypeEmbeddedDocument, empty), raw(bson.TypeArray, empty),
		raw(bson.TypeDBPointer, bsoncore.AppendDBPointer(nil, "db.c\n", id)),
		raw(bson.TypeCodeWithScope, bsoncore.AppendCodeWithScope(nil, "", empty)),
		raw(bson.TypeCodeWithScope, bsoncore.AppendCodeWithScope(nil, "f(\"x\")", documentOf("x", stringValue("a"), eightBytes(bson.TypeInt64, 1)))),
		raw(bson.TypeRegex, []byte("\x00\x00")), raw(bson.TypeRegex, []byte("^a/\\.é\x00xmi\x00")),
	}
	for _, text := range []string{"", "plain text of more than eight bytes", "12345678\"12345678\\12345678\x7f12345678\x1f", "\x00\b\t\n\v\f\r/'",
		"é\u0301\u00ad\u00a0\u2028ʰ日本語😀\ufffd\uffff", "a\xffb\xe2\x82c\xf0\x9f\x98", "\xc0\x80\xf4\x90\x80\x80", "\xed\xa0\x80"} {
		data := stringValue(text).Value
		all = append(all, raw(bson.TypeString, data), raw(bson.TypeSymbol, data), raw(bson.TypeJavaScript, data))
	}
	for _, n := range []int64{0, 1, -1, 10, 120, 1000, math.MaxInt32, math.MinInt32, 1 << 32, 1709200000123, 253402300799999, 253402300800000,
		-62167219200000, -62167219200001, -400000000000000, math.MaxInt64, math.MinInt64} {
		all = append(all, raw(bson.TypeInt32, bsoncore.AppendInt32(nil, int32(n))))
		for _, t := range []bson.Type{bson.TypeInt64, bson.TypeDateTime, bson.TypeTimestamp} {
			all = append(all, eightBytes(t, uint64(n)))
		}
	}
	for _, f := range []float64{0, math.Copysign(0, -1), 1, -1.5, 0.001, 0.0009, 9999999, 1e7, 2e23, 1e23, 2e-3, 0.1, 1e-323, math.MaxFloat64, math.SmallestNonzeroFloat64, math.Inf(1), math.Inf(-1), math.NaN()} {
		all = append(all, eightBytes(bson.TypeDouble, math.Float64bits(f)))
	}
	for i, subtype := range []byte{0, 1, 2, 2, 3, 4, 5, 9, 0x80, 0xff} {
		all = append(all, raw(bson.TypeBinary, bsoncore.AppendBinary(nil, subtype, []byte("\xfb\xff\xfe0123456")[:i])))
	}
	for _, exponent := range []int{decimalMinExponent, -40, -39, -34, -8, -7, -6, -2, -1, 0, 1, decimalMaxExponent} {
		high := uint64(exponent-decimalMinExponent) << 49
		all = append(all, decimalValue(high, 0), decimalValue(high|decimalSign, 0), decimalValue(high, 1), decimalValue(high|decimalSign, 150),
			decimalValue(high|0x1ed09bead87c0, 0x378d8e63ffffffff), decimalValue(high|0x5, 0x6bc75e2d63100000))
	}
	for _, high := range []uint64{decimalNaN, decimalNaN | decimalSign, 0x7e << 56, decimalInfinity, decimalInfinity | decimalSign, 0x6c10 << 48, 0x3041ffffffffffff} {
		all = append(all, decimalValue(high, 7))
	}
	return all
}

// assignedCharacters returns each character below U+10000 that Java's version of Unicode has.
func assignedCharacters() string {
	var text strings.Builder
	for r := range rune(0x10000) {
		if !unicode.Is(rangetable.Assigned(javaUnicodeVersion), r) {
			continue
		}
		if unicode.In(r, unicode.L, unicode.M, unicode.N, unicode.P, unicode.S, unicode.Z, unicode.Cc, unicode.Cf) || r == 0xe000 {
			text.WriteRune(r)
		}
	}
	return text.String()
}

type generator struct {
	*rand.Rand
	edges []bson.RawValue
}

func newGenerator(seed uint64) generator {
	return generator{Rand: rand.New(rand.NewPCG(seed, 1)), edges: edgeValues()}
}

func (g generator) values(depth int) (all []bson.RawValue) {
	for range g.IntN(6) {
		all = append(all, g.value(depth))
	}
	return all
}

func (g generator) document(depth int) []byte {
	return documentOf([]string{"a", "field ", "é\"", "$", "x.\n"}[g.IntN(5)], g.values(depth+1)...)
}

func (g generator) value(depth int) bson.RawValue {
	switch n := g.IntN(12); {
	case n == 0 && depth < 4:
		return raw(bson.TypeEmbeddedDocument, g.document(depth))
	case n == 1 && depth < 4:
		return raw(bson.TypeArray, documentOf("", g.values(depth+1)...))
	case n == 2:
		return eightBytes(bson.TypeDouble, g.Uint64())
	case n == 3:
		return eightBytes(bson.TypeDouble, math.Float64bits(float64(g.Int64N(1e10)-5e9)/math.Pow10(g.IntN(14))))
	case n == 4:
		return eightBytes(bson.TypeDateTime, uint64(int64(g.Uint64())>>g.IntN(40)))
	case n == 5:
		return decimalValue(g.Uint64(), g.Uint64())
	case n == 6:
		return decimalValue(uint64(-decimalMinExponent-g.IntN(45))<<49|g.Uint64()>>(16+g.IntN(90)), g.Uint64()>>g.IntN(64))
	case n == 7:
		text := []byte("abcdefghijklmnopqrstuvwxyz")[:1+g.IntN(26)]
		text[g.IntN(len(text))] = byte(g.Uint32())
		return stringValue(string(text))
	}
	return g.edges[g.IntN(len(g.edges))]
}

// lenientValues returns texts of values that a writer does not produce. Java rejects some.
func lenientValues() []string {
	return strings.Split(`'single "quoted"' | "\u00e9\/\'\ud83d\ude00" | "\x" | "\u12" | "open | 007 | -0 | -0.0 | 1e3 | 1E+3 | 1e999 | 1. | .5 | +1 | - 1 | - | 1x | 1.5.2 | 2147483648 | 9223372036854775808
-Infinity | -Inf | Infinity | NaN | undefined | nul | True | [1 2,3,] | [,] | [1,,2] | {a 1} | {a: 1 b: 2,} | {,} | {é_$1: 1} | {1a: 1} | {a.b: 1} | {"": 1} | {"a\u0000": 1} | {a: 1, b: 2, a: {c: 3}} | {a: }
/a\/b/mi | // | /a/g | /a | RegExp("a") | new RegExp("a", "xi") | RegExp(a) | MinKey | MaxKey() | new MinKey() | new Other() | new 1
ObjectId("65E0a1b2c3d4e5f601234567") | new ObjectId('65e0a1b2c3d4e5f601234567') | ObjectId("65") | ObjectId() | DBPointer("d.c", "65e0a1b2c3d4e5f601234567")
NumberInt(1) | NumberInt("-1") | NumberInt("+1") | NumberInt(2147483648) | NumberInt(1.0) | NumberLong(1) | new NumberLong("9223372036854775807") | NumberLong("1 ")
NumberDecimal(1) | NumberDecimal(-0) | NumberDecimal(1.5) | NumberDecimal(100.0) | NumberDecimal(0.0) | NumberDecimal(1e20) | NumberDecimal(0.1) | NumberDecimal("-inf") | NumberDecimal("+NaN") | NumberDecimal("-nan")
NumberDecimal(".5") | NumberDecimal("5.") | NumberDecimal(".") | NumberDecimal("") | NumberDecimal("+1e+2") | NumberDecimal("1e") | NumberDecimal("1E6144") | NumberDecimal("1E6145") | NumberDecimal("0E9999") | NumberDecimal("-0E-9999")
NumberDecimal("10E-6177") | NumberDecimal("1E-6177") | NumberDecimal("12345678901234567890123456789012340") | NumberDecimal("12345678901234567890123456789012345") | NumberDecimal("00.00100") | NumberDecimal("--1")
BinData(0, "AQID") | BinData(2, AQID) | new BinData(128, "AQ") | BinData(0, "AQ=") | BinData(0, "A") | BinData(0, "AR==") | BinData(0, "AQ\nID") | HexData(5, "abc") | HexData(0, "xy")
UUID("00010203-0405-0607-0809-0a0b0c0d0e0f") | UUID("000102030405060708090A0B0C0D0E0F") | Timestamp(1, 2) | Timestamp(-1, -1) | Timestamp(1)
ISODate("2024-02-29") | ISODate("2023-02-29") | ISODate("2024-02-29T01:02Z") | ISODate("2024-02-29t01:02:03z") | ISODate("2024-02-29T01:02:03.Z") | ISODate("1969-12-31T23:59:59.999999999+05:30")
ISODate("2024-02-29T01:02:03.1234567890Z") | ISODate("2024-02-29T01:02:03-08") | ISODate("2024-02-29T01:02:03+0800") | ISODate("2024-02-29T01:02:03+01:02:03") | ISODate("2024-02-29T01:02:03+18:01")
ISODate("2024-02-29T01:02:03") | ISODate("2024-02-29T24:00:00Z") | ISODate("2024-02-29T23:59:60Z") | ISODate("2024-02-29 01:02:03Z") | ISODate("+12024-01-01T00:00:00Z") | ISODate("12024-01-01T00:00:00Z")
ISODate("+2024-01-01T00:00:00Z") | ISODate("-0001-01-01T00:00:00Z") | ISODate("+999999999-01-01T00:00:00Z") | ISODate("2024-00-01") | ISODate("2024-2-9") | ISODate(1)
new Date(-5) | new Date(2024, 1, 29) | new Date(2024, 13, 32, 1, 2, 3, 1004) | new Date(2024, 1) | new Date("Thu Feb 29 2024 01:02:03 UTC") | new Date("Thu Feb 29 2024 01:02:03 +0100") | new Date("2024-02-29")
{$oid: "65e0a1b2c3d4e5f601234567"} | {"\u0024oid": "65e0a1b2c3d4e5f601234567"} | {"$oid": "65e0a1b2c3d4e5f601234567", "a": 1} | {"a": 1, "$oid": "x"} | {"$oid": 1} | {$set: {a: 1}} | {"$ref": "c", "$id": 1}
{$numberInt: 1} | {$numberInt: "2147483648"} | {$numberLong: "+5"} | {$numberLong: "1.0"} | {$numberDouble: " 1.5d "} | {$numberDouble: "0x1p3"} | {$numberDouble: "inf"} | {$numberDouble: "1_0"} | {$numberDouble: ".5"} | {$numberDouble: ""}
{$date: 1} | {$date: 1.0} | {$date: "2024-02-29"} | {$date: {$numberLong: "-1"}} | {$date: {$numberInt: "1"}} | {$date: null}
{$regex: "a"} | {$regex: /a/i} | {$regex: /a/, $options: "i"} | {$options: "mi", $regex: "a"} | {$regex: "a", $options: "i", x: 1} | {$regex: "\u0000", $options: ""} | {$regularExpression: {options: "", pattern: "a"}} | {$regularExpression: {pattern: "a"}}
{$type: "string"} | {$type: 2} | {$type: ["int", "long"]} | {$type: "80", $binary: "AQ=="} | {$binary: "AQ==", $type: 5} | {$binary: "AQ=="} | {$binary: 1} | {$binary: "AQ==", $type: "zz"} | {$binary: "!", $type: "00"}
{$binary: {subType: "4", base64: ""}} | {$binary: {base64: ""}} | {$uuid: "00010203-0405-0607-0809-0a0b0c0d0e0f"} | {$uuid: "000102030405060708090a0b0c0d0e0f"}
{$timestamp: {i: 1, t: 4294967295}} | {$timestamp: {t: 1}} | {$minKey: 0} | {$maxKey: true} | {$undefined: "true"} | {$undefined: false} | {$code: "f", x: 1} | {$scope: {}, $code: "f"} | {$symbol: 1}
{$dbPointer: {"$ref": "d.c", "$id": {"$oid": "65e0a1b2c3d4e5f601234567"}}}`, "\n")
}

// lenientTexts returns documents with the lenient values, and others that test the top level.
func lenientTexts() []string {
	all := []string{"", " ", "[]", "1", "{", "{}", "\t\r\n\u2003\x1c{\n}\n", "\u00a0{}", "\ufeff{}", `{"$oid": "65e0a1b2c3d4e5f601234567"}`, "{a: \"raw\nline\"}"}
	for _, line := range lenientValues() {
		for value := range strings.SplitSeq(line, " | ") {
			all = append(all, "{v: "+value+"}")
		}
	}
	var many []string
	for i := range 400 {
		many = append(many, "n"+strconv.Itoa(i%350)+": "+strconv.Itoa(i))
	}
	return append(all, "{"+strings.Join(many, ",")+"}")
}

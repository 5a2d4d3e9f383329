package extjson

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"go.mongodb.org/mongo-driver/v2/bson"
)

func TestTextSurvivesParsingAndWriting(t *testing.T) {
	for format, text := range map[Format]string{
		{Mode: Strict, Compact: true}: `{"_id": {"$oid": "0102030405060708090a0b0c"},"a": [1,{"$numberLong": "2"},2.5,NaN],"d": {"$date": -1},"b": {"$binary": "AQ==","$type": "80"},"r": {"$regex": "a","$options": "im"}}`,
		{Mode: Relaxed}:               `{"s": "é\n\ud83d\ude00", "d": {"$date": "2024-05-17T08:30:00.12Z"}, "n": {"$numberDecimal": "-1.50"}, "q": {"$type": "string"}}`,
		{Mode: Extended}:              `{"i": {"$numberInt": "1"}, "t": {"$timestamp": {"t": 4294967295, "i": 1}}, "c": {"$code": "x", "$scope": {"x": null}}}`,
	} {
		doc, err := ParseDocument(nil, text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		got, err := format.AppendDocument(nil, doc)
		if err != nil || string(got) != text {
			t.Errorf("got %s (%v)\nwant %s", got, err, text)
		}
	}
}

func TestWritingAllocatesNothing(t *testing.T) {
	doc, err := ParseDocument(nil, `{s: "é\n😀", d: ISODate("2024-02-29"), n: [1, 2.5, 1e300, NumberLong(3), NumberDecimal("1.5")], b: BinData(0, "AQ=="), r: /a/im, t: Timestamp(1, 2)}`)
	check(t, err)
	buffer := make([]byte, 0, 1024)
	for _, format := range formats() {
		if n := testing.AllocsPerRun(10, func() { _, err = format.AppendDocument(buffer, doc) }); n > 0 || err != nil {
			t.Errorf("%+v: %v allocations, error %v", format, n, err)
		}
	}
}

func TestDamagedBSONIsAnError(t *testing.T) {
	for _, v := range edgeValues() {
		for n := range len(v.Value) {
			cut := documentOf("v", raw(v.Type, v.Value[:n]))
			if got, err := (Format{}).AppendDocument([]byte("kept"), cut); err == nil || string(got) != "kept" {
				t.Errorf("%v cut to %d bytes: got %s, error %v", v.Type, n, got, err)
			}
		}
	}
	for name, v := range map[string]bson.RawValue{
		"unknown type":       raw(0x14, nil),
		"boolean":            raw(bson.TypeBoolean, []byte{2}),
		"negative length":    raw(bson.TypeString, []byte{0xff, 0xff, 0xff, 0xff, 0}),
		"no terminator":      raw(bson.TypeString, []byte{1, 0, 0, 0, 'a'}),
		"inner length":       raw(bson.TypeBinary, []byte{4, 0, 0, 0, 2, 1, 0, 0, 0}),
		"code without scope": raw(bson.TypeCodeWithScope, []byte{9, 0, 0, 0, 1, 0, 0, 0, 0}),
		"endless name":       raw(bson.TypeEmbeddedDocument, []byte{7, 0, 0, 0, 10, 'a', 0}),
		"bytes after it":     raw(bson.TypeInt32, []byte{1, 0, 0, 0, 0}),
	} {
		if got, err := (Format{}).AppendValue(nil, v.Type, v.Value); err == nil {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestWriterLimitsDepth(t *testing.T) {
	doc := documentOf("")
	for depth := 2; depth <= MaxDepth+1; depth++ {
		doc = documentOf("", raw(bson.TypeArray, doc))
		if depth < MaxDepth {
			continue
		}
		if _, err := (Format{}).AppendDocument(nil, doc); (err != nil) != (depth > MaxDepth) {
			t.Errorf("depth %d: error %v", depth, err)
		}
	}
}

func FuzzAppendDocument(f *testing.F) {
	g := newGenerator(2)
	for range 20 {
		f.Add(g.document(0))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		for _, format := range formats() {
			text, err := format.AppendDocument(nil, doc)
			if err == nil && (!utf8.Valid(text) || (format.Mode != Strict && !json.Valid(text))) {
				t.Errorf("%+v wrote invalid JSON: %s", format, text)
			}
		}
	})
}

func TestCharactersOfLaterUnicodeVersionsStayEscaped(t *testing.T) {
	// Unicode 14 added the som sign, and Unicode 17 the Saudi riyal sign.
	if got, want := string(AppendString(nil, []byte("\u20c0\u20c1"))), "\"\u20c0\\u20c1\""; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

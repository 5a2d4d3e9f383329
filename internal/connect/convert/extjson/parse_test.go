package extjson

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
)

func TestParserKeepsWhatJavaAlters(t *testing.T) {
	for text, want := range map[string]string{
		`HexData(200, "01")`:                    `{"$binary": "AQ==", "$type": "C8"}`,
		`"\ud83d-\ude00"`:                       "\"\ufffd-\ufffd\"",
		`{} {}`:                                 "error",
		`BinData(256, "")`:                      "error",
		`{$timestamp: {t: 4294967296, i: 0}}`:   "error",
		`{$binary: {base64: "", subType: 256}}`: "error",
	} {
		got := []byte("error")
		if v, err := ParseValue(nil, text); err == nil {
			got, err = Format{}.AppendValue(nil, v.Type, v.Value)
			check(t, err)
		}
		if string(got) != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestParserAppendsAndReturnsTheRest(t *testing.T) {
	want := append([]byte("kept"), documentOf("", stringValue("a"))...)
	if got, err := ParseArray([]byte("kept"), ` ["a"] `); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %q, error %v", got, err)
	}
	if v, rest, err := ParsePrefix([]byte("kept"), `["a"] ;`); err != nil || rest != ";" || !bytes.Equal(v.Value, want) {
		t.Errorf("got %q and %q, error %v", v.Value, rest, err)
	}
	if got, err := ParseArray([]byte("kept"), `{}`); err == nil || string(got) != "kept" {
		t.Errorf("got %q, error %v", got, err)
	}
}

func TestDateWithoutArgumentIsThePresent(t *testing.T) {
	before := time.Now().UnixMilli()
	v, err := ParseValue(nil, "new Date()")
	check(t, err)
	if ms := v.DateTime(); ms < before || ms > time.Now().UnixMilli() {
		t.Errorf("got %d, %d before", ms, before)
	}
}

func TestParserLimitsDepth(t *testing.T) {
	for start, end := range map[string]string{"[": "]", "{a: ": "}", `{$code: "", $scope: {a: `: "}}"} {
		for _, depth := range []int{MaxDepth, MaxDepth + 1} {
			_, err := ParseValue(nil, strings.Repeat(start, depth)+"1"+strings.Repeat(end, depth))
			if (err != nil) != (depth > MaxDepth) {
				t.Errorf("%d times %s: error %v", depth, start, err)
			}
		}
	}
}

func TestErrorsDoNotQuoteTheText(t *testing.T) {
	for _, text := range []string{`secret`, `secret()`, `{secret}`, `"secret`, `1 secret`, `{$oid: "secret"}`, `{$numberLong: "secret"}`, `{$numberDouble: "secret"}`,
		`{$numberDecimal: "secret"}`, `{$date: "secret"}`, `{$timestamp: {secret: 1}}`, `UUID("secret")`, `new Date("secret")`} {
		if _, err := ParseValue(nil, text); err == nil || strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "at byte") {
			t.Errorf("%s: error %v", text, err)
		}
	}
}

func FuzzParseDocument(f *testing.F) {
	for _, line := range lenientValues() {
		for value := range strings.SplitSeq(line, " | ") {
			f.Add("{v: " + value + "}")
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		doc, err := ParseDocument(nil, text)
		if err != nil {
			return
		}
		check(t, bson.Raw(doc).Validate())
		_, err = Format{Mode: Extended}.AppendDocument(nil, doc)
		check(t, err)
	})
}

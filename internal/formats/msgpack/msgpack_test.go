package msgpack

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"

	"barnabas/internal/formats/schemas/limits"
)

// Python's msgpack writes these bytes for the JSON.
var bothWays = map[string]string{
	"c0": "null", "c3": "true", "7f": "127", "cc80": "128", "ff": "-1", "d1ff7f": "-129",
	"cfffffffffffffffff": "18446744073709551615", "d38000000000000000": "-9223372036854775808",
	"cb3ff0000000000000": "1.0", "cb4063f8f5c28f5c29": "159.78", "a3c3bc22": `"ü\""`, "90": "[]", "80": "{}",
	"82a16292c2c0a16181a0a0": `{"b":[false,null],"a":{"":""}}`,
}

var onlyRead = map[string]string{
	"ca3fc00000": "1.5", "cb7ff8000000000000": `"NaN"`, "c40200ff": `"AP8="`, "dc000101": "[1]", "df00000001d90161d005": `{"a":5}`,
	"d6ff00000001": `"1970-01-01T00:00:01Z"`, "c70cff00000005ffffffffffffffff": `"1969-12-31T23:59:59.000000005Z"`,
	"d40541": `{"type":5,"data":"QQ=="}`, "c70003": `{"type":3,"data":""}`, "c9000000010442": `{"type":4,"data":"Qg=="}`,
	"8301c0c0c09201a161c0": `{"1":null,"null":null,"[1,\"a\"]":null}`,
}

func unhex(t testing.TB, text string) []byte {
	t.Helper()
	data, err := hex.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestEveryTypeIsReadAndEveryTruncationIsRefused(t *testing.T) {
	for _, cases := range []map[string]string{bothWays, onlyRead} {
		for given, want := range cases {
			data := unhex(t, given)
			if got, err := AppendJSON([]byte("x"), data); err != nil || string(got) != "x"+want {
				t.Errorf("%s: got %s, %v", given, got, err)
			}
			for n := range data {
				if got, err := AppendJSON([]byte("x"), data[:n]); err == nil || string(got) != "x" {
					t.Errorf("%d bytes of %s: got %s, %v", n, given, got, err)
				}
			}
		}
	}
}

func TestJSONIsWrittenInTheShortestForm(t *testing.T) {
	for want, text := range bothWays {
		if got, err := AppendFromJSON(nil, []byte(text)); err != nil || hex.EncodeToString(got) != want {
			t.Errorf("%s: got %x, %v", text, got, err)
		}
	}
	for _, text := range []string{"18446744073709551616", `{"a":[1e999]}`, "{", ""} {
		if got, err := AppendFromJSON(nil, []byte(text)); err == nil {
			t.Errorf("%s: got %x", text, got)
		}
	}
}

func TestSizesAndDepthAreBounded(t *testing.T) {
	for want, inputs := range map[string][]string{
		"truncated":      {"ddffffffff", "dfffffffff", "dbffffffff61", "c6ffffffff61", "c9ffffffff0161", "c1"},
		"levels deep":    {strings.Repeat("91", 100_000)},
		"values":         {"ddffffffff" + strings.Repeat("00", limits.Values+1)},
		"contains a map": {"8181c0c0c0"},
		"bytes follow":   {"0102"},
	} {
		for _, given := range inputs {
			if _, err := AppendJSON(nil, unhex(t, given)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.20s: got %v, want %q", given, err, want)
			}
		}
	}
}

func FuzzDecodedDataIsJSONOfProportionalSize(f *testing.F) {
	for _, cases := range []map[string]string{bothWays, onlyRead} {
		for given := range cases {
			f.Add(unhex(f, given))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := AppendJSON(nil, data)
		if err != nil {
			return
		}
		if !json.Valid(text) || len(text) > 16*len(data) {
			t.Fatalf("got %s", text)
		}
		encoded, err := AppendFromJSON(nil, text)
		if err != nil {
			return // at the limit of depth, an extension adds a level
		}
		again, err := AppendJSON(nil, encoded)
		if err != nil {
			t.Fatal(err)
		}
		if second, err := AppendFromJSON(nil, again); err != nil || !bytes.Equal(second, encoded) {
			t.Fatalf("%x became %x, %v", encoded, second, err)
		}
	})
}

package recordline

import (
	"strings"
	"testing"

	"barnabas/client"
)

func TestANumberThatAToolMayRespellHasItsStoredBytes(t *testing.T) {
	for number, want := range map[string]bool{
		"10":                  false,
		"999999999999999":     false,
		"9007199254740991":    false,
		"9007199254740992":    true,
		"1000000000000000000": true, // jq 1.6 prints 1e+18
		"1e2":                 true,
		"1E2":                 true,
		"1.50":                true,
	} {
		if line := lineOf(t, "auto", &client.Record{Value: []byte("[" + number + "]")}); strings.Contains(line, "valueRaw") != want {
			t.Errorf("the line is %s", line)
		}
	}
}

func TestALineHasStoredBytesOnlyIfItDoesNotDetermineThem(t *testing.T) {
	for _, c := range []struct {
		format, data string
		want         bool
	}{
		{format: "text", data: "a\x7f/\u2028"},
		{format: "text", data: "\xff", want: true},
		{format: "hex", data: "\xff"},
		{format: "hex", data: `{"a":1}`},
		{format: "integer", data: "\x00\x00\x00\x00\x00\x00\x00\x07"},
		{format: "integer", data: "\x00\x00\x00\x07", want: true},
		{format: "msgpack", data: "\x81\xa1a\x01"},
		{format: "msgpack", data: "\x81\xa1a\xcd\x00\x01", want: true},
	} {
		if line := lineOf(t, c.format, &client.Record{Value: []byte(c.data)}); strings.Contains(line, "valueRaw") != c.want || !strings.Contains(line, c.format) {
			t.Errorf("the line is %s", line)
		}
	}
	if line := lineOf(t, "integer", &client.Record{Key: []byte("\x00\x00\x00\x00\x00\x00\x00\x07")}); strings.Contains(line, "keyRaw") {
		t.Errorf("the line is %s", line)
	}
}

func TestTextForPeopleKeepsItsTabsAndJSONItsSpaces(t *testing.T) {
	for data, want := range map[string]string{
		"a\tü\n":          "a\tü\\n",
		"{\"a\":\t\"ü\"}": `{"a":"ü"}`,
		`{"a": "ü"}`:      `{"a": "ü"}`,
	} {
		if got := AppendText(nil, newDecoder(t, "auto").Value(t.Context(), &client.Record{Value: []byte(data)})); string(got) != want {
			t.Errorf("%q is shown as %q", data, got)
		}
	}
}

package connectorconfig

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

var files = []struct{ text, want string }{
	{`{"name":" a ","config":{"n":1.50,"b":true,"s":"x\n"},"initial_state":"paused","tasks":[]}`, `{"a" map["b":"true" "n":"1.50" "name":"a" "s":"x\n"] "PAUSED"}`},
	{"\xef\xbb\xbf\r\n" + `{ "name" : "a", "config" : "text", "big" : 9007199254740993 }`, `{"a" map["big":"9007199254740993" "config":"text" "name":"a"] ""}`},
	{"# comment\r\nname = a \r\nfile=C:\\\\caf\xe9\r\n", `{"a" map["file":"C:\\café" "name":"a"] ""}`},
	{"\xff\xfe{\x00\"\x00n\x00a\x00m\x00e\x00\"\x00:\x007\x00}\x00", `{"7" map["name":"7"] ""}`},
	{"{\n\"name\":\"caf\xe9\"}", "line 2: byte 0xE9 is not valid UTF-8; save the file as UTF-8"},
	{"// exported\n{\n\"name\":\"a\"}", "line 2: JSON begins here; remove the text before it, such as a comment"},
	{"", "the connector has no name"},
	{`{"config":{"name":"a"}}`, "the connector has no name"},
	{`{"name":"a","config":{"name":"b"}}`, `the configuration has the name "b", but the connector is "a"`},
	{`{"name":"a\u001b","config":{}}`, "control character"},
	{`name=..`, "cannot be part of a URL"},
	{`{"name":"a","config":{"topics":["t"]}}`, `the value of "topics" must be a string`},
	{`{"name":"a","config":{"x":null}}`, `the value of "x" is null`},
	{`{"name":"a","config":{},"initial_state":"FAILED"}`, "must be RUNNING, PAUSED or STOPPED"},
	{"{\n\"name\":\"a\",\n}", "line 3: invalid character"},
	{`[{"name":"a"}]`, "must be one object"},
}

func TestParse(t *testing.T) {
	for _, file := range files {
		c, err := Parse([]byte(file.text))
		got := fmt.Sprintf("%q", c)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, file.want) {
			t.Errorf("%q gives %s, want %s", file.text, got, file.want)
		}
	}
}

// FuzzParse checks that an accepted file reaches a worker unchanged as the body of a request.
func FuzzParse(f *testing.F) {
	for _, file := range files {
		f.Add([]byte(file.text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := Parse(data)
		if err != nil {
			return
		}
		body, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := Parse(body); err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%q became %q (%v)", c, again, err)
		}
	})
}

package properties

import (
	"reflect"
	"strings"
	"testing"
)

func TestParseReadsFilesAsEditorsSaveThem(t *testing.T) {
	want := []Property{{Key: "a", Value: "é\t", Line: 1}, {Key: "b", Value: "2", Line: 3}}
	for name, data := range map[string]string{
		"UTF-8":                               "a=é\\t\n\nb=2",
		"UTF-8, mark, CRLF":                   "\uFEFFa=é\\t\r\n\r\nb=2\r\n",
		"ISO-8859-1":                          "a=\xe9\\t\n\nb=2",
		"UTF-16LE, mark":                      "\xff\xfea\x00=\x00\xe9\x00\\\x00t\x00\n\x00\n\x00b\x00=\x002\x00",
		"an old comment":                      "a=é\\t\n# caf\xe9\x00\nb=2",
		"concatenated, with zeros at the end": "a=é\\t\n\n\uFEFFb=2\n\x00\x00",
		"UTF-16BE, mark":                      "\xfe\xff\x00a\x00=\x00\xe9\x00\\\x00t\x00\n\x00\n\x00b\x00=\x002",
	} {
		if got, err := Parse([]byte(data)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestUTF16WithoutAMarkIsRefused(t *testing.T) {
	if _, err := Parse([]byte("a=1\nb\x00=\x002\x00")); err == nil || !strings.HasPrefix(err.Error(), "line 2: the line contains a NUL byte") {
		t.Errorf("got %v", err)
	}
}

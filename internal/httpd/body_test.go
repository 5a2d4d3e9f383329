package httpd

import (
	"strings"
	"testing"
)

func TestLimitsOfJSONAreExact(t *testing.T) {
	list := func(item string, count int) string { return strings.Repeat(item+",", count-1) + item }
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	for name, c := range map[string]struct{ fits, exceeds string }{
		"depth":          {nested(maxDepth), nested(maxDepth + 1)},
		"numbers":        {"[" + list("1", maxValues) + "]", "[" + list("1", maxValues+1) + "]"},
		"objects":        {"[" + list(`{"a":[]}`, maxValues) + "]", "[" + list(`{"a":[]}`, maxValues+1) + "]"},
		"repeated names": {"{" + list(`"a":{}`, maxValues) + "}", "{" + list(`"a":{}`, maxValues+1) + "}"},
		"not UTF-8":      {"[" + list("\"\xff,\"", maxValues) + "]", "[" + list("\"\xff,\"", maxValues+1) + "]"},
	} {
		if _, err := countValues([]byte(c.fits)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := countValues([]byte(c.exceeds)); err == nil {
			t.Errorf("%s: the limit does not apply", name)
		}
	}
}

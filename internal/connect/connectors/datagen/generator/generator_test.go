package generator

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"barnabas/internal/formats/schemas/avro"
)

func compile(t *testing.T, text string) (*Generator, error) {
	t.Helper()
	schema, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return New(schema, Options{})
}

// sample calls check with 300 values of a schema.
func sample(t *testing.T, text string, check func(in *avro.Reader)) {
	t.Helper()
	g, err := compile(t, text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	var r Random
	for range 300 {
		in := avro.Reader{Data: g.Append(nil, &r)}
		check(&in)
		if in.Err != nil || len(in.Data) > 0 {
			t.Fatalf("%s: %v, and %d bytes are left", text, in.Err, len(in.Data))
		}
	}
}

func annotated(kind, annotations string) string {
	return `{"type":"` + kind + `","arg.properties":{` + annotations + `}}`
}

func TestStringsMatchTheirRegex(t *testing.T) {
	for _, c := range []struct {
		regex, more, want string
		// distinct is the least number of different strings.
		distinct int
	}{
		{regex: `User_[1-9]{0,1}`, want: `User_[1-9]?`, distinct: 10},
		{regex: `^\w+@(a|bb)\.com$`, want: `\w{1,9}@(a|bb)\.com`, distinct: 250},
		{regex: `[^,].\S[α-γ]`, want: `[ -+\--~][ -~][!-~][αβγ]`, distinct: 250},
		{regex: `[a-z]*`, more: `,"length":200`, want: `[a-z]{200}`, distinct: 300},
		{regex: `x+y*(z|ww)`, more: `,"length":{"min":4,"max":6},"prefix":"<"`, want: `<[xyzw]{4,5}`, distinct: 10},
		{regex: `([a-c]+ )*`, more: `,"length":{"min":20}`, want: `[a-c ]{19,36}`, distinct: 250},
		{regex: `\d{3}`, more: `,"length":9`, want: `\d{3}`, distinct: 200},
		{regex: `<8-12>/<08-12>[<1-2>]`, want: `(8|9|1[0-2])/(08|09|1[0-2])[<12>]`, distinct: 70},
	} {
		want := regexp.MustCompile("^(" + c.want + ")$")
		seen := map[string]bool{}
		sample(t, annotated("string", fmt.Sprintf(`"regex":%q%s`, c.regex, c.more)), func(in *avro.Reader) {
			text := string(in.Bytes())
			seen[text] = true
			if !want.MatchString(text) || !utf8.ValidString(text) {
				t.Fatalf("%s gave %q", c.regex, text)
			}
		})
		if len(seen) < c.distinct {
			t.Errorf("%s gave %d different strings", c.regex, len(seen))
		}
	}
}

// Java's arithmetic overflows in these cases, or its fixed is too short.
func TestWideRangesAndShortDecimals(t *testing.T) {
	sample(t, annotated("int", `"range":{"max":10}`), func(in *avro.Reader) {
		if n := in.Long(); n >= 10 || n < math.MinInt32 {
			t.Fatalf("the int is %d", n)
		}
	})
	sample(t, annotated("long", `"range":{"min":-5}`), func(in *avro.Reader) {
		if n := in.Long(); n < -5 {
			t.Fatalf("the long is %d", n)
		}
	})
	sample(t, annotated("double", `"range":{}`), func(in *avro.Reader) {
		if f := in.Double(); math.IsInf(f, 0) || math.IsNaN(f) {
			t.Fatalf("the double is %v", f)
		}
	})
	sample(t, `{"type":"fixed","name":"d","size":8,"logicalType":"decimal","precision":3}`, func(in *avro.Reader) {
		if n := int64(new(big.Int).SetBytes(in.Fixed(8)).Uint64()); n < -999 || n > 999 {
			t.Fatalf("the decimal is %d", n)
		}
	})
}

func TestMistakesAndLimits(t *testing.T) {
	for _, c := range []struct{ schema, want string }{
		{schema: `{"type":"int","arg.properties":3}`, want: "must be an object"},
		{schema: annotated("int", `"range":{"min":3,"max":3}`), want: "greater than range.min"},
		{schema: annotated("int", `"range":{"max":3000000000}`), want: "of 32 bits"},
		{schema: annotated("float", `"range":{"max":1e39}`), want: "of 32 bits"},
		{schema: annotated("int", `"options":[]`), want: "not be empty"},
		{schema: annotated("int", `"options":[1,1.5]`), want: "option 2"},
		{schema: annotated("int", `"options":[1],"range":{}`), want: "exclude each other"},
		{schema: annotated("int", `"iteration":{}`), want: "needs start"},
		{schema: annotated("int", `"iteration":{"start":1,"step":0}`), want: "iteration.step"},
		{schema: annotated("double", `"iteration":{"start":1,"restart":0,"step":1}`), want: "iteration.step"},
		{schema: annotated("boolean", `"iteration":{"start":true,"step":1}`), want: "only start"},
		{schema: annotated("bytes", `"iteration":{"start":1}`), want: "needs a number"},
		{schema: annotated("string", `"length":-1`), want: "from 0 to"},
		{schema: annotated("string", `"length":1048577`), want: "from 0 to 1048576"},
		{schema: annotated("string", `"length":{"min":2,"max":2}`), want: "greater than length.min"},
		{schema: annotated("string", `"regex":"a{1001}"`), want: "invalid repeat count"},
		{schema: annotated("string", `"regex":"((a*)*)*","length":1000`), want: "larger than 16 MiB"},
		{schema: `{"type":"array","items":"null","arg.properties":{"length":1048576}}`, want: "larger than 16 MiB"},
		{schema: `{"type":"fixed","name":"f","size":20000000}`, want: "larger than 16 MiB"},
		{schema: `{"type":"bytes","logicalType":"decimal","precision":1001}`, want: "precision from 1 to 1000"},
		{schema: `{"type":"fixed","name":"f","size":1,"logicalType":"decimal","precision":3}`, want: "exceeds the size"},
		{schema: `{"type":"record","name":"r","fields":[{"name":"f","type":["null","r"]}]}`, want: "contain itself"},
	} {
		if _, err := compile(t, c.schema); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.schema, err, c.want)
		}
	}
}

func TestWarnsAboutAnnotationsWithoutEffect(t *testing.T) {
	g, err := compile(t, `{"type":"record","name":"r","fields":[
		{"name":"a","type":"int","arg.properties":{"options":[1]}},
		{"name":"b","type":`+annotated("string", `"options":["x"],"prefix":"y"`)+`}]}`)
	if err != nil {
		t.Fatal(err)
	}
	const want = "field a: arg.properties has no effect on a field; move it into the field's type\nfield b: prefix has no effect here"
	if got := strings.Join(g.Warnings, "\n"); got != want {
		t.Errorf("the warnings are:\n%s", got)
	}
}

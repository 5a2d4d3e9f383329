package jsonschema

import (
	"math"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
)

// exampleNumbers returns numbers at, near and between the bounds of t.
func exampleNumbers(t term) [][]byte {
	step := 1.0
	for _, n := range t.nodes {
		if n.multipleOf != nil {
			step = approximate(*n.multipleOf)
		}
	}
	texts := [][]byte{[]byte("0")}
	add := func(x float64) {
		if !math.IsInf(x, 0) && !math.IsNaN(x) {
			// Fifteen digits drop the rounding error of a product such as 3 * 0.1.
			texts = append(texts, []byte(jsontree.ParseDecimal(strconv.FormatFloat(x, 'g', 15, 64)).String()))
		}
	}
	bounds := t.bounds(typeFraction)
	for i, b := range bounds[:min(len(bounds), exampleTerms)] {
		x := approximate(b.value)
		texts = append(texts, []byte(b.value.String()))
		add((math.Floor(x/step) + 1) * step)
		add((math.Ceil(x/step) - 1) * step)
		if i > 0 {
			add((x + approximate(bounds[i-1].value)) / 2)
		}
	}
	add(step)
	return texts
}

func approximate(d jsontree.Decimal) float64 {
	x, _ := strconv.ParseFloat(d.String(), 64) // out of range, it is an infinity
	return x
}

// exampleStrings returns strings for the formats, patterns and lengths of t.
func exampleStrings(t term) [][]byte {
	var texts [][]byte
	length := t.span(func(n *node) span { return n.length })
	add := func(s string) {
		if missing := length.min - utf8.RuneCountInString(s); missing > 0 && s != "" {
			last, _ := utf8.DecodeLastRuneInString(s)
			s += strings.Repeat(string(last), min(missing, exampleBytes))
		}
		texts = append(texts, jsonstring.Append(nil, s))
	}
	for _, n := range t.nodes {
		if s := formatExample(jsontree.StringOf(n.source.Get("format"))); s != "" && len(texts) < exampleTerms {
			add(s)
		}
	}
	add("string"[:max(0, min(len("string"), length.max))])
	for _, n := range t.nodes {
		if n.pattern == nil || n.pattern.linear == nil || len(texts) > exampleTerms {
			continue
		}
		if tree, err := syntax.Parse(n.pattern.linear.String(), syntax.Perl); err == nil {
			add(string(appendMatch(nil, tree)))
		}
	}
	return texts
}

func formatExample(format string) string {
	switch format {
	case "date-time":
		return "2025-01-31T12:00:00Z"
	case "date":
		return "2025-01-31"
	case "time":
		return "12:00:00Z"
	case "duration":
		return "PT1H"
	case "email", "idn-email":
		return "user@example.com"
	case "hostname", "idn-hostname":
		return "example.com"
	case "ipv4":
		return "192.0.2.1"
	case "ipv6":
		return "2001:db8::1"
	case "uri", "uri-reference", "uri-template", "iri", "iri-reference":
		return "https://example.com/"
	case "uuid":
		return "00000000-0000-4000-8000-000000000000"
	case "json-pointer":
		return "/name"
	case "relative-json-pointer":
		return "0/name"
	}
	return ""
}

// appendMatch appends a short string that re matches, if its anchors allow that.
func appendMatch(dst []byte, re *syntax.Regexp) []byte {
	switch re.Op {
	case syntax.OpLiteral:
		return append(dst, string(re.Rune)...)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return append(dst, 'a')
	case syntax.OpCharClass:
		return utf8.AppendRune(dst, classMember(re.Rune))
	case syntax.OpCapture, syntax.OpPlus, syntax.OpAlternate:
		return appendMatch(dst, re.Sub[0])
	case syntax.OpRepeat:
		for i := 0; i < re.Min && len(dst) <= exampleBytes; i++ {
			dst = appendMatch(dst, re.Sub[0])
		}
	case syntax.OpConcat:
		for _, sub := range re.Sub {
			dst = appendMatch(dst, sub)
		}
	}
	return dst
}

// classMember returns a character of a class, a readable one if it has any. ranges holds pairs of first and last.
func classMember(ranges []rune) rune {
	for _, r := range "aA0" {
		for i := 0; i < len(ranges); i += 2 {
			if ranges[i] <= r && r <= ranges[i+1] {
				return r
			}
		}
	}
	if len(ranges) == 0 {
		return 'a'
	}
	return ranges[0]
}

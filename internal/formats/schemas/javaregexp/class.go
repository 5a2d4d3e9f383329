package javaregexp

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"

	"barnabas/internal/base/sorting"
)

// set holds ranges of characters, each with its first and last.
type set [][2]rune

// sorted returns the same characters in ordered, separate ranges.
func (s set) sorted() set {
	var out set
	for _, r := range sorting.SortedFunc(slices.Values(s), func(a, b [2]rune) int { return cmp.Compare(a[0], b[0]) }) {
		if n := len(out); n > 0 && r[0] <= out[n-1][1]+1 {
			out[n-1][1] = max(out[n-1][1], r[1])
		} else {
			out = append(out, r)
		}
	}
	return out
}

func (s set) complement() set {
	var out set
	next := rune(0)
	for _, r := range s.sorted() {
		if r[0] > next {
			out = append(out, [2]rune{next, r[0] - 1})
		}
		next = r[1] + 1
	}
	if next <= unicode.MaxRune {
		out = append(out, [2]rune{next, unicode.MaxRune})
	}
	return out
}

func (s set) intersect(other set) set {
	return append(s.complement(), other.complement()...).complement()
}

// class keeps its negation apart, because case is folded before it applies.
type class struct {
	members set
	negated bool
}

func (c class) characters() set {
	if c.negated {
		return c.members.complement()
	}
	return c.members
}

func (c class) String() string {
	// Surrogates are in no string, and cannot be written in one.
	members := c.members.intersect(set{{0, 0xd7ff}, {0xe000, unicode.MaxRune}})
	if len(members) == 0 {
		return class{members: set{{0, unicode.MaxRune}}, negated: !c.negated}.String()
	}
	var out strings.Builder
	out.WriteByte('[')
	if c.negated {
		out.WriteByte('^')
	}
	for _, r := range members {
		out.WriteString(literal(r[0]) + "-" + literal(r[1]))
	}
	return out.String() + "]"
}

// class reads what follows an opening bracket: unions, joined by && into their intersection.
func (t *translator) class() class {
	t.enter()
	negated := t.accept("^")
	var union set
	common := set{{0, unicode.MaxRune}}
	for first := true; t.more() && (first || t.rest[0] != ']'); first = false {
		switch {
		case t.accept("["):
			union = append(union, t.counted(t.class().characters())...)
		case t.accept("&&"):
			if union != nil {
				common = t.counted(common.intersect(union))
			}
			union = nil
		default:
			union = append(union, t.classItem()...)
		}
	}
	if !t.accept("]") {
		t.fail(ErrSyntax)
	}
	if union != nil {
		common = common.intersect(union)
	}
	t.depth--
	return class{members: common, negated: negated}
}

func (t *translator) counted(s set) set {
	t.work += len(s)
	if t.work > maxWork {
		t.fail(ErrUnsupported)
	}
	return s
}

// classItem reads a character, a range or a named class.
func (t *translator) classItem() set {
	first := t.next()
	if first == '\\' {
		if members, ok := t.namedClass(); ok {
			return members
		}
		first = t.escapedCharacter()
	}
	if strings.HasPrefix(t.rest, "-]") || strings.HasPrefix(t.rest, "-[") || !t.accept("-") {
		return set{{first, first}}
	}
	last := t.next()
	if last == '\\' {
		last = t.escapedCharacter()
	}
	if last < first {
		t.fail(ErrSyntax)
		return nil
	}
	return set{{first, last}}
}

// namedClass reads what follows a backslash, if it is a class such as \d or \p{Lu}.
func (t *translator) namedClass() (set, bool) {
	if t.rest == "" || !strings.Contains("dDsSwWhHvVpP", t.rest[:1]) {
		return nil, false
	}
	letter := t.next()
	var members string // in Go's syntax
	switch unicode.ToLower(letter) {
	case 'd':
		members = `\d`
	case 's':
		members = `[:space:]`
	case 'w':
		members = `\w`
	case 'h':
		members = `\t\p{Zs}\x{180e}`
	case 'v':
		members = `\n-\r\x85\x{2028}\x{2029}`
	default:
		if t.accept("{") {
			members = property(t.until("}"))
		} else {
			members = property(string(t.next()))
		}
	}
	tree, err := syntax.Parse("["+members+"]", syntax.Perl)
	if err != nil {
		t.fail(ErrUnsupported)
		return nil, true
	}
	var s set
	for i := 0; i < len(tree.Rune); i += 2 { // A class of one character is parsed as a literal.
		s = append(s, [2]rune{tree.Rune[i], tree.Rune[min(i+1, len(tree.Rune)-1)]})
	}
	return t.counted(class{members: s, negated: unicode.IsUpper(letter)}.characters()), true
}

// property returns the members of \p{name} in Go's syntax, or "".
func property(name string) string {
	switch name {
	case "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank", "Cntrl", "XDigit", "Space":
		return "[:" + strings.ToLower(name) + ":]"
	case "InBasicLatin", "InBasic_Latin":
		return "[:ascii:]"
	case "IsAlphabetic", "IsAlpha", "javaAlphabetic":
		return `\pL\p{Nl}` + tableMembers(unicode.Other_Alphabetic)
	case "IsLowercase", "IsLower", "javaLowerCase":
		return `\p{Ll}` + tableMembers(unicode.Other_Lowercase)
	case "IsUppercase", "IsUpper", "javaUpperCase":
		return `\p{Lu}` + tableMembers(unicode.Other_Uppercase)
	case "IsWhite_Space", "IsWhiteSpace":
		return tableMembers(unicode.White_Space)
	case "IsDigit", "javaDigit":
		return `\p{Nd}`
	case "javaLetter":
		return `\pL`
	case "LD", "javaLetterOrDigit":
		return `\pL\p{Nd}`
	}
	for _, prefix := range [...]string{"Is", "script=", "sc=", "general_category=", "gc="} {
		name = strings.TrimPrefix(name, prefix)
	}
	if strings.ContainsFunc(name, func(r rune) bool { return !isAlphanumeric(r) && r != '_' }) || name == "Any" {
		return ""
	}
	return `\p{` + name + "}"
}

func tableMembers(table *unicode.RangeTable) string {
	var out strings.Builder
	add := func(first, last, stride rune) {
		for r := first; r <= last; r += stride {
			out.WriteString(literal(r))
		}
	}
	for _, r := range table.R16 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	for _, r := range table.R32 {
		add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
	}
	return out.String()
}

// escapedCharacter reads what follows a backslash and stands for one character.
func (t *translator) escapedCharacter() rune {
	r := t.next()
	if i := strings.IndexRune("tnrfae", r); i >= 0 {
		return rune("\t\n\r\f\a\x1b"[i])
	}
	switch r {
	case 'c':
		return t.next() ^ 64
	case '0':
		n := min(3, len(t.rest)-len(strings.TrimLeft(t.rest, "01234567")))
		if n == 3 && t.rest[0] > '3' {
			n = 2
		}
		return t.number(t.take(n), 8)
	case 'x':
		if t.accept("{") {
			return t.number(t.until("}"), 16)
		}
		return t.number(t.take(2), 16)
	case 'u':
		return t.codeUnits()
	case 'N':
		t.fail(ErrUnsupported)
	}
	if isAlphanumeric(r) {
		t.fail(ErrSyntax)
	}
	return r
}

// codeUnits reads the digits of \uXXXX, and a second such escape if the two are a surrogate pair.
func (t *translator) codeUnits() rune {
	r := t.number(t.take(4), 16)
	if len(t.rest) >= 6 && strings.HasPrefix(t.rest, `\u`) {
		low, err := strconv.ParseUint(t.rest[2:6], 16, 16)
		if pair := utf16.DecodeRune(r, rune(low)); err == nil && pair != unicode.ReplacementChar {
			t.rest = t.rest[6:]
			return pair
		}
	}
	return r
}

func (t *translator) take(n int) string {
	if len(t.rest) < n {
		t.fail(ErrSyntax)
		return ""
	}
	text := t.rest[:n]
	t.rest = t.rest[n:]
	return text
}

func (t *translator) number(digits string, base int) rune {
	n, err := strconv.ParseUint(digits, base, 31)
	if err != nil || n > unicode.MaxRune {
		t.fail(ErrSyntax)
		return 0
	}
	return rune(n)
}

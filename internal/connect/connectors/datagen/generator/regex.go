package generator

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// openRepeats is how far *, + and {n,} go beyond their least count if no length is given.
	openRepeats = 8
	// maxRegex bounds the bytes of an expression.
	maxRegex = 64 << 10
	// intervalGroup begins the name of the empty group that stands for <LOW-HIGH>.
	intervalGroup = "interval_"
)

// pattern makes the strings that a part of an expression matches.
type pattern struct {
	// length is in characters. Its ends saturate at maxSize, as does steps.
	length span
	// steps bounds the patterns that one call visits, and the bytes that it appends.
	steps int
	// append appends a match and returns its length. It aims at want, and misses it only if want is
	// outside length or the expression skips lengths, as (ab)+ does.
	append func(dst []byte, r *Random, want span) ([]byte, int)
}

// regex appends the bare text of a match.
func (c *compiler) regex(a *annotations, path string) rule {
	text := a.text("regex")
	if len(text) > maxRegex {
		a.fail("regex is longer than %d KiB", maxRegex>>10)
		return rule{}
	}
	tree, err := syntax.Parse(markIntervals(text), syntax.Perl)
	if invalid := new(syntax.Error); errors.As(err, &invalid) {
		a.fail("regex: %s", invalid.Code)
		return rule{}
	}
	if a.get("length") == nil {
		p := patternBuilder{annotations: a, open: openRepeats}.build(tree)
		return rule{size: int64(p.steps), append: func(dst []byte, r *Random) []byte {
			dst, _ = p.append(dst, r, p.length)
			return dst
		}}
	}
	length := a.length()
	p := patternBuilder{annotations: a, open: length.most}.build(tree)
	if length.most < p.length.least || length.least > p.length.most {
		c.warn(path, "regex matches nothing of this length, so the nearest length is used")
	}
	length = length.within(p.length)
	return rule{size: int64(p.steps), append: func(dst []byte, r *Random) []byte {
		dst, _ = p.append(dst, r, exactly(length.draw(r)))
		return dst
	}}
}

// markIntervals replaces each <LOW-HIGH> outside a character class, which Go's parser does not know.
func markIntervals(text string) string {
	var out strings.Builder
	inClass := false
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '\\':
			out.WriteString(text[i:min(i+2, len(text))])
			i++
			continue
		case '[', ']':
			inClass = text[i] == '['
		case '<':
			const longest = len("123456789-123456789>")
			inner, _, closed := strings.Cut(text[i+1:min(i+1+longest, len(text))], ">")
			low, high, _ := strings.Cut(inner, "-")
			if closed && !inClass && isBound(low) && isBound(high) {
				out.WriteString("(?P<" + intervalGroup + low + "_" + high + ">)")
				i += len(inner) + 1
				continue
			}
		}
		out.WriteByte(text[i])
	}
	return out.String()
}

func isBound(text string) bool {
	return text != "" && len(text) <= 9 && strings.Trim(text, "0123456789") == ""
}

// within moves both ends of s into bounds.
func (s span) within(bounds span) span {
	return span{least: min(max(s.least, bounds.least), bounds.most), most: min(max(s.most, bounds.least), bounds.most)}
}

func product(a, b int) int { return int(min(int64(a)*int64(b), maxSize)) }

func (s span) times(n int) span { return span{least: product(s.least, n), most: product(s.most, n)} }

// leaving returns the lengths that a part may have if the parts after it have the lengths rest.
func (s span) leaving(rest span) span {
	return span{least: s.least - rest.most, most: s.most - rest.least}
}

func exactly(n int) span { return span{least: n, most: n} }

type patternBuilder struct {
	*annotations
	// open is how far an unbounded repetition goes beyond its least count.
	open int
}

func (b patternBuilder) build(re *syntax.Regexp) pattern {
	parts := make([]pattern, len(re.Sub))
	for i, sub := range re.Sub {
		parts[i] = b.build(sub)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return literal(string(re.Rune))
	case syntax.OpCharClass, syntax.OpNoMatch:
		return b.class(re.Rune)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return b.class([]rune{' ', '~'})
	case syntax.OpCapture:
		bounds, marked := strings.CutPrefix(re.Name, intervalGroup)
		if low, high, _ := strings.Cut(bounds, "_"); marked && isBound(low) && isBound(high) {
			return numberBetween(low, high)
		}
		return parts[0]
	case syntax.OpConcat:
		return concatenation(parts)
	case syntax.OpAlternate:
		return alternation(parts)
	case syntax.OpQuest:
		return repetition(parts[0], span{most: 1})
	case syntax.OpStar:
		return repetition(parts[0], span{most: b.open})
	case syntax.OpPlus:
		return repetition(parts[0], span{least: 1, most: 1 + b.open})
	case syntax.OpRepeat:
		if re.Max < 0 {
			return repetition(parts[0], span{least: re.Min, most: re.Min + b.open})
		}
		return repetition(parts[0], span{least: re.Min, most: re.Max})
	}
	return literal("") // an anchor or the empty expression
}

func literal(text string) pattern {
	length := utf8.RuneCountInString(text)
	return pattern{length: exactly(length), steps: max(len(text), 1), append: func(dst []byte, _ *Random, _ span) ([]byte, int) {
		return append(dst, text...), length
	}}
}

// numberBetween pads its numbers with zeros if both bounds have the same number of digits.
func numberBetween(low, high string) pattern {
	first, _ := strconv.Atoi(low) // isBound has checked both
	last, _ := strconv.Atoi(high)
	numbers := span{least: min(first, last), most: max(first, last)}
	width := 1
	if len(low) == len(high) {
		width = len(low)
	}
	length := span{least: width, most: max(len(low), len(high))}
	return pattern{length: length, steps: length.most, append: func(dst []byte, r *Random, _ span) ([]byte, int) {
		out := fmt.Appendf(dst, "%0*d", width, numbers.draw(r))
		return out, len(out) - len(dst)
	}}
}

// class picks a character from pairs of first and last characters. A class that reaches the end of
// Unicode is a negation, such as [^,], and gives only printable ASCII if it has any.
func (b patternBuilder) class(pairs []rune) pattern {
	var ranges []span
	count := 0
	keep := func(first, last rune) {
		for i := 0; i < len(pairs); i += 2 {
			if s := (span{least: int(max(pairs[i], first)), most: int(min(pairs[i+1], last))}); s.least <= s.most {
				ranges = append(ranges, s)
				count += s.most - s.least + 1
			}
		}
	}
	if len(pairs) > 0 && pairs[len(pairs)-1] == utf8.MaxRune {
		keep(' ', '~')
	}
	if count == 0 { // all but the surrogates
		keep(0, 0xD7FF)
		keep(0xE000, utf8.MaxRune)
	}
	if count == 0 {
		b.fail("regex has a class without characters")
		return literal("")
	}
	widest := utf8.RuneLen(rune(ranges[len(ranges)-1].most))
	return pattern{length: exactly(1), steps: widest, append: func(dst []byte, r *Random, _ span) ([]byte, int) {
		n := r.below(count)
		i := 0
		for ; n > ranges[i].most-ranges[i].least; i++ {
			n -= ranges[i].most - ranges[i].least + 1
		}
		return utf8.AppendRune(dst, rune(ranges[i].least+n)), 1
	}}
}

func concatenation(parts []pattern) (p pattern) {
	rest := make([]span, len(parts)) // the length of what follows each part
	for i := len(parts) - 1; i >= 0; i-- {
		rest[i] = p.length
		p.length.least = min(p.length.least+parts[i].length.least, maxSize)
		p.length.most = min(p.length.most+parts[i].length.most, maxSize)
		p.steps = min(p.steps+parts[i].steps, maxSize)
	}
	p.append = func(dst []byte, r *Random, want span) ([]byte, int) {
		total := 0
		for i, part := range parts {
			var n int
			dst, n = part.append(dst, r, want.leaving(exactly(total)).leaving(rest[i]))
			total += n
		}
		return dst, total
	}
	return p
}

func alternation(parts []pattern) pattern {
	p := pattern{length: parts[0].length}
	for _, part := range parts {
		p.length.least = min(p.length.least, part.length.least)
		p.length.most = max(p.length.most, part.length.most)
		p.steps = max(p.steps, min(part.steps+len(parts), maxSize))
	}
	p.append = func(dst []byte, r *Random, want span) ([]byte, int) {
		first := r.below(len(parts))
		for i := range parts {
			if part := parts[(first+i)%len(parts)]; part.length.least <= want.most && part.length.most >= want.least {
				return part.append(dst, r, want)
			}
		}
		return parts[first].append(dst, r, want)
	}
	return p
}

func repetition(part pattern, counts span) pattern {
	p := pattern{
		length: span{least: product(part.length.least, counts.least), most: product(part.length.most, counts.most)},
		steps:  max(product(part.steps, counts.most), 1),
	}
	p.append = func(dst []byte, r *Random, want span) ([]byte, int) {
		useful := counts
		if part.length.most > 0 {
			useful.least = (want.least + part.length.most - 1) / part.length.most
		}
		if part.length.least > 0 {
			useful.most = want.most / part.length.least
		}
		useful.most = max(useful.most, useful.least)
		total := 0
		for left := useful.within(counts).draw(r); left > 0; left-- {
			var n int
			dst, n = part.append(dst, r, want.leaving(exactly(total)).leaving(part.length.times(left-1)))
			total += n
		}
		return dst, total
	}
	return p
}

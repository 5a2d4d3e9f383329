package jsonschema

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"

	"barnabas/internal/formats/schemas/javaregexp"
	"barnabas/internal/formats/schemas/limits"
)

const (
	maxPatternBytes = 4096
	// maxPatternSize bounds the instructions of all patterns of a schema.
	maxPatternSize = 200_000
	// backtrackingTime bounds one match by backtracking, and all of one operation.
	backtrackingTime = time.Second
)

// pattern is a regular expression. It is read as Java reads it, and as
// ECMAScript or Go does if Java refuses it.
type pattern struct {
	text   string
	prefix string // what every match starts with, if the pattern is anchored
	*matcher
	// portable returns the pattern as ECMAScript or Go reads it, if one of them can.
	portable func() *matcher
}

// matcher runs in linear time unless it needs look-around or back-references.
type matcher struct {
	size         int // the cost of matching one byte
	linear       *regexp.Regexp
	backtracking *regexp2.Regexp
}

// reading is a pattern in the syntax of each engine.
type reading struct {
	linear, backtracking string
	options              regexp2.RegexOptions
}

func (c *compiler) compilePattern(text string) (*pattern, error) {
	if p := c.patterns[text]; p != nil {
		return p, nil
	}
	if len(text) > maxPatternBytes {
		return nil, toleratedError{fmt.Errorf("the pattern is longer than %d bytes", maxPatternBytes)}
	}
	tooLarge := fmt.Errorf("the patterns compile to more than %d instructions", maxPatternSize)
	if c.patternSize > maxPatternSize {
		return nil, tooLarge
	}
	portable := reading{linear: translateEscapes(text), backtracking: text, options: regexp2.ECMAScript | regexp2.Unicode}
	chosen := portable
	java, javaErr := javaregexp.Translate(text)
	if javaErr == nil {
		chosen = reading{linear: java, backtracking: java}
	}
	p := &pattern{text: text}
	size := 20 * len(text)
	if tree, err := syntax.Parse(chosen.linear, syntax.Perl); err == nil {
		size = programSize(tree)
		p.prefix = anchoredPrefix(tree)
	}
	c.patternSize += size + 20
	c.repeated += len(java)
	if c.patternSize > maxPatternSize || c.repeated > maxRepeated {
		return nil, tooLarge
	}
	p.matcher = chosen.compile(size)
	if p.matcher == nil && javaErr == nil {
		p.matcher = portable.compile(size)
	}
	if p.matcher == nil && errors.Is(javaErr, javaregexp.ErrSyntax) {
		return nil, fmt.Errorf("%s is not a valid regular expression", limits.Quote(text))
	}
	if p.matcher == nil {
		return nil, toleratedError{fmt.Errorf("%s uses %w", limits.Quote(text), javaregexp.ErrUnsupported)}
	}
	p.portable = sync.OnceValue(func() *matcher { return cmp.Or(portable.compile(size), p.matcher) })
	c.patterns[text] = p
	return p, nil
}

// compile returns nil if neither engine accepts the pattern.
func (r reading) compile(size int) *matcher {
	if linear, err := regexp.Compile(r.linear); err == nil {
		return &matcher{size: size, linear: linear}
	}
	backtracking, err := regexp2.Compile(r.backtracking, r.options)
	if err != nil {
		return nil
	}
	backtracking.MatchTimeout = backtrackingTime
	return &matcher{size: size, backtracking: backtracking}
}

// translateEscapes rewrites ECMAScript's \uXXXX as \x{XXXX}.
func translateEscapes(text string) string {
	var out strings.Builder
	for i := 0; i < len(text); i++ {
		switch {
		case strings.HasPrefix(text[i:], `\u`) && i+6 <= len(text):
			out.WriteString(`\x{` + text[i+2:i+6] + `}`)
			i += 5
		case text[i] == '\\' && i+1 < len(text):
			out.WriteString(text[i : i+2])
			i++
		default:
			out.WriteByte(text[i])
		}
	}
	return out.String()
}

func programSize(re *syntax.Regexp) int {
	size := 1 + len(re.Rune)/8
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(re.Min, re.Max, 1)
	}
	return min(size, maxPatternSize)
}

func anchoredPrefix(re *syntax.Regexp) string {
	if re.Op == syntax.OpConcat && len(re.Sub) > 1 && re.Sub[0].Op == syntax.OpBeginText &&
		re.Sub[1].Op == syntax.OpLiteral && re.Sub[1].Flags&syntax.FoldCase == 0 {
		return string(re.Sub[1].Rune)
	}
	return ""
}

// excludes reports whether no string can match both patterns.
func (p *pattern) excludes(q *pattern) bool {
	return !strings.HasPrefix(p.prefix, q.prefix) && !strings.HasPrefix(q.prefix, p.prefix)
}

// budget counts the work of one validation or comparison. Once it is spent,
// every result is invalid.
type budget struct {
	left        int
	backtracked time.Duration
}

func (b *budget) spend(steps int) bool {
	b.left -= steps
	return b.left >= 0
}

func (b *budget) run(p *matcher, s string) bool {
	if p.linear != nil {
		// Few of a large program's instructions are usually active at once, but all can be.
		return b.spend(1+int(min(int64(len(s))*int64(p.size)/16, 1<<30))) && p.linear.MatchString(s)
	}
	if !b.spend(1 + len(s)) {
		return false
	}
	start := time.Now()
	matched, err := p.backtracking.MatchString(s)
	b.backtracked += time.Since(start)
	if err != nil || b.backtracked > backtrackingTime {
		b.left = -1
	}
	return matched
}

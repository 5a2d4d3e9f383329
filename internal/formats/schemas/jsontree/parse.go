package jsontree

import (
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsonscan"
	"barnabas/internal/formats/schemas/limits"
)

// Parser parses records and reuses its memory. The zero value is ready.
type Parser struct {
	in     jsonscan.Scanner
	values int
	nodes  Value
	schema bool // the text is a schema, and may hold comments
	// verbatimDepth is the depth of the containers that may be kept as text, or 0.
	verbatimDepth int
	// payloads names the members whose values ParseEnvelope may keep as text.
	payloads []string
}

// ParseSchema parses the text of a schema. As in Java's schema parsers,
// comments are skipped and the last of several members of one name counts.
func ParseSchema(text string) (Value, error) {
	p := Parser{schema: true}
	v, err := p.parse(text)
	if err != nil {
		return nil, err
	}
	return appendUnique(make(Value, 0, len(v)), v), nil
}

// Parse parses strict JSON. The value and its strings share memory with data
// and with p: they are valid until data changes or p is used again.
func (p *Parser) Parse(data []byte) (Value, error) {
	return p.parse(unsafe.String(unsafe.SliceData(data), len(data)))
}

// Reset drops the references to the last input, and the memory of a large one.
func (p *Parser) Reset() {
	if cap(p.nodes) > 1<<14 {
		p.nodes = nil
	}
	clear(p.nodes)
	p.in.Text = ""
	p.nodes = p.nodes[:0]
}

func (p *Parser) parse(text string) (Value, error) {
	if len(text) > limits.DataBytes {
		return nil, limits.TooLarge()
	}
	p.in = jsonscan.Scanner{Text: text}
	p.values = 0
	p.nodes = p.nodes[:0]
	if err := p.value(0); err != nil {
		return nil, err
	}
	p.peek()
	if p.in.Pos < len(text) {
		return nil, p.expected("the end of the text")
	}
	return p.nodes, nil
}

// expected adds to the scanner's error what was found instead.
func (p *Parser) expected(what string) error {
	err := p.in.Expected(what)
	if rest := p.in.Text[p.in.Pos:]; rest != "" {
		return fmt.Errorf("%w, found %q", err, phrase.Shorten(rest, 12))
	}
	return err
}

// peek skips white space and a schema's comments, and returns the next byte, or 0 at the end.
func (p *Parser) peek() byte {
	for {
		if c := p.in.Peek(); c != '/' || !p.schema || !p.skipComment() {
			return c
		}
	}
}

func (p *Parser) skipComment() bool {
	rest := p.in.Text[p.in.Pos:]
	if strings.HasPrefix(rest, "//") {
		line, _, _ := strings.Cut(rest, "\n")
		p.in.Pos += len(line)
		return true
	}
	if strings.HasPrefix(rest, "/*") {
		if end := strings.Index(rest[2:], "*/"); end >= 0 {
			p.in.Pos += end + 4
			return true
		}
	}
	return false
}

func (p *Parser) value(depth int) error {
	p.values++
	if p.values > limits.Values {
		return limits.TooManyValues()
	}
	if p.schema && p.values > limits.SchemaValues {
		return fmt.Errorf("the schema has more than %d values", limits.SchemaValues)
	}
	switch p.peek() {
	case '{':
		return p.container(Object, '}', depth+1)
	case '[':
		return p.container(Array, ']', depth+1)
	case '"':
		return p.string()
	case 't':
		return p.literal(Bool, "true")
	case 'f':
		return p.literal(Bool, "false")
	case 'n':
		return p.literal(Null, "null")
	}
	return p.number()
}

func (p *Parser) add(kind Kind, text string) {
	p.nodes = append(p.nodes, node{kind: kind, text: text, size: 1})
}

func (p *Parser) literal(kind Kind, text string) error {
	if !p.in.Literal(text) {
		return p.expected("a value")
	}
	p.add(kind, text)
	return nil
}

func (p *Parser) container(kind Kind, closer byte, depth int) error {
	if depth > limits.Depth {
		return limits.TooDeep()
	}
	if depth == p.verbatimDepth {
		if end := p.verbatimEnd(depth - 1); end > 0 {
			p.add(kind, p.in.Text[p.in.Pos:end])
			p.in.Pos = end
			return nil
		}
	}
	at := len(p.nodes)
	n := int32(0)
	p.add(kind, "")
	p.in.Pos++
	for ; p.peek() != closer; n++ {
		if n > 0 && !p.in.Accept(',') {
			return p.expected("a comma or " + string(closer))
		}
		var err error
		if kind == Object {
			err = p.member(depth)
		} else {
			err = p.value(depth)
		}
		if err != nil {
			return err
		}
	}
	p.in.Pos++
	p.nodes[at].len = n
	p.nodes[at].size = int32(len(p.nodes) - at)
	return nil
}

func (p *Parser) member(depth int) error {
	if err := p.key(); err != nil {
		return err
	}
	if p.verbatimDepth != 0 || !slices.Contains(p.payloads, p.nodes[len(p.nodes)-1].text) {
		return p.value(depth)
	}
	p.verbatimDepth = depth + 1
	err := p.value(depth)
	p.verbatimDepth = 0
	return err
}

func (p *Parser) key() error {
	if p.peek() != '"' {
		return p.expected("a name in quotes")
	}
	if err := p.string(); err != nil {
		return err
	}
	if p.peek() != ':' {
		return p.expected("a colon")
	}
	p.in.Pos++
	return nil
}

// maxNumberBytes keeps exact arithmetic on numbers cheap.
const maxNumberBytes = 1000

func (p *Parser) number() error {
	start := p.in.Pos
	text, _ := p.in.Number()
	if text == "" {
		return p.expected("a value")
	}
	if len(text) > maxNumberBytes {
		return fmt.Errorf("the number at byte %d is longer than %d characters", start, maxNumberBytes)
	}
	p.add(Number, text)
	return nil
}

func (p *Parser) string() error {
	start := p.in.Pos
	content, escaped, missing := p.in.Quoted()
	notUTF8 := missing == jsonscan.MissingUTF8
	for missing == jsonscan.MissingUTF8 { // A text that is cut inside a character is reported as cut.
		_, _, missing = p.in.Quoted()
	}
	switch {
	case missing != "":
		return p.expected(missing)
	case notUTF8:
		return fmt.Errorf("invalid JSON at byte %d: the string is not UTF-8", start)
	case escaped:
		var ok bool
		content, ok = jsonscan.Unescape(make([]byte, len(content)), content)
		if !ok {
			return fmt.Errorf("invalid JSON at byte %d: the string has an invalid escape", start)
		}
	}
	p.add(String, content)
	return nil
}

// numberEnd returns the end of the number at text[i], or -1 if Parse would not accept one there.
func numberEnd(text string, i int) int {
	in := jsonscan.Scanner{Text: text, Pos: i}
	if number, _ := in.Number(); number == "" || len(number) > maxNumberBytes {
		return -1
	}
	return in.Pos
}

// IsNumber reports whether text is exactly one JSON number.
func IsNumber(text string) bool { return numberEnd(text, 0) == len(text) }

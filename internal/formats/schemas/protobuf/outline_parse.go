package protobuf

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"barnabas/internal/formats/schemas/limits"
)

// outlineParser reads the language of protoc, and the wider one of Confluent's
// registry. After an error it is at the end of the text, so all loops stop.
type outlineParser struct {
	rest   string
	line   int
	depth  int
	tokens int
	err    error
	// decimal reads a number with a leading zero as decimal, not as octal.
	decimal bool
}

func parseOutline(text string) (*outline, error) { return outlineParser{}.parse(text) }

func (p outlineParser) parse(text string) (*outline, error) {
	p.rest = strings.TrimPrefix(text, "\ufeff")
	p.line = 1
	o := &outline{kind: fileElement}
	for p.peek() != 0 {
		p.fileStatement(o)
	}
	if p.rest != "" {
		p.fail("unexpected character")
	}
	return o, p.err
}

func (p *outlineParser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("line %d: %s", p.line, fmt.Sprintf(format, args...))
	}
	p.rest = ""
}

func (p *outlineParser) take(n int) string {
	taken := p.rest[:n]
	p.rest = p.rest[n:]
	p.line += strings.Count(taken, "\n")
	return taken
}

// token is take for what counts against the limit of tokens.
func (p *outlineParser) token(n int) string {
	taken := p.take(n)
	p.tokens++
	if p.tokens > 2*maxTokens { // a printed file can be longer than its source
		p.fail("%v", tooManyTokens())
	}
	return taken
}

// peek skips spaces and comments, and returns the next byte or 0.
func (p *outlineParser) peek() byte {
	for {
		p.take(len(p.rest) - len(strings.TrimLeft(p.rest, " \t\r\n\f\v")))
		switch {
		case p.rest == "":
			return 0
		case strings.HasPrefix(p.rest, "/*") && !strings.Contains(p.rest[2:], "*/"):
			p.fail("unterminated comment")
		case strings.HasPrefix(p.rest, "//") || strings.HasPrefix(p.rest, "/*"):
			p.take(tokenLength(p.rest))
		default:
			return p.rest[0]
		}
	}
}

func (p *outlineParser) accept(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.token(1)
	return true
}

func (p *outlineParser) expect(c byte) {
	if !p.accept(c) {
		p.fail("expected %q", c)
	}
}

// until calls item up to a closing bracket.
func (p *outlineParser) until(end byte, item func()) {
	p.depth++
	if p.depth > maxNesting {
		p.fail("nested more than %d levels deep", maxNesting)
	}
	for p.err == nil && !p.accept(end) {
		item()
	}
	p.depth--
}

// word reads an identifier, a dotted name or a number. It is never empty.
func (p *outlineParser) word() string {
	p.peek()
	n := 0
	for n < len(p.rest) && (isWordByte(p.rest[n]) || p.rest[n] == '.' || p.rest[n] == '-' || p.rest[n] == '+') {
		n++
	}
	if n == 0 || n > 2*maxNameBytes {
		p.fail("expected a name or a number")
		return "_"
	}
	return p.token(n)
}

// dotted continues a name that has spaces around its dots.
func (p *outlineParser) dotted(name string) string {
	for p.err == nil && (p.peek() == '.' || strings.HasSuffix(name, ".")) {
		name += p.word()
		if len(name) > 2*maxNameBytes {
			p.fail("%v", nameTooLong())
		}
	}
	return name
}

// signed reads a word that may have a space after its minus sign.
func (p *outlineParser) signed() string {
	word := p.word()
	if word == "-" {
		word += p.word()
	}
	return word
}

func (p *outlineParser) integer() int64 {
	word := p.signed()
	if word == "max" {
		return maxRangeEnd
	}
	n, err := strconv.ParseInt(word, 0, 32)
	if err != nil || (p.decimal && !strings.ContainsAny(word, "xX")) { // 09 is not octal
		n, err = strconv.ParseInt(word, 10, 32)
	}
	if err != nil {
		p.fail("%s is not a 32-bit integer", limits.Quote(word))
	}
	return n
}

func (p *outlineParser) atString() bool { return p.peek() == '"' || p.peek() == '\'' }

// quoted reads adjacent string literals as one.
func (p *outlineParser) quoted() string {
	if !p.atString() {
		p.fail("expected a string")
	}
	var text []byte
	for p.atString() {
		n := 1
		for ; n < len(p.rest) && p.rest[n] != p.rest[0]; n++ {
			if p.rest[n] == '\\' {
				n++
			}
		}
		if n >= len(p.rest) {
			p.fail("unterminated string")
			break
		}
		text = appendUnescaped(text, p.token(n + 1)[1:n])
	}
	return string(text)
}

func appendUnescaped(dst []byte, text string) []byte {
	for {
		plain, rest, _ := strings.Cut(text, `\`)
		dst = append(dst, plain...)
		if rest == "" {
			return dst
		}
		if i := strings.IndexByte("abfnrtv", rest[0]); i >= 0 {
			dst = append(dst, "\a\b\f\n\r\t\v"[i])
			text = rest[1:]
			continue
		}
		code, n := numericEscape(rest)
		switch {
		case n == 0:
			dst = append(dst, rest[0])
		case rest[0]|0x20 == 'u':
			dst = utf8.AppendRune(dst, rune(code))
		default:
			dst = append(dst, byte(code))
		}
		text = rest[max(n, 1):]
	}
}

// numericEscape reads the escape that follows a backslash. Its length is 0 if it is not numeric.
func numericEscape(text string) (code uint64, n int) {
	start := 1
	base := 16
	digits := 2
	switch text[0] {
	case 'x', 'X':
	case 'u':
		digits = 4
	case 'U':
		digits = 8
	default:
		start = 0
		base = 8
		digits = 3
	}
	for n = min(start+digits, len(text)); n > start; n-- {
		if code, err := strconv.ParseUint(text[start:n], base, 32); err == nil {
			return code, n
		}
	}
	return 0, 0
}

func (p *outlineParser) fileStatement(o *outline) {
	if p.accept(';') {
		return
	}
	first := p.tokens == 0
	switch word := p.word(); word {
	case "syntax", "edition":
		p.expect('=')
		value := p.quoted()
		switch {
		case first && word == "edition":
			o.edition = value
		case first && (value == "proto2" || value == "proto3"):
			o.syntax = value
		default:
			p.fail("the %s is unknown or is not the first statement", word)
		}
	case "package":
		o.name = p.dotted(p.word())
	case "import":
		e := &element{kind: importElement, line: p.line}
		if !p.atString() {
			e.label = p.word()
		}
		if e.label != "" && e.label != "public" && e.label != "weak" {
			p.fail("expected a string")
		}
		e.name = p.quoted()
		o.children = append(o.children, e)
	default:
		p.statement(&o.element, word)
		return
	}
	p.expect(';')
}

// statement reads the declaration in parent that starts with word.
func (p *outlineParser) statement(parent *element, word string) {
	e := &element{line: p.line}
	switch in := parent.kind; {
	case word == "option":
		parent.options = append(parent.options, p.option(e))
		p.expect(';')
		return
	case word == "reserved" && in == fileElement: // which has no meaning
		p.ranges(e, reservedElement)
		return
	case word == "reserved" && (in == enumElement || parent.isScope()):
		p.ranges(parent, reservedElement)
		return
	case word == "extensions" && parent.isScope() && in != fileElement:
		p.ranges(parent, extensionsElement)
		return
	case word == "message" && parent.isScope():
		p.block(e, messageElement)
	case word == "enum" && parent.isScope():
		p.block(e, enumElement)
	case word == "oneof" && parent.isScope() && in != fileElement:
		p.block(e, oneofElement)
	case word == "service" && in == fileElement:
		p.block(e, serviceElement)
	case word == "extend" && parent.isScope():
		e.kind = extendElement
		e.types = []typeRef{{name: p.dotted(p.word())}}
		p.body(e)
	case word == "rpc" && in == serviceElement:
		p.rpc(e)
	case in == fileElement || in == serviceElement || in == rpcElement:
		p.fail("unexpected %s", limits.Quote(word))
	case in == enumElement:
		e.kind = valueElement
		e.name = word
		p.numberAndOptions(e)
		p.expect(';')
	default:
		p.field(e, word)
	}
	parent.children = append(parent.children, e)
}

func (p *outlineParser) block(e *element, kind elementKind) {
	e.kind = kind
	e.name = p.word()
	p.body(e)
}

func (p *outlineParser) body(e *element) {
	p.expect('{')
	p.until('}', func() {
		if !p.accept(';') {
			p.statement(e, p.word())
		}
	})
}

func (p *outlineParser) field(e *element, word string) {
	e.kind = fieldElement
	if word == "optional" || word == "required" || word == "repeated" {
		e.label = word
		word = p.word()
	}
	switch {
	case word == "group":
		e.kind = groupElement
		e.name = p.word()
		p.numberAndOptions(e)
		// These options belong to the field. Those in the body belong to the message.
		for i, o := range e.options {
			e.options[i].path = append([]string{groupFieldOption}, o.path...)
		}
		p.body(e)
		return
	case word == "map" && p.accept('<'):
		e.key = p.word()
		p.expect(',')
		value := p.dotted(p.word())
		if value == "map" && p.accept('<') { // no type has this name
			value += "<" + p.word() + ", "
			p.expect(',')
			value += p.dotted(p.word()) + ">"
			p.expect('>')
		}
		e.types = []typeRef{{name: value}}
		p.expect('>')
	default:
		e.types = []typeRef{{name: p.dotted(word)}}
	}
	e.name = p.word()
	p.numberAndOptions(e)
	p.expect(';')
}

// groupFieldOption starts the path of an option in the brackets of a group.
const groupFieldOption = "="

func (p *outlineParser) numberAndOptions(e *element) {
	p.expect('=')
	e.number = p.integer()
	p.bracketedOptions(e)
}

func (p *outlineParser) bracketedOptions(e *element) {
	if !p.accept('[') {
		return
	}
	e.options = append(e.options, p.option(e))
	for p.accept(',') {
		e.options = append(e.options, p.option(e))
	}
	p.expect(']')
}

// ranges adds one element for each range or name of a statement.
func (p *outlineParser) ranges(parent *element, kind elementKind) {
	first := len(parent.children)
	for more := true; more; more = p.accept(',') {
		e := &element{kind: kind, line: p.line}
		switch c := p.peek(); {
		case kind == reservedElement && p.atString():
			e.name = p.quoted()
		case kind == reservedElement && c != '-' && (c < '0' || c > '9'):
			e.name = p.word()
		default:
			e.number = p.integer()
			e.last = e.number
			if p.peek() == 't' && p.word() == "to" {
				e.last = p.integer()
			}
		}
		parent.children = append(parent.children, e)
	}
	var shared element
	before := p.tokens
	p.bracketedOptions(&shared)
	p.tokens += (p.tokens - before) * (len(parent.children) - first - 1) // each range is printed with them
	for _, e := range parent.children[first:] {
		e.options = append(e.options, shared.options...)
	}
	p.expect(';')
}

func (p *outlineParser) rpc(e *element) {
	e.kind = rpcElement
	e.name = p.word()
	for side := range 2 {
		if side == 1 && p.word() != "returns" {
			p.fail(`expected "returns"`)
		}
		p.expect('(')
		t := typeRef{name: p.word()}
		if t.name == "stream" && p.peek() != ')' {
			t = typeRef{name: p.word(), stream: true}
		}
		t.name = p.dotted(t.name)
		e.types = append(e.types, t)
		p.expect(')')
	}
	if !p.accept(';') {
		p.body(e)
	}
}

func (p *outlineParser) option(owner *element) option {
	o := option{path: p.optionPath()}
	p.expect('=')
	if o.is("default") && owner.kind == fieldElement && owner.types[0].name == "bytes" {
		o.value = p.bytesDefault()
	} else {
		o.value = p.constant()
	}
	return o
}

func (p *outlineParser) optionPath() (path []string) {
	for p.err == nil && len(path) <= maxNameParts {
		switch {
		case p.accept('('):
			path = append(path, "("+p.dotted(p.word())+")")
			p.expect(')')
		case p.accept('['):
			name := p.dotted(p.word())
			if p.accept('/') { // the type URL of an Any
				name += "/" + p.word()
			}
			path = append(path, "["+name+"]")
			p.expect(']')
		default:
			n := 0
			for n < len(p.rest) && (isWordByte(p.rest[n]) || p.rest[n] == '-') {
				n++
			}
			if n == 0 {
				p.fail("expected the name of an option")
				continue
			}
			path = append(path, p.token(n))
		}
		if !p.accept('.') {
			return path
		}
	}
	p.fail("%v", nameTooLong())
	return []string{"_"}
}

func (p *outlineParser) constant() constant {
	c := constant{kind: messageConstant}
	member := func() {
		o := option{path: p.optionPath()}
		p.accept(':')
		o.value = p.constant()
		c.members = append(c.members, o)
		if !p.accept(',') {
			p.accept(';')
		}
	}
	switch {
	case p.atString():
		return constant{kind: stringConstant, text: p.quoted()}
	case p.accept('{'):
		p.until('}', member)
	case p.accept('<'):
		p.until('>', member)
	case p.accept('['):
		c.kind = listConstant
		p.until(']', func() {
			c.members = append(c.members, option{value: p.constant()})
			if p.peek() != ']' {
				p.expect(',')
			}
		})
	default:
		return constant{kind: wordConstant, text: p.signed()}
	}
	return c
}

// bytesDefault reads the default of a bytes field, which the Java client prints
// without quotes, whatever it holds. The value then ends with its line.
func (p *outlineParser) bytesDefault() constant {
	start := *p
	if p.atString() {
		return constant{kind: bytesConstant, text: p.quoted()}
	}
	word := p.word()
	if next := *p; (next.accept(']') && next.accept(';')) || (next.accept(',') && next.optionPath() != nil && next.accept('=')) {
		return constant{kind: bytesConstant, text: word}
	}
	*p = start
	line, _, _ := strings.Cut(p.rest, "\n")
	line, last := strings.CutSuffix(line, "];")
	if !last && !strings.HasPrefix(strings.TrimLeft(p.rest[len(line):], " \n"), "]") {
		line = strings.TrimSuffix(line, ",")
	}
	// The client holds each byte of a parsed literal in one character.
	var raw []byte
	for _, r := range strings.TrimPrefix(p.token(len(line)), " ") {
		if r <= 0xff {
			raw = append(raw, byte(r))
		} else {
			raw = utf8.AppendRune(raw, r)
		}
	}
	return constant{kind: bytesConstant, text: string(appendUnescaped(nil, string(raw)))}
}

package ddl

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// defaultValue reads what follows DEFAULT, and reports whether it understands it.
func (p *parser) defaultValue(c *Column) bool {
	start := *p
	c.DefaultKind, c.Default = p.literal()
	if c.DefaultKind == NoDefault {
		return p.skipOperand()
	}
	last := start.tokens[len(start.tokens)-len(p.tokens)-1]
	introduced := start.peek().kind == wordToken && start.peek().text[0] == '_' && !start.sees("_UTF8", "_UTF8MB3", "_UTF8MB4", "_BINARY")
	c.spelling = spelling{number: last.kind != stringToken, quoted: last.kind == stringToken, local: p.mode&LocalTime != 0, recoded: introduced}
	return true
}

// spelling is how a statement wrote a default. Its meaning depends on the type, which SET DEFAULT does not name.
type spelling struct {
	number, quoted bool
	local          bool // in a time zone that may not be UTC
	recoded        bool // with a character set of its own
}

func isForeign(r rune) bool { return r >= utf8.RuneSelf }

// settleDefault applies the spelling of a default. It removes a default whose value only the server knows.
func (c *Column) settleDefault() {
	s := c.spelling
	c.spelling = spelling{}
	isText := c.DefaultKind == TextDefault
	isZero := strings.Trim(c.Default, "0-:. ") == ""
	isString := c.IsText() || c.isLarge() || strings.HasSuffix(c.Type, "BINARY")
	switch {
	case s.recoded && strings.ContainsFunc(c.Default, isForeign),
		isText && s.local && c.Type == "TIMESTAMP" && !isZero,
		isText && s.number && (c.Labels != nil || (isString && !isPlainNumber(c.Default))):
		c.DefaultKind = NoDefault
		c.Default = ""
	case isText && s.quoted && c.Type == "BIT":
		c.DefaultKind = HexDefault
	case isText && s.number && c.Type == "YEAR" && c.Default == "00":
		c.Default = "0"
	case isText && s.quoted && c.Type == "YEAR" && c.Default == "0":
		c.Default = "2000"
	}
}

// isPlainNumber reports whether the servers print a number as it is written.
func isPlainNumber(text string) bool {
	whole, fraction, hasPoint := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	isDigits := func(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
	return isDigits(whole) && (whole[0] != '0' || (whole == "0" && text[0] != '-')) && (!hasPoint || isDigits(fraction))
}

// skipOperand consumes NULL, an expression in parentheses, or one of those that MariaDB allows
// without them: a function, a column, a variable, a value of a sequence or CASE.
func (p *parser) skipOperand() bool {
	for p.accept("-", "+", "~", "!", "@", "NEXT VALUE FOR", "PREVIOUS VALUE FOR") {
		continue
	}
	switch {
	case p.skipGroup():
		return true
	case p.accept("CASE"):
		return p.seek("END")
	case p.done() || p.peek().kind == markToken:
		return false
	}
	p.next()
	for p.accept(".") {
		p.next()
	}
	p.skipGroup()
	return true
}

// now consumes CURRENT_TIMESTAMP or a synonym.
func (p *parser) now() bool {
	if !p.sees("CURRENT_TIMESTAMP", "NOW (", "LOCALTIME", "LOCALTIMESTAMP") {
		return false
	}
	p.next()
	p.skipGroup()
	return true
}

// literal reads a constant. If none comes next, it consumes nothing and returns NoDefault.
func (p *parser) literal() (DefaultKind, string) {
	rest := *p
	if t := rest.peek(); t.kind == wordToken && (t.text[0] == '_' || rest.sees("N", "DATE", "TIME", "TIMESTAMP")) {
		rest.next() // a character set or a type that introduces a string
	}
	kind, text := rest.constant()
	if kind != NoDefault {
		*p = rest
	}
	return kind, text
}

func (p *parser) constant() (DefaultKind, string) {
	t := p.peek()
	quoted := len(p.tokens) > 1 && p.tokens[1].kind == stringToken
	switch {
	case t.kind == stringToken:
		var text strings.Builder
		for p.peek().kind == stringToken {
			text.WriteString(p.next().text)
		}
		return TextDefault, text.String()
	case t.kind == nameToken:
		return NoDefault, ""
	case p.now():
		return NowDefault, ""
	case p.accept("TRUE"):
		return TextDefault, "1"
	case p.accept("FALSE"):
		return TextDefault, "0"
	case quoted && p.accept("B"):
		return BitsDefault, p.next().text
	case quoted && p.accept("X"):
		return hexLiteral(p.next().text)
	case strings.HasPrefix(t.text, "0b"):
		return BitsDefault, p.next().text[2:]
	case strings.HasPrefix(t.text, "0x"):
		return hexLiteral(p.next().text[2:])
	}
	return p.number()
}

// number joins the parts of a number, which the lexer splits at its signs and its point.
func (p *parser) number() (DefaultKind, string) {
	var number strings.Builder
	for range 6 {
		if t := p.peek(); t.text == "" || t.kind == nameToken || !strings.Contains("+-.0123456789", t.text[:1]) {
			break
		}
		number.WriteString(p.next().text)
	}
	if !strings.ContainsAny(number.String(), "0123456789") {
		return NoDefault, ""
	}
	return TextDefault, strings.TrimPrefix(number.String(), "+")
}

func hexLiteral(digits string) (DefaultKind, string) {
	decoded, err := hex.DecodeString("0"[:len(digits)%2] + digits)
	if err != nil {
		return NoDefault, ""
	}
	return HexDefault, string(decoded)
}

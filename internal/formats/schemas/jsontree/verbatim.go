package jsontree

import (
	"unicode/utf8"

	"barnabas/internal/formats/schemas/jsonscan"
	"barnabas/internal/formats/schemas/limits"
)

// ParseOuter is Parse for a caller that looks only at the outer levels of containers, and
// passes what lies below them to Append in the zero style. Such a container gets no nodes for
// its contents if its text is already what Append would write, which saves most of the work.
func (p *Parser) ParseOuter(data []byte, levels int) (Value, error) {
	p.verbatimDepth = levels + 1
	defer func() { p.verbatimDepth = 0 }()
	return p.Parse(data)
}

// ParseEnvelope is ParseOuter for a caller that looks at everything but the values of the members
// that payloads names, at any depth.
func (p *Parser) ParseEnvelope(data []byte, payloads []string) (Value, error) {
	p.payloads = payloads
	defer func() { p.payloads = nil }()
	return p.Parse(data)
}

// verbatimEnd returns the end of the next container, or -1 unless its text is what Append would write.
// depth is the number of containers around it.
func (p *Parser) verbatimEnd(depth int) int {
	var v jsonscan.Verbatim
	return v.End(p.in.Text, p.in.Pos, jsonscan.Rules{Depth: limits.Depth - depth, MaxRune: utf8.MaxRune, NumberEnd: numberEnd})
}

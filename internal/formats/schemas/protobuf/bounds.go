package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/descriptorpb"

	"barnabas/internal/formats/schemas/limits"
)

// The compiler has no limits of its own, so each input is measured before it runs.
const (
	maxTokens    = 200_000    // in a schema and its references, comments included
	maxNesting   = 64         // of brackets in a text, and of messages in a descriptor
	maxNameBytes = 500        // of a full name
	maxNameParts = 40         // of a dotted name
	maxOneofs    = 2000       // in a message, optional fields of proto3 included; linking them takes quadratic time
	maxReserved  = 4000       // reserved statements in a text, for the same reason
	maxLookups   = 20_000_000 // tokens, times the files and scopes that a name is searched in
)

func tooManyTokens() error { return fmt.Errorf("more than %d tokens", maxTokens) }

func isWordByte(c byte) bool {
	return c == '_' || (c >= '0' && c <= '9') || (c|0x20 >= 'a' && c|0x20 <= 'z')
}

// tokenLength returns the length of the token or comment at the start of text.
func tokenLength(text string) int {
	n := 1
	switch c := text[0]; {
	case strings.HasPrefix(text, "//"):
		line, _, _ := strings.Cut(text, "\n")
		n = len(line)
	case strings.HasPrefix(text, "/*"):
		comment, _, _ := strings.Cut(text[2:], "*/")
		n = len(comment) + 4
	case c == '"' || c == '\'':
		for ; n < len(text) && text[n] != c && text[n] != '\n'; n++ {
			if text[n] == '\\' {
				n++
			}
		}
		n++
	case isWordByte(c):
		for n < len(text) && isWordByte(text[n]) {
			n++
		}
	}
	return min(n, len(text))
}

// CheckLineEnds refuses a text in which a // comment runs past a carriage return and over
// declarations. Only a line feed ends such a comment, so they would be lost without a sign.
func CheckLineEnds(text string) error {
	if !strings.Contains(text, "\r") {
		return nil
	}
	for text != "" {
		token := text[:tokenLength(text)]
		text = text[len(token):]
		if !strings.HasPrefix(token, "//") {
			continue
		}
		for line := range strings.SplitSeq(token, "\r") {
			if code, _, _ := strings.Cut(line, "//"); strings.ContainsAny(code, ";{}") {
				return fmt.Errorf("a // comment hides %s, because a carriage return does not end it; use LF or CRLF line ends", limits.Quote(line))
			}
		}
	}
	return nil
}

// measureText returns the number of tokens, or an error for a text beyond the limits.
func measureText(text string) (tokens int, err error) {
	depth := 0
	dots := 0
	reserved := 0
	for {
		text = strings.TrimLeft(text, " \t\r\n")
		if text == "" {
			return tokens, nil
		}
		n := tokenLength(text)
		switch text[0] {
		case '{', '[', '<':
			depth = depth + 1
			dots = 0
		case '}', ']', '>':
			depth = max(depth-1, 0)
		case ';', '=', ',', ':':
			dots = 0
		case '.':
			dots++
		}
		if text[:n] == "reserved" {
			reserved++
		}
		tokens++
		switch {
		case reserved > maxReserved:
			return 0, fmt.Errorf("more than %d reserved statements", maxReserved)
		case tokens > maxTokens:
			return 0, tooManyTokens()
		case depth > maxNesting:
			return 0, fmt.Errorf("nested more than %d levels deep", maxNesting)
		case dots > 2*maxNameParts || (isWordByte(text[0]) && n > maxNameBytes):
			return 0, nameTooLong()
		}
		text = text[n:]
	}
}

func nameTooLong() error {
	return fmt.Errorf("a name has more than %d bytes or %d parts", maxNameBytes, maxNameParts)
}

// countFields bounds the fields that unmarshaling data can create, by counting
// inside every value that might be a message.
func countFields(data []byte, depth int) (n int) {
	for len(data) > 0 && n <= maxTokens && depth <= maxNesting {
		number, typ, size := protowire.ConsumeTag(data)
		if size < 0 {
			break
		}
		value := data[size:]
		size = protowire.ConsumeFieldValue(number, typ, value)
		if size < 0 {
			break
		}
		n++
		switch typ {
		case protowire.BytesType:
			inner, _ := protowire.ConsumeBytes(value)
			n += countFields(inner, depth+1)
		case protowire.StartGroupType:
			n += size / 2
		}
		data = value[size:]
	}
	return n
}

// measureFile returns the most parts in the name of a scope of file, or an error
// for a file beyond the limits.
func measureFile(file *descriptorpb.FileDescriptorProto) (int, error) {
	deepest := 0
	longest := 0
	oneofs := 0
	var visit func(messages []*descriptorpb.DescriptorProto, parts, size int)
	visit = func(messages []*descriptorpb.DescriptorProto, parts, size int) {
		deepest = max(deepest, parts)
		longest = max(longest, size)
		for _, m := range messages {
			oneofs = max(oneofs, len(m.OneofDecl))
			visit(m.NestedType, parts+1, size+1+len(m.GetName()))
			for _, e := range m.EnumType {
				longest = max(longest, size+len(m.GetName())+len(e.GetName()))
			}
		}
	}
	visit(file.MessageType, 1+strings.Count(file.GetPackage(), "."), len(file.GetPackage()))
	for _, e := range file.EnumType {
		longest = max(longest, len(e.GetName()))
	}
	for _, s := range file.Service {
		longest = max(longest, len(s.GetName()))
	}
	if deepest > maxNameParts || longest > maxNameBytes {
		return 0, nameTooLong()
	}
	if oneofs > maxOneofs {
		return 0, fmt.Errorf("a message has more than %d oneofs and optional fields", maxOneofs)
	}
	return deepest, nil
}

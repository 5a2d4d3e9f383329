package consume

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/clientkit/recordtext"
)

const placeholders = `%t topic, %p partition, %o offset, %k key, %v value, %h headers, %d timestamp in milliseconds, %D time, and \t, \n, \\ and %%`

// template is a line for each record. Its placeholders are like those of rpk.
type template []piece

// piece is a placeholder's letter, or else text.
type piece struct {
	letter byte
	text   string
}

func parseTemplate(text string) (t template, err error) {
	escapes := map[string]string{`\t`: "\t", `\n`: "\n", `\\`: `\`, "%%": "%"}
	for text != "" {
		n := strings.IndexAny(text, `%\`)
		token := text[:min(2, len(text))]
		switch {
		case n < 0:
			token = text
			t = append(t, piece{text: token})
		case n > 0:
			token = text[:n]
			t = append(t, piece{text: token})
		case escapes[token] != "":
			t = append(t, piece{text: escapes[token]})
		case len(token) == 2 && token[0] == '%' && strings.Contains("tpokvhdD", token[1:]):
			t = append(t, piece{letter: token[1]})
		default:
			return nil, fmt.Errorf("%s is not one of %s", strings.ToValidUTF8(token, ""), placeholders)
		}
		text = text[len(token):]
	}
	if !slices.ContainsFunc(t, func(p piece) bool { return p.letter != 0 }) {
		return nil, fmt.Errorf("it has none of %s", placeholders)
	}
	// The printer ends each line, and the users of other tools are used to doing that.
	if t[len(t)-1].text == "\n" {
		t = t[:len(t)-1]
	}
	return t, nil
}

// append appends the line of a record, and reports to s what it prints for stored bytes.
func (t template) append(dst []byte, c *recordtext.Candidate, s *standIns) []byte {
	r := c.Record
	start := len(dst)
	for _, p := range t {
		switch p.letter {
		case 't':
			dst = append(dst, r.Topic...)
		case 'p':
			dst = strconv.AppendInt(dst, int64(r.Partition), 10)
		case 'o':
			dst = strconv.AppendInt(dst, r.Offset, 10)
		case 'k':
			dst = s.appendText(dst, "a key", c.DecodeKey(), r.Key)
		case 'v':
			dst = s.appendText(dst, "a value", c.DecodeValue(), r.Value)
		case 'h':
			dst = appendHeaders(dst, c, s)
		case 'd':
			dst = strconv.AppendInt(dst, r.Timestamp.UnixMilli(), 10)
		case 'D':
			dst = r.Timestamp.UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
		default:
			dst = append(dst, p.text...)
		}
	}
	s.checkLine(dst[start:])
	return dst
}

func appendHeaders(dst []byte, c *recordtext.Candidate, s *standIns) []byte {
	for i, h := range c.Record.Headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		name := []byte(h.Key)
		dst = s.appendText(dst, "a header", recordtext.Decoded{Format: "text", Text: name}, name)
		dst = s.appendText(append(dst, '='), "a header", c.DecodeHeader(h), h.Value)
	}
	return dst
}

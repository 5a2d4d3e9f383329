package postgres

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/jsonstring"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

var (
	errSyntax      = errors.New("the text is not valid for the type")
	errDimensions  = errors.New("arrays of more than one dimension are not supported")
	errNullElement = errors.New("an array of an enum cannot hold null")
)

// view returns text as a string without a copy.
func view(text []byte) string { return connect.TextValue(text).Text() }

// syntax replaces an error that quotes the value.
func syntax(err error) error {
	if err != nil {
		return errSyntax
	}
	return nil
}

func parseText(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	return connect.TextValue(text), nil
}

// parseBool also parses a single bit and the expression of a default.
func parseBool(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	switch string(text) {
	case "t", "true", "1":
		return connect.BoolValue(true), nil
	case "f", "false", "0", "":
		return connect.BoolValue(false), nil
	}
	return connect.Value{}, errSyntax
}

func parseInt16(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	n, err := strconv.ParseInt(view(text), 10, 16)
	return connect.Int16Value(int16(n)), syntax(err)
}

func parseInt32(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	n, err := strconv.ParseInt(view(text), 10, 32)
	return connect.Int32Value(int32(n)), syntax(err)
}

func parseInt64(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	n, err := strconv.ParseInt(view(text), 10, 64)
	return connect.Int64Value(n), syntax(err)
}

func parseFloat32(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	f, err := strconv.ParseFloat(view(text), 32)
	return connect.Float32Value(float32(f)), syntax(err)
}

func parseFloat64(_ *cdc.Scratch, text []byte) (connect.Value, error) {
	f, err := strconv.ParseFloat(view(text), 64)
	return connect.Float64Value(f), syntax(err)
}

// moneyNumber converts an amount in any locale, such as -$1,234.50, to a plain number.
func moneyNumber(s *cdc.Scratch, text []byte, scale int) []byte {
	start := len(s.Buffer)
	s.Buffer = dbconn.AppendMoney(s.Buffer, text, scale)
	return s.Buffer[start:]
}

// parseBits returns the bits as a little-endian number without its leading zero bytes.
func parseBits(s *cdc.Scratch, text []byte) (connect.Value, error) {
	start := len(s.Buffer)
	text = bytes.TrimLeft(text, "0")
	for i := range text {
		bit := text[len(text)-1-i] - '0'
		if bit > 1 {
			return connect.Value{}, errSyntax
		}
		if i%8 == 0 {
			s.Buffer = append(s.Buffer, 0)
		}
		s.Buffer[len(s.Buffer)-1] |= bit << (i % 8)
	}
	return s.Bytes(start), nil
}

func decodeBytea(s *cdc.Scratch, text []byte) ([]byte, error) {
	digits, found := bytes.CutPrefix(text, []byte(`\x`))
	if !found {
		return nil, errSyntax
	}
	return decodeHex(s, digits)
}

func decodeHex(s *cdc.Scratch, digits []byte) (_ []byte, err error) {
	start := len(s.Buffer)
	s.Buffer, err = hex.AppendDecode(s.Buffer, digits)
	return s.Buffer[start:], syntax(err)
}

// cutItem returns the element of an array or hstore at the start of text, which is nil for NULL.
// With a nil Scratch it only finds the end.
func cutItem(s *cdc.Scratch, text []byte) (item, rest []byte, err error) {
	if len(text) == 0 {
		return nil, nil, errSyntax
	}
	if text[0] != '"' {
		end := bytes.IndexByte(text, ',')
		if end < 0 {
			end = len(text)
		}
		item = text[:end]
		if string(item) == "NULL" {
			item = nil
		}
		return item, text[end:], nil
	}
	end := 1
	escaped := false
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' {
			end = end + 1
			escaped = true
		}
	}
	if end >= len(text) {
		return nil, nil, errSyntax
	}
	item = text[1:end]
	if escaped && s != nil {
		start := len(s.Buffer)
		for i := 0; i < len(item); i++ {
			if item[i] == '\\' {
				i++
			}
			s.Buffer = append(s.Buffer, item[i])
		}
		item = s.Buffer[start:]
	}
	return item, text[end+1:], nil
}

// countItems counts the items of a list in which they are followed by commas or by =>.
func countItems(text []byte) (n int, err error) {
	for ; len(text) > 0 && err == nil; n++ {
		_, text, err = cutItem(nil, text)
		text = skipSeparator(text)
	}
	return n, err
}

func skipSeparator(text []byte) []byte {
	for _, separator := range [...]string{", ", ",", "=>"} {
		if strings.HasPrefix(view(text), separator) {
			return text[len(separator):]
		}
	}
	return text
}

// parseItems parses the elements of an array, or the keys and values of an hstore in turn.
func parseItems(s *cdc.Scratch, text []byte, parse parser) ([]connect.Value, error) {
	n, err := countItems(text)
	if err != nil {
		return nil, err
	}
	values := s.Values(n)
	for i := range values {
		item, rest, _ := cutItem(s, text) // countItems has checked it
		text = skipSeparator(rest)
		if item != nil {
			values[i], err = parse(s, item)
			if err != nil {
				return nil, err
			}
		}
	}
	return values, nil
}

// parseArray ignores the bounds that precede an array whose first index is not 1.
func parseArray(s *cdc.Scratch, text []byte, schema *connect.Schema, parse parser) (connect.Value, error) {
	if len(text) > 0 && text[0] == '[' {
		text = text[bytes.IndexByte(text, '=')+1:]
	}
	if len(text) < 2 || text[0] != '{' || text[len(text)-1] != '}' {
		return connect.Value{}, errSyntax
	}
	if text[1] == '{' {
		return connect.Value{}, errDimensions
	}
	elements, err := parseItems(s, text[1:len(text)-1], parse)
	for _, element := range elements {
		if element.IsNull() && !schema.Values().Optional() {
			err = errNullElement
		}
	}
	return connect.ArrayValue(schema, elements), err
}

func parseHstore(s *cdc.Scratch, text []byte) ([]connect.Value, error) {
	pairs, err := parseItems(s, bytes.TrimSpace(text), parseText)
	if len(pairs)%2 != 0 {
		return nil, errSyntax
	}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i].IsNull() {
			return nil, errSyntax
		}
	}
	return pairs, err
}

func parseHstoreJSON(s *cdc.Scratch, text []byte) (connect.Value, error) {
	pairs, err := parseHstore(s, text)
	return hstoreJSON(s, pairs), err
}

func hstoreJSON(s *cdc.Scratch, pairs []connect.Value) connect.Value {
	start := len(s.Buffer)
	s.Buffer = append(s.Buffer, '{')
	for i, v := range pairs {
		if i > 0 {
			s.Buffer = append(s.Buffer, ",:"[i%2])
		}
		if v.IsNull() {
			s.Buffer = append(s.Buffer, "null"...)
		} else {
			s.Buffer = jsonstring.AppendUnchecked(s.Buffer, v.Bytes())
		}
	}
	s.Buffer = append(s.Buffer, '}')
	return s.Text(start)
}

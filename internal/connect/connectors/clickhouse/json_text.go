package clickhouse

import (
	"fmt"
	"strconv"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/clickhouse/rowbinary"
	"barnabas/internal/connect/convert/unavailable"
	"barnabas/internal/formats/schemas/jsonscan"
)

// appendJSONText appends JSON from StringConverter, or that JsonConverter has passed on. The text is sent as it is,
// which keeps all digits of its numbers, unless it is a change event or has fields to rearrange.
func (w *rowWriter) appendJSONText(dst []byte, text connect.Value) ([]byte, error) {
	if w.isFlatRow(text.Text()) {
		return appendLine(dst, text.Text()), nil
	}
	w.reset()
	v, err := w.decoder.Decode(text.Bytes())
	switch {
	case err == nil && v.Type() == connect.Map:
	case text.Type() == connect.String: // It may hold several rows. The server judges it.
		return appendLine(dst, text.Text()), nil
	default:
		return nil, fmt.Errorf("the value is %v, and a row needs a JSON object", v.Type())
	}
	row, err := w.appendFields(dst, jsonRows, v)
	if err != nil || text.Type() != connect.String || isEvent(v) || len(w.table.nested) > 0 {
		return row, err
	}
	return appendLine(dst, text.Text()), nil
}

// rewriteTimes replaces the times in the JSON at rows[start:], so that their meaning does not depend on the server's version
// and settings. A string may hold several rows, or something that is no JSON, which is left to the server.
func (w *rowWriter) rewriteTimes(rows []byte, start int) (_ []byte, err error) {
	w.scratch = append(w.scratch[:0], rows[start:]...)
	w.encoder.TimeFormat = nil
	in := jsonscan.Scanner{Text: connect.BytesValue(w.scratch).Text()}
	dst := rows[:start]
	for {
		// Copy what separates the members and the rows.
		from := in.Pos
		for strings.IndexByte("{},[", in.Peek()) >= 0 {
			in.Pos++
		}
		dst = append(dst, in.Text[from:in.Pos]...)
		if in.Peek() != '"' {
			return append(dst, in.Text[in.Pos:]...), nil
		}
		var name string
		dst, name = rowbinary.CopyName(dst, &in)
		i := w.table.columnOf(name)
		if i < 0 {
			dst = append(dst, in.Unchecked()...)
			continue
		}
		c := &w.table.columns[i]
		dst, err = w.encoder.RewriteTimes(dst, c.kind, &in, &w.table.times)
		if err := w.noteOutcome(c, err); err != nil {
			return nil, err
		}
	}
}

// isFlatRow reports whether text is one object of scalars, each of which fits a column. It allocates nothing.
func (w *rowWriter) isFlatRow(text string) bool {
	in := jsonscan.Scanner{Text: text}
	if !in.Accept('{') {
		return false
	}
	for more := true; more; more = in.Accept(',') {
		if in.Peek() != '"' {
			return false
		}
		name, escaped, missing := in.Quoted()
		i := w.table.columnOf(name)
		if escaped || missing != "" || i < 0 || !in.Accept(':') {
			return false
		}
		v, ok := scanScalar(&in)
		if !ok || unavailable.Is(v, w.placeholder) || w.check(&w.table.columns[i], v) != nil {
			return false
		}
	}
	return in.Accept('}') && in.Peek() == 0 && in.Pos == len(text)
}

// scanScalar reads a value that is neither an array nor an object. A number is returned as an Int64 if it is a short whole
// one, and otherwise as its text.
func scanScalar(in *jsonscan.Scanner) (v connect.Value, ok bool) {
	const maxDigits = 18
	switch in.Peek() {
	case '"':
		content, _, missing := in.Quoted()
		return connect.StringValue(content), missing == ""
	case 't', 'f', 'n':
		return v, in.Literal("true") || in.Literal("false") || in.Literal("null")
	}
	number, whole := in.Number()
	if !whole || len(number) > maxDigits {
		return connect.StringValue(number), number != ""
	}
	n, err := strconv.ParseInt(number, 10, 64)
	return connect.Int64Value(n), err == nil
}

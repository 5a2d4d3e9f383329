package file

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/connect"
)

const (
	// delimiters are those that csv.delimiter=auto chooses from.
	delimiters = ",;\t|"
	// maxColumns is the width of Excel's sheets.
	maxColumns = 16384
	// maxSchemas bounds the schemas that a task keeps for reuse.
	maxSchemas = 256
)

// csvLayout is what the start of a CSV file says about its rows.
type csvLayout struct {
	delimiter byte
	// spaced is set if the header has a space after each delimiter, which the rows then have too.
	spaced bool
	// firstLine is the number of lines before the first row of data.
	firstLine int64
	// header holds the trimmed cells of the header row, and is nil if there is none.
	header []string
	// all has a field for each column. named lacks the columns at the end that have no name,
	// which spreadsheets add for cells that were once used.
	all, named *connect.Schema
}

// headerReader reads the start of a CSV file.
type headerReader struct {
	*directoryConnector
	rowSplitter
	encoding encoding
	text     []byte // what has not been read
	final    bool
	line     int64
}

// readLayout returns errIncomplete until the header and the row after it are complete, so
// that the result does not depend on when it is called.
func (h *headerReader) readLayout(schemas map[string]*connect.Schema) (*csvLayout, error) {
	for range h.skipLines {
		if _, ok := h.nextLine(); !ok {
			return nil, errIncomplete
		}
	}
	candidates := h.candidates()
	h.skipBlank(candidates)
	if len(h.text) == 0 {
		return nil, errIncomplete
	}
	delimiter, err := h.chooseDelimiter(candidates)
	if err != nil {
		return nil, err
	}
	layout := &csvLayout{delimiter: delimiter, firstLine: h.line}
	end, err := h.split(h.text, delimiter, h.final)
	if err != nil {
		return nil, err
	}
	if len(h.fields) > maxColumns {
		return nil, fmt.Errorf("the row has more than %d columns", maxColumns)
	}
	names := make([]string, len(h.fields))
	if h.hasHeader {
		if err := h.encoding.check(h.text[:end]); err != nil {
			return nil, err
		}
		for i, cell := range h.fields {
			names[i] = string(bytes.TrimSpace(cell))
		}
		layout.header = names
		layout.spaced = len(h.fields) > 1 && !slices.ContainsFunc(h.fields[1:], func(cell []byte) bool { return len(cell) == 0 || cell[0] != ' ' })
		layout.firstLine += 1 + countLines(h.text[:end])
	}
	if len(h.columns) > 0 {
		names = h.columns
	}
	named := len(names)
	for h.hasHeader && named > 1 && names[named-1] == "" {
		named--
	}
	layout.all = rowSchema(schemas, names)
	layout.named = rowSchema(schemas, names[:named])
	return layout, nil
}

func (h *headerReader) nextLine() (line []byte, ok bool) {
	text := h.text[skipPadding(h.text):]
	end := indexLineEnd(text)
	if end < 0 {
		return nil, false
	}
	h.text = text[afterLineEnd(text, end):]
	h.line = h.line + 1
	return text[:end], true
}

// skipBlank skips the lines that hold nothing but delimiters, empty quotes and spaces.
func (h *headerReader) skipBlank(delimiters string) {
	for {
		h.text = h.text[skipPadding(h.text):]
		ahead := *h
		if line, ok := ahead.nextLine(); !ok || len(bytes.Trim(line, delimiters+`" `)) > 0 {
			return
		}
		h.text = ahead.text
		h.line = ahead.line
	}
}

// candidates returns the possible delimiters. It consumes Excel's line "sep=;".
func (h *headerReader) candidates() string {
	candidates := delimiters
	ahead := *h
	line, _ := ahead.nextLine()
	line = bytes.Trim(line, `"`)
	if len(line) >= 5 && bytes.EqualFold(line[:4], []byte("sep=")) && len(bytes.Trim(line[5:], delimiters+`" `)) == 0 {
		candidates = string(line[4:5])
		h.text = ahead.text
		h.line = ahead.line
	}
	if h.delimiter != "auto" {
		return h.delimiter
	}
	return candidates
}

// rowShape counts the fields of a row, and those that are not blank. It is zero for a bad row.
type rowShape struct{ fields, filled int }

// shapes returns those of the next rows that are not blank, at most n.
func (h *headerReader) shapes(delimiter byte, n int) (shapes []rowShape, incomplete bool) {
	for text := h.text; len(shapes) < n; {
		text = bytes.TrimLeft(text, "\r\n")
		text = text[skipPadding(text):]
		if len(text) == 0 {
			return shapes, !h.final
		}
		switch end, err := h.split(text, delimiter, h.final); {
		case errors.Is(err, errIncomplete):
			return shapes, true
		case err != nil:
			return append(shapes, rowShape{}), false
		default:
			text = text[end:]
			if h.filled() > 0 {
				shapes = append(shapes, rowShape{fields: len(h.fields), filled: h.filled()})
			}
		}
	}
	return shapes, false
}

// chooseDelimiter prefers one that splits the first two rows alike, and then the most frequent.
func (h *headerReader) chooseDelimiter(candidates string) (best byte, _ error) {
	best = candidates[0]
	bestScore := 0
	tie := byte(0)
	waiting := false
	for _, delimiter := range []byte(candidates) {
		shapes, incomplete := h.shapes(delimiter, 2)
		if len(shapes) == 0 || shapes[0].fields < 2 {
			waiting = waiting || (len(shapes) == 0 && incomplete)
			continue
		}
		// Without a header the first row is data, and must not wait for another.
		score := shapes[0].fields
		waiting = waiting || (incomplete && h.hasHeader)
		if h.hasHeader && len(shapes) == 2 && shapes[1].fields == score {
			score += lineLimit
		}
		if score > bestScore {
			best = delimiter
			bestScore = score
			tie = 0
		} else if score == bestScore {
			tie = delimiter
		}
	}
	switch {
	case len(candidates) == 1:
	case waiting:
		return 0, errIncomplete
	case tie != 0:
		return 0, fmt.Errorf("the delimiter could be %q or %q; set csv.delimiter", best, tie)
	}
	return best, nil
}

// checkForTitle refuses a header that names at most half of the columns of the table below
// it. Such a row is usually a title, or the upper part of a header. It runs after readLayout.
func (h *headerReader) checkForTitle(layout *csvLayout) error {
	if h.trustHeader || len(layout.header) == 0 {
		return nil
	}
	candidates := string(layout.delimiter)
	if h.delimiter == "auto" && len(layout.header) == 1 {
		candidates = delimiters
	}
	for _, delimiter := range []byte(candidates) {
		shapes, _ := h.shapes(delimiter, 10)
		for i := 2; i < len(shapes); i++ {
			// The first column of a table with row labels has no name.
			named := max(shapes[0].filled, 1)
			if layout.header[0] == "" {
				named++
			}
			if shapes[i-1].filled >= 2*named && shapes[i-1].fields == shapes[i].fields {
				return errors.New("the header names few of the columns and may be a title; set csv.skip.lines to the number of lines above the header, or to 0 if this is the header")
			}
		}
	}
	return nil
}

// rowSchema returns a struct of optional strings. An empty name becomes column_N, and a
// repeated one gets the suffix _2, _3 and so on.
func rowSchema(schemas map[string]*connect.Schema, names []string) *connect.Schema {
	key := strings.Join(names, "\x00")
	if s := schemas[key]; s != nil {
		return s
	}
	spec := connect.SchemaSpec{Type: connect.Struct}
	written := map[string]bool{}
	given := map[string]bool{}
	repeats := map[string]int{}
	for _, name := range names {
		written[name] = true
	}
	for i, name := range names {
		base := name
		if name == "" {
			base = "column_" + strconv.Itoa(i+1)
		}
		unique := base
		for given[unique] || (unique != name && written[unique]) {
			repeats[base]++
			unique = base + "_" + strconv.Itoa(repeats[base]+1)
		}
		given[unique] = true
		spec.Fields = append(spec.Fields, connect.Field{Name: unique, Schema: connect.Primitive(connect.String, true)})
	}
	if len(schemas) >= maxSchemas {
		clear(schemas)
	}
	schemas[key] = connect.MustSchema(spec)
	return schemas[key]
}

// isHeader reports whether a row repeats the header, as it does in concatenated files.
func (l *csvLayout) isHeader(fields [][]byte) bool {
	return len(l.header) > 1 && slices.EqualFunc(fields, l.header, func(field []byte, name string) bool { return string(bytes.TrimSpace(field)) == name })
}

// schemaFor returns the schema of a row, or says why it does not fit.
func (l *csvLayout) schemaFor(fields [][]byte, padShort bool) (*connect.Schema, error) {
	used := len(fields)
	for used > 0 && isBlank(fields[used-1]) {
		used--
	}
	switch named := len(l.named.Fields()); {
	case used > len(l.all.Fields()):
		return nil, fmt.Errorf("the row has %d fields and the file has %d columns; quote the fields that contain %q", used, named, l.delimiter)
	case used > named:
		return l.all, nil
	case len(fields) < named && !padShort:
		return nil, fmt.Errorf("the row has %d fields and the file has %d columns; csv.pad.short.rows=true fills the rest with nulls", len(fields), named)
	}
	return l.named, nil
}

package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/jsonvalue"
)

// windowSize is how much of a file one poll reads, unless a record is longer.
const windowSize = 256 << 10

// readBuffers holds what a task reuses for all files.
type readBuffers struct {
	buffer, decoded []byte
	rows            rowSplitter
	json            jsonvalue.Decoder
	jsonChange      string // how json has changed a value of the current line, if at all
	schemas         map[string]*connect.Schema
	values          []connect.Value
	headers         [2]connect.Header
	record          connect.Record
}

// fileReader reads one window of a file.
type fileReader struct {
	*directorySource
	*readBuffers
	batch    connect.Batch
	f        *listedFile
	file     *os.File
	encoding encoding
	time     time.Time
}

// read adds the records of one window, and reports whether the file may have more.
func (s *directorySource) read(ctx context.Context, batch connect.Batch, f *listedFile) (more bool, _ error) {
	start := f.cursor.position
	err := s.withFile(f, func(file *os.File) error {
		r := fileReader{directorySource: s, readBuffers: &s.reader, batch: batch, f: f, file: file, time: time.Now()}
		return r.read(ctx)
	})
	switch {
	case errors.Is(err, errStale):
		// The rest of this file comes before its successor, so the next scan orders them again.
		f.inspected = false
		f.verified = false
		s.queue = s.queue[:1]
		return false, nil
	case err != nil:
		return false, err
	case f.cursor.position == start:
		f.drained = true
		return false, nil
	}
	return f.cursor.position < f.size, batch.Mark(f.cursor.partition, f.cursor.offset())
}

// window reads size bytes at most, and reports whether they reach the end of the file as it
// was scanned.
func (r *fileReader) window(at int64, size int) (raw []byte, last bool, err error) {
	n := min(int64(size), r.f.size-at)
	if int64(len(r.buffer)) < n {
		r.buffer = make([]byte, n)
	}
	raw, err = readAt(r.file, r.buffer[:n], at)
	if err == nil && int64(len(raw)) < n {
		err = errStale
	}
	return raw, at+n == r.f.size, err
}

// windowLimit is the size of a window that holds any record within the limit.
func (r *fileReader) windowLimit() int { return tailSize + (r.maxLine+16)*r.encoding.width() }

func (r *fileReader) read(ctx context.Context) error {
	head, _, err := r.window(0, signatureSize)
	if err != nil {
		return err
	}
	r.encoding, err = r.encodingOf(head)
	if err != nil {
		return r.reject(ctx, 1, err)
	}
	if !r.hasSignature(head) {
		return errStale
	}
	if r.format == "jsonl" && startsDocument(r.encoding.decode(&r.decoded, head)) {
		return r.reject(ctx, 1, errors.New("the file is one JSON document on many lines; write one value a line, as jq -c does"))
	}
	if r.format == "csv" && r.f.layout == nil {
		if err := r.readLayout(ctx); err != nil || r.f.layout == nil {
			return err
		}
	}
	r.rows.spaced = r.f.layout != nil && r.f.layout.spaced
	c := r.f.cursor
	for size, tail := windowSize, c.tailLength(); ; size = min(4*size, r.windowLimit()) {
		raw, last, err := r.window(c.position-int64(tail), size)
		if err != nil {
			return err
		}
		if !c.hasTail(raw) || (c.position == 0 && !r.hasSignature(raw)) {
			return errStale
		}
		n, err := r.addRecords(ctx, raw[:tail], raw[tail:], last && r.f.quiet)
		if err != nil || n > 0 || last || size >= r.windowLimit() {
			c.advance(raw[:tail+n])
			return err
		}
	}
}

// hasSignature reports whether the start of the file is still what the scan saw. A cursor
// that has read nothing has no other way to notice a rotation.
func (r *fileReader) hasSignature(raw []byte) bool {
	signature, _ := signatureOf(r.encoding.signed(&r.decoded, raw[:min(len(raw), signatureSize)]), r.hasHeader)
	return signature == r.f.cursor.signature
}

// startsDocument reports whether the first line only opens an array or object. Later lines
// of such a file may be valid JSON by themselves.
func startsDocument(head []byte) bool {
	head = head[skipPadding(head):]
	first := string(bytes.TrimSpace(head[:max(indexLineEnd(head), 0)]))
	return first == "[" || first == "{"
}

// readLayout leaves the layout nil if the header is incomplete or has been rejected.
func (r *fileReader) readLayout(ctx context.Context) error {
	for size := 16 << 10; ; size *= 4 {
		raw, last, err := r.window(0, size)
		if err != nil {
			return err
		}
		h := headerReader{directoryConnector: r.directoryConnector, encoding: r.encoding, text: r.encoding.decode(&r.decoded, raw), final: last && r.f.quiet}
		layout, err := h.readLayout(r.schemas)
		if err == nil && r.f.cursor.line <= layout.firstLine {
			err = h.checkForTitle(layout)
		}
		switch incomplete := errors.Is(err, errIncomplete); {
		case err == nil:
			r.f.layout = layout
			return nil
		case !incomplete:
			return r.reject(ctx, h.line+1, fmt.Errorf("the file is skipped: %w", err))
		case last:
			return nil
		case size > 2*r.windowLimit():
			return r.reject(ctx, h.line+1, fmt.Errorf("the file is skipped: its first rows are longer than max.line.bytes (%d), or a quote in them is not closed; setting csv.delimiter may help", r.maxLine))
		}
	}
}

func (r *fileReader) reject(ctx context.Context, line int64, cause error) error {
	return r.task.Reject(ctx, nil, fmt.Errorf("%s, line %d: %w", filepath.Join(r.directory, r.f.name), line, cause))
}

// finishLine returns how much of text ends the line that was read last: the LF of a CRLF, or
// the ending of a line that was read without one when its file was quiet.
func (r *fileReader) finishLine(before, text []byte) int {
	if len(before) < r.encoding.width() || len(text) == 0 || r.f.cursor.skipping {
		return 0
	}
	var scratch []byte
	switch last := r.encoding.decode(&scratch, before[len(before)-r.encoding.width():]); {
	case string(last) == "\r" && text[0] == '\n':
		return 1
	case indexLineEnd(last) < 0 && indexLineEnd(text[:1]) == 0 && string(last) != "\x00":
		return afterLineEnd(text, 0)
	}
	return 0
}

// addRecords adds the complete records of raw, counts their lines, and returns their length.
func (r *fileReader) addRecords(ctx context.Context, before, raw []byte, final bool) (int, error) {
	text := r.encoding.decode(&r.decoded, raw)
	c := r.f.cursor
	done := r.finishLine(before, text)
	for done < len(text) {
		padding := skipPadding(text[done:])
		rest := text[done+padding:]
		if len(rest) == 0 || padding > tailSize {
			// Only a run of zeros is consumed by itself, as finishLine expects.
			if zeros := bytes.LastIndexByte(text[done:done+padding], 0) + 1; zeros > 0 {
				done += zeros
				continue
			}
		}
		if len(rest) == 0 {
			break
		}
		end, fault := r.frame(rest, final)
		if errors.Is(fault, errIncomplete) {
			break
		}
		if fault == nil && end == len(rest) && r.encoding.isNarrowLine(raw[r.encoding.rawLength(text[:done]):]) {
			fault = errors.New("8-bit text follows UTF-16 text; save the file as UTF-8")
		}
		if err := r.addRecord(ctx, rest[:end], fault); err != nil {
			return 0, err
		}
		c.skipping = end == len(rest) && (c.skipping || end > r.maxLine)
		if !c.skipping {
			c.line++
		}
		if r.f.layout != nil && len(r.rows.unquoted) > 0 {
			c.line += countLines(rest[:end])
		}
		if end < len(rest) {
			end = afterLineEnd(rest, end)
		}
		done += padding + end
	}
	return r.encoding.rawLength(text[:done]), nil
}

// isData reports whether the cursor is at a record, and not in a header or a rejected line.
func (r *fileReader) isData() bool {
	return !r.f.cursor.skipping && (r.f.layout == nil || r.f.cursor.line >= r.f.layout.firstLine)
}

// frame returns the length of the first record of text. A bad record is one line long, so
// that a stray quote does not take good rows with it.
func (r *fileReader) frame(text []byte, final bool) (end int, fault error) {
	limited := text[:min(len(text), r.maxLine+1)]
	tooLong := len(limited) > r.maxLine
	if r.f.layout != nil && r.isData() {
		end, fault = r.rows.split(limited, r.f.layout.delimiter, final && !tooLong)
		if fault == nil || (errors.Is(fault, errIncomplete) && !tooLong) {
			return end, fault
		}
	}
	end = indexLineEnd(text)
	if end < 0 {
		end = len(text)
		if !final && !tooLong && !r.f.cursor.skipping {
			return 0, errIncomplete
		}
	}
	switch {
	case end > r.maxLine:
		fault = fmt.Errorf("the line is longer than max.line.bytes (%d)", r.maxLine)
	case errors.Is(fault, errIncomplete):
		fault = fmt.Errorf("a quoted field is not closed within max.line.bytes (%d)", r.maxLine)
	}
	return end, fault
}

func (r *fileReader) addRecord(ctx context.Context, text []byte, fault error) error {
	if !r.isData() {
		return nil
	}
	line := r.f.cursor.line + 1
	value := connect.Value{}
	found := false
	if fault == nil {
		value, found, fault = r.parse(text)
	}
	if fault != nil {
		return r.reject(ctx, line, fault)
	}
	if !found {
		return nil
	}
	r.record = connect.Record{Topic: r.topic, Value: value, Timestamp: r.time}
	if r.addHeaders {
		r.headers[0] = connect.Header{Key: "file.name", Value: connect.StringValue(r.f.name).As(connect.Primitive(connect.String, false))}
		r.headers[1] = connect.Header{Key: "file.line", Value: connect.Int64Value(line).As(connect.Primitive(connect.Int64, false))}
		r.record.Headers = r.headers[:]
	}
	return r.batch.Add(&r.record)
}

// parse finds no value in a blank line of CSV or JSON Lines, or in a repeated header.
func (r *fileReader) parse(text []byte) (v connect.Value, found bool, _ error) {
	// Zeros and the end-of-file character of DOS may follow a last line directly.
	if trimmed := bytes.TrimRight(text, "\x00\x1a"); len(trimmed) < len(text) {
		text = trimmed
		if r.format == "csv" {
			if _, err := r.rows.split(text, r.f.layout.delimiter, true); err != nil {
				return v, false, err
			}
		}
	}
	if err := r.encoding.check(text); err != nil {
		return v, false, err
	}
	if r.format == "csv" {
		return r.parseRow()
	}
	if r.format == "lines" {
		return connect.TextValue(text).As(connect.Primitive(connect.String, false)), true, nil
	}
	if isBlank(text) {
		return v, false, nil
	}
	r.jsonChange = ""
	v, err := r.json.Decode(text)
	if err != nil {
		return v, false, fmt.Errorf("the line is not one JSON value: %w", err)
	}
	if r.jsonChange != "" {
		r.task.NoteAltered(nil, r.jsonChange)
		r.task.WarnOnce("this is the first line of JSON with an altered value; format=lines keeps the text", "file", r.f.name, "line", r.f.cursor.line+1)
	}
	return v, true, nil
}

func (b *readBuffers) noteChange(kind codec.Change) { b.jsonChange, _ = kind.Describe() }

// parseRow makes a struct of the fields that frame has split.
func (r *fileReader) parseRow() (v connect.Value, found bool, _ error) {
	fields := r.rows.fields
	layout := r.f.layout
	if len(fields) == 0 || (isBlank(fields[0]) && r.rows.filled() == 0) || layout.isHeader(fields) {
		return v, false, nil
	}
	schema, err := layout.schemaFor(fields, r.padShort)
	if err != nil {
		return v, false, err
	}
	r.values = r.values[:0]
	for i := range schema.Fields() {
		v = connect.Value{}
		if i < len(fields) && len(fields[i]) > 0 {
			v = connect.TextValue(fields[i])
		}
		r.values = append(r.values, v)
	}
	return connect.StructValue(schema, r.values), true, nil
}

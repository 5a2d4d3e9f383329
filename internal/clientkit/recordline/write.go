package recordline

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"strconv"
	"unicode/utf8"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas/jsonscan"
)

// Writer writes records as JSON lines. The zero value is ready. It is not safe for concurrent use.
type Writer struct {
	encoded  []byte // reused for each record
	hashes   fingerprints
	verbatim jsonscan.Verbatim
}

// Append appends the line of a candidate's record, without a line end. The candidate notes what was not decoded.
func (w *Writer) Append(dst []byte, c *recordtext.Candidate) []byte {
	r := c.Record
	dst = append(dst, `{"topic":`...)
	dst = appendQuoted(dst, r.Topic)
	dst = append(dst, `,"partition":`...)
	dst = strconv.AppendInt(dst, int64(r.Partition), 10)
	dst = append(dst, `,"offset":`...)
	dst = strconv.AppendInt(dst, r.Offset, 10)
	dst = append(dst, `,"timestamp":`...)
	dst = strconv.AppendInt(dst, r.Timestamp.UnixMilli(), 10)
	dst = w.appendDatum(dst, registryclient.Place{Key: true, Headers: r.Headers}, c.DecodeKey(), r.Key)
	dst = w.appendDatum(dst, registryclient.Place{Headers: r.Headers}, c.DecodeValue(), r.Value)
	dst = append(dst, `,"headers":[`...)
	for i, h := range r.Headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendHeader(dst, h, c.DecodeHeader(h))
	}
	return append(dst, "]}"...)
}

func partName(at registryclient.Place) string {
	if at.Key {
		return "key"
	}
	return "value"
}

// appendDatum appends the members for a key or value.
func (w *Writer) appendDatum(dst []byte, at registryclient.Place, d recordtext.Decoded, data []byte) []byte {
	name := partName(at)
	dst = appendName(dst, name, "")
	start := len(dst)
	if d.Format == "text" && w.isKeptContainer(data, at.Key) { // most JSON, which so needs only one scan
		return append(appendName(append(dst, data...), name, "Format"), `"json"`...)
	}
	dst, format := appendShown(dst, d)
	if data == nil {
		return dst
	}
	shown := dst[start:]
	isString := format == "text" || format == "hex"
	exact := (isString || w.survivesTools(shown, at.Key)) && w.isExact(at, d, format, shown, data)
	if !exact {
		replaceLoneSurrogates(shown)
	}
	dst = appendName(dst, name, "Format")
	dst = append(dst, '"')
	dst = append(dst, format...)
	dst = append(dst, '"')
	if d.Codec != nil {
		dst = w.appendSchema(dst, name, d.Codec)
	}
	if exact {
		return dst
	}
	dst = append(appendName(dst, name, "Raw"), '"')
	return append(base64.StdEncoding.AppendEncode(dst, data), '"')
}

func appendName(dst []byte, part, suffix string) []byte {
	dst = append(dst, `,"`...)
	dst = append(dst, part...)
	dst = append(dst, suffix...)
	return append(dst, `":`...)
}

// appendShown appends the JSON value for d, and returns its format in a line.
func appendShown(dst []byte, d recordtext.Decoded) (_ []byte, format string) {
	switch {
	case d.Format == "null":
		return append(dst, "null"...), d.Format
	case d.Format == "text" && isContainer(d.Text):
		return appendJSON(dst, bytes.TrimSpace(d.Text)), "json"
	case d.Format == "text" || d.Format == "hex":
		return appendQuoted(dst, view(d.Text)), d.Format
	}
	return appendJSON(dst, d.Text), d.Format
}

func (w *Writer) appendSchema(dst []byte, name string, c *recordtext.Codec) []byte {
	switch {
	case c.Schema == nil:
	case c.Ref.ID != 0:
		dst = strconv.AppendInt(appendName(dst, name, "SchemaId"), int64(c.Ref.ID), 10)
		dst = appendQuoted(appendName(dst, name, "SchemaHash"), w.hashes.of(c.Schema))
	default:
		dst = append(appendName(dst, name, "SchemaGuid"), '"')
		dst = append(hex.AppendEncode(dst, c.Ref.GUID[:]), '"')
	}
	if c.Guessed {
		dst = append(appendName(dst, name, "Guessed"), "true"...)
	}
	if c.Message != "" {
		dst = appendQuoted(appendName(dst, name, "Message"), c.Message)
	}
	return dst
}

// isExact reports whether a Reader makes data of what is shown (invariant 2).
func (w *Writer) isExact(at registryclient.Place, d recordtext.Decoded, format string, shown, data []byte) bool {
	switch format {
	case "hex":
		return true
	case "text":
		return utf8.Valid(data)
	case "json":
		return bytes.Equal(shown, data)
	case "integer":
		return len(data) == integerBytes
	case "internal":
		return false
	}
	if string(shown) == "null" { // of a nullable schema, and not a tombstone
		return false
	}
	encoded, err := d.Codec.AppendPrefix(w.encoded[:0])
	if err != nil {
		return false
	}
	if d.Codec.RefInHeader {
		if !bytes.Equal(encoded, lookup.Header(at).Value) {
			return false
		}
		encoded = encoded[:0]
	}
	w.encoded, err = d.Codec.Append(encoded, shown)
	return err == nil && bytes.Equal(w.encoded, data)
}

// appendHeader leaves out the format text, because no header has a schema.
func appendHeader(dst []byte, h client.Header, value recordtext.Decoded) []byte {
	dst = append(dst, `{"key":`...)
	if utf8.ValidString(h.Key) {
		dst = appendQuoted(dst, h.Key)
	} else {
		dst = appendQuoted(dst, hex.EncodeToString([]byte(h.Key)))
		dst = append(dst, `,"keyFormat":"hex"`...)
	}
	dst = append(dst, `,"value":`...)
	if h.Value == nil {
		return append(dst, "null}"...)
	}
	dst = appendQuoted(dst, view(value.Text))
	if value.Format == "hex" {
		dst = append(dst, `,"valueFormat":"hex"`...)
	}
	return append(dst, '}')
}

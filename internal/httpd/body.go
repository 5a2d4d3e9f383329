package httpd

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"os"
	"reflect"
	"slices"

	"barnabas/internal/base/textfile"
)

const (
	// maxDepth bounds the nesting of JSON that is decoded, and maxValues its values.
	maxDepth  = 256
	maxValues = 100_000
	// valueBytes is about the memory of a decoded value, which can have two bytes of text.
	valueBytes = 128
)

// firstRead is the most that is allocated for a body before any of it has arrived.
const firstRead = 32 << 10

// Reserve charges memory to the budget of all requests until this one ends. A negative count
// returns memory early. The error is a 429, or a 413 if the request alone exceeds the budget.
func (r *Request) Reserve(bytes int64) error {
	s := r.server
	limit := s.config.MaxBufferedBytes
	if r.charged+bytes > limit {
		return Errorf(413, "The request needs more than %d bytes of memory (max.buffered.request.bytes); split it.", limit)
	}
	// A few large requests, which may be slow, must not shut the small ones out.
	if r.charged+bytes < firstRead {
		limit += limit / 8
	}
	if total := s.buffered.Add(bytes); bytes > 0 && total > limit {
		s.buffered.Add(-bytes)
		r.writer.Header().Set("Retry-After", "1")
		return Errorf(429, "The server holds too many request bytes (max.buffered.request.bytes); try again.")
	}
	r.charged += bytes
	return nil
}

// MaxBodyBytes returns the limit for a body, or for one item of a streamed body.
func (r *Request) MaxBodyBytes() int64 { return r.server.config.MaxBodyBytes }

// ReadBody returns the whole body.
func (r *Request) ReadBody() ([]byte, error) { return r.ReadBodyInto(nil) }

// ReadBodyInto is ReadBody that uses the memory of buffer if the announced body fits into it.
func (r *Request) ReadBodyInto(buffer []byte) ([]byte, error) {
	limit := r.MaxBodyBytes()
	if err := r.checkEncoding(); err != nil {
		return nil, err
	}
	expected := limit
	if r.ContentLength >= 0 {
		expected = r.ContentLength
	}
	var body []byte
	if expected <= min(limit, firstRead) && expected < int64(cap(buffer)) {
		if err := r.Reserve(expected); err != nil {
			return nil, err
		}
		body = buffer[:0]
	}
	for expected <= limit && int64(len(body)) <= limit {
		if len(body) == cap(body) {
			// One spare byte shows the end of the body, or that it is too long.
			more := min(max(int64(3*len(body)), firstRead), expected-int64(len(body)))
			if err := r.Reserve(more); err != nil {
				return nil, err
			}
			body = slices.Grow(body, int(more)+1)
		}
		n, err := r.Body.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case errors.Is(err, io.EOF) && int64(len(body)) <= limit:
			return body, nil
		case err != nil && !errors.Is(err, io.EOF):
			return nil, bodyError(err)
		}
	}
	r.writer.Header().Set("Connection", "close")
	return nil, Errorf(413, "The request body is larger than %d bytes (max.request.body.bytes).", limit)
}

func (r *Request) checkEncoding() error {
	if encoding := r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return Errorf(415, "Compressed request bodies are not supported.")
	}
	return nil
}

// bodyError returns the response to a failed read of a body.
func bodyError(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return Errorf(408, "The request did not arrive within client.timeout.ms.")
	}
	return Errorf(400, "The request body is incomplete.")
}

// ReadJSON decodes the body into v. An empty body is a 422, and a malformed one a 400.
func (r *Request) ReadJSON(v any) error {
	body, err := r.ReadBody()
	if err != nil {
		return err
	}
	return r.DecodeJSON(body, v)
}

// DecodeJSON is ReadJSON for bytes that have been read. Unknown fields are ignored.
func (r *Request) DecodeJSON(data []byte, v any) error {
	data = bytes.TrimSpace(bytes.TrimPrefix(data, []byte("\xef\xbb\xbf")))
	if len(data) == 0 || string(data) == "null" {
		return Errorf(422, "The request needs a JSON body.")
	}
	if err := textfile.CheckUTF8(data); err != nil { // Unmarshal would replace the bytes
		return Errorf(400, "Malformed JSON: %v.", err)
	}
	values, err := countValues(data)
	if err == nil {
		// The smallest budget is one body, and that body must still be accepted.
		err = r.Reserve(min(int64(len(data)+values*valueBytes), r.server.config.MaxBufferedBytes-r.charged))
	}
	if err != nil {
		return err
	}
	err = json.Unmarshal(data, v)
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		field := mismatch.Field
		if field == "" {
			field = "the body"
		}
		return Errorf(400, "Malformed request: %.200s must be of type %s.", field, jsonType(mismatch.Type))
	}
	if err != nil {
		return Errorf(400, "Malformed JSON: %v.", err)
	}
	return nil
}

// countValues returns about the number of values in JSON text, or an error if it exceeds a limit. It stops at a
// syntax error, which Unmarshal reports before it decodes anything.
func countValues(data []byte) (values int, err error) {
	// These options accept what Unmarshal accepts, so that no value escapes the count.
	decoder := jsontext.NewDecoder(bytes.NewBuffer(data), json.DefaultOptionsV1())
	for {
		if _, err := decoder.ReadToken(); err != nil {
			return values, nil
		}
		if decoder.StackDepth() > maxDepth {
			return 0, Errorf(400, "The JSON is nested more than %d levels deep.", maxDepth)
		}
		// The first value of an array or object is counted with its container. An object's length includes the names.
		if kind, length := decoder.StackIndex(decoder.StackDepth()); (kind == '[' && length > 1) || (kind == '{' && length > 2 && length%2 == 0) {
			values++
		}
		if values >= maxValues {
			return 0, Errorf(413, "The JSON has more than %d values.", maxValues)
		}
	}
}

// jsonType returns the JSON Schema type that encoding/json uses for t, or "" if it can be any.
func jsonType(t reflect.Type) string {
	switch k := t.Kind(); {
	case k == reflect.Pointer:
		return jsonType(t.Elem())
	case t.Implements(reflect.TypeFor[json.Marshaler]()) || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()):
		return ""
	case k == reflect.Bool:
		return "boolean"
	case k >= reflect.Int && k <= reflect.Uint64:
		return "integer"
	case k == reflect.Float32 || k == reflect.Float64:
		return "number"
	case k == reflect.String || (k == reflect.Slice && t.Elem().Kind() == reflect.Uint8):
		return "string"
	case k == reflect.Slice || k == reflect.Array:
		return "array"
	case k == reflect.Map || k == reflect.Struct:
		return "object"
	}
	return ""
}

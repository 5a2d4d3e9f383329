package recordline

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// longNumber matches JSON that may have a number which a tool has rounded.
var longNumber = regexp.MustCompile(`[0-9]{16}|[0-9][eE]\+?[0-9]{2}`)

// stored is the member keyRaw or valueRaw, with the id that its schema has in this registry.
type stored struct {
	data    []byte
	headers []client.Header
	decoded recordtext.Decoded
	// shown and format are what a Writer makes of decoded.
	shown  []byte
	format string
}

// readStored decodes the stored bytes of d. It returns nil if they cannot be decoded, and are not needed because the user
// has chosen a schema.
func (r *Reader) readStored(ctx context.Context, source client.Record, at registryclient.Place, d datum) (*stored, error) {
	data, err := base64.StdEncoding.AppendDecode([]byte{}, []byte(*d.raw))
	if err != nil {
		return nil, fmt.Errorf("%sRaw is not base64: %w", partName(at), err)
	}
	s := &stored{data: data, headers: source.Headers}
	err = r.decodeStored(ctx, source, at, d, s)
	switch {
	case err == nil:
		s.shown, s.format = appendShown(nil, s.decoded)
		return s, nil
	case r.choice(at).Schema == Auto:
		return nil, err
	case longNumber.Match(d.shown):
		r.warnOnce("Lines have long numbers that cannot be compared with their stored bytes. A tool such as jq may have rounded them.")
	}
	return nil, nil
}

// isAbsent reports whether d is null, and has no stored bytes that are short enough to be the null of a schema.
func (d datum) isAbsent() bool {
	if !d.isNull() {
		return false
	}
	ref, _ := d.ref() // an invalid GUID has the same length
	longestNull := base64.StdEncoding.EncodedLen(len(ref.Append(nil)) + len("null"))
	return d.shown == nil || d.raw == nil || !d.hasCodec() || len(*d.raw) > longestNull
}

func (r *Reader) decodeStored(ctx context.Context, source client.Record, at registryclient.Place, d datum, s *stored) (err error) {
	// Text is the fallback because a user who has changed the format has not changed the stored bytes.
	part := recordtext.Part{Format: "text"}
	switch {
	case d.hasRef() && s.isFramed(at):
		part.Format = "registry"
		err = r.replaceID(ctx, source.Topic, at, d, s)
	case d.format == "internal":
		part.Format = "auto"
	case d.format == "protobuf" && r.Definitions != nil && !d.hasRef() && d.message != "":
		part.Format = "auto"
		part.Uploaded, err = MessageCodec(r.Definitions, d.message)
	case d.format == "protobuf" && !d.hasRef() && !isContainer(s.data):
		return SchemaError{errNoDefinitions}
	case d.format == "integer", d.format == "hex", d.format == "msgpack" && !isContainer(s.data):
		part.Format = d.format
	}
	if err != nil {
		return err
	}
	if r.finder == nil {
		r.finder = NewFinder(r.Registry)
	}
	decoder, err := recordtext.NewDecoder(r.finder, part, part)
	if err != nil {
		return err
	}
	source.Headers = s.headers
	if at.Key {
		source.Key = s.data
		s.decoded = decoder.Key(ctx, &source)
	} else {
		source.Value = s.data
		s.decoded = decoder.Value(ctx, &source)
	}
	if s.decoded.Problem != nil {
		return fmt.Errorf("%sRaw: %w", partName(at), s.decoded.Problem)
	}
	return nil
}

// prefix returns the bytes that begin with the reference to a schema, if there is one.
func (s *stored) prefix(at registryclient.Place) *[]byte {
	at.Headers = s.headers
	if header := lookup.Header(at); header != nil {
		return &header.Value
	}
	return &s.data
}

func (s *stored) isFramed(at registryclient.Place) bool {
	prefix := *s.prefix(at)
	return len(prefix) > 0 && prefix[0] <= 1
}

// replaceID gives the stored bytes the id that the line's schema has in this registry.
func (r *Reader) replaceID(ctx context.Context, sourceTopic string, at registryclient.Place, d datum, s *stored) error {
	named, err := d.ref()
	if err != nil || !bytes.HasPrefix(*s.prefix(at), named.Append(nil)) { // the user has named another schema
		return err
	}
	local, err := r.localRef(ctx, sourceTopic, at, d)
	if err != nil {
		return err
	}
	s.headers = slices.Clone(s.headers)
	prefix := s.prefix(at)
	*prefix = append(local.Append(nil), (*prefix)[len(named.Append(nil)):]...)
	return nil
}

// isEncodedAs reports whether the bytes have the encoding that a line and the options ask for. codec is nil for data
// without one.
func (s *stored) isEncodedAs(codec *recordtext.Codec, d datum) bool {
	if codec == nil {
		return !d.hasCodec() && (d.format == s.format || (d.format == "" && utf8.Valid(s.data)))
	}
	own := s.decoded.Codec
	return own != nil && own.Format == codec.Format && own.Ref == codec.Ref && own.Message == codec.Message
}

// loss says what encoding the shown text changes beside an edit, or returns "".
func (s *stored) loss() string {
	switch {
	case s.decoded.Codec != nil:
		return s.decoded.Codec.Loss(s.shown)
	case s.format == "text" && !utf8.Valid(s.data):
		return "It has bytes that are not UTF-8. An edit writes U+FFFD for them."
	}
	return ""
}

package recordline

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/registryclient"
)

const (
	// integerBytes is the size in which the format integer is written.
	integerBytes = 8
	// maxTimestampMs, in the year 2262, is the last time that a producer can send.
	maxTimestampMs = math.MaxInt64 / 1_000_000
)

// line is a JSON line. A member that is absent is nil, unlike one that is null.
type line struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
	Offset    *int64 `json:"offset"`
	// SourcePartitions is no part of the record.
	SourcePartitions int    `json:"sourcePartitions"`
	Timestamp        *int64 `json:"timestamp"`

	Key           json.RawMessage `json:"key"`
	KeyFormat     string          `json:"keyFormat"`
	KeySchemaID   int32           `json:"keySchemaId"`
	KeySchemaHash string          `json:"keySchemaHash"`
	KeySchemaGUID string          `json:"keySchemaGuid"`
	KeyGuessed    bool            `json:"keyGuessed"`
	KeyMessage    string          `json:"keyMessage"`
	KeyRaw        *string         `json:"keyRaw"`

	Value           json.RawMessage `json:"value"`
	ValueFormat     string          `json:"valueFormat"`
	ValueSchemaID   int32           `json:"valueSchemaId"`
	ValueSchemaHash string          `json:"valueSchemaHash"`
	ValueSchemaGUID string          `json:"valueSchemaGuid"`
	ValueGuessed    bool            `json:"valueGuessed"`
	ValueMessage    string          `json:"valueMessage"`
	ValueRaw        *string         `json:"valueRaw"`

	Headers []header `json:"headers"`

	fromKcat bool
}

type header struct {
	Key         json.RawMessage `json:"key"`
	KeyFormat   string          `json:"keyFormat"`
	Value       json.RawMessage `json:"value"`
	ValueFormat string          `json:"valueFormat"`
}

// datum is the members for a key or a value.
type datum struct {
	shown      []byte
	format     string
	schemaID   int32
	schemaHash string
	schemaGUID string
	guessed    bool
	message    string
	raw        *string
}

func (d datum) isNull() bool { return d.shown == nil || string(d.shown) == "null" }

func parseLine(text []byte) (l line, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&l)
	var members object
	if err != nil || l.Topic == "" { // not as a Writer has written it
		members = membersOf(text)
	}
	switch {
	case members.isKcats():
		l, err = parseKcat(text)
	case err != nil:
		err = explainJSON(err)
	}
	switch {
	case err != nil:
		return l, err
	case len(bytes.TrimSpace(text[decoder.InputOffset():])) > 0:
		return l, errors.New("text follows the JSON object; a line has one record, and no comma at its end")
	case l.Value == nil:
		return l, errors.New(`the member "value" is missing; a tombstone has "value":null`)
	case l.Timestamp != nil && (*l.Timestamp < -1 || *l.Timestamp > maxTimestampMs):
		return l, fmt.Errorf("the timestamp %d is not in milliseconds since 1970", *l.Timestamp)
	}
	return l, nil
}

func explainJSON(err error) error {
	if name, unknown := strings.CutPrefix(err.Error(), "json: unknown field "); unknown {
		return fmt.Errorf(`a record has no member %.100s; its data belongs in "value"`, name)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the JSON ends too early; each record must be on one line, as jq -c writes it")
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return fmt.Errorf("invalid JSON: %w", err)
	}
	path := strings.Split(wrong.Field, ".")
	switch {
	case wrong.Field == "":
		return errors.New(`a record is a JSON object such as {"key":"k","value":"v"}`)
	case path[0] == "headers" && len(path) <= 2: // the list, or one of its entries
		return errors.New(`"headers" is a list such as [{"key":"name","value":"v"}]`)
	case wrong.Field == "timestamp":
		return errors.New(`"timestamp" is an integer: the milliseconds since 1970`)
	}
	return fmt.Errorf("%q cannot be the JSON %s", wrong.Field, wrong.Value)
}

// Record returns the record of a JSON line, without a topic. It shares no memory with text.
func (r *Reader) Record(ctx context.Context, text []byte) (record client.ProducerRecord, err error) {
	l, err := parseLine(text)
	if err != nil {
		return record, err
	}
	isForeign := l.fromKcat || (l.Offset != nil && l.KeyFormat == "" && l.ValueFormat == "")
	if isForeign && isReplaced(text) {
		r.warnOnce("A line has U+FFFD, which rpk and jq print in place of binary data. It is written as that character. barnabas consume -o json keeps all bytes.")
	}
	record.Partition = l.Partition
	if l.Timestamp != nil {
		record.Timestamp = time.UnixMilli(*l.Timestamp)
	}
	for i, h := range l.Headers {
		parsed, err := h.parse()
		if err != nil {
			return record, fmt.Errorf("header %d: %w", i+1, err)
		}
		record.Headers = append(record.Headers, parsed)
	}
	key := datum{shown: l.Key, format: l.KeyFormat, schemaID: l.KeySchemaID, schemaHash: l.KeySchemaHash, schemaGUID: l.KeySchemaGUID, guessed: l.KeyGuessed, message: l.KeyMessage, raw: l.KeyRaw}
	value := datum{shown: l.Value, format: l.ValueFormat, schemaID: l.ValueSchemaID, schemaHash: l.ValueSchemaHash, schemaGUID: l.ValueSchemaGUID, guessed: l.ValueGuessed, message: l.ValueMessage, raw: l.ValueRaw}
	source := &client.Record{Topic: cmp.Or(l.Topic, r.Topic), Headers: record.Headers}
	source.Key, err = r.encode(ctx, source, registryclient.Place{Key: true, Headers: record.Headers}, key)
	if err != nil {
		return record, fmt.Errorf("key: %w", err)
	}
	record.Key = source.Key
	record.Value, err = r.encode(ctx, source, registryclient.Place{Headers: record.Headers}, value)
	if err != nil {
		return record, fmt.Errorf("value: %w", err)
	}
	return record, nil
}

func (h header) parse() (client.Header, error) {
	name, nameErr := datum{shown: h.Key, format: h.KeyFormat}.literal()
	value, valueErr := datum{shown: h.Value, format: h.ValueFormat}.literal()
	if nameErr == nil && name == nil {
		nameErr = errors.New(`its name, the member "key", is missing`)
	}
	return client.Header{Key: string(name), Value: value}, cmp.Or(nameErr, valueErr)
}

// Text returns the key or value for text as a user types it, which is JSON if there is a schema. The result
// shares no memory with text.
func (r *Reader) Text(ctx context.Context, at registryclient.Place, text []byte) ([]byte, error) {
	codec, err := r.codec(ctx, r.Topic, at, datum{})
	if err != nil {
		return nil, err
	}
	r.noteEncoding(at, codec)
	if codec == nil {
		return append([]byte{}, text...), nil
	}
	data, err := codec.Encode(at, text)
	if err != nil && !bytes.ContainsAny(text[:min(len(text), 1)], `{["`) {
		// The schema may be that of a string, which nobody types with quotes.
		if data, err := codec.Encode(at, appendQuoted(nil, string(text))); err == nil {
			return data, nil
		}
	}
	return data, misfit(codec, err)
}

// encode returns the bytes of a key or value. source is the record as far as it is known.
func (r *Reader) encode(ctx context.Context, source *client.Record, at registryclient.Place, d datum) (_ []byte, err error) {
	if d.isAbsent() {
		return nil, nil
	}
	var original *stored
	var edited bool
	if d.raw != nil {
		original, err = r.readStored(ctx, *source, at, d)
	}
	if original != nil {
		d.shown, edited, err = r.undoRespelling(at, d.shown, original)
	}
	if err != nil || (d.isNull() && edited) {
		return nil, err
	}
	codec, err := r.codec(ctx, source.Topic, at, d)
	if err != nil {
		return nil, err
	}
	r.noteEncoding(at, codec)
	if original != nil {
		if !edited && original.isEncodedAs(codec, d) { // invariant 3
			copy(at.Headers, original.headers)
			return original.data, nil
		}
		if loss := original.loss(); loss != "" && d.format == original.format {
			r.warnOnce("A " + partName(at) + " is encoded again. " + loss)
		}
	}
	switch {
	case codec != nil:
		data, err := codec.Encode(at, d.shown)
		return data, misfit(codec, err)
	case d.hasCodec():
		return d.shown, nil // the user wants no schema
	}
	data, err := d.literal()
	r.warnOfUndecoded(at, data)
	return data, err
}

// undoRespelling returns what a line shows, with the digits of its rounded numbers as they were stored.
func (r *Reader) undoRespelling(at registryclient.Place, shown []byte, original *stored) (_ []byte, edited bool, err error) {
	c, err := compare(shown, original.shown)
	if _, ambiguous := errors.AsType[ambiguityError](err); ambiguous {
		err = fmt.Errorf("%w, or remove %sRaw to write what the line shows", err, partName(at))
	}
	if err != nil {
		return nil, false, err
	}
	if c.doubt != "" && r.isFirst("numbers") {
		r.warn("A %[1]s has numbers that were changed as jq changes them, such as %[2]s. They are written as they were stored. If you meant the change, remove %[1]sRaw.", partName(at), c.doubt)
	}
	return c.restored, c.edited, nil
}

func misfit(c *recordtext.Codec, err error) error {
	if err != nil && c.Ref.ID != 0 {
		return fmt.Errorf("it does not fit schema %d: %w", c.Ref.ID, err)
	}
	return err
}

// literal returns the bytes of data that has no schema.
func (d datum) literal() ([]byte, error) {
	if d.isNull() {
		return nil, nil
	}
	var text string
	isString := json.Unmarshal(d.shown, &text) == nil
	switch {
	case d.format == "json", (d.format == "" || d.format == "text") && !isString:
		return d.shown, nil
	case d.format == "", d.format == "text":
		return append([]byte{}, text...), nil
	case d.format == "integer":
		n, err := strconv.ParseInt(string(d.shown), 10, 64)
		if err != nil {
			return nil, errors.New("the format integer needs an integer of at most 64 bits")
		}
		return binary.BigEndian.AppendUint64(nil, uint64(n)), nil
	case d.format == "hex" && isString:
		return hex.AppendDecode([]byte{}, []byte(text))
	case d.format == "base64" && isString:
		return base64.StdEncoding.AppendDecode([]byte{}, []byte(text))
	case d.format == "hex", d.format == "base64":
		return nil, fmt.Errorf("the format %s needs a string", d.format)
	}
	return nil, fmt.Errorf("the format %.40q cannot be written; the formats are text, json, hex, base64, integer, msgpack, avro, protobuf and jsonschema", d.format)
}

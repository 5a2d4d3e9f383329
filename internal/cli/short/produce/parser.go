package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/formats/registryclient"
)

// parser makes records of lines.
type parser struct {
	reader *recordline.Reader
	// input is text, json or raw, or empty until the first line has decided.
	input string
	// detectedText is set if the first line has decided for text, and no option has.
	detectedText   bool
	key, separator []byte // nil if not given
	headers        []client.Header
	tombstones     bool
	// partition, if not nil, is that of all records.
	partition *int32
	now       bool // the lines' timestamps are dropped
	target    *target
}

// errBlank is the result for a line that is no record.
var errBlank = errors.New("the line is blank")

func newParser(c *short.Call) (_ *parser, err error) {
	p := &parser{input: c.Get("input"), tombstones: c.Has("tombstone"), now: c.Has("now")}
	if p.now && c.Has("allow-expired") {
		return nil, short.Usagef("--now and --allow-expired cannot be combined")
	}
	if c.Has("key") {
		p.key = append([]byte{}, c.Get("key")...)
	}
	if c.Has("key-separator") {
		p.separator = []byte(strings.ReplaceAll(c.Get("key-separator"), `\t`, "\t"))
		if len(p.separator) == 0 || p.key != nil || cmp.Or(p.input, "text") != "text" {
			return nil, short.Usagef("--key-separator must not be empty, and cannot be combined with --key or with another --input than text")
		}
		p.input = "text"
	}
	if p.input == "raw" && c.Has("encoding") {
		return nil, short.Usagef("--encoding cannot be combined with --input raw, which stores the bytes as they are")
	}
	p.headers, err = parseHeaders(c)
	if err != nil {
		return nil, err
	}
	if c.Has("partition") && c.Get("partition") != byKeys && c.Get("partition") != byLines {
		n, err := c.Int("partition", 0, math.MaxInt32)
		if err != nil {
			return nil, err
		}
		p.partition = new(int32(n))
	}
	p.reader, err = newReader(c)
	return p, err
}

func newReader(c *short.Call) (_ *recordline.Reader, err error) {
	r := &recordline.Reader{
		Topic: c.Args[0],
		Warn:  c.Warnf,
		Key:   recordline.Choice{Schema: c.Get("key-schema"), Message: c.Get("key-message")},
		Value: recordline.Choice{Schema: c.Get("schema"), Message: c.Get("message")},
	}
	if r.Key.Schema == "" || r.Value.Schema == "" {
		return nil, short.Usagef("--schema and --key-schema must not be empty")
	}
	r.Definitions, err = recordline.ReadDefinitions(c.All("proto"))
	if err != nil {
		return nil, short.WithExit(short.ExitUsage, fmt.Errorf("--proto: %w", err))
	}
	r.Registry, err = c.OptionalRegistry()
	return r, err
}

// parse returns a record that shares no memory with the line.
func (p *parser) parse(ctx context.Context, line []byte) (record client.ProducerRecord, err error) {
	blank := len(bytes.TrimSpace(line)) == 0 && p.input != "raw"
	if p.input == "" && !blank {
		if err := p.detectInput(line); err != nil {
			return record, err
		}
	}
	if p.detectedText && bytes.HasPrefix(line, []byte(`{"topic":`)) && recordline.IsWritten(line) {
		return record, doubt{errors.New("it is a whole record, although the first line is text; " + chooseInput)}
	}
	isTombstone := len(line) == 0 && p.tombstones && p.separator == nil && p.input != "json"
	switch {
	case blank && !isTombstone:
		return record, errBlank
	case p.input == "json":
		record, err = p.reader.Record(ctx, line)
		record.Headers = append(record.Headers, p.headers...)
		p.target.noteSource(line)
	default:
		record, err = p.parseText(ctx, line)
	}
	if err == nil && record.Key == nil && p.key != nil {
		record.Key, err = p.encodeKey(ctx, record.Headers, p.key)
	}
	if err != nil {
		return record, err
	}
	return p.fit(record)
}

// fit gives a record its topic, partition and timestamp, or refuses it.
func (p *parser) fit(record client.ProducerRecord) (_ client.ProducerRecord, err error) {
	record.Topic = p.reader.Topic
	if p.now {
		record.Timestamp = time.Time{}
	}
	if err := p.target.check(record); err != nil {
		return record, doubt{err}
	}
	if p.partition != nil {
		record.Partition = p.partition
		return record, nil
	}
	record.Partition, err = p.target.place(record)
	if err != nil {
		return record, doubt{err}
	}
	return record, nil
}

// doubt is the error for a line that may not be meant as it would be written. Records cannot be taken back, so it
// ends the command, and names the option that resolves it.
type doubt struct{ error }

func (d doubt) Unwrap() error { return d.error }

const chooseInput = "-i json reads its key and value, and -i text stores each line as a value"

// detectInput sets the format that the first line has.
func (p *parser) detectInput(line []byte) error {
	resemblance := recordline.Resemblance(line)
	switch trimmed := string(bytes.TrimSpace(line)); {
	case recordline.IsWritten(line):
		p.input = "json"
	case resemblance != "":
		return doubt{fmt.Errorf("it may be %s; %s", resemblance, chooseInput)}
	case trimmed == "{" || trimmed == "[":
		return doubt{errors.New("the JSON has several lines; jq -c puts each on one line, and -i raw stores all input as one value")}
	default:
		p.input = "text"
		p.detectedText = true
	}
	return nil
}

func (p *parser) parseText(ctx context.Context, line []byte) (record client.ProducerRecord, err error) {
	record.Headers = slices.Clone(p.headers) // encoding may change one
	value := line
	if p.separator != nil {
		key, rest, found := bytes.Cut(line, p.separator)
		if !found {
			return record, fmt.Errorf("it has no key separator %q", p.separator)
		}
		value = rest
		record.Key, err = p.encodeKey(ctx, record.Headers, key)
	}
	if err != nil || (len(value) == 0 && p.tombstones) {
		return record, err
	}
	if p.tombstones && string(value) == "null" {
		return record, doubt{tool.WithHint(errors.New("the value null may be meant as a tombstone, but -Z makes one only of an empty value"),
			"Without -Z, null is written as a value. To copy tombstones, read them with consume -o json.")}
	}
	record.Value, err = p.reader.Text(ctx, registryclient.Place{Headers: record.Headers}, value)
	if err != nil {
		return record, fmt.Errorf("value: %w", err)
	}
	return record, nil
}

func (p *parser) encodeKey(ctx context.Context, headers []client.Header, text []byte) ([]byte, error) {
	key, err := p.reader.Text(ctx, registryclient.Place{Key: true, Headers: headers}, text)
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	return key, nil
}

package messages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/bounded"
	"barnabas/internal/clientkit/expression"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
	"barnabas/internal/httpd"
)

const (
	maxExactKeyBytes = 64 << 10
	// These bound what a search keeps for the types of its keys.
	maxReadings, maxReadingsBytes = 256, 4 << 20
)

// exactKey is a key as a user types it.
type exactKey struct {
	// Format is text, hex, integer (big-endian, of 4 or 8 bytes), null, or json for a key as it is decoded.
	Format string `json:"format"`
	Text   string `json:"text"`
	// LikelyPartitions reads only the partitions where the default partitioners now put the key.
	LikelyPartitions bool `json:"likelyPartitions"`
}

// keyPartition is where a kind of producer puts a key.
type keyPartition struct {
	Partition int32 `json:"partition"`
	// Producer is Java or librdkafka.
	Producer string `json:"producer"`
}

// keyMatcher compares the bytes of keys, unless it has a constant.
type keyMatcher struct {
	encodings [][]byte // nil is the null key
	constant  *expression.Constant
	text      []byte // of the constant
	readings  bounded.Map[keyType, reading]
}

// keyType is an Avro schema or a Protobuf message.
type keyType struct {
	schema   schemas.Schema
	protobuf *protobuf.Schema
	message  string
}

// reading is the typed key as the list would show it if it had a certain type, or why it cannot have that type.
type reading struct {
	shown *expression.Constant
	err   error
}

func newKeyMatcher(q query) (*keyMatcher, error) {
	key := q.ExactKey
	switch {
	case key == nil:
		return nil, nil
	case len(key.Text) > maxExactKeyBytes:
		return nil, httpd.Errorf(400, "The exact key is longer than %d bytes.", maxExactKeyBytes)
	case key.LikelyPartitions && q.Partition != nil:
		return nil, httpd.Errorf(400, "Choose either a partition or the likely partitions of the key.")
	case key.LikelyPartitions && (key.Format == "json" || key.Format == "null"):
		return nil, httpd.Errorf(400, "Only a key that is given as text, hex or an integer has likely partitions.")
	}
	m, err := key.parse()
	if err != nil {
		return nil, httpd.Errorf(400, "The exact key cannot be used: %v.", err)
	}
	return m, nil
}

func (k *exactKey) parse() (*keyMatcher, error) {
	switch k.Format {
	case "null":
		return &keyMatcher{encodings: [][]byte{nil}}, nil
	case "text":
		return &keyMatcher{encodings: [][]byte{append([]byte{}, k.Text...)}}, nil
	case "hex":
		data, err := parseHex(k.Text)
		if err != nil {
			return nil, err
		}
		return &keyMatcher{encodings: [][]byte{data}}, nil
	case "integer":
		n, err := strconv.ParseInt(strings.TrimSpace(k.Text), 10, 64)
		if err != nil {
			return nil, errors.New("it is not an integer of at most 64 bits")
		}
		m := &keyMatcher{encodings: [][]byte{binary.BigEndian.AppendUint64(nil, uint64(n))}}
		if n == int64(int32(n)) {
			m.encodings = append(m.encodings, binary.BigEndian.AppendUint32(nil, uint32(n)))
		}
		return m, nil
	case "json":
		constant, err := expression.NewConstant([]byte(k.Text))
		if errors.Is(err, expression.ErrNotJSON) {
			return nil, errors.New("it is not JSON. A string needs its quotes")
		}
		return &keyMatcher{constant: constant, text: []byte(k.Text)}, err
	}
	return nil, errors.New("the formats are text, hex, integer, null and json")
}

func (m *keyMatcher) matches(c *candidate) (bool, error) {
	if m.constant == nil {
		key := c.Record.Key
		return slices.ContainsFunc(m.encodings, func(e []byte) bool { return (e == nil) == (key == nil) && bytes.Equal(e, key) }), nil
	}
	key := c.DecodeKey()
	if key.Format == "null" || key.Format == "hex" {
		return false, nil
	}
	equal, err := m.constant.Equals(key.Text)
	switch {
	case errors.Is(err, expression.ErrNotJSON):
		return false, nil
	case equal || err != nil || (key.Format != "protobuf" && key.Format != "avro"):
		return equal, err
	}
	r := m.readingFor(key.Codec)
	if r.err != nil {
		return false, r.err
	}
	return r.shown.Equals(key.Text)
}

// readingFor encodes and decodes the typed key, which gives all spellings of one value the same text.
// Comparing the encoded bytes would not do, because one value has several encodings too.
func (m *keyMatcher) readingFor(of *recordtext.Codec) reading {
	t := keyType{schema: of.Schema, protobuf: of.Protobuf, message: of.Message}
	r, known := bounded.Get(&m.readings, t)
	if known {
		return r
	}
	text, err := of.Respell(m.text)
	if err == nil {
		r.shown, err = expression.NewConstant(text)
	}
	if err != nil {
		r.err = fmt.Errorf("the exact key does not fit the schema of this record's key: %w", err)
	}
	bounded.PutSized(&m.readings, t, r, len(text), bounded.Limit{Entries: maxReadings, Bytes: maxReadingsBytes})
	return r
}

// likelyPartitions returns where the default partitioners put the key in a topic of this size.
func (m *keyMatcher) likelyPartitions(partitions int) (likely []keyPartition) {
	for _, key := range m.encodings {
		for _, p := range []keyPartition{
			{Partition: partitioner.Java.Partition(key, partitions), Producer: "Java"},
			{Partition: partitioner.Librdkafka.Partition(key, partitions), Producer: "librdkafka"},
		} {
			if !slices.Contains(likely, p) {
				likely = append(likely, p)
			}
		}
	}
	return likely
}

package recordline

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// object is the members of a JSON object.
type object map[string]json.RawMessage

// membersOf returns none for text that is no JSON object.
func membersOf(text []byte) (members object) {
	if json.Unmarshal(text, &members) != nil {
		return nil
	}
	return members
}

func (o object) has(names ...string) bool {
	for _, name := range names {
		if o[name] == nil {
			return false
		}
	}
	return true
}

// isPrintedRecord reports whether an object has a record's position and data, and nothing but a record's members, in any
// case. An object with a member of its own is an application's value.
func (o object) isPrintedRecord() bool {
	lower := object{}
	for name, value := range o {
		name = strings.ToLower(name)
		if !slices.Contains([]string{"topic", "partition", "offset", "timestamp", "key", "value", "headers"}, name) {
			return false
		}
		lower[name] = value
	}
	hasPosition := json.Unmarshal(lower["partition"], new(int32)) == nil && json.Unmarshal(lower["offset"], new(int64)) == nil
	return hasPosition && (lower.has("value") || lower.has("key"))
}

func (o object) isKcats() bool { return o.has("payload", "offset") }

func (o object) hasValueAndMore() bool { return o.has("value", "key") || o.has("value", "headers") }

// IsWritten reports whether a line comes from a Writer, even if a program such as jq has changed it since, and is
// not a value that happens to be JSON.
func IsWritten(text []byte) bool {
	o := membersOf(text)
	return o.has("value", "valueFormat") || o.has("value", "keyFormat") || o.has("value", "offset", "headers")
}

// Resemblance names what a line that IsWritten rejects may be meant as, or returns "" if it is just a value.
func Resemblance(text []byte) string {
	o := membersOf(text)
	switch {
	case o.isKcats():
		return "a record that kcat -J has printed"
	case o.isPrintedRecord():
		return "a record that rpk or a similar tool has printed"
	case o.hasValueAndMore():
		return "a whole record"
	}
	return ""
}

// kcatLine is a line of kcat -J.
type kcatLine struct {
	Topic     string          `json:"topic"`
	Partition *int32          `json:"partition"`
	Offset    *int64          `json:"offset"`
	Timestamp *int64          `json:"ts"`
	Headers   []*string       `json:"headers"` // names and values in turn
	Key       json.RawMessage `json:"key"`
	Payload   json.RawMessage `json:"payload"`
}

// parseKcat reads a line of kcat -J. Its strings are the stored bytes, so no schema applies to them.
func parseKcat(text []byte) (l line, err error) {
	var k kcatLine
	if err := json.Unmarshal(text, &k); err != nil || len(k.Headers)%2 != 0 {
		return l, errors.New("it resembles the output of kcat -J, but its members have other types")
	}
	for _, part := range []json.RawMessage{k.Key, k.Payload} {
		if part != nil && json.Unmarshal(part, new(*string)) != nil {
			return l, errors.New("kcat has decoded this record with -s, so the line lacks its bytes; use barnabas consume -o json")
		}
	}
	l = line{fromKcat: true, Topic: k.Topic, Partition: k.Partition, Offset: k.Offset, Timestamp: k.Timestamp, Key: k.Key, KeyFormat: "text", Value: k.Payload, ValueFormat: "text"}
	for i := 0; i < len(k.Headers); i += 2 {
		l.Headers = append(l.Headers, header{Key: quotedOrNull(k.Headers[i]), Value: quotedOrNull(k.Headers[i+1])})
	}
	return l, nil
}

func quotedOrNull(text *string) json.RawMessage {
	if text == nil {
		return nil
	}
	return appendQuoted(nil, *text)
}

// isReplaced reports whether JSON has the replacement character, plain or as an escape.
func isReplaced(text []byte) bool {
	return bytes.Contains(text, []byte("\uFFFD")) || bytes.Contains(bytes.ToLower(text), []byte(`\ufffd`))
}

package deadletters

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// meaning is what a later record of its key does to a record.
type meaning int

const (
	event      meaning = iota // nothing
	state                     // it replaces the record
	deletion                  // as for a state, but a tombstone only repeats the record
	truncation                // the record deletes all keys, so each later record is at stake
)

// change is what a record says about a row.
type change struct {
	meaning meaning
	// op is Debezium's letter for the operation. It and table are empty if the record does not have them.
	op, table string
	// before and after are rows in JSON, or empty. They are only read from a record without a key.
	before, after string
	clocks        clocks
	// unreadable, if not nil, is why a record that counts as an event may be a change event.
	unreadable error
}

// mayBeChange is false for a record that is known to be an event.
func (c *change) mayBeChange() bool { return c.meaning != event || c.unreadable != nil }

// envelope has the members by which the change events of Debezium's format are known.
type envelope struct {
	Op     json.RawMessage `json:"op"`
	Source json.RawMessage `json:"source"`
	Before json.RawMessage `json:"before"`
	After  json.RawMessage `json:"after"`
	Millis json.RawMessage `json:"ts_ms"`
	Nanos  json.RawMessage `json:"ts_ns"`
	// These are added by ExtractNewRecordState.
	FlatOp  json.RawMessage `json:"__op"`
	Deleted json.RawMessage `json:"__deleted"`
}

// readChange judges a record by itself.
func readChange(ctx context.Context, decoder *recordtext.Decoder, r *client.Record) change {
	if r.Value == nil {
		return change{meaning: state}
	}
	decoded := decoder.Value(ctx, r)
	var e envelope
	if _, payload := unwrap(decoded.Text); json.Unmarshal(payload, &e) == nil {
		if found, decides := e.change(); decides {
			if r.Key == nil {
				found.before = rowText(e.Before)
				found.after = rowText(e.After)
			}
			return found
		}
	}
	if hasCaptureHeaders(r.Headers) {
		op, _ := lastHeader(r.Headers, "__op")
		return change{meaning: state, op: string(op)}
	}
	claim, hasSchema := lookup.Peek(registryclient.Place{Headers: r.Headers}, r.Value)
	if hasSchema && decoded.Codec == nil && (!claim.Doubtful || decoded.Problem != nil) {
		return change{unreadable: fmt.Errorf("the schema of its value in %s cannot be read, so it may be a change event", r.Topic)}
	}
	return change{}
}

func (e *envelope) change() (_ change, decides bool) {
	if unquote(e.FlatOp) == "d" || unquote(e.Deleted) == "true" {
		return change{meaning: deletion, op: "d"}, true
	}
	if e.FlatOp != nil || e.Deleted != nil {
		return change{meaning: state, op: unquote(e.FlatOp)}, true
	}
	if e.Source == nil {
		return change{}, false
	}
	found := change{op: unquote(e.Op)}
	switch found.op {
	case "c", "u", "r":
		found.meaning = state
	case "d":
		found.meaning = deletion
	case "t":
		found.meaning = truncation
	default:
		return change{}, found.op == "m"
	}
	var source map[string]json.RawMessage
	if json.Unmarshal(e.Source, &source) == nil {
		found.table = tableOf(source)
	}
	const nanosPerMilli = 1e6
	found.clocks = clocks{captured: cmp.Or(integer(e.Nanos), integer(e.Millis)*nanosPerMilli), changed: integer(source["ts_ms"])}
	return found, true
}

// tableOf returns the full name of the table in an event's source, or nothing.
func tableOf(source map[string]json.RawMessage) string {
	table := cmp.Or(unquote(source["table"]), unquote(source["collection"]))
	if table == "" {
		return ""
	}
	return fmt.Sprintf("%q", []string{unquote(source["name"]), unquote(source["db"]), unquote(source["schema"]), table})
}

// unquote returns the text of a JSON scalar, also from within a branch of an Avro union. That of null is empty.
func unquote(text json.RawMessage) string {
	value, _ := parseJSON(text)
	if union, ok := value.(map[string]any); ok && len(union) == 1 {
		for _, branch := range union {
			value = branch
		}
	}
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// integer returns 0 for anything else.
func integer(text json.RawMessage) int64 {
	n, err := strconv.ParseInt(unquote(text), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

func rowText(text json.RawMessage) string {
	if row, _ := parseJSON(text); row != nil {
		return canonical(row)
	}
	return ""
}

// hasCaptureHeaders recognizes flattened change events. The events of an outbox have such headers too, and also an id.
func hasCaptureHeaders(headers []client.Header) bool {
	_, isFromOutbox := lastHeader(headers, "id")
	return slices.ContainsFunc(headers, func(h client.Header) bool {
		return h.Key == "__op" || h.Key == "__barnabas.order" || (strings.HasPrefix(h.Key, "__debezium.") && !isFromOutbox)
	})
}

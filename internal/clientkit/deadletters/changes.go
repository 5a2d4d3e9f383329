package deadletters

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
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

// envelope has the members by which the change events of Debezium's format are known.
type envelope struct {
	Op     json.RawMessage `json:"op"`
	Source json.RawMessage `json:"source"`
	// These are added by ExtractNewRecordState.
	FlatOp  json.RawMessage `json:"__op"`
	Deleted json.RawMessage `json:"__deleted"`
	// JsonConverter wraps a value in these.
	Schema  json.RawMessage `json:"schema"`
	Payload json.RawMessage `json:"payload"`
}

// meaningOf judges a record by itself. It fails if that needs a schema which cannot be read.
func meaningOf(ctx context.Context, decoder *recordtext.Decoder, r *client.Record) (meaning, error) {
	if r.Value == nil {
		return state, nil
	}
	decoded := decoder.Value(ctx, r)
	if found, decides := meaningOfJSON(decoded.Text); decides {
		return found, nil
	}
	if hasCaptureHeaders(r.Headers) {
		return state, nil
	}
	claim, hasSchema := lookup.Peek(registryclient.Place{Headers: r.Headers}, r.Value)
	if hasSchema && decoded.Codec == nil && (!claim.Doubtful || decoded.Problem != nil) {
		return event, fmt.Errorf("the schema of its value in %s cannot be read, so it may be a change event", r.Topic)
	}
	return event, nil
}

func meaningOfJSON(text []byte) (_ meaning, decides bool) {
	var e envelope
	if json.Unmarshal(text, &e) != nil {
		return event, false
	}
	if payload := e.Payload; e.Schema != nil && payload != nil {
		e = envelope{}
		if json.Unmarshal(payload, &e) != nil {
			return event, false
		}
	}
	if string(e.FlatOp) == `"d"` || strings.Trim(string(e.Deleted), `"`) == "true" {
		return deletion, true
	}
	if e.FlatOp != nil || e.Deleted != nil {
		return state, true
	}
	if e.Source == nil {
		return event, false
	}
	switch string(e.Op) {
	case `"c"`, `"u"`, `"r"`:
		return state, true
	case `"d"`:
		return deletion, true
	case `"t"`:
		return truncation, true
	}
	return event, string(e.Op) == `"m"`
}

// hasCaptureHeaders recognizes flattened change events. The events of an outbox have such headers too, and also an id.
func hasCaptureHeaders(headers []client.Header) bool {
	_, isFromOutbox := lastHeader(headers, "id")
	return slices.ContainsFunc(headers, func(h client.Header) bool {
		return h.Key == "__op" || h.Key == "__barnabas.order" || (strings.HasPrefix(h.Key, "__debezium.") && !isFromOutbox)
	})
}

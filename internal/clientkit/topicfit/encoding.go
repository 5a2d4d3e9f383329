package topicfit

import (
	"barnabas/client"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// Difference is a way in which data is encoded unlike the topic's recent data.
type Difference int

const (
	// LacksSchema is data without a schema among data with one.
	LacksSchema Difference = iota + 1
	// HasSchema is data with a schema among data without one.
	HasSchema
	// OtherKeySchema is a key with another schema id than the topic has for it. The id is part of a key's bytes.
	OtherKeySchema
)

// Mismatch is the result for a key or value that does not suit the topic.
type Mismatch struct {
	Difference Difference
	// Part is "key" or "value".
	Part string
	// Schema is the one that the topic's records have. It is zero for HasSchema.
	Schema lookup.Ref
}

// String states the difference and its effect, as a sentence without a capital or a full stop.
func (m *Mismatch) String() string {
	effect := "consumers may fail to read it"
	if m.Part == "key" {
		effect = "it counts as another key"
	}
	switch m.Difference {
	case LacksSchema:
		return "the topic's recent " + m.Part + "s have a schema and this one has none, so " + effect
	case HasSchema:
		return "the topic's recent " + m.Part + "s have no schema and this one has one, so " + effect
	default:
		return "the topic's recent keys have another schema id than this one, so " + effect
	}
}

// Encoding is how a topic's recent keys, or values, are encoded. It judges by the bytes alone, so it needs neither
// a registry nor the name of a subject.
type Encoding struct {
	// IsSchema, if not nil, reports whether a schema exists. Short data with a schema begins like an integer, and
	// counts as either unless this confirms it.
	IsSchema func(lookup.Ref) bool

	part string
	// claims counts the recent data that seem to name a schema, certain those that cannot be integers or hashes,
	// and plain those that name none. last is the schema of the last certain one.
	claims, certain, plain int
	last                   lookup.Ref
	// keySchemas are the schemas that are part of recent keys, and schemasOfKey are those of each such key.
	keySchemas   map[lookup.Ref]bool
	schemasOfKey map[string][]lookup.Ref
	lastOfKeys   lookup.Ref
}

// KeyEncoding returns the encoding of a sample's keys.
func KeyEncoding(recent []client.Record) *Encoding {
	e := &Encoding{part: "key", keySchemas: map[lookup.Ref]bool{}, schemasOfKey: map[string][]lookup.Ref{}}
	for _, r := range recent {
		if claim, hasSchema := e.add(r.Key, r.Headers); hasSchema && !claim.InHeader {
			e.keySchemas[claim.Ref] = true
			e.schemasOfKey[string(claim.Payload)] = append(e.schemasOfKey[string(claim.Payload)], claim.Ref)
			e.lastOfKeys = claim.Ref
		}
	}
	return e
}

// ValueEncoding returns the encoding of a sample's values.
func ValueEncoding(recent []client.Record) *Encoding {
	e := &Encoding{part: "value"}
	for _, r := range recent {
		e.add(r.Value, r.Headers)
	}
	return e
}

func (e *Encoding) peek(data []byte, headers []client.Header) (lookup.Claim, bool) {
	return lookup.Peek(registryclient.Place{Key: e.part == "key", Headers: headers}, data)
}

func (e *Encoding) add(data []byte, headers []client.Header) (claim lookup.Claim, hasSchema bool) {
	if data == nil {
		return claim, false
	}
	claim, hasSchema = e.peek(data, headers)
	if !hasSchema {
		e.plain++
		return claim, false
	}
	e.claims++
	if !claim.Doubtful {
		e.certain++
		e.last = claim.Ref
	}
	return claim, true
}

// Schema returns a schema of the recent data, or false unless most of them have one.
func (e *Encoding) Schema() (lookup.Ref, bool) {
	return e.last, e.certain > e.plain && 4*e.certain >= e.claims
}

// Compare returns nil if a key or value suits the topic, or if nothing shows otherwise. headers are its record's.
func (e *Encoding) Compare(data []byte, headers []client.Header) *Mismatch {
	if data == nil {
		return nil
	}
	own, hasSchema := e.peek(data, headers)
	var found Mismatch
	if !hasSchema {
		if schema, isUsual := e.Schema(); isUsual {
			found = Mismatch{Difference: LacksSchema, Schema: schema}
		}
	} else if e.plain > e.claims {
		found = Mismatch{Difference: HasSchema}
	} else if other, differs := e.otherKeySchema(own); differs {
		found = Mismatch{Difference: OtherKeySchema, Schema: other}
	}
	if found.Difference == 0 || (own.Doubtful && hasSchema && (e.IsSchema == nil || !e.IsSchema(own.Ref))) {
		return nil
	}
	return &Mismatch{Difference: found.Difference, Part: e.part, Schema: found.Schema}
}

// otherKeySchema returns the schema with which the topic has this key, or all its recent keys.
func (e *Encoding) otherKeySchema(own lookup.Claim) (other lookup.Ref, differs bool) {
	if own.InHeader || len(e.keySchemas) == 0 {
		return other, false
	}
	for _, schema := range e.schemasOfKey[string(own.Payload)] {
		if schema != own.Ref {
			return schema, true
		}
	}
	return e.lastOfKeys, !e.keySchemas[own.Ref]
}

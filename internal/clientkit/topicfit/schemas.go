package topicfit

import (
	"context"
	"fmt"
	"net/url"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// Schemas says whether a topic's keys and values have a schema, by its subjects or else by its recent records.
type Schemas struct{ Key, Value Schema }

// Schema is that of a topic's keys or values. It is zero if nothing shows one.
type Schema struct {
	// Subject is empty unless the registry has the topic's own subject.
	Subject string
	// Recent is the schema of the recent records, if Subject is empty.
	Recent lookup.Ref
}

// ReadSchemas looks up the subjects of a topic, whose sample is recent. registry may be nil.
func ReadSchemas(ctx context.Context, registry *registryclient.Client, topic string, recent []client.Record) Schemas {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	read := func(subject string, encoding *Encoding) Schema {
		var versions []int
		if registry != nil && registry.Get(ctx, "/subjects/"+url.PathEscape(subject)+"/versions", &versions) == nil {
			return Schema{Subject: subject}
		}
		if ref, isUsual := encoding.Schema(); isUsual {
			return Schema{Recent: ref}
		}
		return Schema{}
	}
	return Schemas{Key: read(topic+"-key", KeyEncoding(recent)), Value: read(topic+"-value", ValueEncoding(recent))}
}

// IsMissingFrom reports whether data needs the schema and names none.
func (s Schema) IsMissingFrom(at registryclient.Place, data []byte) bool {
	_, hasSchema := lookup.Peek(at, data)
	return s != Schema{} && data != nil && !hasSchema
}

// Check fails for a record that lacks a schema.
func (s Schemas) Check(r client.ProducerRecord) error {
	switch {
	case s.Key.IsMissingFrom(registryclient.Place{Key: true, Headers: r.Headers}, r.Key):
		return fmt.Errorf("the keys of %s have a schema and this one has none, so it counts as another key", r.Topic)
	case s.Value.IsMissingFrom(registryclient.Place{Headers: r.Headers}, r.Value):
		return fmt.Errorf("the values of %s have a schema and this one has none, so consumers would fail to read it", r.Topic)
	}
	return nil
}

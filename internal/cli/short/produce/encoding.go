package produce

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"

	"barnabas/client"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// maxCompared is the number of keys, and of values, whose encoding is compared with the topic's.
const maxCompared = 1000

// encodingCheck warns once if keys, or values, are about to be written in another encoding than the topic's recent
// ones have. It judges by the bytes alone, so it needs neither a registry nor the name of a subject.
type encodingCheck struct {
	warn     func(format string, args ...any)
	registry *registryclient.Client // nil if there is none
	topic    string
	key      bool
	// part is key or value, option is the one that chooses its schema, and choice is that option's value.
	part, option, choice string

	// claims are the recent data that seem to name a schema, and plain counts the others.
	claims   []lookup.Claim
	plain    int
	compared int
}

func newEncodingChecks(t *target, reader *recordline.Reader, recent []client.Record) (keys, values *encodingCheck) {
	keys = &encodingCheck{warn: t.warn, registry: reader.Registry, topic: reader.Topic, key: true, part: "key", option: "--key-schema", choice: reader.Key.Schema}
	values = &encodingCheck{warn: t.warn, registry: reader.Registry, topic: reader.Topic, part: "value", option: "--schema", choice: reader.Value.Schema}
	for _, r := range recent {
		keys.addRecent(r.Key, r.Headers)
		values.addRecent(r.Value, r.Headers)
	}
	return keys, values
}

// peek returns false for data without a schema.
func (c *encodingCheck) peek(data []byte, headers []client.Header) (lookup.Claim, bool) {
	return lookup.Peek(registryclient.Place{Key: c.key, Headers: headers}, data)
}

func (c *encodingCheck) addRecent(data []byte, headers []client.Header) {
	claim, hasSchema := c.peek(data, headers)
	switch {
	case data == nil:
	case hasSchema:
		c.claims = append(c.claims, claim)
	default:
		c.plain++
	}
}

func (c *encodingCheck) check(ctx context.Context, data []byte, headers []client.Header) {
	if data == nil || c.compared >= maxCompared || len(c.claims)+c.plain == 0 {
		return
	}
	c.compared++
	var warning string
	switch claim, hasSchema := c.peek(data, headers); {
	case !hasSchema:
		warning = c.compareWithoutSchema()
	case !claim.Doubtful || c.hasFetched(ctx, claim.Ref):
		warning = c.compareWithSchema(claim)
	}
	if warning != "" {
		c.compared = maxCompared
		c.warn("%s", warning)
	}
}

// hasFetched reports whether the command has used a schema. That tells short data which it has encoded from an
// integer that begins alike. The registry's client sends no request with a context that has ended.
func (c *encodingCheck) hasFetched(ctx context.Context, ref lookup.Ref) bool {
	if c.registry == nil {
		return false
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, err := ref.Fetch(ended, c.registry, c.topic+"-"+c.part)
	return err == nil
}

// compareWithoutSchema returns the warning for data that has no schema, or nothing.
func (c *encodingCheck) compareWithoutSchema() string {
	var certain int
	var last lookup.Claim
	for _, claim := range c.claims {
		if !claim.Doubtful {
			certain++
			last = claim
		}
	}
	if c.choice != recordline.Auto || certain <= c.plain || 4*certain < len(c.claims) {
		return ""
	}
	options := c.option + " " + schemaName(last.Ref)
	if c.registry == nil {
		options = "--registry URL " + options
	}
	return fmt.Sprintf("The topic's recent %[1]ss have a schema, but these are written without one. %[2]s Add %[3]s to encode them, or %[4]s none if this is right.",
		c.part, c.effect(), options, c.option)
}

// compareWithSchema returns the warning for data that has a schema, or nothing.
func (c *encodingCheck) compareWithSchema(own lookup.Claim) string {
	if c.plain > len(c.claims) {
		if c.choice != recordline.Auto {
			return ""
		}
		return fmt.Sprintf("The topic's recent %ss have no schema, but these are written with one. %s Add %s none to write them as they are.", c.part, c.effect(), c.option)
	}
	if _, err := strconv.Atoi(c.choice); !c.key || own.InHeader || err == nil {
		return "" // the id is no part of a key, or the user has chosen it
	}
	other, found := c.otherKeySchema(own)
	if !found {
		return ""
	}
	return fmt.Sprintf("The topic has recent keys with another schema id than these, and the id is part of a key. %s Add --key-schema %s to write such keys.", c.effect(), schemaName(other))
}

// otherKeySchema returns the schema with which the topic has this key, or may have it.
func (c *encodingCheck) otherKeySchema(own lookup.Claim) (other lookup.Ref, found bool) {
	var isRecent bool
	for _, claim := range slices.Backward(c.claims) {
		isSameKey := bytes.Equal(claim.Payload, own.Payload)
		switch {
		case claim.InHeader:
		case claim.Ref == own.Ref:
			isRecent = isRecent || isSameKey
		case isSameKey:
			return claim.Ref, true
		case !found:
			other = claim.Ref
			found = true
		}
	}
	return other, found && !isRecent
}

func (c *encodingCheck) effect() string {
	if c.key {
		return "They count as other keys, so a tombstone deletes nothing."
	}
	return "Consumers may fail to read them."
}

// schemaName returns what names a schema in an option. A GUID cannot.
func schemaName(ref lookup.Ref) string {
	if ref.ID == 0 {
		return "SUBJECT"
	}
	return strconv.Itoa(int(ref.ID))
}

package registry

import (
	"context"
	"encoding/json"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/serde"
)

// JSONSchema returns a serde for Go values as encoding/json converts them. It validates a record
// against the schema of its id, both in writing and in reading. Only writing asserts "format".
//
// If schema is empty, writing needs use.latest.version or use.schema.id. ctx bounds the fetching of
// references; without any, JSONSchema does not contact the registry.
func JSONSchema[T any](ctx context.Context, c *Client, schema string, references ...Reference) (serde.Serde[T], error) {
	own, err := c.parse(ctx, schemas.JSON, schema, references)
	if err != nil {
		return nil, err
	}
	return &jsonSerde[T]{client: c, own: own}, nil
}

type jsonSerde[T any] struct {
	client  *Client
	own     registryclient.Local
	writers cache[destination, *registryclient.Schema]
}

func (s *jsonSerde[T]) Append(at *serde.Site, dst []byte, v T) ([]byte, error) {
	w, err := writerFor(s.client, &s.writers, at, s.loadWriter)
	if err != nil {
		return dst, err
	}
	text, err := json.Marshal(&v)
	if err != nil {
		return dst, err
	}
	out, err := w.AppendFromJSON(registryclient.AppendHeader(dst, w.ID), text)
	if err != nil {
		return dst, err
	}
	return out, nil
}

func (s *jsonSerde[T]) loadWriter(ctx context.Context, at registryclient.Place) (*registryclient.Schema, error) {
	return s.client.registry.Select(ctx, s.client.selection, at, s.own)
}

func (s *jsonSerde[T]) Decode(at *serde.Site, b []byte) (zero T, err error) {
	writer, payload, err := s.client.split(at, schemas.JSON, b)
	if err != nil {
		return zero, err
	}
	if err := schemas.ValidateStoredJSON(writer.Schema, payload); err != nil {
		return zero, err
	}
	var v T
	if err := json.Unmarshal(payload, &v); err != nil {
		return zero, err
	}
	return v, nil
}

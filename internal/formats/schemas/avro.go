package schemas

import (
	"iter"

	"barnabas/internal/formats/schemas/avro"
)

type avroSchema struct{ *avro.Schema }

func parseAvro(text string, references iter.Seq2[string, string], stored bool) (Schema, error) {
	s, err := avro.Parse(text, references, avro.Options{Lenient: stored})
	if err != nil {
		return nil, err
	}
	return avroSchema{s}, nil
}

// AsAvro returns s with the methods that only Avro has, or nil for another format.
func AsAvro(s Schema) *avro.Schema {
	a, _ := s.(avroSchema)
	return a.Schema
}

func (avroSchema) Type() Type { return Avro }

func (s avroSchema) Incompatibilities(writer Schema) []string {
	if w, ok := writer.(avroSchema); ok {
		return s.Schema.Incompatibilities(w.Schema)
	}
	return otherType(s, writer)
}

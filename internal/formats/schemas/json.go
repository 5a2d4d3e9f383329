package schemas

import (
	"iter"

	"barnabas/internal/formats/schemas/jsonschema"
)

type jsonSchema struct{ *jsonschema.Schema }

func parseJSON(text string, references iter.Seq2[string, string], _ bool) (Schema, error) {
	s, err := jsonschema.Parse(text, references)
	if err != nil {
		return nil, err
	}
	return jsonSchema{s}, nil
}

func (jsonSchema) Type() Type { return JSON }

func (s jsonSchema) Incompatibilities(writer Schema) []string {
	if w, ok := writer.(jsonSchema); ok {
		return s.Schema.Incompatibilities(w.Schema)
	}
	return otherType(s, writer)
}

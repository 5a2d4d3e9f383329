package schemas

import (
	"fmt"
	"iter"

	"barnabas/internal/formats/schemas/jsonschema"
)

type jsonSchema struct{ *jsonschema.Schema }

func parseJSON(text string, references iter.Seq2[string, string], stored bool) (Schema, error) {
	parse := jsonschema.Parse
	if stored {
		parse = jsonschema.ParseStored
	}
	s, err := parse(text, references)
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

// ValidateStoredJSON validates a payload that is being read with s, a JSON
// Schema. Unlike AppendFromJSON it does not insist on formats.
func ValidateStoredJSON(s Schema, payload []byte) error {
	j, ok := s.(jsonSchema)
	if !ok {
		return fmt.Errorf("the schema's type is %s, not %s", s.Type(), JSON)
	}
	return j.ValidateStored(payload)
}

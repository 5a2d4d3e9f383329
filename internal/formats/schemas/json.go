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

// AsJSON returns the JSON Schema behind s, or nil if s has another format.
func AsJSON(s Schema) *jsonschema.Schema {
	j, _ := s.(jsonSchema)
	return j.Schema
}

// ValidateStoredJSON validates a payload that is being read with s, a JSON
// Schema. Unlike AppendFromJSON it does not insist on formats.
func ValidateStoredJSON(s Schema, payload []byte) error {
	j := AsJSON(s)
	if j == nil {
		return fmt.Errorf("the schema's type is %s, not %s", s.Type(), JSON)
	}
	return j.ValidateStored(payload)
}

// Pair is two versions of a subject, of which one must read the data of the other.
type Pair struct{ Reader, Writer Schema }

// StepIncompatibilities compares a new version with the latest one. Beyond
// Schema.Incompatibilities, JSON Schemas must not add a format, and must pass
// Confluent's comparison: its serializers repeat that with use.latest.version,
// and stop producing if it fails.
func (p Pair) StepIncompatibilities() []string {
	reasons := p.Reader.Incompatibilities(p.Writer)
	reader := AsJSON(p.Reader)
	writer := AsJSON(p.Writer)
	if len(reasons) > 0 || reader == nil || writer == nil {
		return reasons
	}
	if reasons := reader.FormatIncompatibilities(writer); len(reasons) > 0 {
		return reasons
	}
	for _, reason := range reader.ConfluentObjections(writer) {
		reasons = append(reasons, reason+" (the data stays valid, but Confluent's registry and serializers refuse this change)")
	}
	return reasons
}

// HistoryIncompatibilities compares a new version with one before the latest.
// latest is the same pair with the latest version in place of the new one. If
// that is a breaking change which Confluent accepts, Confluent's rule applies to
// p too: otherwise a subject with such a history could take no version.
func (p Pair) HistoryIncompatibilities(latest Pair) []string {
	reasons := p.Reader.Incompatibilities(p.Writer)
	reader := AsJSON(latest.Reader)
	writer := AsJSON(latest.Writer)
	if len(reasons) == 0 || reader == nil || writer == nil || AsJSON(p.Reader) == nil || AsJSON(p.Writer) == nil {
		return reasons
	}
	if len(reader.Incompatibilities(writer)) > 0 && len(reader.ConfluentObjections(writer)) == 0 {
		return AsJSON(p.Reader).ConfluentObjections(AsJSON(p.Writer))
	}
	return reasons
}

package schemas

import (
	"iter"

	"barnabas/internal/formats/schemas/protobuf"
)

type protobufSchema struct{ *protobuf.Schema }

func parseProtobuf(text string, references iter.Seq2[string, string], stored bool) (Schema, error) {
	parse := protobuf.Parse
	if stored {
		parse = protobuf.ParseStored
	}
	s, err := parse(text, references)
	if err != nil {
		return nil, err
	}
	return protobufSchema{s}, nil
}

// AsProtobuf returns s with the methods that only Protobuf has, or nil for another format.
func AsProtobuf(s Schema) *protobuf.Schema {
	p, _ := s.(protobufSchema)
	return p.Schema
}

func (protobufSchema) Type() Type { return Protobuf }

func (s protobufSchema) Incompatibilities(writer Schema) []string {
	if w, ok := writer.(protobufSchema); ok {
		return s.Schema.Incompatibilities(w.Schema)
	}
	return otherType(s, writer)
}

package schemas

import (
	"iter"

	"barnabas/internal/formats/schemas/protobuf"
)

type protobufSchema struct{ *protobuf.Schema }

func parseProtobuf(text string, references iter.Seq2[string, string], _ bool) (Schema, error) {
	s, err := protobuf.Parse(text, references)
	if err != nil {
		return nil, err
	}
	return protobufSchema{s}, nil
}

func (protobufSchema) Type() Type { return Protobuf }

func (s protobufSchema) Incompatibilities(writer Schema) []string {
	if w, ok := writer.(protobufSchema); ok {
		return s.Schema.Incompatibilities(w.Schema)
	}
	return otherType(s, writer)
}

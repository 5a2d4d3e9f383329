package schemas

import "barnabas/internal/formats/schemas/limits"

// Removals names the fields, symbols, messages and properties of earlier that next lacks, at any depth.
// One with another name, type or default is lacking. Whether the two are compatible is a separate question.
func Removals(next, earlier Schema) (reasons []string) {
	switch {
	case next.Type() != earlier.Type():
		reasons = otherType(next, earlier)
	case next.Type() == Avro:
		reasons = AsAvro(next).Removals(AsAvro(earlier))
	case next.Type() == Protobuf:
		reasons = AsProtobuf(next).Removals(AsProtobuf(earlier))
	default:
		reasons = AsJSON(next).Removals(AsJSON(earlier))
	}
	return reasons[:min(len(reasons), limits.Messages)]
}

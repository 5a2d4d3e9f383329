package catalog

import (
	"slices"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
)

// matchProtobuf returns the last of the versions that are closest to a candidate, or nil. Records
// name their message by indexes, so equal declarations are not enough.
func (s *Snapshot) matchProtobuf(c *candidate, versions []*Version) (found *Version) {
	file := schemas.AsProtobuf(c.schema)
	if c.Schema == file.Folded(c.Normalize) {
		for _, v := range slices.Backward(versions) {
			if v.Schema == c.Schema {
				return v
			}
		}
	}
	best := protobuf.MatchForLookup
	if c.forLookup {
		best = protobuf.NoMatch
	}
	for _, v := range slices.Backward(versions) {
		stored, err := s.parseVersion(v)
		if err != nil {
			continue
		}
		match := file.Match(schemas.AsProtobuf(stored), c.Normalize)
		if v.Schema == c.Schema {
			match = max(match, protobuf.MatchEquivalent)
		}
		if match > best {
			best = match
			found = v
		}
		if best == protobuf.MatchExact {
			break
		}
	}
	return found
}

// keepImportedLayout stores the text of a Protobuf schema unchanged if it is in the layout of
// earlier releases. It is imported with its records, whose indexes depend on that layout.
func (c *candidate) keepImportedLayout(text string) {
	if file := schemas.AsProtobuf(c.schema); file != nil && file.HasEarlierLayout(text) {
		c.Schema = text
	}
}

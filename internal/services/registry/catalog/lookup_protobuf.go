package catalog

import (
	"cmp"
	"slices"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
	"barnabas/internal/httpd"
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
		best = protobuf.MatchButIndexes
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
		if match == protobuf.MatchButIndexes {
			c.otherIndexes = cmp.Or(c.otherIndexes, v)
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

// matchAsConfluent is match for the schema that Confluent's registry made of the candidate's text, if
// that is another one. It keeps a source that was registered there from becoming a new version.
func (s *Snapshot) matchAsConfluent(c *candidate, versions []*Version) *Version {
	if c.Type != schemas.Protobuf || len(versions) == 0 {
		return nil
	}
	r := c.Request
	r.Schema = protobuf.AsConfluentReads(c.sent, c.Normalize)
	other, err := s.prepare(c.subject, r, true)
	if err != nil {
		return nil
	}
	other.forLookup = c.forLookup
	return s.matchAsParsed(other, versions)
}

func otherIndexes(v *Version) error {
	return httpd.Errorf(CodeSchemaNotFound, "Schema not found. Version %d has the same declarations, but numbers the messages that follow a map "+
		"differently, so a record could be read as another message. Run the producer once with auto.register.schemas=true, or declare nested "+
		"messages before map fields and generate the classes again. A Java producer can also set normalize.schemas=true.", v.Version)
}

// checkLineEnds refuses a text whose remainder could be taken for an existing version.
func (r *Request) checkLineEnds() error {
	if r.Type != schemas.Protobuf {
		return nil
	}
	if err := protobuf.CheckLineEnds(r.Schema); err != nil {
		return invalidSchema("%v", err)
	}
	return nil
}

// keepImportedLayout stores the text of a Protobuf schema unchanged if it is in the layout of
// earlier releases. It is imported with its records, whose indexes depend on that layout.
func (c *candidate) keepImportedLayout(text string) {
	if file := schemas.AsProtobuf(c.schema); file != nil && file.HasEarlierLayout(text) {
		c.Schema = text
	}
}

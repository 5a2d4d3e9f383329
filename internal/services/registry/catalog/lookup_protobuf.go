package catalog

import (
	"cmp"
	"fmt"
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
		match := file.Match(schemas.AsProtobuf(stored), c.normalization())
		if v.Schema == c.Schema || (!c.Normalize && v.Served().Schema == c.sent) {
			match = max(match, protobuf.MatchEquivalent)
		}
		if v.Origin == earlierRelease && file.Folded(c.Normalize) == schemas.AsProtobuf(stored).Folded(c.Normalize) {
			c.earlier = cmp.Or(c.earlier, v)
			match = max(match, protobuf.MatchForLookup)
		}
		if v.Origin == otherOrigin && c.Normalize && match == protobuf.MatchForLookup && protobuf.HasAmbiguousIndex(v.Schema) {
			c.earlier = cmp.Or(c.earlier, v)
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

func (c *candidate) normalization() protobuf.Normalization {
	switch {
	case c.askedToNormalize:
		return protobuf.NormalizedByClient
	case c.Normalize:
		return protobuf.NormalizedByConfig
	}
	return protobuf.NotNormalized
}

// normalizedText returns the normal form of the schema, for Protobuf with the indexes that its sender writes.
func (c *candidate) normalizedText() string {
	if file := schemas.AsProtobuf(c.schema); file != nil && !c.askedToNormalize {
		return file.NormalizedWithEntries()
	}
	return c.schema.Normalized()
}

// indexProblem describes a Protobuf version in which an index means two messages.
func indexProblem(v *Version, schema schemas.Schema) string {
	file := schemas.AsProtobuf(schema)
	if file == nil {
		return ""
	}
	java, protoc := file.AmbiguousIndex()
	if java == "" {
		return ""
	}
	effect := "a producer with generated classes can stop, even if it writes only top-level messages, unless this version is normalized and the configuration or the producer still normalizes; a Java producer can set normalize.schemas=true"
	if v.Origin == earlierRelease {
		effect = "Barnabas reads and writes its records as protoc counts, so a Java consumer can take a nested message for another"
	}
	return fmt.Sprintf("version %d has ambiguous message indexes: that of %s in the Java client is that of %s in protoc; %s; if records are "+
		"nested messages, register the file with those before its map fields and groups, and soft-delete this version", v.Version, java, protoc, effect)
}

// matchAsConfluent is match for the schema that Confluent's registry made of the candidate's text, if
// that is another one. It keeps a source that was registered there from becoming a new version.
func (s *Snapshot) matchAsConfluent(c *candidate, versions []*Version) *Version {
	if c.Type != schemas.Protobuf || len(versions) == 0 {
		return nil
	}
	r := c.Request
	r.Normalize = c.askedToNormalize
	r.Schema = protobuf.AsConfluentReads(c.sent, c.askedToNormalize)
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
// release 0.2. It is imported with its records, whose indexes depend on that layout.
func (c *candidate) keepImportedLayout(text string) {
	if file := schemas.AsProtobuf(c.schema); file != nil && file.HasEarlierLayout(text) {
		c.Schema, c.marked = protobuf.CutEarlierMark(text)
	}
}

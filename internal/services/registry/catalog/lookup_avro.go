package catalog

// This file has what lookups and registrations do only for Avro.

import (
	"slices"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/avro"
)

// formerText returns the text that release 0.2 stored for the candidate with normalize, if the
// candidate asks for normalization or repeats what is served for that text. Otherwise it returns "".
func (c *candidate) formerText() string {
	schema := schemas.AsAvro(c.schema)
	if schema == nil {
		return ""
	}
	former := schema.FormerNormalized()
	if c.Normalize || (c.sent != former && c.sent == avro.RepairOrder(former)) {
		return former
	}
	return ""
}

// matchFormer returns the last of versions that has the candidate's formerText, or nil.
func (c *candidate) matchFormer(versions []*Version) *Version {
	if len(versions) == 0 {
		return nil
	}
	if former := c.formerText(); former != "" {
		for _, v := range slices.Backward(versions) {
			if v.Schema == former {
				return v
			}
		}
	}
	return nil
}

// parseNew parses a schema that is to become the next version of a subject. It may keep what another
// registry has accepted in the last version: invalid Avro names and defaults, and JSON Schema keywords
// that cannot be applied.
func (s *Snapshot) parseNew(subject string, d *Definition) (schemas.Schema, error) {
	strict, refusal := s.parse(ContextOf(subject), d, false)
	if refusal == nil || d.schemaType() == schemas.Protobuf {
		return strict, refusal
	}
	last, err := s.Version(subject, Latest, Live)
	if err != nil || last.Type != d.Type {
		return nil, refusal
	}
	earlier, err := s.parseVersion(last)
	if err != nil {
		return nil, refusal
	}
	lenient, err := s.parse(ContextOf(subject), d, true)
	if err != nil {
		return nil, err
	}
	if own := schemas.AsJSON(lenient); own != nil {
		if err := own.NewFault(schemas.AsJSON(earlier)); err != nil {
			return nil, invalidSchema("%v", err)
		}
	} else if fault := schemas.AsAvro(lenient).NewFault(schemas.AsAvro(earlier)); fault != "" {
		return nil, invalidSchema("%s", fault)
	}
	return lenient, nil
}

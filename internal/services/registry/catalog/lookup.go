package catalog

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/httpd"
)

// Request is a schema as a client sends it.
type Request struct {
	Definition
	// ID is given only in IMPORT mode.
	ID *int32 `json:"id,omitempty"`
	// Version is the version to create; 0 is the next one. With Latest, an older version with the
	// same schema does not count as a match.
	Version int32 `json:"version,omitempty"`

	TagEdits

	// Normalize and Force are the query parameters of those names.
	Normalize bool `json:"-"`
	Force     bool `json:"-"`
}

// candidate is a request whose schema has been parsed and brought into its stored form.
type candidate struct {
	Request
	subject string
	schema  schemas.Schema
	// forLookup is true if no version will be created for it.
	forLookup bool
}

// prepare parses a request. stored is true if the schema may have been registered before.
func (s *Snapshot) prepare(subject string, r Request, stored bool) (*candidate, error) {
	c := &candidate{Request: r, subject: subject}
	c.tidy()
	c.Normalize = c.Normalize || s.ConfigInScope(subject).normalizes()
	switch t := c.schemaType(); {
	case t != schemas.Avro && t != schemas.Protobuf && t != schemas.JSON:
		return nil, invalidSchema("the type %q is not AVRO, PROTOBUF or JSON", t)
	case strings.TrimSpace(c.Schema) == "":
		return nil, invalidSchema("it is empty")
	case len(c.Schema) > MaxSchemaBytes:
		return nil, httpd.Errorf(CodeSchemaTooLarge, "The schema is larger than %d bytes.", MaxSchemaBytes)
	case c.RuleSet != nil && json.Unmarshal(c.RuleSet, new(map[string]json.RawMessage)) != nil:
		return nil, httpd.Errorf(CodeInvalidRuleSet, "The ruleSet must be an object.")
	}
	if err := s.pinReferences(c); err != nil {
		return nil, err
	}
	var err error
	c.schema, err = s.parse(ContextOf(subject), &c.Definition, stored)
	if err != nil {
		return nil, err
	}
	c.Schema = c.schema.Text()
	if c.Normalize {
		c.Schema = c.schema.Normalized()
		c.References = sortedReferences(c.References)
	}
	return c, nil
}

// pinReferences replaces Latest in references with the version that it means now.
func (s *Snapshot) pinReferences(c *candidate) error {
	if len(c.References) > maxReferences {
		return invalidSchema("it has more than %d references", maxReferences)
	}
	c.References = slices.Clone(c.References)
	for i := range c.References {
		r := &c.References[i]
		if r.Name == "" || r.Subject == "" {
			return invalidSchema("a reference needs a name, a subject and a version")
		}
		if v, err := s.Version(r.target(ContextOf(c.subject)), r.Version, Live); err == nil {
			r.Version = v.Version
		}
	}
	return nil
}

func sortedReferences(references []Reference) []Reference {
	return slices.Compact(slices.SortedFunc(slices.Values(references), func(a, b Reference) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	}))
}

// match returns the last of versions that has the candidate's schema, or nil. Metadata and rules
// count only if the candidate has them.
func (s *Snapshot) match(c *candidate, versions []*Version) *Version {
	versions = slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool {
		references := v.References
		if c.Normalize {
			references = sortedReferences(references)
		}
		return v.Type != c.Type || !slices.Equal(references, c.References) || (c.RuleSet != nil && !sameRules(c.RuleSet, v.RuleSet)) ||
			(c.Metadata != nil && !sameMetadata(c.Metadata, v.Metadata, versionProperty))
	})
	if c.Type == schemas.Protobuf {
		return s.matchProtobuf(c, versions)
	}
	for _, v := range slices.Backward(versions) {
		if v.Schema == c.Schema {
			return v
		}
	}
	// Text that another registry stored, or that was not normalized, can be spelled differently.
	for _, v := range slices.Backward(versions) {
		stored, err := s.parseVersion(v)
		if err == nil && (stored.Text() == c.Schema || (c.Normalize && stored.Normalized() == c.Schema)) {
			return v
		}
	}
	return nil
}

// Lookup returns the version of a subject that has the schema.
func (s *Snapshot) Lookup(subject string, r Request, filter Filter) (*Version, error) {
	versions, err := s.ExistingVersions(subject, filter)
	if err != nil {
		return nil, err
	}
	defer s.parsed.enter()()
	c, err := s.prepare(subject, r, true)
	if err != nil {
		return nil, err
	}
	c.forLookup = true
	if v := s.match(c, versions); v != nil {
		return v, nil
	}
	return nil, SchemaNotFound()
}

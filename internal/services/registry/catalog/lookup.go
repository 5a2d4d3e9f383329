package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"barnabas/internal/base/sorting"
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
	// IsShared says that the caller shares the subject with others. Unless the subject itself has the level NONE,
	// the schema must then keep all that the latest version has, and BACKWARD replaces an inherited NONE.
	IsShared bool `json:"-"`
}

// IsSelfContained reports whether the request has its whole schema, and takes no part of it from the subject.
func (r *Request) IsSelfContained() bool {
	return strings.TrimSpace(r.Schema) != "" && !r.PropagateTags
}

// candidate is a request whose schema has been parsed and brought into its stored form.
type candidate struct {
	Request
	subject string
	sent    string // the text in the request
	schema  schemas.Schema
	// askedToNormalize is the request's own Normalize, without the configuration.
	askedToNormalize bool
	// forLookup is true if no version will be created for it.
	forLookup bool
	// otherIndexes is a Protobuf version that has failed to match only by its message indexes.
	otherIndexes *Version
	// earlier is a Protobuf version that release 0.2 or another registry stored, and would have returned.
	earlier *Version
	// marked is true for an import of the text that is served for such a version.
	marked bool
}

// prepare parses a request. stored is true if the schema may have been registered before.
func (s *Snapshot) prepare(subject string, r Request, stored bool) (*candidate, error) {
	c := &candidate{Request: r, subject: subject, sent: r.Schema, askedToNormalize: r.Normalize}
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
	if stored {
		c.schema, err = s.parse(ContextOf(subject), &c.Definition, true)
	} else {
		c.schema, err = s.parseNew(subject, &c.Definition)
	}
	if err != nil {
		return nil, err
	}
	c.Schema = c.schema.Text()
	// An import keeps the text that its GUID was made from.
	if c.Normalize && s.ModeInScope(subject) != Import {
		c.Schema = c.normalizedText()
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
	return slices.Compact(sorting.SortedFunc(slices.Values(references), func(a, b Reference) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	}))
}

// match returns the version that has the candidate's schema, or nil. Metadata and rules count only if
// the candidate has them, and so do references: a producer sends the schema of a generated class with
// all its types written out. Of several versions it prefers the one that has no more than the
// candidate, then the one with what a new version would inherit, and then the last.
func (s *Snapshot) match(c *candidate, versions []*Version) *Version {
	if v := s.matchAsParsed(c, versions); v != nil {
		return v
	}
	return s.matchAsConfluent(c, versions)
}

func (s *Snapshot) matchAsParsed(c *candidate, versions []*Version) *Version {
	var groups [2 * annotationsDiffer][]*Version
	inherited := sync.OnceValue(func() *candidate {
		heir := *c
		heir.inherit(s.ConfigInScope(c.subject).Settings, s.Versions(c.subject, Live))
		return &heir
	})
	inheritedForm := sync.OnceValue(func() annotations { return inherited().annotations() })
	references := s.resolvedReferences(c, c.References)
	own := c.annotations()
	// The lenient parsers of the other formats tolerate a missing reference, which leaves the wire form open.
	complete := sync.OnceValue(func() bool {
		if c.schemaType() == schemas.Avro {
			return true
		}
		_, err := s.parse(ContextOf(c.subject), &c.Definition, false)
		return err == nil
	})
	for _, v := range versions {
		rank := c.compareAnnotations(own, v)
		if rank >= annotationsOmitted {
			if asHeir := inherited().compareAnnotations(inheritedForm(), v); asHeir < annotationsOmitted && (c.forLookup || rank == annotationsOmitted) {
				rank = annotationsInherited + asHeir
			}
		}
		switch {
		case v.Type != c.Type || rank == annotationsDiffer:
		case slices.Equal(s.resolvedReferences(c, v.References), references):
			groups[2*rank] = append(groups[2*rank], v)
		case len(references) == 0 && complete():
			groups[2*rank+1] = append(groups[2*rank+1], v)
		}
	}
	for _, group := range groups {
		if v := s.matchSchema(c, group); v != nil {
			return v
		}
	}
	return nil
}

// annotations has the metadata, apart from versionProperty, and the rules of a definition in forms
// that can be compared. Those of a request can be large, so they are made once for all versions.
type annotations struct{ metadata, rules string }

func (d *Definition) annotations() annotations {
	return annotations{metadata: metadataForm(d.Metadata, versionProperty), rules: rulesForm(d.RuleSet)}
}

// How the metadata and rules of a version relate to those of a candidate, the closest first.
const (
	annotationsEqual = iota
	annotationsEqualButNumber
	annotationsInherited // equal to those that a new version would get
	annotationsInheritedButNumber
	annotationsOmitted // by the candidate
	annotationsDiffer
)

func (c *candidate) compareAnnotations(own annotations, v *Version) int {
	other := v.annotations()
	metadata := own.metadata == other.metadata
	rules := own.rules == other.rules
	number := c.Metadata.property(versionProperty)
	switch {
	case (c.Metadata != nil && !metadata) || (c.RuleSet != nil && !rules):
		return annotationsDiffer
	case !metadata || !rules:
		return annotationsOmitted
	case number == v.Metadata.property(versionProperty) || number == strconv.Itoa(int(v.Version)):
		return annotationsEqual
	}
	return annotationsEqualButNumber
}

// resolvedReferences returns references of the candidate's subject in a form that can be compared.
// Other registries have stored Latest in them.
func (s *Snapshot) resolvedReferences(c *candidate, references []Reference) []Reference {
	references = slices.Clone(references)
	for i := range references {
		r := &references[i]
		r.Subject = r.target(ContextOf(c.subject))
		if v, err := s.Version(r.Subject, r.Version, Live); err == nil {
			r.Version = v.Version
		}
	}
	if c.Normalize {
		return sortedReferences(references)
	}
	return references
}

// matchSchema returns the last of the versions whose schema is closest to the candidate's, or nil.
func (s *Snapshot) matchSchema(c *candidate, versions []*Version) (equivalent *Version) {
	// Another registry may have stored two texts that have one form here.
	for _, v := range slices.Backward(versions) {
		if v.Schema == c.sent && !c.Normalize {
			return v
		}
	}
	if c.Type == schemas.Protobuf {
		return s.matchProtobuf(c, versions)
	}
	if v := c.matchFormer(versions); v != nil {
		return v
	}
	for _, v := range slices.Backward(versions) {
		if v.Schema == c.Schema {
			return v
		}
	}
	// Text that another registry stored, or that was not normalized, can be spelled differently.
	normalized := sync.OnceValue(c.schema.Normalized)
	own := schemas.AsAvro(c.schema)
	former := sync.OnceValue(own.FormerNormalized)
	for _, v := range slices.Backward(versions) {
		stored, err := s.parseVersion(v)
		if err != nil {
			continue
		}
		if stored.Text() == c.Schema || (c.Normalize && stored.Normalized() == normalized()) {
			return v
		}
		if equivalent == nil && own != nil && (own.Matches(schemas.AsAvro(stored), c.Normalize) || v.Schema == former()) {
			equivalent = v
		}
		if j := schemas.AsJSON(stored); equivalent == nil && j != nil && j.Matches(schemas.AsJSON(c.schema), c.Normalize) {
			equivalent = v
		}
	}
	return equivalent
}

// adoptStoredText gives the candidate the text under which release 0.2 stored its schema, if
// that text has an id which the candidate can share.
func (s *Snapshot) adoptStoredText(c *candidate) {
	texts := []string{c.formerText()}
	if c.Normalize && c.ID != nil {
		texts = append(texts, c.normalizedText())
	}
	for _, text := range texts {
		if text == "" {
			continue
		}
		earlier := *c
		earlier.Schema = text
		if c.Normalize {
			earlier.References = sortedReferences(c.References)
		}
		if id, err := s.chooseID(&earlier, 0); err == nil && s.ByID(ContextOf(c.subject), id, "") != nil {
			*c = earlier
			return
		}
	}
}

// Lookup returns the version of a subject that has the schema. If a subject of the default context
// does not have it, the subjects of that name in other contexts are searched.
func (s *Snapshot) Lookup(subject string, r Request, filter Filter) (*Version, error) {
	v, err := s.lookupIn(subject, r, filter)
	if err == nil || ContextOf(subject) != DefaultContext || len(r.References) > maxReferences {
		return v, err
	}
	for _, context := range s.populations.Keys() {
		if context == DefaultContext {
			continue
		}
		v, failure := s.lookupIn(Qualify(context, subject), r, filter)
		switch {
		case failure == nil && !s.readableOutside(v, subject):
			err = unreadableOutside(err, v)
		case failure == nil:
			other := s.otherReference(context, r.References)
			if other == nil {
				return v, nil
			}
			err = foundOnlyInContext(err, v, fmt.Sprintf("its references mean another schema in subject %q", other.Subject))
		case hasCode(failure, CodeInvalidSchema) && len(r.References) == 0:
			return nil, err // it would fail to parse in each context
		}
	}
	return nil, err
}

// readableOutside reports whether the id of v leads to no other schema for a consumer that names
// the subject without v's context.
func (s *Snapshot) readableOutside(v *Version, subject string) bool {
	found := s.Find(v.ID, subject)
	return found == nil || found.Subject == v.Subject || (len(v.References) == 0 && found.equal(&v.Definition))
}

// otherReference returns a version that references name, directly or not, when they are read in the
// default context, and whose schema differs from the one that they name in the given context. It
// returns nil if there is none.
func (s *Snapshot) otherReference(context string, references []Reference) *Version {
	seen := map[*Version]bool{}
	for pending := slices.Clone(references); len(pending) > 0; pending = pending[1:] {
		r := pending[0]
		there, err := s.Version(r.target(context), r.Version, All)
		if err != nil || seen[there] || ContextOf(r.target(DefaultContext)) != DefaultContext {
			continue
		}
		seen[there] = true
		here, err := s.Version(r.target(DefaultContext), r.Version, All)
		if err == nil && here == there {
			continue
		}
		if err == nil && !s.sameSchema(here, there) {
			return here
		}
		pending = append(pending, there.References...)
	}
	return nil
}

// sameSchema reports whether two versions have the same references as written, and the same schema
// apart from its spelling.
func (s *Snapshot) sameSchema(a, b *Version) bool {
	if a.Type != b.Type || !slices.Equal(sortedReferences(a.References), sortedReferences(b.References)) {
		return false
	}
	if a.Schema == b.Schema {
		return true
	}
	defer s.parsed.enter()()
	first, err := s.parseVersion(a)
	if err != nil {
		return false
	}
	second, err := s.parseVersion(b)
	return err == nil && first.Text() == second.Text()
}

// unreadableOutside adds to an error that v was not returned because of its id.
func unreadableOutside(notFound error, v *Version) error {
	return foundOnlyInContext(notFound, v, fmt.Sprintf("a consumer that names no context would take its id %d for another schema", v.ID))
}

// foundOnlyInContext adds to an error why v was not returned.
func foundOnlyInContext(notFound error, v *Version, reason string) error {
	failure, ok := errors.AsType[*httpd.Error](notFound)
	if !ok || strings.Contains(failure.Message, "/contexts/") {
		return notFound
	}
	return httpd.Errorf(failure.Code, "%s Subject %q has it, but %s. "+
		"Add /contexts/%s to the registry's URL in producers and consumers.", failure.Message, v.Subject, reason, ContextOf(v.Subject))
}

func (s *Snapshot) lookupIn(subject string, r Request, filter Filter) (*Version, error) {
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
	if c.otherIndexes != nil {
		return nil, otherIndexes(c.otherIndexes)
	}
	return nil, SchemaNotFound()
}

package catalog

import (
	"cmp"
	"encoding/json"
	"slices"

	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/tags"
)

// TagEdits are the changes of tags that a request can make to its schema.
type TagEdits struct {
	TagsToAdd    []tags.Tagged `json:"schemaTagsToAdd,omitempty" openapi:"list"`
	TagsToRemove []tags.Tagged `json:"schemaTagsToRemove,omitempty" openapi:"list"`
	// PropagateTags adds the tags of the last live version, after the other changes.
	PropagateTags bool `json:"propagateSchemaTags,omitempty"`
}

func (e TagEdits) namesTags() bool { return len(e.TagsToAdd)+len(e.TagsToRemove) > 0 }

// editTags returns the request with its TagEdits made. The caller has a turn to parse.
func (s *Snapshot) editTags(subject string, r Request) (_ Request, err error) {
	if r.namesTags() {
		r.Schema, err = s.withTags(subject, r, r.TagsToAdd, r.TagsToRemove)
	}
	if last, none := s.Version(subject, Latest, Live); r.PropagateTags && none == nil && err == nil {
		var inherited []tags.Tagged
		inherited, err = s.tagsOf(last, "")
		if len(inherited) > 0 {
			r.Schema, err = s.withTags(subject, r, inherited, nil)
		}
	}
	r.TagEdits = TagEdits{}
	return r, err
}

func (s *Snapshot) withTags(subject string, r Request, add, remove []tags.Tagged) (string, error) {
	c, err := s.prepare(subject, r, true)
	if err != nil {
		return "", err
	}
	text, err := tags.Edit(c.schemaType(), c.schema.Text(), add, remove)
	if err != nil {
		return "", invalidSchema("%v", err)
	}
	return text, nil
}

// tagsOf returns the tags in a version that is printed in a format.
func (s *Snapshot) tagsOf(v *Version, format string) ([]tags.Tagged, error) {
	schema, err := s.parseVersion(v)
	if err != nil {
		return nil, err
	}
	var found []tags.Tagged
	text, err := schema.Formatted(format)
	if err == nil {
		found, err = tags.Find(v.schemaType(), text)
	}
	if err != nil {
		return nil, invalidSchema("%v", err)
	}
	return found, nil
}

// FindTags returns the records and fields of a version that have one of the tags, or any tag for "*".
// For Avro these include the ones in its references.
func (s *Snapshot) FindTags(v *Version, wanted []string) ([]tags.Tagged, error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	defer s.parsed.enter()()
	format := ""
	if v.schemaType() == schemas.Avro {
		format = "resolved"
	}
	found, err := s.tagsOf(v, format)
	wanted = sortedSet(wanted)
	isWanted := func(tag string) bool {
		_, listed := slices.BinarySearch(wanted, tag)
		return listed
	}
	if isWanted("*") {
		return found, err
	}
	return slices.DeleteFunc(found, func(t tags.Tagged) bool { return !slices.ContainsFunc(t.Tags, isWanted) }), err
}

// TagRequest asks for a new version that differs from an existing one in tags, metadata or rules.
type TagRequest struct {
	// NewVersion, if given, must be the next version.
	NewVersion   int32           `json:"newVersion,omitempty"`
	TagsToAdd    []tags.Tagged   `json:"tagsToAdd,omitempty"`
	TagsToRemove []tags.Tagged   `json:"tagsToRemove,omitempty"`
	Metadata     *Metadata       `json:"metadata,omitempty"`
	RuleSet      json.RawMessage `json:"ruleSet,omitempty"`
	// RulesToMerge and RulesToRemove change the rules of the version before the new one.
	RulesToMerge  json.RawMessage `json:"rulesToMerge,omitempty"`
	RulesToRemove []string        `json:"rulesToRemove,omitempty"`
}

// TagVersion is Register for the schema of an existing version with the changes of t.
func (s *Snapshot) TagVersion(subject string, number int32, t TagRequest, takenID int32) (*Version, []Record, error) {
	v, err := s.Version(subject, number, Live)
	if err := cmp.Or(err, checkRules("rulesToMerge", t.RulesToMerge)); err != nil {
		return nil, nil, err
	}
	// With Latest, an older version that has the result does not keep it from becoming the last one.
	r := Request{Definition: v.Definition, Version: cmp.Or(t.NewVersion, Latest), TagsToAdd: t.TagsToAdd, TagsToRemove: t.TagsToRemove}
	r.Metadata = cmp.Or(t.Metadata, v.Metadata, &Metadata{})
	r.RuleSet = t.RuleSet
	if !absent(t.RulesToMerge) || len(t.RulesToRemove) > 0 {
		if !absent(t.RuleSet) {
			return nil, nil, invalidRules("A request with rulesToMerge or rulesToRemove must not have a ruleSet.")
		}
		var rules json.RawMessage
		if previous, err := s.Version(subject, max(r.Version-1, Latest), Live); err == nil {
			rules = previous.RuleSet
		}
		r.RuleSet = mergeRules(rules, t.RulesToMerge, t.RulesToRemove...)
	}
	return s.Register(subject, r, takenID)
}

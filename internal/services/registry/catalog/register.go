package catalog

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/httpd"
)

// Register returns the version of a subject that has the schema, and the records that create it
// if it is new. A new id is greater than takenID, which covers ids of writes that were aborted.
func (s *Snapshot) Register(subject string, r Request, takenID int32) (*Version, []Record, error) {
	if err := checkSubject(subject); err != nil {
		return nil, nil, err
	}
	if r.ID != nil && *r.ID < 0 {
		r.ID = nil
	}
	if r.Version < Latest {
		return nil, nil, httpd.Errorf(CodeInvalidVersion, "The version %d is invalid.", r.Version)
	}
	mode := s.ModeInScope(subject)
	live := s.Versions(subject, Live)
	// A request without a schema changes only the metadata or the rules.
	if strings.TrimSpace(r.Schema) == "" && len(live) > 0 && (r.Metadata != nil || r.RuleSet != nil) {
		last := live[len(live)-1]
		r.Schema = last.Schema
		r.Type = last.Type
		r.References = last.References
	}
	defer s.parsed.enter()()
	c, err := s.prepare(subject, r, true)
	if err != nil {
		return nil, nil, err
	}
	if known := s.match(c, c.comparable(live)); known != nil {
		return known, nil, nil
	}
	if err := s.checkMayRegister(c, mode); err != nil {
		return nil, nil, err
	}
	v := &Version{Subject: subject, Definition: c.Definition}
	v.Version, err = s.chooseVersion(c, mode)
	if err != nil {
		return nil, nil, err
	}
	if mode != Import {
		v.inherit(live, c.Version != 0)
		c.Definition = v.Definition
		config := s.ConfigInScope(subject)
		if problems := s.incompatibilities(c, config.Level, config.sameGroup(c.Metadata, live)); len(problems) > 0 {
			return nil, nil, httpd.Errorf(CodeIncompatible, "The schema is incompatible with an earlier schema of subject %q at level %s: %s",
				subject, config.Level, strings.Join(problems, "; "))
		}
	}
	v.ID, err = s.chooseID(c, takenID)
	if err != nil {
		return nil, nil, err
	}
	if v.RuleSet != nil {
		v.MD5 = v.digest()
	}
	return v, s.recordsOf(v), nil
}

// comparable returns the versions whose having the schema makes a registration unnecessary.
func (c *candidate) comparable(live []*Version) []*Version {
	if c.Version == Latest {
		live = live[max(len(live)-1, 0):]
	}
	return slices.DeleteFunc(slices.Clone(live), func(v *Version) bool {
		return (c.ID != nil && v.ID != *c.ID) || (c.Version > 0 && v.Version != c.Version)
	})
}

func (s *Snapshot) checkMayRegister(c *candidate, mode Mode) error {
	if err := s.checkWritable(c.subject); err != nil {
		return err
	}
	switch {
	case mode == Import && c.ID == nil:
		return notPermitted("Subject %q is in IMPORT mode, so the request must give an id.", c.subject)
	case mode != Import && c.ID != nil:
		return notPermitted("Subject %q is not in IMPORT mode, so the request must not give an id.", c.subject)
	case mode == Import:
		return nil
	}
	if _, err := s.parse(ContextOf(c.subject), &c.Definition, false); err != nil {
		return err
	}
	for _, r := range c.References {
		if _, err := s.Version(r.target(ContextOf(c.subject)), r.Version, Live); err != nil {
			return invalidSchema("the reference %q names a version that is deleted", r.Name)
		}
	}
	if name := s.ConfigInScope(c.subject).unsupported(); name != "" {
		return notPermitted("The configuration of subject %q has %s, which is not supported; delete the configuration and set it again.", c.subject, name)
	}
	return nil
}

func (s *Snapshot) chooseVersion(c *candidate, mode Mode) (int32, error) {
	last := int32(0)
	if v, err := s.Version(c.subject, Latest, All); err == nil {
		last = v.Version
	}
	switch {
	case c.Version > 0 && mode == Import:
		if v, err := s.Version(c.subject, c.Version, All); err == nil && (!v.Deleted || v.ID != *c.ID) {
			return 0, notPermitted("Version %d of subject %q already exists with id %d.", v.Version, v.Subject, v.ID)
		}
		return c.Version, nil
	case last == math.MaxInt32:
		return 0, notPermitted("Subject %q has no version numbers left.", c.subject)
	case c.Version > 0 && c.Version != last+1:
		return 0, invalidSchema("the version must be the next one, %d", last+1)
	}
	return last + 1, nil
}

// inherit takes absent metadata and rules from the previous version. numbered is true if the
// client asked for a version.
func (v *Version) inherit(previous []*Version, numbered bool) {
	if len(previous) > 0 && v.Metadata == nil {
		v.Metadata = previous[len(previous)-1].Metadata
	}
	if len(previous) > 0 && v.RuleSet == nil {
		v.RuleSet = previous[len(previous)-1].RuleSet
	}
	if numbered || v.Metadata.property(versionProperty) != "" {
		m := Metadata{Properties: map[string]string{}}
		if v.Metadata != nil {
			m.Tags = v.Metadata.Tags
			m.Sensitive = v.Metadata.Sensitive
			maps.Copy(m.Properties, v.Metadata.Properties)
		}
		m.Properties[versionProperty] = strconv.Itoa(int(v.Version))
		v.Metadata = &m
	}
}

func (m *Metadata) property(name string) string {
	if m == nil {
		return ""
	}
	return m.Properties[name]
}

func (s *Snapshot) chooseID(c *candidate, takenID int32) (int32, error) {
	context := ContextOf(c.subject)
	if c.ID != nil {
		if holder := s.ByID(context, *c.ID, ""); holder != nil && !holder.equal(&c.Definition) {
			return 0, notPermitted("The id %d already belongs to another schema.", *c.ID)
		}
		return *c.ID, nil
	}
	for _, v := range s.ByGUID(formatGUID(c.digest())) {
		if ContextOf(v.Subject) == context && v.equal(&c.Definition) {
			return v.ID, nil
		}
	}
	last := max(s.MaxID(context), takenID)
	if last == math.MaxInt32 {
		return 0, notPermitted("The context %q has no ids left.", context)
	}
	return last + 1, nil
}

// recordsOf returns the records that create v. A soft-deleted version with the same id is
// replaced by it, unless something refers to that version.
func (s *Snapshot) recordsOf(v *Version) (records []Record) {
	context := ContextOf(v.Subject)
	if _, exists := s.contexts.Get(context); !exists && context != DefaultContext {
		records = append(records, newRecord(contextKey(context), contextValue{Tenant: defaultTenant, Context: context}))
	}
	records = append(records, newRecord(v.key(), v))
	for _, old := range s.Versions(v.Subject, DeletedOnly) {
		if old.ID == v.ID && old.Version < v.Version && len(s.Referrers(old, All)) == 0 {
			records = append(records, s.tombstones(old.key())...)
		}
	}
	return records
}

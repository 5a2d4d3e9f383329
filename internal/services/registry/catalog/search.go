package catalog

import (
	"errors"
	"slices"

	"barnabas/internal/httpd"
)

func hasCode(err error, code int) bool {
	failure, ok := errors.AsType[*httpd.Error](err)
	return ok && failure.Code == code
}

// Search is Lookup that also finds what a registration of the request has stored, with its tags,
// defaults and overrides, and a version that this registry cannot parse.
func (s *Snapshot) Search(subject string, r Request, filter Filter) (*Version, error) {
	versions, err := s.ExistingVersions(subject, filter)
	if r.namesTags() || r.PropagateTags {
		if err == nil {
			leave := s.parsed.enter()
			r, err = s.editTags(subject, r)
			leave()
		}
		if err != nil {
			return nil, err
		}
	}
	v, err := s.Lookup(subject, r, filter)
	if settings := s.ConfigInScope(subject).Settings; hasCode(err, CodeSchemaNotFound) && settings.addsToSchemas() {
		r.inherit(settings, s.Versions(subject, Live))
		return s.Lookup(subject, r, filter)
	}
	if hasCode(err, CodeSchemaNotFound) {
		versions = sortedOnly(versions)
	}
	if hasCode(err, CodeInvalidSchema) || hasCode(err, CodeSchemaNotFound) {
		if known := matchText(r, versions); known != nil {
			return known, nil
		}
	}
	if err != nil && ContextOf(subject) == DefaultContext {
		if known := s.matchTextElsewhere(subject, r, filter); known != nil {
			return known, nil
		}
	}
	return v, err
}

// matchTextElsewhere is matchText for the subjects of that name in other contexts. It returns only a
// version that cannot be parsed, because Lookup has decided about the others.
func (s *Snapshot) matchTextElsewhere(subject string, r Request, filter Filter) *Version {
	for _, context := range s.populations.Keys() {
		if context == DefaultContext {
			continue
		}
		v := matchText(r, s.Versions(Qualify(context, subject), filter))
		if v == nil || !s.readableOutside(v, subject) || s.otherReference(context, v.References) != nil {
			continue
		}
		leave := s.parsed.enter()
		_, err := s.parseVersion(v)
		leave()
		if err != nil {
			return v
		}
	}
	return nil
}

// VersionInAnyContext is Version that looks in other contexts if the default context does not have
// the version.
func (s *Snapshot) VersionInAnyContext(subject string, number int32, filter Filter) (*Version, error) {
	v, err := s.Version(subject, number, filter)
	if err == nil || ContextOf(subject) != DefaultContext {
		return v, err
	}
	for _, context := range s.populations.Keys() {
		if v, failure := s.Version(Qualify(context, subject), number, filter); failure == nil && s.readableOutside(v, subject) {
			return v, nil
		} else if failure == nil {
			err = unreadableOutside(err, v)
		}
	}
	return nil, err
}

func sortedOnly(versions []*Version) []*Version {
	return slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool { return !v.sorted })
}

// matchText returns the last of versions that has the text of a request, or nil. It needs no
// parser, so producers keep working with a schema that only another registry can parse.
func matchText(r Request, versions []*Version) *Version {
	if len(versions) == 0 || len(r.Schema) > MaxSchemaBytes {
		return nil
	}
	r.tidy()
	wanted := textForm(r.Schema)
	own := r.annotations()
	for _, v := range slices.Backward(versions) {
		other := v.annotations()
		if v.Type == r.Type && slices.Equal(v.References, r.References) && (r.RuleSet == nil || own.rules == other.rules) &&
			(r.Metadata == nil || own.metadata == other.metadata) && textForm(v.Schema) == wanted {
			return v
		}
	}
	return nil
}

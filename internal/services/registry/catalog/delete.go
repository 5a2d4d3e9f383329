package catalog

import (
	"slices"

	"barnabas/internal/httpd"
)

// DeleteVersion deletes one version of a subject, or its Latest, and returns its number.
func (s *Snapshot) DeleteVersion(subject string, number int32, permanent bool) (int32, []Record, error) {
	filter := All
	if number == Latest && !permanent {
		filter = Live
	}
	v, err := s.Version(subject, number, filter)
	switch {
	case err != nil:
		return 0, nil, err
	case v.Deleted && !permanent:
		return 0, nil, httpd.Errorf(CodeVersionSoftDeleted, "Version %d of subject '%s' was soft-deleted; set permanent=true to delete it permanently.", v.Version, subject)
	case !v.Deleted && permanent:
		return 0, nil, httpd.Errorf(CodeVersionNotSoftDeleted, "Version %d of subject '%s' must be soft-deleted before it is deleted permanently.", v.Version, subject)
	}
	records, err := s.deletion([]*Version{v}, permanent)
	return v.Version, records, err
}

// DeleteSubject deletes all versions of a subject, and returns their numbers.
func (s *Snapshot) DeleteSubject(subject string, permanent bool) ([]int32, []Record, error) {
	versions, err := s.ExistingVersions(subject, All)
	live := s.Versions(subject, Live)
	switch {
	case err != nil:
		return nil, nil, err
	case len(live) == 0 && !permanent:
		return nil, nil, httpd.Errorf(CodeSubjectSoftDeleted, "Subject '%s' was soft-deleted; set permanent=true to delete it permanently.", subject)
	case len(live) > 0 && permanent:
		return nil, nil, httpd.Errorf(CodeSubjectNotSoftDeleted, "Subject '%s' must be soft-deleted before it is deleted permanently.", subject)
	case !permanent:
		versions = live
	}
	numbers := make([]int32, len(versions))
	for i, v := range versions {
		numbers[i] = v.Version
	}
	records, err := s.deletion(versions, permanent)
	return numbers, records, err
}

// deletion returns the records that delete versions of one subject. The subject's configuration and
// mode go when its last version is deleted permanently.
func (s *Snapshot) deletion(versions []*Version, permanent bool) ([]Record, error) {
	subject := versions[0].Subject
	if err := s.checkWritable(subject); err != nil {
		return nil, err
	}
	records, err := s.removal(versions, permanent)
	if permanent && len(versions) == len(s.Versions(subject, All)) {
		if _, set := s.configs.Get(subject); set {
			records = append(records, s.tombstones(key{Type: keyConfig, Subject: subject})...)
		}
		if _, set := s.modes.Get(subject); set {
			records = append(records, s.tombstones(key{Type: keyMode, Subject: subject})...)
		}
	}
	return records, err
}

// removal returns the records that delete versions of one context, unless others refer to them.
// A soft-deleted schema stays readable by its id, so its references must outlive it.
func (s *Snapshot) removal(versions []*Version, permanent bool) (records []Record, err error) {
	filter := Live
	if context := ContextOf(versions[0].Subject); permanent {
		filter = All
		records = []Record{s.maxIDRecord(context)}
	}
	for _, v := range versions {
		for _, referrer := range s.Referrers(v, filter) {
			if !slices.Contains(versions, referrer) {
				return nil, &ReferencedError{Target: v, Referrer: referrer}
			}
		}
		if permanent {
			records = append(records, s.tombstones(v.key())...)
		} else {
			deleted := *v
			deleted.Deleted = true
			records = append(records, newRecord(v.key(), &deleted))
		}
	}
	return records, nil
}

// DeleteContext forgets a context that has no versions.
func (s *Snapshot) DeleteContext(context string) ([]Record, error) {
	if len(s.inScope(Qualify(context, ""), All)) > 0 {
		return nil, httpd.Errorf(CodeContextNotEmpty, "The context %q still has subjects.", context)
	}
	if _, exists := s.contexts.Get(context); !exists {
		return nil, nil
	}
	return s.tombstones(contextKey(context)), nil
}

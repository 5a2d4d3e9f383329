package catalog

import (
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
)

type versionIndex = index[*Version]

// Snapshot is the registry at one offset of its topic. Subjects passed to it are canonical.
type Snapshot struct {
	defaults Defaults
	parsed   *parseCache

	// versions is keyed by subject and version. The other indexes put their own key before that:
	// context and id, GUID, and the subject and version that are referred to.
	versions, byID, byGUID, referrers versionIndex

	configs index[*storedConfig] // by scope
	modes   index[Mode]          // by scope
	// A context exists while it has a CONTEXT record or a version.
	contexts    index[bool]
	populations index[int] // the number of versions, by context
	// maxIDs has the greatest id of each context, and recordedIDs that of its NOOP record.
	maxIDs, recordedIDs index[int32]

	keyVariants index[keyVariant] // by name
	// rewrites has the versions whose records compaction can change or invalidate, by name.
	rewrites index[key]
	// unknown has the records of unknown types and the versions that were set aside, by a hash of their keys.
	unknown index[key]
}

// Filter selects versions by whether they are soft-deleted.
type Filter int

// The filters.
const (
	Live Filter = iota
	All
	DeletedOnly
)

func (f Filter) admits(v *Version) bool { return f == All || v.Deleted == (f == DeletedOnly) }

// Latest is the version number that stands for a subject's last version.
const Latest = -1

func scan(index *versionIndex, prefix string, filter Filter) (found []*Version) {
	index.Ascend(prefix, func(key string, v *Version) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		if filter.admits(v) {
			found = append(found, v)
		}
		return true
	})
	return found
}

// Versions returns the versions of a subject in ascending order.
func (s *Snapshot) Versions(subject string, filter Filter) []*Version {
	if strings.Contains(subject, separator) {
		return nil
	}
	return scan(&s.versions, subject+separator, filter)
}

// ExistingVersions is Versions that fails if there are none.
func (s *Snapshot) ExistingVersions(subject string, filter Filter) ([]*Version, error) {
	versions := s.Versions(subject, filter)
	if len(versions) == 0 {
		return nil, subjectNotFound(subject)
	}
	return versions, nil
}

// Version returns one version of a subject, or its Latest.
func (s *Snapshot) Version(subject string, number int32, filter Filter) (*Version, error) {
	if v, found := s.versions.Get(versionKey(subject, number)); found && filter.admits(v) {
		return v, nil
	}
	versions, err := s.ExistingVersions(subject, filter)
	switch {
	case err != nil:
		return nil, err
	case number == Latest:
		return versions[len(versions)-1], nil
	}
	return nil, httpd.Errorf(CodeVersionNotFound, "Version %d not found.", number)
}

// WithPrefix returns the versions whose subjects begin with a prefix within its context, ordered
// by subject and version.
func (s *Snapshot) WithPrefix(prefix string, filter Filter) []*Version {
	context, start := Split(prefix)
	from := Qualify(context, start)
	if context == AnyContext {
		from = ""
	}
	return slices.DeleteFunc(scan(&s.versions, from, filter), func(v *Version) bool {
		own, name := Split(v.Subject)
		return (context != AnyContext && own != context) || !strings.HasPrefix(name, start)
	})
}

// inScope returns the versions of a subject, or of all subjects of a context.
func (s *Snapshot) inScope(scope string, filter Filter) []*Version {
	if _, name := Split(scope); name != "" {
		return s.Versions(scope, filter)
	}
	return s.WithPrefix(scope, filter)
}

// UsersOf returns the versions that have an id.
func (s *Snapshot) UsersOf(context string, id int32, filter Filter) []*Version {
	return scan(&s.byID, versionKey(context, id), filter)
}

// ByID returns a version that has an id, or nil. It prefers one of the given subject.
func (s *Snapshot) ByID(context string, id int32, subject string) (found *Version) {
	prefix := versionKey(context, id)
	for _, from := range [2]string{prefix + subject + separator, prefix} {
		s.byID.Ascend(from, func(key string, v *Version) bool {
			if strings.HasPrefix(key, from) {
				found = v
			}
			return false
		})
		if found != nil {
			break
		}
	}
	return found
}

// Find is ByID for a request that may name a subject or a context. If an unqualified subject does
// not have the id in the default context, a context in which it does is used.
func (s *Snapshot) Find(id int32, subject string) *Version {
	context, name := Split(subject)
	found := s.ByID(context, id, subject)
	if name == "" || context != DefaultContext || (found != nil && found.Subject == subject) {
		return found
	}
	for _, other := range s.populations.Keys() {
		if v := s.ByID(other, id, Qualify(other, name)); v != nil && v.Subject == Qualify(other, name) {
			return v
		}
	}
	return found
}

// MayMeanOtherContext reports whether Find has returned v for want of a version of the subject, in a
// registry that uses contexts.
func (s *Snapshot) MayMeanOtherContext(v *Version, subject string) bool {
	context, name := Split(subject)
	return name != "" && context == DefaultContext && ContextOf(v.Subject) == DefaultContext && v.Subject != subject &&
		s.contexts.Len()+s.populations.Len() > 1
}

// ByGUID returns the versions that have a GUID, in all contexts.
func (s *Snapshot) ByGUID(guid string) []*Version {
	return scan(&s.byGUID, strings.ToLower(guid)+separator, All)
}

// Referrers returns the versions that refer to v.
func (s *Snapshot) Referrers(v *Version, filter Filter) []*Version {
	return scan(&s.referrers, versionKey(v.Subject, v.Version), filter)
}

// IsReferenced reports whether any version refers to a number of a subject. Other registries have stored Latest as one.
func (s *Snapshot) IsReferenced(subject string, number int32) (found bool) {
	prefix := versionKey(subject, number)
	s.referrers.Ascend(prefix, func(key string, _ *Version) bool {
		found = strings.HasPrefix(key, prefix)
		return false
	})
	return found && !strings.Contains(subject, separator)
}

// Contexts returns the names of all contexts.
func (s *Snapshot) Contexts() []string {
	names := slices.Concat([]string{DefaultContext}, s.contexts.Keys(), s.populations.Keys())
	sorting.Sort(names)
	return slices.Compact(names)
}

// MaxID returns the greatest id that a context has had, or 0.
func (s *Snapshot) MaxID(context string) int32 {
	id, _ := s.maxIDs.Get(context)
	return id
}

// HasIssuedIDs reports whether any context has a version, or the greatest id of deleted ones.
func (s *Snapshot) HasIssuedIDs() bool { return s.Len() > 0 || s.maxIDs.Len() > 0 }

// Len returns the number of versions, with the soft-deleted ones.
func (s *Snapshot) Len() int { return s.versions.Len() }

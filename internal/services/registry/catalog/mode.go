package catalog

import (
	"cmp"
	"slices"
	"strings"

	"barnabas/internal/httpd"
)

// Mode says which changes a subject, a context or the registry accepts.
type Mode string

// The modes.
const (
	ReadWrite Mode = "READWRITE"
	ReadOnly  Mode = "READONLY"
	// ReadOnlyOverride is ReadOnly that also overrides the modes of subjects.
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	// Import takes ids and versions from the client and skips compatibility checks.
	Import Mode = "IMPORT"
)

// ModeInScope returns the mode that applies to a subject, a context or the registry.
func (s *Snapshot) ModeInScope(scope string) (mode Mode) {
	for _, from := range scopesOf(scope) {
		if own, _ := s.modes.Get(from); mode == "" || own == ReadOnlyOverride {
			mode = own
		}
	}
	return cmp.Or(mode, ReadWrite)
}

func (s *Snapshot) checkWritable(scope string) error {
	if mode := s.ModeInScope(scope); mode != ReadWrite && mode != Import {
		return notPermitted("Subject '%s' is in read-only mode (%s).", scope, mode)
	}
	return nil
}

// Mode returns the mode that a subject or context has of its own.
func (s *Snapshot) Mode(scope string) (Mode, error) {
	if scope == "" {
		return s.ModeInScope(scope), nil
	}
	mode, set := s.modes.Get(scope)
	if !set {
		return "", httpd.Errorf(CodeNoSubjectMode, "Subject '%s' has no mode of its own.", scope)
	}
	return mode, nil
}

func (s *Snapshot) checkModeChange(scope string) error {
	if s.defaults.ModesAreFixed {
		return notPermitted("Modes cannot be changed, because mode.mutability is false.")
	}
	return checkScope(scope)
}

// SetMode sets a mode. Without force, Import needs a scope without live versions, and deletes the
// soft-deleted ones permanently so that their numbers can be imported.
func (s *Snapshot) SetMode(scope, text string, force bool) (mode Mode, records []Record, err error) {
	mode = Mode(strings.ToUpper(text))
	if !slices.Contains([]Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import}, mode) {
		return "", nil, httpd.Errorf(CodeInvalidMode, "The mode %q is invalid; use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.", text)
	}
	if err := s.checkModeChange(scope); err != nil {
		return "", nil, err
	}
	if mode == Import && s.ModeInScope(scope) != Import && !force {
		if len(s.inScope(scope, Live)) > 0 {
			return "", nil, notPermitted("IMPORT mode needs a subject or context without schemas; set force=true to keep them.")
		}
		if deleted := s.inScope(scope, DeletedOnly); len(deleted) > 0 {
			records, err = s.removal(deleted, true)
		}
	}
	return mode, append(records, newRecord(key{Type: keyMode, Subject: scope}, subjectValue{Subject: scope, Mode: mode})), err
}

// DeleteMode removes a mode and returns it. With recursive, a context's subjects lose theirs too.
func (s *Snapshot) DeleteMode(scope string, recursive bool) (Mode, []Record, error) {
	old, err := s.Mode(scope)
	if err != nil {
		return "", nil, subjectNotFound(scope)
	}
	records := s.tombstones(key{Type: keyMode, Subject: scope})
	if context, name := Split(scope); recursive && name == "" {
		for _, other := range s.modes.Keys() {
			if other != scope && ContextOf(other) == context {
				records = append(records, s.tombstones(key{Type: keyMode, Subject: other})...)
			}
		}
	}
	return old, records, s.checkModeChange(scope)
}

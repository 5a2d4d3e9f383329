package catalog

import "barnabas/internal/httpd"

// Error codes of the registry's API.
const (
	CodeSubjectNotFound       = 40401
	CodeVersionNotFound       = 40402
	CodeSchemaNotFound        = 40403
	CodeSubjectSoftDeleted    = 40404
	CodeSubjectNotSoftDeleted = 40405
	CodeVersionSoftDeleted    = 40406
	CodeVersionNotSoftDeleted = 40407
	CodeNoSubjectConfig       = 40408
	CodeNoSubjectMode         = 40409
	CodeIncompatible          = 409
	CodeInvalidSchema         = 42201
	CodeInvalidVersion        = 42202
	CodeInvalidLevel          = 42203
	CodeInvalidMode           = 42204
	CodeNotPermitted          = 42205
	CodeReferenceExists       = 42206
	CodeInvalidSubject        = 42208
	CodeSchemaTooLarge        = 42209
	CodeInvalidRuleSet        = 42210
	CodeContextNotEmpty       = 42211
	CodeStore                 = 50001
	CodeTimeout               = 50002
)

// ReferencedError refuses the deletion of a version to which another refers. It wraps an httpd.Error.
type ReferencedError struct{ Target, Referrer *Version }

func (e *ReferencedError) Error() string { return e.Unwrap().Error() }

func (e *ReferencedError) Unwrap() error {
	return httpd.Errorf(CodeReferenceExists, "Version %d of subject '%s' is referenced by version %d of subject '%s'.",
		e.Target.Version, e.Target.Subject, e.Referrer.Version, e.Referrer.Subject)
}

func subjectNotFound(subject string) error {
	return httpd.Errorf(CodeSubjectNotFound, "Subject '%s' not found.", subject)
}

// SchemaNotFound returns the error for an id, a GUID or a definition that is not registered.
func SchemaNotFound() error { return httpd.Errorf(CodeSchemaNotFound, "Schema not found.") }

func invalidSchema(format string, args ...any) error {
	return httpd.Errorf(CodeInvalidSchema, "Invalid schema: "+format, args...)
}

func invalidRules(message string) error { return httpd.Errorf(CodeInvalidRuleSet, "%s", message) }

func notPermitted(format string, args ...any) error {
	return httpd.Errorf(CodeNotPermitted, format, args...)
}

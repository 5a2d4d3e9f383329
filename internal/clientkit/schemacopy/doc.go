// Package schemacopy copies schemas with their ids and version numbers from one registry to another,
// through Confluent's HTTP interface alone.
//
// It stores nothing. A plan is the difference between the two registries, so a copy can be repeated
// or interrupted at any time. A scope is a subject, a context (":.NAME:") or the registry ("").
//
// Versions are read in pages of 500, or one by one if the source lacks GET /schemas. After status 429 a request
// waits as Retry-After says, for up to 5 minutes. If the target refuses a schema or a setting, the rest is copied,
// and the copy fails with the names of what is missing. A version that the source has permanently deleted since an
// earlier copy stays in the target, with a warning if it is live there. IMPORT mode and a read-only mode of the whole
// source are not copied; a warning says so, and the target's global mode becomes READWRITE.
//
// Invariants:
//
//  1. The source is only read.
//  2. No id or version of the target gets another schema, and no permanent deletion is requested.
//  3. At most one subject is in IMPORT mode. If a killed copy leaves it so, the next plan repairs that.
//  4. A copy succeeds only when a plan from a fresh read of both registries' versions is empty, and no version
//     depends on encryption keys, which stay in the source.
//
// Files:
//
//	versions.go  reading all versions of a registry
//	settings.go  reading and comparing configurations and modes
//	compare.go   whether two versions have the same schema
//	encryption.go  the subjects whose keys are not copied
//	plan.go      the steps and the conflicts
//	execute.go   running the steps, and the final check
package schemacopy

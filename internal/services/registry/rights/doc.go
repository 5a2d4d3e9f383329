// Package rights decides what a caller may do in the registry. A subject has the rights of its topic, and
// docs/registry/rights.md states the rule for users. The package does no I/O: each decision is a function of
// the ACLs and the state of one moment.
//
// Invariants:
//
//  1. A refusal does not depend on whether its subject exists, and names no subject that the caller
//     has not named and may not describe.
//  2. A schema in a request is parsed only with references that the caller may read.
//
// Files:
//
//	owner.go    the topic of a subject
//	check.go    the right that an action needs, and the text of a refusal
//	schemas.go  what also depends on the state: aliases, references, imports and registration
package rights

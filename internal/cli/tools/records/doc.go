// Package records implements the tools get-offsets and delete-records.
package records

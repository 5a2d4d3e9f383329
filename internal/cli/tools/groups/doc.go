// Package groups implements the tools consumer-groups and groups.
package groups

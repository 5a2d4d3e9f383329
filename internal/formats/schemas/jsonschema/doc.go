// Package jsonschema parses JSON Schema documents of draft-04 to 2020-12,
// validates records, and decides whether one schema accepts all that another
// one does. It never loads a document.
//
// Validation and comparison share one compiled graph, and both count their
// steps: a few lines of anyOf and $ref can otherwise take exponential time.
//
// Files:
//   - schema.go: the graph and Schema. stored.go: comparisons with what another registry stored.
//   - compile.go, keywords.go, pattern.go: from a document to the graph.
//   - resolve.go, scope.go, metaschema.go: references, dynamic references and the built-in metaschemas.
//   - validate.go: records.
//   - compatibility.go, compatibility_keywords.go, term.go, pattern_search.go: the proof of compatibility.
//   - shape.go, shape_compare.go, shape_containers.go: the prediction of Confluent's result, which proves nothing.
//   - meaning_changes.go: the logical types of Connect's converters.
//   - removals.go: what a new version lacks of an earlier one.
//   - example.go, example_scalar.go: example records.
package jsonschema

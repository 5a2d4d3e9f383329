// Package why implements "topics why" and "groups why". They find the responsible node and
// print the report from its admin listener.
package why

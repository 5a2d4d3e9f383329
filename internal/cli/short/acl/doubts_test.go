package acl

import (
	"strings"
	"testing"
)

func TestOnlyUnlikelyPrincipalsAreDoubted(t *testing.T) {
	// The values are a part of the only warning, or "" for none.
	for principal, want := range map[string]string{
		"User:app": "",
		"User:*":   "",
		"User:CN=app,OU=Human Resources,O=Example": "",
		`User:CN=*.example.com,O=Example\, Inc.`:   "",
		"User:spiffe://example.com/app":            "",
		"User:app,other":                           "put spaces between them",
		"User:app,User:other":                      "put spaces between them",
		"User:CN=app,User:CN=other":                "put spaces between them",
		"User:CN=app, O=Example":                   "the same spaces",
		"spiffe://example.com/app":                 "write User:spiffe://example.com/app.",
	} {
		got := scope{principals: []string{principal}}.doubts()
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%s: %q, want %q", principal, got, want)
		}
	}
}

func TestANameThatNoTopicCanHaveIsDoubted(t *testing.T) {
	for _, c := range []struct {
		kind, name, pattern string
		warnings            int
	}{
		{kind: "TOPIC", name: "hr-pay", pattern: "LITERAL"},
		{kind: "TOPIC", name: "*", pattern: "LITERAL"},
		{kind: "TOPIC", name: ".", pattern: "PREFIXED"},
		{kind: "GROUP", name: "any name/at all", pattern: "LITERAL"},
		{kind: "TOPIC", name: "hr pay", pattern: "LITERAL", warnings: 1},
	} {
		got := scope{resources: []resource{{kind: c.kind, name: c.name}}, pattern: c.pattern}.doubts()
		if len(got) != c.warnings {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

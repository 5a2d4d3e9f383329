package acl

import (
	"strings"
	"testing"
)

func TestOnlyWhatMatchesNothingIsDoubted(t *testing.T) {
	principal := func(name string) scope { return scope{principals: []string{name}} }
	host := func(name string) scope { return scope{hosts: []string{name}} }
	named := func(kind, name, pattern string) scope {
		return scope{resources: []resource{{kind: kind, name: name}}, pattern: pattern}
	}
	for _, c := range []struct {
		scope scope
		want  string // a part of the only warning, or "" for none
	}{
		{scope: principal("User:app")},
		{scope: principal("User:*")},
		{scope: principal("User:CN=app,OU=Human Resources,O=Example")},
		{scope: principal(`User:CN=*.example.com,O=Example\, Inc.`)},
		{scope: principal("User:spiffe://example.com/app")},
		{scope: principal("user:app"), want: "Write User:app."},
		{scope: principal("User:app,other"), want: "put spaces between them"},
		{scope: principal("User:app,User:other"), want: "put spaces between them"},
		{scope: principal("User:CN=app,User:CN=other"), want: "put spaces between them"},
		{scope: principal("User:CN=app, O=Example"), want: "the same spaces"},
		{scope: principal("spiffe://example.com/app"), want: "write User:spiffe://example.com/app."},
		{scope: principal("User:app-*"), want: "has no patterns"},
		{scope: named("TOPIC", "hr-pay", "LITERAL")},
		{scope: named("TOPIC", "*", "LITERAL")},
		{scope: named("TOPIC", ".", "PREFIXED")},
		{scope: named("GROUP", "any name/at all", "LITERAL")},
		{scope: named("TOPIC", "hr-*", "LITERAL"), want: "write hr- without the * and add --prefixed"},
		{scope: named("TOPIC", "hr-*", "PREFIXED"), want: "matches no topic"},
		{scope: named("TOPIC", "hr-.*", "LITERAL"), want: "--prefixed makes a name a prefix"},
		{scope: named("TOPIC", "hr pay", "LITERAL"), want: "matches no topic"},
		{scope: named("GROUP", "hr-*", "LITERAL"), want: "--prefixed"},
		{scope: host("10.0.0.1")},
		{scope: host("10.0.0.0/8")},
		{scope: host("0:0:0:0:0:0:0:1")},
		{scope: host("localhost"), want: "names are not resolved"},
		{scope: host("::1"), want: "all eight groups"},
	} {
		got := c.scope.doubts()
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%+v: %q, want %q", c.scope, got, c.want)
		}
	}
}

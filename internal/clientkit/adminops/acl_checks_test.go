package adminops

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
)

func TestOnlyWhatCanNeverMatchIsRefused(t *testing.T) {
	for _, c := range []struct {
		principal, kind, name, pattern, host string
		want                                 string // a part of the refusal, or "" for none
	}{
		{principal: "User:*"},
		{principal: "User:Ann Lee"},
		{principal: `User:CN=*.example.com,O=Example\, Inc.`},
		{principal: "User:spiffe://example.com/app"},
		{principal: "Group:ops"},
		{principal: "app", want: "Type:name"},
		{principal: ":app", want: "Type:name"},
		{principal: "user:app", want: "Write User:app."},
		{principal: " User:app", want: "Write User:app."},
		{principal: "User:bob ", want: `Write "bob"`},
		{principal: "User: bob", want: `Write "bob"`},
		{principal: "User:bob\u00a0", want: `Write "bob"`},
		{principal: "User: ", want: "needs a name"},
		{principal: "User:app-*", want: "no patterns"},
		{name: "*"},
		{name: "common/", pattern: "PREFIXED"},
		{kind: "GROUP", name: "any name/at all"},
		{name: "hr-pay ", want: "matches no topic"},
		{name: "*", pattern: "PREFIXED", want: "use the exact name *"},
		{name: "hr-*", want: "give hr- as a prefixed name"},
		{name: "hr-*", pattern: "PREFIXED", want: "give hr- as a prefixed name"},
		{name: "hr-.*", want: "exact or prefixed"},
		{kind: "GROUP", name: "*-hr", want: "exact or prefixed"},
		{kind: "GROUP", name: "hr-*", want: "give hr- as a prefixed name"},
		{host: "10.0.0.1"},
		{host: "10.0.0.0/8"},
		{host: "::1"},
		{host: "localhost", want: "names are not resolved"},
		{host: "10.0.0.*", want: "matches no client"},
		{host: "10.0.0.0/33", want: "matches no client"},
	} {
		err := CheckNewACL(client.ACL{
			Principal: cmp.Or(c.principal, "User:app"), ResourceType: cmp.Or(c.kind, "TOPIC"), ResourceName: cmp.Or(c.name, "hr-pay"),
			PatternType: cmp.Or(c.pattern, "LITERAL"), Host: cmp.Or(c.host, "*"), Operation: "READ", Permission: "DENY",
		})
		refused := errors.Is(err, kerr.InvalidRequest) && c.want != "" && strings.Contains(err.Error(), c.want)
		if !refused && (err != nil || c.want != "") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

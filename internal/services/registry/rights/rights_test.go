package rights

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/security"
	"barnabas/internal/security/acl"
	"barnabas/internal/services/access"
)

// alice has the rights that some ACLs give the user alice.
type alice struct{ *access.Rules }

func (alice) IsAdministrator() bool { return false }
func (alice) Principal() string     { return "User:alice" }
func (a alice) Has(r access.Right) bool {
	return a.Allows(security.Client{Principal: a.Principal()}, r)
}

func (a alice) HasWithin(r access.Right) bool {
	return a.AllowsWithin(security.Client{Principal: a.Principal()}, r)
}

func (a alice) IsDenied(r access.Right) bool {
	return a.Denies(security.Client{Principal: a.Principal()}, r)
}

// judgeWith reads ACLs such as "alice ALLOW READ TOPIC shop.*", with commas between them.
func judgeWith(t *testing.T, lines string) Judge {
	t.Helper()
	var facts access.Facts
	for line := range strings.SplitSeq(lines, ",") {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		entry := acl.ACL{Principal: "User:" + words[0], Host: "*", Name: words[4], Pattern: kmsg.ACLResourcePatternTypeLiteral}
		for i, part := range []interface{ UnmarshalText([]byte) error }{&entry.Permission, &entry.Operation, &entry.Resource} {
			if err := part.UnmarshalText([]byte(words[i+1])); err != nil {
				t.Fatal(err)
			}
		}
		if prefix, found := strings.CutSuffix(entry.Name, "*"); found && prefix != "" {
			entry.Name = prefix
			entry.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		facts.ACLs = append(facts.ACLs, entry)
	}
	return Judge{ACLs: alice{access.NewRules(facts)}}
}

func TestASubjectBelongsToItsTopic(t *testing.T) {
	longest := strings.Repeat("t", maxTopicBytes)
	named := judgeWith(t, "bob ALLOW READ TOPIC orders, bob ALLOW READ TOPIC orders-eu, bob ALLOW READ TOPIC shop.*, bob DENY READ TOPIC pay-*,"+
		"bob ALLOW READ TOPIC shop.sales, bob ALLOW READ TOPIC orders-pay*, bob ALLOW READ TOPIC web, bob ALLOW READ TOPIC web*,"+
		"bob ALLOW READ TOPIC *, barnabas-backup ALLOW READ TOPIC sales.Order, bob ALLOW READ GROUP sales.*, bob ALLOW READ TOPIC "+longest).ACLs.Naming
	for subject, want := range map[string]owner{
		"":                          {kind: ofCluster},
		":.test:":                   {kind: ofCluster},
		"orders-value":              {ofTopic, "orders"},
		"orders-key":                {ofTopic, "orders"},
		":.test:orders-value":       {ofTopic, "orders"},
		"orders-us-value":           {ofTopic, "orders-us"},
		"orders-key-value":          {ofTopic, "orders-key"},
		"unknown-value":             {ofTopic, "unknown"},
		"orders-sales.Order":        {ofTopic, "orders"},
		"orders-Order":              {ofTopic, "orders"},
		"orders-eu-sales.Order":     {ofTopic, "orders-eu"},
		"orders-my-sales.Order":     {ofTopic, "orders"},
		"shop.a-b-sales.Order":      {ofTopic, "shop.a-b"},
		"shop.a-b-Order":            {ofTopic, "shop.a-b"},
		"shop.sales-order-created":  {ofTopic, "shop.sales"},
		"shop.sales-eu-sales.Order": {ofTopic, "shop.sales-eu"},
		"web-order-created":         {ofTopic, "web"},
		"orders-eu-order-created":   {ofTopic, "orders-eu"},
		"orders-pay.in-Created":     {ofTopic, "orders-pay.in"},
		"orders-pay/money.proto":    {claimed, "orders-pay/money.proto"},
		"un-known-sales.v1.Order":   {ofTopic, "un-known"},
		longest + "-Order":          {ofTopic, longest},
		"orders":                    {claimed, "orders"},
		"shop.Order":                {claimed, "shop.Order"},
		"shop.types/money.proto":    {claimed, "shop.types/money.proto"},
		"orders-types.proto":        {claimed, "orders"},
		"orders-types/money":        {claimed, "orders"},
		"pay-common.Money":          {claimed, "pay-common.Money"},
		"sales.Order":               {shared, "sales.Order"},
		":.test:sales.Order":        {shared, "sales.Order"},
		"-value":                    {shared, "-value"},
		"unknown-Order":             {shared, "unknown-Order"},
		"my-types.proto":            {shared, "my-types.proto"},
		"my-types.json":             {shared, "my-types.json"},
		"my-types.avsc":             {shared, "my-types.avsc"},
		"my/common-types.v1":        {shared, "my/common-types.v1"},
		"types-1.2":                 {shared, "types-1.2"},
		"types-a..b":                {shared, "types-a..b"},
		"google/protobuf/any.proto": {shared, "google/protobuf/any.proto"},
	} {
		if got := ownerOf(subject, named); got != want {
			t.Errorf("%q: %+v, want %+v", subject, got, want)
		}
	}
}

func TestEachActionNeedsItsRight(t *testing.T) {
	all := []Action{Describe, Read, Register, Override, Delete, Configure}
	const ofBob = "bob ALLOW ALL TOPIC t"
	const ofTeam = "bob ALLOW ALL TOPIC s.*,"
	for _, row := range []struct {
		acls, scope string
		want        []Action
	}{
		{"", "t-value", nil},
		{ofBob, "t-value", nil},
		{"alice ALLOW ALL TOPIC t-value", "t-value", nil},
		{"alice ALLOW ALTER_CONFIGS CLUSTER kafka-cluster", "t-value", nil},
		{"alice ALLOW DESCRIBE TOPIC t", "t-value", []Action{Describe}},
		{"alice ALLOW READ TOPIC t", "t-value", []Action{Describe, Read}},
		{"alice ALLOW WRITE TOPIC t", "t-value", []Action{Describe, Read, Register, Override}},
		{"alice ALLOW DELETE TOPIC t", "t-value", []Action{Describe, Delete}},
		{"alice ALLOW ALTER_CONFIGS TOPIC t", "t-value", []Action{Configure}},
		{"alice ALLOW ALL TOPIC *", "t-value", all},
		{"alice ALLOW ALL TOPIC *, alice DENY WRITE TOPIC t", "t-value", []Action{Describe, Read, Delete, Configure}},

		{ofBob, "t", nil},
		{"alice ALLOW ALL TOPIC t", "t", all},

		{ofTeam + "alice ALLOW WRITE TOPIC s.t", "s.Order", []Action{Describe, Read, Register}},
		{ofTeam + "alice ALLOW ALL TOPIC s.t*", "s.Order", []Action{Describe, Read, Register}},
		{ofTeam + "alice ALLOW READ TOPIC s.t", "s.Order", []Action{Describe, Read}},
		{ofTeam + "alice ALLOW ALL TOPIC s.t", "s.u-value", nil},
		{ofTeam + "alice ALLOW ALL TOPIC p.*", "s.Order", nil},
		{ofTeam + "alice ALLOW ALL TOPIC s.t, bob ALLOW ALL TOPIC s.O*", "s.Order", nil},
		{ofTeam + "alice ALLOW ALL TOPIC s.t, alice DENY ALL TOPIC s.t", "s.Order", nil},
		{ofTeam + "alice ALLOW ALL TOPIC s.t, alice DENY ALL TOPIC s.Order", "s.Order", nil},
		{"bob ALLOW ALL TOPIC s.Order, alice ALLOW ALL TOPIC s.t", "s.Order", nil},

		{"", "a.Order", []Action{Describe, Read, Register}},
		{"alice ALLOW ALL TOPIC *, alice ALLOW ALTER_CONFIGS CLUSTER kafka-cluster", "a.Order", []Action{Describe, Read, Register}},
		{"alice DENY WRITE TOPIC *", "a.Order", []Action{Describe, Read}},
		{"alice DENY WRITE TOPIC *, alice DENY READ TOPIC *", "a.Order", []Action{Describe}},
		{"alice DENY ALL TOPIC *", "a.Order", nil},

		{"alice ALLOW ALL TOPIC *", "", []Action{Describe, Read}},
		{"alice ALLOW ALL TOPIC *", ":.test:", []Action{Describe, Read}},
		{"alice ALLOW ALTER_CONFIGS CLUSTER kafka-cluster", "", []Action{Describe, Read, Configure}},
		{"alice ALLOW ALTER_CONFIGS CLUSTER kafka-cluster", ":.test:", []Action{Describe, Read, Configure}},
	} {
		judge := judgeWith(t, row.acls)
		for _, action := range all {
			if err := judge.Check(action, row.scope); IsRefusal(err) == slices.Contains(row.want, action) {
				t.Errorf("%s %q with %q: %v", action, row.scope, row.acls, err)
			}
			if err := (Judge{ACLs: access.Rights{}}).Check(action, row.scope); err != nil {
				t.Errorf("an administrator: %v", err)
			}
		}
	}
}

func TestARefusalSaysHowToGrantTheRight(t *testing.T) {
	judge := judgeWith(t, "alice DENY READ TOPIC secret")
	for _, row := range []struct {
		action      Action
		scope, want string
	}{
		{Register, "t-value", `User:alice may not register in the subject "t-value". It needs WRITE on TOPIC:t. ` +
			`An administrator can grant that with: barnabas acl create alice --allow write --topic t`},
		{Read, "secret-value", "READ on TOPIC:secret, which an ACL denies"},
		{Configure, "", "barnabas acl create alice --allow alter_configs --cluster"},
		{Delete, "it's", `all users share it, and that needs an administrator (ALTER on CLUSTER:kafka-cluster)`},
		{Delete, "it's", `--allow delete --topic 'it'\''s'`},
	} {
		if err := judge.Check(row.action, row.scope); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s %q: %v\nwant %s", row.action, row.scope, err, row.want)
		}
	}
}

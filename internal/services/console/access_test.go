package console_test

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/config"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/services/console/groups"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestACLsAreMergedAndDeletedExactly(t *testing.T) {
	t.Parallel()
	var list access.ACLList
	startRig(t).Must("GET", "/api/acls", nil, &list)
	if !list.Disabled {
		t.Error("a cluster without an authorizer has ACLs")
	}
	r := startRig(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS"))
	acl := func(change func(*access.ACL), operations ...string) []access.ACL {
		a := access.ACL{Principal: "User:a", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: "t", Operations: operations}
		if change != nil {
			change(&a)
		}
		return []access.ACL{a}
	}
	r.Must("POST", "/api/acls", append(acl(nil, "READ", "WRITE"), acl(func(a *access.ACL) { a.PatternType = "PREFIXED" }, "READ")...), nil)
	r.refuses(400, "LITERAL or PREFIXED", "DELETE", "/api/acls", acl(func(a *access.ACL) { a.PatternType = "ANY" }, "READ"))
	r.refuses(400, "not an operation", "DELETE", "/api/acls", acl(nil, "ANY"))
	r.refuses(400, "only the operations", "POST", "/api/acls", append(acl(nil, "ALTER"), acl(nil, "CLUSTER_ACTION")...))
	r.refuses(400, "names are not resolved", "POST", "/api/acls", acl(func(a *access.ACL) { a.Host = "localhost" }, "READ"))
	r.refuses(400, "spaces around it", "PUT", "/api/users", access.Password{Name: "bob ", Password: "p", Credentials: []access.Credential{{Mechanism: "SCRAM-SHA-256"}}})
	r.refuses(400, "Type:name", "POST", "/api/acls", acl(func(a *access.ACL) { a.Principal = "a" }, "READ"))
	rows := func(first, second int) func() bool {
		return func() bool {
			r.Must("GET", "/api/acls?principal=User:a&type=TOPIC", nil, &list)
			return list.Total == 2 && len(list.Rows[0].Operations) == first && len(list.Rows[1].Operations) == second
		}
	}
	r.Until("both rows", rows(2, 1))
	r.Must("DELETE", "/api/acls", acl(nil, "READ"), nil)
	r.Until("the deletion of one operation", rows(1, 1))
}

func TestQuotasOfDefaultsAndNamesAreSetAndRemoved(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	entity := map[string]*string{"user": nil, "client-id": new("c")}
	r.Must("PUT", "/api/quotas", access.Quota{Entity: entity, Values: map[string]*float64{"producer_byte_rate": new(1024.0), "request_percentage": new(12.5)}}, nil)
	r.Must("PUT", "/api/quotas", access.Quota{Entity: entity, Values: map[string]*float64{"producer_byte_rate": nil}}, nil)
	r.Until("the remaining quota", func() bool {
		r.Must("GET", "/api/quotas", nil, nil)
		basis := backend.BasisOf(map[string]float64{"request_percentage": 12.5})
		return string(r.Body) == `{"rows":[{"entity":{"client-id":"c","user":null},"values":{"request_percentage":12.5},"basis":"`+string(basis)+`"}],"total":1}`
	})
	r.refuses(400, "INVALID_REQUEST", "PUT", "/api/quotas", access.Quota{Entity: entity, Values: map[string]*float64{"producer_byte_rate": new(-1.0)}})
}

func TestACreatedUserSignsInAndHasOnlyItsOwnRights(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"), kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=admin password=p user_admin=p;`),
		kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:admin;User:ANONYMOUS"))
	open := func(mechanism string) rig {
		return rig{t: t, Console: consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr(), "client.security.protocol": "SASL_PLAINTEXT", "client.sasl.mechanism": mechanism})}
	}
	admin := open("PLAIN")
	bob := open("SCRAM-SHA-512")
	admin.Must("POST", "/api/session", map[string]string{"user": "admin", "password": "p"}, nil)
	direct, err := client.NewAdmin(client.Properties{"bootstrap.servers": node.Addr(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
		"sasl.jaas.config": jaas.PlainModule + " required username=admin password=p;"})
	admin.check(err)
	defer func() { admin.check(direct.Close()) }()
	admin.check(direct.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1}))
	for _, group := range []string{"bobs", "private"} {
		admin.Until("the commit", func() bool {
			return direct.AlterConsumerGroupOffsets(t.Context(), group, client.Offsets{{Topic: "t"}: client.At(0)}) == nil
		})
	}
	admin.Must("POST", "/api/acls", []access.ACL{{Principal: "User:bob", Host: "*", Permission: "ALLOW", ResourceType: "GROUP", PatternType: "LITERAL", Name: "bobs", Operations: []string{"DESCRIBE"}}}, nil)
	password := access.Password{Name: "bob", Password: "secret", Create: true, Credentials: []access.Credential{{Mechanism: "SCRAM-SHA-256"}, {Mechanism: "SCRAM-SHA-512"}}}
	admin.Must("PUT", "/api/users", password, nil)
	var users backend.Paged[access.User]
	admin.Until("both credentials", func() bool {
		admin.Must("GET", "/api/users", nil, &users)
		return users.Total == 1 && len(users.Rows[0].Credentials) == 2
	})
	admin.refuses(409, "exists", "PUT", "/api/users", password)
	mark := adminops.UserMark("bob", "kafka/kafka-users")
	admin.check(direct.CreateACLs(t.Context(), mark))
	admin.refuses(400, "the Secret kafka-users", "PUT", "/api/users", password)
	admin.refuses(400, "the Secret kafka-users", "DELETE", "/api/users?name=bob", nil)
	_, err = direct.DeleteACLs(t.Context(), mark.Filter())
	admin.check(err)
	admin.refuses(400, "iterations", "PUT", "/api/users", access.Password{Name: "x", Password: "x", Credentials: []access.Credential{{Mechanism: "SCRAM-SHA-256", Iterations: 1 << 30}}})

	bob.Until("the sign-in", func() bool {
		return bob.Do("POST", "/api/session", map[string]string{"user": "bob", "password": "secret"}, nil) < 300
	})
	var list groups.List
	bob.Must("GET", "/api/groups", nil, &list)
	if list.Total != 1 || list.Rows[0].ID != "bobs" || list.Rows[0].TopicCount != 0 || !strings.Contains(list.StuckGap, "DescribeConfigs") {
		t.Errorf("%s", bob.Body)
	}
	var why groups.Why
	bob.Must("GET", "/api/groups/why?group=bobs", nil, &why)
	if why.Unavailable == "" {
		t.Errorf("%s", bob.Body)
	}
	for _, path := range []string{"/api/groups/describe?group=private", "/api/groups/why?group=private", "/api/acls", "/api/users", "/api/quotas"} {
		bob.refuses(403, "AUTHORIZATION_FAILED", "GET", path, nil)
	}
	bob.refuses(403, "AUTHORIZATION_FAILED", "DELETE", "/api/groups?group=bobs", nil)
	password.Create = false
	bob.refuses(403, "AUTHORIZATION_FAILED", "PUT", "/api/users", password)

	admin.Must("DELETE", "/api/users?name=bob", nil, nil)
	admin.Until("the deletion", func() bool { admin.Must("GET", "/api/users", nil, &users); return users.Total == 0 })
}

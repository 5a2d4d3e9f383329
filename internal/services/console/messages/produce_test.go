package messages_test

import (
	"strings"
	"testing"

	"barnabas/internal/config"
	"barnabas/internal/services/console/access"
	"barnabas/kafkatest"
)

func TestARefusedRecordNamesTheMissingPermission(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	allow := func(resource, name string, operations ...string) access.ACL {
		return access.ACL{Principal: "User:ANONYMOUS", Host: "*", Permission: "ALLOW", ResourceType: resource, PatternType: "LITERAL", Name: name, Operations: operations}
	}
	// With the denial, the user may write to no topic, as a consumer on a cluster that allows nothing by default.
	noWrites := allow("TOPIC", "*", "WRITE")
	noWrites.Permission = "DENY"
	c.Must("POST", "/api/acls", []access.ACL{allow("TOPIC", "t", "READ"), noWrites, allow("CLUSTER", "kafka-cluster", "DESCRIBE")}, nil)
	c.Until("the refusal of a record", func() bool {
		return c.Do("POST", "/api/topics/t/records", object{"value": object{"format": "text", "text": "x"}}, nil) == 403
	})
	if !strings.Contains(string(c.Body), "Write on the topic t.") {
		t.Errorf("the refusal is %s", c.Body)
	}
}

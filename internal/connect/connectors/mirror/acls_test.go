package mirror

import (
	"fmt"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
)

func TestOnlyLiteralTopicACLsAreCopied(t *testing.T) {
	secured := []kafkatest.Option{kafkatest.Config("super.users", "User:ANONYMOUS"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")}
	source := newSite(t, secured...)
	target := newSite(t, secured...)
	open := newSite(t)
	acl := func(kind, name, pattern string) client.ACL {
		return client.ACL{ResourceType: kind, ResourceName: name, PatternType: pattern, Principal: "User:a", Host: "*", Operation: "READ", Permission: "ALLOW"}
	}
	copyACLs := func(from, to *site) {
		must(t, configured(t, "source.cluster.bootstrap.servers", from.Addr(), "target.cluster.bootstrap.servers", to.Addr()).copyACLs(t.Context()))
	}
	must(t, source.admin.CreateACLs(t.Context(), acl("TOPIC", "p", "PREFIXED"), acl("GROUP", "g", "LITERAL"), acl("TOPIC", "t", "LITERAL")))
	testwait.Equal(t, "the copied ACLs", fmt.Sprint([]client.ACL{acl("TOPIC", "A.t", "LITERAL")}), func() string {
		copyACLs(source, target)
		copied, err := target.admin.DescribeACLs(t.Context(), client.ACLFilter{})
		must(t, err)
		return fmt.Sprint(copied)
	})
	// A cluster without an authorizer is no error.
	copyACLs(source, open)
	copyACLs(open, target)
}

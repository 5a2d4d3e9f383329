// Package secured starts a node with SASL and an authorizer for unit tests.
package secured

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// Node is a node with SASL and an authorizer. The password of each user is that of Password.
type Node struct {
	*kafkatest.Node
	// Admin is logged in as the super user root.
	Admin *client.Admin
}

// Password returns the password of a user of a Node.
func Password(user string) string { return user + "-secret" }

// Start starts a node whose clients log in by SCRAM-SHA-512, with the super user root.
func Start(t testing.TB, opts ...kafkatest.Option) *Node {
	t.Helper()
	plain := jaas.PlainModule + ` required username=root password=r user_root=r;`
	s := &Node{Node: testnode.Start(t, slices.Concat([]kafkatest.Option{
		kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", plain),
		kafkatest.Config("connection.failed.authentication.delay.ms", "0"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Config("super.users", "User:root;User:ANONYMOUS"),
	}, opts)...)}
	var err error
	s.Admin, err = cloudclient.NewAdmin(client.Properties{
		"bootstrap.servers": s.Addr(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": plain,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Admin.Close(); err != nil {
			t.Error(err)
		}
	})
	s.AddUsers(t, "root")
	return s
}

// Login returns the properties of a user's client.
func (s *Node) Login(user string) client.Properties {
	return client.Properties{
		"bootstrap.servers": s.Addr(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-512",
		"sasl.jaas.config": fmt.Sprintf(`%s required username="%s" password="%s";`, jaas.ScramModule, user, Password(user)),
	}
}

// AddUsers creates users, and waits until the broker has them.
func (s *Node) AddUsers(t testing.TB, users ...string) {
	t.Helper()
	var changes []client.SCRAMChange
	for _, user := range users {
		changes = append(changes, client.SetSCRAMPassword(user, client.SCRAMCredential{Mechanism: "SCRAM-SHA-512"}, Password(user)))
	}
	if err := s.Admin.AlterUserSCRAMCredentials(t.Context(), changes...); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the users", func() bool {
		found, err := s.Admin.DescribeUserSCRAMCredentials(t.Context(), users...)
		return err == nil && len(found) == len(users)
	})
}

// AddACLs creates ACLs such as "shop ALLOW READ TOPIC shop.*", and waits until the broker has them.
// A name that ends in * after other characters is a prefix.
func (s *Node) AddACLs(t testing.TB, lines ...string) {
	t.Helper()
	for _, line := range lines {
		entry := ParseACL(line)
		if err := s.Admin.CreateACLs(t.Context(), entry); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, line, func() bool {
			found, err := s.Admin.DescribeACLs(t.Context(), entry.Filter())
			return err == nil && len(found) == 1
		})
	}
}

// ParseACL reads a line of AddACLs.
func ParseACL(line string) client.ACL {
	words := strings.Fields(line)
	entry := client.ACL{
		Principal: "User:" + words[0], Permission: words[1], Operation: words[2],
		ResourceType: words[3], ResourceName: words[4], PatternType: "LITERAL", Host: "*",
	}
	if prefix, found := strings.CutSuffix(words[4], "*"); found && prefix != "" {
		entry.ResourceName = prefix
		entry.PatternType = "PREFIXED"
	}
	return entry
}

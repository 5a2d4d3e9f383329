package access_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/security/acl"
	"barnabas/internal/services/access"
	"barnabas/internal/testnode/secured"
	"barnabas/kafkatest"
)

const mayReadACLs = "service ALLOW DESCRIBE CLUSTER kafka-cluster"

func openGate(t *testing.T, node *secured.Node) *access.Gate {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	settings := httpd.NewSettings(nil)
	config := access.ReadConfig(settings, node.Login("service"))
	if err := settings.Finish(log); err != nil {
		t.Fatal(err)
	}
	gate, err := access.OpenGate(config, log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := gate.Close(); err != nil {
			t.Error(err)
		}
	})
	return gate
}

// reads returns "yes", "no" or the error of the login. "A for B" is the user A on behalf of B.
func reads(t *testing.T, gate *access.Gate, who, topic string) string {
	t.Helper()
	user, other, represents := strings.Cut(who, " for ")
	r := &httpd.Request{Request: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)}
	r.SetBasicAuth(user, secured.Password(user))
	if represents {
		r.Header.Set(access.OnBehalfOf, other)
	}
	if err := gate.Authenticate(r); err != nil {
		return err.Error()
	}
	err := access.CallerOf(r).Require(t.Context(), func(rights access.Rights) error {
		if rights.Has(access.OnTopic(kmsg.ACLOperationRead, topic)) {
			return nil
		}
		return httpd.Errorf(access.CodeForbidden, "no")
	})
	if err != nil {
		return err.Error()
	}
	return "yes"
}

func expectReads(t *testing.T, gate *access.Gate, rows ...[3]string) {
	t.Helper()
	for _, row := range rows {
		if got := reads(t, gate, row[0], row[1]); !strings.Contains(got, row[2]) {
			t.Errorf("%s reads %s: %s, want %s", row[0], row[1], got, row[2])
		}
	}
}

func TestCallerHasTheRightsOfItsACLs(t *testing.T) {
	t.Parallel()
	node := secured.Start(t)
	node.AddUsers(t, "service", "shop", "pay", "ops")
	gate := openGate(t, node)
	expectReads(t, gate, [3]string{"shop", "shop.a", "needs Describe on the cluster"}, [3]string{"root", "shop.a", "yes"})

	node.AddACLs(t, mayReadACLs, "shop ALLOW ALL TOPIC shop.*", "shop DENY READ TOPIC shop.secret", "pay ALLOW READ TOPIC pay.*",
		"ops ALLOW ALTER CLUSTER kafka-cluster", "barnabas-connect ALLOW READ TOPIC com.*")
	expectReads(t, gate,
		[3]string{"shop", "shop.a", "yes"}, [3]string{"shop", "shop.secret", "no"}, [3]string{"shop", "pay.a", "no"},
		[3]string{"shop", "free", "no"}, [3]string{"ops", "pay.a", "yes"}, [3]string{"nobody", "shop.a", "rejected"},
		[3]string{"root for shop", "shop.a", "yes"}, [3]string{"root for shop", "pay.a", "no"},
		[3]string{"shop for pay", "pay.a", "no"}, [3]string{"shop for pay", "shop.a", "no"}, [3]string{"shop for ", "shop.a", "header"})

	// A new right works at once, and * names no topic.
	node.AddACLs(t, "pay ALLOW READ TOPIC *")
	expectReads(t, gate, [3]string{"pay", "shop.a", "yes"})
	for topic, want := range map[string]bool{"shop.a": true, "free": false, "com.Order": false, "*": false} {
		if got := gate.Rules().Naming(topic) != (acl.Naming{}); got != want {
			t.Errorf("%s is named: %v", topic, got)
		}
	}
	if rules := gate.Rules(); !rules.HasSCRAMUser("shop") || rules.HasSCRAMUser("nobody") || !rules.Here("User:shop").Address.IsLoopback() {
		t.Error("the rules lack the users or the service's address")
	}

	if _, err := node.Admin.DeleteACLs(t.Context(), secured.ParseACL("shop ALLOW ALL TOPIC shop.*").Filter()); err != nil {
		t.Fatal(err)
	}
	testwait.Equal(t, "the revoked right", "no", func() string { return reads(t, gate, "shop", "shop.a") })
	if err := node.Admin.AlterUserSCRAMCredentials(t.Context(), client.DeleteSCRAMPassword("pay", "SCRAM-SHA-512")); err != nil {
		t.Fatal(err)
	}
	testwait.Contains(t, func() string { return reads(t, gate, "pay", "pay.a") }, "rejected")
}

func TestTopicWithoutAnACLIsOpenIfTheBrokersSaySo(t *testing.T) {
	t.Parallel()
	node := secured.Start(t, kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	node.AddUsers(t, "service", "shop")
	node.AddACLs(t, mayReadACLs, "pay ALLOW READ TOPIC pay.*")
	expectReads(t, openGate(t, node), [3]string{"shop", "free", "yes"}, [3]string{"shop", "pay.a", "no"})
}

func TestRightsOfAPrivilegedServiceOpenNoTopic(t *testing.T) {
	t.Parallel()
	node := secured.Start(t, kafkatest.Config("super.users", "User:root;User:ANONYMOUS;User:service"))
	node.AddUsers(t, "service", "shop")
	expectReads(t, openGate(t, node), [3]string{"shop", "free", "no"})
}

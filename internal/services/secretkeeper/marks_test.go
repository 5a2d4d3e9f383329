package secretkeeper

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/adminops"
)

// expectSecretOf waits until a change of the user is refused with the name of a Secret, or not at all for "".
func (w *world) expectSecretOf(user, secret string) {
	w.t.Helper()
	testwait.NoError(w.t, "the mark of "+user, func() error {
		err := adminops.CheckUnmanaged(w.t.Context(), w.kafka, user)
		if (secret == "" && err == nil) || (err != nil && strings.Contains(err.Error(), "Secret "+secret+" in the namespace shop")) {
			return nil
		}
		return fmt.Errorf("want the Secret %q: %w", secret, err)
	})
}

func TestExactlyTheKeptUsersAreMarked(t *testing.T) {
	w := newWorld(t)
	own := client.ACL{ResourceType: "USER", ResourceName: "User:ann", PatternType: "LITERAL", Principal: "User:bob", Host: "*", Operation: "CREATE_TOKENS", Permission: "ALLOW"}
	must(t, w.kafka.CreateACLs(t.Context(), own))
	w.succeed(0)
	for user, secret := range map[string]string{"admin": "k-logins", "barnabas-connect": "k-logins", "barnabas-backup": "k-logins", "ann": "", "app": ""} {
		w.expectSecretOf(user, secret)
	}

	w.passwordSecret = "users"
	w.store("users", &secret{Data: entries{"app": []byte("p")}})
	w.succeed(0)
	w.expectSecretOf("app", "users")
	w.expectSecretOf("admin", "users")

	w.store("users", &secret{})
	w.succeed(0)
	w.expectSecretOf("app", "")
	if found, err := w.kafka.DescribeACLs(t.Context(), own.Filter()); err != nil || len(found) != 1 {
		t.Errorf("the operator's ACL: %v, %v", found, err)
	}
}

func TestARemovedUserLosesAllItsCredentialsAndIsNamed(t *testing.T) {
	w := newWorld(t)
	var log strings.Builder
	w.log = slog.New(slog.NewTextHandler(&log, nil))
	must(t, w.kafka.AlterUserSCRAMCredentials(t.Context(), client.SetSCRAMPassword("app", client.SCRAMCredential{Mechanism: "SCRAM-SHA-256"}, "earlier")))
	must(t, w.syncUsers(t.Context(), w.kafka, []string{"app"}, logins{"app": "p"}, nil))
	must(t, w.syncUsers(t.Context(), w.kafka, nil, logins{}, []string{"app"}))
	w.expectUsers("")
	if text := log.String(); !strings.Contains(text, "users=[app]") || !strings.Contains(text, "user=app") {
		t.Errorf("the log: %s", text)
	}
}

func TestASaltChangesOnlyWithItsPasswordItsUserAndTheKey(t *testing.T) {
	salt := func(key, user, password string) string {
		k := &keeper{saltKey: []byte(key)}
		got, err := k.saltOf(user, password)
		must(t, err)
		return string(got)
	}
	first := salt("key", "app", "p")
	if salt("key", "app", "p") != first {
		t.Error("a restart changes the credential, and so ends its connections")
	}
	if salt("other", "app", "p") == first || salt("key", "ann", "p") == first || salt("key", "app", "q") == first {
		t.Error("a salt is used twice, or can be computed without the key")
	}
}

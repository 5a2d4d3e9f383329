package scenarios

import (
	"errors"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/adminops"
)

func TestAUserLogsInWithExactlyTheLastPassword(t *testing.T) {
	s := startSecured(t)
	loginsGive := func(exit int, password string) {
		t.Helper()
		s.as("SCRAM-SHA-256", "ann", password).await(exit, "topic list")
		s.as("SCRAM-SHA-512", "ann", password).await(exit, "topic list")
	}
	s.piping("\ufefffirst secret\r\n").expect(0, "user create ann --iterations 5000", "ann created", "!secret")
	loginsGive(0, "first secret")
	s.expect(short.ExitConflict, "user create ann --password other")
	s.expect(short.ExitNotConfirmed, "user update ann --password other", s.address, "!other")
	s.expect(short.ExitNotConfirmed, "user update ann --password other --mechanism scram-sha-512", "stays valid with SCRAM-SHA-256")
	s.expect(short.ExitNotFound, "user update nobody --password other -y")
	s.expect(short.ExitUsage, "user create empty")
	s.expect(0, "user update ann --password second -y", "ann updated")
	loginsGive(0, "second")
	loginsGive(short.ExitFailed, "first secret")
	s.expect(0, "user list ann -o json", `{ "mechanism": "SCRAM-SHA-512", "iterations": 5000 }`, "!4096")

	s.expect(0, "user create ben --password b --mechanism SCRAM-SHA-256")
	s.await(0, "user list ben")
	s.expect(0, "user update ben --password c -y")
	s.expect(short.ExitNotConfirmed, "user delete ann ben", "delete 2 users on "+s.address)
	s.expect(short.ExitNotFound, "user delete ann nobody -y")
	s.expect(0, "user list", "ann SCRAM-SHA-256,SCRAM-SHA-512 ben SCRAM-SHA-256 ")
	s.expect(0, "user delete ann nobody --if-exists -y", "ann deleted")
	s.await(short.ExitNotFound, "user list ann")
	loginsGive(short.ExitFailed, "second")
	s.expect(0, "user list ben")
}

func TestAUserThatTheChartManagesIsNotChanged(t *testing.T) {
	s := startSecured(t)
	s.expect(0, "user create kept --password p")
	s.expect(0, "user create free --password p")
	storeACL(t, s, adminops.UserMark("kept", "kafka/kafka-users"))
	s.await(0, "acl list KubernetesSecret:kafka/kafka-users", "USER User:kept")
	for _, line := range []string{"delete free kept -y", "update kept --password q -y", "create kept --password q"} {
		s.expect(short.ExitFailed, "user "+line, "the key kept of the Secret kafka-users in the namespace kafka")
	}
	s.as("SCRAM-SHA-512", "kept", "p").await(0, "topic list")
	s.await(0, "user delete free -y", "free deleted")
	s.expect(0, "acl delete KubernetesSecret:kafka/kafka-users -y")
	s.await(0, "user delete kept -y", "kept deleted")
}

func TestACLsAreCreatedFoundAndDeletedAsNamed(t *testing.T) {
	s := startSecured(t)
	s.expect(0, "topic create i-orders i-secret")
	s.expect(0, "user create ida --password p")
	s.expect(0, "acl create ida --allow read,Describe-Configs --topic i-orders", "User:ida TOPIC i-orders LITERAL ALLOW READ *")
	s.as("SCRAM-SHA-512", "ida", "p").await(0, "topic describe i-orders")
	s.as("SCRAM-SHA-512", "ida", "p").expect(short.ExitFailed, "topic describe i-secret", "topic i-secret: ")
	s.as("SCRAM-SHA-512", "ida", "p").expect(short.ExitFailed, "topic delete i-orders -y", "!deleted")

	s.expect(0, "acl create ivo --consumer --topic i- --group i- --prefixed", "GROUP i- PREFIXED ALLOW READ", "TOPIC i- PREFIXED ALLOW DESCRIBE")
	s.expect(0, "acl create User:CN=i,O=x --deny all --cluster --host 127.0.0.9 -o json", `"resourceName": "kafka-cluster"`, `"principal": "User:CN=i,O=x"`)
	for _, line := range []string{"create ida --allow read", "create ida -t i", "create ida --allow reed -t i", "create ida --allow write -t i -g i",
		"create ida --consumer -t i", "create ida --allow read -t * --prefixed", "delete -y", "delete ida --topic= -y", "delete ida --allow= -y"} {
		s.expect(short.ExitUsage, "acl "+line)
	}
	s.await(0, "acl list --cluster", "DENY ALL 127.0.0.9")
	s.expect(0, "acl list --topic i-orders", "User:ida", "User:ivo TOPIC i- PREFIXED", "!GROUP")
	s.expect(0, "acl list ivo", "GROUP", "!ida")

	s.expect(short.ExitNotConfirmed, "acl delete --topic i-orders", "delete 2 ACLs on "+s.address, "!ivo")
	s.expect(short.ExitNotFound, "acl delete ida --deny read -y")
	s.expect(0, "acl delete ida --deny read --if-exists -o json", " [] ")
	s.expect(0, "acl delete ida --allow read -t i-orders -y", "delete 1 ACL on")
	s.expect(0, "acl delete ivo -y", "delete 3 ACLs on")
	s.await(0, "acl list", "User:ida TOPIC i-orders LITERAL ALLOW DESCRIBE_CONFIGS", "CLUSTER", "!READ", "!ivo")
}

func TestACLsNeedAnAuthorizer(t *testing.T) {
	if *apache != "" {
		t.Skip("the running server has one")
	}
	s := start(t)
	s.expect(short.ExitFailed, "acl list", "no authorizer")
	s.expect(short.ExitFailed, "acl create a --producer -t t", "no authorizer")
}

func TestWhatCanNeverMatchIsRefusedButCanBeDeleted(t *testing.T) {
	s := startSecured(t)
	for _, c := range []struct{ principal, topic, host, reason string }{
		{principal: "User:nix", topic: "hr-*", host: "*", reason: "give hr- as a prefixed name"},
		{principal: "user:nix", topic: "hr-pay", host: "*", reason: "Write User:nix"},
		{principal: "User:nix", topic: "hr-pay", host: "localhost", reason: "names are not resolved"},
	} {
		arguments := c.principal + " --deny write --topic " + c.topic + " --host " + c.host
		s.expect(short.ExitUsage, "acl create "+arguments, c.reason)
		s.expect(short.ExitNotFound, "acl delete -y "+arguments)
		storeDenial(t, s, client.ACL{Principal: c.principal, ResourceName: c.topic, Host: c.host})
		s.await(0, "acl delete -y "+arguments, "delete 1 ACL on")
	}
	s.expect(short.ExitUsage, "user create nix* --password p", "no patterns")
}

// storeDenial denies writing to a topic through the protocol, which checks only what Apache Kafka checks.
func storeDenial(t *testing.T, s session, a client.ACL) {
	t.Helper()
	a.ResourceType = "TOPIC"
	a.PatternType = "LITERAL"
	a.Operation = "WRITE"
	a.Permission = "DENY"
	storeACL(t, s, a)
}

func storeACL(t *testing.T, s session, a client.ACL) {
	t.Helper()
	properties := client.Properties{"bootstrap.servers": s.address}
	for _, word := range s.login {
		if key, value, ok := strings.Cut(word, "="); ok {
			properties[key] = value
		}
	}
	admin, err := client.NewAdmin(properties)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(admin.CreateACLs(t.Context(), a), admin.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestAHostIsStoredAsEveryBrokerMatchesItAndFoundInAnySpelling(t *testing.T) {
	s := startSecured(t)
	s.expect(0, "acl create six --deny write --topic six --host 2001:DB8::1", "WRITE 2001:db8:0:0:0:0:0:1", "!Warning")
	storeDenial(t, s, client.ACL{Principal: "User:six", ResourceName: "six", Host: "2001:db8:0::1"})
	s.await(0, "acl list six", "2001:db8:0::1", "2001:db8:0:0:0:0:0:1")
	s.expect(short.ExitNotFound, "acl delete six --host 2001:db8::2 -y")
	s.expect(0, "acl delete six --host 2001:db8::1 -y", "delete 2 ACLs on")
}

func TestAnUnlikelyPrincipalGetsAWarning(t *testing.T) {
	s := startSecured(t)
	s.expect(0, "acl create app,other --deny write --topic hr-pay", "DENY WRITE", "Warning: ", "one principal")
	s.await(0, "acl delete -y app,other", "delete 1 ACL on", "!Warning")
	s.expect(0, "acl create CN=app,O=hr --deny write --topic hr- --prefixed", "DENY WRITE", "!Warning")
}

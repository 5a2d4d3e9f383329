package secretkeeper

import (
	"crypto/md5"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

const (
	usersWithoutProxy = "admin barnabas-connect barnabas-connect-owners barnabas-schema-registry"
	usersWithProxy    = "admin barnabas-connect barnabas-connect-owners barnabas-rest-proxy barnabas-schema-registry"
)

// runOutdated gives each of some services a running pod without Kafka's logins.
func (w *world) runOutdated(services ...string) {
	var pods []string
	for _, service := range services {
		pods = append(pods, fmt.Sprintf(`{"metadata": {"labels": {%q: %q}}, "status": {"phase": "Running"}}`, componentLabel, service))
	}
	w.servicePods = strings.Join(pods, ",")
}

// expectEntry checks which of the registry, Connect and the proxy have an entry in their Secrets.
func (w *world) expectEntry(key string, want ...string) {
	w.t.Helper()
	got := slices.DeleteFunc([]string{registry, connect, proxy}, func(service string) bool { return w.entry(service+"-credentials", key) == "" })
	if !slices.Equal(got, want) {
		w.t.Fatalf("%q have %s, want %q", got, key, want)
	}
}

// expectAllowedTopics checks the topics on which a service's user has some right.
func (w *world) expectAllowedTopics(service, want string) {
	w.t.Helper()
	testwait.Equal(w.t, "the topics of "+service, want, func() string {
		acls, err := w.kafka.DescribeACLs(w.t.Context(), client.ACLFilter{ResourceType: "TOPIC", PatternType: "ANY",
			Principal: new("User:" + loginOf(service)), Operation: "ANY", Permission: "ALLOW"})
		must(w.t, err)
		var names []string
		for _, acl := range acls {
			names = append(names, acl.ResourceName)
		}
		slices.Sort(names)
		return strings.Join(slices.Compact(names), " ")
	})
}

func TestKafkaThenTheRegistryThenItsClientsChangeTheirLogins(t *testing.T) {
	w := newWorld(t)
	w.runOutdated(registry, connect, proxy)
	w.succeed(0)
	w.expectEntry(startKey) // the round wrote the Secrets before Kafka had the proxy's user
	w.expectEntry(usersFile, registry, connect)
	w.expectUsers(usersWithProxy)
	w.expectAllowedTopics(proxy, "*")
	w.succeed(0)
	w.expectEntry(startKey, registry)

	w.runOutdated(connect, proxy)
	w.succeed(0)
	w.expectEntry(startKey, registry, connect, proxy)
	w.expectEntry(usersFile, connect)
	w.expectUsers(usersWithProxy)

	w.runOutdated()
	w.succeed(0)
	w.expectEntry(usersFile)
	w.expectUsers(usersWithoutProxy)
	w.expectAllowedTopics(proxy, "")
	w.expectAllowedTopics(connect, "_configs")
	if len(w.restarted) > 0 {
		t.Errorf("%q were restarted", w.restarted)
	}
}

func TestOnlyAPodThatMayServeDelaysTheOthers(t *testing.T) {
	const outdated = `"labels": {"app.kubernetes.io/component": "schema-registry"}`
	now := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]int{
		`{"metadata": {` + outdated + `}, "status": {"phase": "Pending"}}`:                                 1,
		`{"metadata": {` + outdated + `, "deletionTimestamp": "2027-01-01T12:00:30Z"}}`:                    1,
		`{"metadata": {` + outdated + `, "deletionTimestamp": "2027-01-01T11:59:30Z"}}`:                    0,
		`{"metadata": {` + outdated + `}, "status": {"phase": "Failed"}}`:                                  0,
		`{"metadata": {` + outdated + `}, "status": {"phase": "Succeeded"}}`:                               0,
		`{"metadata": {"labels": {"app.kubernetes.io/component": "node"}}}`:                                0,
		`{"metadata": {"labels": {"app.kubernetes.io/component": "connect", "barnabas/logins": "kafka"}}}`: 0,
	} {
		w := newWorldWithoutKafka(t)
		w.servicePods = text
		got, err := w.readOutdated(t.Context(), now)
		if err != nil || len(got) != want {
			t.Errorf("%s: %q, %v", text, got, err)
		}
	}
}

func TestNoServiceHasTheAdministratorsPasswordOrItsDigest(t *testing.T) {
	w := newWorld(t)
	w.services = []string{connect, registry, proxy, backup, standby, console, updater}
	w.kafkaLogins = []string{connect, registry, proxy, backup, standby}
	w.succeed(0)
	w.expectEntry(startKey, registry, connect, proxy)
	password := w.entry("logins", "admin")
	for _, service := range w.services {
		content := fmt.Sprintf("%s", w.secrets[w.secretOf(service)].Data)
		if strings.Contains(content, password) || strings.Contains(content, fmt.Sprintf("%x", md5.Sum([]byte(password)))) {
			t.Errorf("%s has it", service)
		}
	}
}

func TestServicesWithTheirOwnLoginsKeepThem(t *testing.T) {
	w := newWorld(t)
	w.kafkaLogins = []string{connect}
	w.runOutdated(registry, proxy)
	w.succeed(0)
	w.expectEntry(startKey, registry, connect, proxy)
	w.expectEntry(usersFile, registry)
	w.expectUsers(usersWithoutProxy)
	if strings.Contains(w.entry("profiles", "admin.properties"), "schema.registry.url") {
		t.Error("a profile names a registry that may not know its user")
	}

	w.kafkaLogins = []string{connect, registry}
	w.runOutdated()
	w.succeed(0)
	w.expectUsers(usersWithProxy)
}

func TestAServiceIsReplacedOnceWhenKafkaHasItsNewPassword(t *testing.T) {
	w := newWorld(t)
	w.succeed(0)
	w.passwordSecret = "users"
	w.store("users", &secret{Data: entries{"admin": []byte("new"), loginOf(owners): []byte("new")}})
	working := w.connection
	w.connection = func(_, _ []byte) client.Properties { return client.Properties{"security.protocol": "wrong"} }
	w.fail(0, "waiting for the nodes")
	if len(w.restarted) > 0 {
		t.Fatal("a service starts with a password that Kafka lacks")
	}
	w.connection = working
	w.succeed(0)
	w.succeed(0)
	if !slices.Equal(w.restarted, []string{"k-connect"}) {
		t.Errorf("%q were restarted", w.restarted)
	}
}

func TestTopicsWithoutACLsStayOpenIfTheBrokersAllowThem(t *testing.T) {
	w := newWorld(t)
	w.allowsIfNoACL = true
	must(t, w.kafka.CreateACLs(t.Context(), client.ACL{ResourceType: "TOPIC", PatternType: "PREFIXED", ResourceName: "shop.",
		Principal: "User:shop", Host: "*", Operation: "ALL", Permission: "ALLOW"}))
	testwait.Until(t, "the team's ACL", func() bool {
		acls, err := w.kafka.DescribeACLs(t.Context(), client.ACLFilter{ResourceType: "ANY", PatternType: "ANY", Operation: "ANY", Permission: "ANY"})
		return err == nil && len(acls) == 1
	})
	w.succeed(0)
	w.expectAllowedTopics(owners, "shop.")
	onCluster, err := w.kafka.DescribeACLs(t.Context(), client.ACLFilter{ResourceType: "CLUSTER", PatternType: "ANY", Operation: "ANY", Permission: "ANY"})
	if err != nil || len(onCluster) > 0 {
		t.Errorf("the cluster is closed by %v, %v", onCluster, err)
	}
}

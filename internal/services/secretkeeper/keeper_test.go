package secretkeeper

import (
	"context"
	"crypto/x509/pkix"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/preset"
)

const nodes = "node-credentials"

func TestSecretsAreMadeOnce(t *testing.T) {
	w := newWorld(t)
	w.succeed(0)
	writes := w.writes
	w.applied = nil // a restart
	w.succeed(200)
	if w.writes != writes {
		t.Errorf("a second round wrote %d Secrets", w.writes-writes)
	}
	must(t, accepts(w.entry("trust", trustFile), w.entry(nodes, serverFile), 0, "k", "k.shop.svc.local", "k-broker-100.k-nodes.shop.svc.local"))
	must(t, accepts(w.entry(nodes, nodesTrustFile), w.entry(nodes, nodeFile), 0, "k-0.k-nodes.shop.svc.local"))
	if accepts(w.entry(nodes, nodesTrustFile), w.entry("connect-credentials", serverFile), 0) == nil {
		t.Error("the nodes accept a service's certificate")
	}
	for _, component := range []string{node, connect, registry, proxy, console, metrics} {
		if strings.Contains(fmt.Sprintf("%s", w.secrets[w.secretOf(component)].Data), w.entry("logins", "admin")) {
			t.Errorf("%s has the super user's password", component)
		}
	}
}

func TestAnotherKeepersAuthorityIsNotOverwritten(t *testing.T) {
	w := newWorld(t)
	w.beforePatch = func(s *secret) { s.Data = entries{nodesAuthorityKey: []byte("theirs")} }
	w.fail(0, "409")
	if w.entry("authorities", nodesAuthorityKey) != "theirs" || w.entry(nodes, nodeFile) != "" {
		t.Error("the keeper has used an authority that it could not store")
	}
}

func TestAForeignSecretIsNotOverwritten(t *testing.T) {
	w := newWorld(t)
	w.store("k-trust", &secret{Data: entries{"own": []byte("x")}})
	w.fail(0, "give that Secret another name")
	if w.entry("trust", "own") != "x" {
		t.Error("the Secret has changed")
	}
}

func TestLostAuthoritiesAreNotReplaced(t *testing.T) {
	w := newWorld(t)
	w.succeed(0)
	before := w.entry(nodes, nodeFile)
	delete(w.secrets, "k-authorities")
	w.fail(0, "has lost its authorities")
	if w.entry(nodes, nodeFile) != before {
		t.Error("the nodes have a certificate that running ones reject")
	}
}

func TestCertificatesAndAuthoritiesOutlastTwentyYears(t *testing.T) {
	w := newWorld(t)
	w.succeed(0)
	firstTrust := w.entry("trust", trustFile)
	for days := 250; days < 20*365; days += 250 {
		runningTrust := w.entry(nodes, nodesTrustFile)
		running := w.entry(nodes, nodeFile)
		w.succeed(days)
		must(t, accepts(runningTrust, w.entry(nodes, nodeFile), days))
		must(t, accepts(w.entry(nodes, nodesTrustFile), running, days))
		must(t, accepts(w.entry("trust", trustFile), w.entry("connect-credentials", serverFile), days+100))
		if days < 10*365 {
			must(t, accepts(firstTrust, w.entry(nodes, serverFile), days))
		}
	}
}

func newAuthority(t *testing.T) *ca.Authority {
	authority, err := ca.New("Corporate", time.Now().AddDate(5, 0, 0))
	must(t, err)
	return authority
}

// give stores the user's certificate, which lasts 90 days from some days from now, and returns it.
func (w *world) give(authority *ca.Authority, days int, hosts ...string) string {
	if hosts == nil {
		hosts = []string{"*.shop.svc.local", "*.k-nodes.shop.svc.local"}
	}
	pair, err := authority.Issue(pkix.Name{}, hosts, time.Now().AddDate(0, 0, days+90))
	must(w.t, err)
	w.certificateSecret = "tls"
	w.store("tls", &secret{Data: entries{"tls.crt": pair.CertPEM, "tls.key": pair.KeyPEM, "ca.crt": authority.CertPEM}})
	return string(pair.CertPEM)
}

func (w *world) expectServed(certificate string) {
	w.t.Helper()
	for _, keyStore := range []string{w.entry(nodes, serverFile), w.entry(nodes, adminFile), w.entry("rest-proxy-credentials", serverFile)} {
		if !strings.Contains(keyStore, certificate) {
			w.t.Fatal("a listener has another certificate")
		}
	}
}

func TestMistakesInTheUsersCertificate(t *testing.T) {
	w := newWorld(t)
	authority := newAuthority(t)
	w.certificateSecret = "tls"
	w.fail(0, "the namespace shop has no Secret tls")
	w.give(authority, 0, "k.shop.svc.local", "k-0.k-nodes.shop.svc.local")
	w.fail(0, "lacks the subject alternative names *.k-nodes.shop.svc.local, k-connect.shop.svc.local")
	for _, c := range []struct {
		key     string
		content []byte
		want    string
	}{
		{key: "tls.key", want: "it has no tls.key"},
		{key: "tls.key", content: authority.KeyPEM, want: "tls.key and tls.crt"},
		{key: "ca.crt", want: "it has no ca.crt"},
		{key: "ca.crt", content: newAuthority(t).CertPEM, want: "clients would reject tls.crt"},
	} {
		w.give(authority, 0)
		w.secrets["tls"].Data[c.key] = c.content
		w.fail(0, c.want)
	}
	if w.entry(nodes, serverFile) != "" {
		t.Error("the nodes start without the user's certificate")
	}
	certificate := w.give(authority, 0)
	w.secrets["tls"].Data["tls.crt"] = slices.Concat([]byte(certificate), authority.CertPEM)
	delete(w.secrets["tls"].Data, "ca.crt")
	w.succeed(0)
	w.expectServed(certificate)
}

func TestAWrongRenewalChangesNothingElse(t *testing.T) {
	w := newWorld(t)
	authority := newAuthority(t)
	w.give(authority, 0)
	w.succeed(0)
	renewed := w.give(authority, 60)
	w.succeed(60)
	w.expectServed(renewed)
	w.give(authority, 300, "other")
	w.fail(300, "lacks the subject alternative names")
	w.expectServed(renewed)
	must(t, accepts(w.entry(nodes, nodesTrustFile), w.entry(nodes, nodeFile), 500))
}

func TestAnotherAuthorityWaitsForTheOperator(t *testing.T) {
	w := newWorld(t)
	w.succeed(0)
	generated := w.entry(nodes, serverFile)
	first := w.give(newAuthority(t), 0)
	w.succeed(0)
	if w.entry(nodes, serverFile) != generated || len(w.notices) != 1 {
		t.Fatalf("clients are locked out without notice: %q", w.notices)
	}
	delete(w.secrets, w.secretOf(node))
	w.succeed(0)
	if strings.Contains(w.entry(nodes, serverFile), first) {
		t.Fatal("a deleted Secret has replaced the operator's word")
	}
	prepared := w.entry("trust", trustFile)
	w.secrets["k-trust"].Metadata.Annotations = map[string]string{acceptAnnotation: regexp.MustCompile(`\w+$`).FindString(w.notices[0])}
	w.succeed(0)
	w.expectServed(first)
	must(t, accepts(prepared, w.entry(nodes, serverFile), 0))
	must(t, accepts(w.entry("trust", trustFile), generated, 0))
	w.succeed(31)
	if accepts(w.entry("trust", trustFile), generated, 31) == nil {
		t.Error("the former authority is trusted for ever")
	}

	second := w.give(newAuthority(t), 60)
	w.succeed(88)
	w.expectServed(first)
	w.succeed(89) // its last day
	w.expectServed(second)
}

func (w *world) expectUsers(want string) {
	w.t.Helper()
	testwait.Equal(w.t, "the users", want, func() string {
		users, err := w.kafka.DescribeUserSCRAMCredentials(w.t.Context())
		must(w.t, err)
		var names []string
		for _, user := range users {
			names = append(names, user.Name)
		}
		slices.Sort(names)
		return strings.Join(names, " ")
	})
}

func TestKafkaFollowsTheUsersPasswords(t *testing.T) {
	w := newWorld(t)
	w.passwordSecret = "users"
	w.fail(0, "has no Secret users")
	w.store("users", &secret{Data: entries{"admin": []byte("chosen\n"), "shop": []byte("a,b:c")}})
	w.succeed(0)
	w.expectUsers("admin barnabas-connect barnabas-connect-owners barnabas-schema-registry shop")
	if !strings.Contains(w.entry("profiles", "admin.properties"), `password="chosen"`) || !strings.Contains(w.entry("profiles", "shop.properties"), "basic.auth.user.info=shop:a,b:c") {
		t.Error("the given passwords are not in use")
	}
	testwait.Equal(t, "the registry's ACLs", len(w.aclsOf(registry)), func() int {
		acls, err := w.kafka.DescribeACLs(t.Context(), client.ACLFilter{ResourceType: "ANY", PatternType: "ANY", Principal: new("User:barnabas-schema-registry"), Operation: "ANY", Permission: "ANY"})
		must(t, err)
		return len(acls)
	})

	// A wrong password delays neither a new user nor a revocation, and its user keeps the last one.
	w.store("users", &secret{Data: entries{"shop": []byte(`a"b`), "billing": []byte("x")}})
	w.succeedWithNotice("the password of shop must have")
	w.expectUsers("admin barnabas-connect barnabas-connect-owners barnabas-schema-registry billing shop")
	w.store("users", &secret{Data: entries{"shop": []byte(`a"b`), "other": []byte("a$b")}})
	w.succeedWithNotice("the password of other must have")
	w.expectUsers("admin barnabas-connect barnabas-connect-owners barnabas-schema-registry shop")
	w.passwordSecret = ""
	w.succeedWithNotice("keep their last passwords: shop")
	w.expectUsers("admin barnabas-connect barnabas-connect-owners barnabas-schema-registry shop")
	w.passwordSecret = "users"
	delete(w.secrets, "users")
	w.fail(0, "has no Secret users")
	if w.entry("logins", "shop") != "a,b:c" {
		t.Error("a mistake has removed a user")
	}
	w.store("users", &secret{})
	w.services = []string{registry}
	w.succeed(0)
	w.expectUsers("admin barnabas-schema-registry")
	if w.entry("logins", "shop")+w.entry("profiles", "shop.properties") != "" || w.entry("logins", "admin") != "chosen" {
		t.Error("the Secrets have a removed user, or lack the administrator's password")
	}
}

func TestAPasswordIsSetOnlyIfKafkaMayLackIt(t *testing.T) {
	w := newWorld(t)
	var log strings.Builder
	w.log = slog.New(slog.NewTextHandler(&log, nil))
	expectChanges := func(password string, want bool) {
		t.Helper()
		log.Reset()
		must(t, w.syncUsers(t.Context(), w.kafka, []string{"shop"}, logins{"shop": password}, nil))
		w.expectUsers("shop")
		if changed := log.Len() > 0; changed != want {
			t.Errorf("changed: %t", changed)
		}
	}
	expectChanges("first", true)
	expectChanges("first", false)
	expectChanges("second", true)
	must(t, w.kafka.AlterUserSCRAMCredentials(t.Context(), client.DeleteSCRAMPassword("shop", preset.Mechanism)))
	w.expectUsers("")
	expectChanges("second", true)
}

func TestAStandbyHasItsUserOnlyWhileItIsEnabled(t *testing.T) {
	w := newWorld(t)
	w.services = []string{standby}
	w.succeed(0)
	w.expectUsers("admin barnabas-standby")
	if !strings.Contains(w.entry("standby-credentials", jaasKey), w.entry("logins", "barnabas-standby")) {
		t.Error("the standby's Secret lacks its password")
	}
	w.services = nil
	w.succeed(0)
	w.expectUsers("admin")
}

func podAt(name, phase, host string) string {
	report := fmt.Sprintf(`{"host": %q, "port": 30001}`, host)
	return fmt.Sprintf(`{"metadata": {"name": %q}, "status": {"phase": %q, "initContainerStatuses": [{"name": "locator", "state": {"terminated": {"message": %q}}}]}}`, name, phase, report)
}

func TestTheCertificateFollowsTheOutsideAddresses(t *testing.T) {
	w := newWorld(t)
	w.outside = outsideConfig{selector: "nodes", hosts: []string{"kafka.example.com"}}
	w.fail(0, "waiting for the outside addresses")
	w.pods = podAt("k-0", "Running", "192.0.2.1")
	w.succeed(0)
	path := filepath.Join(t.TempDir(), serverFile)
	must(t, os.WriteFile(path, []byte(w.entry(nodes, serverFile)), 0o600))
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if awaitHosts(stopped, path, []string{"192.0.2.1"}, w.log) != nil || awaitHosts(stopped, path, []string{"2001:db8::2"}, w.log) == nil {
		t.Error("a broker must start exactly if its certificate has its address")
	}

	w.pods = podAt("k-0", "Pending", "2001:db8::2")
	w.fail(0, "waiting for the pod k-0")
	must(t, accepts(w.entry("trust", trustFile), w.entry(nodes, serverFile), 0, "kafka.example.com", "192.0.2.1", "2001:db8::2"))
	if profile := w.entry("profiles", "admin.external.properties"); !strings.Contains(profile, "bootstrap.servers=[2001:db8::2]:30001\n") || !slices.Equal(w.patchedPods, []string{"k-0"}) {
		t.Errorf("the pods %q were woken, and the profile begins with %.60s", w.patchedPods, profile)
	}
}

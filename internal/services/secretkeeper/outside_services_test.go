package secretkeeper

import (
	"strings"
	"testing"
)

func (w *world) expectInProfile(key string, lines ...string) {
	w.t.Helper()
	for _, line := range lines {
		if profile := w.entry("profiles", key); !strings.Contains(profile, line+"\n") {
			w.t.Errorf("%s lacks %s:\n%.300s", key, line, profile)
		}
	}
}

func TestTheRegistrysLoadBalancerIsInItsCertificateAndTheProfiles(t *testing.T) {
	w := newWorld(t)
	w.outside = outsideConfig{selector: "nodes", bootstrap: "kafka.example.com:9094", balancerPort: "9094", services: map[string]givenAddress{registry: {}}}
	w.outsideServices = map[string]string{"k-external-registry": `{"spec": {"ports": [{"port": 8081, "nodePort": 30081}]}}`}
	w.fail(0, "waiting for the outside address of the Service k-external-registry")
	w.expectEntry(startKey, connect, proxy)

	w.outsideServices["k-external-registry"] = `{"spec": {"ports": [{"port": 8081}]}, "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.9"}]}}}`
	w.succeed(0)
	w.expectEntry(startKey, registry, connect, proxy)
	w.expectInProfile("admin.external.properties", "schema.registry.url=https://192.0.2.9:8081", "basic.auth.user.info=admin:"+w.entry("logins", "admin"))
	w.expectInProfile("admin.properties", "schema.registry.url=https://k-schema-registry.shop.svc.local:8081", "connect.url=https://k-connect.shop.svc.local:8083")
	if strings.Contains(w.entry("profiles", "admin.external.properties"), "connect.url") {
		t.Error("an outside profile names a service without an outside address")
	}

	// A running listener loads no certificate that lacks an earlier name.
	w.outside.services[registry] = givenAddress{host: "registry.example.com", port: "443"}
	w.succeed(0)
	w.expectInProfile("admin.external.properties", "schema.registry.url=https://registry.example.com:443")
	must(t, accepts(w.entry("trust", trustFile), w.entry("schema-registry-credentials", serverFile), 0, "192.0.2.9", "registry.example.com"))

	w.give(newAuthority(t), 0)
	w.fail(0, "lacks the subject alternative names registry.example.com")
}

func TestANodePortOfAServiceHasTheBrokersMachines(t *testing.T) {
	w := newWorld(t)
	w.outside = outsideConfig{selector: "nodes", services: map[string]givenAddress{registry: {}, connect: {}}}
	w.outsideServices = map[string]string{
		"k-external-registry": `{"spec": {"ports": [{"port": 8081, "nodePort": 30081}]}}`,
		"k-external-connect":  `{"spec": {"ports": [{"port": 8083, "nodePort": 30083}]}}`,
	}
	w.pods = podAt("k-0", "Running", "192.0.2.1") + "," + podAt("k-1", "Running", "2001:db8::2")
	w.succeed(0)
	w.expectInProfile("admin.external.properties", "schema.registry.url=https://192.0.2.1:30081,https://[2001:db8::2]:30081", "connect.url=https://192.0.2.1:30083")
	must(t, accepts(w.entry("trust", trustFile), w.entry("schema-registry-credentials", serverFile), 0, "192.0.2.1", "2001:db8::2"))
}

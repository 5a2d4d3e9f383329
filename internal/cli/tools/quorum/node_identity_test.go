package quorum

import (
	"maps"
	"testing"
)

func TestANodesFileGivesItsLoginAtTheControllers(t *testing.T) {
	node := map[string]string{
		"controller.listener.names": "C", "listener.security.protocol.map": "P:SASL_SSL, C:SSL", "controller.quorum.bootstrap.servers": "a:1",
		"ssl.keystore.location": "shared", "listener.name.c.ssl.keystore.location": "own",
	}
	const protocols = "listener.security.protocol.map"
	for _, c := range []struct{ key, value, given, want string }{
		{"node.id", "1", "", "a:1"},
		{"node.id", "1", "b:2", "b:2"},
		{"security.protocol", "SASL_SSL", "", ""},
		{protocols, "P:PLAINTEXT,C:SSL", "", ""},
		{protocols, "P:PLAINTEXT,C:SSL", "b:2", "b:2"},
		{protocols, "P:SSL,C:PLAINTEXT", "b:2", ""},
	} {
		changed := maps.Clone(node)
		changed[c.key] = c.value
		got := controllerClientProperties(changed, c.given)
		if got["bootstrap.controllers"] != c.want || (got != nil && (got["ssl.keystore.location"] != "own" || got["security.protocol"] != "SSL")) {
			t.Errorf("%v: got %v", c, got)
		}
	}
}

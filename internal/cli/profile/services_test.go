package profile

import (
	"encoding/base64"
	"maps"
	"strings"
	"testing"

	"barnabas/internal/security/credentials/jaas"
)

func TestKafkasLoginGoesOnlyToNamedAndProtectedServices(t *testing.T) {
	isolate(t)
	const login = jaas.ScramModule + ` required username="shop" password="secret"`
	for name, c := range map[string]struct {
		// The key URL stands for that of each service, and LOGIN for its own login.
		saved, typed map[string]string
		want         string
	}{
		"HTTPS":                {saved: map[string]string{"URL": "https://s"}, want: "shop:secret"},
		"loopback":             {saved: map[string]string{"URL": "http://127.0.0.1:1"}, want: "shop:secret"},
		"plain HTTP":           {saved: map[string]string{"URL": "http://s"}},
		"a look-alike":         {saved: map[string]string{"URL": "http://localhost.test"}},
		"the guessed address":  {},
		"the same URL":         {saved: map[string]string{"URL": "https://s"}, typed: map[string]string{"URL": "https://s/"}, want: "shop:secret"},
		"another URL":          {saved: map[string]string{"URL": "https://s", "LOGIN": "own:1"}, typed: map[string]string{"URL": "https://other"}},
		"typed with the login": {typed: map[string]string{"URL": "https://other", jaasKey: login + ";"}, want: "shop:secret"},
		"a login of its own":   {saved: map[string]string{"URL": "https://s", "LOGIN": "own:1"}, want: "own:1"},
		"a delegation token":   {saved: map[string]string{"URL": "https://s", jaasKey: login + " tokenauth=true;"}},
	} {
		saved := map[string]string{ServersKey: DefaultServers, jaasKey: login + ";"}
		maps.Copy(saved, forBothServices(c.saved))
		if err := Save(&Profile{Name: "p", Properties: saved}); err != nil {
			t.Fatal(err)
		}
		cluster, err := Resolve("p", forBothServices(c.typed))
		if err != nil {
			t.Fatal(err)
		}
		config, err := cluster.RegistryConfig()
		if got := strings.TrimPrefix(config.Authorization, "Basic "); err != nil || got != base64.StdEncoding.EncodeToString([]byte(c.want)) {
			t.Errorf("%s: the registry gets %q, %v", name, got, err)
		}
		if got := cluster.ConnectProperties()[LoginKey]; got != c.want || cluster.ClientProperties()[ConnectKey] != "" {
			t.Errorf("%s: Connect gets %q", name, got)
		}
	}
}

func forBothServices(props map[string]string) map[string]string {
	both := map[string]string{}
	for key, value := range props {
		keys := map[string][]string{"URL": {RegistryKey, ConnectKey}, "LOGIN": {LoginKey, connectPrefix + LoginKey}, jaasKey: {jaasKey}}
		for _, name := range keys[key] {
			both[name] = value
		}
	}
	return both
}

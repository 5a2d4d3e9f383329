package profiles

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
)

func TestAProfileOfAnotherUserKeepsTheAddressesAndNoLogin(t *testing.T) {
	t.Setenv(profile.DirVariable, t.TempDir())
	t.Setenv(profile.Variable, "")
	file := filepath.Join(t.TempDir(), "admin.properties")
	const text = `bootstrap.servers=k:1
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="hunter2";
ssl.truststore.certificates=authority
schema.registry.url=https://r
schema.registry.basic.auth.user.info=admin:hunter2
connect.url=https://c
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ line, connect string }{
		{"admin --use -X ssl.keystore.key=hunter2 --command-config " + file, "map[basic.auth.user.info:admin:hunter2 url:https://c]"},
		{"copied --user shop --command-config " + file, "map[basic.auth.user.info:shop:own url:https://c]"},
		{"chosen --user shop", "map[basic.auth.user.info:shop:own url:https://c]"},
		{"plain --user shop --connect http://c", "map[url:http://c]"},
		{"apart --user shop -X connect.basic.auth.user.info=a:b -X connect.ssl.truststore.type=PEM", "map[basic.auth.user.info:a:b ssl.truststore.type:PEM url:https://c]"},
	} {
		var out strings.Builder
		words := strings.Fields("create " + step.line)
		if exit := short.Run(Command(), words, tool.IO{Context: t.Context(), Stdin: strings.NewReader("own\n"), Stdout: &out, Stderr: &out}); exit != 0 {
			t.Fatalf("%s: exit %d\n%s", step.line, exit, &out)
		}
		p, err := profile.Resolve(words[1], nil)
		if err != nil {
			t.Fatal(err)
		}
		if properties := p.ConnectProperties(); fmt.Sprint(properties) != step.connect || p.ClientProperties()[profile.ConnectKey] != "" {
			t.Errorf("%s: Connect has %v, want %s", step.line, properties, step.connect)
		}
		registry, err := p.RegistryConfig()
		if err != nil || registry.Authorization != "Basic "+base64.StdEncoding.EncodeToString([]byte(profile.KafkaLogin(p.Properties))) {
			t.Errorf("%s: the registry gets %q, %v", step.line, registry.Authorization, err)
		}
		if p.Properties[profile.RegistryKey] != "https://r" || p.Properties["sasl.mechanism"] != "SCRAM-SHA-256" || p.Properties["ssl.truststore.certificates"] != "authority" {
			t.Errorf("%s: %v", step.line, p.Properties)
		}
		if p.Name != "admin" && strings.Contains(fmt.Sprint(p.Properties), "hunter2") {
			t.Errorf("%s keeps a secret of admin: %v", step.line, p.Properties)
		}
	}
}

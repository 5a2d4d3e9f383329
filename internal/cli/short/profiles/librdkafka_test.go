package profiles

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/security/credentials/jaas"
)

func createFrom(t *testing.T, text string) (output string, exit int) {
	t.Setenv(profile.DirVariable, t.TempDir())
	file := filepath.Join(t.TempDir(), "kcat.conf")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	exit = short.Run(Command(), []string{"create", "p", "--command-config", file}, tool.IO{Context: t.Context(), Stdout: &out, Stderr: &out})
	return out.String(), exit
}

func TestAFileOfKcatBecomesAProfile(t *testing.T) {
	authority := filepath.Join(t.TempDir(), "ca.pem")
	out, exit := createFrom(t, "metadata.broker.list=a,b:9093\nsecurity.protocol=sasl_ssl\nssl.ca.location="+filepath.ToSlash(authority)+
		"\nsasl.mechanisms=PLAIN\nsasl.username=alice\nsasl.password=hunter2\n")
	p, err := profile.Load("p")
	if exit != 0 || err != nil {
		t.Fatalf("exit %d, %v\n%s", exit, err, out)
	}
	want := map[string]string{
		"bootstrap.servers": "a:9092,b:9093", "security.protocol": "SASL_SSL", "ssl.truststore.location": authority, "ssl.truststore.type": "PEM",
		"sasl.mechanism":   "PLAIN",
		"sasl.jaas.config": tool.JAASConfig(jaas.Module{Class: jaas.PlainModule, Options: map[string]string{"username": "alice", "password": "hunter2"}}),
	}
	if !maps.Equal(p.Properties, want) {
		t.Errorf("got %v", p.Properties)
	}
}

func TestWhatCannotBeTranslatedIsRefusedWithTheJavaKeys(t *testing.T) {
	for text, want := range map[string]string{
		"sasl.mechanisms=GSSAPI":                          "sasl.jaas.config",
		"sasl.username=alice\nsasl.password=hunter2":      "sasl.mechanisms",
		"sasl.mechanisms=PLAIN\nsasl.username=alice":      "sasl.password",
		"ssl.ca.location=ca.pem\nssl.key.location=my.key": "ssl.keystore.location",
	} {
		if out, exit := createFrom(t, "bootstrap.servers=a:1\n"+text); exit != short.ExitUsage || !strings.Contains(out, want) || strings.Contains(out, "hunter2") {
			t.Errorf("%q: exit %d\n%s", text, exit, out)
		}
	}
}

package config

import (
	"os"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
)

func TestDynamicPasswordsMayReferToProviders(t *testing.T) {
	const prefix = "listener.name.ssl."
	listener := Secured{Name: "SSL", Protocol: kafka.SSL}
	secrets := writeFile(t, "secrets.properties", "store=hunter2\n")
	reference := "${file:" + secrets + ":store}"
	set := map[string]string{prefix + "ssl.keystore.password": reference, prefix + "ssl.key.password": "${env:KEY}", prefix + "ssl.keystore.location": reference}
	b, _ := mustLoad(t, Options{File: writeFile(t, "server.properties", shipped+"config.providers=env,file\n"), Environ: []string{"KEY=hunter3"}})

	applied, problems := b.With(Dynamic{Broker: set})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	again, _ := applied.With(Dynamic{Default: set})
	proposed, err := b.Changed(ThisBroker, set)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]*Broker{"applied": applied, "applied again": again, "proposed": proposed} {
		got := c.SecuritySettings(listener, "")
		if got["ssl.keystore.password"] != "hunter2" || got["ssl.key.password"] != "hunter3" {
			t.Errorf("%s: %v", name, got)
		}
		if got["ssl.keystore.location"] != reference {
			t.Errorf("%s: a value that clients can describe has become %s", name, got["ssl.keystore.location"])
		}
	}
	if set[prefix+"ssl.keystore.password"] != reference {
		t.Error("the secret has replaced the reference in the values that are stored")
	}

	// A client cannot enable a provider.
	plain, _ := mustLoad(t, Options{File: writeFile(t, "server.properties", shipped)})
	enabled, _ := plain.With(Dynamic{Broker: set, Default: map[string]string{"config.providers": "file"}})
	if got := enabled.SecuritySettings(listener, "")["ssl.keystore.password"]; got != reference {
		t.Errorf("without providers in the file: %s", got)
	}

	if err := os.Remove(secrets); err != nil {
		t.Fatal(err)
	}
	if _, problems := b.With(Dynamic{Broker: set}); len(problems) != 1 || !strings.Contains(problems[0].Error(), "ssl.keystore.password") {
		t.Errorf("without the provider's file: %v", problems)
	}
}

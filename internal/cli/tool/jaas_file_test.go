package tool

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/security/credentials/jaas"
)

func writeJAAS(t *testing.T, text string) {
	path := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config=/overridden -Xmx1g -Djava.security.auth.login.config="+path)
}

func TestLoginOfAJAASFile(t *testing.T) {
	const (
		plain  = jaas.PlainModule + ` required username="p" password="a\"b\\c";`
		scram  = jaas.ScramModule + ` required username="s" password="hunter2";`
		server = "KafkaServer {" + scram + "};"
	)
	for _, c := range []struct{ file, protocol, mechanism, own, password, failure string }{
		{server + "KafkaClient {" + plain + "};", "SASL_SSL", "PLAIN", "", `a"b\c`, ""},
		{"KafkaClient {" + plain + scram + "};", "sasl_plaintext", "SCRAM-SHA-512", "", "hunter2", ""},
		{"KafkaClient {" + plain + "};", "SASL_SSL", "PLAIN", scram, "hunter2", ""},
		{"broken", "SSL", "PLAIN", "", "", ""},
		{server, "SASL_SSL", "OAUTHBEARER", "", "", ""},
		{"KafkaClient {" + plain + "};", "SASL_SSL", "OAUTHBEARER", "", "", ""},
		{server, "SASL_SSL", "PLAIN", "", "", "no section KafkaClient"},
		{"KafkaClient {" + scram + scram + "};", "SASL_SSL", "PLAIN", "", "", "no module for PLAIN"},
		{"KafkaClient {" + scram, "SASL_SSL", "PLAIN", "", "", "expected"},
		{"KafkaClient {" + jaas.PlainModule + ` required password="${hunter2}";};`, "SASL_SSL", "PLAIN", "", "", "system property"},
	} {
		writeJAAS(t, c.file)
		props := map[string]string{"security.protocol": c.protocol, "sasl.mechanism": c.mechanism, "sasl.jaas.config": c.own}
		message := ""
		if err := addFileLogin(props); err != nil {
			message = err.Error()
		}
		module, _ := jaas.Parse(props["sasl.jaas.config"]) // no login, no password
		if module.Options["password"] != c.password || (message == "") != (c.failure == "") || !strings.Contains(message, c.failure) || strings.Contains(message, "hunter2") {
			t.Errorf("%+v: login %q, error %q", c, props["sasl.jaas.config"], message)
		}
	}
}

func TestEachClientTakesTheLoginOfAJAASFile(t *testing.T) {
	writeJAAS(t, "KafkaServer {};")
	const settings = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nbootstrap.servers=127.0.0.1:1"
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	props, err := ReadProperties(path, nil)
	if err != nil {
		t.Fatal(err)
	}
	o := IO{Context: t.Context(), Stderr: io.Discard}
	_, admin := NewAdmin(o, Target{Servers: "127.0.0.1:1", ConfigFile: path})
	_, producer := OpenProducer(o, props)
	_, consumer := OpenConsumer(o, props)
	for i, err := range []error{admin, producer, consumer} {
		if err == nil || !strings.Contains(err.Error(), "no section KafkaClient") {
			t.Errorf("client %d: %v", i, err)
		}
	}
}

package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// Each service is started as in a container without a command, against a cluster that needs a login.
func TestServicesOfOtherImagesKeepTheirProtection(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	for name, text := range map[string]string{"jetty": "ann: pw,staff\n", "connect": "ann=pw\n", "jaas": `
		KafkaClient { ` + plain + `username="service" password="p\"w"; };
		Realm { org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="` + dir + `/jetty"; };
		KafkaConnect { org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required file="` + dir + `/connect"; };`} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	node := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"), kafkatest.Config("sasl.mechanism.inter.broker.protocol", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", plain+`username="service" password="p\"w" user_service="p\"w";`))
	expand := strings.NewReplacer("BROKER", node.Addr(), "JAAS", "-Djava.security.auth.login.config="+dir+"/jaas").Replace
	prefixed := func(prefix, variables string) string {
		return prefix + strings.ReplaceAll(variables, " ", " "+prefix) + " "
	}
	const login = "SECURITY_PROTOCOL=SASL_PLAINTEXT SASL_MECHANISM=PLAIN"
	const basic = "LISTENERS=http://127.0.0.1:0 AUTHENTICATION_METHOD=BASIC AUTHENTICATION_REALM=Realm"
	for path, variables := range map[string]string{
		"/subjects": prefixed("SCHEMA_REGISTRY_", basic+" OPTS=JAAS") + prefixed("SCHEMA_REGISTRY_KAFKASTORE_", login+" BOOTSTRAP_SERVERS=BROKER"),
		"/topics":   prefixed("KAFKA_REST_", basic+" BOOTSTRAP_SERVERS=BROKER") + prefixed("KAFKA_REST_CLIENT_", login) + "KAFKAREST_OPTS=JAAS",
		"/connectors": prefixed("CONNECT_", login+" OFFSET_STORAGE_PARTITIONS=1 REST_EXTENSION_CLASSES=org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension") +
			"BOOTSTRAP_SERVERS=BROKER CONFIG_STORAGE_TOPIC=c OFFSET_STORAGE_TOPIC=o HOST_NAME=127.0.0.1 REST_PORT=0 KAFKA_OPTS=JAAS",
	} {
		data := t.TempDir()
		p := startProgram(t, strings.Fields(expand(variables)), "server", "--auto-format", "--default-log-dir="+data)
		url := p.await(t, `is ready at (\S+)`)[1] + path
		for password, want := range map[string]int{"pw": http.StatusOK, "wrong": http.StatusUnauthorized} {
			resp, err := http.Get(strings.Replace(url, "://", "://ann:"+password+"@", 1))
			must(t, err)
			must(t, resp.Body.Close())
			if resp.StatusCode != want {
				t.Errorf("%s with the password %q: %s", path, password, resp.Status)
			}
		}
		if files, err := os.ReadDir(data); err != nil || len(files) > 0 {
			t.Errorf("%s: the default log directory has %v, %v", path, files, err)
		}
	}
}

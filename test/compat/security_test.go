package compat

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	kafkaclient "barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// makeStores has keytool create one self-signed identity for localhost, which both sides
// use, and converts it to the other formats. The certificate names its host in the subject
// only, as many hand-made ones do.
const makeStores = `set -e
k="keytool -J-XX:TieredStopAtLevel=1 -noprompt"
$k -genkeypair -alias a -keyalg EC -dname CN=localhost -keystore key.p12 -storetype PKCS12 -storepass secret-1
$k -importkeystore -srckeystore key.p12 -srcstorepass secret-1 -srcalias a -destkeystore key.jks -deststoretype JKS -deststorepass secret-1 -destkeypass secret-2
openssl pkcs12 -in key.p12 -passin pass:secret-1 -nokeys | openssl x509 -out cert.pem
openssl pkcs12 -in key.p12 -passin pass:secret-1 -passout pass:secret-2 -out key.pem
$k -importcert -file cert.pem -keystore trust.p12 -storetype PKCS12 -storepass secret-1
`

const loginModules = "org.apache.kafka.common.security."

// startSecureApache returns the addresses of a PLAINTEXT, an SSL and a SASL_SSL listener.
func startSecureApache(t *testing.T, dir string) (plain, ssl, sasl string) {
	apache, err := kit.InstallApache()
	if err != nil {
		t.Fatal(err)
	}
	ports, err := kit.FreePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	node, err := kit.NewNode(apache, filepath.Join(dir, "node"))
	if err != nil {
		t.Fatal(err)
	}
	plain = node.Address()
	ssl = fmt.Sprint("localhost:", ports[0])
	sasl = fmt.Sprint("localhost:", ports[1])
	listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s,SSL://%s,SASL_SSL://%s", plain, node.ControllerAddress(), ssl, sasl)
	const prefix = "listener.name.sasl_ssl."
	text, err := os.ReadFile(node.Properties())
	text = append(text, strings.Join([]string{"listeners=" + listeners, "advertised.listeners=" + listeners,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
		"ssl.keystore.location=" + dir + "/key.p12", "ssl.keystore.password=secret-1", "ssl.client.auth=required",
		"ssl.truststore.location=" + dir + "/trust.p12", "ssl.truststore.password=secret-1",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		prefix + "plain.sasl.jaas.config=" + loginModules + `plain.PlainLoginModule required user_u="secret-3";`,
		prefix + "scram-sha-256.sasl.jaas.config=" + loginModules + "scram.ScramLoginModule required;",
		prefix + "scram-sha-512.sasl.jaas.config=" + loginModules + "scram.ScramLoginModule required;",
		prefix + "oauthbearer.sasl.jaas.config=" + loginModules + `oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="b";`,
	}, "\n")...)
	node.EndWith(t)
	if err := errors.Join(err, os.WriteFile(node.Properties(), text, 0o600), node.Start()); err != nil {
		t.Fatal(err)
	}
	return plain, ssl, sasl
}

// TestClientSecurity connects package client to Apache Kafka with each kind of store and
// each SASL mechanism.
func TestClientSecurity(t *testing.T) {
	dir := t.TempDir()
	script := exec.Command("sh", "-c", makeStores)
	script.Dir = dir
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	plain, ssl, sasl := startSecureApache(t, dir)
	addSCRAMUser(testwait.Context(t), t, plain)

	encode := base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"none"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"u","exp":%d}`, time.Now().Unix()+3600)) + "."
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, secret, _ := r.BasicAuth(); secret != "secret-3" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = fmt.Fprintf(w, `{"access_token":%q}`, token)
	}))
	defer endpoint.Close()
	key, err1 := os.ReadFile(dir + "/key.pem")
	certificate, err2 := os.ReadFile(dir + "/cert.pem")
	if err := errors.Join(err1, err2, os.WriteFile(dir+"/token", []byte(token+"\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	tls := func(more ...string) []string {
		return append([]string{"bootstrap.servers", "SSL://" + ssl, "security.protocol", "SSL", "ssl.truststore.location", dir + "/cert.pem"}, more...)
	}
	login := func(mechanism, module, secret string, more ...string) []string {
		return append(tls("bootstrap.servers", sasl, "security.protocol", "SASL_SSL", "sasl.mechanism", mechanism, "sasl.jaas.config",
			fmt.Sprintf(`%s%sLoginModule required username=u clientId=u password=%[3]q clientSecret=%[3]q;`, loginModules, module, secret)), more...)
	}
	const url, denied = "sasl.oauthbearer.token.endpoint.url", "SASL_AUTHENTICATION_FAILED"
	for name, c := range map[string]struct {
		pairs []string
		fails string
	}{
		"PKCS12": {pairs: tls("ssl.keystore.location", dir+"/key.p12", "ssl.keystore.password", "secret-1", "ssl.truststore.location", dir+"/trust.p12", "ssl.truststore.password", "secret-1")},
		"JKS":    {pairs: tls("ssl.keystore.location", dir+"/key.jks", "ssl.keystore.password", "secret-1", "ssl.key.password", "secret-2", "ssl.truststore.location", dir+"/key.jks")},
		"PEM with TLSv1.2": {pairs: tls("ssl.keystore.type", "PEM", "ssl.keystore.location", dir+"/key.pem", "ssl.key.password", "secret-2",
			"ssl.protocol", "TLSv1.2", "ssl.cipher.suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "send.buffer.bytes", "65536")},
		"inline PEM":            {pairs: tls("ssl.keystore.key", strings.ReplaceAll(string(key), "\n", " "), "ssl.keystore.certificate.chain", string(certificate), "ssl.key.password", "secret-2")},
		"no client certificate": {tls("max.block.ms", "2000"), "max.block.ms"},
		"untrusted broker":      {tls("ssl.truststore.location", ""), "failed to verify certificate"},
		"PLAIN":                 {pairs: login("PLAIN", "plain.Plain", "secret-3")},
		"SCRAM-SHA-256":         {pairs: login("SCRAM-SHA-256", "scram.Scram", "secret-3")},
		"SCRAM-SHA-512":         {pairs: login("SCRAM-SHA-512", "scram.Scram", "secret-3")},
		"client credentials":    {pairs: login("OAUTHBEARER", "oauthbearer.OAuthBearer", "secret-3", url, endpoint.URL)},
		"token file":            {pairs: login("OAUTHBEARER", "oauthbearer.OAuthBearer", "", url, "file://"+dir+"/token")},
		"wrong PLAIN password":  {login("PLAIN", "plain.Plain", "secret-4"), denied},
		"wrong SCRAM password":  {login("SCRAM-SHA-512", "scram.Scram", "secret-4"), denied},
		"wrong client secret":   {login("OAUTHBEARER", "oauthbearer.OAuthBearer", "secret-4", url, endpoint.URL), denied},
	} {
		log, err := sendOne(testwait.Context(t), c.pairs, c.fails == "")
		if (err == nil) != (c.fails == "") || !strings.Contains(fmt.Sprint(err), c.fails) {
			t.Errorf("%s: %v", name, err)
		}
		if text := fmt.Sprint(log, err); strings.Contains(text, "secret-") || strings.Contains(text, token) {
			t.Errorf("%s: a secret is shown:\n%s", name, text)
		}
	}
}

func addSCRAMUser(ctx context.Context, t *testing.T, address string) {
	engine, _, err := kafkaclient.New(kafkaclient.ForAdmin, kafkaclient.Properties{"bootstrap.servers": address})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := kadm.NewClient(engine).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "u", Mechanism: mechanism, Iterations: 4096, Password: "secret-3"}})
		if err := errors.Join(err, altered.Error()); err != nil {
			t.Fatal(err)
		}
	}
}

// sendOne writes a record and returns the client's debug log. With retryLogin it tries again
// after a failed login, because the broker learns of a new SCRAM user with a delay.
func sendOne(ctx context.Context, pairs []string, retryLogin bool) (string, error) {
	properties := kafkaclient.Properties{}
	for i := 0; i < len(pairs); i += 2 {
		properties[pairs[i]] = pairs[i+1]
	}
	log := make(logLines, 100_000)
	producer, err := kafkaclient.NewProducer(properties, kafkaclient.Logger(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	if err != nil {
		return "", err
	}
	for again := true; again; again = retryLogin && errors.Is(err, kerr.SaslAuthenticationFailed) {
		_, err = producer.SendSync(ctx, kafkaclient.ProducerRecord{Topic: "secure"})
	}
	err = errors.Join(err, producer.Close())
	var text strings.Builder
	for len(log) > 0 {
		text.WriteString(<-log)
	}
	return text.String(), err
}

type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	select {
	case l <- string(p):
	default:
	}
	return len(p), nil
}

package kafkatest_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/tlsconfig"
	"barnabas/kafkatest"
)

// logTo makes the nodes write to the log.
func logTo(log *testwait.Log) kafkatest.Option {
	return kafkatest.Logger(slog.New(slog.NewTextHandler(log, nil)))
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func presents(t *testing.T, address string, user map[string]string, want ca.Pair) bool {
	t.Helper()
	config, err := tlsconfig.Load(user)
	noError(t, err)
	conn, err := tls.Dial("tcp", address, config.Client("127.0.0.1"))
	noError(t, err)
	defer func() { _ = conn.Close() }()
	return conn.ConnectionState().PeerCertificates[0].Equal(want.Certificate)
}

func metricsOf(t *testing.T, n *kafkatest.Node) string {
	t.Helper()
	response, err := http.Get("http://" + n.AdminAddr() + "/metrics")
	noError(t, err)
	page, err := io.ReadAll(response.Body)
	noError(t, errors.Join(err, response.Body.Close()))
	return string(page)
}

// Sessions are short, so the nodes keep connecting to each other with the stores of the moment.
func TestAuthorityIsReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	old := catest.New(t)
	next := catest.New(t)
	log := &testwait.Log{}
	options, user := secured(old, "SASL_SSL")
	both := slices.Concat(old.CertPEM, next.CertPEM)
	user["ssl.truststore.location"] = catest.File(t, both)
	keyStore := catest.File(t, old.Loopback("node").KeyStore())
	cluster := kafkatest.StartCluster(t, 3, append(options, logTo(log), kafkatest.Topic("t", 3, "min.insync.replicas=3"), kafkatest.Config("ssl.keystore.location", keyStore),
		kafkatest.Config("connections.max.reauth.ms", "4000"), kafkatest.Config("listener.name.controller.ssl.client.auth", "required"))...)
	producer := securedClient(t, cluster.Addrs(), user, kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx := testwait.Context(t)
	produce := func() { noError(t, producer.ProduceSync(ctx, kgo.SliceRecord(make([]byte, 20_000))).FirstErr()) }
	renewed := next.Loopback("node")
	for i, step := range []struct {
		path    string
		content []byte
	}{{old.TrustStore, both}, {keyStore, renewed.KeyStore()}, {old.TrustStore, next.CertPEM}} {
		noError(t, os.Rename(catest.File(t, step.content), step.path))
		testwait.Until(t, "six listeners to load the file", func() bool {
			produce()
			return strings.Count(log.String(), "loaded a new TLS configuration") == 6*(i+1)
		})
	}
	noError(t, cluster.Node(2).Restart())
	for range 3 {
		produce()
	}
	for _, address := range cluster.Addrs() {
		if !presents(t, address, user, renewed) {
			t.Errorf("%s has the old certificate", address)
		}
	}
	if text := log.String(); strings.Contains(text, "cannot authenticate") {
		t.Error(text)
	}
}

func TestKeyStoreChangesByDynamicConfiguration(t *testing.T) {
	t.Parallel()
	authority := catest.New(t)
	log := &testwait.Log{}
	options, user := secured(authority, "SASL_SSL")
	n := kafkatest.Start(t, append(options, logTo(log), kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"))...)
	admin := kadm.NewClient(securedClient(t, []string{n.Addr()}, user))
	set := func(key, value string) string {
		responses, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "listener.name.plaintext." + key, Value: &value}}, 1)
		noError(t, err)
		return fmt.Sprint(responses[0].Err, responses[0].ErrMessage)
	}
	path := catest.File(t, nil)
	for range 2 { // a new path, then the same again
		noError(t, os.Rename(catest.File(t, authority.Loopback("other").KeyStore()), path))
		if got := set("ssl.keystore.location", path); !strings.Contains(got, "ssl.allow.dn.changes") {
			t.Errorf("another subject: %s", got)
		}
		renewed := authority.Loopback("node")
		noError(t, os.Rename(catest.File(t, renewed.KeyStore()), path))
		if got := set("ssl.keystore.location", path); got != "<nil>" {
			t.Fatal(got)
		}
		testwait.Until(t, "the new certificate", func() bool { return presents(t, n.Addr(), user, renewed) })
	}
	if got := set("plain.sasl.jaas.config", "hunter2"); !strings.Contains(got, "restart the node") || strings.Contains(got, "hunter2") {
		t.Errorf("a SASL key: %s", got)
	}
	expiry := fmt.Sprintf(`barnabas_tls_certificate_expiry_timestamp_seconds{listener="PLAINTEXT",store="keystore"} %g`, float64(authority.Certificate.NotAfter.Unix()))
	if !strings.Contains(metricsOf(t, n), expiry) {
		t.Errorf("the metrics lack %s", expiry)
	}
}

func TestUsersComeFromTheJAASFile(t *testing.T) {
	t.Parallel()
	log := &testwait.Log{}
	file := catest.File(t, fmt.Appendf(nil, `KafkaServer { %s required user_general=hunter2; };
		plaintext.KafkaServer { %s required; %[1]s required user_alice=hunter2; };`, jaas.PlainModule, jaas.ScramModule))
	authority := catest.New(t)
	_, user := secured(authority, "SASL_SSL")
	options, _ := secured(authority, "SSL")
	n := kafkatest.Start(t, append(options, logTo(log), kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:SSL"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"), kafkatest.Config("barnabas.jaas.file", file), kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"))...)

	// The probe of fast failover connects and sends nothing.
	probe, err := net.Dial("tcp", n.Addr())
	noError(t, err)
	noError(t, probe.(*net.TCPConn).CloseWrite())
	_, err = io.ReadAll(probe)
	noError(t, errors.Join(err, probe.Close()))
	const failures = `failed_authentication_total{listener="PLAINTEXT"} 0`
	if !strings.Contains(metricsOf(t, n), failures) || strings.Contains(log.String(), "handshake") {
		t.Errorf("a probe counts as a failure: %s", log)
	}

	for name, want := range map[string]error{"alice": nil, "general": kerr.SaslAuthenticationFailed} {
		user["sasl.jaas.config"] = jaas.PlainModule + " required password=hunter2 username=" + name + ";"
		if err := securedClient(t, []string{n.Addr()}, user).Ping(t.Context()); !errors.Is(err, want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	testwait.Until(t, "the failure to be counted", func() bool { return !strings.Contains(metricsOf(t, n), failures) })
	if strings.Contains(log.String(), "hunter2") {
		t.Errorf("the log has the password: %s", log)
	}
}

func TestCVE_2025_27819_OnlyKnownLoginModulesAndClasses(t *testing.T) {
	options, _ := secured(nil, "SASL_PLAINTEXT")
	const prefix = "listener.name.plaintext.plain."
	for _, c := range [][3]string{
		{prefix + "sasl.jaas.config", `com.sun.security.auth.module.JndiLoginModule required user_a=hunter2;`, "the login module must be"},
		{prefix + "sasl.jaas.config", `com.sun.security.auth.module.Krb5LoginModule required;`, "GSSAPI"},
		{prefix + "sasl.jaas.config", jaas.PlainModule + ` required user_a="hunter2;`, "balanced quotes"},
		{prefix + "sasl.server.callback.handler.class", "com.example.Ldap", "com.example.Ldap"},
		{"sasl.enabled.mechanisms", "PLAIN,GSSAPI", "GSSAPI"},
		{"sasl.mechanism.controller.protocol", "SCRAM-SHA-256", "must be in the listener's"},
		{"principal.builder.class", "com.example.Builder", "principal.builder.class"},
	} {
		n, err := kafkatest.Open(append(options, kafkatest.Config(c[0], c[1]))...)
		if err == nil {
			noError(t, n.Stop())
		}
		if err == nil || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s=%s: %v", c[0], c[1], err)
		}
	}
}

func TestCertificatesGivePrincipals(t *testing.T) {
	t.Parallel()
	authority := catest.New(t)
	options, _ := secured(authority, "SSL")
	n := kafkatest.Start(t, append(options, kafkatest.Config("ssl.client.auth", "requested"), kafkatest.Config("ssl.principal.mapping.rules", "RULE:^CN=(A.*|node)$/$1/L,DEFAULT"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), kafkatest.Config("super.users", "User:node;User:admin;User:CN=b\\,c"))...)
	for name, want := range map[string]error{"ADMIN": nil, "b,c": nil, "admin": kerr.TopicAuthorizationFailed, "": kerr.TopicAuthorizationFailed} {
		user := authority.Properties(name)
		user["security.protocol"] = "SSL"
		if name == "" {
			delete(user, "ssl.keystore.location")
		}
		if _, err := kadm.NewClient(securedClient(t, []string{n.Addr()}, user)).CreateTopic(t.Context(), 1, 1, nil, fmt.Sprintf("t%x", name)); !errors.Is(err, want) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

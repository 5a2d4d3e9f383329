package mixed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"

	"barnabas/test/kit"
)

// TestKerberos has one voter of each kind, with GSSAPI on the controller listener and between the
// brokers. Each kind leads a partition that the other copies, and each client uses both. The nodes'
// tickets last a minute and their sessions a few seconds.
func TestKerberos(t *testing.T) {
	const node, alice = "kafka/localhost@" + kit.Realm, "alice@" + kit.Realm
	kdc, err := kit.StartKDC(t, t.TempDir())
	check(t, err)
	check(t, errors.Join(kdc.Add(node, "-maxlife", "1m"), kdc.Add(alice, "+requires_preauth")))
	t.Setenv("KAFKA_OPTS", "-Djava.security.krb5.conf="+kdc.Conf)
	t.Setenv("JAVA_TOOL_OPTIONS", "-Djava.security.krb5.conf="+kdc.Conf)
	apacheServer, barnabasServer := bothServers(t)
	apache := apacheServer.(*kit.Apache)
	barnabas := barnabasServer.(*kit.Barnabas)
	c, err := kit.NewCluster(apache, t.TempDir(), kit.ClusterOptions{Combined: 2, StaticVoters: true, Servers: map[int32]kit.Server{2: barnabas}})
	check(t, err)
	var addresses []string
	for _, n := range c.Nodes {
		address, err := n.AddListener("SECURE")
		check(t, err)
		// The mechanisms are left at Kafka's default.
		check(t, n.AddProperties("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,SECURE:SASL_PLAINTEXT",
			"inter.broker.listener.name=SECURE", "sasl.kerberos.service.name=kafka", "sasl.kerberos.min.time.before.relogin=1000",
			"listener.name.secure.gssapi.sasl.jaas.config="+kdc.JAAS(node), "listener.name.controller.gssapi.sasl.jaas.config="+kdc.JAAS(node),
			"connections.max.reauth.ms=8000", kit.Authorizer, "super.users=User:kafka;User:alice;User:ANONYMOUS", "min.insync.replicas=2"))
		advertiseLocalhost(t, n, address)
		addresses = append(addresses, strings.Replace(address, "127.0.0.1", "localhost", 1))
	}
	c.EndWith(t)
	check(t, c.Start())

	properties := filepath.Join(t.TempDir(), "client.properties")
	check(t, os.WriteFile(properties, []byte("security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config="+kdc.JAAS(alice)+"\n"), 0o600))
	succeeds := func(out kit.Output, err error) string {
		t.Helper()
		if err != nil || out.Exit != 0 {
			t.Fatalf("%v %+v", err, out)
		}
		return out.Stdout
	}
	cache, err := kdc.Kinit(alice)
	check(t, err)
	for i, address := range addresses {
		// With acks=all and min.insync.replicas=2, an acknowledged record has been fetched by the other kind.
		topic := "led-by-" + strconv.Itoa(i+1)
		succeeds(barnabas.Tool("topics", "--bootstrap-server", address, "--command-config", properties, "--create", "--topic", topic,
			"--replica-assignment", fmt.Sprintf("%d:%d", 1+i, 2-i)))
		check(t, c.WaitFullISR())
		succeeds(apache.ToolWithInput("java\n", "console-producer", "--bootstrap-server", address, "--command-config", properties, "--topic", topic, "--sync"))
		kcat := exec.CommandContext(t.Context(), "kcat", "-P", "-b", address, "-t", topic, "-X", "security.protocol=SASL_PLAINTEXT",
			"-X", "sasl.kerberos.min.time.before.relogin=0", "-X", "broker.address.family=v4", "-X", "message.timeout.ms=60000")
		kcat.Env = append(append(os.Environ(), kdc.Env()...), "KRB5CCNAME=FILE:"+cache)
		kcat.Stdin = strings.NewReader("librdkafka\n")
		succeeds(kit.Run(kcat))
		check(t, franzWithKeytab(t, kdc, "alice", address).ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("franz-go")}).FirstErr())
		read := succeeds(barnabas.Tool("console-consumer", "--bootstrap-server", address, "--command-config", properties, "--topic", topic,
			"--partition", "0", "--offset", "earliest", "--max-messages", "3", "--timeout-ms", "60000"))
		if read != "java\nlibrdkafka\nfranz-go\n" {
			t.Errorf("%s has %q", topic, read)
		}
	}

	// Once the first ticket of Barnabas has expired, it must log in to a restarted Apache Kafka.
	first, err := kdc.Kinit(node)
	check(t, err)
	check(t, c.Await("a ticket's expiry", func() error {
		klist := exec.Command("klist", "-s", first)
		klist.Env = append(os.Environ(), kdc.Env()...)
		if klist.Run() == nil {
			return errors.New("the ticket is valid")
		}
		return nil
	}))
	check(t, c.Node(1).Kill())
	check(t, c.Start())
	check(t, c.WaitFullISR())
	for i, address := range addresses {
		check(t, franzWithKeytab(t, kdc, "alice", address).ProduceSync(t.Context(), &kgo.Record{Topic: "led-by-" + strconv.Itoa(i+1)}).FirstErr())
	}
	compared, err := c.WaitEqualReplicas()
	check(t, err)
	t.Logf("equal replicas: %+v", compared)
}

// advertiseLocalhost gives a listener the host of the nodes' principal. The controllers keep their
// addresses, whose name the nodes look up.
func advertiseLocalhost(t *testing.T, n *kit.Node, address string) {
	text, err := os.ReadFile(n.Properties())
	check(t, err)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "advertised.listeners=") {
			check(t, n.AddProperties(strings.Replace(line, address, strings.Replace(address, "127.0.0.1", "localhost", 1), 1)))
		}
	}
}

func franzWithKeytab(t *testing.T, kdc *kit.KDC, user, address string) *kgo.Client {
	config, err := krbconfig.Load(kdc.Conf)
	check(t, err)
	keys, err := keytab.Load(kdc.Keytab(user + "@" + kit.Realm))
	check(t, err)
	auth := kerberos.Auth{Client: krbclient.NewWithKeytab(user, kit.Realm, keys, config), Service: "kafka"}
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.SASL(auth.AsMechanismWithClose()), kgo.RecordDeliveryTimeout(kit.Patience))
	check(t, err)
	t.Cleanup(cl.Close)
	return cl
}

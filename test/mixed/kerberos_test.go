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

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	nodePrincipal = "kafka/localhost@" + kit.Realm
	mainUser      = "alice@" + kit.Realm
)

// TestKerberos has one voter of each kind, with GSSAPI on the controller listener and between the
// brokers. Each kind leads a partition that the other copies, and each client uses both. The nodes'
// tickets last a minute and their sessions a few seconds.
func TestKerberos(t *testing.T) {
	kdc := startKDC(t)
	check(t, errors.Join(kdc.Add(nodePrincipal, "-maxlife", "1m"), kdc.Add(mainUser, "+requires_preauth")))
	apacheServer, barnabasServer := bothServers(t)
	apache := apacheServer.(*kit.Apache)
	barnabas := barnabasServer.(*kit.Barnabas)
	c, addresses := newKerberosCluster(t, kdc, apache, barnabas)
	check(t, c.Start())

	properties := clientProperties(t, kdc.JAAS(mainUser))
	succeeds := func(out kit.Output, err error) string {
		t.Helper()
		check(t, failureOf(out, err))
		return out.Stdout
	}
	cache, err := kdc.Kinit(mainUser)
	check(t, err)
	for i, address := range addresses {
		// With acks=all and min.insync.replicas=2, an acknowledged record has been fetched by the other kind.
		topic := "led-by-" + strconv.Itoa(i+1)
		succeeds(barnabas.Tool("topics", "--bootstrap-server", address, "--command-config", properties, "--create", "--topic", topic,
			"--replica-assignment", fmt.Sprintf("%d:%d", 1+i, 2-i)))
		check(t, c.WaitFullISR())
		succeeds(apache.ToolWithInput("java\n", "console-producer", "--bootstrap-server", address, "--command-config", properties, "--topic", topic, "--sync"))
		succeeds(kcatWithCache(t, kdc, cache, address, topic))
		check(t, franzWithKeytab(t, kdc, mainUser, address).ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("franz-go")}).FirstErr())
		read := succeeds(barnabas.Tool("console-consumer", "--bootstrap-server", address, "--command-config", properties, "--topic", topic,
			"--partition", "0", "--offset", "earliest", "--max-messages", "3", "--timeout-ms", "60000"))
		if read != "java\nlibrdkafka\nfranz-go\n" {
			t.Errorf("%s has %q", topic, read)
		}
	}

	// Once the first ticket of Barnabas has expired, it must log in to a restarted Apache Kafka.
	first, err := kdc.Kinit(nodePrincipal)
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
		check(t, franzWithKeytab(t, kdc, mainUser, address).ProduceSync(t.Context(), &kgo.Record{Topic: "led-by-" + strconv.Itoa(i+1)}).FirstErr())
	}
	compared, err := c.WaitEqualReplicas()
	check(t, err)
	t.Logf("equal replicas: %+v", compared)
}

// Nodes that start while the KDC is down log the cause, and form their cluster once it is back.
func TestKerberosNodesWaitForTheKDC(t *testing.T) {
	kdc := startKDC(t)
	check(t, errors.Join(kdc.Add(nodePrincipal, "+requires_preauth"), kdc.Add(mainUser, "+requires_preauth"), kdc.Kill()))
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	c, addresses := newKerberosCluster(t, kdc, barnabas, barnabas)
	for _, n := range c.Nodes {
		check(t, n.Launch())
	}
	for _, n := range c.Nodes {
		awaitLog(t, c, n, "no KDC of the realm")
	}
	check(t, kdc.Start())
	check(t, c.WaitBrokers())
	check(t, c.CreateTopic("t", 1, 2))
	check(t, franzWithKeytab(t, kdc, mainUser, addresses[0]).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
}

// startKDC also points the test's servers and tools at the KDC.
func startKDC(t *testing.T, defaults ...string) *kit.KDC {
	kdc, err := kit.StartKDC(t, t.TempDir(), defaults...)
	check(t, err)
	t.Setenv("KAFKA_OPTS", "-Djava.security.krb5.conf="+kdc.Conf)
	t.Setenv("JAVA_TOOL_OPTIONS", "-Djava.security.krb5.conf="+kdc.Conf)
	return kdc
}

// newKerberosCluster returns two stopped nodes that log in to each other with GSSAPI, and their
// addresses for clients. The mechanisms are left at Kafka's default.
func newKerberosCluster(t *testing.T, kdc *kit.KDC, first, second kit.Server) (c *kit.Cluster, addresses []string) {
	c, err := kit.NewCluster(first, t.TempDir(), kit.ClusterOptions{Combined: 2, StaticVoters: true, Servers: map[int32]kit.Server{2: second}})
	check(t, err)
	for _, n := range c.Nodes {
		addresses = append(addresses, addKerberosListener(t, kdc, n, "SECURE"))
		check(t, n.AddProperties("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,SECURE:SASL_PLAINTEXT",
			"inter.broker.listener.name=SECURE", "sasl.kerberos.service.name=kafka", "sasl.kerberos.min.time.before.relogin=1000",
			"listener.name.controller.gssapi.sasl.jaas.config="+kdc.JAAS(nodePrincipal),
			"connections.max.reauth.ms=8000", kit.Authorizer, "super.users=User:kafka;User:alice;User:ANONYMOUS", "min.insync.replicas=2"))
	}
	c.EndWith(t)
	return c, addresses
}

// addKerberosListener returns the address of a new listener, which advertises the host of the nodes'
// principal. The controllers keep their addresses, whose name the nodes look up.
func addKerberosListener(t *testing.T, kdc *kit.KDC, n *kit.Node, name string) string {
	address, err := n.AddListener(name)
	check(t, err)
	named := strings.Replace(address, "127.0.0.1", "localhost", 1)
	text, err := os.ReadFile(n.Properties())
	check(t, err)
	advertised := ""
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "advertised.listeners=") {
			advertised = strings.Replace(line, address, named, 1)
		}
	}
	check(t, n.AddProperties(advertised, "listener.name."+strings.ToLower(name)+".gssapi.sasl.jaas.config="+kdc.JAAS(nodePrincipal)))
	return named
}

func awaitLog(t *testing.T, c *kit.Cluster, n *kit.Node, text string) {
	t.Helper()
	check(t, c.Await(fmt.Sprintf("%q in the log of node %d", text, n.ID), func() error {
		log, err := os.ReadFile(n.LogFile())
		if err == nil && !strings.Contains(string(log), text) {
			err = errors.New("it is missing")
		}
		return err
	}))
}

// clientProperties returns the path of a client's configuration. The module may be empty.
func clientProperties(t *testing.T, module string) string {
	path := filepath.Join(t.TempDir(), "client.properties")
	check(t, os.WriteFile(path, []byte("security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\nsasl.jaas.config="+module+"\n"), 0o600))
	return path
}

// failureOf returns an error unless a command has succeeded.
func failureOf(out kit.Output, err error) error {
	if err == nil && out.Exit != 0 {
		return fmt.Errorf("exit %d: %s%s", out.Exit, out.Stdout, out.Stderr)
	}
	return err
}

// kcatWithCache writes the record "librdkafka".
func kcatWithCache(t *testing.T, kdc *kit.KDC, cache, address, topic string) (kit.Output, error) {
	kcat := exec.CommandContext(t.Context(), "kcat", "-P", "-b", address, "-t", topic, "-X", "security.protocol=SASL_PLAINTEXT",
		"-X", "sasl.kerberos.min.time.before.relogin=0", "-X", "broker.address.family=v4", "-X", "message.timeout.ms=60000")
	kcat.Env = append(append(os.Environ(), kdc.Env()...), "KRB5CCNAME=FILE:"+cache)
	kcat.Stdin = strings.NewReader("librdkafka\n")
	return kit.Run(kcat)
}

func kerberosClient(t *testing.T, kdc *kit.KDC, principal string) *krbclient.Client {
	config, err := krbconfig.Load(kdc.Conf)
	check(t, err)
	keys, err := keytab.Load(kdc.Keytab(principal))
	check(t, err)
	user, realm, _ := strings.Cut(principal, "@")
	return krbclient.NewWithKeytab(user, realm, keys, config)
}

func franzWithKeytab(t *testing.T, kdc *kit.KDC, principal, address string) *kgo.Client {
	auth := kerberos.Auth{Client: kerberosClient(t, kdc, principal), Service: "kafka"}
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.SASL(auth.AsMechanismWithClose()), kgo.RecordDeliveryTimeout(testwait.Limit))
	check(t, err)
	t.Cleanup(cl.Close)
	return cl
}

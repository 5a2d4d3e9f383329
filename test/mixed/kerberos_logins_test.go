package mixed

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	// clockSkew is short, because an expired ticket is accepted for that long.
	clockSkew = 20 * time.Second
	// briefLife is the life of the tickets of briefUser.
	briefLife = 20 * time.Second

	briefUser   = "brief@" + kit.Realm
	partnerUser = "alice@" + kit.OtherRealm
)

// kerberized is one node with the topic t and three GSSAPI listeners. Only the users that the name
// rules should give may write.
type kerberized struct {
	kdc      *kit.KDC
	apache   *kit.Apache
	barnabas *kit.Barnabas
	cluster  *kit.Cluster
	node     *kit.Node
	// main has the rule DEFAULT, partner also maps the other realm, and brief has short sessions.
	main, partner, brief string
}

// TestKerberosLogins expects both servers to accept and refuse the same logins.
func TestKerberosLogins(t *testing.T) {
	for _, kind := range []string{"barnabas", "apache"} {
		t.Run(kind, func(t *testing.T) {
			k := startKerberized(t, kind)
			expiring := k.ticket(t, briefUser, kit.Realm)
			issued := time.Now()
			check(t, presentToken(t, k.main, expiring.newToken(t)))
			t.Run("clients", k.testClients)
			t.Run("wrong realm", k.testWrongRealm)
			t.Run("replay", k.testReplay)
			t.Run("renewal", k.testRenewal)
			t.Run("expired ticket", func(t *testing.T) {
				time.Sleep(time.Until(issued.Add(briefLife + clockSkew + 2*time.Second)))
				k.wantRefusal(t, presentToken(t, k.main, expiring.newToken(t)), "the ticket expired at")
			})
			t.Run("rotation", k.testRotation)
		})
	}
}

func startKerberized(t *testing.T, kind string) *kerberized {
	kdc := startKDC(t, fmt.Sprint("clockskew = ", clockSkew.Seconds()))
	check(t, errors.Join(kdc.Add(nodePrincipal), kdc.Add("kafka/localhost@"+kit.OtherRealm), kdc.Add(mainUser, "+requires_preauth"),
		kdc.Add(partnerUser), kdc.Add(briefUser, "-maxlife", briefLife.String())))
	apache, barnabas := bothServers(t)
	k := &kerberized{kdc: kdc, apache: apache.(*kit.Apache), barnabas: barnabas.(*kit.Barnabas)}
	var err error
	k.cluster, err = kit.NewCluster(map[string]kit.Server{"apache": apache, "barnabas": barnabas}[kind], t.TempDir(), kit.ClusterOptions{Combined: 1})
	check(t, err)
	k.node = k.cluster.Node(1)
	ports, err := kit.FreePorts(1)
	check(t, err)
	k.node.Admin = fmt.Sprint("127.0.0.1:", ports[0])
	k.main = addKerberosListener(t, kdc, k.node, "MAIN")
	k.partner = addKerberosListener(t, kdc, k.node, "PARTNER")
	k.brief = addKerberosListener(t, kdc, k.node, "BRIEF")
	check(t, k.node.AddProperties("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MAIN:SASL_PLAINTEXT,PARTNER:SASL_PLAINTEXT,BRIEF:SASL_PLAINTEXT",
		"sasl.kerberos.service.name=kafka", "listener.name.brief.gssapi.connections.max.reauth.ms=5000",
		"listener.name.partner.sasl.kerberos.principal.to.local.rules=RULE:[1:$1@$0](.*@"+kit.OtherRealm+")s/@.*/_partner/,DEFAULT",
		kit.Authorizer, "super.users=User:alice;User:alice_partner;User:brief;User:ANONYMOUS"))
	k.cluster.EndWith(t)
	check(t, k.cluster.Start())
	check(t, k.cluster.CreateTopic("t", 1, 1))
	return k
}

// wantRefusal expects a failed login. Only Barnabas must log the cause.
func (k *kerberized) wantRefusal(t *testing.T, err error, cause string) {
	t.Helper()
	if !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Fatalf("got %v, want a failed login because %q", err, cause)
	}
	if k.node.Is(k.barnabas) {
		awaitLog(t, k.cluster, k.node, cause)
	}
}

// writeWithEach writes one record with each client, and returns what each has reported.
func (k *kerberized) writeWithEach(t *testing.T, principal, address string) map[string]error {
	cache, err := k.kdc.Kinit(principal)
	check(t, err)
	withKeytab := clientProperties(t, k.kdc.JAAS(principal))
	produce := []string{"--bootstrap-server", address, "--topic", "t", "--sync", "--command-config"}
	barnabas := func(input, properties string) error {
		cmd := exec.CommandContext(t.Context(), k.barnabas.Binary, append(append([]string{"console-producer"}, produce...), properties)...)
		cmd.Stdin = strings.NewReader(input)
		return failureOf(kit.Run(cmd))
	}
	franz := func() error {
		cl := franzWithKeytab(t, k.kdc, principal, address)
		if err := cl.Ping(t.Context()); err != nil {
			return err // A record would wait for its delivery timeout.
		}
		return cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("franz-go")}).FirstErr()
	}
	return map[string]error{
		"java":       failureOf(k.apache.ToolWithInput("java\n", "console-producer", append(produce, withKeytab)...)),
		"librdkafka": failureOf(kcatWithCache(t, k.kdc, cache, address, "t")),
		"franz-go":   franz(),
		"keytab":     barnabas("keytab\n", withKeytab),
		"cache":      barnabas("cache\n", clientProperties(t, cacheModule(cache))),
	}
}

func (k *kerberized) testClients(t *testing.T) {
	for principal, address := range map[string]string{mainUser: k.main, partnerUser: k.partner} {
		for client, err := range k.writeWithEach(t, principal, address) {
			if err != nil {
				t.Errorf("%s as %s: %v", client, principal, err)
			}
		}
	}
	// This tool has its login from a JAAS file.
	file := filepath.Join(t.TempDir(), "jaas.conf")
	check(t, os.WriteFile(file, []byte("KafkaClient { "+k.kdc.JAAS(mainUser)+" };"), 0o600))
	t.Setenv("KAFKA_OPTS", os.Getenv("KAFKA_OPTS")+" -Djava.security.auth.login.config="+file)
	out, err := k.barnabas.Tool("console-consumer", "--bootstrap-server", k.main, "--command-config", clientProperties(t, ""), "--topic", "t",
		"--from-beginning", "--max-messages", "10", "--timeout-ms", "60000")
	check(t, failureOf(out, err))
	if want := strings.Repeat("java\nlibrdkafka\nfranz-go\nkeytab\ncache\n", 2); out.Stdout != want {
		t.Errorf("the topic has %q, want %q", out.Stdout, want)
	}
}

func (k *kerberized) testWrongRealm(t *testing.T) {
	t.Run("of the user", func(t *testing.T) {
		if k.node.Is(k.apache) {
			// Apache Kafka closes the connection without an error code, so clients retry until they time out.
			if err := presentToken(t, k.main, k.ticket(t, partnerUser, kit.Realm).newToken(t)); !errors.Is(err, io.EOF) {
				t.Fatalf("got %v, want a closed connection", err)
			}
			awaitLog(t, k.cluster, k.node, "No rules apply to "+partnerUser)
			return
		}
		before := k.endOffset(t)
		for client, err := range k.writeWithEach(t, partnerUser, k.main) {
			if !strings.Contains(fmt.Sprint(err), "Authentication failed") {
				t.Errorf("%s: got %v, want a failed login", client, err)
			}
		}
		if after := k.endOffset(t); after != before {
			t.Errorf("%d records were written", after-before)
		}
		k.wantRefusal(t, presentToken(t, k.main, k.ticket(t, partnerUser, kit.Realm).newToken(t)), "no rule of sasl.kerberos.principal.to.local.rules applies")
	})
	t.Run("of the service", func(t *testing.T) {
		k.wantRefusal(t, presentToken(t, k.partner, k.ticket(t, partnerUser, kit.OtherRealm).newToken(t)), "but this listener is "+nodePrincipal)
	})
	t.Run("in the authenticator", func(t *testing.T) {
		ticket := k.ticket(t, partnerUser, kit.Realm)
		check(t, presentToken(t, k.partner, ticket.newToken(t)))
		ticket.realm = kit.Realm
		k.wantRefusal(t, presentToken(t, k.partner, ticket.newToken(t)), "claims another name or realm")
	})
}

func (k *kerberized) testReplay(t *testing.T) {
	ticket := k.ticket(t, mainUser, kit.Realm)
	token := ticket.newToken(t)
	check(t, presentToken(t, k.main, token))
	for _, address := range []string{k.main, k.partner} {
		k.wantRefusal(t, presentToken(t, address, token), "the token is a replay")
	}
	check(t, presentToken(t, k.main, ticket.newToken(t)))
}

// testRenewal has producers that outlast their sessions. That of Barnabas also outlasts the ticket
// in its cache, which it must renew.
func (k *kerberized) testRenewal(t *testing.T) {
	const records = 150 // at 5 a second, which takes longer than briefLife
	before := k.endOffset(t)
	arguments := func(module string) []string {
		return []string{"--bootstrap-server", k.brief, "--topic", "t", "--num-records", strconv.Itoa(records), "--throughput", "5", "--record-size", "1",
			"--command-config", clientProperties(t, module)}
	}
	cache, err := k.kdc.Kinit(briefUser, "-r", "1h")
	check(t, err)
	java := make(chan error, 1)
	withKeytab := arguments(k.kdc.JAAS(mainUser))
	go func() { java <- failureOf(k.apache.Tool("producer-perf-test", withKeytab...)) }()
	err = failureOf(k.barnabas.Tool(append([]string{"producer-perf-test"}, arguments(cacheModule(cache))...)...))
	check(t, errors.Join(err, <-java))
	if written := k.endOffset(t) - before; written != 2*records {
		t.Errorf("%d records were written, want %d", written, 2*records)
	}
	if k.node.Is(k.barnabas) {
		renewed := regexp.MustCompile(`successful_reauthentication_total\{.*BRIEF.*\} [1-9]`)
		testwait.Until(t, "the count of renewed sessions", func() bool { return renewed.MatchString(k.metrics(t)) })
	}
}

// testRotation gives the running node a new key of each type, which is also that of the session keys.
func (k *kerberized) testRotation(t *testing.T) {
	old := k.ticket(t, mainUser, kit.Realm)
	for _, kind := range []string{"aes128-cts-hmac-sha1-96", "aes256-cts-hmac-sha1-96", "aes128-cts-hmac-sha256-128", "aes256-cts-hmac-sha384-192"} {
		for _, principal := range []string{nodePrincipal, mainUser} {
			check(t, k.kdc.Admin(kit.Realm, "ktadd", "-e", kind+":normal", "-k", k.kdc.Keytab(principal), principal))
		}
		check(t, k.kdc.Admin(kit.Realm, "setstr", nodePrincipal, "session_enctypes", kind))
		cache, err := k.kdc.Kinit(mainUser)
		check(t, err)
		err = errors.Join(failureOf(kcatWithCache(t, k.kdc, cache, k.main, "t")), presentToken(t, k.main, old.newToken(t)),
			failureOf(k.barnabas.Tool("topics", "--bootstrap-server", k.main, "--command-config", clientProperties(t, k.kdc.JAAS(mainUser)), "--list")))
		if err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func cacheModule(cache string) string {
	return fmt.Sprintf("%s required useTicketCache=true ticketCache=%q;", kit.KerberosModule, cache)
}

func (k *kerberized) endOffset(t *testing.T) int {
	out, err := k.barnabas.Tool("get-offsets", "--bootstrap-server", k.node.Address(), "--topic", "t")
	check(t, failureOf(out, err))
	offset, err := strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(out.Stdout), "t:0:"))
	check(t, err)
	return offset
}

func (k *kerberized) metrics(t *testing.T) string {
	ctx := testwait.Context(t)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+k.node.Admin+"/metrics", nil)
	check(t, err)
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	text, err := io.ReadAll(response.Body)
	check(t, errors.Join(err, response.Body.Close()))
	return string(text)
}

package mixed

import (
	"encoding/base64"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestSecureTakeover starts with Apache Kafka as the controller and Barnabas as a second broker.
// Then each takes over the other's directory, with the ACLs, users, token and quota in it.
func TestSecureTakeover(t *testing.T) {
	apache, barnabas := bothServers(t)
	s := startSecured(t, apache, kit.ClusterOptions{Combined: 1, Brokers: 1, Servers: map[int32]kit.Server{2: barnabas}})
	s.checkAll()
	check(t, errors.Join(s.c.Stop(), s.c.Node(1).Switch(barnabas), s.c.Node(2).Switch(apache)))
	check(t, s.c.Start())
	s.checkAll()
}

// TestSecureQuorum has one voter of each kind, so each election and commit needs both.
func TestSecureQuorum(t *testing.T) {
	apache, barnabas := bothServers(t)
	startSecured(t, apache, kit.ClusterOptions{Combined: 2, Servers: map[int32]kit.Server{2: barnabas}}).checkAll()
}

func bothServers(t *testing.T) (apache, barnabas kit.Server) {
	a, err := kit.InstallApache()
	check(t, err)
	a.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
	barnabas, err = kit.BuildBarnabas(t.TempDir())
	check(t, err)
	return a, barnabas
}

// secured is two brokers with SCRAM over TLS between them, client certificates to the
// controllers, and the authorizer. The kit observes them on a plaintext listener.
type secured struct {
	t         *testing.T
	c         *kit.Cluster
	stores    kit.Stores
	addresses []string // of the SASL_SSL listeners, by node
	admin     *kadm.Client
	token     scram.Auth // of alice
	topics    int
}

func user(name string) scram.Auth { return scram.Auth{User: name, Pass: name + "-password"} }

func startSecured(t *testing.T, server kit.Server, o kit.ClusterOptions) *secured {
	stores, err := kit.MakeStores(t.TempDir())
	check(t, err)
	o.FormatArgs = []string{"--add-scram", "SCRAM-SHA-512=[name=node,password=node-password]"}
	c, err := kit.NewCluster(server, t.TempDir(), o)
	check(t, err)
	s := &secured{t: t, c: c, stores: stores}
	for _, n := range c.Nodes {
		address, err := n.AddListener("SECURE")
		check(t, errors.Join(err, n.AddProperties(append(stores.NodeProperties(),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,SECURE:SASL_SSL", "inter.broker.listener.name=SECURE",
			"sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
			"listener.name.secure.scram-sha-512.sasl.jaas.config="+kit.SCRAMModule+` required username="node" password="node-password";`,
			kit.Authorizer, "super.users=User:node", "delegation.token.secret.key=token-key", "min.insync.replicas=2",
		)...)))
		s.addresses = append(s.addresses, address)
	}
	c.EndWith(t)
	check(t, c.Start())
	s.admin = kadm.NewClient(s.client(0, user("node")))
	s.populate()
	return s
}

// client bootstraps from the broker with an index.
func (s *secured) client(broker int, auth scram.Auth, more ...kgo.Opt) *kgo.Client {
	config, err := s.stores.TLS("")
	check(s.t, err)
	cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(s.addresses[broker]), kgo.DialTLSConfig(config), kgo.SASL(auth.AsSha512Mechanism()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))...)
	check(s.t, err)
	s.t.Cleanup(cl.Close)
	return cl
}

// populate creates the users, ACLs, a quota for slow, and a token for alice.
func (s *secured) populate() {
	t := s.t
	ctx := s.t.Context()
	for _, name := range []string{"alice", "bob", "slow"} {
		altered, err := s.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: user(name).Pass}})
		check(t, errors.Join(err, altered.Error()))
	}
	quotas, err := s.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("slow")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 10_000}},
	}})
	check(t, err)
	check(t, quotas[0].Err)
	prefixed := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Topics("app-").ResourcePatternType(kadm.ACLPatternPrefixed)
	}
	for _, acls := range []*kadm.ACLBuilder{
		prefixed().Allow("User:*").AllowHosts("*").Operations(kadm.OpRead, kadm.OpWrite),
		prefixed().Allow("User:alice").AllowHosts("127.0.0.1").Operations(kadm.OpCreate),
		prefixed().Deny("User:bob").DenyHosts("*").Operations(kadm.OpWrite),
		prefixed().Allow("User:ANONYMOUS").AllowHosts("*").Operations(kadm.OpDescribeConfigs), // the kit
	} {
		created, err := s.admin.CreateACLs(ctx, acls)
		check(t, err)
		for _, c := range created {
			check(t, c.Err)
		}
	}
	token, err := s.admin.CreateDelegationToken(ctx, kadm.CreateDelegationToken{Owner: &kadm.Principal{Type: "User", Name: "alice"}})
	check(t, err)
	s.token = scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
}

// checkAll checks each broker as a leader, and that the other one copies its records.
func (s *secured) checkAll() {
	for broker := range s.addresses {
		// The token was created last, so a broker that accepts it has everything else.
		withToken := s.client(broker, s.token)
		check(s.t, s.c.Await("the token", func() error { return withToken.Ping(s.t.Context()) }))
	}
	for broker := range s.addresses {
		s.checkBroker(broker)
	}
	compared, err := s.c.WaitEqualReplicas()
	check(s.t, err)
	s.t.Logf("equal replicas: %+v", compared)
}

func (s *secured) checkBroker(broker int) {
	ctx := testwait.Context(s.t)
	want := func(what string, got, want error) {
		s.t.Helper()
		if !errors.Is(got, want) {
			s.t.Fatalf("%s on node %d: got %v, want %v", what, broker+1, got, want)
		}
	}
	// The broker forwards the request, and the controller authorizes the client's principal.
	create := func(auth scram.Auth) (string, error) {
		s.topics++
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: fmt.Sprint("app-", s.topics), NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{int32(1 + broker), int32(2 - broker)}}}}}
		resp, err := req.RequestWith(ctx, s.client(broker, auth).SeedBrokers()[0])
		if err != nil {
			return "", err
		}
		return req.Topics[0].Topic, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	_, err := create(user("bob"))
	want("bob creates a topic", err, kerr.TopicAuthorizationFailed)
	_, err = create(scram.Auth{User: "alice", Pass: "wrong"})
	want("a wrong password", err, kerr.SaslAuthenticationFailed)
	topic, err := create(s.token)
	want("alice's token creates a topic", err, nil)
	_, err = kadm.NewClient(s.client(broker, s.token)).CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	want("a token creates a token", err, kerr.DelegationTokenRequestNotAllowed)

	// With acks=all and min.insync.replicas=2, an acknowledged record is on both nodes.
	produce := func(auth scram.Auth, hook *throttleHook) error {
		return s.client(broker, auth, kgo.WithHooks(hook), kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(-1)).ProduceSync(ctx, &kgo.Record{Topic: topic, Value: make([]byte, 500_000)}).FirstErr()
	}
	var others, slow throttleHook
	want("alice produces", produce(user("alice"), &others), nil)
	want("alice's token produces", produce(s.token, &others), nil)
	want("bob produces", produce(user("bob"), &others), kerr.TopicAuthorizationFailed)
	want("slow produces", produce(user("slow"), &slow), nil)
	if others.Load() || !slow.Load() {
		s.t.Errorf("throttled on node %d: the user with a quota %t, others %t", broker+1, slow.Load(), others.Load())
	}
	reader := s.client(broker, user("bob"), kgo.ConsumeTopics(topic))
	for read := 0; read < 3; {
		fetches := reader.PollFetches(ctx)
		want("bob consumes", fetches.Err(), nil)
		read += fetches.NumRecords()
	}
	reader.Close()
}

// throttleHook is true once a response has had a throttle time.
type throttleHook struct{ atomic.Bool }

func (h *throttleHook) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { h.Store(true) }

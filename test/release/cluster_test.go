package release

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// recordingHost has the listeners of a cluster while it is recorded. The brokers' registrations
// keep those addresses, so they must not be ones that a later test could listen on.
const recordingHost = "127.0.77.1"

// secureCluster is three nodes whose brokers reach each other with SCRAM. The PLAINTEXT listeners
// serve the test itself, as a super user.
type secureCluster struct {
	*kit.Cluster
	sasl []string // the address of each node's SASL listener
}

// login is a user's SCRAM credential.
type login struct {
	user, password string
	mechanism      kadm.ScramMechanism
}

var (
	alice = login{user: "alice", password: "alice-secret", mechanism: kadm.ScramSha256}
	bob   = login{user: "bob", password: "bob-secret", mechanism: kadm.ScramSha512}
	// The release has replaced the first of these, and deleted the second.
	formerBob = login{user: "bob", password: "bob-former", mechanism: kadm.ScramSha512}
	carol     = login{user: "carol", password: "carol-secret", mechanism: kadm.ScramSha256}
)

// TestReleasedClusterOpens starts three nodes on the directories of the release, with their
// checksums. It compares what clients can read, checks logins and ACLs, and writes on.
func TestReleasedClusterOpens(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, platformReleases, func(t *testing.T, r release) {
		archive := r.file("cluster.tar.gz")
		if recording() {
			recordCluster(t, b, archive)
		}
		c := newSecureCluster(t, b, "127.0.0.1")
		unpackCluster(t, archive, c.Cluster)
		check(t, c.Start())
		check(t, c.WaitFullISR())
		expectDescription(t, r.file("cluster.txt"), func() ([]string, error) { return c.describe(t) })
		c.expectLogins(t)
		c.expectACLs(t)
		c.writeOrders(t, 2)
		awaitValues(t, c.client(t, bob), "orders", func(values []string) bool { return len(values) == 3*ordersPerRound })
		_, err := c.WaitEqualReplicas()
		check(t, err)
		expectNoDamage(t, c.Nodes...)
	})
}

func newSecureCluster(t *testing.T, b *kit.Barnabas, host string) *secureCluster {
	const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"
	cluster, err := kit.NewCluster(b, t.TempDir(), kit.ClusterOptions{
		Combined: 3, StaticVoters: true, FormatArgs: []string{"--add-scram", "SCRAM-SHA-512=[name=broker,password=broker-secret]"},
		Properties: slices.Concat(timeless, []string{
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:broker",
			"metadata.log.max.record.bytes.between.snapshots=3000", "min.insync.replicas=2",
		}),
	})
	check(t, err)
	ports, err := kit.FreePorts(len(cluster.Nodes))
	check(t, err)
	c := &secureCluster{Cluster: cluster}
	var voters []string
	for i, n := range c.Nodes {
		n.Host = host
		voters = append(voters, fmt.Sprint(n.ID, "@", n.ControllerAddress()))
		c.sasl = append(c.sasl, fmt.Sprint(host, ":", ports[i]))
	}
	for i, n := range c.Nodes {
		listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s,SASL_PLAINTEXT://%s", n.Address(), n.ControllerAddress(), c.sasl[i])
		check(t, n.AddProperties("listeners="+listeners, "advertised.listeners="+listeners, "controller.quorum.voters="+strings.Join(voters, ","),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
			"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
			"inter.broker.listener.name=SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
			"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config="+scramModule+";",
			"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config="+scramModule+` username="broker" password="broker-secret";`))
	}
	c.EndWith(t)
	return c
}

func (l login) option() kgo.Opt {
	auth := scram.Auth{User: l.user, Pass: l.password}
	if l.mechanism == kadm.ScramSha256 {
		return kgo.SASL(auth.AsSha256Mechanism())
	}
	return kgo.SASL(auth.AsSha512Mechanism())
}

func (c *secureCluster) client(t *testing.T, l login, options ...kgo.Opt) *kgo.Client {
	return newClient(t, c.sasl[0], append(options, l.option())...)
}

// recordCluster writes users, ACLs, a quota, offsets, and records in several leader epochs.
func recordCluster(t *testing.T, b *kit.Barnabas, archive string) {
	c := newSecureCluster(t, b, recordingHost)
	check(t, c.Start())
	check(t, c.CreateTopic("orders", 3, 3, "segment.ms=2500"))
	check(t, c.CreateTopic("orders-private", 1, 2, "min.insync.replicas=1"))
	admin := kadm.NewClient(newClient(t, c.Nodes[0].Address()))
	for _, l := range []login{alice, formerBob, carol, bob} {
		altered, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: l.user, Mechanism: l.mechanism, Iterations: 4096, Password: l.password}})
		check(t, errors.Join(err, altered.Error()))
	}
	altered, err := admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: carol.user, Mechanism: carol.mechanism}}, nil)
	check(t, errors.Join(err, altered.Error()))
	createACLs(t, admin)
	createQuota(t, admin)
	for round, n := range c.Nodes[1:] {
		check(t, n.Stop())
		check(t, c.Start())
		check(t, c.WaitFullISR())
		c.writeOrders(t, round)
	}
	commitOffset(t, c.client(t, bob), "readers", "orders", 2)
	_, err = c.WaitEqualReplicas()
	check(t, err)
	check(t, c.Stop())
	packCluster(t, archive, c.Cluster)
}

func createQuota(t *testing.T, admin *kadm.Client) {
	quotas, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &alice.user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e8}},
	}})
	check(t, err)
	check(t, quotas[0].Err)
}

// createACLs lets alice write and bob read the topics that begin with "orders", except that bob
// is denied orders-private. His right to write is removed again.
func createACLs(t *testing.T, admin *kadm.Client) {
	removed := kadm.NewACLs().Allow("User:bob").AllowHosts("*").Topics("orders").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:alice").Topics("orders").TransactionalIDs("orders").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternPrefixed),
		kadm.NewACLs().Allow("User:bob").Topics("orders").Groups("readers").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternPrefixed),
		kadm.NewACLs().Deny("User:bob").Topics("orders-private").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral),
		removed,
	} {
		created, err := admin.CreateACLs(t.Context(), acls)
		check(t, err)
		for _, acl := range created {
			check(t, acl.Err)
		}
	}
	deleted, err := admin.DeleteACLs(t.Context(), removed)
	check(t, err)
	check(t, deleted[0].Err)
}

const ordersPerRound = 6

// writeOrders commits a transaction of alice on all partitions of orders.
func (c *secureCluster) writeOrders(t *testing.T, round int) {
	cl := c.client(t, alice, kgo.TransactionalID("orders-writer"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	testwait.NoError(t, "a transaction to begin", cl.BeginTransaction)
	for i := range int32(ordersPerRound) {
		r := &kgo.Record{Topic: "orders", Partition: i % 3, Value: fmt.Appendf(nil, "order %d.%d", round, i), Timestamp: future}
		check(t, cl.ProduceSync(t.Context(), r).FirstErr())
	}
	check(t, cl.EndTransaction(t.Context(), kgo.TryCommit))
}

// describe lists what a restart of the cluster preserves. Leaders and epochs change.
func (c *secureCluster) describe(t *testing.T) ([]string, error) {
	return describe(t, c.Addresses(), (*reader).features, (*reader).replicatedTopics, (*reader).groups, (*reader).transactions, (*reader).security)
}

func (r *reader) replicatedTopics() error {
	topics, err := r.admin.ListTopicsWithInternal(r.ctx)
	if err != nil {
		return err
	}
	for _, topic := range topics.Sorted() {
		r.add("topic %s id %s", topic.Topic, topic.ID)
		if err := errors.Join(topic.Err, r.configs(kmsg.ConfigResourceTypeTopic, topic.Topic)); err != nil {
			return err
		}
		for _, p := range topic.Partitions.Sorted() {
			r.add("%s-%d replicas %v", p.Topic, p.Partition, p.Replicas)
			if topic.IsInternal {
				continue // read through the coordinators
			}
			if err := errors.Join(p.Err, r.partition(topic, p.Partition)); err != nil {
				return fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, err)
			}
		}
	}
	return nil
}

// security describes users, ACLs and quotas.
func (r *reader) security() error {
	first := len(r.lines)
	users, err := r.admin.DescribeUserSCRAMs(r.ctx)
	if err := errors.Join(err, users.Error()); err != nil {
		return err
	}
	for _, u := range users {
		r.add("user %s %v", u.User, u.CredInfos)
	}
	filter := kadm.NewACLs().AnyResource().Allow().AllowHosts().Deny().DenyHosts().Operations(kadm.OpAny).ResourcePatternType(kadm.ACLPatternAny)
	results, err := r.admin.DescribeACLs(r.ctx, filter)
	for _, result := range results {
		err = errors.Join(err, result.Err)
		for _, acl := range result.Described {
			r.add("acl %+v", acl)
		}
	}
	if err != nil {
		return err
	}
	err = r.quotas()
	slices.Sort(r.lines[first:])
	return err
}

func (r *reader) quotas() error {
	quotas, err := r.admin.DescribeClientQuotas(r.ctx, false, nil)
	for _, quota := range quotas {
		r.add("quota %v %v", quota.Entity, quota.Values)
	}
	return err
}

// expectLogins tries each credential on each node.
func (c *secureCluster) expectLogins(t *testing.T) {
	otherMechanism := alice
	otherMechanism.mechanism = kadm.ScramSha512
	refused := kerr.SaslAuthenticationFailed
	for _, address := range c.sasl {
		for l, want := range map[login]error{alice: nil, bob: nil, formerBob: refused, carol: refused, otherMechanism: refused} {
			_, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), newClient(t, address, l.option()).SeedBrokers()[0])
			if !errors.Is(err, want) {
				t.Errorf("login of %+v at %s: %v; want %v", l, address, err, want)
			}
		}
	}
}

// expectACLs makes requests that the ACLs deny, and one beside them that they allow.
func (c *secureCluster) expectACLs(t *testing.T) {
	expect := func(action string, err, want error) {
		if !errors.Is(err, want) {
			t.Errorf("%s: %v; want %v", action, err, want)
		}
	}
	produce := func(l login, topic string) error {
		return c.client(t, l, kgo.DisableIdempotentWrite()).ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr()
	}
	expect("alice writes orders-private", produce(alice, "orders-private"), nil)
	expect("bob writes orders", produce(bob, "orders"), kerr.TopicAuthorizationFailed)
	_, err := committedRecords(t.Context(), c.client(t, bob), "orders-private")
	expect("bob reads orders-private", err, kerr.TopicAuthorizationFailed)
	_, err = kadm.NewClient(c.client(t, alice)).FetchOffsets(t.Context(), "readers")
	expect("alice reads the offsets of readers", err, kerr.GroupAuthorizationFailed)
	commitOffset(t, c.client(t, bob), "readers", "orders", 3)
}

package authmatrix

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/node"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/protocol/wire"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	apache     = flag.String("apache", "", "test the Apache Kafka node with these listeners, BROKER,CONTROLLER, instead of Barnabas")
	rewrite    = flag.Bool("rewrite", false, "with -apache: rewrite the recordings")
	properties = flag.String("properties", "", "write the settings that the node needs to this file")
)

// The resources that the requests name. The users' ACLs are on the prefix of each kind, so a
// check of the wrong name fails.
const (
	dataTopic     = "t-data"
	openTopic     = "open" // everyone may describe it
	simpleGroup   = "g-simple"
	consumerGroup = "g-consumer"
	openTxn       = "x-open"
	tokenOwner    = "owner"
	secretValue   = "secret-value"
)

type listener int

const (
	broker listener = iota
	controller
)

func (l listener) String() string { return [...]string{"broker", "controller"}[l] }

// permission is an operation on the resources of one type.
type permission struct {
	resource kmsg.ACLResourceType
	op       kmsg.ACLOperation
}

func (p permission) String() string {
	return strings.ToLower(p.resource.String() + "-" + p.op.String())
}

func permissions() (all []permission) {
	for _, r := range []struct {
		resource   kmsg.ACLResourceType
		operations string
	}{
		{kmsg.ACLResourceTypeTopic, "read write create delete alter describe describe_configs alter_configs"},
		{kmsg.ACLResourceTypeGroup, "read delete describe describe_configs alter_configs"},
		{kmsg.ACLResourceTypeCluster, "create alter describe cluster_action describe_configs alter_configs idempotent_write"},
		{kmsg.ACLResourceTypeTransactionalId, "write describe"},
		{kmsg.ACLResourceTypeDelegationToken, "describe"},
		{kmsg.ACLResourceTypeUser, "create_tokens describe_tokens"},
	} {
		for name := range strings.FieldsSeq(r.operations) {
			all = append(all, permission{resource: r.resource, op: must(kmsg.ParseACLOperation(name))})
		}
	}
	return all
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (p permission) acl(user string, kind kmsg.ACLPermissionType) kmsg.CreateACLsRequestCreation {
	name := map[kmsg.ACLResourceType]string{
		kmsg.ACLResourceTypeTopic: "t-", kmsg.ACLResourceTypeGroup: "g-", kmsg.ACLResourceTypeTransactionalId: "x-",
		kmsg.ACLResourceTypeCluster: security.ClusterName, kmsg.ACLResourceTypeDelegationToken: "*", kmsg.ACLResourceTypeUser: "User:" + tokenOwner,
	}[p.resource]
	pattern := kmsg.ACLResourcePatternTypeLiteral
	if strings.HasSuffix(name, "-") {
		pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.CreateACLsRequestCreation{ResourceType: p.resource, ResourceName: name, ResourcePatternType: pattern,
		Principal: "User:" + user, Host: "*", Operation: p.op, PermissionType: kind}
}

// users returns the users of the matrix and their ACLs.
func users() (names []string, acls []kmsg.CreateACLsRequestCreation) {
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	names = []string{"none", "all"}
	for _, p := range permissions() {
		only := "only-" + p.String()
		allBut := "all-but-" + p.String()
		names = append(names, only, allBut)
		acls = append(acls, p.acl("all", allow), p.acl(only, allow), p.acl(allBut, deny))
		for _, other := range permissions() {
			acls = append(acls, other.acl(allBut, allow))
		}
	}
	return names, append(acls, parseACL("topic literal "+openTopic+" User:* * describe allow"))
}

// settings returns the node's properties. Each user's password is the user's name.
func settings() []string {
	names, _ := users()
	jaas := `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin"`
	for _, name := range append(names, "admin", "probe") {
		jaas += fmt.Sprintf(" user_%s=%q", name, name)
	}
	return append(strings.Fields(string(must(os.ReadFile("testdata/server.properties")))),
		"listener.name.plaintext.plain.sasl.jaas.config="+jaas+";", "listener.name.controller.plain.sasl.jaas.config="+jaas+";")
}

func TestMain(m *testing.M) {
	flag.Parse()
	if *properties != "" {
		must(0, os.WriteFile(*properties, []byte(strings.Join(settings(), "\n")), 0o600))
		return
	}
	os.Exit(m.Run())
}

// cluster is a node with the connections to it.
type cluster struct {
	t         *testing.T
	addresses [2]string
	conns     map[string]net.Conn
	names     int // how many fresh names were made

	topicID    kafka.UUID
	producerID int64 // of openTxn
	epoch      int16
	tokenHMAC  []byte
	doomed     *kmsg.CreateTopicsResponseTopic // a topic that exists to be deleted
}

// start starts a node, unless the test is for Apache Kafka.
func start(t *testing.T, adjust func(*node.Options), overrides ...string) *cluster {
	c := &cluster{t: t, conns: map[string]net.Conn{}}
	if *apache != "" {
		c.addresses = [2]string(strings.Split(*apache, ","))
		return c
	}
	dir := t.TempDir()
	// Apache Kafka has made the recordings with automatic topic creation, and some rows are about it.
	conf, _, err := config.Load(config.Options{Environ: []string{"HOME=" + dir}, Overrides: slices.Concat(testrun.NodeSettings(), settings(), overrides,
		[]string{"auto.create.topics.enable=true", "log.dirs=" + dir, "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "barnabas.admin.listener=none"})})
	c.check(err)
	disk := vfs.NewVolatile(time.Now)
	o := node.Options{Config: conf, AutoFormat: true, Log: slog.New(slog.DiscardHandler), NewFS: func() vfs.FS { return disk }}
	if adjust != nil {
		adjust(&o)
	}
	n, err := node.Start(o)
	c.check(err)
	t.Cleanup(func() { c.check(n.Stop(context.Background())) })
	select {
	case <-n.Serving():
	case <-n.Failed():
		t.Fatal(n.Failure())
	}
	c.addresses = [2]string{n.Address("PLAINTEXT").String(), n.Address("CONTROLLER").String()}
	return c
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// fresh returns a name that was not used before.
func (c *cluster) fresh(prefix string) string {
	c.names++
	return fmt.Sprint(prefix, "fresh-", c.names)
}

func exchange(conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if err := conn.SetDeadline(time.Now().Add(testwait.Limit)); err != nil {
		return nil, err
	}
	clientID := "matrix"
	if _, ok := req.(importRequest); ok {
		clientID = kafka.ImportClientID
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	var length uint32
	if err := binary.Read(conn, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	frame := make([]byte, length)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	return resp, resp.ReadFrom(frame[len(wire.AppendResponseHeader(nil, req.Key(), req.GetVersion(), 1)):])
}

// send sends a request as a user. It returns nil if the node closes the connection.
func (c *cluster) send(l listener, user string, req kmsg.Request) kmsg.Response {
	key := l.String() + " " + user
	if c.conns[key] == nil {
		conn, err := net.DialTimeout("tcp", c.addresses[l], testwait.Limit)
		c.check(err)
		c.t.Cleanup(func() { _ = conn.Close() })
		c.conns[key] = conn
		_, err = exchange(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		c.check(err)
		_, err = exchange(conn, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00" + user)})
		c.check(err)
	}
	resp, err := exchange(c.conns[key], req)
	if err == io.EOF {
		delete(c.conns, key)
		return nil
	}
	if err != nil {
		c.t.Fatalf("%s v%d as %s on the %s: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), user, l, err)
	}
	return resp
}

// admin repeats a request of the super user, in its latest version, until it has no error.
func admin[R kmsg.Response](c *cluster, req kmsg.Request) (resp R) {
	c.t.Helper()
	if api, _ := wire.Lookup(req.Key()); req.GetVersion() == 0 {
		req.SetVersion(api.Max)
	}
	testwait.Until(c.t, kmsg.NameForKey(req.Key()), func() bool {
		resp = c.send(broker, "admin", req).(R)
		return len(errorNames(resp)) == 0
	})
	return resp
}

// awaitACLs waits until both listeners list so many ACLs for the filter.
func (c *cluster) awaitACLs(filter *kmsg.DescribeACLsRequest, want int) {
	for _, l := range []listener{broker, controller} {
		testwait.Until(c.t, "the ACLs", func() bool { return len(listACLs(c.send(l, "admin", filter))) == want })
	}
}

func batch(o record.BatchOptions) []byte {
	b := record.NewBuilder(o)
	b.Append(record.Record{Timestamp: kafka.TimestampMs(time.Now().UnixMilli()), Value: []byte(secretValue)})
	return must(b.Build())
}

// populate creates the users' ACLs and the resources.
func (c *cluster) populate() *cluster {
	_, acls := users()
	admin[*kmsg.CreateACLsResponse](c, &kmsg.CreateACLsRequest{Creations: acls})
	c.awaitACLs(parseFilter("any any - - - any any"), len(acls))
	admin[*kmsg.CreateTopicsResponse](c, createTopic(openTopic))
	c.topicID = admin[*kmsg.CreateTopicsResponse](c, createTopic(dataTopic)).Topics[0].TopicID
	admin[*kmsg.ProduceResponse](c, c.produce(nil, record.BatchOptions{}))
	admin[*kmsg.FindCoordinatorResponse](c, findCoordinator(0, simpleGroup))
	admin[*kmsg.FindCoordinatorResponse](c, findCoordinator(1, openTxn))
	admin[*kmsg.OffsetCommitResponse](c, c.offsetCommit(simpleGroup))
	c.joinConsumerGroup("admin", &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: consumerGroup, SubscribedTopicNames: []string{dataTopic}})
	c.populateShareGroups()
	p := admin[*kmsg.InitProducerIDResponse](c, initProducerID(new(openTxn)))
	c.producerID = p.ProducerID
	c.epoch = p.ProducerEpoch
	add := c.addPartitions()
	add.Version = 3
	admin[*kmsg.AddPartitionsToTxnResponse](c, add)
	c.tokenHMAC = admin[*kmsg.CreateDelegationTokenResponse](c, createToken(tokenOwner)).HMAC
	testwait.Until(c.t, "the token", func() bool {
		return bytes.Contains(c.send(broker, "admin", &kmsg.DescribeDelegationTokenRequest{Version: 3}).AppendTo(nil), c.tokenHMAC)
	})
	return c
}

// joinConsumerGroup sends heartbeats until one fails or has an assignment with partitions.
func (c *cluster) joinConsumerGroup(user string, req *kmsg.ConsumerGroupHeartbeatRequest) (resp *kmsg.ConsumerGroupHeartbeatResponse) {
	req.MemberID = "member"
	req.RebalanceTimeoutMillis = 900_000
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	testwait.Until(c.t, "an assignment", func() bool {
		resp = c.send(broker, user, req).(*kmsg.ConsumerGroupHeartbeatResponse)
		req.MemberEpoch = resp.MemberEpoch
		return resp.ErrorCode != 0 || (resp.Assignment != nil && len(resp.Assignment.Topics) > 0)
	})
	return resp
}

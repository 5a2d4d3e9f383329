package doctor

import (
	"crypto/x509/pkix"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// examinedCluster is a cluster that a test runs the doctor against.
type examinedCluster struct {
	t       *testing.T
	admin   *client.Admin
	conn    *adminconn.Conn
	options Options
}

func connect(t *testing.T, properties client.Properties, addresses ...string) *examinedCluster {
	p := &examinedCluster{t: t, options: Options{SecurityProtocol: properties["security.protocol"], Observe: 100 * time.Millisecond}}
	all := client.Properties{"bootstrap.servers": strings.Join(addresses, ",")}
	maps.Copy(all, properties)
	var err error
	p.admin, err = client.NewAdmin(all, client.EngineOption(kgo.WithLogger(nil)),
		client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { p.conn = c } }))
	must(t, err)
	t.Cleanup(p.conn.Close)
	return p
}

func lines(r *Report) (text string) {
	for _, f := range r.Findings {
		text += fmt.Sprintf("%s %s: %s %v %s\n", f.Severity, f.Check, f.Problem, f.Examples, f.Action)
	}
	return text
}

// expect waits for a report that has the status and contains the texts.
func (p *examinedCluster) expect(status Severity, texts ...string) *Report {
	p.t.Helper()
	var r *Report
	testwait.NoError(p.t, "a report", func() error {
		r = Run(p.t.Context(), p.conn, p.options)
		if r.Status != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(lines(r), text) }) {
			return fmt.Errorf("status %s, want %s and %q:\n%s", r.Status, status, texts, lines(r))
		}
		return nil
	})
	return r
}

// relay forwards connections to an address that can change. Without one it closes them.
type relay struct {
	net.Listener
	target atomic.Value
}

func startRelay(t *testing.T) *relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	r := &relay{Listener: l}
	r.target.Store("")
	t.Cleanup(func() { _ = l.Close() })
	pipe := func(to, from net.Conn) { _, _ = io.Copy(to, from); _ = to.Close() }
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			if out, err := net.Dial("tcp", r.target.Load().(string)); err != nil {
				_ = in.Close()
			} else {
				go pipe(in, out)
				go pipe(out, in)
			}
		}
	}()
	return r
}

func TestWrongAdvertisedAddresses(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	c := testnode.StartCluster(t, 3, kafkatest.NodeConfig(3, "advertised.listeners", "PLAINTEXT://"+r.Addr().String()))
	other := testnode.Start(t)
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	p := connect(t, nil, c.Node(1).Addr())
	subject := "critical listeners: Broker 3 advertises " + r.Addr().String() + ", which "
	r.target.Store(c.Node(3).Addr())
	if report := p.expect(OK); report.Addresses != 6 || report.Brokers != 3 {
		t.Errorf("got %+v", report)
	}
	p.options.Timeout = 2 * time.Second // the web server never responds
	for target, want := range map[string]string{
		c.Node(2).Addr(): "leads to node 2.", other.Addr(): "leads to another cluster", web.Listener.Addr().String(): "accepts connections but does not respond as Kafka",
	} {
		r.target.Store(target)
		p.expect(Critical, subject+want)
	}
	must(t, r.Close())
	p.expect(Critical, subject+"refuses connections", "The controller counts the broker as live", "does not work: 1. [broker 3]")
	connect(t, nil, c.Node(1).Addr(), other.Addr()).expect(Critical, "lead to different clusters")
}

func TestSecurityMismatches(t *testing.T) {
	t.Parallel()
	authority, err := ca.New("test", time.Now().Add(1000*time.Hour))
	must(t, err)
	stranger, err := ca.New("stranger", time.Now().Add(time.Hour))
	must(t, err)
	pair, err := authority.Issue(pkix.Name{CommonName: "node"}, []string{"127.0.0.1"}, time.Now().Add(48*time.Hour))
	must(t, err)
	const module = `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" `
	n := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("inter.broker.listener.name", "PLAINTEXT"), kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"), kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", module+`password="p" user_u="p";`),
		kafkatest.Config("ssl.keystore.type", "PEM"), kafkatest.Config("ssl.keystore.key", string(pair.KeyPEM)), kafkatest.Config("ssl.keystore.certificate.chain", string(pair.CertPEM)),
		kafkatest.Config("ssl.truststore.type", "PEM"), kafkatest.Config("ssl.truststore.certificates", string(authority.CertPEM)))
	with := func(key, value string) *examinedCluster {
		properties := client.Properties{"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": module + `password="p";`,
			"ssl.truststore.type": "PEM", "ssl.truststore.certificates": string(authority.CertPEM)}
		properties[key] = value
		return connect(t, properties, n.Addr())
	}
	with("client.id", "right").expect(Warning, "warning damage: Node 1: a certificate expires")
	with("security.protocol", "PLAINTEXT").expect(Critical, "expects SASL_SSL, and this client uses PLAINTEXT", "sasl.mechanism (PLAIN)")
	with("security.protocol", "SSL").expect(Critical, "expects SASL_SSL, and this client uses SSL")
	with("ssl.truststore.certificates", string(stranger.CertPEM)).expect(Critical, "has a certificate that this client rejects")
	with("sasl.jaas.config", module+`password="wrong";`).expect(Critical, "rejects the login")
	connect(t, client.Properties{"security.protocol": "SSL"}, testnode.Start(t).Addr()).expect(Critical, "expects PLAINTEXT, and this client uses SSL")
}

func TestAnOffsetsTopicThatCannotBeCreated(t *testing.T) {
	t.Parallel()
	n := testnode.Start(t, kafkatest.Config(offsetsFactorKey, "3"))
	connect(t, nil, n.Addr()).expect(Critical, "Consumer groups cannot work: __consumer_offsets needs 3 brokers")
}

func TestFailuresOfNodes(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 3, kafkatest.Topic("two", 1), kafkatest.Topic("three", 1, "min.insync.replicas=3"))
	p := connect(t, nil, c.Node(1).Addr())
	for name, broker := range map[string]int32{"lost": 3, "moving": 1} {
		_, err := p.conn.Any(t.Context(), &kmsg.CreateTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: name, NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{broker}}}}}})
		must(t, err)
	}
	p.expect(OK, "note partitions: Topics with one replica, which are lost with one disk: 2.")
	must(t, p.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("two"): {client.Set("leader.replication.throttled.replicas", "00:1")}}))
	must(t, p.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.BrokerConfigs("1"): {client.Set("follower.replication.throttled.rate", "5000000")}}))
	p.expect(Warning, "rebalance or drain has left: 1. [topic two", "catch up: 1. [broker 1: follower.replication.throttled.rate=5000000]")

	must(t, c.Node(3).Stop())
	p.expect(Critical, "Broker 3 is down", "or add a broker and run barnabas cluster drain 3", "cannot be read or written: 1. [lost-0", "which reject writes with acks=all: 1. [three-0 (not in sync: broker 3 is down)]",
		"one more replica fails: 1. [two-0", "warning quorum: Voter 3", "2 of 3 voters are caught up")
	must(t, p.admin.AlterPartitionReassignments(t.Context(), map[client.TopicPartition][]int32{{Topic: "moving"}: {3}}, client.ReassignmentOptions{}))
	if r := p.expect(Critical, "moving-0 moves to broker 3, which is down"); strings.Contains(lines(r), "internal network") {
		t.Errorf("the listeners of a stopped node are reported:\n%s", lines(r))
	}

	must(t, c.Node(2).Crash())
	p.options.Timeout = time.Second
	r := p.expect(Critical, "critical quorum: No active controller responds", "[broker 2 does not respond broker 3 does not respond the controller at")
	if r.Presences[1] != Responds || r.Presences[2] != Silent || r.Presences[3] != Down || r.Conditions != nil {
		t.Errorf("without a quorum, the brokers are %v and the partitions %v", r.Presences, r.Conditions)
	}
	if strings.Contains(lines(r), "connection has died") || strings.Contains(lines(r), "Not checked: ") {
		t.Errorf("the timeout has failed a later check:\n%s", lines(r))
	}
}

func TestAThrottleThatStallsAReassignment(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 2, kafkatest.Config("default.replication.factor", "1"), kafkatest.Config("replica.fetch.max.bytes", "1024"),
		kafkatest.Topic("t", 1, "follower.replication.throttled.replicas=*"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	must(t, err)
	defer producer.Close()
	for range 20 {
		must(t, producer.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, 20_000)}).FirstErr())
	}
	p := connect(t, nil, c.Addrs()...)
	to := int32(3 - c.Leader("t", 0))
	must(t, p.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.BrokerConfigs(fmt.Sprint(to)): {client.Set("follower.replication.throttled.rate", "1")}}))
	must(t, p.admin.AlterPartitionReassignments(t.Context(), map[client.TopicPartition][]int32{{Topic: "t"}: {to}}, client.ReassignmentOptions{}))
	if r := p.expect(Warning, "came no closer to their end"); strings.Contains(lines(r), "throttles:") {
		t.Errorf("a throttle in use is reported:\n%s", lines(r))
	}
}

func TestOnlyATransactionWithoutACoordinatorHangs(t *testing.T) {
	t.Parallel()
	n := testnode.Start(t, kafkatest.Config("transaction.partition.verification.enable", "false"), kafkatest.Topic("t", 1), kafkatest.Topic("healthy", 1))
	p := connect(t, nil, n.Addr())
	old := time.Now().Add(-time.Hour)
	producer, err := kgo.NewClient(kgo.SeedBrokers(n.Addr()), kgo.TransactionalID("current"), kgo.TransactionTimeout(10*time.Minute))
	must(t, err)
	defer producer.Close()
	must(t, producer.BeginTransaction())
	must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "healthy", Timestamp: old}).FirstErr())
	p.expect(OK)

	const transactional = 0x10
	batch := (&kmsg.RecordBatch{Magic: 2, Attributes: transactional, FirstTimestamp: old.UnixMilli(), MaxTimestamp: old.UnixMilli(),
		ProducerID: 77, NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil)}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	conn, err := net.Dial("tcp", n.Addr())
	must(t, err)
	defer func() { _ = conn.Close() }()
	must(t, roundTrip(conn, &kmsg.ProduceRequest{Version: 7, TransactionID: new("lost"), Acks: -1, TimeoutMillis: 60_000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}, &kmsg.ProduceResponse{Version: 7}))
	p.expect(Critical, "compaction: 1. [--topic t --partition 0 --start-offset 0 (producer 77)]")
}

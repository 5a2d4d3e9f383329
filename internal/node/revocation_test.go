package node

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/scram"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	clientscram "github.com/twmb/franz-go/pkg/sasl/scram"
)

// scramCluster is a combined node and a broker, with SCRAM on all listeners. The users node, admin
// and shop have both mechanisms, and the password p.
type scramCluster struct {
	*plan
	nodes     []*fixture
	client    *kgo.Client // of admin
	auditFile string      // of the broker
}

func startSCRAMCluster(t *testing.T) *scramCluster {
	c := &scramCluster{plan: newPlan(t, 1, combined, "broker"), auditFile: filepath.Join(t.TempDir(), "audit.log")}
	for _, h := range []scram.Hash{scram.SHA256, scram.SHA512} {
		salted, err := h.SaltPassword("p", []byte("salt"), scram.MinIterations)
		noError(t, err)
		for _, user := range []string{"node", "admin", "shop"} {
			r := &metarec.UserScramCredentialRecord{Name: user, Mechanism: int8(h), Salt: []byte("salt"), Iterations: scram.MinIterations}
			r.StoredKey, r.ServerKey = h.Keys(salted)
			c.cluster.Credentials = append(c.cluster.Credentials, metarec.Versioned{Message: r})
		}
	}
	settings := []string{
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
		"sasl.jaas.config=" + jaas.ScramModule + " required username=node password=p;", "delegation.token.secret.key=k",
	}
	c.nodes = []*fixture{c.launch(1, settings...), c.launch(2, append(settings, "barnabas.audit.file="+c.auditFile)...)}
	for _, n := range c.nodes {
		n.awaitServing()
	}
	c.client, _ = c.nodes[0].client(kgo.SASL(passwordOf("admin").AsSha256Mechanism()))
	return c
}

func passwordOf(user string) clientscram.Auth { return clientscram.Auth{User: user, Pass: "p"} }

// recreate deletes a user's SCRAM-SHA-256 credential, and at once sets its password again.
func (c *scramCluster) recreate(user string) {
	c.t.Helper()
	admin := kadm.NewClient(c.client)
	deleted, err := admin.AlterUserSCRAMs(c.t.Context(), []kadm.DeleteSCRAM{{User: user, Mechanism: kadm.ScramSha256}}, nil)
	noError(c.t, errors.Join(err, deleted.Error()))
	set, err := admin.AlterUserSCRAMs(c.t.Context(), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: scram.MinIterations, Password: "p"}})
	noError(c.t, errors.Join(err, set.Error()))
}

// loginConn is one connection, which unlike a client does not connect again.
type loginConn struct {
	net.Conn
	t *testing.T
}

func logIn(t *testing.T, address string, mechanism sasl.Mechanism) loginConn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	noError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	noError(t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	c := loginConn{Conn: conn, t: t}
	c.call(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()})
	session, message, err := mechanism.Authenticate(t.Context(), "")
	for done := false; err == nil && !done; {
		reply := c.call(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message}).(*kmsg.SASLAuthenticateResponse)
		done, message, err = session.Challenge(reply.SASLAuthBytes)
	}
	noError(t, err)
	return c
}

func (c loginConn) send(request kmsg.Request) {
	c.t.Helper()
	_, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1))
	noError(c.t, err)
}

func (c loginConn) call(request kmsg.Request) kmsg.Response {
	c.t.Helper()
	c.send(request)
	var size uint32
	noError(c.t, binary.Read(c, binary.BigEndian, &size))
	frame := make([]byte, size)
	_, err := io.ReadFull(c, frame)
	noError(c.t, err)
	header := 4
	if request.IsFlexible() {
		header++
	}
	response := request.ResponseKind()
	noError(c.t, response.ReadFrom(frame[header:]))
	return response
}

func (c loginConn) expectClosed(what string) {
	c.t.Helper()
	if n, err := c.Read(make([]byte, 1)); n > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Fatalf("%s is still open: %v", what, err)
	}
}

func TestAUserThatDeletesItselfLosesItsConnectionsAndTokensOnAllNodes(t *testing.T) {
	t.Parallel()
	c := startSCRAMCluster(t)
	_, err := kadm.NewClient(c.client).CreateTopic(t.Context(), 1, 1, nil, "orders")
	noError(t, err)
	self := logIn(t, c.clients[1], passwordOf("shop").AsSha256Mechanism())
	token := self.call(&kmsg.CreateDelegationTokenRequest{Version: 1}).(*kmsg.CreateDelegationTokenResponse)
	testwait.Until(t, "the broker knows the token", func() bool { return immut.Len(c.nodes[1].Image().Tokens) == 1 })
	delegate := clientscram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	leader := c.nodes[1].Image().Topics.ByName("orders").Partition(0).Leader
	revoked := map[string]loginConn{
		"the deleting connection":      self,
		"a connection to a controller": logIn(t, c.controllers[1], passwordOf("shop").AsSha512Mechanism()),
		"a connection with a token":    logIn(t, c.clients[2], delegate.AsSha256Mechanism()),
		"a waiting fetch":              logIn(t, c.clients[int(leader)], passwordOf("shop").AsSha256Mechanism()),
	}
	other := logIn(t, c.clients[2], passwordOf("admin").AsSha256Mechanism())
	revoked["a waiting fetch"].send(&kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: 600_000, MinBytes: 1, MaxBytes: 1,
		Topics: []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1}}}}})

	for _, h := range []scram.Hash{scram.SHA256, scram.SHA512} {
		deletion := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "shop", Mechanism: int8(h)}}}
		if resp := self.call(deletion).(*kmsg.AlterUserSCRAMCredentialsResponse); resp.Results[0].ErrorCode != 0 {
			t.Fatalf("%+v", resp)
		}
	}
	for what, conn := range revoked {
		conn.expectClosed(what)
	}
	other.call(&kmsg.ApiVersionsRequest{})
	c.nodes[0].log.Await(t, "the login of User:shop has ended: its credential has been deleted")
	testwait.Contains(t, c.readAudit, `"event":"revoked","principal":"User:shop","address":"127.0.0.1","listener":"PLAINTEXT","delegation_token":true`)
}

func (c *scramCluster) readAudit() string {
	text, err := os.ReadFile(c.auditFile)
	noError(c.t, err)
	return string(text)
}

func TestAUserThatIsCreatedAgainLosesOnlyTheConnectionsOfThatMechanism(t *testing.T) {
	t.Parallel()
	c := startSCRAMCluster(t)
	deleted := logIn(t, c.clients[1], passwordOf("shop").AsSha256Mechanism())
	kept := logIn(t, c.clients[1], passwordOf("shop").AsSha512Mechanism())
	c.recreate("shop")
	deleted.send(&kmsg.CreateDelegationTokenRequest{Version: 1})
	if _, err := io.Copy(io.Discard, deleted); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection of the deleted credential is still open")
	}
	if immut.Len(c.nodes[0].Image().Tokens) > 0 {
		t.Error("the revoked connection has got a token")
	}
	kept.call(&kmsg.ApiVersionsRequest{})
}

func TestNodesConnectAgainWhenTheirCredentialIsRevoked(t *testing.T) {
	t.Parallel()
	c := startSCRAMCluster(t)
	_, err := kadm.NewClient(c.client).CreateTopic(t.Context(), 1, 2, map[string]*string{"min.insync.replicas": new("2")}, "orders")
	noError(t, err)
	var next int64
	produce := func() {
		r, err := c.client.ProduceSync(testwait.Context(t), &kgo.Record{Topic: "orders"}).First()
		if err != nil || r.Offset != next {
			t.Fatalf("record %d is at offset %d: %v", next, r.Offset, err)
		}
		next++
	}
	produce()
	c.recreate("node")
	for _, listener := range []string{"listener=PLAINTEXT", "listener=CONTROLLER"} {
		testwait.Until(t, "a node has lost a connection to "+listener, func() bool {
			produce()
			for line := range strings.Lines(c.nodes[0].log.String() + c.nodes[1].log.String()) {
				if strings.Contains(line, listener) && strings.Contains(line, "the login of User:node has ended") {
					return true
				}
			}
			return false
		})
	}
	produce()
	_, err = kadm.NewClient(c.client).CreateTopic(t.Context(), 1, 2, nil, "later")
	noError(t, err)
	testwait.Until(t, "the broker follows the metadata", func() bool { return c.nodes[1].Image().Topics.ByName("later") != nil })
}

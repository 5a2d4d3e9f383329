package node

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/testwait"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/security/scram"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scramListener returns the settings of a node that also serves SCRAM at an address.
func scramListener(p *plan, id int, address string) []string {
	return []string{
		fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s,SCRAM://%s", p.clients[id], p.controllers[id], address),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SCRAM:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256",
	}
}

// scramChallenge returns the salt and the iteration count that a client gets for a name.
func scramChallenge(t *testing.T, address, name string) (salt []byte, iterations string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	noError(t, err)
	defer func() { _ = conn.Close() }()
	noError(t, conn.SetDeadline(time.Now().Add(testwait.Limit)))
	var response kmsg.Response
	for _, request := range []kmsg.Request{
		&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"},
		&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("n,,n=" + name + ",r=x")},
	} {
		_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1))
		noError(t, err)
		var size uint32
		noError(t, binary.Read(conn, binary.BigEndian, &size))
		frame := make([]byte, size)
		_, err = io.ReadFull(conn, frame)
		noError(t, err)
		response = request.ResponseKind()
		noError(t, response.ReadFrom(frame[4:]))
	}
	fields := strings.Split(string(response.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes), ",")
	if len(fields) != 3 {
		t.Fatalf("the challenge for %s is %+v", name, response)
	}
	salt, err = base64.StdEncoding.DecodeString(strings.TrimPrefix(fields[1], "s="))
	noError(t, err)
	return salt, fields[2]
}

// setPassword sets a credential with a given salt, and waits until all the nodes have it.
func setPassword(t *testing.T, nodes []*fixture, user, password, salt string, iterations int32) {
	t.Helper()
	salted, err := scram.SHA256.SaltPassword(password, []byte(salt), iterations)
	noError(t, err)
	altered, err := nodes[0].adminClient().AlterUserSCRAMs(testwait.Context(t), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: iterations, Salt: []byte(salt), SaltedPassword: salted}})
	noError(t, err)
	noError(t, altered.Error())
	_, serverKey := scram.SHA256.Keys(salted)
	for _, n := range nodes {
		testwait.Until(t, "the credential is replicated", func() bool {
			r, ok := immut.Get(n.Image().SCRAM, image.SCRAMKey{Mechanism: int8(scram.SHA256), User: user})
			return ok && string(r.ServerKey) == string(serverKey)
		})
	}
}

const kafkaSalt = "1abcdefghijklmnopqrstuvwxy"

func TestDecoySaltIsTheSameOnAllNodesWhateverThePasswords(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker")
	addresses := []string{reservePort(t), reservePort(t)}
	run := func() []*fixture {
		nodes := []*fixture{p.launch(1, scramListener(p, 1, addresses[0])...), p.launch(2, append(scramListener(p, 2, addresses[1]),
			fmt.Sprintf("listeners=PLAINTEXT://%s,SCRAM://%s", p.clients[2], addresses[1]))...)}
		for _, n := range nodes {
			n.awaitServing()
		}
		return nodes
	}
	nodes := run()
	setPassword(t, nodes, "admin", "first", kafkaSalt, scram.MinIterations)
	want, _ := scramChallenge(t, addresses[0], "nobody")
	expect := func(when string) {
		t.Helper()
		for i, address := range addresses {
			if got, _ := scramChallenge(t, address, "nobody"); string(got) != string(want) {
				t.Errorf("%s, node %d makes up the salt %s instead of %s", when, i+1, got, want)
			}
		}
	}
	expect("at first")
	setPassword(t, nodes, "admin", "second", kafkaSalt, scram.MinIterations)
	expect("after a change of the password")
	setPassword(t, nodes, "aaron", "third", kafkaSalt[1:], scram.MinIterations)
	expect("with another first user")
	nodes[1].stop()
	nodes[0].stop()
	nodes = run()
	expect("after a restart")
	nodes[1].stop()
}

// Everything that a client can know or guess is equal in the two clusters.
func TestDecoySaltDoesNotFollowFromTheClusterIDAndTheCredentials(t *testing.T) {
	t.Parallel()
	admin := &metarec.UserScramCredentialRecord{Name: "admin", Mechanism: int8(scram.SHA256), Salt: []byte(kafkaSalt), Iterations: scram.MinIterations}
	admin.StoredKey, admin.ServerKey = scram.SHA256.Keys([]byte("salted password"))
	p := newPlan(t, 1, combined)
	p.cluster.Credentials = []metarec.Versioned{{Message: admin}}
	address := reservePort(t)
	salts := map[string]bool{}
	for range 2 {
		p.dirs[1] = t.TempDir()
		n := p.launch(1, scramListener(p, 1, address)...)
		n.awaitServing()
		salt, _ := scramChallenge(t, address, "nobody")
		salts[string(salt)] = true
		n.stop()
		// These users came without a request, as in a cluster that another server has run.
		n = p.launch(1, scramListener(p, 1, address)...)
		n.awaitServing()
		if again, _ := scramChallenge(t, address, "nobody"); string(again) != string(salt) {
			t.Errorf("a restart changed the salt from %s to %s", salt, again)
		}
		n.stop()
	}
	if len(salts) != 2 {
		t.Errorf("both clusters make up %v", salts)
	}
}

func TestDecoysResembleEveryKindOfUser(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined)
	address := reservePort(t)
	n := p.launch(1, scramListener(p, 1, address)...)
	n.awaitServing()
	setPassword(t, []*fixture{n}, "admin", "first", kafkaSalt, scram.MinIterations)
	setPassword(t, []*fixture{n}, "bob", "second", strings.Repeat("\xff", 64), 8192)
	seen := map[string]bool{}
	for i := range 64 { // all get the same form with a probability of 2^-63
		salt, iterations := scramChallenge(t, address, fmt.Sprint("nobody", i))
		seen[fmt.Sprint(iterations, " ", len(salt) == 64)] = true
	}
	if len(seen) != 2 || !seen["i=4096 false"] || !seen["i=8192 true"] {
		t.Errorf("the iteration counts of the decoys, and whether their salts have 64 bytes: %v", seen)
	}
}

func TestNoRequestReadsOrChangesTheSCRAMSecret(t *testing.T) {
	n := start(t, t.TempDir())
	setPassword(t, []*fixture{n}, "admin", "first", kafkaSalt, scram.MinIterations)
	secret, ok := n.Image().SCRAMSecret()
	if !ok {
		t.Fatal("the first user came without the secret")
	}
	c, _ := n.client()
	for _, name := range []string{"-1", "", "1"} {
		for _, request := range []kmsg.Request{
			&kmsg.DescribeConfigsRequest{IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name}}},
			&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name}}},
		} {
			response, err := c.SeedBrokers()[0].Request(testwait.Context(t), request)
			noError(t, err)
			if strings.Contains(string(response.AppendTo(nil)), secret) {
				t.Errorf("%T of broker %q shows the secret", response, name)
			}
		}
	}
	setPassword(t, []*fixture{n}, "admin", "second", kafkaSalt, scram.MinIterations)
	if now, _ := n.Image().SCRAMSecret(); now != secret {
		t.Error("the secret has changed")
	}
}

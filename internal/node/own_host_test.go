package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A certificate for a name does not match the IP address at which the client arrived.
func TestClientThatUsesANameWithTLSIsToldAName(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, "broker,controller", "broker")
	authority := catest.New(t)
	start := func(id int, listeners string) *fixture {
		settings := []string{"listeners=SSL://:0,PLAINTEXT://" + p.clients[id] + listeners, "listener.security.protocol.map=SSL:SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"}
		for key, value := range authority.Properties("node") {
			settings = append(settings, key+"="+value)
		}
		n := p.launch(id, settings...)
		t.Cleanup(func() { noError(t, n.Kill()) })
		n.awaitServing()
		return n
	}
	expect := func(n *fixture, id int32, serverName, want string) {
		t.Helper()
		dialer := tls.Dialer{Config: &tls.Config{ServerName: serverName, InsecureSkipVerify: true}} //nolint:gosec // The test reads only the response.
		address := fmt.Sprint("127.0.0.1:", n.Address("SSL").Port())
		client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, network, address)
		}))
		noError(t, err)
		defer client.Close()
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(testwait.Context(t), client.SeedBrokers()[0])
		noError(t, err)
		hosts := map[int32]string{}
		for _, b := range response.Brokers {
			hosts[b.NodeID] = b.Host
		}
		if hosts[id] != want {
			t.Errorf("broker %d with the name %q: %v, want %s", id, serverName, hosts, want)
		}
	}
	first := start(1, ",CONTROLLER://"+p.controllers[1])
	expect(first, 1, "", "127.0.0.1")
	expect(first, 1, "alias.test", "alias.test")
	expect(start(2, ""), 2, "alias.test", hostName())
}

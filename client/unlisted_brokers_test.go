package client_test

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
)

// openLeavingUnlisted returns the connection of an Admin for which no timeout ends within a test.
func openLeavingUnlisted(t *testing.T, bootstrap string, options ...client.Option) (conn *adminconn.Conn) {
	t.Helper()
	properties := client.Properties{"bootstrap.servers": bootstrap, "request.timeout.ms": "600000", "default.api.timeout.ms": "600000",
		"socket.connection.setup.timeout.ms": "600000", "retry.backoff.ms": "1"}
	admin, err := client.NewAdmin(properties, append(options, client.Option(func(s *clientopt.Settings) {
		s.OnAdminConn = func(c *adminconn.Conn) { conn = c }
	}))...)
	noFailure(t, err)
	t.Cleanup(func() { noFailure(t, admin.Close()) })
	return conn
}

// describeThroughEach sends enough requests for franz-go to use each broker and each bootstrap server.
func describeThroughEach(t *testing.T, conn *adminconn.Conn) {
	t.Helper()
	_, err := conn.Metadata(testwait.Context(t), []string{})
	noFailure(t, err)
	for range 16 {
		_, err := conn.DescribeCluster(testwait.Context(t))
		noFailure(t, err)
	}
}

func TestAnAdminLeavesABootstrapServerThatHangsAfterItHasResponded(t *testing.T) {
	t.Parallel()
	network := &mutedNetwork{address: strings.Replace(testnode.Start(t).Addr(), "127.0.0.1", "localhost", 1)}
	conn := openLeavingUnlisted(t, network.address, network.options()...)
	describeThroughEach(t, conn)
	network.muted.Store(true)
	describeThroughEach(t, conn)
	if network.refused.Load() == 0 {
		t.Error("the bootstrap server is not avoided")
	}
}

func TestAnAdminLeavesAFencedBrokerWhoseHandshakeHangs(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	fenced := cluster.Node(cluster.Controller()%3 + 1)
	var hanging atomic.Bool
	dial := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == fenced.Addr() && hanging.Load() {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	})
	conn := openLeavingUnlisted(t, strings.Join(cluster.Addrs(), ","), client.Logger(slog.New(slog.DiscardHandler)), client.EngineOption(dial))
	describeThroughEach(t, conn)
	hanging.Store(true)
	noFailure(t, fenced.Stop())
	describeThroughEach(t, conn)
}

func TestAnAdminWaitsForASlowBrokerThatIsLive(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 2)
	dial := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == cluster.Node(2).Addr() {
			select {
			case <-time.After(2 * time.Second):
			case <-ctx.Done():
			}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	})
	conn := openLeavingUnlisted(t, cluster.Node(1).Addr(), client.EngineOption(dial))
	_, err := adminconn.APIVersionsRequest().RequestWith(testwait.Context(t), conn.Engine.Broker(2))
	noFailure(t, err)
}

package node

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/peer"
)

// uplink is a node's connections to other nodes, which a test can cut.
type uplink struct {
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

func (u *uplink) dial(ctx context.Context, address string) (net.Conn, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.down {
		return nil, errors.New("the network is unreachable")
	}
	conn, err := peer.DialTCP(ctx, address)
	if err == nil {
		u.conns = append(u.conns, conn)
	}
	return conn, err
}

func (u *uplink) setDown(down bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.down = down
	for _, conn := range u.conns {
		_ = conn.Close()
	}
	u.conns = nil
}

func TestARunningBrokerThatFallsBehindCatchesUpFromASnapshot(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker")
	first := p.launchAs(1, p.cluster, "metadata.log.max.record.bytes.between.snapshots=1", "metadata.max.retention.bytes=1", "broker.session.timeout.ms=600000")
	first.awaitServing()
	var network uplink
	o, log := p.options(2)
	o.Dial = network.dial
	behind := launch(t, o, log)
	behind.awaitServing()
	for _, topic := range []string{"kept", "deleted", "recreated"} {
		behind.create(topic, 2, nil)
	}
	behind.produce("kept", 0, 10)
	behind.produce("recreated", 100, 10)

	network.setDown(true)
	if resp, err := first.adminClient().DeleteTopics(testwait.Context(t), "deleted", "recreated"); err != nil || resp.Error() != nil {
		t.Fatalf("%+v, %v", resp, err)
	}
	first.create("recreated", 2, map[string]*string{"retention.ms": new("86400000")})
	first.create("new", 2, nil)
	changed := first.Image().Position.Offset
	testwait.Until(t, "the leader has dropped the changes from its log", func() bool { return first.quorum.Status().LogStart > changed })
	logged := len(log.String())
	network.setDown(false)

	testwait.Until(t, "the broker has caught up", func() bool { return behind.Image().Position.Offset >= changed })
	testwait.Contains(t, func() string { return log.String()[logged:] }, "installed a metadata snapshot")
	for number := range int32(2) {
		if behind.broker.replicas.Partition("deleted", number) != nil {
			t.Errorf("the broker still hosts deleted-%d", number)
		}
	}
	behind.consume("kept", 10)
	for _, topic := range []string{"recreated", "new"} {
		behind.produce(topic, 0, 10)
		behind.consume(topic, 10)
	}
	behind.stop()
	p.start(2)[2].consume("recreated", 10)
}

package node

import (
	"context"
	"maps"
	"net"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// staleDNS leads the nodes' connections to other addresses than they ask for.
type staleDNS struct {
	mu     sync.Mutex
	wrong  map[string]string // guarded by mu
	misled map[string]bool   // guarded by mu; the addresses for which a wrong connection was opened
}

func (d *staleDNS) dial(ctx context.Context, address string) (net.Conn, error) {
	d.mu.Lock()
	wrong, stale := d.wrong[address]
	d.mu.Unlock()
	if !stale {
		return peer.DialTCP(ctx, address)
	}
	conn, err := peer.DialTCP(ctx, wrong)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.misled[address] = d.misled[address] || err == nil
	return conn, err
}

// rotate makes the address of each of three nodes lead to the next one.
func (d *staleDNS) rotate(addresses map[int]string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, address := range addresses {
		d.wrong[address] = addresses[id%3+1]
	}
}

// correctOnceUsed waits until all addresses have misled a node, and then corrects them.
func (d *staleDNS) correctOnceUsed(t *testing.T, addresses map[int]string) {
	t.Helper()
	for address := range maps.Values(addresses) {
		testwait.Until(t, address+" misleads a node", func() bool {
			d.mu.Lock()
			defer d.mu.Unlock()
			return d.misled[address]
		})
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for address := range maps.Values(addresses) {
		delete(d.wrong, address)
	}
}

func TestAClusterOnSwappedAddressesRecoversOnceDNSIsRight(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 3, combined, combined, combined)
	dns := &staleDNS{wrong: map[string]string{}, misled: map[string]bool{}}
	dns.rotate(p.controllers)
	dns.rotate(p.clients)
	nodes := map[int]*fixture{}
	for id := range p.roles {
		o, log := p.options(id, "min.insync.replicas=3", "replica.lag.time.max.ms=600000")
		o.Dial = dns.dial
		n := launch(t, o, log)
		t.Cleanup(func() { _ = n.Kill() })
		nodes[id] = n
	}
	dns.correctOnceUsed(t, p.controllers)
	for _, n := range nodes {
		n.awaitServing()
	}

	client, _ := nodes[1].client(kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if _, err := kadm.NewClient(client).CreateTopic(testwait.Context(t), 3, 3, nil, "t"); err != nil {
		t.Fatal(err)
	}
	dns.correctOnceUsed(t, p.clients)
	if err := client.ProduceSync(testwait.Context(t), &kgo.Record{Partition: 0}, &kgo.Record{Partition: 1}, &kgo.Record{Partition: 2}).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

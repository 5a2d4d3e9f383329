package backup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const paymentsTopic = "payments"

// movableAddresses stands for DNS names of the source's brokers, which are later pointed at another cluster.
type movableAddresses struct {
	mu sync.Mutex
	// moved has the new address for each old one.
	moved       map[string]string // guarded by mu
	connections []net.Conn        // guarded by mu
}

func (a *movableAddresses) dial(ctx context.Context, network, address string) (net.Conn, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if to, moved := a.moved[address]; moved {
		address = to
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		a.connections = append(a.connections, conn)
	}
	return conn, err
}

// move also ends the connections, as stopping the old brokers does.
func (a *movableAddresses) move(from, to *site) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.moved = map[string]string{}
	for i, address := range from.cluster.Addresses() {
		a.moved[address] = to.cluster.Addresses()[i]
	}
	for _, conn := range a.connections {
		_ = conn.Close() // The client may have closed it.
	}
}

// lastingProducers are idempotent producers that are not restarted for a promotion. They keep the ids that the source
// has issued. A broker takes their records for retries if a new producer with the same id has written more.
type lastingProducers struct {
	source    *site
	addresses movableAddresses
	clients   []*kgo.Client
	// highestID is the highest producer id that the source is known to have issued.
	highestID    int64
	acknowledged []record
}

// startLastingProducers lets six producers write three records each.
func (s *site) startLastingProducers() *lastingProducers {
	check(s.t, s.cluster.CreateTopic(paymentsTopic, 1, int16(s.nodes)))
	p := &lastingProducers{source: s}
	for range 6 {
		// With these versions a producer knows its topic by name. One that knows the id fails in another cluster.
		client, err := s.newClient(s.t.Context(), kgo.Dialer(p.addresses.dial), kgo.MaxVersions(kversion.V2_7_0()))
		check(s.t, err)
		s.t.Cleanup(client.Close)
		p.clients = append(p.clients, client)
		id := p.write(client, 3)
		p.highestID = max(p.highestID, id)
	}
	return p
}

// write sends each record in a batch of its own, and returns the producer's id.
func (p *lastingProducers) write(client *kgo.Client, count int) int64 {
	t := p.source.t
	for range count {
		written, err := client.ProduceSync(t.Context(), &kgo.Record{Topic: paymentsTopic, Value: fmt.Append(nil, len(p.acknowledged))}).First()
		check(t, err)
		p.acknowledged = append(p.acknowledged, recordOf(written))
	}
	id, _, err := client.ProducerID(t.Context())
	check(t, err)
	return id
}

// takeUnusedIDs gets an id from each of the source's brokers, as producers do that have not written yet.
func (p *lastingProducers) takeUnusedIDs() {
	s := p.source
	for _, node := range s.cluster.Brokers() {
		s.await("a producer id", func() error {
			response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(s.t.Context(), s.client.Broker(int(node.ID)))
			if err != nil {
				return err
			}
			p.highestID = max(p.highestID, response.ProducerID)
			return kerr.ErrorForCode(response.ErrorCode)
		})
	}
}

// continueIn lets three new producers write to the promoted cluster, and then the old ones, as in a rolling restart.
func (p *lastingProducers) continueIn(target *site) {
	t := target.t
	p.addresses.move(p.source, target)
	for range 3 {
		client, err := target.newClient(t.Context())
		check(t, err)
		t.Cleanup(client.Close)
		if id := p.write(client, 6); id <= p.highestID {
			t.Errorf("a new producer has the id %d, and the source has issued ids up to %d", id, p.highestID)
		}
	}
	for _, client := range p.clients {
		p.write(client, 3)
	}
	target.checkAcknowledged(paymentsTopic, p.acknowledged)
}

// checkAcknowledged requires that a topic of one partition has exactly some records, at their offsets.
func (s *site) checkAcknowledged(topic string, acknowledged []record) {
	s.t.Helper()
	found, err := s.read(topic)
	check(s.t, err)
	var missing []error
	for _, r := range acknowledged {
		if !slices.Contains(found.records[topic], r) {
			missing = append(missing, fmt.Errorf("%s was acknowledged with the value %q, and is missing", r, r.value))
		}
	}
	if len(missing) > 0 || len(found.records[topic]) != len(acknowledged) {
		s.t.Errorf("%s has %d records, and %d were acknowledged\n%v", topic, len(found.records[topic]), len(acknowledged), errors.Join(missing...))
	}
}

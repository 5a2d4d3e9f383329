package fetchserver

import (
	"sync"
	"sync/atomic"

	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/protocol/kafka"
)

// activity counts the Fetch requests of each registered broker that has followed this one.
type activity struct {
	brokers sync.Map // kafka.BrokerID to *requestCounts
}

type requestCounts struct{ received, answered atomic.Uint64 }

// receive counts a request. The caller counts its response in the result.
func (a *activity) receive(id kafka.BrokerID) *requestCounts {
	found, ok := a.brokers.Load(id)
	if !ok {
		found, _ = a.brokers.LoadOrStore(id, new(requestCounts))
	}
	counts := found.(*requestCounts)
	counts.received.Add(1)
	return counts
}

// Activity returns the request counts of the followers' brokers, in no particular order.
func (srv *Server) Activity() (brokers []isr.Activity) {
	for id, found := range srv.activity.brokers.Range {
		counts := found.(*requestCounts)
		answered := counts.answered.Load()
		brokers = append(brokers, isr.Activity{Broker: id.(kafka.BrokerID), Received: counts.received.Load(), Responded: answered})
	}
	return brokers
}

// respond hands the response to the caller. The request counts as unanswered meanwhile, because
// the caller reads the first records from the leader's disk.
func (f *Fetch) respond(a *Answer) {
	counts := f.counts
	f.counts = nil
	f.Caller.Fetched(f, a)
	if counts != nil {
		counts.answered.Add(1)
	}
}

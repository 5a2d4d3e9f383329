package replica

import (
	"barnabas/internal/kafka"
	"barnabas/internal/storage/commitlog"
)

// OpenTransaction is the oldest transaction that is open in a partition. Consumers that
// read committed records stop where it begins.
type OpenTransaction struct {
	kafka.TopicPartition
	commitlog.ProducerState
}

// OpenTransactions gives one for each partition led here in which there is one.
func (m *Manager) OpenTransactions() []OpenTransaction {
	var out []OpenTransaction
	for _, p := range m.all() {
		if s, ok := p.openTransaction(); ok {
			out = append(out, OpenTransaction{p.id.TopicPartition(), s})
		}
	}
	return out
}

// openTransaction takes the partition's lock only where a transaction is open.
func (p *Partition) openTransaction() (s commitlog.ProducerState, ok bool) {
	r := p.role.Load()
	if r.phase != online || r.code != kafka.ErrNone {
		return s, false
	}
	if snap := r.log.Snapshot(); snap.LastStableOffset() == snap.HighWatermark() {
		return s, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if r = p.role.Load(); r.phase != online {
		return s, false
	}
	return r.log.OldestOpenTxn()
}

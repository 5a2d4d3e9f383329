package replica

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// FinalReads guards the reads of one response that a client takes as final, such as the end of a log.
// One goroutine uses it, and only once.
type FinalReads struct {
	m       *Manager
	doubted []Led // were read without the lease
}

// FinalReads returns the guard for one response.
func (m *Manager) FinalReads() FinalReads { return FinalReads{m: m} }

// read calls read with a partition, or with the reason why it is not here. For a client, the result counts only if
// this broker is known to lead afterwards. Followers name their leader epoch, and tools ask for this very replica.
func (f *FinalReads) read(topic string, partition int32, replica kafka.BrokerID, read func(*Partition, kafka.ErrorCode)) {
	p, code := f.m.hosted(topic, partition)
	if code != kafka.ErrNone {
		read(nil, code)
		return
	}
	r := p.role.Load()
	read(p, code)
	if replica == kafka.NoBroker && r.code == kafka.ErrNone {
		f.note(Led{p: p, epoch: r.leaderEpoch})
	}
}

// LookUpOffset is Manager.LookUpOffset for a response.
func (f *FinalReads) LookUpOffset(topic string, replica kafka.BrokerID, isolation kafka.IsolationLevel, q *kmsg.ListOffsetsRequestTopicPartition) (out kmsg.ListOffsetsResponseTopicPartition, search *OffsetSearch) {
	f.read(topic, q.Partition, replica, func(p *Partition, code kafka.ErrorCode) { out, search = lookUpOffset(p, code, replica, isolation, q) })
	return out, search
}

// OffsetForLeaderEpoch responds to what an OffsetForLeaderEpoch request asks of one partition.
func (f *FinalReads) OffsetForLeaderEpoch(topic string, replica kafka.BrokerID, q *kmsg.OffsetForLeaderEpochRequestTopicPartition) (out kmsg.OffsetForLeaderEpochResponseTopicPartition) {
	f.read(topic, q.Partition, replica, func(p *Partition, code kafka.ErrorCode) { out = endOfEpoch(p, code, replica, q) })
	return out
}

// DescribeProducers lists the producers that a replica here knows, leader or not.
func (f *FinalReads) DescribeProducers(topic string, partition int32) kmsg.DescribeProducersResponseTopicPartition {
	out := kmsg.NewDescribeProducersResponseTopicPartition()
	out.Partition = partition
	f.read(topic, partition, kafka.NoBroker, func(p *Partition, code kafka.ErrorCode) {
		if code == kafka.ErrNone {
			out.ActiveProducers, code = p.producers()
		}
		out.ErrorCode = int16(code)
	})
	return out
}

// note follows a read under a leadership.
func (f *FinalReads) note(l Led) {
	if !l.Leads() {
		f.doubted = append(f.doubted, l)
	}
}

// Certain reports whether the response may leave as it is. Otherwise the caller uses Confirm.
func (f *FinalReads) Certain() bool { return len(f.doubted) == 0 }

// Confirm calls done once, on any goroutine, with the partitions that this broker is not known to lead. The caller
// responds NOT_LEADER_OR_FOLLOWER for them, in place of what it has read.
func (f *FinalReads) Confirm(done func(refused map[kafka.TopicPartition]bool)) {
	if f.Certain() {
		done(nil)
		return
	}
	var mu sync.Mutex // guards left and refused
	left := len(f.doubted)
	refused := map[kafka.TopicPartition]bool{}
	for _, l := range f.doubted {
		l.Confirm(func(code kafka.ErrorCode) {
			mu.Lock()
			if code != kafka.ErrNone {
				refused[l.p.id.TopicPartition()] = true
			}
			left--
			last := left == 0
			mu.Unlock()
			if last {
				done(refused)
			}
		})
	}
}

// doubtedRefusals returns the appends of a request that were refused for the state of their producer, by a broker that
// may have been replaced. Producers do not retry those errors, and the new leader may accept the batch.
func doubtedRefusals(p *Produce) (doubted []*Append) {
	for i := range p.Appends {
		a := &p.Appends[i]
		switch kafka.ErrorCode(a.Out.ErrorCode) {
		case kafka.ErrOutOfOrderSequenceNumber, kafka.ErrDuplicateSequenceNumber, kafka.ErrUnknownProducerID, kafka.ErrInvalidProducerEpoch, kafka.ErrInvalidTxnState:
			if !a.led().Leads() {
				doubted = append(doubted, a)
			}
		}
	}
	return doubted
}

// led returns the leadership under which the append was admitted.
func (a *Append) led() Led { return Led{p: a.partition, epoch: a.epoch} }

// confirmRefusal ends the wait of one of doubtedRefusals.
func (w *waitingProduce) confirmRefusal(a *Append) {
	a.led().Confirm(func(code kafka.ErrorCode) {
		if code != kafka.ErrNone {
			a.Out.ErrorMessage = nil
			a.refuse(kafka.ErrNotLeaderOrFollower)
		}
		w.finish()
	})
}

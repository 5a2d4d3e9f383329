package quorum

import (
	"fmt"

	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
)

// Open recovers the metadata log in o.Dir, which it creates if it is not there,
// and checks that this node can lead it or find a leader.
// Nothing is written by others meanwhile: the caller holds the lock of the directory.
func Open(o Options) (*Quorum, error) {
	q := &Quorum{
		opts:       o.withDefaults(),
		changes:    map[uint64]*incoming{},
		handedOver: make(chan struct{}),
		wake:       make(chan struct{}, 1),
		closing:    make(chan struct{}),
		done:       make(chan struct{}),
	}
	var err error
	q.log, err = metalog.Open(q.opts.logOptions(metalog.Loop{
		Submit:        q.submit,
		Delivered:     func() kafka.Offset { return q.delivered },
		SetMembership: func(m raft.Membership) { q.machine.SetMembership(q.opts.Now(), m) },
		LogLimited:    q.logLimited,
	}))
	if err != nil {
		return nil, err
	}
	q.voter = q.log.Voter()
	if err := q.makeMachine(); err != nil {
		q.log.Abandon()
		return nil, fmt.Errorf("metadata log %s: %w", q.log.Dir(), err)
	}
	q.log.RefillReserve()
	q.transport = o.Transport
	if q.transport == nil {
		o.Peer.Traffic = &q.traffic.Channel
		q.transport = newPeerTransport(o.Peer)
	}
	return q, nil
}

func (q *Quorum) makeMachine() (err error) {
	election := q.voter.OpenedElection()
	members := q.log.Membership()
	config := q.opts.machineConfig(q.log.View())
	config.Recovery = q.voter.Recovery()
	config.Bootstrap = append(config.Bootstrap, q.voter.Peers()...)
	q.machine, err = raft.New(config, election, members)
	if err != nil {
		return err
	}
	if err := q.voter.BeginRecovery(); err != nil {
		return err
	}
	if b, ok := q.log.ReadCommittedBatch(); ok {
		q.setCommittedBatch(b)
	}
	q.delivered = kafka.NoOffset
	q.reported = LeaderChange{Epoch: election.Epoch, LeaderID: kafka.NoBroker}
	q.publish()
	q.opts.Logger.Info("metadata log opened", "dir", q.log.Dir(), "start", q.log.LogStart(), "end", q.log.LogEnd(),
		"epoch", q.log.View().End().Epoch, "kraft_version", members.KRaftVersion, "voters", members.Voters.String())
	return nil
}

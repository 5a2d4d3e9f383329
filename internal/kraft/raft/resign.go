package raft

import (
	"cmp"
	"slices"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// stopState is the state of a graceful shutdown.
type stopState struct {
	resignBy time.Time // a leader waits until then for its last records to commit
	leaveBy  time.Time // and until then for a successor
	done     bool
}

// Resign gives up the leadership and asks the voters to elect a successor. The node
// campaigns again after an election timeout if they elect none.
func (m *Machine) Resign(now time.Time) {
	if m.role == Leader {
		m.enter(Resigned, now.Add(m.electionTimeout()))
	}
}

// SetShortOfSpace reports whether the disk lacks space. Such a voter lets the others campaign
// first when the leader resigns or dies.
func (m *Machine) SetShortOfSpace(short bool) { m.shortOfSpace = short }

// announceEnd sends EndEpoch to the voters that have not responded to it.
func (m *Machine) announceEnd(now time.Time) {
	for _, v := range m.members.Voters {
		if v.ID == m.cfg.Self.ID || m.lead.voter(v.ID).notified != awaited {
			continue
		}
		if l := m.ready(now, m.address(v.Endpoints), EndEpoch); l != nil {
			r := m.request(EndEpoch)
			r.From.Endpoints = m.leaderEndpoints()
			r.Successors = m.successors()
			m.send(now, l, v.ID, r)
		}
	}
}

// successors lists the other voters, the longest log first.
func (m *Machine) successors() []ReplicaKey {
	voters := slices.Clone(m.lead.voters)
	sorting.SortStableFunc(voters, func(a, b *replica) int { return cmp.Compare(b.End, a.End) })
	var out []ReplicaKey
	for _, p := range voters {
		if p.ID != m.cfg.Self.ID {
			out = append(out, p.ReplicaKey)
		}
	}
	return out
}

// Stop begins a graceful shutdown: the node no longer campaigns, but still votes and
// fetches. A leader lets its last records commit and then resigns.
func (m *Machine) Stop(now time.Time) {
	if m.stop != nil {
		return
	}
	handsOver := (m.role == Leader || m.role == Resigned) && !m.SoleVoter()
	m.stop = &stopState{resignBy: now.Add(m.yieldTime()), leaveBy: now.Add(m.yieldTime() + m.cfg.ElectionTimeout), done: !handsOver}
	if m.role == Prospective || m.role == Candidate {
		m.enter(Unattached, time.Time{})
	}
}

// Stopped reports whether the shutdown that Stop began is complete.
func (m *Machine) Stopped() bool { return m.stop != nil && m.stop.done }

// tickStop ends the shutdown when a successor has this node's vote or is known, when too
// few voters are left to elect one, or at the deadline.
func (m *Machine) tickStop(now time.Time) {
	if m.stop == nil || m.stop.done || m.role == Leader {
		return
	}
	possible := true
	if m.role == Resigned {
		votes := 0
		for _, p := range m.lead.voters {
			if p.notified == awaited || p.notified == granted {
				votes++
			}
		}
		possible = votes >= m.members.Voters.majority()
	}
	m.stop.done = !possible || m.role == Follower || m.election.Voted.ID != kafka.NoBroker || m.due(now, m.stop.leaveBy)
}

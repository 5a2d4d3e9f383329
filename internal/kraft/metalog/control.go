package metalog

import (
	"errors"
	"fmt"

	"barnabas/internal/base/sorting"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
)

// LeaderChangeRecord is the first record of an epoch, at version 0 as Apache Kafka
// writes it: without directory ids.
func LeaderChangeRecord(e raft.AppendEpochStart) *metarec.LeaderChangeMessage {
	m := metarec.NewLeaderChangeMessage()
	m.LeaderID = e.LeaderID
	m.Voters = electionVoters(e.Voters)
	m.GrantingVoters = electionVoters(e.Granting)
	return m
}

func electionVoters(ids []kafka.BrokerID) []metarec.ElectionVoter {
	out := make([]metarec.ElectionVoter, len(ids))
	for i, id := range ids {
		out[i].VoterID = id
	}
	return out
}

// KRaftVersionRecord is the control record that sets kraft.version.
func KRaftVersionRecord(version int16) *metarec.KRaftVersionRecord {
	m := metarec.NewKRaftVersionRecord()
	m.KRaftVersion = version
	return m
}

// VotersRecord is the control record that holds a voter set.
func VotersRecord(set raft.VoterSet) *metarec.VotersRecord {
	m := metarec.NewVotersRecord()
	for _, v := range set {
		r := metarec.Voter{VoterID: v.ID, VoterDirectoryID: v.Directory}
		for _, e := range v.Endpoints {
			r.Endpoints = append(r.Endpoints, metarec.VoterEndpoint{Name: e.Listener, Host: e.Host, Port: e.Port})
		}
		r.KRaftVersionFeature = metarec.KRaftVersionRange{MinSupportedVersion: v.MinKRaftVersion, MaxSupportedVersion: v.MaxKRaftVersion}
		m.Voters = append(m.Voters, r)
	}
	return m
}

// voterSet reads the record back; the set is in order of id.
func voterSet(m *metarec.VotersRecord) (raft.VoterSet, error) {
	if len(m.Voters) == 0 {
		return nil, errors.New("the voter set is empty")
	}
	set := make(raft.VoterSet, 0, len(m.Voters))
	for _, r := range m.Voters {
		v := raft.Voter{
			ReplicaKey:      raft.ReplicaKey{ID: r.VoterID, Directory: r.VoterDirectoryID},
			MinKRaftVersion: r.KRaftVersionFeature.MinSupportedVersion,
			MaxKRaftVersion: r.KRaftVersionFeature.MaxSupportedVersion,
		}
		for _, e := range r.Endpoints {
			v.Endpoints = append(v.Endpoints, raft.Endpoint{Listener: e.Name, Host: e.Host, Port: e.Port})
		}
		if _, twice := set.ByID(v.ID); twice {
			return nil, fmt.Errorf("voter set names node %d twice", v.ID)
		}
		set = append(set, v)
	}
	sorting.SortFunc(set, func(a, b raft.Voter) int { return int(a.ID) - int(b.ID) })
	return set, nil
}

package peer

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusalLifetime is how long the versions of a connection are trusted to refuse a request. A
// refusal sends nothing, so it cannot notice that the node has been replaced.
const refusalLifetime = time.Second

// chooseVersion sets req to the highest version that both nodes serve. It refuses to lower req
// to a version that would change its meaning.
func (c *Client) chooseVersion(req kmsg.Request) error {
	own, known := wire.Lookup(req.Key())
	theirs, served := c.versions.ranges[req.Key()]
	wanted := own.Max
	if bound := req.GetVersion(); bound > 0 {
		wanted = min(wanted, bound)
	}
	version := min(wanted, theirs.Max)
	if !known || !served || version < max(own.Min, theirs.Min) {
		return fmt.Errorf("%s to %s: %w", kmsg.NameForKey(req.Key()), c.address, ErrUnsupportedVersion)
	}
	if version < wanted {
		if lowest, field := LowestVersion(req); version < lowest {
			return fmt.Errorf("%s to %s: %w: %s needs version %d, and it serves up to %d",
				kmsg.NameForKey(req.Key()), c.address, ErrUnsupportedVersion, field, lowest, version)
		}
	}
	req.SetVersion(version)
	return nil
}

// LowestVersion returns the lowest version that keeps the meaning of req, and the field that needs
// it. The encoder drops the fields that a version lacks, so a sender that sets a field which its
// receiver must not miss adds a case here.
//
// These fields may be dropped:
//
//   - The sender's directory id and endpoints in the quorum's requests, because static voters do not use them.
//   - The follower's high watermark in Fetch, which only ends a wait sooner.
//   - The timeout of a remote search in ListOffsets, because the receiver uses its own.
//   - AckWhenCommitted=false in AddRaftVoter, because the response only comes later.
//   - The transaction version in WriteTxnMarkers, because a leader before 4.2 has one rule for producer epochs.
//   - The count of completed records in WriteShareGroupState, because a coordinator before 4.2 reports no lag.
func LowestVersion(req kmsg.Request) (version int16, field string) {
	switch r := req.(type) {
	case *kmsg.VoteRequest:
		return lowestVoteVersion(r)
	case *kmsg.BeginQuorumEpochRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if p.VoterDirectoryID != [16]byte{} {
					return 1, "VoterDirectoryId"
				}
			}
		}
	case *kmsg.FetchRequest:
		if r.ReplicaState.ID >= 0 && r.ReplicaState.ID != r.ReplicaID {
			return 15, "ReplicaState"
		}
		if slices.ContainsFunc(r.Topics, func(t kmsg.FetchRequestTopic) bool { return t.Topic == "" }) {
			return 13, "TopicId"
		}
		return 12, "LastFetchedEpoch"
	case *kmsg.ListOffsetsRequest:
		return 4, "CurrentLeaderEpoch"
	case *kmsg.AddPartitionsToTxnRequest:
		if len(r.Transactions) > 0 {
			return 4, "Transactions"
		}
	case *kmsg.BrokerHeartbeatRequest:
		if r.CordonedLogDirs != nil {
			return 2, "CordonedLogDirs"
		}
		if len(r.OfflineLogDirs) > 0 {
			return 1, "OfflineLogDirs"
		}
	case *kmsg.DescribeClusterRequest:
		if r.IncludeFencedBrokers {
			return 2, "IncludeFencedBrokers"
		}
		if r.EndpointType > 1 {
			return 1, "EndpointType"
		}
	}
	return 0, ""
}

func lowestVoteVersion(r *kmsg.VoteRequest) (version int16, field string) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.PreVote {
				return 2, "PreVote"
			}
			if p.VoterDirectoryID != [16]byte{} {
				version = 1
				field = "VoterDirectoryId"
			}
		}
	}
	return version, field
}

// servedVersions is the ApiVersions response of one connection. It never changes.
type servedVersions struct {
	ranges map[int16]wire.VersionRange
	list   []wire.VersionRange
	at     time.Time
}

func newServedVersions(resp *kmsg.ApiVersionsResponse) *servedVersions {
	v := &servedVersions{ranges: make(map[int16]wire.VersionRange, len(resp.ApiKeys)), at: time.Now()}
	for _, k := range resp.ApiKeys {
		r := wire.VersionRange{Key: k.ApiKey, Min: k.MinVersion, Max: k.MaxVersion}
		v.ranges[k.ApiKey] = r
		v.list = append(v.list, r)
	}
	return v
}

// ControllerVersions remembers what the remote controller serves that has last responded as the
// active one. The channels of a node share it. The zero value works.
type ControllerVersions struct {
	latest atomic.Pointer[servedVersions]
}

// Load returns the versions, or nil before the first response. The caller must not change them.
func (c *ControllerVersions) Load() []wire.VersionRange {
	if v := c.latest.Load(); v != nil {
		return v.list
	}
	return nil
}

package peer

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestNoRequestIsLoweredToAVersionThatChangesItsMeaning(t *testing.T) {
	vote := func(p kmsg.VoteRequestTopicPartition) kmsg.Request {
		return &kmsg.VoteRequest{Topics: []kmsg.VoteRequestTopic{{Partitions: []kmsg.VoteRequestTopicPartition{p}}}}
	}
	fetch := func(replica, inState int32, topic string) kmsg.Request {
		return &kmsg.FetchRequest{ReplicaID: replica, ReplicaState: kmsg.FetchRequestReplicaState{ID: inState}, Topics: []kmsg.FetchRequestTopic{{Topic: topic}}}
	}
	disk := [16]byte{1}
	for _, test := range []struct {
		field  string
		req    kmsg.Request
		lowest int16
	}{
		{"PreVote", vote(kmsg.VoteRequestTopicPartition{PreVote: true}), 2},
		{"VoterDirectoryId", vote(kmsg.VoteRequestTopicPartition{VoterDirectoryID: disk}), 1},
		{"", vote(kmsg.VoteRequestTopicPartition{CandidateDirectoryID: disk}), 0},
		{"VoterDirectoryId", &kmsg.BeginQuorumEpochRequest{Topics: []kmsg.BeginQuorumEpochRequestTopic{{Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{{VoterDirectoryID: disk}}}}}, 1},
		{"ReplicaState", fetch(-1, 3, ""), 15},
		{"TopicId", fetch(3, 3, ""), 13},
		{"LastFetchedEpoch", fetch(3, -1, "a"), 12},
		{"CurrentLeaderEpoch", &kmsg.ListOffsetsRequest{}, 4},
		{"Transactions", &kmsg.AddPartitionsToTxnRequest{Transactions: make([]kmsg.AddPartitionsToTxnRequestTransaction, 1)}, 4},
		{"CordonedLogDirs", &kmsg.BrokerHeartbeatRequest{CordonedLogDirs: [][16]byte{}}, 2},
		{"OfflineLogDirs", &kmsg.BrokerHeartbeatRequest{OfflineLogDirs: [][16]byte{disk}}, 1},
		{"IncludeFencedBrokers", &kmsg.DescribeClusterRequest{IncludeFencedBrokers: true}, 2},
		{"EndpointType", &kmsg.DescribeClusterRequest{EndpointType: 2}, 1},
	} {
		choose := func(highest int16) error {
			served := &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: test.req.Key(), MaxVersion: highest}}}
			return (&Client{versions: newServedVersions(served)}).chooseVersion(test.req)
		}
		if err := choose(test.lowest - 1); !errors.Is(err, ErrUnsupportedVersion) || !strings.Contains(err.Error(), test.field) {
			t.Errorf("%T with %s below version %d: %v", test.req, test.field, test.lowest, err)
		}
		if err := choose(test.lowest); err != nil || test.req.GetVersion() != test.lowest {
			t.Errorf("%T with %s: version %d, %v", test.req, test.field, test.req.GetVersion(), err)
		}
	}
}

func TestOldVersionsAreAskedForAgainBeforeARequestIsRefused(t *testing.T) {
	c := NewClient(startNode(t, echo), Options{})
	defer c.Close()
	if _, err := c.Do(t.Context(), beat(1)); err != nil {
		t.Fatal(err)
	}
	c.versions = &servedVersions{at: time.Now().Add(-2 * refusalLifetime)} // of the node's previous process
	if _, err := c.Do(t.Context(), beat(2)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyTheActiveControllerSetsTheControllerVersions(t *testing.T) {
	var versions ControllerVersions
	address := startNode(t, func(r *kmsg.BrokerHeartbeatRequest) *kmsg.BrokerHeartbeatResponse {
		if r.BrokerID == 1 {
			return &kmsg.BrokerHeartbeatResponse{ErrorCode: int16(kafka.ErrNotController)}
		}
		return echo(r)
	})
	c := NewControllerChannel(ControllerOptions{Find: func() (string, bool) { return address, false }, Connections: 1, QueueLimit: 1, Versions: &versions})
	defer c.Close()
	l := &link{}
	defer l.close()
	for id, want := range [][]wire.VersionRange{nil, {{Key: int16(kmsg.BrokerHeartbeat), Max: 1}}} {
		if _, err := c.attempt(t.Context(), t.Context(), l, beat(int32(id+1))); err != nil || !slices.Equal(versions.Load(), want) {
			t.Errorf("versions %v, want %v; error %v", versions.Load(), want, err)
		}
	}
}

package overview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/services/console/backend"
)

type quorum struct {
	Leader        int32          `json:"leader"`
	Epoch         int32          `json:"epoch"`
	HighWatermark int64          `json:"highWatermark"`
	Members       []quorumMember `json:"members"`
}

type quorumMember struct {
	ID    int32 `json:"id"`
	Voter bool  `json:"voter"`
	// Lag is in records, and SilentMs the time since the last fetch. Each is null if it is unknown.
	Lag      *int64 `json:"lag"`
	SilentMs *int64 `json:"silentMs"`
}

func describeQuorum(r *backend.Request) (any, error) {
	return backend.Cached(r, "quorum", 500*time.Millisecond, func(ctx context.Context) (*quorum, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		request := kmsg.NewPtrDescribeQuorumRequest()
		request.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		response, err := request.RequestWith(ctx, adminconn.Route(r.Conn.Controller))
		if err == nil {
			err = adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
		}
		switch {
		case errors.Is(err, kerr.UnsupportedVersion):
			return nil, httpd.Errorf(404, "The cluster does not report a KRaft quorum.")
		case err != nil:
			return nil, err
		case len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1:
			return nil, errors.New("the response does not describe the metadata log")
		}
		p := response.Topics[0].Partitions[0]
		return newQuorum(p), adminconn.ResponseError(p.ErrorCode, p.ErrorMessage)
	})
}

func newQuorum(p kmsg.DescribeQuorumResponseTopicPartition) *quorum {
	q := &quorum{Leader: p.LeaderID, Epoch: p.LeaderEpoch, HighWatermark: p.HighWatermark, Members: []quorumMember{}}
	var leader kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	for _, voter := range p.CurrentVoters {
		if voter.ReplicaID == p.LeaderID {
			leader = voter // its last fetch is the present by its own clock
		}
	}
	for i, replica := range slices.Concat(p.CurrentVoters, p.Observers) {
		m := quorumMember{ID: replica.ReplicaID, Voter: i < len(p.CurrentVoters)}
		if replica.LogEndOffset >= 0 {
			m.Lag = new(max(0, leader.LogEndOffset-replica.LogEndOffset))
		}
		if replica.LastFetchTimestamp > 0 {
			m.SilentMs = new(max(0, leader.LastFetchTimestamp-replica.LastFetchTimestamp))
		}
		q.Members = append(q.Members, m)
	}
	sorting.SortStableFunc(q.Members, func(a, b quorumMember) int { return cmp.Compare(a.ID, b.ID) })
	return q
}

// liveBroker returns the broker that the path names, and the metadata that lists it.
func liveBroker(r *backend.Request) (int32, *kmsg.MetadataResponse, error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return 0, nil, err
	}
	for _, b := range metadata.Brokers {
		if strconv.Itoa(int(b.NodeID)) == r.PathValue("id") {
			return b.NodeID, metadata, nil
		}
	}
	return 0, nil, httpd.Errorf(404, "Broker %q is down or does not exist.", r.PathValue("id"))
}

func brokerConfigs(r *backend.Request) (any, error) {
	if _, _, err := liveBroker(r); err != nil {
		return nil, err
	}
	return r.Settings(r.Context(), client.BrokerConfigs(r.PathValue("id")))
}

type logDir struct {
	Path string `json:"path"`
	// Replicas and Bytes count the topics that the user may describe.
	Replicas int   `json:"replicas"`
	Bytes    int64 `json:"bytes"`
	// Total and Usable are bytes of the volume, or -1.
	Total  int64  `json:"total"`
	Usable int64  `json:"usable"`
	Error  string `json:"error"`
}

func brokerLogDirs(r *backend.Request) (any, error) {
	id, metadata, err := liveBroker(r)
	if err != nil {
		return nil, err
	}
	described, err := r.LogDirs(r.Context(), metadata.Topics, id)
	dirs := []logDir{}
	for _, d := range described[id] {
		dir := logDir{Path: d.Dir, Total: d.TotalBytes, Usable: d.UsableBytes}
		if d.ErrorCode != 0 {
			dir.Error = kerr.TypedErrorForCode(d.ErrorCode).Message
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				dir.Replicas = dir.Replicas + 1
				dir.Bytes = dir.Bytes + p.Size
			}
		}
		dirs = append(dirs, dir)
	}
	return dirs, err
}

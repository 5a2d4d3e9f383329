package doctor

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

func TestBrokersOfTwoReleasesDescribeOneQuorum(t *testing.T) {
	t.Parallel()
	broker := func(version int16, leader int32, directory byte) kmsg.Requestor {
		return adminconn.Route(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
			if kmsg.Key(req.Key()) == kmsg.ApiVersions {
				return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.DescribeQuorum), MaxVersion: version}}}, nil
			}
			p := kmsg.DescribeQuorumResponseTopicPartition{LeaderID: leader, CurrentVoters: []quorumReplica{{ReplicaID: leader, ReplicaDirectoryID: [16]byte{directory}}}}
			full := kmsg.DescribeQuorumResponse{Version: version, Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}},
				Nodes: []kmsg.DescribeQuorumResponseNode{{NodeID: leader, Listeners: []kmsg.DescribeQuorumResponseNodeListener{{Host: "localhost", Port: 9093}}}}}
			resp := &kmsg.DescribeQuorumResponse{Version: version}
			return resp, resp.ReadFrom(full.AppendTo(nil))
		})
	}
	for name, c := range map[string]struct {
		other kmsg.Requestor
		split bool
	}{
		"an older broker":                   {other: broker(1, 1, 1)},
		"an older broker of another quorum": {other: broker(1, 2, 1), split: true},
		"another directory id":              {other: broker(2, 1, 2), split: true},
	} {
		e := &exam{}
		e.compareQuorums(t.Context(), comparableRoutes(t.Context(), map[string]kmsg.Requestor{"a": broker(2, 1, 1), "b": c.other}), 0)
		if e.split != c.split {
			t.Errorf("%s: separate quorums: %t, want %t", name, e.split, c.split)
		}
	}
}

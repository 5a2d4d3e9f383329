package doctor

import (
	"context"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestTwoQuorumsWithOneClusterID(t *testing.T) {
	t.Parallel()
	original := t.TempDir()
	copied := t.TempDir()
	a := testnode.Start(t, kafkatest.Dir(original))
	must(t, a.Stop())
	must(t, os.CopyFS(copied, os.DirFS(original)))
	must(t, a.Restart())
	must(t, a.Stop())
	must(t, a.Restart())
	b := testnode.Start(t, kafkatest.Dir(copied))
	r := connect(t, nil, a.Addr(), b.Addr()).expect(Critical, "separate metadata quorums", a.Addr(), b.Addr(), "recover-quorum#two-quorums-with-one-cluster-id", "barnabas storage rejoin, because giving up the metadata is not enough")
	if last := r.Checks[len(r.Checks)-1]; last != "quorum" {
		t.Errorf("the check %s gave advice from the metadata of one quorum:\n%s", last, lines(r))
	}
}

func TestOnlyQuorumsThatLastSideBySideAreSeparate(t *testing.T) {
	t.Parallel()
	// In each view, all voters last fetched at one time.
	view := func(leader, epoch int32, fetched int64, voters ...int32) (p kmsg.DescribeQuorumResponseTopicPartition) {
		p.LeaderID = leader
		p.LeaderEpoch = epoch
		for _, id := range voters {
			p.CurrentVoters = append(p.CurrentVoters, quorumReplica{ReplicaID: id, LastFetchTimestamp: fetched})
		}
		return p
	}
	type views = []kmsg.DescribeQuorumResponseTopicPartition
	steady := func(leader, epoch int32, voters ...int32) views {
		return views{view(leader, epoch, 1, voters...), view(leader, epoch, 2, voters...), view(leader, epoch, 3, voters...)}
	}
	route := func(list views) kmsg.Requestor {
		return adminconn.Route(func(context.Context, kmsg.Request) (kmsg.Response, error) {
			next := list[:1]
			list = list[1:]
			return &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: next}}}, nil
		})
	}
	current := steady(2, 5, 1, 2, 3)
	old := steady(1, 4, 1, 2, 3)
	reformatted := steady(2, 5, 1, 2, 3)
	for _, v := range reformatted {
		v.CurrentVoters[1].ReplicaDirectoryID[0] = 1
	}
	for name, c := range map[string]struct {
		other views
		split bool
	}{
		"one quorum":           {other: current},
		"an election":          {other: views{old[0], current[1], current[2]}},
		"a slow election":      {other: views{old[0], old[1], current[2]}},
		"a replaced leader":    {other: views{old[0], old[1], old[1]}},
		"a voter change":       {other: views{view(2, 5, 1, 1, 2), current[1], current[2]}},
		"no leader":            {other: views{{ErrorCode: kerr.NotLeaderForPartition.Code}}},
		"a standalone voter":   {other: steady(1, 1, 1), split: true},
		"old voters":           {other: old, split: true},
		"another directory id": {other: reformatted, split: true},
	} {
		e := &exam{report: Report{Status: OK}}
		e.compareQuorums(t.Context(), map[string]kmsg.Requestor{"a": route(current), "b": route(c.other)}, 0)
		if e.split != c.split || (e.snapshot().Status == Critical) != c.split {
			t.Errorf("%s: separate quorums: %t, want %t:\n%s", name, e.split, c.split, lines(&e.report))
		}
	}
}

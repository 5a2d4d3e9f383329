package group

import (
	"barnabas/internal/base/ptr"
	"barnabas/internal/broker/coordinator/streamsgroup"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// mayCommitStreams returns why a streams group refuses a commit. A member may commit with
// an earlier epoch for the tasks that it has had since then, because its heartbeats and its
// commits come from different threads.
func mayCommitStreams(g *streamsgroup.Group, req *kmsg.OffsetCommitRequest) kafka.ErrorCode {
	if req.Generation < 0 && g.Size() == 0 {
		return kafka.ErrNone
	}
	m := g.Member(req.MemberID)
	switch {
	case m == nil:
		return kafka.ErrUnknownMemberID
	case req.Version < 9:
		return kafka.ErrUnsupportedVersion
	case req.Generation == m.Epoch:
		return kafka.ErrNone
	case req.Generation > m.Epoch:
		return kafka.ErrStaleMemberEpoch
	}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			if !g.MayCommit(m, req.Generation, t.Topic, t.Partitions[j].Partition) {
				return kafka.ErrStaleMemberEpoch
			}
		}
	}
	return kafka.ErrNone
}

// mayCommitStreamsInTransaction is mayCommitStreams for TxnOffsetCommit, whose versions
// before 6 know only generations.
func mayCommitStreamsInTransaction(g *streamsgroup.Group, r *TransactionalCommit) kafka.ErrorCode {
	if namesNobody(r.Offsets) {
		return kafka.ErrNone
	}
	code := mayCommitStreams(g, r.Offsets)
	if code == kafka.ErrStaleMemberEpoch && !r.ByIDs {
		return kafka.ErrIllegalGeneration
	}
	return code
}

// mayFetchStreams returns why a streams group refuses to return its offsets.
func mayFetchStreams(g *streamsgroup.Group, req *kmsg.OffsetFetchRequestGroup) kafka.ErrorCode {
	if req.MemberID == nil && req.MemberEpoch < 0 {
		return kafka.ErrNone
	}
	switch m := g.Member(ptr.Value(req.MemberID)); {
	case m == nil:
		return kafka.ErrUnknownMemberID
	case m.Epoch != req.MemberEpoch:
		return kafka.ErrStaleMemberEpoch
	}
	return kafka.ErrNone
}

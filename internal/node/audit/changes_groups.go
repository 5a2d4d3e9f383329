package audit

import (
	"cmp"

	"barnabas/internal/base/phrase"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func deleteGroups(resp *kmsg.DeleteGroupsResponse, emit emit) {
	for _, g := range resp.Groups {
		emit(groupPrefix+g.Group, nil, g.ErrorCode)
	}
}

func deleteOffsets(req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse, emit emit) {
	if resp.ErrorCode != 0 {
		emit(groupPrefix+req.Group, nil, resp.ErrorCode)
		return
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			emit(groupPrefix+req.Group, details{"topic": phrase.Shorten(t.Topic, maxText), "partition": p.Partition}, p.ErrorCode)
		}
	}
}

// setOffsets describes a commit by a client that is not a member of the group. It leaves out the offsets,
// so that the commits of one consumer are equal events. A topic has an error only if no partition of it succeeded.
func setOffsets(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, emit emit) {
	if req.Generation >= 0 {
		return
	}
	for _, t := range resp.Topics {
		var code int16
		for _, p := range t.Partitions {
			code = p.ErrorCode
			if code == 0 {
				break
			}
		}
		emit(groupPrefix+req.Group, details{"topic": phrase.Shorten(cmp.Or(t.Topic, kafka.UUID(t.TopicID).String()), maxText)}, code)
	}
}

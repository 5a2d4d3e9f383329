package api

import (
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteGroups serves DeleteGroups v0-v3; v3 has texts (KIP-1331). A group that is
// named twice is deleted once; those that the client may not delete come last.
func (b *Broker) deleteGroups(c *call) {
	req := c.Msg.(*kmsg.DeleteGroupsRequest)
	var asked []string
	var refused []kmsg.DeleteGroupsResponseGroup
	seen := map[string]struct{}{}
	for _, id := range req.Groups {
		if _, twice := seen[id]; twice {
			continue
		}
		seen[id] = struct{}{}
		if c.mayGroup(kmsg.ACLOperationDelete, id) {
			asked = append(asked, id)
		} else {
			refused = append(refused, deletion(id, kafka.ErrGroupAuthorizationFailed))
		}
	}
	answers := make([]kmsg.DeleteGroupsResponseGroup, len(asked))
	all := newGathering(len(asked), func() {
		resp := kmsg.NewPtrDeleteGroupsResponse()
		resp.Groups = append(answers, refused...)
		c.ReplyMessage(resp)
	})
	fromImporter := c.isFromImporter()
	for i, id := range asked {
		answer := func(code kafka.ErrorCode) {
			answers[i] = deletion(id, code)
			all.done()
		}
		b.withGroup(id, func(core *group.Core, now time.Time) machine.Decision {
			if code, text := deletionRefusal(b.Image(), id, fromImporter); code != kafka.ErrNone {
				answers[i] = kmsg.DeleteGroupsResponseGroup{Group: id, ErrorCode: int16(code), ErrorMessage: text}
				all.done()
				return machine.Decision{}
			}
			if fromImporter {
				core.ExpireMembers(now, id) // The importer repeats the request until they are gone.
			}
			if core.IsShare(id) {
				b.ShareOffsets.DeleteGroup(id, answer)
				return machine.Decision{}
			}
			return core.Delete(id, answer)
		}, answer)
	}
}

func deletion(id string, code kafka.ErrorCode) kmsg.DeleteGroupsResponseGroup {
	g := kmsg.NewDeleteGroupsResponseGroup()
	g.Group, g.ErrorCode = id, int16(code)
	return g
}

package api

import (
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroupTopologyDescriptionUpdate serves StreamsGroupTopologyDescriptionUpdate v0
// (KIP-1331) as an Apache Kafka broker without a plug-in does: it stores no description. A
// client sends one only if a heartbeat of another coordinator asked for it.
func (b *Broker) streamsGroupTopologyDescriptionUpdate(c *call) {
	req := c.Msg.(*kmsg.StreamsGroupTopologyDescriptionUpdateRequest)
	resp := kmsg.NewPtrStreamsGroupTopologyDescriptionUpdateResponse()
	resp.ErrorCode = int16(kafka.ErrUnsupportedVersion)
	switch {
	case !b.servesStreamsGroups():
	case !c.mayGroup(kmsg.ACLOperationRead, req.Group):
		resp.ErrorCode = int16(kafka.ErrGroupAuthorizationFailed)
	default:
		resp.ErrorMessage = new("The broker has no streams group topology description plugin configured.")
	}
	c.ReplyMessage(resp)
}

package api

import (
	"barnabas/internal/kraft/controller"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// electLeaders serves ElectLeaders v0-v2.
func (c *Controller) electLeaders(call *call) {
	req := call.Msg.(*kmsg.ElectLeadersRequest)
	if !call.mayCluster(kmsg.ACLOperationAlter) {
		call.ReplyMessage(controller.ElectLeadersError(req, kafka.ErrClusterAuthorizationFailed, new(textClusterRefused)))
		return
	}
	c.Controller.ElectLeaders(call.context(), req, func(resp *kmsg.ElectLeadersResponse) { call.ReplyMessage(resp) })
}

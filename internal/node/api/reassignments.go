package api

import (
	"barnabas/internal/kraft/controller"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterPartitionReassignments serves AlterPartitionReassignments v0-v1.
func (c *Controller) alterPartitionReassignments(call *call) {
	req := call.Msg.(*kmsg.AlterPartitionAssignmentsRequest)
	if !call.mayCluster(kmsg.ACLOperationAlter) {
		call.ReplyMessage(controller.AlterPartitionReassignmentsError(req, kafka.ErrClusterAuthorizationFailed, new(textClusterRefused)))
		return
	}
	c.Controller.AlterPartitionReassignments(call.context(), req, func(resp *kmsg.AlterPartitionAssignmentsResponse) { call.ReplyMessage(resp) })
}

// listPartitionReassignments serves ListPartitionReassignments v0.
func (c *Controller) listPartitionReassignments(call *call) {
	req := call.Msg.(*kmsg.ListPartitionReassignmentsRequest)
	if !call.mayCluster(kmsg.ACLOperationDescribe) {
		call.ReplyMessage(controller.ListPartitionReassignmentsError(req, kafka.ErrClusterAuthorizationFailed, new(textClusterRefused)))
		return
	}
	c.Controller.ListPartitionReassignments(call.context(), req, func(resp *kmsg.ListPartitionReassignmentsResponse) { call.ReplyMessage(resp) })
}

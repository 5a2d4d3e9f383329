package shareoffsets

import (
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteOffsets serves DeleteShareGroupOffsets: it deletes the state of whole topics of a group
// without members.
func (c *Coordinator) DeleteOffsets(req *kmsg.DeleteShareGroupOffsetsRequest, reply func(*kmsg.DeleteShareGroupOffsetsResponse)) {
	if !c.change(req.GroupID, func() { reply(c.deleteOffsets(req)) }) {
		reply(refusedDelete(errBusy()))
	}
}

func refusedDelete(err sharestate.Error) *kmsg.DeleteShareGroupOffsetsResponse {
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	resp.ErrorCode, resp.ErrorMessage = fields(err)
	return resp
}

func (c *Coordinator) deleteOffsets(req *kmsg.DeleteShareGroupOffsetsRequest) *kmsg.DeleteShareGroupOffsetsResponse {
	topics := c.o.Topics()
	named := map[kafka.UUID]bool{}
	for _, rt := range req.Topics {
		if t, exists := topics.ByName(rt.Topic); exists {
			named[t.ID] = true
		}
	}
	outcomes, err := c.deleteState(req.GroupID, func(topic kafka.UUID) bool { return named[topic] })
	if err.Code != kafka.ErrNone {
		return refusedDelete(err)
	}
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	for _, rt := range req.Topics {
		out := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: rt.Topic}
		t, exists := topics.ByName(rt.Topic)
		outcome, hadState := outcomes[t.ID]
		switch {
		case !exists:
			outcome = errNoPartition()
		case !hadState:
			outcome = sharestate.Error{Code: kafka.ErrUnknownTopicOrPartition, Message: "There is no offset information to delete."}
		default:
			out.TopicID = t.ID
		}
		out.ErrorCode, out.ErrorMessage = fields(outcome)
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// DeleteGroup deletes the state of a share group without members, and then the group.
func (c *Coordinator) DeleteGroup(id string, reply func(kafka.ErrorCode)) {
	if !c.change(id, func() { reply(c.deleteGroup(id).Code) }) {
		reply(errBusy().Code)
	}
}

func (c *Coordinator) deleteGroup(id string) sharestate.Error {
	outcomes, err := c.deleteState(id, func(kafka.UUID) bool { return true })
	if err.Code != kafka.ErrNone {
		return err
	}
	for _, err := range outcomes {
		if err.Code != kafka.ErrNone {
			return err
		}
	}
	return c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
		return core.Delete(id, func(code kafka.ErrorCode) { done(group.ShareStep{Error: sharestate.Error{Code: code}}) })
	}).Error
}

// deleteState runs the three steps. It returns the outcome of each chosen topic that had state,
// or an error of the group's coordinator. A topic that fails stays marked as deleting.
func (c *Coordinator) deleteState(id string, chosen func(kafka.UUID) bool) (map[kafka.UUID]sharestate.Error, sharestate.Error) {
	begun := c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
		return core.BeginShareDeletion(id, chosen, done)
	})
	if begun.Error.Code != kafka.ErrNone {
		return nil, begun.Error
	}
	results := c.each(id, begun.Partitions, func(key sharestate.Key, done func(sharestate.State, sharestate.Error)) {
		c.o.Store.Delete(key, withoutState(done))
	})
	deleted, outcomes := splitTopics(id, begun.Partitions, results)
	for _, t := range deleted {
		outcomes[t.ID] = sharestate.Error{}
	}
	return outcomes, c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
		return core.EndShareDeletion(id, deleted, done)
	}).Error
}

package api

import (
	"slices"
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/runtime"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A standby marks the groups of its backup with kafka.StandbyGroupKey. Consumers that are refused get
// COORDINATOR_LOAD_IN_PROGRESS, which all clients retry without dropping a position, so they go on after the
// promotion. An error of authorization or an unknown one would end most of them. The requests that only tools send
// get POLICY_VIOLATION, so that those do not wait.
//
// Joins and commits are checked on the coordinator's executor. So none that has passed the check can take effect after
// the follower has emptied the group.

const (
	textFollowedGroup = "This cluster is a standby, and the group is in its backup. It can be used here after barnabas cluster promote."
	textFollowedTopic = "This cluster is a standby for one of the topics. The group can use it here after barnabas cluster promote."
	textReleasedTopic = "The client id " + kafka.ImportClientID + " changes offsets only in topics that are held for a restore."
)

func standbyMarkOf(img *image.Image, id string) string {
	mark, _ := img.Configs.Value(image.ConfigResource{Type: image.GroupResource, Name: id}, kafka.StandbyGroupKey)
	return mark
}

// isFromImporter reports whether a request is that of a restore, or of a standby's follower.
func (c *call) isFromImporter() bool {
	return c.Header.ClientID == kafka.ImportClientID && c.mayCluster(kmsg.ACLOperationAlter)
}

// offsetChange is a request that sets or deletes offsets of a group.
type offsetChange struct {
	group        string
	fromImporter bool
	// namesAny reports whether one of the request's topics matches.
	namesAny func(match func(topic string) bool) bool
}

func offsetChangeOf[T any](c *call, id string, topics []T, nameOf func(T) string) offsetChange {
	namesAny := func(match func(string) bool) bool {
		return slices.ContainsFunc(topics, func(t T) bool { return match(nameOf(t)) })
	}
	return offsetChange{group: id, fromImporter: c.isFromImporter(), namesAny: namesAny}
}

// refusal returns why a standby refuses the change, or "". An importer is limited to held topics, so that a follower
// which was suspended during a promotion cannot move a group that is in use.
func (o offsetChange) refusal(img *image.Image) string {
	isHeld := func(topic string) bool {
		held, _ := img.Configs.Value(image.ConfigResource{Type: image.TopicResource, Name: topic}, kafka.RestoreInProgressKey)
		return held == "true"
	}
	switch mark := standbyMarkOf(img, o.group); {
	case o.fromImporter && o.namesAny(func(topic string) bool { return !isHeld(topic) }):
		return textReleasedTopic
	case o.fromImporter:
	case mark == kafka.GroupFollowed:
		return textFollowedGroup
	case mark == kafka.GroupPromoted && o.namesAny(isHeld):
		return textFollowedTopic
	}
	return ""
}

// withCommittingGroup is withGroup for a commit.
func (b *Broker) withCommittingGroup(change offsetChange, commit runtime.Operation[*group.Core], refuse func(kafka.ErrorCode)) {
	b.withGroup(change.group, func(core *group.Core, now time.Time) machine.Decision {
		switch {
		case change.refusal(b.Image()) == "":
			return commit(core, now)
		case change.fromImporter:
			refuse(kafka.ErrPolicyViolation)
		default:
			refuse(kafka.ErrCoordinatorLoadInProgress)
		}
		return machine.Decision{}
	}, refuse)
}

// joiningEpoch is the member epoch of a heartbeat that joins a group. A lower one leaves it.
const joiningEpoch = 0

// withMemberGroup is withGroup for JoinGroup, and for a heartbeat that has a member epoch. A member from before the
// group was marked is told that it is unknown, so that it gives up its partitions and tries to join.
func (b *Broker) withMemberGroup(id string, epoch int32, op runtime.Operation[*group.Core], refuse func(code kafka.ErrorCode, text string)) {
	b.withGroup(id, func(core *group.Core, now time.Time) machine.Decision {
		switch {
		case epoch < joiningEpoch || standbyMarkOf(b.Image(), id) != kafka.GroupFollowed:
			return op(core, now)
		case epoch == joiningEpoch:
			refuse(kafka.ErrCoordinatorLoadInProgress, textFollowedGroup)
		default:
			refuse(kafka.ErrUnknownMemberID, textFollowedGroup)
		}
		return machine.Decision{}
	}, func(code kafka.ErrorCode) { refuse(code, "") })
}

// deletionRefusal returns the error of a standby for the deletion of a group. An importer deletes only a followed
// group. It tries again otherwise, because this broker may not have the mark yet.
func deletionRefusal(img *image.Image, id string, fromImporter bool) (code kafka.ErrorCode, text *string) {
	switch followed := standbyMarkOf(img, id) == kafka.GroupFollowed; {
	case fromImporter && !followed:
		return kafka.ErrCoordinatorLoadInProgress, nil
	case !fromImporter && followed:
		return kafka.ErrPolicyViolation, new(textFollowedGroup)
	}
	return kafka.ErrNone, nil
}

package client

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
)

// consumerMember is the state of a member with group.protocol=consumer (KIP-848).
type consumerMember struct {
	interval      time.Duration // between heartbeats, as the coordinator says
	subscribed    bool          // a poll has set names and regex
	names         []string
	regex         string
	target        partitionsByID // the coordinator's assignment; nil before the first
	targetChanged bool
	owned         partitionsByID // the part of target that a poll has applied; nil before the first
	reported      bool           // the coordinator knows names, regex and owned
}

// partitionsByID holds sorted partition numbers by topic id.
type partitionsByID map[[16]byte][]int32

func (a partitionsByID) equal(b partitionsByID) bool {
	return (a == nil) == (b == nil) && maps.EqualFunc(a, b, slices.Equal)
}

// The member epochs with a special meaning in ConsumerGroupHeartbeat.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2
)

// reconcileLocked moves the assignment toward the coordinator's target and reports
// whether there was anything to do. Topics whose names are not known yet follow later.
func (c *Consumer) reconcileLocked(m *member) bool {
	if !m.metadataChanged && !m.targetChanged {
		return false
	}
	m.metadataChanged = false
	m.targetChanged = false
	var names []string
	regex := c.subscription.regex
	if regex == "" {
		if c.subscription.pattern != nil && !c.metadata.allTopics {
			return true
		}
		names = c.subscribedTopicsLocked()
	}
	if !m.subscribed || regex != m.regex || !slices.Equal(m.names, names) {
		m.subscribed = true
		m.names = names
		m.regex = regex
		m.reported = false
		m.beatNow()
	}
	if m.target == nil {
		return true
	}
	owned := partitionsByID{}
	named := map[string][]int32{}
	for name, t := range c.metadata.topics {
		if numbers, ok := m.target[t.id]; ok && t.err == nil && c.subscription.includes(name) {
			owned[t.id] = numbers
			named[name] = numbers
		}
	}
	if len(owned) < len(m.target) {
		c.metadata.stale = true
		c.advanceLocked()
		if len(owned) == 0 && len(c.partitions) == 0 {
			return true
		}
	}
	if owned.equal(m.owned) {
		return true
	}
	partitions := flat(named)
	if !c.revokeLocked(m, c.notInLocked(partitions)) {
		m.targetChanged = true
		return true
	}
	if !m.lost {
		m.owned = owned
		m.reported = false
		m.beatNow()
		c.assignLocked(partitions)
	}
	return true
}

// consumerHeartbeatLocked builds a heartbeat. Fields that the coordinator knows are left out.
func (c *Consumer) consumerHeartbeatLocked(m *member) *kmsg.ConsumerGroupHeartbeatRequest {
	if m.id == "" {
		var id [16]byte
		_, _ = rand.Read(id[:]) // it never fails
		m.id = base64.RawURLEncoding.EncodeToString(id[:])
	}
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group = c.group.GroupID
	request.MemberID = m.id
	request.MemberEpoch = max(m.generation, joinEpoch)
	request.InstanceID = ptr.OrNil(c.group.InstanceID)
	if m.reported && m.generation > joinEpoch {
		return request
	}
	m.reported = true
	request.RackID = ptr.OrNil(c.rack)
	request.ServerAssignor = c.serverAssignor
	request.RebalanceTimeoutMillis = int32(c.pollLimit.Milliseconds())
	request.SubscribedTopicNames = append([]string{}, m.names...)
	request.SubscribedTopicRegex = new(m.regex)
	if m.regex == "" && m.generation <= joinEpoch {
		request.SubscribedTopicRegex = nil
	}
	request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for id, numbers := range m.owned {
		request.Topics = append(request.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: id, Partitions: numbers})
	}
	return request
}

// consumerHeartbeat sends one heartbeat and returns the time until the next.
func (c *Consumer) consumerHeartbeat(m *member) (time.Duration, error) {
	c.mu.Lock()
	idle := m.lost || m.fatal != nil || !m.subscribed
	interval := max(m.interval, time.Second)
	c.mu.Unlock()
	if idle {
		return interval, nil
	}
	// The member gets its id only when a coordinator is known, so that Close has nothing
	// to leave if there never was one.
	_, err := c.findCoordinator(m.stop)
	var response *kmsg.ConsumerGroupHeartbeatResponse
	sent := time.Now()
	if err == nil {
		c.mu.Lock()
		c.awaitRevokedCommitLocked(m.stop, m)
		request := c.consumerHeartbeatLocked(m)
		c.mu.Unlock()
		ctx, cancel := c.heartbeatContext(m)
		defer cancel()
		response, err = c.sendConsumerHeartbeat(ctx, request)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.applyHeartbeatLocked(m, response)
		m.setConfirmed(sent)
		return m.interval, nil
	case endsMembership(err):
		c.loseMembershipLocked(m, err)
	default:
		m.reported = false
		c.noteRequestErrorLocked(refusal("group "+c.group.GroupID, err, ""))
	}
	return interval, err
}

func (c *Consumer) applyHeartbeatLocked(m *member, response *kmsg.ConsumerGroupHeartbeatResponse) {
	if response.MemberID != nil && *response.MemberID != "" {
		m.id = *response.MemberID
	}
	m.generation = response.MemberEpoch
	m.identity.MemberID = m.id
	m.identity.GenerationID = m.generation
	m.interval = max(time.Duration(response.HeartbeatIntervalMillis)*time.Millisecond, time.Millisecond)
	if response.Assignment != nil {
		target := partitionsByID{}
		for _, t := range response.Assignment.Topics {
			if len(t.Partitions) > 0 {
				target[t.TopicID] = slices.Sorted(slices.Values(t.Partitions))
			}
		}
		if !target.equal(m.target) {
			// The coordinator waits for an acknowledgement even if owned does not change.
			m.target = target
			m.targetChanged = true
			m.reported = false
		}
	}
	c.notifyLocked()
}

func (c *Consumer) sendConsumerHeartbeat(ctx context.Context, request *kmsg.ConsumerGroupHeartbeatRequest) (response *kmsg.ConsumerGroupHeartbeatResponse, err error) {
	err = c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err = request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(response.ErrorCode)
		if err != nil && response.ErrorMessage != nil {
			return fmt.Errorf("%w (%s)", err, *response.ErrorMessage)
		}
		return err
	})
	return response, err
}

func (c *Consumer) leaveConsumerGroup(ctx context.Context, id string) error {
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group = c.group.GroupID
	request.MemberID = id
	request.MemberEpoch = leaveEpoch
	if c.group.InstanceID != "" {
		request.InstanceID = &c.group.InstanceID
		request.MemberEpoch = staticLeaveEpoch
	}
	_, err := c.sendConsumerHeartbeat(ctx, request)
	return err
}

package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/classicgroup"
)

// classicMember is the state of a member with group.protocol=classic.
type classicMember struct {
	rejoin         string   // why the member must join again; empty if it need not
	topics         []string // the subscription, sorted, with a pattern resolved
	join           *groupJoin
	awaitsJoin     bool   // a JoinGroup request is in flight, which replaces heartbeats
	task           func() // an assignor's work, for the next poll
	synced         *syncedAssignment
	previous       []TopicPartition // the last assignment, for sticky assignors
	assignedCounts map[string]int   // on the leader: the partitions of each topic that it assigned
	notBefore      time.Time        // of the next join, after an error

	firstGeneration int32 // of a static member's first assignment; 0 before it
}

// groupJoin is a JoinGroup and SyncGroup exchange in progress.
type groupJoin struct {
	cancel  context.CancelFunc
	request *kmsg.JoinGroupRequest
}

// syncedAssignment is an assignment that no poll has applied yet.
type syncedAssignment struct {
	MemberAssignment
	assignor groupAssignor
	// incomplete is true if the group needs a rebalance to read all of this member's topics.
	incomplete bool
}

const consumerProtocolType = "consumer"

func (c *Consumer) classicRequests() classicgroup.Requests {
	return classicgroup.Requests{Group: c.group.GroupID, ProtocolType: consumerProtocolType, InstanceID: ptr.OrNil(c.group.InstanceID),
		SessionTimeout: c.sessionTimeout, RebalanceTimeout: c.pollLimit}
}

// stepClassicLocked takes the next step of a rebalance and reports whether there was one.
func (c *Consumer) stepClassicLocked(m *member) bool {
	switch {
	case m.metadataChanged:
		m.metadataChanged = false
		c.checkTopicsLocked(m)
	case m.task != nil:
		task := m.task
		m.task = nil
		c.unlocked(task)
	case m.synced != nil:
		c.applyAssignmentLocked(m)
	case m.rejoin == "", m.join != nil, len(c.pending) > 0, c.subscription.pattern != nil && !c.metadata.allTopics:
		return false
	case time.Now().Before(m.notBefore):
		c.advanceAtLocked(m.notBefore)
		return false
	default:
		c.startJoinLocked(m)
	}
	return true
}

// checkTopicsLocked asks for a rebalance if the subscribed topics have changed or, on the
// leader, the number of partitions of any member's topic.
func (c *Consumer) checkTopicsLocked(m *member) {
	if topics := c.subscribedTopicsLocked(); !slices.Equal(topics, m.topics) {
		m.topics = topics
		m.rejoin = "the subscription has changed"
	}
	for name, count := range m.assignedCounts {
		if t := c.metadata.topics[name]; (t != nil && len(t.partitions) != count) || (t == nil && c.metadata.allTopics && count > 0) {
			m.assignedCounts = nil
			m.rejoin = "the partitions of topic " + name + " have changed"
		}
	}
}

// startJoinLocked gives up what the rebalance protocol demands and starts to join.
func (c *Consumer) startJoinLocked(m *member) {
	giveUp := c.assignmentLocked()
	if c.cooperative {
		giveUp = slices.DeleteFunc(giveUp, func(tp TopicPartition) bool { return slices.Contains(m.topics, tp.Topic) })
	}
	if !c.revokeLocked(m, giveUp) || m.lost {
		return
	}
	request := c.classicRequests().Join(m.id, m.rejoin)
	own := ownSubscription{topics: m.topics, owned: c.assignmentLocked(), previous: m.previous, generation: m.identity.GenerationID, rack: c.rack}
	if m.generation < 0 {
		own.generation = -1
	}
	m.rejoin = ""
	c.unlocked(func() {
		for _, a := range c.assignors {
			request.Protocols = append(request.Protocols, kmsg.JoinGroupRequestProtocol{Name: a.name(), Metadata: a.subscription(own)})
		}
	})
	if m.lost {
		return
	}
	ctx, cancel := context.WithCancel(m.stop)
	join := &groupJoin{cancel: cancel, request: request}
	m.join = join
	m.awaitsJoin = true
	m.assignedCounts = nil
	c.tasks.Go(func() {
		defer cancel()
		c.mu.Lock()
		c.awaitRevokedCommitLocked(ctx, m)
		c.mu.Unlock()
		synced, err := c.joinAndSync(ctx, m, join)
		c.mu.Lock()
		defer c.mu.Unlock()
		if m.join == join {
			c.finishJoinLocked(m, synced, err)
		}
	})
}

func (c *Consumer) finishJoinLocked(m *member, synced *syncedAssignment, err error) {
	m.join = nil
	m.awaitsJoin = false
	m.task = nil
	c.notifyLocked()
	_, ofAssignor := errors.AsType[*assignorError](err)
	switch {
	case err == nil:
		m.synced = synced
		m.identity.MemberID = m.id
		m.identity.GenerationID = m.generation
		if m.confirmChanged != nil { // no heartbeat was sent during the join
			m.beatNow()
		}
	case m.stop.Err() != nil:
	case ofAssignor:
		m.notBefore = time.Now().Add(c.backoff(1))
		m.rejoin = "the assignor failed"
		c.noteLocked(err)
	case endsMembership(err):
		c.loseMembershipLocked(m, err)
	case errors.Is(err, kerr.RebalanceInProgress):
		m.rejoin = "the group is rebalancing again"
	default:
		m.notBefore = time.Now().Add(c.backoff(1))
		m.rejoin = "the last attempt to join failed"
		c.noteRequestErrorLocked(refusal("group "+c.group.GroupID, err, ""))
	}
}

// joinAndSync joins the group, assigns its partitions if this member is the leader, and
// returns the member's assignment.
func (c *Consumer) joinAndSync(ctx context.Context, m *member, join *groupJoin) (*syncedAssignment, error) {
	var joined *kmsg.JoinGroupResponse
	var err error
	for attempt := 1; ; attempt++ {
		joined, err = c.sendJoin(ctx, m, join)
		if err == nil {
			break
		}
		if !errors.Is(err, kerr.MemberIDRequired) && (!transient(err) || !retry.Sleep(ctx, c.backoff(attempt))) {
			return nil, err
		}
	}
	i := slices.IndexFunc(c.assignors, func(a groupAssignor) bool { return joined.Protocol != nil && a.name() == *joined.Protocol })
	if i < 0 {
		return nil, fmt.Errorf("the coordinator chose an assignor that the consumer did not offer: %w", kerr.InconsistentGroupProtocol)
	}
	request := c.classicRequests().Sync(joined)
	if joined.LeaderID == joined.MemberID {
		request.GroupAssignment, err = c.assignAsLeader(ctx, m, join, c.assignors[i], joined)
		if err != nil {
			return nil, err
		}
	}
	synced := &syncedAssignment{assignor: c.assignors[i]}
	err = c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		if response.ErrorCode != 0 {
			return kerr.ErrorForCode(response.ErrorCode)
		}
		if len(response.MemberAssignment) > 0 {
			synced.MemberAssignment, err = synced.assignor.parseAssignment(response.MemberAssignment)
		}
		return err
	})
	if err == nil && (joined.LeaderID != joined.MemberID || joined.SkipAssignment) {
		synced.incomplete = c.inheritsTooLittle(ctx, m, synced.assignor)
	}
	return synced, err
}

func (c *Consumer) sendJoin(ctx context.Context, m *member, join *groupJoin) (response *kmsg.JoinGroupResponse, err error) {
	request := *join.request
	c.mu.Lock()
	request.MemberID = m.id
	c.mu.Unlock()
	err = c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err = request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case m.join != join:
		return nil, context.Canceled
	case err == nil:
		m.id = response.MemberID
		m.generation = response.Generation
		m.awaitsJoin = false
	case errors.Is(err, kerr.MemberIDRequired):
		m.id = response.MemberID
	}
	return response, err
}

// assignAsLeader computes the assignment of the whole group from fresh metadata.
func (c *Consumer) assignAsLeader(ctx context.Context, m *member, join *groupJoin, assignor groupAssignor, joined *kmsg.JoinGroupResponse) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	plan, err := assignor.plan(joined)
	if err != nil {
		return nil, &assignorError{name: assignor.name(), err: err}
	}
	request := topicsRequest(plan.topics)
	request.AllowAutoTopicCreation = c.autoCreate
	metadata, err := c.loadMetadata(ctx, request)
	if err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for name, t := range metadata.topics {
		counts[name] = len(t.partitions)
	}
	var assignments []kmsg.SyncGroupRequestGroupAssignment
	done := make(chan struct{})
	assign := func() {
		defer close(done)
		if !joined.SkipAssignment { // a static leader that returns keeps the group's assignment (KIP-814)
			assignments, err = plan.assign(metadata)
		}
	}
	c.mu.Lock()
	if m.join == join {
		m.assignedCounts = counts
		// The cache may be older than counts, which would look like a change.
		c.metadata.topics = maps.Clone(c.metadata.topics)
		if c.metadata.topics != nil {
			maps.Copy(c.metadata.topics, metadata.topics)
		}
		c.metadata.requestNow()
		c.advanceLocked()
		if plan.inPoll {
			m.task = assign
		}
	}
	c.mu.Unlock()
	if !plan.inPoll {
		assign()
	}
	if !awaitClosed(ctx, done) {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, &assignorError{name: assignor.name(), err: err}
	}
	return assignments, nil
}

// applyAssignmentLocked makes the result of a join the consumer's assignment. With the
// cooperative protocol, revoked partitions need a second rebalance to reach their new owners.
func (c *Consumer) applyAssignmentLocked(m *member) {
	if c.rejectInheritedLocked(m) {
		return
	}
	synced := m.synced
	revoked := c.notInLocked(synced.Partitions)
	if !c.revokeLocked(m, revoked) || m.lost {
		return
	}
	m.synced = nil
	m.previous = synced.Partitions
	if len(revoked) > 0 {
		m.rejoin = "partitions were revoked"
	} else if synced.incomplete {
		m.rejoin = "a subscribed partition has no owner"
	}
	identity := m.identity
	c.unlocked(func() { c.note(synced.assignor.assigned(synced.MemberAssignment, identity)) })
	c.assignLocked(synced.Partitions)
}

// classicHeartbeat sends one heartbeat and returns the time until the next.
func (c *Consumer) classicHeartbeat(m *member) (time.Duration, error) {
	c.mu.Lock()
	request := c.classicRequests().Heartbeat(m.id, m.generation)
	idle := m.generation < 0 || m.awaitsJoin
	c.mu.Unlock()
	if idle {
		return c.heartbeatInterval, nil
	}
	ctx, cancel := c.heartbeatContext(m)
	defer cancel()
	sent := time.Now()
	err := c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if (err == nil || errors.Is(err, kerr.RebalanceInProgress)) && m.generation == request.Generation && m.id == request.MemberID {
		m.setConfirmed(sent)
	}
	switch {
	case err == nil, m.generation != request.Generation, m.id != request.MemberID, m.awaitsJoin:
	case errors.Is(err, kerr.RebalanceInProgress):
		if m.join == nil && m.rejoin == "" {
			m.rejoin = "the group is rebalancing"
			c.notifyLocked()
		}
	case endsMembership(err):
		c.loseMembershipLocked(m, err)
	case transient(err):
		return c.heartbeatInterval, err
	default:
		c.noteRequestErrorLocked(refusal("group "+c.group.GroupID, err, ""))
	}
	return c.heartbeatInterval, nil
}

func (c *Consumer) leaveClassicGroup(ctx context.Context, id, reason string) error {
	request := c.classicRequests().Leave(id, reason)
	return c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		return classicgroup.LeaveError(response)
	})
}

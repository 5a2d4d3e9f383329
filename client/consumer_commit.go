package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
)

// offsetCommit is one commit. Commits are sent one at a time, in the order of their calls.
type offsetCommit struct {
	offsets  Offsets
	member   *member // nil for a consumer that is in no group
	losses   int     // member.losses at the call
	releases int     // member.releases at the call
	identity GroupMetadata
	turn     <-chan struct{} // closed when the previous commit has ended; may be nil
	ended    chan struct{}

	topicIDs    map[TopicPartition][16]byte // of the topics that the offsets belong to, where known
	ofPositions bool                        // the application has named no offsets
}

// CommitSync commits offsets and waits for the result (commitSync). Nil commits the
// position of every assigned partition, which covers all that Poll has returned, or all that
// the handler of Consume has finished. An offset is the next one to read: that of the last
// processed record plus one.
//
// It retries for default.api.timeout.ms. ErrCommitFailed means that the consumer is no
// longer a member of the group. ErrRebalanceInProgress means that it must poll first.
func (c *Consumer) CommitSync(ctx context.Context, offsets Offsets) error {
	defer c.runCallbacks()
	c.mu.Lock()
	commit, err := c.queueCommitLocked(offsets)
	c.mu.Unlock()
	if commit == nil {
		return err
	}
	limited, cancel := c.limited(ctx)
	defer cancel()
	err = c.runCommit(limited, commit, transient)
	return outOfTime(ctx, err, "commit to group "+c.group.GroupID)
}

// CommitAsync commits offsets without waiting and without retrying (commitAsync). Nil
// commits the position of every assigned partition. The callback, which may be nil, runs
// within a later Poll, CommitSync, Unsubscribe or Close.
func (c *Consumer) CommitAsync(offsets Offsets, done func(Offsets, error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.commitAsyncLocked(offsets, func(offsets Offsets, err error) {
		if done != nil {
			c.callbacks = append(c.callbacks, func() { done(offsets, err) })
		}
	})
}

// commitAsyncLocked starts a commit. It calls done with mu held.
func (c *Consumer) commitAsyncLocked(offsets Offsets, done func(Offsets, error)) {
	commit, err := c.queueCommitLocked(offsets)
	if commit == nil {
		done(maps.Clone(offsets), err)
		c.notifyLocked()
		return
	}
	// The callback is due before the next commit starts, so that CommitSync runs it.
	ended := commit.ended
	commit.ended = make(chan struct{})
	c.tasks.Go(func() {
		ctx, cancel := c.limited(c.background)
		defer cancel()
		err := c.runCommit(ctx, commit, func(error) bool { return false })
		c.mu.Lock()
		done(commit.offsets, outOfTime(context.Background(), err, "commit to group "+c.group.GroupID))
		c.notifyLocked()
		c.mu.Unlock()
		<-commit.ended
		close(ended)
	})
}

// queueCommitLocked checks a commit and gives it the last place in the queue. The commit
// is nil if there is an error or nothing to commit.
func (c *Consumer) queueCommitLocked(offsets Offsets) (*offsetCommit, error) {
	m := c.member
	ofPositions := offsets == nil
	switch {
	case c.group.GroupID == "":
		return nil, illegal("commit: group.id is not set")
	case c.stopped:
		return nil, ErrClosed
	case m != nil && m.fatal != nil:
		return nil, m.fatal
	case m != nil && m.lost:
		return nil, fmt.Errorf("%w: %w", ErrCommitFailed, m.lossCause)
	case offsets == nil:
		offsets = c.positionsLocked()
	default:
		offsets = maps.Clone(offsets) // CommitAsync returns before they are read
	}
	for tp, o := range offsets {
		if o.Offset < 0 {
			return nil, illegal(fmt.Sprintf("commit: offset %d of %s", o.Offset, tp))
		}
	}
	if len(offsets) == 0 {
		return nil, nil
	}
	commit := &offsetCommit{offsets: offsets, member: m, identity: GroupMetadata{GenerationID: -1}, turn: c.lastCommit, ended: make(chan struct{})}
	if m != nil {
		if m.identity.GenerationID < 0 {
			return nil, fmt.Errorf("commit before the consumer has joined its group: %w", ErrRebalanceInProgress)
		}
		commit.identity, commit.losses, commit.releases = m.identity, m.losses, m.releases
		if !c.ownsLocked(offsets) {
			commit.releases = -1
		}
	}
	commit.ofPositions = ofPositions
	c.noteTopicIDsLocked(commit)
	c.loop.committedLocked(offsets)
	c.lastCommit = commit.ended
	return commit, nil
}

func (c *Consumer) ownsLocked(offsets Offsets) bool {
	for tp := range offsets {
		if c.partitions[tp] == nil {
			return false
		}
	}
	return true
}

// positionsLocked returns the known positions. It leaves out deleted topics, whose
// offsets the coordinator would reject, or store for a new topic of the same name.
func (c *Consumer) positionsLocked() Offsets {
	offsets := Offsets{}
	for tp, p := range c.partitions {
		if t := c.metadata.topics[tp.Topic]; p.position >= 0 && !p.inherited && (t == nil || !errors.Is(t.err, ErrUnknownTopic)) {
			offsets[tp] = p.committablePosition()
		}
	}
	return offsets
}

// runCommit waits for the commit's turn and sends it, again after errors that retry accepts.
func (c *Consumer) runCommit(ctx context.Context, commit *offsetCommit, retry func(error) bool) error {
	if !awaitClosed(ctx, commit.turn) {
		go func() { // ends with the commit before it, which Close waits for
			<-commit.turn
			close(commit.ended)
		}()
		return ctx.Err()
	}
	defer close(commit.ended)
	return persist(ctx, metadataAgain, retry, func() error {
		for {
			err := c.sendCommit(ctx, commit)
			if commit.member == nil || err == nil {
				return memberRefused(err)
			}
			if again, err := c.commitRejected(ctx, commit, err); !again {
				return err
			}
		}
	})
}

// commitRejected handles the error of a member's commit. A commit that only raced with a
// new generation or member epoch is sent again, provided that the member has owned its
// partitions all the time.
func (c *Consumer) commitRejected(ctx context.Context, commit *offsetCommit, err error) (again bool, _ error) {
	if endsMembership(err) || errors.Is(err, kerr.StaleMemberEpoch) || errors.Is(err, kerr.RebalanceInProgress) {
		commit.member.beatNow() // the response says where the member stands
	}
	outdated := errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.StaleMemberEpoch) || errors.Is(err, kerr.RebalanceInProgress)
	if !outdated {
		return false, memberRefused(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	m := commit.member
	deadline := time.Now().Add(newIdentityWait)
	for m.losses == commit.losses && m.releases == commit.releases && ctx.Err() == nil {
		if m.identity != commit.identity {
			commit.identity = m.identity
			return true, nil
		}
		if m.join == nil && !c.consumerProtocol || m.task != nil || !time.Now().Before(deadline) {
			break
		}
		c.waitLocked(ctx, nil, deadline)
	}
	if m.losses == commit.losses && !errors.Is(err, kerr.RebalanceInProgress) && (m.join != nil || m.identity != commit.identity) {
		return false, fmt.Errorf("%w (%v)", ErrRebalanceInProgress, err)
	}
	return false, memberRefused(err)
}

// newIdentityWait is how long a rejected commit waits for the response that carries the
// member's new generation or epoch.
const newIdentityWait = 2 * time.Second

// awaitClosed reports whether the channel is nil or was closed before the context ended.
func awaitClosed(ctx context.Context, ch <-chan struct{}) bool {
	if ch == nil {
		return true
	}
	select {
	case <-ch:
		return true
	case <-ctx.Done():
		return false
	}
}

// awaitCommits waits for the commits that have been started.
func (c *Consumer) awaitCommits(ctx context.Context) {
	c.mu.Lock()
	last := c.lastCommit
	c.mu.Unlock()
	awaitClosed(ctx, last)
}

func (c *Consumer) sendCommit(ctx context.Context, commit *offsetCommit) error {
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.Generation = c.group.GroupID, commit.identity.GenerationID
	request.MemberID, request.InstanceID = commit.identity.MemberID, ptr.OrNil(commit.identity.InstanceID)
	partitions, recreated := c.sendableOffsets(commit)
	if len(partitions) == 0 {
		return recreated
	}
	names := map[[16]byte]string{}
	for topic, numbers := range byTopic(partitions) {
		// franz-go uses version 10 if the broker has it and every topic has an id.
		t := kmsg.OffsetCommitRequestTopic{Topic: topic}
		for _, n := range numbers {
			if id, known := commit.topicIDs[TopicPartition{Topic: topic, Partition: n}]; known {
				t.TopicID = id
				names[id] = topic
			}
			p, o := kmsg.NewOffsetCommitRequestTopicPartition(), commit.offsets[TopicPartition{Topic: topic, Partition: n}]
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = n, o.Offset, epochOrUnknown(o.LeaderEpoch), &o.Metadata
			t.Partitions = append(t.Partitions, p)
		}
		request.Topics = append(request.Topics, t)
	}
	err := c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		var errs []error
		for _, t := range response.Topics {
			topic := cmp.Or(t.Topic, names[t.TopicID])
			for _, p := range t.Partitions {
				errs = append(errs, refusal("partition "+TopicPartition{Topic: topic, Partition: p.Partition}.String(), c.commitError(p.ErrorCode), ""))
			}
		}
		return errors.Join(errs...)
	})
	return cmp.Or(err, recreated)
}

// autoCommitDeadlineLocked returns when Poll must wake up to commit, or the zero time.
func (c *Consumer) autoCommitDeadlineLocked() time.Time {
	if c.autoCommitting {
		return time.Time{}
	}
	return c.nextAutoCommit
}

// autoCommitIfDueLocked commits the positions every auto.commit.interval.ms. Unchanged
// positions are committed too, so that they do not expire.
func (c *Consumer) autoCommitIfDueLocked() {
	if c.autoCommit == 0 || c.autoCommitting {
		return
	}
	now, due := time.Now(), c.nextAutoCommit
	if !due.IsZero() && now.Before(due) {
		return
	}
	c.nextAutoCommit = now.Add(c.autoCommit)
	if due.IsZero() {
		return
	}
	c.autoCommitting = true
	c.commitAsyncLocked(c.handledOffsetsLocked(), func(_ Offsets, err error) {
		c.autoCommitting = false
		if err == nil || c.closed {
			return
		}
		c.log.Warn("automatic commit failed; it is tried again", "group", c.group.GroupID, "err", err)
		if retry := time.Now().Add(c.backoff(1)); transient(err) && retry.Before(c.nextAutoCommit) {
			c.nextAutoCommit = retry
		}
	})
}

// commitBeforeRelease waits for the commits in flight and, with enable.auto.commit or a handler,
// commits what is processed. It runs before partitions are given up.
func (c *Consumer) commitBeforeRelease(ctx context.Context) error {
	c.awaitCommits(ctx)
	c.mu.Lock()
	if c.autoCommit == 0 && !c.handling {
		c.mu.Unlock()
		return nil
	}
	commit, err := c.queueCommitLocked(c.handledOffsetsLocked())
	c.mu.Unlock()
	if commit == nil {
		return err
	}
	err = c.runCommit(ctx, commit, func(err error) bool { return transient(err) && !errors.Is(err, ErrUnknownTopic) })
	if err != nil {
		return fmt.Errorf("commit to group %s: %w", c.group.GroupID, err)
	}
	return nil
}

// Committed returns the group's committed offsets of partitions (committed), and leaves
// out those that have none. If a transaction is about to commit an offset for one of
// them, Committed waits for its outcome.
//
// Without partitions it returns all offsets of the group. The broker then does not report
// a partition whose first offset is pending, so only assigned ones are waited for.
func (c *Consumer) Committed(ctx context.Context, partitions ...TopicPartition) (Offsets, error) {
	if c.group.GroupID == "" {
		return nil, illegal("Committed: group.id is not set")
	}
	if len(partitions) == 0 {
		partitions = nil
		if assigned := c.Assignment(); len(assigned) > 0 {
			if _, err := c.Committed(ctx, assigned...); err != nil {
				return nil, err
			}
		}
	}
	limited, cancel := c.limited(ctx)
	defer cancel()
	c.awaitCommits(limited)
	var offsets Offsets
	err := persist(limited, metadataAgain, transient, func() (err error) {
		var failures map[TopicPartition]error
		if offsets, failures, err = c.fetchOffsets(limited, partitions); err != nil {
			return err
		}
		for _, tp := range slices.SortedFunc(maps.Keys(failures), compareTopicPartitions) {
			if !errors.Is(failures[tp], ErrUnknownTopic) && (err == nil || transient(err)) {
				err = refusal("partition "+tp.String(), failures[tp], "")
			}
		}
		return err
	})
	return offsets, outOfTime(ctx, err, "offsets of group "+c.group.GroupID)
}

// fetchOffsets sends one OffsetFetch request for stable offsets; nil partitions are all.
// Partitions must be named for exactly-once: a request for all offsets omits a partition
// whose first commit is pending in a transaction, and that looks like no commit.
func (c *Consumer) fetchOffsets(ctx context.Context, partitions []TopicPartition) (offsets Offsets, failures map[TopicPartition]error, err error) {
	request, group := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewOffsetFetchRequestGroup()
	request.Group, request.RequireStable, group.Group = c.group.GroupID, true, c.group.GroupID
	offsets, failures = Offsets{}, map[TopicPartition]error{}
	for _, tp := range partitions {
		failures[tp] = errMissingPartition
	}
	for topic, numbers := range byTopic(slices.Collect(maps.Keys(failures))) {
		request.Topics = append(request.Topics, kmsg.OffsetFetchRequestTopic{Topic: topic, Partitions: numbers})
		group.Topics = append(group.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: topic, Partitions: numbers})
	}
	request.Groups = append(request.Groups, group)
	add := func(topic string, p kmsg.OffsetFetchResponseGroupTopicPartition) {
		tp := TopicPartition{Topic: topic, Partition: p.Partition}
		if delete(failures, tp); p.ErrorCode != 0 {
			failures[tp] = kerr.ErrorForCode(p.ErrorCode)
		} else if p.Offset >= 0 {
			o := OffsetAndMetadata{Offset: p.Offset, LeaderEpoch: epochOf(p.LeaderEpoch)}
			o.Metadata = ptr.Value(p.Metadata)
			offsets[tp] = o
		}
	}
	err = c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		generic, err := coordinator.Request(ctx, offsetFetchByName{request})
		if err != nil {
			return err
		}
		response := generic.(*kmsg.OffsetFetchResponse)
		for _, t := range response.Topics { // before version 8
			for _, p := range t.Partitions {
				add(t.Topic, kmsg.OffsetFetchResponseGroupTopicPartition(p))
			}
		}
		for _, g := range response.Groups {
			response.ErrorCode = g.ErrorCode
			for _, t := range g.Topics {
				for _, p := range t.Partitions {
					add(t.Topic, p)
				}
			}
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	return offsets, failures, err
}

// offsetFetchByName keeps OffsetFetch below version 10, whose responses have no topic names.
type offsetFetchByName struct{ *kmsg.OffsetFetchRequest }

func (offsetFetchByName) MaxVersion() int16 { return 9 }

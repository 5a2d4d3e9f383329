package client

import (
	"context"
	"crypto/rand"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/chans"
)

// Engine returns a franz-go client with the consumer's settings, for requests that have
// no method here. Do not close it or poll it.
//
// Its methods that commit, pause, seek (SetOffsets) and rebalance act on the Consumer. Call
// them from the goroutine that polls, or from a listener. Calling Engine changes neither
// the consumer's membership nor its positions. The first call, and a call right after the
// assignment has changed, wait up to 10 seconds until the client knows the assignment.
//
// Deprecated: Use CommitSync, Pause, Seek and EnforceRebalance, and an Admin or New for
// other requests. A consumer whose Engine was called has additional connections and does
// more work in each poll.
func (c *Consumer) Engine() *kgo.Client {
	c.linkOnce.Do(c.openLink)
	c.mu.Lock()
	l := c.link
	for l != nil && !c.stopped && l.lagsLocked(c.knownPartitionsLocked()) {
		c.waitLocked(c.background, nil, time.Now().Add(linkInterval))
	}
	l.syncLocked()
	c.mu.Unlock()
	if l == nil {
		return c.engine
	}
	l.reportCommits(c.background)
	return l.client
}

const (
	// linkInterval is how often a linked client asks for its assignment, and how often a
	// waiting Poll looks for its pauses and seeks.
	linkInterval = 50 * time.Millisecond
	// linkLimit bounds the waits for a linked client.
	linkLimit = 10 * time.Second
	// noPosition is the leader epoch of a linked client's offset while the consumer has no
	// position. Such an offset is not committed, and differs from that of any seek.
	noPosition = -2
)

// engineLink connects a Consumer with the franz-go client that Engine returns. It exists
// only after a call of Engine.
//
// franz-go commits and seeks only as a member of a group, and a membership cannot move
// between clients without a rebalance. So the Consumer remains the only member and reader,
// and the linked client joins a private group that the link coordinates within the process.
// It is assigned the consumer's partitions, and fetches nothing. Its offsets are set to the
// consumer's positions, so an offset that differs is a seek by the application.
type engineLink struct {
	consumer *Consumer
	client   *kgo.Client
	group    string        // the name of the private group; it never reaches a broker
	wake     chan struct{} // wakes follow

	// The fields below are guarded by Consumer.mu.
	topics   map[string]bool                    // the topics that the client consumes
	identity GroupMetadata                      // of the client's last join
	granted  []TopicPartition                   // the client's last assignment
	held     map[TopicPartition]bool            // the part of it that the client has taken up
	offsets  map[TopicPartition]kgo.EpochOffset // the client's offsets after the last sync
	deadline time.Time                          // ends the waits for this assignment; zero before the first
}

func (c *Consumer) openLink() {
	l := &engineLink{
		consumer: c,
		group:    "engine-" + rand.Text(),
		wake:     make(chan struct{}, 1),
		topics:   map[string]bool{},
		held:     map[TopicPartition]bool{},
		offsets:  map[TopicPartition]kgo.EpochOffset{},
	}
	client, err := kgo.NewClient(l.options()...)
	if err != nil {
		c.log.Warn("the client of Engine cannot commit, pause, seek or rebalance with these engine options", "err", err)
		return
	}
	l.client = client
	c.mu.Lock()
	stopped := c.stopped
	if !stopped {
		for tp, p := range c.partitions {
			if p.paused {
				client.PauseFetchPartitions(byTopic([]TopicPartition{tp}))
			}
		}
		c.link = l
		l.assignedLocked()
		c.tasks.Go(l.follow)
	}
	c.mu.Unlock()
	if stopped {
		client.Close()
	}
}

// options returns the consumer's options and those of the private group. They leave out the
// silenceWatch, which would take the link's responses for signs of life from a broker.
func (l *engineLink) options() (options []kgo.Opt) {
	var dial dialFunc // includes TLS
	for _, option := range l.consumer.engine.Opts() {
		if hook, ok := option.(silenceHook); ok {
			dial = hook.watch.dial
		} else {
			options = append(options, option)
		}
	}
	return append(options,
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			broker, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return newRelay(broker, l.intercept), nil
		}),
		kgo.ConsumerGroup(l.group),
		kgo.InstanceID(l.group), // a static member closes without a request
		kgo.Balancers(classicBalancer{GroupBalancer: kgo.CooperativeStickyBalancer()}),
		kgo.HeartbeatInterval(linkInterval),
		kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(l.hold),
		kgo.OnPartitionsRevoked(l.drop),
		kgo.OnPartitionsLost(l.drop),
		kgo.OnOffsetsFetched(nil),
		kgo.AdjustFetchOffsetsFn(func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			return nil, nil // without start offsets, the client fetches nothing
		}),
	)
}

// classicBalancer keeps the client on the classic protocol, the only one that the link
// intercepts. franz-go uses the consumer protocol only with balancers of its own types.
type classicBalancer struct{ kgo.GroupBalancer }

func (l *engineLink) hold(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	l.consumer.mu.Lock()
	defer l.consumer.mu.Unlock()
	for _, tp := range flat(partitions) {
		l.held[tp] = true
	}
	l.syncLocked()
	l.consumer.notifyLocked()
}

func (l *engineLink) drop(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	l.consumer.mu.Lock()
	defer l.consumer.mu.Unlock()
	l.syncLocked()
	for _, tp := range flat(partitions) {
		delete(l.held, tp)
		delete(l.offsets, tp)
	}
}

// knownPartitionsLocked returns the assigned partitions that are known to exist.
func (c *Consumer) knownPartitionsLocked() []*partitionState {
	return slices.DeleteFunc(slices.Collect(maps.Values(c.partitions)), func(p *partitionState) bool {
		return c.member == nil && p.leader < 0
	})
}

// lagsLocked reports whether the client has yet to learn of one of the partitions or of the
// consumer's generation, and is still waited for. l may be nil.
func (l *engineLink) lagsLocked(partitions []*partitionState) bool {
	if l == nil || len(partitions) == 0 {
		return false
	}
	if l.deadline.IsZero() {
		l.deadline = time.Now().Add(linkLimit)
		chans.Wake(l.wake) // the brokers are known now
	}
	if !time.Now().Before(l.deadline) {
		return false
	}
	member, generation := l.client.GroupMetadata()
	if identity := l.consumer.identityLocked(); member != identity.MemberID || generation != identity.GenerationID {
		return true
	}
	return slices.ContainsFunc(partitions, func(p *partitionState) bool { return !l.held[p.TopicPartition] })
}

// pollDeadline returns when a waiting Poll must wake up, given its own deadline. l may be nil.
func (l *engineLink) pollDeadline(own time.Time) time.Time {
	if l == nil {
		return own
	}
	if next := time.Now().Add(linkInterval); own.IsZero() || next.Before(own) {
		return next
	}
	return own
}

// assignedLocked is called when the consumer is given partitions. l may be nil.
func (l *engineLink) assignedLocked() {
	if l != nil {
		l.deadline = time.Time{}
		chans.Wake(l.wake)
	}
}

// removedLocked is called when the consumer has given up partitions. l may be nil.
func (l *engineLink) removedLocked(partitions []TopicPartition) {
	if l != nil {
		l.setPausedLocked(false, partitions)
		chans.Wake(l.wake)
	}
}

// setPausedLocked passes Pause or Resume on to the client. l may be nil.
func (l *engineLink) setPausedLocked(paused bool, partitions []TopicPartition) {
	switch {
	case l == nil:
	case paused:
		l.client.PauseFetchPartitions(byTopic(partitions))
	default:
		l.client.ResumeFetchPartitions(byTopic(partitions))
	}
	l.syncLocked()
}

// syncLocked applies the client's pauses and seeks to the consumer, and then sets the
// client's offsets to the consumer's positions. l may be nil.
func (l *engineLink) syncLocked() {
	if l == nil || l.consumer.stopped {
		return
	}
	paused := l.applyPausesLocked()
	sought := l.applySeeksLocked()
	l.publishPositionsLocked()
	if len(l.topics) == 0 {
		chans.Wake(l.wake)
	}
	if paused || sought {
		l.consumer.advanceLocked()
	}
}

func (l *engineLink) applyPausesLocked() (changed bool) {
	c := l.consumer
	topics := l.client.PauseFetchTopics()
	partitions := l.client.PauseFetchPartitions(nil)
	for tp, p := range c.partitions {
		paused := slices.Contains(topics, tp.Topic) || slices.Contains(partitions[tp.Topic], tp.Partition)
		if paused != p.paused {
			p.paused = paused
			c.failed = c.failed || p.err != nil
			changed = true
		}
	}
	return changed
}

func (l *engineLink) applySeeksLocked() (changed bool) {
	for tp, at := range l.clientOffsets() {
		if last, ok := l.offsets[tp]; !l.held[tp] || (ok && last == at) {
			continue
		}
		l.offsets[tp] = at
		if p := l.consumer.partitions[tp]; p != nil && at.Epoch != noPosition {
			l.consumer.seekLocked(p, OffsetAndMetadata{Offset: at.Offset, LeaderEpoch: epochOf(at.Epoch)})
			changed = true
		}
	}
	return changed
}

// clientOffsets returns the offsets that were last set in the client. franz-go reports an
// offset as uncommitted unless it equals the committed one, so the two reports are read
// again if a commit ends between them.
func (l *engineLink) clientOffsets() map[TopicPartition]kgo.EpochOffset {
	for {
		offsets := flatOffsets(l.client.CommittedOffsets())
		uncommitted := flatOffsets(l.client.UncommittedOffsets())
		if maps.Equal(offsets, flatOffsets(l.client.CommittedOffsets())) {
			maps.Copy(offsets, uncommitted)
			return offsets
		}
	}
}

func (l *engineLink) publishPositionsLocked() {
	changed := map[TopicPartition]kgo.EpochOffset{}
	for tp := range l.held {
		last, known := l.offsets[tp]
		at := kgo.EpochOffset{Epoch: noPosition, Offset: last.Offset}
		if p := l.consumer.partitions[tp]; p != nil && p.position >= 0 {
			at = kgo.EpochOffset{Epoch: p.epoch, Offset: p.position}
		} else if !known {
			continue
		}
		if !known || at != last {
			changed[tp] = at
		}
		if !known {
			chans.Wake(l.wake) // the client can now take the committed offset
		}
	}
	l.client.SetOffsets(nestedOffsets(changed))
	maps.Copy(l.offsets, changed)
}

// follow keeps the client's topics and committed offsets up to date until the consumer closes.
func (l *engineLink) follow() {
	for {
		select {
		case <-l.wake:
			l.updateTopics()
			l.reportCommits(l.consumer.background)
		case <-l.consumer.background.Done():
			return
		}
	}
}

func (l *engineLink) updateTopics() {
	c := l.consumer
	c.mu.Lock()
	assigned := byTopic(c.assignmentLocked())
	for topic := range assigned {
		if !l.topics[topic] && len(c.metadata.brokers) > 0 { // the private group needs a broker
			l.client.AddConsumeTopics(topic)
			l.topics[topic] = true
		}
	}
	var gone []string
	for topic := range l.topics {
		if assigned[topic] == nil && !slices.Contains(c.subscription.topics, topic) {
			gone = append(gone, topic)
			delete(l.topics, topic)
		}
	}
	c.mu.Unlock()
	l.client.PurgeTopicsFromConsuming(gone...)
}

// reportCommits makes the client's CommittedOffsets those of the consumer, by a commit that
// the link only acknowledges. It blocks for linkLimit at most.
func (l *engineLink) reportCommits(ctx context.Context) {
	reported := flatOffsets(l.client.CommittedOffsets())
	changed := map[TopicPartition]kgo.EpochOffset{}
	l.consumer.mu.Lock()
	for tp := range l.offsets {
		p := l.consumer.partitions[tp]
		if p == nil || p.committed == nil {
			continue
		}
		at := kgo.EpochOffset{Epoch: epochOrUnknown(p.committed.LeaderEpoch), Offset: p.committed.Offset}
		if last, ok := reported[tp]; !ok || last != at {
			changed[tp] = at
		}
	}
	l.consumer.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, linkLimit)
	defer cancel()
	ctx = kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		for _, t := range request.Topics {
			for i := range t.Partitions {
				t.Partitions[i].Metadata = &l.group // marks the offset as reported
			}
		}
		return nil
	})
	l.client.CommitOffsetsSync(ctx, nestedOffsets(changed), nil) // the next call repeats what fails
}

// committedLocked is called when the consumer learns a committed offset. l may be nil.
func (l *engineLink) committedLocked() {
	if l != nil {
		chans.Wake(l.wake)
	}
}

func flatOffsets(nested map[string]map[int32]kgo.EpochOffset) map[TopicPartition]kgo.EpochOffset {
	offsets := map[TopicPartition]kgo.EpochOffset{}
	for topic, partitions := range nested {
		for partition, at := range partitions {
			offsets[TopicPartition{Topic: topic, Partition: partition}] = at
		}
	}
	return offsets
}

func nestedOffsets(offsets map[TopicPartition]kgo.EpochOffset) map[string]map[int32]kgo.EpochOffset {
	nested := map[string]map[int32]kgo.EpochOffset{}
	for tp, at := range offsets {
		if nested[tp.Topic] == nil {
			nested[tp.Topic] = map[int32]kgo.EpochOffset{}
		}
		nested[tp.Topic][tp.Partition] = at
	}
	return nested
}

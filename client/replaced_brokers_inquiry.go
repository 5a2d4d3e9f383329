package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unlistedProbeTimeout is how long an address that the cluster does not list has to respond to a probe.
const unlistedProbeTimeout = 600 * time.Millisecond

// leaderEpochs are partitions, each with the newest leader epoch that the client knows.
type leaderEpochs map[TopicPartition]int32

// duties are the roles for which a client has sent a request to a broker.
type duties struct {
	partitions  leaderEpochs   // that it leads
	coordinator coordinatorKey // that it coordinates, if this has a name
	// ended is set if the client's own metadata shows that the broker has lost them all.
	ended bool
}

// dutiesFunc returns the duties behind a client's requests of one type to a broker. It is called without
// a lock, from any goroutine, and only for overdue requests.
type dutiesFunc func(node int32, key kmsg.Key) duties

// watchDuties makes the silenceWatch of a client leave a broker that has lost a duty. Without
// it, as in an Admin, the watch leaves only a broker that is no longer in the cluster.
func watchDuties(engine *kgo.Client, dutiesOf dutiesFunc) {
	for _, w := range hooksOf[*silenceWatch](engine) {
		w.mu.Lock()
		w.dutiesOf = dutiesOf
		w.mu.Unlock()
	}
}

// inquire asks another broker about one with overdue responses, and leaves that if it was replaced.
// A failed request decides nothing. None is cancelled before ctx ends, since that closes a shared connection.
func (w *silenceWatch) inquire(ctx context.Context, b *watchedBroker, overdue overdueWaits, turn int) {
	other := w.otherBroker(b, turn)
	if other == nil {
		return
	}
	cluster, err := requestMetadata(ctx, other, topicsRequest([]string{}))
	if err != nil || len(cluster.brokers) == 0 {
		return
	}
	node, gone := w.identify(ctx, b, cluster)
	if gone {
		w.leave(b, overdue)
		return
	}
	for key, due := range overdue {
		if w.dutiesBehind(b, node, key, overdue).haveMoved(ctx, other, node) {
			w.leave(b, overdueWaits{key: due})
			return
		}
	}
}

// identify returns the id of the broker at an address, or -1, and whether it has left the cluster.
func (w *silenceWatch) identify(ctx context.Context, b *watchedBroker, cluster clusterMetadata) (node int32, gone bool) {
	for id, listed := range cluster.brokers {
		if addressOf(listed) == b.address {
			return id, false
		}
	}
	w.mu.Lock()
	node = b.node
	w.mu.Unlock()
	if _, listed := cluster.brokers[node]; node >= 0 && !listed {
		return node, true
	}
	// The address may be another name of a live broker, such as a load balancer among the bootstrap servers.
	ctx, cancel := context.WithTimeout(ctx, unlistedProbeTimeout)
	defer cancel()
	return node, isNetworkTimeout(w.probe(ctx, b.address))
}

// dutiesBehind returns the duties for which a wait of an inquiry goes on.
func (w *silenceWatch) dutiesBehind(b *watchedBroker, node int32, key kmsg.Key, overdue overdueWaits) duties {
	w.mu.Lock()
	dutiesOf := w.dutiesOf
	w.mu.Unlock()
	if dutiesOf == nil || node < 0 {
		return duties{}
	}
	d := dutiesOf(node, key)
	w.mu.Lock()
	defer w.mu.Unlock()
	wait := b.unchangedLocked(key, overdue)
	if wait == nil {
		return duties{}
	}
	all := leaderEpochs{} // a new map, because earlier inquiries may still read theirs
	maps.Copy(all, wait.partitions)
	maps.Copy(all, d.partitions)
	wait.partitions = all
	d.partitions = all
	return d
}

// haveMoved reports whether, according to other, a broker besides node has one of the duties. A
// partition without a leader has not moved, and neither has one of which other knows only an earlier epoch.
func (d duties) haveMoved(ctx context.Context, other kmsg.Requestor, node int32) bool {
	if d.ended {
		return true
	}
	if d.coordinator.name != "" {
		coordinator, err := lookUpCoordinator(ctx, other, d.coordinator)
		return err == nil && coordinator != node
	}
	topics := map[string]bool{}
	for tp := range d.partitions {
		topics[tp.Topic] = true
	}
	if len(topics) == 0 {
		return false
	}
	cluster, err := requestMetadata(ctx, other, topicsRequest(slices.Collect(maps.Keys(topics))))
	if err != nil {
		return false
	}
	for tp, known := range d.partitions {
		if leader, epoch, err := cluster.leaderOf(tp); err == nil && leader != node && epoch >= known {
			return true
		}
	}
	return false
}

// dutiesOf is the producer's dutiesFunc. Only partitions with unacknowledged records count.
func (p *Producer) dutiesOf(node int32, key kmsg.Key) duties {
	switch key {
	case kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn:
		return duties{coordinator: coordinatorKey{kind: ofTransaction, name: p.transactionalID}}
	case kmsg.TxnOffsetCommit:
		group, _ := p.offsetsGroup.Load().(string)
		return duties{coordinator: coordinatorKey{kind: ofGroup, name: group}}
	}
	d := duties{partitions: leaderEpochs{}}
	elsewhere := false
	for topic := range p.topics.all {
		for _, tp := range topic.unacknowledgedPartitions() {
			leader, epoch, err := p.engine.PartitionLeader(tp.Topic, tp.Partition)
			if leader == node {
				d.partitions[tp] = epoch
			}
			elsewhere = elsewhere || (err == nil && leader >= 0 && leader != node)
		}
	}
	// The partitions of records that were produced through Engine are unknown.
	d.ended = key == kmsg.Produce && len(d.partitions) == 0 && elsewhere && !p.flushesEngine.Load()
	return d
}

// unacknowledgedPartitions returns the partitions of which franz-go may hold records.
func (t *producerTopic) unacknowledgedPartitions() (partitions []TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	queues := *t.queues.Load()
	for i, info := range t.partitions {
		if t.producer.enginePlaces {
			i = 0 // the topic has one queue
		}
		if i < len(queues) && queues[i].inEngine() > 0 {
			partitions = append(partitions, info.TopicPartition)
		}
	}
	return partitions
}

// dutiesOf is the consumer's dutiesFunc.
func (c *Consumer) dutiesOf(node int32, key kmsg.Key) duties {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch key {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat, kmsg.OffsetCommit, kmsg.OffsetFetch:
		return duties{coordinator: coordinatorKey{kind: ofGroup, name: c.group.GroupID}}
	}
	d := duties{partitions: leaderEpochs{}}
	for tp, p := range c.partitions {
		if p.leader == node {
			d.partitions[tp] = p.leaderEpoch
		}
	}
	return d
}

// dutiesOf is the share consumer's dutiesFunc.
func (c *ShareConsumer) dutiesOf(node int32, key kmsg.Key) duties {
	if key == kmsg.ShareGroupHeartbeat {
		return duties{coordinator: coordinatorKey{kind: ofGroup, name: c.group}}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d := duties{partitions: leaderEpochs{}}
	if s := c.sessions[node]; s != nil {
		for p, topic := range s.wanted {
			tp := TopicPartition{Topic: topic, Partition: p.partition}
			_, epoch, _ := c.metadata.leaderOf(tp) // a wanted partition has a leader
			d.partitions[tp] = epoch
		}
	}
	return d
}

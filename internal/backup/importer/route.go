package importer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// propagationTimeout is how long a broker may take to learn of a new topic. One that is missing for longer was deleted.
const propagationTimeout = 20 * time.Second

var errDeleted = errors.New("the topic was deleted during the restore")

// retryLocked has a queue's leader looked up again after a failure. It ends the import instead if the failure is
// permanent, or if the queue has been failing for longer than retryTimeout.
func (i *Importer) retryLocked(q *queue, cause error) {
	if q.failingSince.IsZero() {
		q.failingSince = time.Now()
	}
	switch failing := time.Since(q.failingSince); {
	case !isTransient(cause):
		i.fail(fmt.Errorf("partition %s: %w", q.id, cause))
	case failing > i.retryTimeout:
		i.fail(fmt.Errorf("partition %s has failed for %v: %w", q.id, i.retryTimeout, cause))
	default:
		i.rerouteLocked(q)
	}
}

func (i *Importer) rerouteLocked(q *queue) {
	q.leader = -1
	i.unrouted = append(i.unrouted, q)
	if !i.routing && i.running.Err() == nil {
		i.routing = true
		pause := time.Duration(0)
		if !q.failingSince.IsZero() {
			pause = adminconn.RetryPause
		}
		i.workers.Go(func() { i.route(pause) })
	}
}

// route looks up leaders until no queue lacks one.
func (i *Importer) route(pause time.Duration) {
	for retry.Sleep(i.running, pause) {
		pause = adminconn.RetryPause
		i.mu.Lock()
		queues := i.unrouted
		i.unrouted = nil
		i.mu.Unlock()
		names := map[string]bool{}
		for _, q := range queues {
			names[q.id.Topic] = true
		}
		metadata, err := i.cluster.Metadata(i.running, slices.Collect(maps.Keys(names)))
		if !i.assign(queues, topicsOf(metadata), err) {
			return
		}
	}
}

// assign gives queues to their leaders, and reports whether any still needs one.
func (i *Importer) assign(queues []*queue, topics map[string]topic, err error) (more bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, q := range queues {
		failure := err
		if failure == nil {
			failure = q.updateLeader(topics[q.id.Topic])
		}
		if failure != nil {
			i.retryLocked(q, failure)
			continue
		}
		i.markReadyLocked(q)
	}
	for _, b := range i.brokers {
		i.dispatchLocked(b)
	}
	i.routing = len(i.unrouted) > 0
	return i.routing
}

// topic is the metadata of a topic. The zero value is that of one that does not exist.
type topic struct {
	id         kafka.UUID
	err        error
	partitions map[int32]*kmsg.MetadataResponseTopicPartition
}

func topicsOf(metadata *kmsg.MetadataResponse) map[string]topic {
	if metadata == nil {
		return nil
	}
	topics := map[string]topic{}
	for _, t := range metadata.Topics {
		if kafka.ErrorCode(t.ErrorCode) == kafka.ErrUnknownTopicOrPartition {
			continue
		}
		partitions := make(map[int32]*kmsg.MetadataResponseTopicPartition, len(t.Partitions))
		for n := range t.Partitions {
			partitions[t.Partitions[n].Partition] = &t.Partitions[n]
		}
		topics[*t.Topic] = topic{id: t.TopicID, err: adminconn.ResponseError(t.ErrorCode, nil), partitions: partitions}
	}
	return topics
}

// updateLeader takes the queue's leader from a topic's metadata.
//
// Once a leader has responded, the import is bound to that topic id. Metadata with another id or without the topic
// may come from a broker that has not yet learned of the topic, so it is retried for propagationTimeout. After that,
// the topic counts as deleted.
func (q *queue) updateLeader(t topic) error {
	p := t.partitions[q.id.Partition]
	replaced := t.id != q.topicID
	importedTopicMissing := replaced && q.committed >= 0
	switch {
	case t.err != nil:
		return t.err
	case importedTopicMissing && time.Since(q.failingSince) > propagationTimeout:
		return errDeleted
	case p == nil || importedTopicMissing:
		return kerr.UnknownTopicOrPartition
	case p.Leader < 0:
		return kerr.LeaderNotAvailable
	case !replaced && kafka.LeaderEpoch(p.LeaderEpoch) < q.leaderEpoch:
		// The metadata is outdated. A former leader would report an old log end, which would look like lost records
		// (invariant 3).
		return kerr.FencedLeaderEpoch
	}
	q.topicID = t.id
	q.leader = p.Leader
	q.leaderEpoch = kafka.LeaderEpoch(p.LeaderEpoch)
	return nil
}

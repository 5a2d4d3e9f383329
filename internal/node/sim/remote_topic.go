package sim

import (
	"context"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/protocol/kafka"
)

// remoteTopicTimeout is how long a broker waits for the metadata topic.
const remoteTopicTimeout = time.Second

// remoteTopic is a broker's client of the metadata topic. It implements task.Topic.
type remoteTopic struct {
	p       *process
	shards  [metadataPartitions]*task.Shard
	applied [metadataPartitions]kafka.Offset
	fetch   alarm
}

func (t *remoteTopic) isDown() bool { return t.p.w.remote.topicDown[t.p.id] > t.p.w.elapsed }

func (t *remoteTopic) end(partition int32) kafka.Offset {
	return kafka.Offset(len(t.p.w.remote.records[partition]))
}

func (t *remoteTopic) fetchSoon() {
	t.fetch.set(t.p, t.p.w.delay(10*time.Millisecond), t.applyRecords)
}

// applyRecords feeds the shards with some of the records that they lack.
func (t *remoteTopic) applyRecords() {
	w := t.p.w
	if t.isDown() {
		t.fetch.set(t.p, w.remote.topicDown[t.p.id]-w.elapsed, t.applyRecords)
		return
	}
	for partition := range int32(metadataPartitions) {
		shard := t.shards[partition]
		end := min(t.end(partition), t.applied[partition]+pick[kafka.Offset](w.random, 1, 10, 1000))
		for offset := t.applied[partition]; offset < end; offset++ {
			shard.Apply(offset, w.remote.records[partition][offset])
		}
		t.applied[partition] = end
		if end < t.end(partition) {
			t.fetchSoon()
		} else if !shard.Ready() {
			shard.CaughtUp()
		}
	}
}

// await lets the running coroutine wait for a condition.
func (t *remoteTopic) await(ctx context.Context, done func() bool) error {
	w := t.p.w
	deadline := w.elapsed + remoteTopicTimeout
	var backoff retry.Backoff
	for {
		w.sleep(backoff.Next(4*time.Millisecond, 100*time.Millisecond))
		switch {
		case done():
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case w.elapsed >= deadline:
			return errTopic
		}
	}
}

// Append implements task.Topic. A failed append may be committed later, and any may be committed twice.
func (t *remoteTopic) Append(ctx context.Context, partition int32, values [][]byte) (kafka.Offset, error) {
	w := t.p.w
	if err := ctx.Err(); err != nil {
		return kafka.NoOffset, err
	}
	w.remote.betweenSteps()
	w.sleep(w.delay(time.Millisecond))
	fails := t.isDown() || w.chance(w.Tiering.Failures)
	if (fails && w.random.IntN(2) == 0) || w.chance(w.Duplication) {
		w.counts["metadata committed late"]++
		w.remote.append(partition, values, w.outage(), func(kafka.Offset) {})
	}
	if fails {
		return kafka.NoOffset, errTopic
	}
	end := kafka.NoOffset
	w.remote.append(partition, values, w.delay(5*time.Millisecond), func(at kafka.Offset) { end = at })
	err := t.await(ctx, func() bool { return end != kafka.NoOffset && t.applied[partition] >= end })
	return end, err
}

// Sync implements task.Topic.
func (t *remoteTopic) Sync(ctx context.Context, partition int32) error {
	end := t.end(partition)
	return t.await(ctx, func() bool { return !t.isDown() && t.shards[partition].Ready() && t.applied[partition] >= end })
}

// Ends implements task.Topic.
func (t *remoteTopic) Ends(_ context.Context, partitions []int32) map[int32]kafka.Offset {
	t.p.w.sleep(t.p.w.delay(5 * time.Millisecond))
	ends := map[int32]kafka.Offset{}
	for _, partition := range partitions {
		if !t.isDown() {
			ends[partition] = t.end(partition)
		}
	}
	return ends
}

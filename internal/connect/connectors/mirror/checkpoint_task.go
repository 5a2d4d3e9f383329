package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

// checkpointTask translates the offsets of some groups.
type checkpointTask struct {
	*checkpointConnector
	task                     connect.SourceTask
	sourceAdmin, targetAdmin *client.Admin
	syncReader               *client.Consumer
	histories                map[client.TopicPartition]syncHistory // by source partition

	// last holds the newest checkpoints, and current those of them whose group had an offset in
	// the last round.
	last, current map[checkpointKey]checkpoint
	// committed holds the groups' offsets in the target that are known to come from checkpoints.
	committed          map[checkpointKey]int64
	nextEmit, nextSync time.Time
}

// OpenSource implements connect.SourceConnector.
func (c *checkpointConnector) OpenSource(ctx context.Context, task connect.SourceTask) (connect.Source, error) {
	t := &checkpointTask{checkpointConnector: c, task: task, histories: map[client.TopicPartition]syncHistory{},
		last: map[checkpointKey]checkpoint{}, committed: map[checkpointKey]int64{}}
	if err := t.open(ctx); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

func (t *checkpointTask) open(ctx context.Context) (err error) {
	t.sourceAdmin, err = t.newAdmin(&t.source, client.Logger(t.task.Log()))
	if err != nil {
		return err
	}
	t.targetAdmin, err = t.newAdmin(&t.target, client.Logger(t.task.Log()))
	if err != nil {
		return err
	}
	if err := t.loadCheckpoints(ctx); errors.Is(err, client.ErrTopicAuthorization) {
		t.task.Log().Warn("cannot read earlier checkpoints, so new ones may be lower", "error", err)
	} else if err != nil {
		return err
	}
	holder, topic := t.syncs.locate(&t.flow)
	t.syncReader, err = t.readAll(ctx, holder, topic, t.addSync)
	return err
}

func (t *checkpointTask) loadCheckpoints(ctx context.Context) error {
	own := map[string]bool{}
	for _, group := range t.groups {
		own[group] = true
	}
	reader, err := t.readAll(ctx, &t.target, t.topic(), func(r *client.Record) {
		if key, c, err := decodeCheckpoint(r.Key, r.Value); err != nil {
			delete(t.last, key)
			t.skip(r)
		} else if own[key.group] {
			t.last[key] = c
			t.committed[key] = c.downstream
		}
	})
	if reader != nil {
		closeConsumer(reader)
	}
	return err
}

// readAll reads an internal topic to its end. The caller closes the consumer unless it is nil.
func (t *checkpointTask) readAll(ctx context.Context, holder *cluster, topic string, visit func(*client.Record)) (*client.Consumer, error) {
	properties := t.consumerProperties(holder)
	properties["auto.offset.reset"] = "earliest"
	consumer, err := t.newConsumer(holder, properties, t.task.Log())
	if err != nil {
		return nil, err
	}
	p := client.TopicPartition{Topic: topic}
	ends, err := consumer.EndOffsets(ctx, p)
	if err == nil {
		err = consumer.Assign(p)
	}
	for err == nil {
		var position int64
		position, err = consumer.Position(ctx, p)
		if err != nil || position >= ends[p] {
			break
		}
		var records client.Records
		records, err = poll(ctx, consumer, time.Second)
		for r := range records.All() {
			visit(r)
		}
	}
	if err != nil {
		err = holder.wrap(fmt.Errorf("reading %s: %w", topic, err))
	}
	return consumer, err
}

func (t *checkpointTask) addSync(r *client.Record) {
	p, s, err := decodeSync(r.Key, r.Value)
	if err != nil {
		t.skip(r)
		return
	}
	if t.histories[p].endedBy(s) {
		// The new topic may grow past the old checkpoints before the next round.
		remote := client.TopicPartition{Topic: t.policy.remoteTopic(t.source.alias, p.Topic), Partition: p.Partition}
		maps.DeleteFunc(t.last, func(key checkpointKey, _ checkpoint) bool { return key.TopicPartition == remote })
	}
	t.histories[p] = t.histories[p].add(s)
}

func (t *checkpointTask) skip(r *client.Record) {
	if r.Value != nil {
		t.task.WarnOnce("skipping records that do not have MirrorMaker's format", "topic", r.Topic, "offset", r.Offset)
	}
}

// Poll implements connect.Source. It makes no request after it has added a record, because a
// transaction may then be open.
func (t *checkpointTask) Poll(ctx context.Context, batch connect.Batch) error {
	records, err := poll(ctx, t.syncReader, 250*time.Millisecond)
	if err != nil {
		return fmt.Errorf("reading offset syncs: %w", err)
	}
	for r := range records.All() {
		t.addSync(r)
	}
	now := time.Now()
	if interval := t.syncOffsets.interval(); interval > 0 && t.current != nil && !now.Before(t.nextSync) {
		t.nextSync = now.Add(interval)
		if err := t.commitOffsets(ctx); err != nil && ctx.Err() == nil {
			t.task.Log().Warn("cannot commit translated offsets", "error", t.target.wrap(err))
		}
	}
	if now.Before(t.nextEmit) {
		return nil
	}
	changed, err := t.translateAll(ctx)
	if err != nil {
		return connect.Retry(err)
	}
	t.nextEmit = now.Add(t.emit.interval())
	for key, c := range changed {
		position := connect.Position{"group": key.group, "topic": key.Topic, "partition": int64(key.Partition)}
		if err := addInternal(batch, t.topic(), key.encode(), c.encode(), position); err != nil {
			return err
		}
	}
	return nil
}

// translateAll updates last and current, and returns the new checkpoints.
func (t *checkpointTask) translateAll(ctx context.Context) (map[checkpointKey]checkpoint, error) {
	next := map[checkpointKey]checkpoint{}
	histories := map[client.TopicPartition]syncHistory{}
	untranslated := map[client.TopicPartition]bool{}
	err := t.eachOffset(ctx, t.sourceAdmin, t.groups, func(group string, p client.TopicPartition, offset client.OffsetAndMetadata) {
		history := t.histories[p]
		if history == nil {
			return
		}
		p.Topic = t.policy.remoteTopic(t.source.alias, p.Topic)
		downstream, ok := history.translate(offset.Offset)
		if !ok {
			downstream = -1
			untranslated[p] = true
		}
		next[checkpointKey{group: group, TopicPartition: p}] = checkpoint{upstream: offset.Offset, downstream: downstream, metadata: offset.Metadata}
		histories[p] = history
	})
	if err != nil {
		return nil, t.source.wrap(err)
	}
	// A group that is before all syncs starts at the beginning. Without a checkpoint it would
	// keep an older, higher one or follow auto.offset.reset, and either may skip records.
	starts, err := t.startOffsets(ctx, slices.Collect(maps.Keys(untranslated)))
	if err != nil {
		return nil, t.target.wrap(err)
	}
	t.current = make(map[checkpointKey]checkpoint, len(next))
	for key, c := range next {
		if start, exists := starts[key.TopicPartition]; c.downstream < 0 && !exists {
			delete(next, key)
			continue
		} else if c.downstream < 0 {
			c.downstream = start
		}
		if last, exists := t.last[key]; exists && !histories[key.TopicPartition].supersedes(c.offsetPair, last.offsetPair) {
			delete(next, key)
		} else {
			next[key] = c
			t.last[key] = c
		}
		t.current[key] = t.last[key]
	}
	return next, nil
}

// startOffsets leaves out the partitions that the target does not have.
func (t *checkpointTask) startOffsets(ctx context.Context, partitions []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	partitions, err := t.existing(ctx, partitions)
	if err != nil || len(partitions) == 0 {
		return nil, err
	}
	return t.targetAdmin.ListOffsets(ctx, client.EarliestOffset, partitions...)
}

// existing returns those of the partitions that the target has. A request about another would
// be repeated until its time limit.
func (t *checkpointTask) existing(ctx context.Context, partitions []client.TopicPartition) ([]client.TopicPartition, error) {
	topics := map[string]bool{}
	for _, p := range partitions {
		topics[p.Topic] = true
	}
	counts, err := countPartitions(ctx, t.targetAdmin, slices.Collect(maps.Keys(topics)))
	return slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return int(p.Partition) >= counts[p.Topic] }), err
}

// Close implements connect.Source.
func (t *checkpointTask) Close() (err error) {
	if t.syncReader != nil {
		closeConsumer(t.syncReader)
	}
	for _, admin := range []*client.Admin{t.sourceAdmin, t.targetAdmin} {
		if admin != nil {
			err = errors.Join(err, admin.Close())
		}
	}
	return err
}

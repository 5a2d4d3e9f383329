package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/clientopt"
	"barnabas/internal/connect/drivers/recreation"
	"barnabas/internal/protocol/adminconn"
)

// sourceTask copies the records of some partitions.
type sourceTask struct {
	*sourceConnector
	task     connect.SourceTask
	consumer *client.Consumer
	conn     adminconn.Engine // the consumer's connections
	writer   *syncWriter      // nil without offset syncs
	copies   map[client.TopicPartition]*partitionCopy
	// unplaced holds the partitions whose starting offset has yet to be committed.
	unplaced []*partitionCopy
	// unread holds the partitions that begin at the start of their log, until that offset is marked.
	unread      []*partitionCopy
	coverage    recreation.Coverage
	recreations recreation.Watch
	// newIDs has the ids that the consumer has reported and the partitions have not followed yet, by topic. It
	// outlasts a poll only for a topic that is being restored, which is looked at again at followAt.
	newIDs   map[string]string
	followAt time.Time

	record   connect.Record
	headers  []connect.Header
	newest   time.Time // the timestamp of the last record since the gauges were set
	measured time.Time
	heard    time.Time // when the consumer last returned records or was probed

	stop       context.CancelFunc
	background sync.WaitGroup
}

// partitionCopy is the state of one partition.
type partitionCopy struct {
	client.TopicPartition
	remote string
	// position is the source partition under which the offset of the last copied record is stored.
	position connect.Position
	// next is the offset after all that is marked, or -1 if the consumer has yet to choose it. It belongs to the
	// topic with the id topicID, which is empty while it is unknown.
	next    int64
	topicID string
	// stopsAtRecord is set while next comes from an offset without an id, whose writer did not pass transaction markers.
	stopsAtRecord bool
	syncKey       []byte
	// synced is the source offset of the last regular offset sync, or -1.
	synced int64
	// isChecked is set once a partition without an offset is known to have lost no record before its start.
	isChecked bool
	// isLeftOut is set once the partition is known to hold Connect's configurations.
	isLeftOut bool
}

// OpenSource implements connect.SourceConnector.
func (c *sourceConnector) OpenSource(ctx context.Context, task connect.SourceTask) (_ connect.Source, err error) {
	t := &sourceTask{sourceConnector: c, task: task, heard: time.Now(), copies: map[client.TopicPartition]*partitionCopy{}, newIDs: map[string]string{}}
	keepConn := client.Option(func(o *clientopt.Settings) {
		o.OnConsumerConn = func(conn adminconn.Engine) { t.conn = conn }
	})
	t.consumer, err = c.newConsumer(&c.source, c.consumerProperties(&c.source), task.Log(), keepConn, t.recreations.Option())
	if err != nil {
		return nil, err
	}
	ctx, t.stop = context.WithCancel(ctx)
	err = t.resume()
	if err == nil {
		err = t.loadCoverage(ctx)
	}
	if err == nil && c.syncs.enabled {
		t.writer, err = startSyncWriter(c, task.Log())
	}
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	t.repeat(ctx, c.syncConfigs, "topic configurations", c.copyConfigs)
	if id, _ := task.ID(); id == 0 {
		t.repeat(ctx, c.acls, "ACLs", c.copyACLs)
	}
	return t, nil
}

func (t *sourceTask) readError(err error) error {
	if errors.Is(err, client.ErrOffsetOutOfRange) || errors.Is(err, client.ErrNoOffset) {
		err = connect.Fatal(err) // auto.offset.reset=none asks for an operator
	}
	return t.source.wrap(err)
}

// repeat runs a job now and after each interval. Its failures do not stop the records.
func (t *sourceTask) repeat(ctx context.Context, s schedule, subject string, job func(context.Context) error) {
	if s.interval() == 0 {
		return
	}
	t.background.Go(func() {
		for ctx.Err() == nil {
			if err := job(ctx); err != nil && ctx.Err() == nil {
				t.task.Log().Warn("cannot copy "+subject, "error", err)
			}
			retry.Sleep(ctx, s.interval())
		}
	})
}

// poll returns no error if the time passes without records.
func poll(ctx context.Context, consumer *client.Consumer, wait time.Duration) (client.Records, error) {
	records, err := consumer.TryPoll()
	if err != nil || records.Len() > 0 || len(records.NextOffsets()) > 0 {
		return records, err
	}
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	records, err = consumer.Poll(limited)
	if errors.Is(err, context.DeadlineExceeded) && limited.Err() != nil {
		err = nil
	}
	return records, err
}

// Poll implements connect.Source.
func (t *sourceTask) Poll(ctx context.Context, batch connect.Batch) error {
	if len(t.unplaced) > 0 {
		return t.commitStarts(ctx, batch)
	}
	records, err := poll(ctx, t.consumer, min(max(t.pollTimeout, 10*time.Millisecond), time.Second))
	if err != nil {
		return t.readError(err)
	}
	polled := records.NextOffsets()
	if err := t.followIDs(ctx, batch, polled); err != nil {
		return err
	}
	if err := t.checkGaps(ctx, polled); err != nil {
		return err
	}
	if err := t.checkUnread(ctx); err != nil {
		return err
	}
	if err := t.copyPolled(batch, records, polled); err != nil {
		return err
	}
	if len(t.unplaced) > 0 {
		return t.commitStarts(ctx, batch)
	}
	if err := t.markKnownStarts(batch); err != nil {
		return err
	}
	t.measure()
	if records.Len() > 0 {
		t.heard = time.Now()
		return nil
	}
	return t.probe(ctx)
}

// copyPolled copies the records of the partitions in polled, and marks their next offsets. Those can be past transaction
// markers, or else an idle partition would seem to have lost records once retention has deleted its last marker.
func (t *sourceTask) copyPolled(batch connect.Batch, records client.Records, polled client.Offsets) error {
	for partition, fetched := range records.Partitions() {
		if _, found := polled[partition]; !found {
			continue
		}
		if err := t.copy(batch, t.copies[partition], fetched); err != nil {
			return err
		}
	}
	for partition, next := range polled {
		p := t.copies[partition]
		if next.Offset == p.next || p.isLeftOut {
			continue
		}
		if err := p.advance(batch, next.Offset); err != nil {
			return err
		}
	}
	return nil
}

// A consumer that has returned nothing for probeAfter is probed, for at most probeWait.
const probeAfter, probeWait = 30 * time.Second, 5 * time.Second

// probe tells idle partitions from a cluster that is unreachable, for which Poll returns no error either.
func (t *sourceTask) probe(ctx context.Context) error {
	if time.Since(t.heard) < probeAfter {
		return nil
	}
	t.heard = time.Now()
	limited, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	if err := t.conn.Ping(limited); err != nil && ctx.Err() == nil {
		return connect.Retry(fmt.Errorf("the consumer reaches no broker of the source cluster %s: %w", t.source.alias, err))
	}
	return nil
}

func (t *sourceTask) copy(batch connect.Batch, p *partitionCopy, records []*client.Record) (err error) {
	if leftOut, err := t.leavesOut(p, records); leftOut {
		return err
	}
	last := records[len(records)-1]
	for _, r := range records {
		t.convert(p, r)
		// The offset goes back if the source topic was truncated or created again.
		due := p.synced < 0 || r.Offset <= p.synced || r.Offset-p.synced >= t.maxOffsetLag
		if t.writer == nil || (!due && r != last) {
			err = batch.Add(&t.record)
		} else {
			if due {
				p.synced = r.Offset
			}
			err = batch.AddThen(&t.record, t.writer.callback(offsetSync{partition: p, upstream: r.Offset, due: due}))
		}
		if err != nil {
			return err
		}
	}
	// Otherwise the last record would keep its fetch response in memory.
	clear(t.headers)
	t.record = connect.Record{}
	t.newest = last.Timestamp
	return p.advance(batch, last.Offset+1)
}

func (t *sourceTask) convert(p *partitionCopy, r *client.Record) {
	t.headers = t.headers[:0]
	for _, h := range r.Headers {
		t.headers = append(t.headers, connect.Header{Key: h.Key, Value: optionalBytes(h.Value)})
	}
	t.record = connect.Record{Topic: p.remote, Partition: &p.Partition, Key: optionalBytes(r.Key), Value: optionalBytes(r.Value), Headers: t.headers}
	if r.Timestamp.Unix() >= 0 { // -1 ms stands for none
		t.record.Timestamp = r.Timestamp
	}
}

func optionalBytes(b []byte) connect.Value {
	schema := connect.Primitive(connect.Bytes, true)
	if b == nil {
		return connect.Null(schema)
	}
	return connect.BytesValue(b).As(schema)
}

// measure sets the gauges once a second.
func (t *sourceTask) measure() {
	now := time.Now()
	if now.Sub(t.measured) < time.Second {
		return
	}
	var lag, age int64
	for _, p := range t.partitions {
		if n, known := t.consumer.CurrentLag(p); known && !t.copies[p].isLeftOut {
			lag += n
		}
	}
	if t.newest.Unix() > 0 {
		age = now.Sub(t.newest).Milliseconds()
	}
	t.task.Gauge("lag_offsets", float64(lag))
	t.task.Gauge("record_age_ms", float64(age))
	t.measured = now
	t.newest = time.Time{}
}

// Close implements connect.Source.
func (t *sourceTask) Close() error {
	t.stop()
	t.background.Wait()
	if t.writer != nil {
		t.writer.close()
	}
	closeConsumer(t.consumer)
	return nil
}

func closeConsumer(consumer *client.Consumer) {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = consumer.CloseContext(ctx) // it has no group and commits nothing
}

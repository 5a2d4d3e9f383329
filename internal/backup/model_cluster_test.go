package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/instant"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fact is a record that was written.
type fact struct {
	log        *modelLog
	offset     kafka.Offset
	epoch      kafka.LeaderEpoch
	key, value []byte
	written    time.Time
	// txn is nil outside a transaction. truncated is when the log lost it, and reopened when it lost its marker.
	txn                 *txn
	truncated, reopened time.Time
	// schema must be in each point that has the record.
	schema *fact
}

func (f *fact) String() string { return fmt.Sprintf("%s@%d", f.log, f.offset) }

// txn is a transaction. decided is zero while it is open.
type txn struct {
	producer  kafka.ProducerID
	epoch     kafka.ProducerEpoch
	version   int
	decided   time.Time
	committed bool
	facts     []*fact
	// unmarked has the partitions that have no marker yet.
	unmarked []*modelLog
	markers  map[*modelLog]kafka.Offset
	// witness is a record that nothing deletes, so it shows whether a point has the transaction.
	witness *fact
}

type modelBatch struct {
	base, last kafka.Offset
	epoch      kafka.LeaderEpoch
	written    time.Time
	cleaned    time.Time
	txn        *txn
	marker     bool
	facts      []*fact
	data       []byte
}

type modelLog struct {
	topic      *modelTopic
	number     int32
	start, end kafka.Offset
	epoch      kafka.LeaderEpoch
	epochs     []kafka.EpochStart
	leaderless bool
	batches    []*modelBatch
	// facts has all records that were ever written.
	facts []*fact
}

func (l *modelLog) String() string { return fmt.Sprintf("%s-%d", l.topic.name, l.number) }

func (l *modelLog) id() state.PartitionID {
	return state.PartitionID{Topic: l.topic.id, Partition: l.number}
}

type modelTopic struct {
	name    string
	id      state.ID
	configs map[string]string
	logs    []*modelLog
	deleted bool
	// hidden refuses DESCRIBE, and unreadable READ.
	hidden, unreadable bool
}

func (t *modelTopic) compacted() bool { return t.configs["cleanup.policy"] == "compact" }

// modelCluster is a cluster in memory. It calls meanwhile between and within the requests of a backup.
type modelCluster struct {
	random    *rand.Rand
	clock     time.Time
	topics    map[string]*modelTopic
	lives     []*modelTopic
	unmarked  []*txn
	committed map[state.CommitKey]kafka.Offset
	shared    map[state.CommitKey]kafka.Offset
	acls      []state.ACL
	meanwhile func()
	// briefly replaces it in the later readings of the ends, which begin with a listing and are many.
	briefly   func()
	rereading bool
	// One in failures requests fails, and one in backlogs calls of Fetch runs out of time. Zero is never.
	failures, backlogs int
	// fetched counts the bytes of batches that were sent.
	fetched int
	// mu orders fill and the requests of runners that have their own goroutines.
	mu sync.Mutex
}

var errModelFailure = errors.New("the request fails")

func newModelCluster(seed uint64) *modelCluster {
	return &modelCluster{random: rand.New(rand.NewPCG(seed, 0)), clock: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), topics: map[string]*modelTopic{},
		committed: map[state.CommitKey]kafka.Offset{}, shared: map[state.CommitKey]kafka.Offset{}, meanwhile: func() {}, briefly: func() {}}
}

// now never returns a time twice.
func (c *modelCluster) now() time.Time {
	c.clock = c.clock.Add(10 * time.Microsecond)
	return c.clock
}

func (c *modelCluster) oneIn(n int) bool { return n > 0 && c.random.IntN(n) == 0 }

func pick[T any](c *modelCluster, list []T) T { return list[c.random.IntN(len(list))] }

func (c *modelCluster) create(name string, partitions int, pairs ...string) *modelTopic {
	t := &modelTopic{name: name, id: state.ID{1, byte(len(c.lives) >> 8), byte(len(c.lives))},
		configs: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}}
	for pair := range slices.Chunk(pairs, 2) {
		t.configs[pair[0]] = pair[1]
	}
	for range partitions {
		t.addPartition()
	}
	c.topics[name] = t
	c.lives = append(c.lives, t)
	return t
}

func (t *modelTopic) addPartition() {
	t.logs = append(t.logs, &modelLog{topic: t, number: int32(len(t.logs)), epochs: []kafka.EpochStart{{}}})
}

func (c *modelCluster) remove(t *modelTopic) {
	t.deleted = true
	delete(c.topics, t.name)
}

func (l *modelLog) elect() {
	l.epoch++
	l.epochs = append(l.epochs, kafka.EpochStart{Epoch: l.epoch, Start: l.end})
}

// write appends one batch.
func (c *modelCluster) write(l *modelLog, t *txn, facts ...*fact) *fact {
	b := &modelBatch{base: l.end, last: l.end + kafka.Offset(len(facts)) - 1, epoch: l.epoch, written: c.now(), txn: t, facts: facts}
	for i, f := range facts {
		f.log = l
		f.offset = b.base + kafka.Offset(i)
		f.epoch = b.epoch
		f.written = b.written
		f.txn = t
	}
	if t != nil {
		t.facts = append(t.facts, facts...)
	}
	if t != nil && !slices.Contains(t.unmarked, l) {
		t.unmarked = append(t.unmarked, l)
	}
	l.facts = append(l.facts, facts...)
	l.append(b)
	return facts[0]
}

func (l *modelLog) append(b *modelBatch) {
	b.encode()
	l.batches = append(l.batches, b)
	l.end = b.last + 1
}

func (b *modelBatch) encode() {
	options := record.BatchOptions{BaseOffset: b.base, LastOffset: b.last, LeaderEpoch: b.epoch, Control: b.marker}
	if b.txn != nil {
		options.Transactional = true
		options.Producer = &record.Producer{ID: b.txn.producer, Epoch: b.txn.epoch}
	}
	if b.marker && b.txn.version == 2 {
		options.Producer.Epoch++
	}
	builder := record.NewBuilder(options)
	if b.marker {
		options.Producer.BaseSequence = record.NoSequence
		builder.Reset(options)
		builder.Append(record.EndTxnMarker{Commit: b.txn.committed}.Record(b.written.UnixMilli()))
	}
	for _, f := range b.facts {
		builder.AppendAt(record.Record{Offset: f.offset, Timestamp: f.written.UnixMilli(), Key: f.key, Value: f.value})
	}
	b.data = must(builder.Build())
}

func (c *modelCluster) decide(t *txn, commit bool) {
	t.decided = c.now()
	t.committed = commit
	t.markers = map[*modelLog]kafka.Offset{}
	if len(t.unmarked) > 0 {
		c.unmarked = append(c.unmarked, t)
	}
}

// mark writes one marker of a transaction.
func (c *modelCluster) mark(t *txn) {
	l := pick(c, t.unmarked)
	t.unmarked = slices.DeleteFunc(t.unmarked, func(other *modelLog) bool { return other == l })
	t.markers[l] = l.end
	l.append(&modelBatch{base: l.end, last: l.end, epoch: l.epoch, written: c.now(), txn: t, marker: true})
	c.unmarked = slices.DeleteFunc(c.unmarked, func(t *txn) bool { return len(t.unmarked) == 0 })
}

func (c *modelCluster) markAll(t *txn) {
	for len(t.unmarked) > 0 {
		c.mark(t)
	}
}

func (l *modelLog) lastStable() kafka.Offset {
	for _, b := range l.batches {
		if b.txn != nil && slices.Contains(b.txn.unmarked, l) {
			return b.base
		}
	}
	return l.end
}

func (f *fact) isCommitted() bool { return f.txn == nil || f.txn.committed }

// next returns what a consumer with read_committed gets from an offset on, or nil.
func (l *modelLog) next(from kafka.Offset) *fact {
	stable := l.lastStable()
	for _, b := range l.batches {
		for _, f := range b.facts {
			if f.offset >= max(from, l.start) && f.offset < stable && f.isCommitted() {
				return f
			}
		}
	}
	return nil
}

func (l *modelLog) deleteBefore(start kafka.Offset) {
	l.start = max(l.start, start)
	l.batches = slices.DeleteFunc(l.batches, func(b *modelBatch) bool { return b.last < l.start })
}

// compact cleans the stable batches but the last. As with Kafka's delete horizon, tombstones and unused
// markers last for a day from the first cleaning that finds them.
func (c *modelCluster) compact(l *modelLog) {
	limit := min(l.lastStable(), l.end-1)
	newest := map[string]*fact{}
	for _, b := range l.batches {
		for _, f := range b.facts {
			if b.last < limit && f.isCommitted() {
				newest[string(f.key)] = f
			}
		}
	}
	used := map[*txn]bool{}
	l.batches = slices.DeleteFunc(l.batches, func(b *modelBatch) bool {
		if b.last >= limit || (b.marker && used[b.txn]) {
			return false
		}
		b.cleaned = instant.Sooner(b.cleaned, c.clock)
		expired := c.clock.Sub(b.cleaned) > defaultDeleteRetention
		if b.marker {
			return expired
		}
		before := len(b.facts)
		b.facts = slices.DeleteFunc(slices.Clone(b.facts), func(f *fact) bool { return newest[string(f.key)] != f || (f.value == nil && expired) })
		if len(b.facts) > 0 && len(b.facts) < before {
			b.encode()
		}
		used[b.txn] = used[b.txn] || len(b.facts) > 0
		return len(b.facts) == 0
	})
}

// truncate removes the batches from an index on. A transaction that loses its marker gets one of either kind.
func (c *modelCluster) truncate(l *modelLog, index int) {
	lost := slices.Clone(l.batches[index:])
	l.batches = l.batches[:index]
	l.end = lost[0].base
	l.epochs = slices.DeleteFunc(l.epochs, func(e kafka.EpochStart) bool { return e.Start > l.end })
	at := c.now()
	for _, b := range lost {
		for _, f := range b.facts {
			f.truncated = at
		}
	}
	for _, b := range lost {
		if !b.marker || b.txn.facts[0].offset >= l.end {
			continue
		}
		for _, f := range b.txn.facts {
			f.reopened = at
		}
		b.txn.unmarked = []*modelLog{l}
		c.decide(b.txn, c.oneIn(2))
	}
}

func (c *modelCluster) request() error {
	c.meanwhile()
	if c.oneIn(c.failures) {
		return errModelFailure
	}
	return nil
}

func (c *modelCluster) List(context.Context) (source.Listing, error) {
	c.rereading = false
	err := c.request()
	listing := c.describe(slices.Collect(maps.Keys(c.topics)))
	clear(listing.Refused)
	return listing, err
}

func (c *modelCluster) LookUp(_ context.Context, names []string) (source.Listing, error) {
	err := c.request()
	return c.describe(names), err
}

func (c *modelCluster) describe(names []string) source.Listing {
	listing := source.Listing{ClusterID: "model", Topics: map[string]inspect.Topic{}, Refused: map[string]error{}}
	for _, name := range names {
		if t := c.topics[name]; t != nil && t.hidden {
			listing.Refused[name] = client.ErrTopicAuthorization
		} else if t != nil {
			listing.Topics[name] = inspect.Topic{Name: name, ID: kafka.UUID(t.id), Partitions: int32(len(t.logs)), Replicas: 1}
		}
	}
	return listing
}

func (c *modelCluster) AwaitMarkers(context.Context, time.Duration) error {
	c.meanwhile()
	for _, t := range slices.Clone(c.unmarked) {
		if t.committed {
			c.markAll(t)
		}
	}
	return nil
}

// undescribed is the producer whose transactional id the backup may not describe.
const undescribed kafka.ProducerID = 8

func (c *modelCluster) Committing(context.Context, time.Duration) (map[kafka.ProducerID]bool, error) {
	c.rereading = true
	c.briefly()
	if c.oneIn(c.failures / 40) {
		return nil, errModelFailure
	}
	committing := map[kafka.ProducerID]bool{}
	for _, t := range c.unmarked {
		if t.committed && t.producer != undescribed {
			committing[t.producer] = true
		}
	}
	return committing, nil
}

func (c *modelCluster) Visible(_ context.Context, producers []kafka.ProducerID, _ time.Duration) map[kafka.ProducerID]bool {
	visible := map[kafka.ProducerID]bool{}
	for _, producer := range producers {
		visible[producer] = producer != undescribed
	}
	return visible
}

// sleep lets some markers arrive.
func (c *modelCluster) sleep(context.Context, time.Duration) bool {
	for range min(len(c.unmarked), 2) {
		c.mark(pick(c, c.unmarked))
	}
	return true
}

func lifeOf(id state.PartitionID) int { return int(id.Topic[1])<<8 | int(id.Topic[2]) }

// leader returns a log for a request with a leader epoch.
func (c *modelCluster) leader(id state.PartitionID, epoch kafka.LeaderEpoch) (*modelLog, error) {
	t := c.lives[lifeOf(id)]
	l := t.logs[id.Partition]
	switch {
	case t.deleted || (epoch != kafka.NoLeaderEpoch && epoch != l.epoch):
		return nil, source.ErrChanged
	case t.hidden:
		return nil, client.ErrTopicAuthorization
	case l.leaderless:
		return nil, source.ErrNoLeader
	}
	return l, nil
}

func (c *modelCluster) Offsets(_ context.Context, queries []source.Query, _ time.Duration) ([]source.Offset, error) {
	offsets := make([]source.Offset, len(queries))
	// The ends of the positions follow the later readings.
	c.rereading = c.rereading && slices.ContainsFunc(queries, func(q source.Query) bool { return !c.lives[lifeOf(q.Partition)].compacted() })
	meanwhile := c.meanwhile
	if c.rereading {
		meanwhile = c.briefly
	}
	for _, i := range c.random.Perm(len(queries)) {
		meanwhile()
		l, err := c.leader(queries[i].Partition, kafka.NoLeaderEpoch)
		switch {
		case err != nil:
			offsets[i].Err = err
		case queries[i].Time == kafka.TimestampEarliest:
			offsets[i] = source.Offset{Offset: l.start, LeaderEpoch: l.epoch}
		case queries[i].Time == kafka.TimestampLatest:
			offsets[i] = source.Offset{Offset: l.end, LeaderEpoch: l.epoch}
		default:
			offsets[i].Offset = kafka.NoOffset
		}
	}
	if c.rereading {
		return offsets, nil
	}
	return offsets, c.request()
}

func (c *modelCluster) EpochEnds(_ context.Context, queries []source.EpochQuery, _ time.Duration) ([]source.EpochEnd, error) {
	ends := make([]source.EpochEnd, len(queries))
	for i, q := range queries {
		l, err := c.leader(q.Partition, q.LeaderEpoch)
		if err != nil {
			ends[i].Err = err
			continue
		}
		ends[i] = source.EpochEnd{Epoch: kafka.NoLeaderEpoch, End: l.end}
		for _, e := range l.epochs {
			if e.Epoch > q.Epoch {
				ends[i].End = e.Start
				break
			}
			ends[i].Epoch = e.Epoch
		}
	}
	return ends, c.request()
}

func (c *modelCluster) Fetch(_ context.Context, ranges []source.Range, _ time.Duration, take source.Take) ([]error, error) {
	ranges = slices.Clone(ranges)
	failures := make([]error, len(ranges))
	hurried := c.oneIn(c.backlogs)
	for open := c.random.Perm(len(ranges)); len(open) > 0; {
		if err := c.request(); err != nil {
			return nil, err
		}
		i := open[0]
		open = open[1:]
		piece, err := c.read(ranges[i])
		if err == nil && hurried && c.oneIn(4) {
			err = source.ErrBacklog
		}
		if err != nil {
			failures[i] = err
			continue
		}
		more, err := take(i, piece)
		if err != nil {
			return nil, err
		}
		ranges[i].From = piece.To
		if more && piece.To < ranges[i].Until {
			open = append(open, i)
		}
	}
	return failures, nil
}

func (c *modelCluster) read(r source.Range) (source.Piece, error) {
	l, err := c.leader(r.Partition, r.LeaderEpoch)
	switch {
	case err != nil:
		return source.Piece{}, err
	case l.topic.unreadable:
		return source.Piece{}, client.ErrTopicAuthorization
	case r.From < l.start || r.From >= l.end:
		return source.Piece{}, source.ErrChanged
	}
	var data []byte
	first := slices.IndexFunc(l.batches, func(b *modelBatch) bool { return b.last >= r.From })
	for _, b := range l.batches[first:min(len(l.batches), first+1+c.random.IntN(20))] {
		data = append(data, b.data...)
	}
	piece, err := source.Scan(data, r.From, r.Until)
	c.fetched += len(piece.Batches)
	return piece, err
}

func (c *modelCluster) topicConfigs(_ context.Context, names []string) (map[string]inspect.Config, map[string]error) {
	configs := map[string]inspect.Config{}
	failures := map[string]error{}
	for _, name := range names {
		if t := c.topics[name]; t != nil {
			configs[name] = inspect.Config{Own: maps.Clone(t.configs), Effective: maps.Clone(t.configs)}
		} else {
			failures[name] = client.ErrUnknownTopic
		}
	}
	return configs, failures
}

func (c *modelCluster) settings(context.Context, settings, map[string]inspect.Topic) settings {
	return settings{access: state.Access{ACLs: slices.Clone(c.acls)}}
}

func (c *modelCluster) committedOffsets(context.Context) requestedPositions {
	return c.positions(c.committed)
}

func (c *modelCluster) shareOffsets(context.Context) requestedPositions { return c.positions(c.shared) }

func (c *modelCluster) positions(offsets map[state.CommitKey]kafka.Offset) (r requestedPositions) {
	c.meanwhile()
	for key, offset := range offsets {
		r.commits = append(r.commits, state.Commit{CommitKey: key, Offset: offset})
	}
	return r
}

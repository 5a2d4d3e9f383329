package backup

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/instant"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

var seeds = flag.Int("seeds", 12, "the number of random histories of TestEveryPointIsACut")

// site is a model cluster with its backup.
type site struct {
	*modelCluster
	t      *testing.T
	store  *memstore.Store
	runner *Runner
}

func newSite(t *testing.T, c *modelCluster) *site {
	s := &site{modelCluster: c, t: t, store: memstore.New()}
	s.restart()
	return s
}

func (s *site) newRunner() *Runner {
	r := New(Options{Bucket: bucket.New(s.store, bucket.Layout{}), Scope: Scope{Include: regexp.MustCompile("")}, Retention: 48 * time.Hour})
	r.logs = s.modelCluster
	r.admin = s.modelCluster
	r.now = s.now
	r.sleep = s.sleep
	r.minGrowth = 500
	r.format.ChapterEntries = 4
	s.t.Cleanup(r.Close)
	return r
}

// restart replaces the backup with one that knows only the journal.
func (s *site) restart() {
	if s.runner != nil {
		s.runner.Close()
	}
	s.runner = s.newRunner()
}

// contents has the records of a point.
type contents map[*fact]bool

// read reads a point back, and checks that each record is one that was written at its offset.
func (s *site) read(number int64) (state.Point, contents) {
	s.t.Helper()
	ctx := s.t.Context()
	reader := must(journal.Open(ctx, s.runner.location))
	point := must(reader.Point(ctx, number))
	from := map[state.PartitionID]kafka.Offset{}
	logs := map[state.PartitionID]*modelLog{}
	for _, t := range s.lives {
		for _, l := range t.logs {
			if p, ok := point.Partitions[l.id()]; ok && point.Topics[t.id].Kind == state.Copied {
				from[l.id()] = p.Start
				logs[l.id()] = l
			}
		}
	}
	restored := contents{}
	for all, err := range reader.Read(ctx, point, from) {
		for _, records := range must(all, err) {
			s.identify(logs[records.Partition], records.Batches, from[records.Partition], restored)
		}
	}
	return point, restored
}

func (s *site) identify(l *modelLog, batches []byte, start kafka.Offset, restored contents) {
	var it record.Iterator
	defer it.Close()
	for len(batches) > 0 {
		size := must(record.ParseHeader(batches)).Size
		for it.Reset(batches[:size]); it.Next(); {
			r := it.Record()
			i := slices.IndexFunc(l.facts, func(f *fact) bool { return f.offset == r.Offset && bytes.Equal(f.value, r.Value) })
			if i < 0 || restored[l.facts[i]] {
				s.t.Fatalf("%s@%d=%s was not written, or is restored twice", l, r.Offset, r.Value)
			}
			if r.Offset >= start {
				restored[l.facts[i]] = true
			}
		}
		batches = batches[size:]
	}
}

// TestEveryPointIsACut backs up random histories, which go on during the rounds, and checks each point.
func TestEveryPointIsACut(t *testing.T) {
	t.Parallel()
	for seed := range *seeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			w := newWorld(uint64(seed))
			m := model{site: newSite(t, w.modelCluster), world: w, seen: map[int64]contents{}}
			m.run(seed)
		})
	}
}

type model struct {
	*site
	world *world
	seen  map[int64]contents
}

func (m *model) run(seed int) {
	w := m.world
	m.meanwhile = func() {
		if m.oneIn(25) {
			w.advance(m.random.IntN(120))
		} else if m.oneIn(25) {
			w.relay()
		}
	}
	m.briefly = func() {
		if m.oneIn(20) {
			w.advance(m.random.IntN(20))
		} else if m.oneIn(60) {
			w.relay()
		}
	}
	// A third of the histories has no incomplete rounds, which would hide what happens in whole ones.
	if seed%3 > 0 {
		m.failures = 400
		m.backlogs = 5
	}
	w.advance(m.random.IntN(400))
	for range 25 {
		m.disturb()
		m.step()
	}
	m.meanwhile = func() {}
	m.briefly = func() {}
	m.failures = 0
	m.backlogs = 0
	m.heal()
	m.checkAtRest()
}

func (m *model) heal() {
	for _, t := range m.lives {
		for _, l := range t.logs {
			l.leaderless = false
		}
	}
}

// disturb does what happens between two rounds.
func (m *model) disturb() {
	w := m.world
	w.advance(m.random.IntN(100))
	m.clock = m.clock.Add(DefaultInterval)
	if m.oneIn(2) {
		m.heal()
	}
	switch m.random.IntN(14) {
	case 0, 1:
		m.restart()
	case 2, 3:
		w.compactAll()
		m.clock = m.clock.Add(25 * time.Hour)
		w.compactAll()
	case 4:
		// A node returns from a copy of its disk, and has the same leader epoch again.
		m.clock = m.clock.Add(time.Minute)
		l := m.topics["shaky"].logs[0]
		if end := l.end; len(l.batches) > 8 && l.batches[len(l.batches)-8].epoch == l.epoch && w.loseTail(l) {
			for l.end <= end {
				m.write(l, nil, w.record())
			}
		}
	case 5, 6:
		w.anyLog(pick(m.modelCluster, m.lives[:12])).leaderless = m.backlogs > 0
	}
}

func (m *model) step() {
	ctx := m.t.Context()
	result, err := m.runner.round(ctx)
	if err == nil {
		m.check(result)
		_, err = m.runner.recopy(ctx, 0)
	}
	if err == nil {
		err = m.runner.runUpkeep(ctx, m.runner.session)
	}
	if err != nil && !errors.Is(err, errModelFailure) {
		m.t.Fatal(err)
	}
	if err != nil && m.oneIn(2) {
		m.restart()
	}
}

func (m *model) check(result Result) {
	point, restored := m.read(result.Point.Number)
	m.seen[point.Number] = restored
	// An idle round vouches for the last point.
	point.Began = m.runner.session.lastBegan
	v := pointCheck{world: m.world, Point: point, restored: restored, complete: len(point.Lacks) == 0}
	m.checkLostRanges(point)
	for _, check := range []func() error{v.records, v.tables, v.transactions, v.applications, v.positions} {
		if err := check(); err != nil {
			m.t.Fatalf("point %d, which lacks %q: %v", point.Number, point.Lacks, err)
		}
	}
}

// checkAtRest checks that the backup catches up and then adds nothing, and that the upkeep has changed no point.
func (m *model) checkAtRest() {
	ctx := m.t.Context()
	result := must(m.runner.Once(ctx))
	m.check(result)
	if len(result.Point.Lacks) > 0 || len(result.Unprotected) > 0 {
		m.t.Errorf("at rest the point lacks %q and %v", result.Point.Lacks, result.Unprotected)
	}
	if len(result.Point.Cluster.Undecided.Topics) > 0 {
		result = must(m.runner.Once(ctx))
		m.check(result)
	}
	m.restart()
	// The upkeep may have expired the last point of a deleted topic.
	if again := must(m.runner.Once(ctx)); again.Written && len(again.Point.Deleted) == len(result.Point.Deleted) {
		m.t.Errorf("an idle cluster got point %d", again.Point.Number)
	}
	for number, before := range m.seen {
		if number < m.runner.session.writer.Horizon() || number%3 > 0 {
			continue
		}
		if _, now := m.read(number); !maps.Equal(before, now) {
			m.t.Errorf("point %d has changed", number)
		}
	}
	for _, key := range m.store.Keys() {
		if data, _ := m.store.Object(key); bytes.Contains(data, []byte(password)) {
			m.t.Errorf("%s has a password", key)
		}
	}
}

// pointCheck compares a point with what has happened.
type pointCheck struct {
	*world
	state.Point
	restored contents
	complete bool
}

func (v pointCheck) logs(yield func(*modelLog) bool) {
	for _, t := range v.lives {
		for _, l := range t.logs {
			if t.name != kafka.ConsumerOffsetsTopic && t.name != "configs" && !yield(l) {
				return
			}
		}
	}
}

// has reports whether a point has a record's transaction.
func (v pointCheck) has(t *txn) bool { return t == nil || v.restored[t.witness] }

func (v pointCheck) wasAcknowledged(f *fact) bool {
	if f.txn != nil {
		return f.txn.committed && f.txn.decided.Before(v.Began)
	}
	return f.written.Before(v.Began)
}

// records checks the rule of a restore point, that it is of one history, and that it has its schemas.
func (v pointCheck) records() error {
	for l := range v.logs {
		var lost time.Time
		for _, f := range l.facts {
			// A point of a truncated log can have the old outcome of a transaction.
			ambiguous := !f.reopened.IsZero() && (!v.complete || f.reopened.After(v.Began))
			retained := !l.topic.deleted && !l.topic.compacted() && f.offset >= l.start && f.truncated.IsZero()
			switch {
			case ambiguous:
			case !v.restored[f] && v.complete && retained && v.wasAcknowledged(f):
				return fmt.Errorf("%s is missing", f)
			case !v.restored[f]:
			case !f.isCommitted():
				return fmt.Errorf("%s is not committed", f)
			case f.schema != nil && !v.restored[f.schema]:
				return fmt.Errorf("the schema of %s is missing", f)
			case !lost.IsZero() && f.written.After(lost):
				return fmt.Errorf("%s follows a record of another history", f)
			case v.complete && !l.topic.deleted && !f.truncated.IsZero() && f.truncated.Before(v.Began):
				return fmt.Errorf("%s was truncated", f)
			default:
				lost = instant.Sooner(lost, f.truncated)
			}
		}
	}
	return nil
}

// tables checks that each key of a compacted partition has the value that it had at the point's end.
func (v pointCheck) tables() error {
	for l := range v.logs {
		if !l.topic.compacted() || l.topic.name == "connect-offsets" {
			continue
		}
		want := map[string]string{}
		got := map[string]string{}
		for _, f := range l.facts {
			inCut := f.offset < v.Partitions[l.id()].End && f.isCommitted() && v.has(f.txn)
			if v.complete && !inCut && v.wasAcknowledged(f) {
				return fmt.Errorf("%s is not in the cut", f)
			}
			if inCut {
				setKey(want, f)
			}
			if v.restored[f] {
				setKey(got, f)
			}
		}
		if !maps.Equal(want, got) {
			return fmt.Errorf("%s has %v, want %v", l, got, want)
		}
	}
	return nil
}

func setKey(table map[string]string, f *fact) {
	table[string(f.key)] = string(f.value)
	if f.value == nil {
		delete(table, string(f.key))
	}
}

// isExact reports whether a point promises that a transaction is whole, and comes with its positions.
func (v pointCheck) isExact(t *txn) bool {
	if t == nil || t.version == 2 {
		return t != nil
	}
	return v.Cluster.Undecided == nil || !slices.Contains(v.Cluster.Undecided.Topics, t.witness.log.topic.name)
}

// transactions checks that the exact ones are whole, and come with those that they follow.
func (v pointCheck) transactions() error {
	producers := slices.Clone(v.producers)
	for _, a := range v.apps {
		producers = append(producers, &a.producer)
	}
	var leftOut []*txn
	for _, p := range producers {
		for _, t := range p.txns {
			if t.committed && v.isExact(t) && !v.has(t) {
				leftOut = append(leftOut, t)
			}
		}
	}
	for _, p := range producers {
		for _, t := range p.txns {
			if err := v.transaction(t, leftOut); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v pointCheck) transaction(t *txn, leftOut []*txn) error {
	if t.witness == nil || !v.isExact(t) {
		return nil
	}
	for _, f := range t.facts {
		if !f.log.topic.compacted() && f.offset >= v.Partitions[f.log.id()].Start && v.restored[f] != v.has(t) {
			return fmt.Errorf("only one of %s and %s is restored", f, t.witness)
		}
		for i := 0; v.has(t) && i < len(leftOut); i++ {
			other := leftOut[i]
			if marker, ok := other.markers[f.log]; (ok && marker < f.offset) || (other.producer == t.producer && other.decided.Before(t.decided)) {
				return fmt.Errorf("%s is restored without the earlier %s", f, other.witness)
			}
		}
	}
	return nil
}

// applications checks that none skips a record, and that those with exact transactions repeat none.
func (v pointCheck) applications() error {
	for _, a := range v.apps {
		for _, l := range a.input.logs {
			position := v.position(a, l)
			// An incomplete point lacks a connector's positions while their topic is read from its start.
			hasPositions := v.complete || a.positions.topic.name == kafka.ConsumerOffsetsTopic
			for _, f := range l.facts {
				processed := slices.ContainsFunc(a.results[f], func(witness *fact) bool { return v.restored[witness] })
				exact := slices.ContainsFunc(a.results[f], func(witness *fact) bool { return v.restored[witness] && v.isExact(witness.txn) })
				skipped := f.offset < position || (f.offset < v.Partitions[l.id()].Start && v.has(f.txn))
				switch {
				case !f.isCommitted():
				case skipped && !processed:
					return fmt.Errorf("%s, at %d, skips %s", a.name, position, f)
				case exact && hasPositions && f.offset >= position:
					return fmt.Errorf("%s, at %d, repeats %s", a.name, position, f)
				case exact && !v.has(f.txn) && v.isExact(f.txn):
					return fmt.Errorf("%s has the result of %s, which is written again", a.name, f)
				}
			}
		}
	}
	return nil
}

func (v pointCheck) position(a *app, l *modelLog) (position kafka.Offset) {
	if a.positions.topic.name == kafka.ConsumerOffsetsTopic {
		return v.Positions[state.PositionKey{Group: a.name, Topic: l.topic.id, Partition: l.number}].Offset
	}
	key := a.connectKey(l)
	for _, f := range a.positions.facts {
		if v.restored[f] && bytes.Equal(f.key, key) {
			position = kafka.Offset(must(strconv.Atoi(string(f.value))))
		}
	}
	return position
}

// positions checks that none is past its records, and that a group has one that it had during the round.
func (v pointCheck) positions() error {
	for key, position := range v.Positions {
		p := v.Partitions[state.PartitionID{Topic: key.Topic, Partition: key.Partition}]
		if position.Offset > p.End || (slices.Contains(watchers, key.Group) && v.history[key] == nil) {
			return fmt.Errorf("%v is at %d, and the end is %d", key, position.Offset, p.End)
		}
	}
	for key, changes := range v.history {
		if _, exists := v.Topics[key.Topic]; !exists || !v.complete {
			continue
		}
		had := []kafka.Offset{kafka.NoOffset}
		for _, c := range changes {
			if c.at.Before(v.Began) {
				had = nil
			}
			had = append(had, c.offset)
		}
		position, ok := v.Positions[key]
		if !ok {
			position.Offset = kafka.NoOffset
		}
		if !slices.Contains(had, position.Offset) {
			return fmt.Errorf("%v is at %d, want one of %d", key, position.Offset, had)
		}
	}
	return nil
}

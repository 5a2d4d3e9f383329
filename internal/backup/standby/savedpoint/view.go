package savedpoint

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// View is the saved point as the archive.Points of one promotion.
type View struct {
	log *Log
	contents
	// selects reports whether the promotion takes a name. Only those topics decide when a point began.
	selects func(name string) bool
}

// Header returns that of the saved point, and the id of its journal. The number is zero if there is none.
func (l *Log) Header() (state.Header, state.ID) { return l.Point, l.Backup }

// IsImporting reports whether the last round has not ended. It may be running.
func (l *Log) IsImporting() bool { return l.Importing }

// View returns the points for a promotion of some topics.
func (l *Log) View(selects func(name string) bool) *View {
	v := &View{log: l, contents: l.contents, selects: selects}
	v.partitions = maps.Clone(l.partitions)
	v.lags = maps.Clone(l.lags)
	return v
}

// Save stores what Fit has found. A promotion does that before it appends anything, because afterwards the log ends
// no longer show how far the follower came.
func (v *View) Save(ctx context.Context, writer Writer) error {
	v.log.writer = writer
	return v.log.save(ctx, v.contents)
}

// Newest implements archive.Points.
func (v *View) Newest() state.Point { return v.pointAt(v.progress.Point) }

// NumberOf returns the number of the point at which a topic is.
func (v *View) NumberOf(topic state.ID) int64 {
	if f, isFrozen := v.frozen[topic]; isFrozen {
		return f.Point.Number
	}
	return v.progress.Point.Number
}

// Point implements archive.Points. Besides the newest point, there are those of the frozen topics.
func (v *View) Point(_ context.Context, number int64) (state.Point, error) {
	if number == v.progress.Point.Number {
		return v.Newest(), nil
	}
	for _, f := range v.frozen {
		if f.Point.Number == number {
			return v.pointAt(f.Point), nil
		}
	}
	return state.Point{}, fmt.Errorf("%w in the standby: %d", journal.ErrNoPoint, number)
}

// pointAt returns a point with the newest settings, and what the frozen topics have kept of theirs.
func (v *View) pointAt(header state.Header) state.Point {
	p := state.Point{Header: header, State: v.settings.Clone()}
	maps.DeleteFunc(p.Deleted, func(_ state.ID, d state.Deleted) bool { return d.LastPoint >= header.Number })
	v.addFrozen(p)
	for id, partition := range v.partitions {
		if _, inPoint := p.Topics[id.Topic]; !inPoint {
			continue
		}
		g := v.goalOf(id)
		partition.Issued = max(partition.Issued, g.Issued)
		if lastCopy(partition) == g.Copy {
			partition.Start = max(partition.Start, g.Start)
		}
		p.Partitions[id] = partition
		if since := v.completeSince(id); v.isPromoted(p, id.Topic) && !since.IsZero() && since.Before(p.Began) {
			p.Began = since
		}
	}
	for key, position := range v.positions {
		if _, inPoint := p.Topics[key.Topic]; inPoint {
			p.Positions[key] = position
		}
	}
	return p
}

// addFrozen adds the frozen topics that existed at a point. Of those with one name, the earliest one stays.
func (v *View) addFrozen(p state.Point) {
	names := map[string]state.ID{}
	for id, t := range p.Topics {
		names[t.Name] = id
	}
	latestFirst := func(a, b state.ID) int { return cmp.Compare(v.frozen[b].Point.Number, v.frozen[a].Point.Number) }
	for _, id := range sorting.KeysFunc(v.frozen, latestFirst) {
		f := v.frozen[id]
		if f.Point.Number < p.Number {
			break
		}
		delete(p.Topics, names[f.Topic.Name])
		names[f.Topic.Name] = id
		p.Topics[id] = f.Topic
		if f.Point.Number != p.Number {
			continue
		}
		maps.Copy(p.Groups, f.Groups)
		for _, acl := range f.ACLs {
			if !slices.Contains(p.Access.ACLs, acl) {
				p.Access.ACLs = append(slices.Clip(p.Access.ACLs), acl)
			}
		}
	}
}

// isPromoted reports whether a topic is selected, and its goals are those of a point.
func (v *View) isPromoted(p state.Point, topic state.ID) bool {
	t, inPoint := p.Topics[topic]
	return inPoint && v.NumberOf(topic) == p.Number && v.selects(t.Name)
}

func (c *contents) goalOf(id state.PartitionID) goal {
	if goals := c.goals[id.Topic]; id.Partition >= 0 && int(id.Partition) < len(goals) {
		return goals[id.Partition]
	}
	return goal{}
}

// Before implements archive.Points.
func (v *View) Before(_ context.Context, last state.Point, window time.Duration) (state.Point, error) {
	key := sampleKeyOf(window, inUse)
	s, found := v.samples[key]
	if !found {
		return state.Point{}, fmt.Errorf("%w in the standby from %v before point %d", journal.ErrNoPoint, window, last.Number)
	}
	before := state.New()
	s.addTo(before)
	for id, f := range v.frozen {
		own, found := f.Samples[key.Seconds]
		if _, inPoint := last.Topics[id]; !found || !inPoint {
			continue
		}
		delete(before.Topics, id)
		for number := range f.Topic.Partitions {
			delete(before.Partitions, state.PartitionID{Topic: id, Partition: number})
		}
		own.addTo(before)
		if f.Point.Number == last.Number {
			s = own
		}
	}
	return state.Point{Number: s.Number, Began: s.Began, Ended: s.Ended, State: before}, nil
}

// LastComplete implements archive.Points. It returns zero for a frozen point that is older than the last complete one.
func (v *View) LastComplete(_ context.Context, p state.Header) (time.Time, error) {
	switch {
	case !v.Complete.After(p.Began):
		return v.Complete, nil
	case p.Number == v.progress.Point.Number:
		return p.Began, nil
	}
	return time.Time{}, nil
}

// Read implements archive.Points. It yields the tails, because the standby has the records before them.
func (v *View) Read(_ context.Context, p state.Point, from archive.Offsets, _ func(journal.Loss) error) iter.Seq2[[]journal.Records, error] {
	return func(yield func([]journal.Records, error) bool) {
		for _, key := range sorting.KeysFunc(v.tails, tailKey.compare) {
			start, wanted := from[key.PartitionID]
			if !wanted {
				continue
			}
			batches, err := batchesBetween(v.tails[key], start, p.Partitions[key.PartitionID].End)
			if err != nil {
				yield(nil, fmt.Errorf("topic %s: %w", kafka.StandbyPointsTopic, err))
				return
			}
			if len(batches) > 0 && !yield([]journal.Records{{Partition: key.PartitionID, Batches: batches}}, nil) {
				return
			}
		}
	}
}

// batchesBetween returns a copy of the batches whose last offsets are from start to end, exclusive.
func batchesBetween(batches []byte, start, end kafka.Offset) (kept []byte, err error) {
	err = eachBatch(batches, func(h record.Header, batch []byte) {
		if start <= h.LastOffset() && h.LastOffset() < end {
			kept = append(kept, batch...)
		}
	})
	return kept, err
}

// Scan implements archive.Points. It yields the saved records of a topic as those of one of its partitions.
func (v *View) Scan(_ context.Context, _ state.Point, from archive.Offsets, _ func(journal.Loss) error) iter.Seq2[[]journal.Records, error] {
	partitions := map[state.ID]state.PartitionID{}
	for id := range from {
		partitions[id.Topic] = id
	}
	return func(yield func([]journal.Records, error) bool) {
		for key, r := range v.scanned {
			id, wanted := partitions[key.Topic]
			if !wanted {
				continue
			}
			builder := record.NewBuilder(record.BatchOptions{BaseOffset: from[id]})
			builder.Append(record.Record{Key: r.Key, Value: r.Value})
			batch, err := builder.Build()
			if !yield([]journal.Records{{Partition: id, Batches: batch}}, err) || err != nil {
				return
			}
		}
	}
}

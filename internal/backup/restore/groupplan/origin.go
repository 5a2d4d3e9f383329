package groupplan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// limitByOrigin is for a topic of the target that has another id than at the group's point. It reports
// whether the topic was restored from that one at the same offsets. If so, it lowers the limits to the
// records that came from there. Otherwise the plan says why the group gets no offsets.
func (p *Plan) limitByOrigin(ctx context.Context, g *Group, target inspect.Topic, placements []*placement) (related bool, err error) {
	id, saved, _ := g.savedTopic(target.Name)
	ancestor, from, err := p.followImports(ctx, state.ID(target.ID), id, placements)
	if err == nil && ancestor == state.ID(target.ID) {
		ancestor, from, err = p.followSegments(ctx, target, placements)
	}
	switch {
	case archive.IsGone(err):
		p.Lose("Group %s gets no offsets in topic %s, because the point that the topic was restored from cannot be read: %v", g.ID, target.Name, err)
		return false, nil
	case err != nil:
		return false, err
	case ancestor != id:
		p.reportUnrelatedTopic(g, saved)
		return false, nil
	}
	configs, err := p.options.Cluster.Configs(ctx, client.TopicConfigs, []string{target.Name})
	if err != nil {
		return false, err
	}
	if inspect.IsTrue(configs[target.Name].Own[importer.TopicKey]) {
		p.Problem("A restore of topic %s has not finished. Run it again, which also sets the offsets of group %s.", target.Name, g.ID)
		return false, nil
	}
	for _, pl := range placements {
		pl.lower(firstDifference(pl.atPoint, from.Partitions[state.PartitionID{Topic: id, Partition: pl.id.Partition}], pl.compacted))
	}
	return true, nil
}

func (p *Plan) reportUnrelatedTopic(g *Group, saved state.Topic) {
	advice := ""
	if saved.Kind == state.Tiered && p.options.Target == nil {
		advice = " If it was restored from remote segments, add --storage-config."
	}
	p.Lose("Group %s gets no offsets in topic %s, because they could skip records: the target's topic is neither that of restore point %d, nor restored from it at the same offsets. "+
		"barnabas group seek can set them by time.%s", g.ID, saved.Name, g.Generation, advice)
}

// followImports goes from a topic to the one that it was imported from, and so on, until it reaches the
// wanted one or one that was not imported. It returns that topic, and the point from which it was restored.
func (p *Plan) followImports(ctx context.Context, id, wanted state.ID, placements []*placement) (ancestor state.ID, from archive.Point, err error) {
	for newer := int64(math.MaxInt64); id != wanted; newer = from.Number {
		o, imported := archive.OriginOf(kafka.UUID(id))
		if !imported {
			break
		}
		var number int64
		number, err = p.archive.PointOf(ctx, o)
		// Each step must lead to an older point. A number that is not lower belongs to another backup.
		if err != nil || number >= newer {
			return id, from, err
		}
		from, err = p.load(ctx, number)
		if err != nil {
			return id, from, err
		}
		parent, found := topicWithFingerprint(from, o.Topic)
		if !found {
			break
		}
		id = parent
		for _, pl := range placements {
			restored := from.Partitions[state.PartitionID{Topic: id, Partition: pl.id.Partition}]
			pl.lower(max(restored.Start, restored.End))
		}
	}
	return id, from, nil
}

func topicWithFingerprint(p archive.Point, wanted uint32) (state.ID, bool) {
	for id := range p.Topics {
		if archive.Fingerprint(id) == wanted {
			return id, true
		}
	}
	return state.ID{}, false
}

// followSegments is followImports for a topic that may have been restored from remote segments. Only the
// target's store knows that.
func (p *Plan) followSegments(ctx context.Context, target inspect.Topic, placements []*placement) (ancestor state.ID, from archive.Point, err error) {
	ancestor = state.ID(target.ID)
	if p.options.Target == nil {
		return ancestor, from, nil
	}
	stored, err := progress.Read(ctx, p.options.Target, target.Name)
	if err != nil {
		return ancestor, from, fmt.Errorf("--storage-config: %w", err)
	}
	if stored.Target != ancestor || stored.Generation == 0 {
		return ancestor, from, nil
	}
	for i, pl := range placements {
		if i >= len(stored.Partitions) {
			pl.lower(0)
			continue
		}
		pl.lower(stored.Partitions[i].RecordsEnd)
		if diverged := stored.Partitions[i].Diverged; diverged >= 0 {
			pl.lower(diverged)
		}
	}
	from, err = p.load(ctx, stored.Generation)
	return stored.Source, from, err
}

// firstDifference returns the first offset at which two points may have different records of a partition,
// because the log was truncated between them. It is the highest offset if they agree.
func firstDifference(a, b state.Partition, compacted bool) kafka.Offset {
	first := kafka.Offset(math.MaxInt64)
	// The backup also begins a new copy of a compacted log when that has doubled, so different copies do not prove
	// a truncation here. A truncation needs a new leader, so there was none if the last batches have the same
	// epoch.
	if compacted && a.Progress.Last.Epoch == b.Progress.Last.Epoch {
		return first
	}
	ofA := stretchesOf(a)
	ofB := stretchesOf(b)
	start := max(a.Start, b.Start)
	end := min(max(a.End, a.Wanted), max(b.End, b.Wanted))
	for _, s := range slices.Concat(ofA, ofB) {
		offset := max(s.from, start)
		inA, knownA := labelAt(ofA, offset)
		inB, knownB := labelAt(ofB, offset)
		differs := knownA && knownB && inA != inB
		if offset < end && differs {
			first = min(first, offset)
		}
	}
	return first
}

// stretch is the offsets that begin at from, and end where the next stretch begins. Its label is the number of the
// backup's copy that has them, or their leader epoch if the topic is tiered.
type stretch struct {
	from  kafka.Offset
	label int64
}

func stretchesOf(p state.Partition) (all []stretch) {
	for _, e := range p.Extents {
		all = append(all, stretch{from: e.From, label: int64(e.Copy)})
	}
	for _, e := range p.Epochs {
		all = append(all, stretch{from: e.Start, label: int64(e.Epoch)})
	}
	return all
}

func labelAt(stretches []stretch, offset kafka.Offset) (label int64, known bool) {
	for _, s := range slices.Backward(stretches) {
		if s.from <= offset {
			return s.label, true
		}
	}
	return 0, false
}

// wasCompacted reports whether a topic of the backup had compaction.
func wasCompacted(t state.Topic) bool {
	const key = "cleanup.policy"
	return strings.Contains(cmp.Or(t.Configs[key], t.Inherited[key]), "compact")
}

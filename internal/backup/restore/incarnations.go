package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// lastPointOf returns the newest point up to base that has a topic, or else base.
func (r *resolution) lastPointOf(ctx context.Context, base archive.Point, name string) (archive.Point, error) {
	incarnations := archive.IncarnationsOf(base)[name]
	if len(incarnations) == 0 {
		older, found, err := r.archive.FindGeneration(ctx, func(g archive.Point) bool {
			_, _, has := g.TopicNamed(name)
			return has && g.Number < base.Number
		})
		if !found {
			return base, err
		}
		return older, nil
	}
	chosen, err := r.chooseIncarnation(ctx, base, name, incarnations)
	if err != nil {
		return archive.Point{}, err
	}
	return r.archive.LoadFrom(ctx, base, chosen.LastPoint)
}

// chooseIncarnation chooses among the topics that have had one name. Suppose that orders was deleted by mistake,
// and a running producer created it again. The newest topic then has a few records, but the user wants the
// older one. So if several had records and no time is given, the plan shows the newest and asks the user
// to choose.
func (r *resolution) chooseIncarnation(ctx context.Context, base archive.Point, name string, incarnations []archive.Incarnation) (archive.Incarnation, error) {
	if len(incarnations) == 1 || !r.options.At.IsZero() {
		return incarnations[0], nil
	}
	candidates, err := r.candidatesOf(ctx, base, name, incarnations)
	if err != nil || len(candidates) == 0 {
		return incarnations[0], err
	}
	if len(candidates) > 1 {
		r.Problem("Topic %s was deleted and created again, so the backup has %d topics of that name. This plan shows the newest. Choose with one of these: %s.",
			name, len(candidates), describeIncarnations(candidates))
	}
	return candidates[0], nil
}

// candidatesOf returns the incarnations that had records, and that the user has not decided against.
//
// An earlier restore counts as such a decision. If an incarnation was itself restored from another, all older ones
// are left out. If the target has a restored topic that the backup has not seen yet, only the incarnation that it
// came from remains.
func (r *resolution) candidatesOf(ctx context.Context, base archive.Point, name string, incarnations []archive.Incarnation) (candidates []archive.Incarnation, err error) {
	present := state.ID(r.existing[name].ID)
	if i := indexOfOrigin(incarnations, present); i >= 0 && !slices.ContainsFunc(incarnations, func(inc archive.Incarnation) bool { return inc.ID == present }) {
		incarnations = incarnations[i : i+1]
	}
	if i := slices.IndexFunc(incarnations, func(inc archive.Incarnation) bool { return indexOfOrigin(incarnations, inc.ID) >= 0 }); i >= 0 {
		incarnations = incarnations[:i+1]
	}
	for _, inc := range incarnations {
		inc.Point, err = r.archive.LoadFrom(ctx, base, inc.LastPoint)
		switch {
		case archive.IsGone(err):
			r.Warn("Restore point %d, which has a topic named %s, cannot be read: %v", inc.LastPoint, name, err)
		case err != nil:
			return nil, err
		case hadRecords(inc.Point, inc.ID):
			candidates = append(candidates, inc)
		}
	}
	return candidates, nil
}

// indexOfOrigin returns the index of the incarnation that the topic with an id was restored from, or -1.
func indexOfOrigin(incarnations []archive.Incarnation, id state.ID) int {
	from, restored := archive.OriginOf(kafka.UUID(id))
	return slices.IndexFunc(incarnations, func(inc archive.Incarnation) bool { return restored && archive.Fingerprint(inc.ID) == from.Topic })
}

func hadRecords(p archive.Point, id state.ID) bool {
	for number := range p.Topics[id].Partitions {
		if archive.IssuedBy(p.Partitions[state.PartitionID{Topic: id, Partition: number}]) > 0 {
			return true
		}
	}
	return false
}

func describeIncarnations(incarnations []archive.Incarnation) string {
	var texts []string
	for _, inc := range incarnations {
		partitions := inc.Point.Topics[inc.ID].Partitions
		var offsets kafka.Offset
		for number := range partitions {
			saved := inc.Point.Partitions[state.PartitionID{Topic: inc.ID, Partition: number}]
			offsets += max(0, saved.End-saved.Start)
		}
		status := "not deleted"
		if !inc.Deleted.IsZero() {
			status = "deleted by " + archive.FormatTime(inc.Deleted)
		}
		texts = append(texts, fmt.Sprintf("--generation %d (partitions: %d, records: up to %d, %s)", inc.LastPoint, partitions, offsets, status))
	}
	return strings.Join(texts, "; ")
}

package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// incarnation is one of the topics that have had a name. Deleting a topic and creating it again begins a new one.
type incarnation struct {
	id state.ID
	// lastPoint is the number of the newest point that has the topic. deleted is the time of the next point, or
	// zero if the topic still exists.
	lastPoint int64
	deleted   time.Time
	// point is the point with the number lastPoint. Only candidatesOf sets it.
	point point
}

// incarnationsOf returns the topics that a point knows, by name and newest first.
func incarnationsOf(p point) map[string][]incarnation {
	incarnations := map[string][]incarnation{}
	for id, t := range p.Topics {
		incarnations[t.Name] = append(incarnations[t.Name], incarnation{id: id, lastPoint: p.Number})
	}
	for id, t := range p.Deleted {
		incarnations[t.Name] = append(incarnations[t.Name], incarnation{id: id, lastPoint: t.LastPoint, deleted: t.Noticed})
	}
	for _, list := range incarnations {
		sorting.SortFunc(list, func(a, b incarnation) int { return cmp.Compare(b.lastPoint, a.lastPoint) })
	}
	return incarnations
}

// lastPointOf returns the newest point up to base that has a topic, or else base.
func (p *Plan) lastPointOf(ctx context.Context, base point, name string) (point, error) {
	incarnations := incarnationsOf(base)[name]
	if len(incarnations) == 0 {
		older, found, err := p.archive.findGeneration(ctx, func(g point) bool {
			_, _, has := g.TopicNamed(name)
			return has && g.Number < base.Number
		})
		if !found {
			return base, err
		}
		return older, nil
	}
	chosen, err := p.chooseIncarnation(ctx, base, name, incarnations)
	if err != nil {
		return point{}, err
	}
	return p.loadFrom(ctx, base, chosen.lastPoint)
}

// chooseIncarnation chooses among the topics that have had one name. Suppose that orders was deleted by mistake,
// and a running producer created it again. The newest topic then has a few records, but the user wants the
// older one. So if several had records and no time is given, the plan shows the newest and asks the user
// to choose.
func (p *Plan) chooseIncarnation(ctx context.Context, base point, name string, incarnations []incarnation) (incarnation, error) {
	if len(incarnations) == 1 || !p.options.At.IsZero() {
		return incarnations[0], nil
	}
	candidates, err := p.candidatesOf(ctx, base, name, incarnations)
	if err != nil || len(candidates) == 0 {
		return incarnations[0], err
	}
	if len(candidates) > 1 {
		p.problem("Topic %s was deleted and created again, so the backup has %d topics of that name. This plan shows the newest. Choose with one of these: %s.",
			name, len(candidates), describeIncarnations(candidates))
	}
	return candidates[0], nil
}

// candidatesOf returns the incarnations that had records, and that the user has not decided against.
//
// An earlier restore counts as such a decision. If an incarnation was itself restored from another, all older ones
// are left out. If the target has a restored topic that the backup has not seen yet, only the incarnation that it
// came from remains.
func (p *Plan) candidatesOf(ctx context.Context, base point, name string, incarnations []incarnation) (candidates []incarnation, err error) {
	present := state.ID(p.existing[name].ID)
	if i := indexOfOrigin(incarnations, present); i >= 0 && !slices.ContainsFunc(incarnations, func(inc incarnation) bool { return inc.id == present }) {
		incarnations = incarnations[i : i+1]
	}
	if i := slices.IndexFunc(incarnations, func(inc incarnation) bool { return indexOfOrigin(incarnations, inc.id) >= 0 }); i >= 0 {
		incarnations = incarnations[:i+1]
	}
	for _, inc := range incarnations {
		inc.point, err = p.loadFrom(ctx, base, inc.lastPoint)
		switch {
		case isGone(err):
			p.warn("Restore point %d, which has a topic named %s, cannot be read: %v", inc.lastPoint, name, err)
		case err != nil:
			return nil, err
		case hadRecords(inc.point, inc.id):
			candidates = append(candidates, inc)
		}
	}
	return candidates, nil
}

// indexOfOrigin returns the index of the incarnation that the topic with an id was restored from, or -1.
func indexOfOrigin(incarnations []incarnation, id state.ID) int {
	from, restored := originOf(kafka.UUID(id))
	return slices.IndexFunc(incarnations, func(inc incarnation) bool { return restored && fingerprint(inc.id) == from.Topic })
}

func hadRecords(p point, id state.ID) bool {
	for number := range p.Topics[id].Partitions {
		if issuedBy(p.Partitions[state.PartitionID{Topic: id, Partition: number}]) > 0 {
			return true
		}
	}
	return false
}

func describeIncarnations(incarnations []incarnation) string {
	var texts []string
	for _, inc := range incarnations {
		partitions := inc.point.Topics[inc.id].Partitions
		var offsets kafka.Offset
		for number := range partitions {
			saved := inc.point.Partitions[state.PartitionID{Topic: inc.id, Partition: number}]
			offsets += max(0, saved.End-saved.Start)
		}
		status := "not deleted"
		if !inc.deleted.IsZero() {
			status = "deleted by " + formatTime(inc.deleted)
		}
		texts = append(texts, fmt.Sprintf("--generation %d (partitions: %d, records: up to %d, %s)", inc.lastPoint, partitions, offsets, status))
	}
	return strings.Join(texts, "; ")
}

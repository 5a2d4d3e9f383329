package groupplan

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// usualPointAge is how much older than the requested time a point may be without a warning.
const usualPointAge = 2 * time.Minute

// openBackup returns the point that the options select, or else the newest.
func (p *Plan) openBackup(ctx context.Context) (base archive.Point, err error) {
	if err := inspect.Reach(ctx, p.options.Source); err != nil {
		return archive.Point{}, err
	}
	p.options.Progress("reading the backup")
	p.archive, err = archive.Open(ctx, p.options.Source)
	if err != nil {
		return archive.Point{}, err
	}
	switch {
	case p.options.Generation > 0:
		base, err = p.archive.Load(ctx, p.options.Generation)
	case p.userChosePoint():
		base, err = p.archive.At(ctx, p.options.At)
	default:
		base, err = p.archive.Newest(ctx)
	}
	if err != nil {
		return archive.Point{}, err
	}
	if base.Number == 0 {
		return archive.Point{}, errors.New("the store has no backup under that prefix")
	}
	p.points[base.Number] = base
	if p.archive.DamageErr != nil && p.options.Generation == 0 {
		p.Lose("The restore points after %d cannot be read, so the groups may get older offsets than you asked for: %v", p.archive.Journal.Newest().Number, p.archive.DamageErr)
	}
	if p.options.At.After(base.Ended.Add(usualPointAge)) {
		p.Warn("Restore point %d is %v older than --at. Either the cluster was idle, or the backup was down and the groups read the records of that time again.",
			base.Number, p.options.At.Sub(base.Ended).Round(time.Second))
	}
	return base, nil
}

func (p *Plan) load(ctx context.Context, number int64) (archive.Point, error) {
	if known, ok := p.points[number]; ok {
		return known, nil
	}
	loaded, err := p.archive.Load(ctx, number)
	if err == nil {
		p.points[number] = loaded
	}
	return loaded, err
}

// choosePoint gives a group the base point, if that has an offset of the group in a selected topic. Otherwise,
// unless the user has chosen the point, it takes the last one that has. It reports whether it has found one.
func (p *Plan) choosePoint(ctx context.Context, g *Group, base archive.Point) (found bool, err error) {
	wanted := func(key state.PositionKey, topic string) bool { return key.Group == g.ID && p.options.selects(topic) }
	g.point = base
	found = hasPosition(base, wanted)
	if !found && !p.userChosePoint() {
		p.options.Progress("looking for the last restore point that has group %s", g.ID)
		g.point, found, err = p.lastPointWith(ctx, wanted)
	}
	if err != nil {
		return false, err
	}
	if !found {
		p.refuseUnknown(g, base)
		return false, nil
	}
	g.Generation = g.point.Number
	g.Ended = g.point.Ended
	g.Share = hasPosition(g.point, func(key state.PositionKey, _ string) bool { return key.Group == g.ID && key.Share })
	if g.Generation != base.Number {
		p.note("Restore point %d is the last that has those offsets of group %s. The group reads again what it read after that point.", g.Generation, g.ID)
	}
	for _, lack := range g.point.Lacks {
		p.Lose("The offsets of group %s may be older than restore point %d, or missing, because it lacks %s", g.ID, g.Generation, lack)
	}
	if skipped := g.point.Cluster.Skipped; len(skipped) > 0 && len(p.options.Topics) == 0 {
		p.Warn("Group %s gets no offsets in these topics, which groups read and the backup does not include: %s.", g.ID, strings.Join(skipped, ", "))
	}
	return true, nil
}

func (p *Plan) refuseUnknown(g *Group, base archive.Point) {
	where := ""
	if len(p.options.Topics) > 0 {
		where = " in " + strings.Join(p.options.Topics, " or ")
	}
	if p.userChosePoint() {
		p.Problem("Group %s has no offset%s at restore point %d. Without --generation and --at, the newest point that has one is used.", g.ID, where, base.Number)
		return
	}
	p.Problem("No restore point has an offset of group %s%s. Check the name, and that the backup includes the group's topics.", g.ID, where)
}

func hasPosition(p archive.Point, match func(state.PositionKey, string) bool) bool {
	for key := range p.Positions {
		if match(key, p.Topics[key.Topic].Name) {
			return true
		}
	}
	return false
}

func (p *Plan) lastPointWith(ctx context.Context, match func(state.PositionKey, string) bool) (archive.Point, bool, error) {
	has := func(candidate archive.Point) bool { return hasPosition(candidate, match) }
	if p.archive.JournalErr != nil {
		return p.archive.FindGeneration(ctx, has)
	}
	number, err := p.archive.Journal.LastWithPosition(ctx, match)
	if err != nil {
		return archive.Point{}, false, err
	}
	if number == 0 {
		return p.archive.FindGeneration(ctx, has)
	}
	// A generation of 0.3 can have the same number, so this does not use load.
	last, err := p.archive.Journal.Point(ctx, number)
	if err != nil {
		return archive.Point{}, false, err
	}
	chosen, err := p.archive.PreferLaterGeneration(ctx, last, has)
	return chosen, err == nil, err
}

func (g *Group) savedPosition(topic state.ID, partition int32) (state.Position, bool) {
	position, has := g.point.Positions[state.PositionKey{Group: g.ID, Topic: topic, Partition: partition, Share: g.Share}]
	return position, has
}

// savedTopic returns a topic of the group's point, and reports whether the group has a position in it.
func (g *Group) savedTopic(name string) (state.ID, state.Topic, bool) {
	id, topic, _ := g.point.TopicNamed(name)
	for number := range topic.Partitions {
		if _, has := g.savedPosition(id, number); has {
			return id, topic, true
		}
	}
	return id, topic, false
}

// savedTopics returns the names of the topics in which the group has a position, in order.
func (g *Group) savedTopics() (names []string) {
	for key := range g.point.Positions {
		if key.Group == g.ID && key.Share == g.Share {
			names = append(names, g.point.Topics[key.Topic].Name)
		}
	}
	sorting.Sort(names)
	return slices.Compact(names)
}

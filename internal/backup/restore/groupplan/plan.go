package groupplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/finding"
	logsource "barnabas/internal/backup/source"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/remotelog/bucket"
)

// Options are the inputs of a restore of groups.
type Options struct {
	// Cluster is the target. Target is its bucket, which only tiered topics need; it may be nil.
	Cluster        *inspect.Cluster
	Source, Target *bucket.Bucket
	// Generation or At chooses the restore point. Without either, each group gets the newest that has its offsets.
	Generation int64
	At         time.Time
	// Topics selects topics, and is empty for all.
	Topics   []string
	Progress func(format string, args ...any)
}

func (o Options) selects(topic string) bool {
	return len(o.Topics) == 0 || slices.Contains(o.Topics, topic)
}

// Plan is what a restore of groups will do. Such a restore changes no topic. Unlike one of topics,
// it replaces offsets that the target has, but only if a time or a point is given.
type Plan struct {
	Groups []*Group `json:"groups"`
	// Notes describe the result, and need no decision.
	Notes []string `json:"notes"`
	finding.Findings

	options Options
	archive *archive.Archive
	// points caches the points that have been read, which are a few for each group and topic.
	points map[int64]archive.Point
	logs   *logsource.Source
	// existing has the topics of the target, and listed its groups.
	existing map[string]inspect.Topic
	listed   map[string]client.GroupListing
}

// Group is the plan of one consumer group or share group.
type Group struct {
	ID    string `json:"group"`
	Share bool   `json:"share"`
	// Generation is the number of its restore point, or zero if there is none. Ended is the point's time.
	Generation int64     `json:"generation"`
	Ended      time.Time `json:"ended,omitzero"`
	Offsets    []Offset  `json:"offsets"`
	// Configs has the settings that the target lacks.
	Configs map[string]string `json:"configs"`

	point archive.Point
	// current has its offsets in the target.
	current client.Offsets
}

// Offset is the position of a group in one partition.
type Offset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Current is the offset in the target, and Saved that in the backup. Each is nil if there is none.
	Current *int64 `json:"current"`
	Saved   *int64 `json:"saved"`
	// Restored is the offset that the group gets.
	Restored int64 `json:"restored"`

	metadata string
	changes  bool
}

// Changes reports whether the plan sets an offset or a setting of the group.
func (g *Group) Changes() bool { return g.changesOffsets() || len(g.Configs) > 0 }

func (g *Group) changesOffsets() bool {
	return slices.ContainsFunc(g.Offsets, func(o Offset) bool { return o.changes })
}

// NewPlan reads the source and the target. It returns an error if it cannot make a plan at all.
func NewPlan(ctx context.Context, o Options, groups []string) (*Plan, error) {
	p := &Plan{options: o, Notes: []string{}, points: map[int64]archive.Point{}, logs: logsource.New(o.Cluster),
		Problems: []string{}, Warnings: []string{}, Losses: []string{}}
	base, err := p.openBackup(ctx)
	if err != nil {
		return nil, archive.SourceError(err)
	}
	if err := p.readTarget(ctx); err != nil {
		return nil, err
	}
	for _, id := range groups {
		o.Progress("planning group %s", id)
		g := &Group{ID: id, Offsets: []Offset{}, Configs: map[string]string{}}
		p.Groups = append(p.Groups, g)
		if err := p.planGroup(ctx, g, base); err != nil {
			return nil, fmt.Errorf("group %s: %w", id, err)
		}
	}
	p.checkSelectedTopics()
	return p, nil
}

// userChosePoint reports whether the options name a point, by its number or by a time.
func (p *Plan) userChosePoint() bool { return p.options.Generation > 0 || !p.options.At.IsZero() }

func (p *Plan) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *Plan) readTarget(ctx context.Context) error {
	listing, err := p.logs.List(ctx)
	if err != nil {
		return fmt.Errorf("list the target's topics: %w", err)
	}
	p.existing = listing.Topics
	groups, err := p.options.Cluster.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		return fmt.Errorf("list the target's groups: %w", err)
	}
	p.listed = map[string]client.GroupListing{}
	for _, g := range groups {
		if g.State != "Dead" {
			p.listed[g.GroupID] = g
		}
	}
	return nil
}

func (p *Plan) planGroup(ctx context.Context, g *Group, base archive.Point) error {
	if archive.IsOwnGroup(g.ID) {
		p.Problem("Group %s holds the state of earlier restores, and is never restored. Leave it out of --group.", g.ID)
		return nil
	}
	found, err := p.choosePoint(ctx, g, base)
	if !found {
		return archive.SourceError(err)
	}
	if listed, exists := p.listed[g.ID]; exists && g.Share != (listed.Type == "Share") {
		p.Problem("Group %s has another type in the target (%s) than in the backup. Delete it first.", g.ID, listed.Type)
		return nil
	} else if exists && listed.State != "Empty" {
		p.Problem("Group %s has members, which would overwrite the restored offsets. Stop them first; barnabas group describe lists them.", g.ID)
	}
	if err := p.readCurrent(ctx, g); err != nil {
		return fmt.Errorf("read its offsets in the target: %w", err)
	}
	if err := p.planOffsets(ctx, g); err != nil {
		return err
	}
	if err := p.planConfigs(ctx, g); err != nil {
		return fmt.Errorf("read its configuration in the target: %w", err)
	}
	p.checkIntent(g)
	return nil
}

func (p *Plan) readCurrent(ctx context.Context, g *Group) (err error) {
	if g.Share {
		described, err := groupadmin.DescribeShareOffsets(ctx, p.options.Cluster.Conn, g.ID)
		if err != nil {
			return err
		}
		for _, o := range described {
			if o.Err != nil && p.options.selects(o.Partition.Topic) {
				return fmt.Errorf("partition %s: %w", o.Partition, o.Err)
			}
		}
		g.current = groupadmin.StartOffsets(described)
	} else {
		g.current, err = p.options.Cluster.Admin.ListConsumerGroupOffsets(ctx, g.ID)
	}
	maps.DeleteFunc(g.current, func(_ client.TopicPartition, o client.OffsetAndMetadata) bool { return o.Offset < 0 })
	return err
}

// planConfigs adds the settings that the target lacks. As in a restore of topics, a
// selection of topics leaves them out.
func (p *Plan) planConfigs(ctx context.Context, g *Group) error {
	saved := g.point.Groups[g.ID].Configs
	if len(saved) == 0 || len(p.options.Topics) > 0 {
		return nil
	}
	present, err := p.options.Cluster.Configs(ctx, client.GroupConfigs, []string{g.ID})
	if err != nil {
		return err
	}
	for _, key := range sorting.Keys(saved) {
		if own, set := present[g.ID].Own[key]; !set {
			g.Configs[key] = saved[key]
		} else if own != saved[key] {
			p.Warn("Group %s keeps its setting %s=%s. The backup has %s.", g.ID, key, own, saved[key])
		}
	}
	if len(g.Configs) == 0 {
		return nil
	}
	if err := p.options.Cluster.Admin.ValidateOnly().AlterConfigs(ctx, g.configChanges()); err != nil {
		p.Problem("The target refuses the configuration of group %s. Set that key in the target first: %v", g.ID, err)
	}
	return nil
}

// checkIntent refuses or annotates a group's plan that is probably not what the user meant. Suppose that someone
// resets a group's offsets by mistake. The backup copies that reset within seconds, like any other commit, so the
// newest point has the wrong offsets too, and only the user knows which point is before the mistake. Without a
// chosen point, the plan therefore may add missing offsets, but is refused if it would replace an offset or change
// none.
func (p *Plan) checkIntent(g *Group) {
	replaces := slices.ContainsFunc(g.Offsets, func(o Offset) bool { return o.Current != nil && *o.Current != o.Restored })
	switch {
	case len(g.Offsets) == 0:
		p.Problem("No offset of group %s can be restored, for the reasons above.", g.ID)
	case p.userChosePoint() && !g.changesOffsets():
		p.note("Group %s already has the offsets of restore point %d, so they do not change. If those are wrong, choose an earlier time with --at.", g.ID, g.Generation)
	case p.userChosePoint():
	case replaces:
		p.Problem("Group %s has other offsets in the target, and they are replaced only if you choose the point. "+
			"Give --at with a time before the mistake, or --generation %d for the offsets in this plan.", g.ID, g.Generation)
	case !g.changesOffsets():
		p.Problem("Group %s already has the offsets of restore point %d, the newest that has it, so this restore would repair no offset. The backup copies a reset like any other commit. "+
			"Give --at with a time before the reset, or --topic if the offsets of one topic were deleted.", g.ID, g.Generation)
	}
	others := map[string]bool{}
	for partition := range g.current {
		if _, _, has := g.savedTopic(partition.Topic); !has && p.options.selects(partition.Topic) {
			others[partition.Topic] = true
		}
	}
	if len(others) > 0 {
		p.Lose("Group %s keeps its current offsets in these topics, because restore point %d has none there: %s.", g.ID, g.Generation, strings.Join(sorting.Keys(others), ", "))
	}
}

// checkSelectedTopics refuses a topic that none of the groups has read, which is probably a mistyped name.
func (p *Plan) checkSelectedTopics() {
	if slices.ContainsFunc(p.Groups, func(g *Group) bool { return g.Generation == 0 }) {
		return
	}
	for _, name := range p.options.Topics {
		reads := func(g *Group) bool {
			_, _, has := g.savedTopic(name)
			return has
		}
		if !slices.ContainsFunc(p.Groups, reads) {
			p.Problem("None of the groups has an offset in topic %s at its restore point. Check the name, or restore that topic's offsets by themselves.", name)
		}
	}
}

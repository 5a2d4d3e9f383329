package groupplan

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
)

// Execute sets the configurations and the offsets that the plan lists. A group that fails does not stop
// the others. Its error names the options that continue, because by then the newest point may have a part
// of its offsets.
func (p *Plan) Execute(ctx context.Context) error {
	if len(p.Problems) > 0 {
		return errors.New("the plan has problems, so nothing was changed")
	}
	var failures []error
	for _, g := range p.Groups {
		p.options.Progress("restoring group %s", g.ID)
		err := p.restoreGroup(ctx, g)
		if errors.Is(err, client.ErrUnknownMember) || errors.Is(err, kerr.NonEmptyGroup) {
			err = errors.New("a member has joined it, and must be stopped")
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("group %s is not restored; repeat the command with --group %s --generation %d: %w", g.ID, g.ID, g.Generation, err))
		}
	}
	return errors.Join(failures...)
}

// restoreGroup sets the configuration first, so that a group with offsets never lacks it.
func (p *Plan) restoreGroup(ctx context.Context, g *Group) error {
	if len(g.Configs) > 0 {
		if err := p.options.Cluster.Admin.AlterConfigs(ctx, g.configChanges()); err != nil {
			return err
		}
	}
	return p.setOffsets(ctx, g)
}

func (g *Group) configChanges() client.ConfigChanges {
	var changes []client.ConfigChange
	for key, value := range g.Configs {
		changes = append(changes, client.Set(key, value))
	}
	return client.ConfigChanges{client.GroupConfigs(g.ID): changes}
}

// setOffsets leaves out the offsets that do not change. A share group would forget what it has
// acknowledged above them.
func (p *Plan) setOffsets(ctx context.Context, g *Group) error {
	commits := client.Offsets{}
	starts := map[client.TopicPartition]int64{}
	for _, o := range g.Offsets {
		if o.changes {
			partition := client.TopicPartition{Topic: o.Topic, Partition: o.Partition}
			commits[partition] = client.OffsetAndMetadata{Offset: o.Restored, Metadata: o.metadata}
			starts[partition] = o.Restored
		}
	}
	switch {
	case len(commits) == 0:
		return nil
	case g.Share:
		return groupadmin.AlterShareOffsets(ctx, p.options.Cluster.Conn, g.ID, starts)
	}
	admin := p.options.Cluster.Admin
	return adminops.UnlessGroupClosed(ctx, admin, g.ID, func(ctx context.Context) error { return admin.AlterConsumerGroupOffsets(ctx, g.ID, commits) })
}

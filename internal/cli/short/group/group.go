package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
)

// Command returns the declaration of the command.
func Command() short.Command {
	return short.Command{
		Name:     "group",
		About:    "list, describe, seek and delete groups of any type",
		Commands: []short.Command{listCommand(), describeCommand(), seekCommand(), deleteCommand()},
	}
}

// cluster is the connection of one command, with the partitions that existed at its start.
type cluster struct {
	admin   *tool.Admin
	topics  []kmsg.MetadataResponseTopic
	leaders adminops.Leaders
}

func connect(c *short.Call) (cluster, error) {
	admin, err := c.Admin()
	if err != nil {
		return cluster{}, err
	}
	metadata, err := admin.Conn.Metadata(c.Context, nil)
	if err != nil {
		return cluster{}, err
	}
	return cluster{admin: admin, topics: metadata.Topics, leaders: adminops.LeadersOf(metadata.Topics...)}, nil
}

func (k cluster) describe(ctx context.Context, id string) (groupadmin.Group, error) {
	return groupadmin.Describe(ctx, k.admin.Admin, k.admin.Conn, id, k.leaders)
}

// offsets returns the offsets of a group, and the store that changes them.
func (k cluster) offsets(ctx context.Context, id string) (groupadmin.OffsetStore, client.Offsets, error) {
	store, err := groupadmin.OffsetStoreOf(ctx, k.admin.Admin, k.admin.Conn, id)
	if err != nil {
		return store, nil, err
	}
	offsets, err := store.List(ctx)
	return store, offsets, err
}

// checkUnchanged fails if the offset of an affected partition is no longer the one that the user has
// confirmed. A consumer can start, commit and stop while the question waits. With --yes nothing has waited.
func checkUnchanged(c *short.Call, id string, store groupadmin.OffsetStore, shown client.Offsets, affected func(client.TopicPartition) bool) error {
	if c.Has("yes") {
		return nil
	}
	current, err := store.List(c.Context)
	if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return err
	}
	for _, p := range append(adminops.SortedPartitions(shown), adminops.SortedPartitions(current)...) {
		before, had := shown[p]
		now, has := current[p]
		if affected(p) && (had != has || before.Offset != now.Offset) {
			return fmt.Errorf("nothing was changed: the offset of the group %q in %s has changed since it was read; run the command again", id, p)
		}
	}
	return nil
}

// checkEmpty spares the user a question about what the coordinator would refuse.
func checkEmpty(g groupadmin.Group) error {
	if len(g.Members) == 0 {
		return nil
	}
	return adminops.Refuse(kerr.NonEmptyGroup, "The group %q has %s.", g.GroupID, phrase.Counted(len(g.Members), "member"))
}

package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

const (
	shareType = "Share"
	// shareGroupsAtATime is how many share groups are described at a time.
	shareGroupsAtATime = 8
)

// shareOffsets returns the start offsets of share groups.
func (a *admin) shareOffsets(ctx context.Context) (r requestedPositions) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	groups, err := a.Admin.ListGroups(ctx, client.GroupFilter{Types: []string{shareType}})
	r.lack("the list of groups", err)
	described := make([][]groupadmin.ShareOffset, len(groups))
	failures := make([]error, len(groups))
	workers.Each(len(groups), shareGroupsAtATime, func(i int) {
		described[i], failures[i] = groupadmin.DescribeShareOffsets(ctx, a.Conn, groups[i].GroupID)
	})
	for i, g := range groups {
		switch err := failures[i]; {
		case err == nil:
			r.addStartOffsets(g.GroupID, described[i])
		case errors.Is(err, kerr.GroupIDNotFound): // It was deleted after the listing.
		case errors.Is(err, client.ErrUnsupportedVersion):
			r.warn("The start offsets of share group %s are not backed up, because the cluster has not enabled share.version.", g.GroupID)
		default:
			r.lack("the start offsets of share group "+g.GroupID, err)
		}
	}
	return r
}

func (r *requestedPositions) addStartOffsets(group string, described []groupadmin.ShareOffset) {
	for _, o := range described {
		switch {
		case o.Err == nil:
			r.add(group, o.Partition, state.Position{Offset: kafka.Offset(o.StartOffset)})
		case !errors.Is(o.Err, client.ErrUnknownTopic):
			// The partition is still listed, so that a restore of this point skips none of its records.
			r.add(group, o.Partition, state.Position{Offset: state.NoStart})
			r.lack(fmt.Sprintf("the start offset of share group %s in partition %s", group, o.Partition), o.Err)
		}
	}
}

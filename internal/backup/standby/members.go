package standby

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/client"
	"barnabas/internal/protocol/adminconn"
)

const (
	// rejoinTime is how long a member that is still running may take to notice its removal. The default
	// heartbeat interval is 3 seconds in a classic group, and 5 in a consumer group.
	rejoinTime = 6 * time.Second
	// removalPause is the least time between two removals, each of which makes running members rebalance.
	removalPause = 15 * time.Second
)

// removeMembers removes the members of the groups that a planned promotion waits for.
//
// Kafka Streams and static members do not leave their group when they are closed, so the group lists them until
// their session timeout, which is 45 seconds by default. No request tells such a member from an idle one. But a
// running member joins again, and the promotion then goes on waiting for it.
func (p *promotion) removeMembers(ctx context.Context, groups []string) error {
	p.Progress("removing the members of %s at the source", listNames(groups))
	// A group of another kind, such as Connect's or a share group, is not in the result, and must empty by itself.
	described, err := p.Source.Admin.DescribeConsumerGroups(ctx, groups...)
	failures := []error{err}
	for id, group := range described {
		failures = append(failures, p.Source.Admin.RemoveMembersFromConsumerGroup(ctx, id, "the group is being promoted on a standby cluster", group.Members...))
	}
	for _, failure := range adminconn.SplitErrors(errors.Join(failures...)) {
		if errors.Is(failure, client.ErrGroupAuthorization) {
			return fmt.Errorf("--remove-members needs READ on the source's groups: %w", failure)
		}
	}
	return nil
}

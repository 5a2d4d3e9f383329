package adminops

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
)

// CheckGroupOpen refuses a group that a standby has closed. Brokers give its joins and commits a retriable error, so
// only the configuration shows why they wait. A group whose configuration cannot be read counts as open.
func CheckGroupOpen(ctx context.Context, admin *client.Admin, group string) error {
	ctx, cancel := context.WithTimeout(ctx, restoreCheckTimeout)
	defer cancel()
	resource := client.GroupConfigs(group)
	described, _ := admin.DescribeConfigs(ctx, resource) // The caller's own call reports its errors.
	isClosed := func(c client.ConfigEntry) bool {
		return c.Name == kafka.StandbyGroupKey && c.Value == kafka.GroupFollowed
	}
	if !slices.ContainsFunc(described[resource], isClosed) {
		return nil
	}
	return Refuse(kerr.PolicyViolation, "This cluster is a standby, and the group %q is in its backup, so it takes no member and no change of its offsets "+
		"until barnabas cluster promote has opened it. Any other group can read here.", group)
}

// UnlessGroupClosed returns the result of a call that changes the offsets of a group. If the call takes a while
// because a standby has closed the group, it cancels the call and returns the error of CheckGroupOpen.
func UnlessGroupClosed(ctx context.Context, admin *client.Admin, group string, call func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	refusal := make(chan error, 1)
	go func() {
		defer close(refusal)
		if !retry.Sleep(ctx, restoreCheckDelay) {
			return
		}
		if err := CheckGroupOpen(ctx, admin, group); err != nil {
			refusal <- err
			cancel()
		}
	}()
	err := call(ctx)
	cancel()
	if closed := <-refusal; closed != nil && err != nil {
		return closed
	}
	return err
}

package groups

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/adminops/whyclient"
	"barnabas/internal/services/console/backend"
)

const (
	// stuckMaxAge is below the interval at which coordinators sample their groups.
	stuckMaxAge = 5 * time.Second
	// maxRefreshWait is how long a request for the list of groups waits for a new stuckReport if the
	// session has an earlier one. After that the request uses the earlier report.
	maxRefreshWait = 250 * time.Millisecond
)

// stuckReport is what the coordinators have seen, also before the session began. It knows no ACLs.
type stuckReport struct {
	byGroup map[string][]whyclient.StuckPartition
	// gap says why it may lack some groups.
	gap string
}

// lastReport holds a session's newest stuckReport.
type lastReport struct{ atomic.Pointer[stuckReport] }

// coordinatorsReport does not fail: without a report, the session's own history remains.
func coordinatorsReport(r *backend.Request) stuckReport {
	last := backend.State[lastReport](r.Session)
	session := r.Session
	// An admin listener behind a firewall does not respond at all. Only the first list waits long for it.
	timeout := backend.Timeout
	if last.Load() != nil {
		timeout = maxRefreshWait
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	_, _ = backend.CachedUntil(ctx, session, "stuck partitions", stuckMaxAge, func(ctx context.Context) (bool, error) {
		last.Store(new(askCoordinators(ctx, session)))
		return true, nil
	})
	return ptr.Value(last.Load())
}

func askCoordinators(ctx context.Context, s *backend.Session) stuckReport {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	partitions, err := whyclient.New(ctx, s.Conn, whyclient.ConsoleAccess(s.AdminTLS, s.AdminAuthorization)).Stuck()
	report := stuckReport{byGroup: map[string][]whyclient.StuckPartition{}}
	for _, p := range partitions {
		report.byGroup[p.Group] = append(report.byGroup[p.Group], p)
	}
	switch {
	case errors.Is(err, whyclient.ErrNotBarnabas):
		report.gap = "Only Barnabas brokers report stuck partitions."
	case errors.Is(err, client.ErrClusterAuthorization):
		report.gap = "The brokers' reports need the operation DescribeConfigs on the cluster."
	case err != nil:
		report.gap = "A broker gave no complete report: " + phrase.PlainTimeout(err.Error()) + "."
	}
	return report
}

// confirms reports whether a group is still where its coordinator saw it stuck. committed holds the
// offsets that the user may see.
func (s stuckReport) confirms(group string, members []client.MemberDescription, committed client.Offsets) bool {
	return slices.ContainsFunc(s.byGroup[group], func(reported whyclient.StuckPartition) bool {
		p := client.TopicPartition{Topic: reported.Topic, Partition: reported.Partition}
		now, visible := committed[p]
		return visible && now.Offset == reported.Committed && isAssigned(members, p)
	})
}

// clears reports whether the coordinators watch a group and find none of its partitions stuck. They
// know better than a user who may not read the topics, and so cannot tell records from markers.
func (s stuckReport) clears(group, state string) bool {
	return s.byGroup != nil && s.gap == "" && state == "Stable" && len(s.byGroup[group]) == 0
}

// isAssigned is false for a partition of a topic that the group no longer reads, whose offset stands still by right.
func isAssigned(members []client.MemberDescription, p client.TopicPartition) bool {
	return slices.ContainsFunc(members, func(m client.MemberDescription) bool { return slices.Contains(m.Assignment, p) })
}

package updater

import (
	"context"
	"slices"

	"barnabas/internal/base/sorting"
)

const movedWarning = "the broker has moved to another rack, so replicas of a partition may share one. " +
	"Move its pod back, or run \"barnabas cluster rebalance\"; \"barnabas doctor\" lists the partitions"

// checkLocations marks a member as outdated if a Service no longer has the address that its broker
// advertises. It returns why an address could not be compared, or "". A Service without an address
// outdates no pod, because a restart would not give it one.
func (u *updater) checkLocations(ctx context.Context, members []member) (problem string) {
	reported := map[string]string{}
	for i := range members {
		m := &members[i]
		if m.location.MovedFrom != "" {
			u.warnOnce(reported, m, movedWarning, "from", m.location.MovedFrom, "to", m.location.Rack)
		}
		if m.outdated {
			continue // its Services may be those of earlier values
		}
		for _, name := range sorting.Keys(m.location.Services) {
			advertised := m.location.Services[name]
			assigned, err := u.api.getAssigned(ctx, name, u.serviceType)
			if err != nil {
				problem = "the outside address of pod " + m.pod.Name + ": " + err.Error()
			} else if !slices.Contains(assigned, advertised) {
				m.outdated = true
				u.warnOnce(reported, m, "a Service has a new address, so the pod is replaced", "service", name, "from", advertised, "to", assigned[0])
			}
		}
	}
	u.reported = reported
	return problem
}

// warnOnce logs a warning about a pod unless the previous step had it too, and adds it to reported.
func (u *updater) warnOnce(reported map[string]string, m *member, message string, attributes ...any) {
	key := m.pod.Name + message
	reported[key] = m.pod.UID
	if uid, logged := u.reported[key]; !logged || uid != m.pod.UID {
		u.log.Warn(message, append([]any{"pod", m.pod.Name}, attributes...)...)
	}
}

// findPendingService returns why a new pod might wait for its outside address, or "". Without this check,
// asking for load balancers where there are none would stop a broker until the values are corrected.
func (u *updater) findPendingService(ctx context.Context) string {
	for _, name := range u.services {
		if _, err := u.api.getAssigned(ctx, name, u.serviceType); err != nil {
			return "the outside addresses: " + err.Error()
		}
	}
	return ""
}

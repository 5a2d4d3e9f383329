package updater

import (
	"fmt"
	"slices"
	"time"

	"barnabas/internal/services/kubeapi"
)

// outOfSyncTimeout is how long the updater waits while several outdated nodes are out of sync. It then
// replaces one of them anyway, because the update may be what repairs them.
const outOfSyncTimeout = 5 * time.Minute

// member is one of the pods that the StatefulSets should have.
type member struct {
	pod      metadata
	voter    bool
	absent   bool // the pod does not exist or is terminating
	ready    bool
	outdated bool
	adminURL string
	location kubeapi.Location
	lag      string // why the node of a ready pod is out of sync, or ""
}

// step is what the updater does next. The zero value means that the update is complete.
type step struct {
	// replace, if set, is the member whose pod is stopped.
	replace *member
	// waitingFor names what blocks the update.
	waitingFor string
}

// listMembers returns the members in the order of their update, the reverse of that of the sets and
// their ordinals. The first set has the voters, so a bad revision reaches a plain broker first.
func listMembers(sets []statefulSet, pods []pod) (members []member) {
	for i, set := range sets {
		for index := range set.Spec.Replicas {
			name := fmt.Sprint(set.Metadata.Name, "-", set.Spec.Ordinals.Start+index)
			m := member{pod: metadata{Name: name}, voter: i == 0, absent: true}
			at := slices.IndexFunc(pods, func(p pod) bool { return p.Metadata.Name == name })
			if at >= 0 && pods[at].Metadata.DeletionTimestamp == "" {
				m.pod = pods[at].Metadata
				m.absent = false
				m.adminURL = pods[at].adminURL()
				m.location = pods[at].Status.InitContainerStatuses.Location()
				m.ready = slices.Contains(pods[at].Status.Conditions, condition{Type: "Ready", Status: "True"})
				m.outdated = m.pod.Labels["controller-revision-hash"] != set.Status.UpdateRevision
			}
			members = append(members, m)
		}
	}
	slices.Reverse(members)
	return members
}

// nextStep applies invariants 1 and 2.
func nextStep(members []member) step {
	find := func(match func(member) bool) *member {
		if i := slices.IndexFunc(members, match); i >= 0 {
			return &members[i]
		}
		return nil
	}
	if m := find(func(m member) bool { return m.absent }); m != nil {
		return step{waitingFor: "pod " + m.pod.Name + " to be created"}
	}
	if lacksMajority(members) {
		return step{replace: find(func(m member) bool { return m.voter && m.outdated && !m.ready })}
	}
	if m := find(func(m member) bool { return !m.outdated && !m.ready }); m != nil {
		return step{waitingFor: "pod " + m.pod.Name + " to become ready"}
	}
	if m := find(func(m member) bool { return !m.ready }); m != nil {
		return step{replace: m}
	}
	return step{replace: find(func(m member) bool { return m.outdated })}
}

// stepAmongLagging applies invariant 3 to members that are all ready. lagging is not empty, and
// waited is how long several have been out of sync.
func stepAmongLagging(lagging []member, waited time.Duration) step {
	at := slices.IndexFunc(lagging, func(m member) bool { return !m.outdated })
	if at < 0 && (len(lagging) == 1 || waited >= outOfSyncTimeout) {
		return step{replace: &lagging[0]}
	}
	m := lagging[max(at, 0)]
	return step{waitingFor: "pod " + m.pod.Name + " to be in sync: " + m.lag}
}

// lacksMajority reports whether the voters would have no majority even if all updated ones worked.
// No pod can become ready then, so waiting for one would never end.
func lacksMajority(members []member) bool {
	var voters, usable int
	for _, m := range members {
		if !m.voter {
			continue
		}
		voters++
		if m.ready || !m.outdated {
			usable++
		}
	}
	return voters > 0 && usable <= voters/2
}

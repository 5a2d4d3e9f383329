package migration

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/kafka"
)

const previewAction = "Return the consumers to group.protocol=classic, delete the groups, and let __consumer_offsets be compacted."

func (r *review) checkGroups(ctx context.Context) {
	if err := r.mayListAllGroups(ctx); err != nil {
		r.unread("groups", "the groups that this principal does not see", err)
	}
	lists := make([]*kmsg.ListGroupsResponse, len(r.nodes))
	errs := make([]error, len(r.nodes))
	workers.Each(len(r.nodes), maxParallel, func(i int) {
		if route := r.nodes[i].route; route != nil {
			lists[i], errs[i] = kmsg.NewPtrListGroupsRequest().RequestWith(ctx, route)
		}
	})
	for i, n := range r.nodes {
		if n.route == nil {
			continue
		}
		err := errs[i]
		if err == nil {
			err = kerr.ErrorForCode(lists[i].ErrorCode)
		}
		if err != nil {
			r.unread("groups", "groups", err, n.String())
			continue
		}
		r.checkPreview(n, lists[i].Version)
		sorting.SortFunc(lists[i].Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
		for _, g := range lists[i].Groups {
			r.checkGroup(g)
		}
	}
}

// mayListAllGroups checks for Describe on the cluster. Without it ListGroups omits groups silently.
func (r *review) mayListAllGroups(ctx context.Context) error {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, r.anyBroker())
	if err != nil {
		return err
	}
	if resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribe) == 0 {
		return kerr.ClusterAuthorizationFailed
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// checkPreview finds a 3.x broker that has the preview of the consumer protocol (KIP-848) enabled.
func (r *review) checkPreview(n *node, listVersion int16) {
	enabled := strings.Contains(strings.ToLower(n.setting("group.coordinator.rebalance.protocols")), "consumer") ||
		strings.EqualFold(n.setting("group.coordinator.new.enable"), "true")
	if !enabled || !n.isBefore4() {
		return
	}
	finding := Finding{Severity: Manual, Check: "groups", Affected: []string{n.String()},
		Problem: "The preview of the consumer protocol is enabled. Barnabas may not read its records, which outlast a deleted group.",
		Action:  "If a group has ever used it, let __consumer_offsets be compacted after the group is deleted."}
	if listVersion < 5 { // which added the type
		finding.Severity = Unknown
		finding.Problem = "Not checked: which groups use the preview of the consumer protocol. It is enabled, and this release does not list the types of groups."
		finding.Action = previewAction + " Then restart Apache Kafka without the preview."
	}
	r.add(finding)
}

func (r *review) checkGroup(g kmsg.ListGroupsResponseGroup) {
	remove := r.command("consumer-groups", append([]string{"--delete"}, option("--group", g.Group)...)...)
	remove.DiscardsData = true
	finding := Finding{Severity: Blocker, Check: "groups", Affected: []string{g.Group}, Commands: []Command{remove}}
	switch kind := strings.ToLower(g.GroupType); {
	case kind == "share" && r.levels[kafka.FeatureShare] == 0 && len(r.levels) > 0:
		finding.Problem = "Share groups are refused at share.version 0, and Barnabas may not read the records of their early access in Apache Kafka 4.0."
		finding.Action = "Move the applications to consumer groups. Then delete the groups, with their offsets."
	case kind == "streams" && r.levels[kafka.FeatureStreams] == 0 && len(r.levels) > 0:
		finding.Problem = "Streams groups are refused at streams.version 0."
		finding.Action = "Stop all instances of each application, and start them with group.protocol=classic. The group keeps its offsets. Delete only one that is no longer used."
	case kind == "consumer" && r.levels[kafka.FeatureGroup] == 0 && len(r.levels) > 0:
		finding.Problem = "Groups use the consumer protocol, which is refused at group.version 0."
		finding.Action = previewAction
	default:
		return
	}
	r.add(finding)
}

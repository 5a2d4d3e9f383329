package doctor

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/kafka"
)

// splitObservation is how long two quorums must exist side by side. An idle voter fetches several
// times in it.
const splitObservation = 2 * time.Second

// quorumView is the quorum as the leader behind one broker address describes it.
type quorumView struct {
	kmsg.DescribeQuorumResponseTopicPartition
	nodes []kmsg.DescribeQuorumResponseNode
	err   error
}

// String names the leader, its epoch and the voters. It is empty if no leader responded.
func (v quorumView) String() string {
	if v.err != nil {
		return ""
	}
	var voters []string
	for _, voter := range v.CurrentVoters {
		var text strings.Builder
		fmt.Fprintf(&text, "%d:%s", voter.ReplicaID, kafka.UUID(voter.ReplicaDirectoryID))
		for _, n := range v.nodes {
			if n.NodeID == voter.ReplicaID && len(n.Listeners) > 0 {
				text.WriteString(" at " + net.JoinHostPort(n.Listeners[0].Host, strconv.Itoa(int(n.Listeners[0].Port))))
			}
		}
		voters = append(voters, text.String())
	}
	sorting.Sort(voters)
	return fmt.Sprintf("leader %d in epoch %d, voters %s", v.LeaderID, v.LeaderEpoch, strings.Join(voters, ", "))
}

// ledSince reports whether the quorum is unchanged since an earlier view, and a majority of its
// voters has fetched in between. A replaced leader still responds for a while, but has no majority.
func (v quorumView) ledSince(earlier quorumView) bool {
	if v.err != nil || v.String() != earlier.String() {
		return false
	}
	following := 0
	for _, voter := range v.CurrentVoters {
		fetched := slices.ContainsFunc(earlier.CurrentVoters, func(before quorumReplica) bool {
			return before.ReplicaID == voter.ReplicaID && before.LastFetchTimestamp < voter.LastFetchTimestamp
		})
		if fetched || voter.ReplicaID == v.LeaderID {
			following++
		}
	}
	return following > len(v.CurrentVoters)/2
}

// quorumRoutes returns routes to the bootstrap addresses and the brokers of this cluster id, by
// address. Fenced brokers count, because one that follows another quorum is fenced in this one.
func (e *exam) quorumRoutes(ctx context.Context) map[string]kmsg.Requestor {
	routes := maps.Clone(e.seeds)
	addresses := make([]string, len(e.state.Brokers))
	found := make([]kmsg.Requestor, len(e.state.Brokers))
	inParallel(e.state.Brokers, func(i int, b balance.Broker) {
		addresses[i] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if n := e.nodes[b.ID]; n != nil {
			found[i] = n
		} else if !b.Live && b.Host != "" {
			route := e.connect(addresses[i], false)
			if who, err := identify(ctx, route); err == nil && who.cluster == e.state.ClusterID {
				found[i] = route
			}
		}
	})
	for i, route := range found {
		if route != nil && routes[addresses[i]] == nil {
			routes[addresses[i]] = route
		}
	}
	return routes
}

// compareQuorums reports separate quorums behind the routes, and returns the first view of each
// address. Views also differ during an election or a voter change, so two quorums count only if
// both were seen before the observation began and both kept a majority during it.
func (e *exam) compareQuorums(ctx context.Context, routes map[string]kmsg.Requestor, observation time.Duration) map[string]quorumView {
	first := describeQuorums(ctx, routes)
	if len(groupByQuorum(first)) < 2 {
		return first
	}
	routes = maps.Clone(routes)
	maps.DeleteFunc(routes, func(address string, _ kmsg.Requestor) bool { return first[address].err != nil })
	before := describeQuorums(ctx, routes)
	if len(groupByQuorum(before)) < 2 {
		return first
	}
	retry.Sleep(ctx, observation)
	after := describeQuorums(ctx, routes)
	maps.DeleteFunc(after, func(address string, v quorumView) bool {
		return v.String() != first[address].String() || !v.ledSince(before[address])
	})
	groups := groupByQuorum(after)
	if len(groups) < 2 {
		return first
	}
	var examples []string
	for _, quorum := range sorting.Keys(groups) {
		examples = append(examples, fmt.Sprintf("%s: %s", strings.Join(groups[quorum], ", "), quorum))
	}
	e.split = true
	e.add(Critical, fmt.Sprintf("The nodes form %d separate metadata quorums with one cluster id, so clients see different clusters. "+
		"The remaining checks are skipped, because they would see only one.", len(groups)),
		"This follows recover-quorum --execute on two nodes, or the formatting of a lost voter as a new cluster. Force no leader election. "+
			"Keep the quorum that has your topics; barnabas topics --bootstrap-server HOST:PORT --list with each address shows them. Stop every node of the other, "+
			"and follow barnabas manual operate/recover-quorum#two-quorums-with-one-cluster-id. It uses barnabas storage rejoin, because giving up the metadata is not enough where both have the same topic. "+
			"If one is an intended copy, block all traffic between the two instead.",
		examples...)
	return first
}

func describeQuorums(ctx context.Context, routes map[string]kmsg.Requestor) map[string]quorumView {
	addresses := slices.Collect(maps.Keys(routes))
	list := make([]quorumView, len(addresses))
	inParallel(addresses, func(i int, address string) { list[i] = describeQuorum(ctx, routes[address]) })
	views := map[string]quorumView{}
	for i, address := range addresses {
		views[address] = list[i]
	}
	return views
}

// groupByQuorum returns the sorted addresses at which each quorum was seen.
func groupByQuorum(views map[string]quorumView) map[string][]string {
	groups := map[string][]string{}
	for _, address := range sorting.Keys(views) {
		if quorum := views[address].String(); quorum != "" {
			groups[quorum] = append(groups[quorum], address)
		}
	}
	return groups
}

package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// maxQuorumLag is how long ago a node may have last been caught up with the metadata log. It is
// several times the longest fetch of an idle follower.
const maxQuorumLag = 5 * time.Second

func describeQuorum(ctx context.Context, broker kmsg.Requestor) quorumView {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	r, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = adminconn.ResponseError(r.ErrorCode, r.ErrorMessage)
	}
	if err == nil && (len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1) {
		err = errors.New("the response does not describe the metadata log")
	}
	if err == nil {
		err = adminconn.ResponseError(r.Topics[0].Partitions[0].ErrorCode, r.Topics[0].Partitions[0].ErrorMessage)
	}
	if err != nil {
		return quorumView{err: err}
	}
	return quorumView{DescribeQuorumResponseTopicPartition: r.Topics[0].Partitions[0], nodes: r.Nodes}
}

// comparableRoutes returns routes that describe one quorum alike. Brokers before Apache Kafka 3.9
// lack DescribeQuorum v2, so if there is one, the directory ids and addresses that other brokers
// report are left out.
func comparableRoutes(ctx context.Context, routes map[string]kmsg.Requestor) map[string]kmsg.Requestor {
	var older atomic.Bool
	inParallel(slices.Collect(maps.Values(routes)), func(_ int, route kmsg.Requestor) {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName = "barnabas"
		req.ClientSoftwareVersion = kafka.Release
		served, err := req.RequestWith(ctx, route)
		if err == nil && slices.ContainsFunc(served.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return kmsg.Key(k.ApiKey) == kmsg.DescribeQuorum && k.MaxVersion < 2
		}) {
			older.Store(true)
		}
	})
	if !older.Load() {
		return routes
	}
	reduced := map[string]kmsg.Requestor{}
	for address, route := range routes {
		reduced[address] = adminconn.Route(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			resp, err := route.Request(ctx, req)
			if r, ok := resp.(*kmsg.DescribeQuorumResponse); ok && err == nil {
				dropDetailsOfVersion2(r)
			}
			return resp, err
		})
	}
	return reduced
}

func dropDetailsOfVersion2(r *kmsg.DescribeQuorumResponse) {
	r.Nodes = nil
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			for i := range p.CurrentVoters {
				p.CurrentVoters[i].ReplicaDirectoryID = [16]byte{}
			}
		}
	}
}

func (e *exam) checkQuorum(ctx context.Context) {
	e.readDiskFaults(ctx)
	view := e.compareQuorums(ctx, comparableRoutes(ctx, e.quorumRoutes(ctx)), splitObservation)[e.seed]
	switch err := view.err; {
	case e.split:
		return
	case isDenied(err):
		e.skipped("the metadata quorum", err)
		return
	case err != nil:
		e.reportLostQuorum(ctx, err)
		return
	}
	e.judgeQuorum(view.DescribeQuorumResponseTopicPartition)
	var endpoints []endpoint
	for _, n := range view.nodes {
		for _, l := range n.Listeners {
			endpoints = append(endpoints, endpoint{node: n.NodeID, listener: l.Name, address: net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))})
		}
	}
	e.checkEndpoints(ctx, slices.Clone(endpoints))
	e.checkVoterAddresses(ctx, view.CurrentVoters, endpoints)
}

type quorumReplica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func (e *exam) judgeQuorum(q kmsg.DescribeQuorumResponseTopicPartition) {
	now := int64(0) // by the leader's clock
	for _, v := range q.CurrentVoters {
		now = max(now, v.LastCaughtUpTimestamp)
	}
	lag := func(r quorumReplica) string {
		behind := time.Duration(now-r.LastCaughtUpTimestamp) * time.Millisecond
		switch {
		case r.ReplicaID == q.LeaderID && r.LogEndOffset >= q.HighWatermark:
			return ""
		case r.LogEndOffset < 0:
			return "has not fetched from the current leader"
		case r.LastCaughtUpTimestamp >= 0 && behind > maxQuorumLag:
			return fmt.Sprintf("was last caught up %s ago, and is %d records behind", behind.Round(time.Second), max(q.HighWatermark-r.LogEndOffset, 0))
		case r.LastCaughtUpTimestamp < 0 && r.LogEndOffset < q.HighWatermark:
			return fmt.Sprintf("is %d records behind", q.HighWatermark-r.LogEndOffset)
		}
		return ""
	}
	healthy := slices.DeleteFunc(slices.Clone(q.CurrentVoters), func(v quorumReplica) bool { return lag(v) != "" })
	margin := fmt.Sprintf("%d of %d voters are caught up, and the quorum needs %d.", len(healthy), len(q.CurrentVoters), len(q.CurrentVoters)/2+1)
	for _, v := range q.CurrentVoters {
		if lag(v) == "" {
			continue
		}
		if slices.ContainsFunc(q.Observers, func(o quorumReplica) bool { return o.ReplicaID == v.ReplicaID && lag(o) == "" }) {
			e.addAbout(e.ofNode(v.ReplicaID), Warning, fmt.Sprintf("Voter %d runs as an observer with another directory id, as after the loss of its disk. %s", v.ReplicaID, margin),
				"If it does not replace its old entry by itself within a minute, use barnabas metadata-quorum remove-controller and add-controller; describe --replication shows both directory ids.")
		} else if fault := e.diskFault(v.ReplicaID); fault != "" {
			e.addAbout(e.ofNode(v.ReplicaID), Warning, fmt.Sprintf("Voter %d %s. Its broker %s. %s", v.ReplicaID, lag(v), fault, margin),
				fixKnownFaults+" Stop no other voter until it has caught up.")
		} else {
			e.addAbout(e.ofNode(v.ReplicaID), Warning, fmt.Sprintf("Voter %d %s. %s", v.ReplicaID, lag(v), margin),
				"Start it, or check its log, its metadata disk and its connection to the leader. Stop no other voter until it has caught up.")
		}
	}
	var lagging, faulty affected
	for _, o := range q.Observers {
		current := slices.ContainsFunc(slices.Concat(q.Observers, healthy), func(r quorumReplica) bool { return r.ReplicaID == o.ReplicaID && lag(r) == "" })
		switch fault := e.diskFault(o.ReplicaID); {
		case !e.state.IsLive(o.ReplicaID) || current:
		case fault != "":
			faulty.addBroker(fmt.Sprintf("broker %d %s, and %s", o.ReplicaID, lag(o), fault), o.ReplicaID)
		default:
			lagging.addBroker(fmt.Sprintf("broker %d %s", o.ReplicaID, lag(o)), o.ReplicaID)
		}
	}
	e.addAffected(Warning, lagging, "Brokers with outdated metadata", "Check their CPU, their metadata disk and their connection to the active controller.")
	e.addAffected(Warning, faulty, "Brokers with outdated metadata and a disk fault", fixKnownFaults)
	if n := len(q.CurrentVoters); n%2 == 0 || (n == 1 && len(e.state.Brokers) > 1) {
		e.add(Note, fmt.Sprintf("The quorum has %d voters and tolerates the loss of %d.", n, (n-1)/2), "Use three or five voters; barnabas metadata-quorum add-controller adds one.")
	}
}

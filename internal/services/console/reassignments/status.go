package reassignments

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/services/console/backend"
)

// Running is a running reassignment.
type Running struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"` // with those being added and removed
	Adding    []int32 `json:"adding"`
	Removing  []int32 `json:"removing"`
	// Bytes is the size of the largest replica, for each replica being added.
	Bytes  int64 `json:"bytes"`
	Copied int64 `json:"copied"`
	// SizesIncomplete is set if the leader or a destination has not reported. Bytes and Copied are then lower bounds.
	SizesIncomplete bool `json:"sizesIncomplete"`
	// Obstacle says why the move cannot end, as in "broker 4 is down".
	Obstacle string `json:"obstacle"`
	// AfterCancel holds the replicas that a cancellation leads to. OrderKnown is set if that is their previous order.
	AfterCancel []int32       `json:"afterCancel"`
	OrderKnown  bool          `json:"orderKnown"`
	Basis       backend.Basis `json:"basis"`
}

// Status is a page of running reassignments, with figures of all.
type Status struct {
	backend.Partial
	Rows            []Running `json:"rows"`
	Total           int       `json:"total"`
	Bytes           int64     `json:"bytes"`
	Copied          int64     `json:"copied"`
	SizesIncomplete bool      `json:"sizesIncomplete"`
	// Obstacles counts the moves that stand still, by the reason.
	Obstacles map[string]int `json:"obstacles"`
	// OrderUnknown counts the moves whose cancellation may change the order of the replicas.
	OrderUnknown int      `json:"orderUnknown"`
	Brokers      []Broker `json:"brokers"`
	// Throttle is the lowest one that a broker is known to have, or 0.
	Throttle int64 `json:"throttle"`
	// Unpreferred counts the partitions whose preferred replica is in sync and does not lead.
	Unpreferred int `json:"unpreferred"`
	// Moves holds the basis of each running move.
	Moves []backend.Basis `json:"moves"`
	Bases Bases           `json:"bases"`
}

// Bases holds the basis of each change that the page offers.
type Bases struct {
	Start     backend.Basis `json:"start"`
	CancelAll backend.Basis `json:"cancelAll"`
	Release   backend.Basis `json:"release"`
	Elect     backend.Basis `json:"elect"`
}

func status(r *backend.Request) (any, error) {
	running, err := r.Admin.ListPartitionReassignments(r.Context())
	if err != nil {
		return nil, err
	}
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	elections := neededElections(metadata, running)
	out := Status{Brokers: throttles(r, metadata.Brokers), Obstacles: map[string]int{}, Unpreferred: len(elections), Moves: moveBases(running)}
	for _, b := range out.Brokers {
		if b.failure != nil {
			out.Lacks(fmt.Sprintf("the throttle of broker %d", b.ID), b.failure)
		}
	}
	out.Throttle = lowestThrottle(out.Brokers)
	out.Bases = Bases{Start: backend.BasisOf(out.Throttle), CancelAll: backend.BasisOf(out.Moves),
		Release: releaseBasis(out.Throttle, running), Elect: backend.BasisOf(elections)}
	view, err := readMoving(r, metadata, running)
	if err != nil {
		out.Lacks("the sizes of some replicas", err)
	}
	rows := []Running{}
	for _, p := range adminops.SortedPartitions(running) {
		row := view.row(p, running[p])
		row.AfterCancel, row.OrderKnown = backend.State[startedMoves](r.Session).afterCancel(p, running[p])
		rows = append(rows, row)
		out.count(row)
	}
	page, err := backend.Page(r, rows)
	out.Rows = page.Rows
	out.Total = page.Total
	return out, err
}

func (s *Status) count(row Running) {
	s.Bytes += row.Bytes
	s.Copied += row.Copied
	s.SizesIncomplete = s.SizesIncomplete || row.SizesIncomplete
	if row.Obstacle != "" {
		s.Obstacles[row.Obstacle]++
	}
	if !row.OrderKnown {
		s.OrderUnknown++
	}
}

// neededElections returns, by the name of the partition, the preferred replicas that are in sync and do not lead.
func neededElections(metadata *kmsg.MetadataResponse, running runningMoves) map[string]int32 {
	preferred := map[string]int32{}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			key := client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			if _, moves := running[key]; !moves && (&balance.Partition{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}).NeedsElection() {
				preferred[key.String()] = p.Replicas[0]
			}
		}
	}
	return preferred
}

// movingView is what the brokers report of the partitions that move.
type movingView struct {
	live       []int32
	partitions map[client.TopicPartition]kmsg.MetadataResponseTopicPartition
	dirs       map[int32][]kmsg.DescribeLogDirsResponseDir // of the brokers that have responded
	sizes      map[client.TopicPartition]map[int32]int64
}

// readMoving returns a usable view also with an error, which is that of the brokers that gave no sizes.
func readMoving(r *backend.Request, metadata *kmsg.MetadataResponse, running runningMoves) (view movingView, err error) {
	view.partitions = map[client.TopicPartition]kmsg.MetadataResponseTopicPartition{}
	for _, b := range metadata.Brokers {
		view.live = append(view.live, b.NodeID)
	}
	var topics []kmsg.MetadataResponseTopic
	for _, t := range metadata.Topics {
		one := kmsg.MetadataResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			key := client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			if _, ok := running[key]; ok {
				one.Partitions = append(one.Partitions, p)
				view.partitions[key] = p
			}
		}
		if len(one.Partitions) > 0 {
			topics = append(topics, one)
		}
	}
	if len(topics) > 0 {
		view.dirs, err = r.LogDirs(r.Context(), topics, view.live...)
		view.sizes = replicaSizes(view.dirs)
	}
	return view, err
}

func (v movingView) row(p client.TopicPartition, move client.PartitionReassignment) Running {
	row := Running{Topic: p.Topic, Partition: p.Partition, Replicas: move.Replicas, Adding: append([]int32{}, move.Adding...),
		Removing: append([]int32{}, move.Removing...), Basis: moveBasis(p, move)}
	state, visible := v.partitions[p]
	_, leaderReported := v.sizes[p][state.Leader]
	row.SizesIncomplete = !visible || !leaderReported
	largest := slices.Max(slices.AppendSeq([]int64{0}, maps.Values(v.sizes[p])))
	for _, id := range move.Adding {
		_, responded := v.dirs[id]
		row.SizesIncomplete = row.SizesIncomplete || !responded
		row.Bytes += largest
		row.Copied += v.sizes[p][id]
	}
	row.Obstacle = obstacle(move, state, v.live)
	return row
}

// obstacle returns why a move cannot end, or "". state is zero for a topic that the user may not describe.
func obstacle(move client.PartitionReassignment, state kmsg.MetadataResponseTopicPartition, live []int32) string {
	awaited := without(move.Adding, state.ISR)
	if len(awaited) == 0 { // The new replicas are in sync, so the controller waits for one that stays.
		awaited = without(without(move.Replicas, move.Removing), state.ISR)
	}
	for _, id := range awaited {
		if !slices.Contains(live, id) {
			return fmt.Sprintf("broker %d is down", id)
		}
		if slices.Contains(state.OfflineReplicas, id) {
			return fmt.Sprintf("the replica on broker %d is offline", id)
		}
	}
	if state.Leader < 0 {
		return "there is no leader to copy from"
	}
	return ""
}

// replicaSizes returns the bytes of replicas by broker.
func replicaSizes(byBroker map[int32][]kmsg.DescribeLogDirsResponseDir) map[client.TopicPartition]map[int32]int64 {
	sizes := map[client.TopicPartition]map[int32]int64{}
	for broker, dirs := range byBroker {
		for _, dir := range dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					key := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					if sizes[key] == nil {
						sizes[key] = map[int32]int64{}
					}
					sizes[key][broker] = max(sizes[key][broker], p.Size)
				}
			}
		}
	}
	return sizes
}

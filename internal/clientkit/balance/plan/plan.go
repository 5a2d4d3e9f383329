package plan

import (
	"cmp"
	"fmt"
	"slices"
)

// Role says how a plan may use a broker.
type Role int8

// The roles of brokers.
const (
	Active  Role = iota // gives and receives replicas
	Kept                // keeps its replicas and receives none
	Drained             // gives up all its replicas
)

// Broker is a broker that holds replicas or may receive some.
type Broker struct {
	ID   int32
	Rack string
	Role Role
}

// Partition is a partition and its replicas, preferred leader first.
type Partition struct {
	Topic    string
	Number   int32
	Replicas []int32
	Size     int64 // bytes of one replica
	Skipped  int64 // of Size, what a new replica leaves in tiered storage; it still needs the space in time
	Pinned   bool  // it counts towards the load of its brokers, but does not change
}

// Copied is how many bytes a new replica copies.
func (p Partition) Copied() int64 { return p.Size - p.Skipped }

// Options adjust a plan. The zero value balances racks, replica counts and leaders.
type Options struct {
	// OnlyDrain moves only the replicas of drained brokers, and changes only their partitions.
	OnlyDrain bool
	// SizeTolerance is the percentage by which a broker may hold fewer bytes than another.
	// With 0, sizes only decide between plans that are otherwise equal.
	SizeTolerance int
	// SizeSlack is a difference in bytes that is always tolerated.
	SizeSlack int64
}

// Move gives a partition new replicas, or the same replicas in a new order.
type Move struct {
	Partition
	Target []int32
}

// Added returns the brokers that have to copy the partition.
func (m Move) Added() []int32 {
	return slices.DeleteFunc(slices.Clone(m.Target), func(id int32) bool { return slices.Contains(m.Replicas, id) })
}

// Load is what one broker holds.
type Load struct {
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"preferredLeaders"`
	Bytes    int64 `json:"bytes"`
}

// BrokerChange is the effect of a plan on one broker.
type BrokerChange struct {
	Broker
	Before, After Load
}

// Plan is the result of Make.
type Plan struct {
	Moves   []Move         // sorted by topic and partition
	Brokers []BrokerChange // sorted by id
	Copies  int            // replicas to copy
	Bytes   int64          // bytes to copy
	// RackRepairs are the partitions that move because they are not spread over the racks.
	RackRepairs []Partition
}

// Make returns the plan for a cluster. It fails if a replica is on a broker that is not listed,
// or if too few brokers remain for a partition. It does not modify its arguments.
func Make(brokers []Broker, partitions []Partition, o Options) (*Plan, error) {
	brokers = slices.SortedFunc(slices.Values(brokers), func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	if !slices.IsSortedFunc(partitions, comparePartitions) {
		partitions = slices.SortedFunc(slices.Values(partitions), comparePartitions)
	}
	r, err := newReplicas(brokers, partitions, o)
	if err != nil {
		return nil, err
	}
	plan := &Plan{}
	for p := range partitions {
		if err := r.evacuate(p); err != nil {
			return nil, err
		}
		if r.spreadOverRacks(p) {
			plan.RackRepairs = append(plan.RackRepairs, partitions[p])
		}
	}
	r.index()
	level(r, r.holdings, brokers)
	if o.SizeTolerance > 0 {
		r.levelSizes()
	}
	r.restoreOrder()
	l := newLeaders(r)
	level(l, l.holdings, brokers)
	plan.describe(r, l)
	return plan, nil
}

func comparePartitions(a, b Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Number) }

func (plan *Plan) describe(r *replicas, l *leaders) {
	for _, b := range r.brokers {
		plan.Brokers = append(plan.Brokers, BrokerChange{Broker: b})
	}
	for p, partition := range r.partitions {
		before := r.original(p)
		after := r.current(p)
		leader := slices.Index(after, l.at[p])
		copy(after[1:], after[:leader])
		after[0] = l.at[p]
		plan.Brokers[before[0]].Before.Leaders++
		plan.Brokers[after[0]].After.Leaders++
		for i := range before {
			plan.Brokers[before[i]].Before.add(partition.Size)
			plan.Brokers[after[i]].After.add(partition.Size)
			if !slices.Contains(before, after[i]) {
				plan.Copies++
				plan.Bytes += partition.Copied()
			}
		}
		if !slices.Equal(before, after) {
			move := Move{Partition: partition, Target: make([]int32, len(after))}
			for i, b := range after {
				move.Target[i] = r.brokers[b].ID
			}
			plan.Moves = append(plan.Moves, move)
		}
	}
}

func (l *Load) add(size int64) {
	l.Replicas++
	l.Bytes += size
}

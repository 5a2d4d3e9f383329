package plan

import (
	"cmp"
	"fmt"
	"slices"
)

// Grow returns the plan that raises the partitions of some topics to a replication factor. It only
// adds replicas, so no copy is deleted and no preferred leader changes. Each new replica goes to an
// active broker: in the rack with the fewest replicas of its partition, then with the fewest of its
// topic, then with the fewest in all. Pinned partitions stay.
//
// It fails if a replica is on a broker that is not listed, if a partition has more replicas than
// factor, or if too few brokers are active. It does not modify its arguments.
func Grow(brokers []Broker, partitions []Partition, topics []string, factor int) (*Plan, error) {
	plan := &Plan{}
	for _, b := range slices.SortedFunc(slices.Values(brokers), func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) }) {
		plan.Brokers = append(plan.Brokers, BrokerChange{Broker: b})
	}
	byID := map[int32]*BrokerChange{}
	for i := range plan.Brokers {
		byID[plan.Brokers[i].ID] = &plan.Brokers[i]
	}
	ofTopic := map[string]map[int32]int{} // the replicas of the named topics, by broker
	for _, topic := range topics {
		ofTopic[topic] = map[int32]int{}
	}
	for _, p := range partitions {
		for i, id := range p.Replicas {
			b := byID[id]
			if b == nil {
				return nil, fmt.Errorf("%s has a replica on broker %d, which is not listed", p, id)
			}
			b.Before.add(p.Size)
			if i == 0 {
				b.Before.Leaders++
			}
			b.After = b.Before
			if counts := ofTopic[p.Topic]; counts != nil {
				counts[id]++
			}
		}
	}
	for _, p := range slices.SortedFunc(slices.Values(partitions), comparePartitions) {
		counts := ofTopic[p.Topic]
		if counts != nil && len(p.Replicas) > factor {
			return nil, fmt.Errorf("%s has %d replicas, and the replication factor can only be raised", p, len(p.Replicas))
		}
		if counts == nil || p.Pinned || len(p.Replicas) == factor {
			continue
		}
		move := Move{Partition: p, Target: slices.Clone(p.Replicas)}
		for len(move.Target) < factor {
			b := plan.destination(move.Target, counts)
			if b == nil {
				return nil, fmt.Errorf("%s cannot have %d replicas: only %d brokers hold it or can receive it", p, factor, len(move.Target))
			}
			move.Target = append(move.Target, b.ID)
			counts[b.ID]++
			b.After.add(p.Size)
			plan.Copies++
			plan.Bytes += p.Copied()
		}
		plan.Moves = append(plan.Moves, move)
	}
	return plan, nil
}

// destination returns the broker for one more replica of a partition, or nil.
func (plan *Plan) destination(replicas []int32, ofTopic map[int32]int) (best *BrokerChange) {
	inRack := map[string]int{}
	for _, b := range plan.Brokers {
		if slices.Contains(replicas, b.ID) {
			inRack[b.Rack]++
		}
	}
	for i := range plan.Brokers {
		b := &plan.Brokers[i]
		if b.Role != Active || slices.Contains(replicas, b.ID) {
			continue
		}
		if best == nil || cmp.Or(inRack[b.Rack]-inRack[best.Rack], ofTopic[b.ID]-ofTopic[best.ID], b.After.Replicas-best.After.Replicas) < 0 {
			best = b
		}
	}
	return best
}

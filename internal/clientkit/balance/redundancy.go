package balance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// Change is a request to the controller about one partition.
type Change struct {
	// Current is the partition's assignment. Adding and Removing are empty unless it moves.
	Current client.PartitionReassignment
	// Target is the new list of replicas, or nil to cancel the reassignment.
	Target []int32
}

// result returns the replicas that the partition has in the end.
func (c Change) result() []int32 {
	if c.Target == nil {
		return without(c.Current.Replicas, c.Current.Adding)
	}
	return c.Target
}

// mayLoseCopies is false if each replica that goes is replaced by one that must catch up first, or
// if the change repeats the running reassignment.
func (c Change) mayLoseCopies() bool {
	if slices.Equal(c.Target, without(c.Current.Replicas, c.Current.Removing)) {
		return false
	}
	return len(without(c.Current.Replicas, c.result())) > len(without(c.result(), c.Current.Replicas))
}

// Risk is a change that can leave acknowledged records on fewer replicas than min.insync.replicas.
type Risk struct {
	Partition client.TopicPartition
	// Refused is true if the change is known to delete a needed copy. Otherwise it lowers the
	// replication factor on purpose, or its effect is not known.
	Refused bool
	// Reason says what would happen and what to do instead.
	Reason string
}

func (r *Risk) Error() string { return fmt.Sprintf("%s: %s", r.Partition, r.Reason) }

// copies is what is known of a partition's replicas and of its topic.
type copies struct {
	described bool    // whether complete is known
	complete  []int32 // the ISR and the eligible leader replicas, which have all acknowledged records
	minISR    int     // 0 if unknown
	unclean   bool    // unclean.leader.election.enable
}

// CheckRedundancy returns the risks of some changes, sorted by partition. It sends no request if
// no change can lose a copy. A replica that fails after the check is not considered.
func CheckRedundancy(ctx context.Context, admin *client.Admin, changes map[client.TopicPartition]Change) (risks []Risk, err error) {
	changes = maps.Clone(changes)
	maps.DeleteFunc(changes, func(_ client.TopicPartition, c Change) bool { return !c.mayLoseCopies() })
	if len(changes) == 0 {
		return nil, nil
	}
	partitions := sorting.KeysFunc(changes, comparePartitions)
	var topics []string
	var resources []client.ConfigResource
	for _, tp := range partitions {
		if len(topics) == 0 || topics[len(topics)-1] != tp.Topic {
			topics = append(topics, tp.Topic)
			resources = append(resources, client.TopicConfigs(tp.Topic))
		}
	}
	described, err := admin.DescribeTopics(ctx, topics...)
	if err := unlessHidden(err); err != nil {
		return nil, err
	}
	configs, err := admin.DescribeConfigs(ctx, resources...)
	if err := unlessHidden(err); err != nil {
		return nil, err
	}
	for _, tp := range partitions {
		known := copiesOf(tp, described[tp.Topic], configs[client.TopicConfigs(tp.Topic)])
		if risk := judgeChange(changes[tp], known); risk != nil {
			risk.Partition = tp
			risks = append(risks, *risk)
		}
	}
	return risks, nil
}

// unlessHidden returns err unless it only says that this client cannot see some topics: it lacks
// a permission, is connected to controllers, or the topics were deleted.
func unlessHidden(err error) error {
	for _, one := range adminconn.SplitErrors(err) {
		hidden := []error{kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition, kerr.UnsupportedEndpointType}
		if !slices.ContainsFunc(hidden, func(target error) bool { return errors.Is(one, target) }) {
			return err
		}
	}
	return nil
}

func copiesOf(tp client.TopicPartition, topic client.TopicDescription, configs []client.ConfigEntry) (known copies) {
	i, found := slices.BinarySearchFunc(topic.Partitions, tp.Partition, func(p client.PartitionInfo, n int32) int { return cmp.Compare(p.Partition, n) })
	if found {
		known.described = true
		known.complete = slices.Concat(topic.Partitions[i].InSync, topic.Eligible[tp.Partition].Replicas)
	}
	for _, c := range configs {
		switch c.Name {
		case "min.insync.replicas":
			known.minISR, _ = strconv.Atoi(c.Value) // 0 if unknown
		case "unclean.leader.election.enable":
			known.unclean = strings.EqualFold(c.Value, "true")
		}
	}
	return known
}

// judgeChange returns the risk of a change, or nil.
func judgeChange(c Change, known copies) *Risk {
	if !c.mayLoseCopies() {
		return nil
	}
	result := c.result()
	dropped := without(c.Current.Replicas, result)
	needed := len(result) // as brokers apply min.insync.replicas, and the most that an unknown one can be
	promise := "min.insync.replicas, which could not be read,"
	if known.minISR > 0 {
		needed = min(known.minISR, needed)
		promise = fmt.Sprint("min.insync.replicas=", known.minISR)
	}
	left := copiesLeft(c, known.complete)
	remedy := fmt.Sprintf("Wait until brokers %v are in sync, or run barnabas reassign-partitions --execute --additional with a plan that keeps brokers %v",
		without(result, left), known.complete)
	switch {
	case len(left) >= needed:
	case !known.described && needed == 1 && known.minISR > 0 && !known.unclean: // the controller keeps one in-sync replica
	case !known.described:
		return &Risk{Reason: fmt.Sprintf("the replicas on brokers %v are deleted, and this client cannot see whether %s needs them. "+
			"Check the ISR with barnabas topics --bootstrap-server HOST:PORT --describe", dropped, promise)}
	case len(left) == 0 && len(known.complete) > 0:
		return &Risk{Refused: true, Reason: fmt.Sprintf("this would delete the only complete copies, on brokers %v. %s", known.complete, remedy)}
	case len(left) < len(known.complete):
		return &Risk{Refused: true, Reason: fmt.Sprintf("this would leave the acknowledged records only on brokers %v, fewer than %s requires. %s",
			left, promise, remedy)}
	case c.Target == nil:
		return &Risk{Reason: fmt.Sprintf("only brokers %v are known to have the acknowledged records, fewer than %s requires, and the replicas on brokers %v "+
			"are deleted although they may have them too. Bring brokers %v back in sync", left, promise, dropped, without(result, left))}
	}
	if c.Target != nil && len(result) < known.minISR && len(result) < len(without(c.Current.Replicas, c.Current.Adding)) {
		return &Risk{Reason: fmt.Sprintf("the replication factor falls to %d, below %s, so records are acknowledged and kept with fewer copies than that. "+
			"Use more replicas, or lower the topic's min.insync.replicas", len(result), promise)}
	}
	return nil
}

// copiesLeft returns the replicas that have all acknowledged records at the moment when the
// controller deletes the others. It cancels at once, but a reassignment first waits for the added
// replicas and, if more replicas go than come, for all that stay.
func copiesLeft(c Change, complete []int32) []int32 {
	result := c.result()
	var awaited []int32
	if c.Target != nil {
		dropped := without(c.Current.Replicas, result)
		awaited = without(result, c.Current.Replicas)
		if len(awaited) == 0 {
			awaited = without(c.Current.Adding, dropped)
		}
		if len(awaited) < len(dropped) {
			return result
		}
	}
	return slices.DeleteFunc(slices.Clone(result), func(id int32) bool { return !slices.Contains(complete, id) && !slices.Contains(awaited, id) })
}

// Cancellations returns the changes that cancel some of the running reassignments.
func Cancellations(running map[client.TopicPartition]client.PartitionReassignment, partitions []client.TopicPartition) map[client.TopicPartition]Change {
	changes := map[client.TopicPartition]Change{}
	for _, tp := range partitions {
		changes[tp] = Change{Current: running[tp]}
	}
	return changes
}

// changesOf returns the changes that give partitions of s their targets.
func changesOf(s *State, targets map[client.TopicPartition][]int32) map[client.TopicPartition]Change {
	changes := map[client.TopicPartition]Change{}
	for tp, target := range targets {
		p := s.Partition(tp)
		changes[tp] = Change{Current: client.PartitionReassignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}, Target: target}
	}
	return changes
}

// refusals passes the risks of the changes to Warn, and returns those that are refused instead.
func (r *Runner) refusals(ctx context.Context, changes map[client.TopicPartition]Change) (refused []Risk, err error) {
	risks, err := CheckRedundancy(ctx, r.Admin, changes)
	for _, risk := range risks {
		if risk.Refused {
			refused = append(refused, risk)
		} else {
			r.warnOnce("%s.", risk.Error())
		}
	}
	return refused, err
}

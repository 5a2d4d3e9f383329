package doctor

import (
	"fmt"
	"slices"
	"strconv"

	"barnabas/internal/base/sorting"
)

// judgeRackLoss finds the racks whose failure would stop writes. After a broker has moved to the rack of
// another, the replicas may be spread as well as the remaining racks allow, so checkBalance finds nothing.
// A cluster in one rack cannot expect to outlive it, and gets no note.
func (e *exam) judgeRackLoss() {
	brokers := map[string][]int32{}
	for _, b := range e.state.Brokers {
		brokers[b.Rack] = append(brokers[b.Rack], b.ID)
	}
	if _, mixed := brokers[""]; mixed || len(brokers) < 2 {
		return
	}
	var found []string
	for _, rack := range sorting.Keys(brokers) {
		if count := e.countDependentPartitions(brokers[rack]); count > 0 {
			found = append(found, fmt.Sprintf("%s (brokers: %v, partitions: %d)", rack, brokers[rack], count))
		}
	}
	e.addList(Note, found, "Racks whose failure would leave partitions with fewer replicas than min.insync.replicas",
		"Run brokers in at least three racks; if one has moved, move it back. Then run barnabas cluster rebalance.")
}

// countDependentPartitions counts the partitions that can lose one broker, but not all of these.
func (e *exam) countDependentPartitions(brokers []int32) (count int) {
	for _, p := range e.state.Partitions {
		minISR, err := strconv.Atoi(e.topics[p.Topic][minISRKey].Value)
		replicas := p.Target()
		elsewhere := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return slices.Contains(brokers, id) })
		if err == nil && len(replicas) > minISR && len(elsewhere) < minISR {
			count++
		}
	}
	return count
}

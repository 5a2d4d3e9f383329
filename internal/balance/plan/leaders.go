package plan

import "slices"

// leaders is the network of changes of the preferred leader, which copy no data. Its units are
// the partitions.
type leaders struct {
	*holdings
	r     *replicas
	steps [][]stepCounts // by the brokers from and to
}

func newLeaders(r *replicas) *leaders {
	first := make([]int32, len(r.partitions))
	for p := range first {
		first[p] = r.current(p)[0]
	}
	l := &leaders{holdings: newHoldings(first, len(r.brokers)), r: r}
	for range r.brokers {
		l.steps = append(l.steps, make([]stepCounts, len(r.brokers)))
	}
	l.list(l.canMove)
	for p := range int32(len(first)) {
		if l.canMove(p) {
			l.countSteps(p, 1)
		}
	}
	return l
}

func (l *leaders) canMove(p int32) bool {
	if l.r.partitions[p].Pinned || l.r.brokers[l.at[p]].Role != Active {
		return false
	}
	return !l.r.options.OnlyDrain || !slices.Equal(l.r.current(int(p)), l.r.original(int(p)))
}

// cost is the cost of making a broker the partition's preferred leader.
func (l *leaders) cost(p, to int32) int {
	switch l.r.original(int(p))[0] {
	case l.at[p]:
		return 1
	case to:
		return -1
	}
	return 0
}

func (l *leaders) countSteps(p, sign int32) {
	for _, b := range l.r.current(int(p)) {
		if b != l.at[p] {
			l.steps[l.at[p]][b][l.cost(p, b)+1] += sign
		}
	}
}

func (l *leaders) cheapest(from, to int32) (cost int, ok bool) { return l.steps[from][to].cheapest() }

// find prefers a partition that is reassigned anyway.
func (l *leaders) find(from, to int32, cost int) int32 {
	moves := func(p int32) bool { return !slices.Equal(l.r.current(int(p)), l.r.original(int(p))) }
	return l.search(from,
		func(p int32) bool { return slices.Contains(l.r.current(int(p)), to) && l.cost(p, to) == cost },
		func(p, than int32) bool { return moves(p) && !moves(than) })
}

func (l *leaders) move(p, to int32) {
	l.countSteps(p, -1)
	l.put(p, to)
	l.countSteps(p, 1)
}

package consumergroup

import (
	"slices"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/assign"
	"barnabas/internal/protocol/kafka"
)

var (
	topicT    = kafka.UUID{1}
	topicU    = kafka.UUID{2}
	twoTopics = someTopics{"t": {Name: "t", ID: topicT, Partitions: 2}, "u": {Name: "u", ID: topicU, Partitions: 2}}
)

func TestMemberIsNotStableWhileAnotherHoldsPartOfItsTarget(t *testing.T) {
	target := assign.Assignment{{Topic: topicT, Numbers: []int32{0}}, {Topic: topicU, Numbers: []int32{0}}}
	for _, held := range []kafka.UUID{topicT, topicU} {
		g := New("g")
		g.counts.replace(new(immut.Owner), nil, &Member{ID: "b", Epoch: 1, Assigned: SinceEpoch(map[kafka.UUID][]int32{held: {0}}, 1)})
		m, err := g.Reconcile(&Member{ID: "a", Epoch: 1, State: Stable, Topics: []string{"t", "u"}}, 2, target, Reported{}, false, twoTopics)
		if err != nil || m.State != Unreleased || m.Assigned.Len() != 1 || len(m.Assigned.Of(held).Numbers) > 0 {
			t.Errorf("while another member holds a partition of %v: %+v, %v", held, m, err)
		}
	}
}

// The target can be older than the subscription.
func TestMemberGetsNoPartitionOfATopicThatItHasUnsubscribedFrom(t *testing.T) {
	target := assign.Assignment{{Topic: topicT, Numbers: []int32{0}}, {Topic: topicU, Numbers: []int32{0}}}
	m, err := New("g").Reconcile(&Member{ID: "a", Epoch: 1, State: Stable, Topics: []string{"u"}}, 2, target, Reported{}, true, twoTopics)
	if err != nil || !m.Assigned.Equal(SinceEpoch(map[kafka.UUID][]int32{topicU: {0}}, 2)) {
		t.Errorf("%+v, %v", m, err)
	}
}

// A failed write restores the earlier member, so a step must not change it.
func TestRevokingMorePartitionsLeavesTheEarlierMemberUnchanged(t *testing.T) {
	partitions := func(numbers ...int32) Holding { return SinceEpoch(map[kafka.UUID][]int32{topicT: numbers}, 1) }
	earlier := &Member{ID: "a", Epoch: 1, State: Unrevoked, Topics: []string{"u"}, Assigned: partitions(0), Revoking: partitions(1)}
	m, err := New("g").Reconcile(earlier, 2, nil, nil, true, twoTopics)
	if err != nil || m.Assigned.Len() > 0 || !m.Revoking.Equal(partitions(0, 1)) {
		t.Errorf("the next member: %+v, %v", m, err)
	}
	if !earlier.Assigned.Equal(partitions(0)) || !earlier.Revoking.Equal(partitions(1)) {
		t.Errorf("the earlier member: %+v", earlier)
	}
}

func TestSubscriptionIsTheUnionOfNamesAndRegularExpression(t *testing.T) {
	for _, tc := range []struct{ named, matched []string }{
		{named: []string{"t"}, matched: []string{"u", "v"}},
		{named: []string{"t", "u"}, matched: []string{"v"}},
		{named: []string{"t", "u"}, matched: []string{"u", "v"}},
	} {
		g := New("g")
		immut.Set(&g.regexes, new(immut.Owner), "r", &Resolved{Topics: tc.matched})
		got := g.namesOf(&Member{Topics: tc.named, Regex: "r"})
		if !slices.Equal(slices.Sorted(slices.Values(got)), []string{"t", "u", "v"}) {
			t.Errorf("%+v: %v", tc, got)
		}
	}
}

// As in Apache Kafka, whose assignors choose their algorithm by this.
func TestGroupWithBothNamesAndARegularExpressionIsHeterogeneous(t *testing.T) {
	for _, named := range [][]string{nil, {"t"}, {"u"}} {
		owner := new(immut.Owner)
		c := newCounts()
		c.resolve(owner, nil, &Resolved{Topics: []string{"t"}})
		c.replace(owner, nil, &Member{ID: "a", Regex: "t"})
		c.replace(owner, nil, &Member{ID: "b", Regex: "t", Topics: named})
		if got := c.homogeneous(2); got != (named == nil) {
			t.Errorf("with the names %v: homogeneous is %t", named, got)
		}
	}
}

// A compacted log can have the successor before the tombstone of the member that it replaces.
func TestRemovalOfAReplacedStaticMemberKeepsItsSuccessor(t *testing.T) {
	owner := new(immut.Owner)
	instance := "i"
	replaced := &Member{ID: "a", Instance: &instance}
	c := newCounts()
	c.replace(owner, nil, replaced)
	c.replace(owner, nil, &Member{ID: "b", Instance: &instance})
	c.replace(owner, replaced, nil)
	if id, _ := immut.Get(c.static, instance); id != "b" {
		t.Errorf("the instance belongs to %q", id)
	}
}

package graph

import (
	"fmt"
	"slices"
	"time"

	"barnabas/streams/internal/task"
)

// OrderRisk is an operator whose results depend on an order of records that event time does not give it.
type OrderRisk struct {
	Operator, Cause, Remedy string
}

// OrderRisks returns at most one risk for each node.
func (t *Topology) OrderRisks() (risks []OrderRisk) {
	for _, sub := range t.Subtopologies {
		for _, n := range sub.Nodes {
			if cause, remedy := t.riskOf(sub, n); cause != "" {
				risks = append(risks, OrderRisk{Operator: n.Label(), Cause: cause, Remedy: remedy})
			}
		}
	}
	return risks
}

// riskOf returns "" for a node without a risk.
func (t *Topology) riskOf(sub *Subtopology, n *Node) (cause, remedy string) {
	// The lookups in a table say more than the table could.
	lookedUp := func(m *Node) bool { return m.LooksUp && n.Kind == "table" && slices.Contains(m.Stores, n.Stores[0]) }
	switch {
	case n.Source != nil && t.writes(n.Source.Topic) && !n.Source.Topic.Internal && allLinks(t).reachesTime(n, map[*Node]bool{}):
		return "the application writes this topic itself, so the windows and joins after it have no watermark and can drop records of a backlog as late",
			"use Repartition instead of To and From"
	case n.Grace != nil && t.delayBefore(n) > *n.Grace:
		return "a join before it emits records without a partner later than the grace period allows, so it drops some as late",
			fmt.Sprintf("give its windows a grace period of at least %v", t.delayBefore(n))
	case !slices.ContainsFunc(n.Stores, mayNeedOrder):
	case n.LooksUp:
		return t.lookupRisk(n)
	case t.followsUpdatesOfOneKey(n):
	case n.NeedsOrder && n.fedByRepartition() && !slices.ContainsFunc(sub.Nodes, lookedUp):
		return "in a backlog, records from different partitions reach it through a repartition topic in any order",
			"key the input topic as the operator needs it, or make the result independent of that order and give the store the option AnyOrder"
	}
	return "", ""
}

// delayBefore returns how far the records that reach a node can be behind others because of the joins before it. Windows
// on the way have a grace period of their own.
func (t *Topology) delayBefore(n *Node) (delay time.Duration) {
	feeders := n.feeders()
	if n.Source != nil {
		for _, l := range allLinks(t) {
			if l.source == n {
				feeders = []*Node{l.sink}
			}
		}
	}
	for _, m := range feeders {
		if m.Grace == nil {
			delay = max(delay, m.Delay+t.delayBefore(m))
		}
	}
	return delay
}

func mayNeedOrder(s *task.StoreSpec) bool { return !s.Global && !s.AnyOrder }

// Label names a node with what the application has named: its topic or its first store.
func (n *Node) Label() string {
	switch {
	case n.Source != nil:
		return fmt.Sprintf("%s (topic %s)", n.Name(), n.Source.Topic.Name)
	case len(n.Stores) > 0:
		return fmt.Sprintf("%s (store %s)", n.Name(), n.Stores[0].Name)
	}
	return n.Name()
}

func (t *Topology) writes(topic task.Topic) bool {
	return slices.ContainsFunc(t.Subtopologies, func(sub *Subtopology) bool {
		return slices.ContainsFunc(sub.Sinks, func(sink *Sink) bool { return sink.Topic == topic })
	})
}

// repartitioned reports whether a repartition topic is among the sources of n and of the tables that it reads.
func (n *Node) repartitioned() bool {
	return slices.ContainsFunc(n.sources(), func(topic task.Topic) bool { return topic.Internal })
}

// fedByRepartition reports whether the records of a repartition topic flow into n. The responses of a foreign-key
// join do not count, since the join discards those that are out of order.
func (n *Node) fedByRepartition() bool {
	return (n.Source != nil && n.Source.Topic.Internal && !n.Addressed) || slices.ContainsFunc(n.feeders(), (*Node).fedByRepartition)
}

// delays reports whether a node can pass its results on later than the record that causes them.
func (n *Node) delays() bool {
	return n.Kind == "join-foreign" || n.Kind == "join" || (n.ReadsTime && n.Kind != "table" && len(n.Stores) > 0)
}

// lookupRisk returns why a lookup may not find the row of its record's time, or "".
func (t *Topology) lookupRisk(n *Node) (cause, remedy string) {
	stream := n.Parents[0]
	table := n.Parents[1]
	if !stream.repartitioned() && !table.repartitioned() {
		return "", ""
	}
	var read []*task.StoreSpec
	for _, m := range table.Upstream() {
		read = append(read, m.Stores...)
	}
	hasGrace := slices.ContainsFunc(n.Stores, func(s *task.StoreSpec) bool { return !slices.Contains(read, s) })
	late := t.feedsOwnTable(n) || slices.ContainsFunc(table.Upstream(), func(m *Node) bool { return m.delays() && m.repartitioned() })
	switch {
	case hasGrace:
		return "", ""
	case late:
		return "the rows of its table can be written after the records that need them, so it can miss a row",
			"use LookupWithGrace and a table with the option Versioned, or look up the tables from which it is made"
	case slices.ContainsFunc(n.Stores, func(s *task.StoreSpec) bool { return mayNeedOrder(s) && !s.Versioned && !s.KeepsEarlier }):
		return "its table is not in time order with its records, so in a backlog, or if clocks disagree, it can find an older row, a newer one or none",
			"if the clocks agree, make the table with ToTable and the option Versioned, or give it the option AnyOrder if any row of a key will do"
	}
	return "", ""
}

// feedsOwnTable reports whether the sources of a lookup's stream also fill its table, through a repartition topic.
func (t *Topology) feedsOwnTable(n *Node) bool {
	streamSources := n.Parents[0].sources()
	all := allLinks(t)
	topics := n.Parents[1].sources()
	for i := 0; i < len(topics); i++ {
		for _, l := range all {
			if l.topic != topics[i] || !l.cyclic || slices.Contains(streamSources, l.topic) {
				continue
			}
			for _, topic := range l.sink.sources() {
				if slices.Contains(streamSources, topic) {
					return true
				}
				if !slices.Contains(topics, topic) {
					topics = append(topics, topic)
				}
			}
		}
	}
	return false
}

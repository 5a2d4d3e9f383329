package main

import (
	"slices"
	"time"

	"barnabas/bench/load"
	"barnabas/bench/proc"
	"barnabas/bench/traffic"
	"barnabas/test/kit"
)

const (
	// warmShare is the part of a JVM's CPU time that its compilers may take when it counts as warm.
	warmShare = 0.05
	// warmRounds bounds a warm-up.
	warmRounds = 15
)

// warmUp repeats a round of load until the server's compilers are quiet in one. Barnabas has none,
// and so gets one round.
func (s *side) warmUp(n *kit.Node, round func() error) error {
	for i := range s.pick(warmRounds, 1) {
		window, err := proc.Open(s.measured(n)...)
		if err != nil {
			return err
		}
		if err := round(); err != nil {
			return err
		}
		cost, err := window.Close()
		if err != nil || cost.CompilerShare() <= warmShare {
			return err
		}
		logf("%s: compilers took %.0f%% of the CPU time in round %d of the warm-up", s.name, 100*cost.CompilerShare(), i+1)
	}
	return nil
}

// warmUpWith is warmUp for a load that can run again as it is.
func (s *side) warmUpWith(n *kit.Node, round func() (load.Result, error)) error {
	return s.warmUp(n, func() error {
		_, err := round()
		return err
	})
}

// warmUpProducing is warmUp with a new topic for each round. A JVM compiles a method after thousands of
// calls, so large batches come only after small ones.
func (s *side) warmUpProducing(n *kit.Node, l load.Produce) error {
	for _, batch := range slices.Compact([]int{min(l.BatchBytes, 16<<10), l.BatchBytes}) {
		l.BatchBytes = batch
		l.Requests = s.warmRequests(batch)
		err := s.warmUp(n, func() (err error) {
			name := s.topicName()
			l.Topic, err = load.CreateTopic(n.Address(), name, connections, nil)
			if err != nil {
				return err
			}
			if _, err := l.Run(); err != nil {
				return err
			}
			return s.deleteTopic(name)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// compilers is the evidence of how warm a JVM was in a measurement.
func compilers(cost proc.Cost) reading {
	return reading{what: "share of the JVM's compilers", unit: "% of CPU", value: 100 * cost.CompilerShare()}
}

// warmCluster returns the three nodes of this life. The first call starts them and warms them up.
func (s *side) warmCluster() (*kit.Cluster, error) {
	if s.cluster != nil {
		return s.cluster, nil
	}
	c, err := s.startCluster()
	if err != nil {
		return nil, err
	}
	return c, s.onTopic(16, func(name string, _ load.Topic) error {
		flow, err := traffic.Start(c.Addresses(), name, 0, 1)
		if err != nil {
			return err
		}
		defer flow.Close()
		return s.warmUp(c.Nodes[0], func() error {
			_, err := flow.OfferFor(5000, time.Duration(s.pick(20, 3))*time.Second)
			return err
		})
	})
}

package main

import (
	"errors"
	"fmt"
	"time"

	"barnabas/bench/load"
	"barnabas/bench/table"
	"barnabas/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// steadyTime lets every broker send a heartbeat, at Kafka's default interval, before a fault.
const steadyTime = 3 * time.Second

// runClusterFailover measures the longest produce pause of any partition under four faults.
// Each node leads one partition before each fault.
func runClusterFailover(s *side) (outcome, error) {
	c, err := s.startCluster()
	if err != nil {
		return outcome{}, err
	}
	topic, err := load.CreateReplicatedTopic(c.Addresses(), s.topicName(), clusterNodes)
	if err != nil {
		return outcome{}, err
	}
	probe := load.StartProbe(c.Addresses(), topic)
	defer probe.Stop()
	var o outcome
	for _, f := range []struct {
		what  string
		goal  float64
		fault func(controller *kit.Node) error
	}{
		{"pause after kill -9 of a leader", 0.02, func(controller *kit.Node) error { return c.Node(controller.ID%clusterNodes + 1).Kill() }},
		{"pause after a leader goes silent", 0, func(controller *kit.Node) error { return c.Node(controller.ID%clusterNodes + 1).Freeze() }},
		{"pause after kill -9 of the controller", 0.2, (*kit.Node).Kill},
		{"pause in a rolling restart", third.RatioAtMost, func(*kit.Node) error { return restartEach(c) }},
	} {
		if err := errors.Join(restore(c), s.waitQuiet()); err != nil {
			return outcome{}, err
		}
		time.Sleep(steadyTime)
		controller, err := c.ActiveController()
		if err != nil {
			return outcome{}, err
		}
		pause, err := probe.LongestPause(func() error { return f.fault(controller) })
		if err != nil {
			return outcome{}, fmt.Errorf("%s: %w", f.what, err)
		}
		o.readings = append(o.readings, reading{
			what:  f.what,
			unit:  "ms",
			goal:  table.Goal{RatioAtMost: f.goal},
			value: milliseconds(pause),
		})
	}
	return o, nil
}

func restartEach(c *kit.Cluster) error {
	for _, n := range c.Nodes {
		if err := errors.Join(n.Stop(), c.Start(), c.WaitFullISR()); err != nil {
			return err
		}
	}
	return nil
}

// restore resumes the nodes that are down or silent, and gives each partition its preferred leader back.
func restore(c *kit.Cluster) error {
	for _, n := range c.Nodes {
		if err := n.Thaw(); err != nil {
			return err
		}
	}
	if err := errors.Join(c.Start(), c.WaitFullISR()); err != nil {
		return err
	}
	return c.Await("preferred leaders", func() error {
		partitions, err := c.Nodes[0].Partitions()
		for _, p := range partitions {
			if p.Leader != p.Replicas[0] {
				_, err := kit.Request[*kmsg.ElectLeadersResponse](c.Nodes[0].Address(), kmsg.NewPtrElectLeadersRequest())
				return errors.Join(err, fmt.Errorf("%s is led by node %d", p, p.Leader))
			}
		}
		return err
	})
}

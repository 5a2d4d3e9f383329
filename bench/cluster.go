package main

import (
	"errors"
	"path/filepath"
	"strconv"
	"time"

	"barnabas/bench/load"
	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

const (
	clusterNodes = 3
	// clusterPartitions gives each node two leaders, each with a connection of its own.
	clusterPartitions = 6
	clusterBatch      = 16 << 10
	// clusterRate is requests a second, well below what Apache Kafka sustains on two cores.
	clusterRate = 1000
)

// formatCluster makes three combined nodes the server of this life. None is started.
func (s *side) formatCluster() (*kit.Cluster, error) {
	return s.formatClusterOf(kit.ClusterOptions{Combined: clusterNodes})
}

// formatClusterOf is formatCluster for any layout. The side's settings replace o.Properties.
func (s *side) formatClusterOf(o kit.ClusterOptions) (*kit.Cluster, error) {
	s.nodes++
	o.Properties = s.settings
	c, err := kit.NewCluster(s.server, filepath.Join(s.root, strconv.Itoa(s.nodes)), o)
	s.cluster = c
	return c, err
}

func (s *side) startCluster() (*kit.Cluster, error) {
	c, err := s.formatCluster()
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if err := s.onDisk(n.Launch); err != nil {
			return c, err
		}
	}
	for _, n := range c.Nodes {
		if err := n.WaitListening(); err != nil {
			return c, err
		}
	}
	return c, c.WaitBrokers()
}

// runClusterStart times formatted nodes from their launch to a record that all three hold.
func runClusterStart(s *side) (outcome, error) {
	c, err := s.formatCluster()
	if err == nil {
		err = s.waitQuiet()
	}
	if err != nil {
		return outcome{}, err
	}
	started := time.Now()
	for _, n := range c.Nodes {
		if err := n.Launch(); err != nil {
			return outcome{}, err
		}
	}
	if err := s.firstReplicatedRecord(c); err != nil {
		return outcome{}, err
	}
	acknowledged := time.Since(started)
	time.Sleep(idleTime)
	var largest, largestAnon int64
	for _, n := range c.Nodes {
		m, err := proc.ReadMemory(n.PID())
		if err != nil {
			return outcome{}, err
		}
		largest = max(largest, m.RSS)
		largestAnon = max(largestAnon, m.Anon)
	}
	return outcome{readings: []reading{
		{"first record acknowledged", "ms", table.Goal{RatioAtMost: 0.1}, milliseconds(acknowledged)},
		{"idle RssAnon of the largest node", "MB", idleMemory, megabytes(largestAnon)},
		{"idle RSS of the largest node", "MB", table.Goal{}, megabytes(largest)},
	}}, nil
}

// firstReplicatedRecord waits for all brokers, so that the topic starts with a full ISR.
func (s *side) firstReplicatedRecord(c *kit.Cluster) error {
	for _, n := range c.Nodes {
		if err := n.WaitListening(); err != nil {
			return err
		}
	}
	if err := c.WaitBrokers(); err != nil {
		return err
	}
	topic, err := load.CreateReplicatedTopic(c.Addresses(), s.topicName(), 1)
	if err != nil {
		return err
	}
	_, err = load.Produce{Topic: topic, Connections: 1, InFlight: 1, Requests: 1, BatchBytes: 1 << 10, RecordBytes: recordBytes, Acks: -1}.Run()
	return err
}

// runClusterProduce measures CPU over all nodes in a closed loop, then latency at a fixed rate.
func runClusterProduce(s *side) (outcome, error) {
	c, err := s.warmCluster()
	if err != nil {
		return outcome{}, err
	}
	closed := load.Produce{Connections: clusterPartitions, InFlight: inFlight, Requests: s.warmRequests(clusterBatch),
		BatchBytes: clusterBatch, RecordBytes: recordBytes, Acks: -1}
	err = s.warmUp(c.Nodes[0], func() error {
		return s.onTopic(clusterPartitions, func(_ string, topic load.Topic) error {
			closed.Topic = topic
			_, err := closed.Run()
			return err
		})
	})
	if err != nil {
		return outcome{}, err
	}
	result, cost, bare, err := s.measureInTurns(c.Nodes[0], replicatingFloor, clusterNodes*s.pick(1e9, 2e8), func(t target) (_ func() (load.Result, error), err error) {
		l := closed
		l.Topic, err = t.newTopic()
		if err != nil {
			return nil, err
		}
		l.Requests = s.pick(1e9, 2e8) / clusterBatch / turns
		_, err = l.Run()
		return l.Run, err
	})
	if err != nil {
		return outcome{}, err
	}
	topic, err := load.CreateReplicatedTopic(c.Addresses(), s.topicName(), clusterPartitions)
	if err != nil {
		return outcome{}, err
	}
	if err := s.willWrite(clusterNodes * s.pick(20, 4) * clusterRate * clusterBatch); err != nil {
		return outcome{}, err
	}
	fixed := load.Paced{Topic: topic, Connections: clusterPartitions, Rate: clusterRate, BatchBytes: clusterBatch, RecordBytes: recordBytes, Acks: -1,
		Duration: time.Duration(s.pick(20, 4)) * time.Second}
	paced, _, err := measure(s, c.Nodes[0], func() (load.Result, error) {
		r, err := fixed.Run()
		s.noisy = s.noisy || r.Achieved < 0.995
		return r.Result, err
	})
	return outcome{bare: bare, floor: replicatingFloor, readings: []reading{
		{"CPU of all nodes", "CPU-s/GB", table.Goal{RatioAtMost: 0.125}, perGB(cost.Server, result.Bytes)},
		{"context switches", "per request", table.Goal{}, float64(cost.Switches) / float64(result.Requests)},
		{"rate", "MB/s", table.Goal{}, megabytes(result.Bytes) / result.Wall.Seconds()},
		{"p50 at 1,000 a second", "ms", table.Goal{}, milliseconds(paced.Latencies.Percentile(0.5))},
		{"p99 at 1,000 a second", "ms", third, milliseconds(paced.Latencies.Percentile(0.99))},
		compilers(cost),
	}}, errors.Join(err, c.Crashed())
}

package main

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/bench/load"
	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

const (
	// shareBatch is the records of a batch and of a fetch. It is the default of max.poll.records.
	shareBatch = 500
	// shareWarmBatch is small, so that the warm-up has many requests.
	shareWarmBatch = 20
	// shareWarmBatches is small too, and many groups read it. Apache Kafka does not get through one
	// long partition of small batches in time.
	shareWarmBatches = 1000
)

// runShare has share consumers and a plain consumer read the same partition of three replicas.
func runShare(s *side) (outcome, error) {
	c, err := s.startCluster()
	if err != nil {
		return outcome{}, err
	}
	warm, err := s.fillQueue(c, shareWarmBatch, shareWarmBatches)
	if err != nil {
		return outcome{}, err
	}
	queue, err := s.fillQueue(c, shareBatch, s.pick(5000, 600))
	if err != nil {
		return outcome{}, err
	}
	for _, round := range [][]load.Share{slices.Repeat([]load.Share{warm}, s.pick(10, 1)), {queue}} {
		if err := s.warmUp(c.Nodes[0], func() error { return readByTenEach(round) }); err != nil {
			return outcome{}, err
		}
	}
	plain, committing, readings, err := s.measurePlain(c, queue)
	if err != nil {
		return outcome{}, err
	}
	for _, consumers := range []int{1, 10, 100} {
		queue.Consumers = consumers
		var cost proc.Cost
		result, err := runShareGroup(queue, func(g *load.ShareGroup) (result load.Result, err error) {
			result, cost, err = s.window(c.Nodes[0], g.Run)
			return result, err
		})
		if err == nil {
			err = s.takeProfile(c.Nodes[0], func() (load.Result, error) { return runShareGroup(queue, (*load.ShareGroup).Run) })
		}
		if err != nil {
			return outcome{}, err
		}
		name := fmt.Sprint(consumers, " in a share group: ")
		rate := recordRate(result)
		readings = append(readings,
			reading{what: name + "rate", unit: "1,000 records/s", goal: table.Goal{RatioAtLeast: 2}, value: rate},
			reading{what: name + "CPU of all nodes", unit: "ns/record", goal: third, value: 1000 * perRequest(cost.Server, result.Records)},
			reading{what: name + "client CPU", unit: "ns/record", value: 1000 * perRequest(cost.Client, result.Records)},
			reading{what: name + "time against the plain consumer", unit: "times", goal: table.Goal{OursAtMost: 2}, value: plain / rate},
			reading{what: name + "time against the committing consumer", unit: "times", value: committing / rate},
			reading{what: name + compilers(cost).what, unit: compilers(cost).unit, value: compilers(cost).value})
	}
	return outcome{readings: readings}, c.Crashed()
}

// readByTenEach has a new group of ten consumers read each queue.
func readByTenEach(queues []load.Share) error {
	for _, l := range queues {
		l.Consumers = 10
		if _, err := runShareGroup(l, (*load.ShareGroup).Run); err != nil {
			return err
		}
	}
	return nil
}

// fillQueue writes batches to a new topic with one partition.
func (s *side) fillQueue(c *kit.Cluster, batchRecords, batches int) (load.Share, error) {
	name := s.topicName()
	topic, err := load.CreateReplicatedTopic(c.Addresses(), name, 1)
	if err != nil {
		return load.Share{}, err
	}
	filled, err := load.Produce{Topic: topic, Connections: 4, InFlight: inFlight, Requests: batches,
		BatchBytes: load.BatchBytes(batchRecords, recordBytes), RecordBytes: recordBytes, Acks: -1}.Run()
	return load.Share{Topic: topic, Name: name, MaxRecords: batchRecords, RecordBytes: recordBytes, End: filled.Records}, err
}

// runShareGroup calls run with a new group, so that joining and leaving are not measured.
func runShareGroup(l load.Share, run func(*load.ShareGroup) (load.Result, error)) (load.Result, error) {
	logf("%d share consumers, %d records a fetch", l.Consumers, l.MaxRecords)
	g, err := l.Join()
	if err != nil {
		return load.Result{}, err
	}
	result, err := run(g)
	return result, errors.Join(err, g.Close())
}

// measurePlain returns the rates of a consumer that fetches one batch at a time: without commits,
// and with one after each fetch.
func (s *side) measurePlain(c *kit.Cluster, queue load.Share) (plain, committing float64, readings []reading, err error) {
	size := load.BatchBytes(shareBatch, recordBytes)
	l := load.Consume{Address: queue.Topic.Leaders[0], Topic: queue.Topic, Connections: 1, FetchBytes: size, End: queue.End, Bytes: queue.End / shareBatch * int64(size)}
	var rates []float64
	for _, consumer := range []struct {
		name string
		run  func() (load.Result, error)
	}{
		{name: "plain consumer: ", run: l.Run},
		{name: "committing consumer: ", run: func() (load.Result, error) { return l.RunCommitting("committing", queue.Name) }},
	} {
		if err := s.warmUpWith(c.Nodes[0], consumer.run); err != nil {
			return 0, 0, nil, err
		}
		result, cost, err := s.window(c.Nodes[0], consumer.run)
		if err != nil {
			return 0, 0, nil, err
		}
		rates = append(rates, recordRate(result))
		readings = append(readings,
			reading{what: consumer.name + "rate", unit: "1,000 records/s", value: recordRate(result)},
			reading{what: consumer.name + "CPU of all nodes", unit: "ns/record", value: 1000 * perRequest(cost.Server, result.Records)})
	}
	return rates[0], rates[1], readings, nil
}

// recordRate is thousands of records a second.
func recordRate(r load.Result) float64 { return float64(r.Records) / 1000 / r.Wall.Seconds() }

package main

import (
	"errors"

	"barnabas/bench/load"
	"barnabas/bench/table"
)

const (
	connections = 4
	inFlight    = 5
	recordBytes = 100
)

// warmRequests is the length of a round of a warm-up: 1 GB or 60,000 requests, whichever comes first.
func (s *side) warmRequests(batch int) int {
	bytes, requests := s.pick(1e9, 2e8), s.pick(60_000, 10_000)
	return min(bytes/batch, requests)
}

// produceLoad is a closed loop of producers, each with a partition of its own.
type produceLoad struct {
	batch  int
	acks   int16
	goal   table.Goal // for CPU per GB
	rate   table.Goal
	secure bool
	floor  floor
}

// run warms the server up with the same load on another topic, then measures.
func (p produceLoad) run(s *side) (outcome, error) {
	n, login, err := s.runningFor(p.secure)
	if err != nil {
		return outcome{}, err
	}
	shape := load.Produce{Address: n.Address(), Secure: login, Connections: connections, InFlight: inFlight,
		BatchBytes: p.batch, RecordBytes: recordBytes, Acks: p.acks}
	if err := s.warmUpProducing(n, shape); err != nil {
		return outcome{}, err
	}
	requests := min(s.pick(1e9, 2e8)/p.batch, s.pick(100_000, 15_000))
	if p.batch >= 1<<20 {
		requests = s.pick(1e9, 5e8) / p.batch
	}
	result, cost, bare, err := s.measureInTurns(n, p.floor, requests*p.batch, func(t target) (_ func() (load.Result, error), err error) {
		l := shape
		l.Address = t.address
		l.Requests = requests / turns
		l.Topic, err = t.newTopic()
		if err != nil {
			return nil, err
		}
		_, err = l.Run()
		return l.Run, err
	})
	if err != nil {
		return outcome{}, err
	}
	return outcome{bare: bare, floor: p.floor, readings: []reading{
		{"broker CPU", "CPU-s/GB", p.goal, perGB(cost.Server, result.Bytes)},
		{"broker CPU", "us/request", table.Goal{}, perRequest(cost.Server, result.Requests)},
		{"context switches", "per request", table.Goal{}, float64(cost.Switches) / float64(result.Requests)},
		{"client CPU", "us/request", table.Goal{}, perRequest(cost.Client, result.Requests)},
		{"rate", "MB/s", p.rate, megabytes(result.Bytes) / result.Wall.Seconds()},
		compilers(cost),
	}}, nil
}

// produceTo runs a load on a topic of its own.
func (s *side) produceTo(l load.Produce, requests int, configs map[string]string) (load.Result, error) {
	topic, err := load.CreateTopic(l.Address, s.topicName(), connections, configs)
	if err != nil {
		return load.Result{}, err
	}
	l.Topic, l.Requests = topic, requests
	return l.Run()
}

// runFlush has 16 producers that each wait for a synced append.
func runFlush(s *side) (outcome, error) {
	n, err := s.running()
	if err != nil {
		return outcome{}, err
	}
	topic, err := load.CreateTopic(n.Address(), s.topicName(), 1, map[string]string{"flush.messages": "1"})
	if err != nil {
		return outcome{}, err
	}
	l := load.Produce{Address: n.Address(), Topic: topic, Connections: 16, InFlight: 1, BatchBytes: 16 << 10, RecordBytes: recordBytes, Acks: -1}
	l.Requests = s.pick(2_000, 800)
	if err := errors.Join(s.warmUpProducing(n, l), s.warmUpWith(n, l.Run)); err != nil {
		return outcome{}, err
	}
	l.Requests = s.pick(10_000, 3_000)
	if err := s.willWrite(l.Requests * l.BatchBytes); err != nil {
		return outcome{}, err
	}
	result, cost, err := measure(s, n, l.Run)
	if err != nil {
		return outcome{}, err
	}
	return outcome{readings: []reading{
		{"commits", "per second", table.Goal{RatioAtLeast: 3}, float64(result.Requests) / result.Wall.Seconds()},
		{"p50", "ms", table.Goal{}, milliseconds(result.Latencies.Percentile(0.5))},
		{"p99", "ms", table.Goal{RatioAtMost: 0.5}, milliseconds(result.Latencies.Percentile(0.99))},
		{"broker CPU", "us/request", table.Goal{}, perRequest(cost.Server, result.Requests)},
		compilers(cost),
	}}, nil
}

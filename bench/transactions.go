package main

import (
	"errors"
	"fmt"
	"time"

	"barnabas/bench/load"
	"barnabas/bench/table"
)

// producersAtOnce is how many producers have a transaction under way, each on a
// connection.
const producersAtOnce = 16

// transactionLoad is a closed loop of small transactions, each with one batch for each
// of a few partitions.
type transactionLoad struct {
	partitions int
	offsets    bool // each commits an offset too: consume, process, produce
}

func (t transactionLoad) run(s *side) (outcome, error) {
	n, err := s.runningWith("group.initial.rebalance.delay.ms=0")
	if err != nil {
		return outcome{}, err
	}
	name := s.topicName()
	topic, err := load.CreateTopic(n.Address(), name, producersAtOnce, nil)
	if err != nil {
		return outcome{}, err
	}
	producers, members := make([]load.Transactional, producersAtOnce), make([]load.ConsumerMember, producersAtOnce)
	names := make([]string, producersAtOnce)
	for i := range producers {
		names[i] = fmt.Sprintf("group-%d", i)
		members[i] = load.ConsumerMember{Group: names[i], Topic: name}
		producers[i] = load.Transactional{ID: fmt.Sprintf("producer-%d", i), Topic: topic}
		for p := range t.partitions {
			producers[i].Partitions = append(producers[i].Partitions, int32((i+p)%producersAtOnce))
		}
	}
	if err := load.WaitGroups(n.Address(), names); err != nil {
		return outcome{}, err
	}
	l := load.Calls{Address: n.Address(), Connections: producersAtOnce, Rounds: producersAtOnce, Round: func(c *load.Conn, i int) error {
		return errors.Join(members[i].Join(c), producers[i].Begin(c, 1<<10, recordBytes))
	}}
	if _, err := l.Run(); err != nil {
		return outcome{}, err
	}
	l.Round = func(c *load.Conn, i int) error {
		err := producers[i].Produce(c)
		if err == nil && t.offsets {
			err = producers[i].CommitOffsets(c, &members[i])
		}
		if err == nil {
			err = producers[i].Commit(c)
		}
		return err
	}
	l.Rounds, l.AtMost = s.pick(20_000, 800), 8*time.Second
	if err := s.warmUpWith(n, l.Run); err != nil {
		return outcome{}, err
	}
	l.Rounds = s.pick(50_000, 1_600)
	result, cost, err := measure(s, n, l.Run)
	if err != nil {
		return outcome{}, err
	}
	return outcome{readings: []reading{
		{"transactions", "per second", table.Goal{RatioAtLeast: 3}, float64(result.Requests) / result.Wall.Seconds()},
		{"same, broker CPU", "us", third, perRequest(cost.Server, result.Requests)},
		{"same, client CPU", "us", table.Goal{}, perRequest(cost.Client, result.Requests)},
		{"same, p50", "ms", table.Goal{}, milliseconds(result.Latencies.Percentile(0.5))},
		{"same, p99", "ms", table.Goal{}, milliseconds(result.Latencies.Percentile(0.99))},
		compilers(cost),
	}}, nil
}

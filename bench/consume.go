package main

import (
	"barnabas/bench/load"
	"barnabas/bench/table"
)

// consumeLoad reads partitions that lie in the page cache.
type consumeLoad struct {
	batch  int // of what is written first
	fetch  int
	goal   table.Goal // for CPU per GB
	secure bool
	floor  floor
}

func (c consumeLoad) run(s *side) (outcome, error) {
	n, login, err := s.runningFor(c.secure)
	if err != nil {
		return outcome{}, err
	}
	result, cost, bare, err := s.measureInTurns(n, c.floor, 0, func(t target) (func() (load.Result, error), error) {
		topic, err := t.newTopic()
		if err != nil {
			return nil, err
		}
		filled, err := load.Produce{Address: t.address, Topic: topic, Connections: connections, InFlight: inFlight,
			Requests: s.pick(5e8, 1.2e8) / c.batch, BatchBytes: c.batch, RecordBytes: recordBytes, Acks: 1}.Run()
		if err != nil {
			return nil, err
		}
		l := load.Consume{Address: t.address, Secure: login, Topic: topic, Connections: connections, FetchBytes: c.fetch, End: filled.Records / connections}
		l.Bytes = int64(min(s.pick(1e10, 2e8), s.pick(60_000, 10_000)*c.fetch))
		if err := s.warmUpWith(n, l.Run); err != nil {
			return nil, err
		}
		l.Bytes = int64(min(s.pick(4e9, 1e9), s.pick(30_000, 8_000)*c.fetch)) / turns
		return func() (load.Result, error) {
			r, err := l.Run()
			l.Start = (l.Start + r.Records/connections) % l.End // or the processor's cache would serve it
			return r, err
		}, nil
	})
	if err != nil {
		return outcome{}, err
	}
	return outcome{bare: bare, floor: c.floor, readings: []reading{
		{"broker CPU", "CPU-s/GB", c.goal, perGB(cost.Server, result.Bytes)},
		{"broker CPU", "us/fetch", table.Goal{}, perRequest(cost.Server, result.Requests)},
		{"client CPU", "CPU-s/GB", table.Goal{}, perGB(cost.Client, result.Bytes)},
		{"rate", "MB/s", table.Goal{}, megabytes(result.Bytes) / result.Wall.Seconds()},
		compilers(cost),
	}}, nil
}

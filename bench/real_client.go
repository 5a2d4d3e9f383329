package main

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/bench/load"
	"barnabas/bench/table"
	"barnabas/bench/traffic"
)

// realClientLoad is franz-go producing to four partitions of one node.
type realClientLoad struct {
	batch int32
	codec kgo.CompressionCodec
	goal  float64 // for CPU per GB
	// configs are those of the topic.
	configs map[string]string
}

func (r realClientLoad) run(s *side) (outcome, error) {
	n, err := s.running()
	if err != nil {
		return outcome{}, err
	}
	flood := traffic.Flood{Address: n.Address(), BatchBytes: r.batch, Codec: r.codec, Records: s.pick(1e9, 1e8) / traffic.RecordBytes}
	onNewTopic := func() error {
		flood.Topic = s.topicName()
		_, err := load.CreateTopic(n.Address(), flood.Topic, connections, r.configs)
		return err
	}
	err = s.warmUpProducing(n, load.Produce{Address: n.Address(), Connections: connections, InFlight: inFlight, BatchBytes: 16 << 10, RecordBytes: recordBytes, Acks: -1})
	if err != nil {
		return outcome{}, err
	}
	err = s.warmUp(n, func() error {
		if err := onNewTopic(); err != nil {
			return err
		}
		if _, err := flood.Run(); err != nil {
			return err
		}
		return s.deleteTopic(flood.Topic)
	})
	if err != nil {
		return outcome{}, err
	}
	if err := errors.Join(onNewTopic(), s.willWrite(flood.Records*traffic.RecordBytes)); err != nil {
		return outcome{}, err
	}
	result, cost, err := measure(s, n, flood.Run)
	if err != nil {
		return outcome{}, err
	}
	return outcome{readings: []reading{
		{what: "broker CPU", unit: "CPU-s/GB", goal: table.Goal{RatioAtMost: r.goal}, value: perGB(cost.Server, result.Bytes)},
		{what: "rate", unit: "MB/s", value: megabytes(result.Bytes) / result.Wall.Seconds()},
		{what: "values in a batch", unit: "KB", value: float64(result.Bytes) / float64(result.Requests) / 1e3},
		compilers(cost),
	}}, nil
}

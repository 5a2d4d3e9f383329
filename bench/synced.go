package main

import (
	"errors"
	"fmt"
	"time"

	"barnabas/bench/load"
	"barnabas/bench/table"
)

// syncedToolRate is the records a second at which the tool's latency is read.
const syncedToolRate = 5000

// syncedLoad runs Apache Kafka's producer-perf-test on topics with and without flush.messages=1.
type syncedLoad struct {
	partitions int32
}

// toolResult is what the tool reports after its warm-up.
type toolResult struct {
	megabytesPerSecond, p99 float64
}

func (l syncedLoad) run(s *side) (outcome, error) {
	if _, err := s.warmCluster(); err != nil {
		return outcome{}, err
	}
	if err := s.warmUpSyncing(); err != nil {
		return outcome{}, err
	}
	plain, err := l.measure(s, false)
	if err != nil {
		return outcome{}, err
	}
	synced, err := l.measure(s, true)
	if err != nil {
		return outcome{}, err
	}
	// This compares what Barnabas guarantees with syncs to what Apache Kafka does by default.
	mixed := plain
	if s.ours {
		mixed = synced
	}
	return outcome{readings: []reading{
		{what: "rate, only Barnabas syncs", unit: "MB/s", goal: table.Goal{RatioAtLeast: 1.25}, value: mixed.megabytesPerSecond},
		{what: "p99, only Barnabas syncs", unit: "ms", goal: table.Goal{RatioAtMost: 1}, value: mixed.p99},
		{what: "rate, both sync", unit: "MB/s", value: synced.megabytesPerSecond},
		{what: "p99, both sync", unit: "ms", value: synced.p99},
		{what: "rate, neither syncs", unit: "MB/s", value: plain.megabytesPerSecond},
		{what: "p99, neither syncs", unit: "ms", value: plain.p99},
		{what: "rate without syncs over the rate with them", unit: "times", goal: table.Goal{OursAtMost: 1.11}, value: plain.megabytesPerSecond / synced.megabytesPerSecond},
		{what: "p99 with syncs over the p99 without them", unit: "times", goal: table.Goal{OursAtMost: 2}, value: synced.p99 / max(plain.p99, 1)},
	}}, nil
}

// measure takes the rate from a run at full speed, and the p99 from one at syncedToolRate.
func (l syncedLoad) measure(s *side, synced bool) (toolResult, error) {
	full, err := l.runTool(s, synced, s.pick(600_000, 200_000), -1)
	if err != nil {
		return toolResult{}, err
	}
	paced, err := l.runTool(s, synced, s.pick(20, 10)*syncedToolRate, syncedToolRate)
	s.noisy = s.noisy || paced.megabytesPerSecond < 0.995*syncedToolRate*toolRecordBytes/1e6
	return toolResult{megabytesPerSecond: full.megabytesPerSecond, p99: paced.p99}, err
}

// runTool sends records to a new topic. The first half warms the tool's own JVM.
func (l syncedLoad) runTool(s *side, synced bool, records, rate int) (r toolResult, err error) {
	err = s.onTopicWith(l.partitions, syncSetting(synced), func(name string, topic load.Topic) error {
		if err := s.willWrite(clusterNodes * records * toolRecordBytes); err != nil {
			return err
		}
		got, _, err := s.runTool("producer-perf-test", producerSummary, "--topic", name, "--throughput", fmt.Sprint(rate),
			"--record-size", fmt.Sprint(toolRecordBytes), "--num-records", fmt.Sprint(records), "--warmup-records", fmt.Sprint(records/2))
		if err != nil {
			return err
		}
		r = toolResult{megabytesPerSecond: got[1] * toolRecordBytes / 1e6, p99: got[2]}
		return topic.Holds(name, int64(records))
	})
	return r, err
}

// syncSetting returns the settings of a topic whose writes are synced, or not.
func syncSetting(synced bool) map[string]string {
	if !synced {
		return nil
	}
	return map[string]string{"flush.messages": "1"}
}

// warmUpSyncing has a JVM compile the code of writes with and without syncs.
func (s *side) warmUpSyncing() error {
	// Synced rounds are shorter, because Apache Kafka takes only about 300 such requests a second on the slow disk.
	round := func(synced bool, requests int) error {
		return s.onTopicWith(clusterPartitions, syncSetting(synced), func(_ string, topic load.Topic) error {
			_, err := closedLoop(topic, requests).Run()
			return err
		})
	}
	return s.warmUp(s.cluster.Nodes[0], func() error { return errors.Join(round(false, s.pick(10_000, 2_000)), round(true, 2_000)) })
}

// closedLoop writes 16 KiB batches at full speed, with a connection for each partition.
func closedLoop(topic load.Topic, requests int) load.Produce {
	return load.Produce{Topic: topic, Connections: int(topic.Partitions), InFlight: inFlight, Requests: requests,
		BatchBytes: clusterBatch, RecordBytes: recordBytes, Acks: -1}
}

// randomWrites writes 16 KiB batches at clusterRate. They come at random times, so that some meet a sync that is under way.
func (s *side) randomWrites(topic load.Topic) load.Paced {
	return load.Paced{Topic: topic, Connections: int(topic.Partitions), Rate: clusterRate, Random: true,
		Duration: time.Duration(s.pick(10, 3)) * time.Second, BatchBytes: clusterBatch, RecordBytes: recordBytes, Acks: -1}
}

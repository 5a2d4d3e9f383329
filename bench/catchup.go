package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"barnabas/bench/load"
	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/bench/traffic"
)

const (
	// liveRate is the records a second that go on during a catch-up.
	liveRate = 10_000
	// catchUps is how often the backlog is read, since one reading takes only seconds.
	catchUps = 3
)

// runCatchUp reads the backlog of a topic from disk, while a producer and a tail reader use its end.
func runCatchUp(s *side) (o outcome, err error) {
	c, err := s.warmCluster()
	if err != nil {
		return o, err
	}
	defer relaxCollector()()
	err = s.onTopic(clusterPartitions, func(name string, topic load.Topic) error {
		const batch = 128 << 10
		filled, err := load.Produce{Topic: topic, Connections: clusterPartitions, InFlight: inFlight, Requests: s.backlogBytes() / batch,
			BatchBytes: batch, RecordBytes: traffic.RecordBytes, Acks: -1}.Run()
		if err != nil {
			return err
		}
		flow, err := traffic.Start(c.Addresses(), name, filled.Records/clusterPartitions, 1)
		if err != nil {
			return err
		}
		defer flow.Close()
		// The reader stops short of the end, because a fetch there could return live records.
		const fetch = 1 << 20
		backlog := load.Consume{Topic: topic, Connections: clusterPartitions, FetchBytes: fetch,
			Bytes: filled.Bytes - clusterPartitions*fetch, End: filled.Records / clusterPartitions}
		o, err = s.catchUp(name, flow, backlog)
		return err
	})
	return o, err
}

func (s *side) backlogBytes() int { return s.pick(2e9, 3e8) }

func (s *side) catchUp(topic string, flow *traffic.Flow, backlog load.Consume) (outcome, error) {
	n := s.cluster.Nodes[0]
	var live traffic.Latency
	once := func() (read load.Result, err error) {
		live, err = flow.Offer(liveRate, func() (err error) {
			read, err = backlog.Run()
			return err
		})
		return read, err
	}
	err := s.warmUp(n, func() error {
		_, err := once()
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	if err := s.willWrite(0); err != nil {
		return outcome{}, err
	}
	calm, err := flow.OfferFor(liveRate, s.stepTime())
	if err != nil {
		return outcome{}, err
	}
	var publish, endToEnd load.Latencies
	var bytes int64
	var wall time.Duration
	for range s.pick(catchUps, 1) {
		read, err := s.fromDisk(topic, once)
		if err != nil {
			return outcome{}, err
		}
		publish = append(publish, live.Publish...)
		endToEnd = append(endToEnd, live.EndToEnd...)
		bytes += read.Bytes
		wall += read.Wall
	}
	return outcome{readings: []reading{
		{what: "producer's p99", unit: "ms", goal: table.Goal{RatioAtMost: 0.33}, value: milliseconds(publish.Percentile(0.99))},
		{what: "same, without a catch-up", unit: "ms", value: milliseconds(calm.Publish.Percentile(0.99))},
		{what: "tail reader's p99", unit: "ms", value: milliseconds(endToEnd.Percentile(0.99))},
		{what: "rate of the catch-up", unit: "MB/s", value: megabytes(bytes) / wall.Seconds()},
	}}, s.takeProfile(n, func() (load.Result, error) { return s.fromDisk(topic, once) })
}

// fromDisk drops a topic from the page cache, and fails unless the disk supplies what read reads.
func (s *side) fromDisk(topic string, read func() (load.Result, error)) (load.Result, error) {
	if err := errors.Join(s.evictTopic(topic), s.willWrite(s.backlogBytes())); err != nil {
		return load.Result{}, err
	}
	before, err := s.diskReads()
	if err != nil {
		return load.Result{}, err
	}
	result, _, err := s.window(s.cluster.Nodes[0], read)
	if err != nil {
		return result, err
	}
	after, err := s.diskReads()
	if err == nil && after-before < result.Bytes*9/10 {
		err = fmt.Errorf("only %d of %d bytes came from a disk; name a directory on one with -dir", after-before, result.Bytes)
	}
	return result, err
}

func (s *side) diskReads() (sum int64, err error) {
	for _, n := range s.cluster.Nodes {
		bytes, err := proc.DiskReads(n.PID())
		if err != nil {
			return 0, err
		}
		sum += bytes
	}
	return sum, nil
}

// evictTopic drops a topic's segments from the page cache.
func (s *side) evictTopic(topic string) error {
	files, err := s.logFiles(topic)
	for _, file := range files {
		err = errors.Join(err, evict(file))
	}
	return err
}

func evict(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}

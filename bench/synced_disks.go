package main

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"barnabas/bench/load"
	"barnabas/bench/slowdisk"
	"barnabas/bench/table"
)

const (
	// cloudSyncDelay is about what a sync takes on a cloud volume.
	cloudSyncDelay  = 2 * time.Millisecond
	diskPartitions  = 16
	probedSyncCount = 200
)

// writeCosts is what one topic of one server gives.
type writeCosts struct {
	megabytesPerSecond float64 // at full speed
	median, p99        time.Duration
	// The syncs of all nodes for each request, if the disk counts them.
	syncsAtFullSpeed, syncsAtFixedRate float64
}

// runSyncedBesideBare measures synced writes on this machine's disk.
func runSyncedBesideBare(s *side) (outcome, error) {
	if _, err := s.warmCluster(); err != nil {
		return outcome{}, err
	}
	plain, synced, bare, err := s.measureSyncing()
	if err != nil {
		return outcome{}, err
	}
	return outcome{readings: syncReadings(s, plain, synced, bare)}, nil
}

// runSyncedOnSlowDisk measures them with each sync delayed, and counts the syncs.
func runSyncedOnSlowDisk(s *side) (o outcome, err error) {
	s.disk, err = slowdisk.New(cloudSyncDelay)
	if err != nil {
		return o, err
	}
	defer func() {
		err = errors.Join(err, s.end(), s.disk.Close())
		s.disk = nil
	}()
	if _, err := s.startCluster(); err != nil {
		return o, err
	}
	plain, synced, bare, err := s.measureSyncing()
	if err != nil {
		return o, err
	}
	oneSync, err := s.probeSync()
	if err != nil {
		return o, err
	}
	o.readings = append([]reading{
		{what: "median over one sync plus an unsynced write", unit: "times", goal: table.Goal{OursAtMost: 1.25},
			value: float64(synced.median) / float64(oneSync+plain.median)},
		{what: "one sync", unit: "ms", value: milliseconds(oneSync)},
		{what: "syncs of all nodes at 1,000 a second", unit: "per request", value: synced.syncsAtFixedRate},
		{what: "syncs of all nodes at full speed", unit: "per request", value: synced.syncsAtFullSpeed},
	}, syncReadings(s, plain, synced, bare)...)
	return o, nil
}

func syncReadings(s *side, plain, synced, bare writeCosts) []reading {
	of := func(name string, c writeCosts) []reading {
		return []reading{
			{what: name + ": rate", unit: "MB/s", value: c.megabytesPerSecond},
			{what: name + ": median at 1,000 a second", unit: "ms", value: milliseconds(c.median)},
			{what: name + ": p99 at 1,000 a second", unit: "ms", value: milliseconds(c.p99)},
		}
	}
	readings := append(of("synced", synced), of("unsynced", plain)...)
	if s.ours {
		readings = append(readings, of("bare server, synced", bare)...)
	}
	return readings
}

// measureSyncing measures the cluster without and with syncs. Beside Barnabas it measures the bare servers too.
func (s *side) measureSyncing() (plain, synced, bare writeCosts, err error) {
	onCluster := func(costs *writeCosts, configs map[string]string) error {
		return s.onTopicWith(diskPartitions, configs, func(_ string, topic load.Topic) (err error) {
			*costs, err = s.measureWrites(topic)
			return err
		})
	}
	err = errors.Join(s.warmUpSyncing(), onCluster(&plain, syncSetting(false)), onCluster(&synced, syncSetting(true)))
	if err == nil && s.ours {
		bare, err = s.measureSyncingBare()
	}
	return plain, synced, bare, err
}

func (s *side) measureSyncingBare() (c writeCosts, err error) {
	b, err := s.startBare(syncingFloor)
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, b.stop()) }()
	topic, err := b.newTopic()
	if err != nil {
		return c, err
	}
	topic.Partitions = diskPartitions
	return s.measureWrites(topic)
}

// measureWrites writes to a topic at full speed, and then at a fixed rate.
func (s *side) measureWrites(topic load.Topic) (c writeCosts, err error) {
	closed := closedLoop(topic, s.pick(30_000, 8_000))
	paced := s.randomWrites(topic)
	pacedRequests := int(paced.Duration.Seconds()) * paced.Rate
	if err := s.willWrite(clusterNodes * (closed.Requests + pacedRequests) * clusterBatch); err != nil {
		return c, err
	}
	before := s.syncs()
	full, err := closed.Run()
	if err != nil {
		return c, err
	}
	c.megabytesPerSecond = megabytes(full.Bytes) / full.Wall.Seconds()
	c.syncsAtFullSpeed = float64(s.syncs()-before) / float64(full.Requests)
	unix.Sync()
	before = s.syncs()
	fixed, err := paced.Run()
	if err != nil {
		return c, err
	}
	s.noisy = s.noisy || fixed.Achieved < 0.995
	c.median = fixed.Latencies.Percentile(0.5)
	c.p99 = fixed.Latencies.Percentile(0.99)
	c.syncsAtFixedRate = float64(s.syncs()-before) / float64(fixed.Requests)
	return c, nil
}

// syncs returns how many syncs the slow disk has counted, or 0 without one.
func (s *side) syncs() int64 {
	if s.disk == nil {
		return 0
	}
	return s.disk.Syncs()
}

// onDisk runs f, whose processes then have the slow disk if there is one.
func (s *side) onDisk(f func() error) error {
	if s.disk == nil {
		return f()
	}
	return s.disk.Run(f)
}

// probeSync returns the median time of one sync of a file that has grown by a batch, while nothing else runs.
func (s *side) probeSync() (time.Duration, error) {
	file, err := os.CreateTemp(s.root, "probe-")
	if err != nil {
		return 0, err
	}
	var times load.Latencies
	batch := make([]byte, clusterBatch)
	err = s.onDisk(func() error {
		for range probedSyncCount {
			if _, err := file.Write(batch); err != nil {
				return err
			}
			began := time.Now()
			if err := unix.Fdatasync(int(file.Fd())); err != nil {
				return err
			}
			times = append(times, time.Since(began))
		}
		return nil
	})
	return times.Percentile(0.5), errors.Join(err, file.Close(), os.Remove(file.Name()))
}

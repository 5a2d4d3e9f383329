package savedpoint

import (
	"cmp"
	"context"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// A restore compares its point with those of a minute, an hour and a day before. Loading those in each round would
// cost more than the round. So each window has a sample in use, which is one to two windows old, and one that waits
// to replace it. An older sample shows more growth, so a margin is never smaller than with the backup.

type sampleKey struct {
	Seconds int64 `json:"seconds"`
	// Stage is inUse or waiting.
	Stage string `json:"stage"`
}

const (
	inUse   = "inUse"
	waiting = "waiting"
)

func sampleKeyOf(window time.Duration, stage string) sampleKey {
	return sampleKey{Seconds: int64(window / time.Second), Stage: stage}
}

func (k sampleKey) compare(other sampleKey) int {
	return cmp.Or(cmp.Compare(k.Seconds, other.Seconds), cmp.Compare(k.Stage, other.Stage))
}

type sample struct {
	Number int64     `json:"number"`
	Began  time.Time `json:"began"`
	Ended  time.Time `json:"ended"`
	// Until is the latest time at which its point is known to have been the newest.
	Until  time.Time                   `json:"until"`
	Issued map[state.ID][]kafka.Offset `json:"issued,omitempty"`
}

func sampleOf(p state.Point) sample {
	s := sample{Number: p.Number, Began: p.Began, Ended: p.Ended, Until: p.Ended, Issued: map[state.ID][]kafka.Offset{}}
	for id, t := range p.Topics {
		issued := make([]kafka.Offset, t.Partitions)
		for number := range t.Partitions {
			issued[number] = archive.IssuedBy(p.Partitions[state.PartitionID{Topic: id, Partition: number}])
		}
		s.Issued[id] = issued
	}
	return s
}

// nextSamples returns the samples for a point. It reads the backup only where the follower has not been running.
func (c *contents) nextSamples(ctx context.Context, points archive.Points, point state.Point) (map[sampleKey]sample, error) {
	samples := map[sampleKey]sample{}
	for _, window := range archive.Windows() {
		then := point.Ended.Add(-window)
		used, hasUsed := c.samples[sampleKeyOf(window, inUse)]
		next, hasNext := c.samples[sampleKeyOf(window, waiting)]
		nextIsDue := hasNext && !next.Ended.After(then)
		if nextIsDue {
			used = next
			hasUsed = true
		}
		if nextIsDue || !hasNext {
			next = sampleOf(point)
		}
		samples[sampleKeyOf(window, waiting)] = next
		if !hasUsed || then.Sub(used.Until) > window+state.MaxPause {
			earlier, err := points.Before(ctx, point, window)
			if archive.IsGone(err) {
				// A restore too measures no rate over this window.
				earlier = point
			} else if err != nil {
				return nil, err
			}
			used = sampleOf(earlier)
			used.Until = later(used.Until, then)
		}
		samples[sampleKeyOf(window, inUse)] = used
	}
	return samples, nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// samplesOf returns the samples in use by their windows, with only one topic.
func (c *contents) samplesOf(topic state.ID) map[int64]sample {
	samples := map[int64]sample{}
	for key, s := range c.samples {
		if key.Stage != inUse {
			continue
		}
		issued, existed := s.Issued[topic]
		s.Issued = nil
		if existed {
			s.Issued = map[state.ID][]kafka.Offset{topic: issued}
		}
		samples[key.Seconds] = s
	}
	return samples
}

// addTo adds the topics of the sample to a state.
func (s sample) addTo(to *state.State) {
	for id, issued := range s.Issued {
		to.Topics[id] = state.Topic{Partitions: int32(len(issued))}
		for number, offset := range issued {
			to.Partitions[state.PartitionID{Topic: id, Partition: int32(number)}] = state.Partition{Issued: offset}
		}
	}
}

package overview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

const (
	maxSamples = 300
	maxBusiest = 5
	// A longer time between two readings means that nobody was looking. The history then starts anew.
	maxGap = 2 * time.Minute
)

// throughput is derived from the growth of end offsets and log sizes, because the Kafka protocol
// reports no rates.
type throughput struct {
	backend.Partial
	Samples []sample    `json:"samples"`
	Busiest []topicRate `json:"busiest"`
}

// sample holds rates per second by leader. Bytes is empty if the brokers report no sizes.
type sample struct {
	TimeMs  int64             `json:"timeMs"`
	Records map[int32]float64 `json:"records"`
	Bytes   map[int32]float64 `json:"bytes"`
}

type topicRate struct {
	Topic   string  `json:"topic"`
	Records float64 `json:"records"`
}

type reading struct {
	at          time.Time
	ends, sizes map[client.TopicPartition]int64
}

// history is a session's last reading and the rates so far.
type history struct {
	mu    sync.Mutex
	last  reading
	rates throughput // replaced, never changed
}

func describeThroughput(r *backend.Request) (any, error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	partitions := 0
	for _, t := range metadata.Topics {
		partitions += len(t.Partitions)
	}
	// A reading costs the brokers time for each partition, so large clusters are read less often.
	interval := min(time.Second+time.Duration(partitions)*time.Millisecond/2, maxGap/2)
	return backend.Cached(r, "throughput", interval, func(ctx context.Context) (throughput, error) {
		now := reading{at: time.Now()}
		var sizes sync.WaitGroup
		sizes.Go(func() { now.sizes = r.LeaderSizes(ctx, metadata.Topics) })
		now.ends = r.LeaderOffsets(ctx, metadata.Topics, kafka.TimestampLatest)
		sizes.Wait()
		rates := backend.State[history](r.Session).add(now, metadata.Topics)
		if unread := partitions - len(now.ends); unread > 0 {
			rates.Lacks(fmt.Sprintf("the writes to %d of %d partitions", unread, partitions), errors.New("no leader has reported their end"))
		}
		return rates, nil
	})
}

func (h *history) add(now reading, topics []kmsg.MetadataResponseTopic) throughput {
	h.mu.Lock()
	defer h.mu.Unlock()
	elapsed := now.at.Sub(h.last.at)
	if elapsed > maxGap {
		h.last = now
		h.rates = throughput{Samples: []sample{}, Busiest: []topicRate{}}
	}
	if elapsed > maxGap || elapsed < time.Second {
		return h.rates
	}
	// A value that is missing from a reading has no rate. One that fell, as a size does by retention, has 0.
	addRate := func(to map[int32]float64, leader int32, before, after map[client.TopicPartition]int64, p client.TopicPartition) (rate float64) {
		old, was := before[p]
		if current, is := after[p]; was && is {
			rate = float64(max(0, current-old)) / elapsed.Seconds()
			to[leader] += rate
		}
		return rate
	}
	s := sample{TimeMs: now.at.UnixMilli(), Records: map[int32]float64{}, Bytes: map[int32]float64{}}
	busiest := []topicRate{}
	for _, t := range topics {
		total := 0.0
		for _, p := range t.Partitions {
			key := client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			total += addRate(s.Records, p.Leader, h.last.ends, now.ends, key)
			addRate(s.Bytes, p.Leader, h.last.sizes, now.sizes, key)
		}
		if total > 0 {
			busiest = append(busiest, topicRate{Topic: *t.Topic, Records: total})
		}
	}
	sorting.SortStableFunc(busiest, func(a, b topicRate) int { return cmp.Compare(b.Records, a.Records) })
	kept := h.rates.Samples[max(0, len(h.rates.Samples)+1-maxSamples):]
	h.last = now
	h.rates = throughput{Samples: append(slices.Clip(kept), s), Busiest: slices.Clone(busiest[:min(len(busiest), maxBusiest)])}
	return h.rates
}

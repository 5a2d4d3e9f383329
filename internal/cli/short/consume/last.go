package consume

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"barnabas/client"
)

const (
	// maxLast bounds the records that --last keeps in memory.
	maxLast = 100_000
	// windowGrowth is how much longer each window is than the one after it.
	windowGrowth = 4
)

// ranked is a record with the oldest timestamp of it and the later matches of its partition. Timestamps need
// not grow within a partition, and ranks do, so the newest by rank are the last ones of each partition.
type ranked struct {
	*client.Record
	rank int64
}

// backlog is what has not been read of a partition.
type backlog struct {
	span
	rank int64 // of the earliest match that has been read
}

// findLast returns the newest count records of the spans that match, oldest first. Kafka reads only forwards,
// and offsets say nothing of how many records they have, so it reads growing windows, each before the last.
func findLast(s *scanner, all spans, count int, matches func(*client.Record) bool) ([]*client.Record, error) {
	backlogs := map[client.TopicPartition]*backlog{}
	for p, sp := range all {
		backlogs[p] = &backlog{span: sp, rank: math.MaxInt64}
	}
	var newest []ranked
	for length := int64(count/len(all) + 2); count > 0; length = min(length, math.MaxInt64/windowGrowth) * windowGrowth {
		windows := spans{}
		for p, b := range backlogs {
			if b.from < b.to && (len(newest) < count || b.rank > newest[0].rank) {
				windows[p] = span{from: max(b.from, b.to-length), to: b.to}
			}
		}
		if len(windows) == 0 {
			break
		}
		found, err := readWindows(s, windows, count, matches)
		if err != nil {
			return nil, err
		}
		for p, window := range windows {
			b := backlogs[p]
			b.to = window.from
			for _, r := range slices.Backward(found[p.Partition]) {
				b.rank = min(b.rank, r.Timestamp.UnixMilli())
				newest = append(newest, ranked{Record: r, rank: b.rank})
			}
		}
		slices.SortFunc(newest, func(a, b ranked) int {
			return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
		})
		newest = slices.Delete(newest, 0, max(0, len(newest)-count))
	}
	records := make([]*client.Record, len(newest))
	for i, r := range newest {
		records[i] = r.Record
	}
	return records, nil
}

// readWindows returns the last count matches of each window, by partition.
func readWindows(s *scanner, windows spans, count int, matches func(*client.Record) bool) (map[int32][]*client.Record, error) {
	found := map[int32][]*client.Record{}
	visit := func(r *client.Record) bool {
		if matches(r) {
			list := append(found[r.Partition], detach(r))
			found[r.Partition] = list[max(0, len(list)-count):]
		}
		return true
	}
	err := s.read(scan{spans: windows, visit: visit})
	return found, err
}

// detach copies a record, which would otherwise keep its whole fetch in memory.
func detach(r *client.Record) *client.Record {
	own := &client.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		own.Headers = append(own.Headers, client.Header{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return own
}

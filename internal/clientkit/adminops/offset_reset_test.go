package adminops

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"barnabas/client"
)

func TestNewOffsetsAreWithinTheLogOrTheLookUpFails(t *testing.T) {
	partitions := []client.TopicPartition{{Partition: 0}, {Partition: 1}}
	at := time.UnixMilli(1234)
	// The logs have the offsets 0 to 9 and 3 to 6. Only the first has a record from the time on.
	logs := map[client.OffsetSpec][]int64{client.EarliestOffset: {0, 3}, client.LatestOffset: {10, 7}, client.TimestampOffset(at): {0}}
	clamped := func(wanted int64) func(OffsetLister) ([]NewOffset, error) {
		return func(l OffsetLister) ([]NewOffset, error) {
			return l.Clamped(partitions, func(client.TopicPartition) int64 { return wanted })
		}
	}
	for want, reset := range map[string]func(OffsetLister) ([]NewOffset, error){
		"0, 3":                               func(l OffsetLister) ([]NewOffset, error) { return l.LogStart(partitions) },
		"10, 7":                              func(l OffsetLister) ([]NewOffset, error) { return l.OrLogEnd(partitions, nil) },
		"0, 7no-later-record":                func(l OffsetLister) ([]NewOffset, error) { return l.AtTime(partitions, at) },
		"0below-log-start, 3below-log-start": clamped(-1),
		"2, 3below-log-start":                clamped(2),
		"3, 3":                               clamped(3),
		"7, 7":                               clamped(7),
		"8, 7above-log-end":                  clamped(8),
	} {
		unreachable := errors.New("unreachable")
		for failing := 1; ; failing++ {
			calls := 0
			offsets, err := reset(func(spec client.OffsetSpec, asked []client.TopicPartition) (map[client.TopicPartition]int64, error) {
				calls++
				if calls == failing {
					return nil, unreachable
				}
				found := map[client.TopicPartition]int64{}
				for _, p := range asked {
					if int(p.Partition) < len(logs[spec]) {
						found[p] = logs[spec][p.Partition]
					}
				}
				return found, nil
			})
			if calls >= failing {
				if !errors.Is(err, unreachable) {
					t.Errorf("%s: look-up %d failed, and the result is %v, %v", want, failing, offsets, err)
				}
				continue
			}
			if err != nil || fmt.Sprintf("%d%s, %d%s", offsets[0].Offset, offsets[0].Adjusted, offsets[1].Offset, offsets[1].Adjusted) != want {
				t.Errorf("%v, %v; want %s", offsets, err, want)
			}
			break
		}
	}
}

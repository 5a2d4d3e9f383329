package replica

import (
	"testing"
	"testing/synctest"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// The high watermark passes three appended batches one by one. Each rise has to end a fetch that
// was parked after the rise before, also one that waits for the whole batch.
func TestEachRiseOfTheHighWatermarkWakesAParkedConsumer(t *testing.T) {
	size := int32(len(batch(1, nil)))
	for name, restart := range map[string]bool{"running": false, "restarted": true} {
		for _, minBytes := range []int32{1, size} {
			inCluster(t, 2, nil, func(c *cluster) {
				c.manual = true
				c.start(2)
				c.create("a", 1)
				learn := func(records []byte, high kafka.Offset) {
					_, err := c.partition(2).following.Append(fetcher.Fetched{Records: records, HighWatermark: high})
					c.must(err)
					synctest.Wait()
				}
				for offset := range kafka.Offset(3) {
					b := record.Batch(batch(1, nil))
					b.SetBaseOffset(offset)
					b.SetLeaderEpoch(0)
					learn(b, 0)
				}
				if restart {
					c.stop(2)
					c.start(2)
				}
				for offset := range kafka.Offset(3) {
					f := newFetch(fetchOptions{wait: longWait, minBytes: minBytes, epoch: -1}, from{topic: "a", offset: int64(offset)})
					c.member(2).m.Fetch(&f.Fetch)
					learn(nil, offset+1)
					select {
					case <-f.done:
					default:
						c.t.Errorf("%s, min.bytes %d: the rise to %d has not woken the fetch", name, minBytes, offset+1)
						<-f.done
					}
					f.answer.Release()
				}
			})
		}
	}
}

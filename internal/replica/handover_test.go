package replica

import (
	"testing"

	"barnabas/internal/kafka"
	"barnabas/internal/replica/fetcher"
)

// A role change ends its waits after the append lock is released. By then the follower may
// have replaced the records and raised the high watermark over their offsets.
func TestProduceQueuedAcrossATruncationIsRefused(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		c.manual = true
		c.start(1)
		c.start(2)
		c.create("a", 1)
		waiting := c.send(1, AcksAll, put{"a", 0, batch(2, nil)})
		p := c.partition(1)
		notEndedYet := p.highWaits.Drain()
		c.change(2, 2)
		c.publish()
		c.must(p.following.TruncateTo(0))
		_, err := p.following.Append(fetcher.Fetched{Records: batch(3, nil), HighWatermark: 3})
		c.must(err)
		notEndedYet.Complete(kafka.ErrNone)
		waiting.wait(t)
		expect(t, "the response for truncated records", waiting.code(0), kafka.ErrNotLeaderOrFollower)
	})
}

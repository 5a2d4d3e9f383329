package replica

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// handoverTime covers the wait of a damaged leader for a successor, which this controller never elects.
const handoverTime = 15 * time.Second

// Broker 1 has lost the offsets 2 and 3. Broker 2 is outside the ISR, and may have the only copy of one.
func TestMissingOffsetsAreNotSkippedWhileAReplicaMayHaveOne(t *testing.T) {
	type response = kmsg.FetchResponseTopicPartition
	fromTwo := func(p *response) bool {
		return len(p.RecordBatches) > 0 && record.Batch(p.RecordBatches).BaseOffset() == 2
	}
	for name, spoil := range map[string]func(*response){
		"it cannot be read":          func(p *response) { p.ErrorCode = int16(kafka.ErrKafkaStorageError) },
		"it has them as uncommitted": func(p *response) { p.RecordBatches = nil },
		"its log starts at offset 3": func(p *response) {
			if fromTwo(p) {
				p.ErrorCode = int16(kafka.ErrOffsetOutOfRange)
			}
		},
		"it lacks only offset 2": func(p *response) {
			if fromTwo(p) {
				p.RecordBatches = p.RecordBatches[len(batch(1, nil)):]
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRunningCluster(t, 2, []string{"internal.segment.bytes=200"}, func(c *cluster) {
				for range 6 {
					c.produce(1, AcksAll, batch(1, nil))
				}
				c.run(time.Second)
				want := c.show(1)
				c.stop(1)
				c.removeFiles(1, "00000000000000000002.")
				c.change(keepLeader, 1)
				c.setTamper(func(r *kmsg.FetchResponse) {
					for _, topic := range r.Topics {
						spoil(&topic.Partitions[0])
					}
				})
				c.start(1)
				c.publish()
				time.Sleep(3 * time.Second)
				expect(c.t, "a read of the missing offsets", c.consume(1, 2), "a-0 KAFKA_STORAGE_ERROR")
				c.setTamper(nil)
				c.run(handoverTime)
				c.expectReplicas(want)
			})
		})
	}
}

package task

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/kafkatest"
)

// A compacted topic refuses the whole batch that has a record without a key.
func TestSourceSkipsOnlyTheRecordThatKafkaFindsInvalid(t *testing.T) {
	const count, invalid = 100, 50
	for _, idempotence := range []string{"true", "false"} {
		t.Run("idempotence "+idempotence, func(t *testing.T) {
			w := newWorldWith(t, kafkatest.Topic("table", 1, "cleanup.policy=compact"), false)
			w.poll = func(_ context.Context, _ connect.SourceTask, next *int64, b connect.Batch) error {
				for ; *next < count; *next++ {
					text := connect.StringValue(strconv.FormatInt(*next, 10))
					record := connect.Record{Topic: "table", Key: text, Value: text}
					if *next == invalid {
						record.Key = connect.Value{}
					}
					if err := b.Add(&record); err != nil {
						return err
					}
				}
				if err := b.Mark(onlyPartition, connect.Position{"next": *next}); err != nil {
					return err
				}
				return b.Commit()
			}
			config := sourceConfig("errors.tolerance=all", "producer.override.enable.idempotence="+idempotence)
			w.start(config)
			w.awaitOffset(config, strconv.Itoa(count))
			var got, want []string
			for _, r := range w.read("table") {
				got = append(got, string(r.Value))
			}
			for i := range count {
				if i != invalid {
					want = append(want, strconv.Itoa(i))
				}
			}
			if strings.Join(got, " ") != strings.Join(want, " ") {
				t.Errorf("the topic has %v", got)
			}
		})
	}
}

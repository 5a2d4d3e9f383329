package topicfit

import (
	"fmt"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/partitioner"
)

// keysOf returns count records that Java's partitioner puts in a partition of a topic of a size.
func keysOf(partition int32, size, count int) (records []client.Record) {
	for i := 0; len(records) < count; i++ {
		if key := fmt.Append(nil, "k", i); partitioner.Java.Partition(key, size) == partition {
			records = append(records, client.Record{Partition: partition, Key: key})
		}
	}
	return records
}

func TestOnlyKeysOfThePresentSizeAreOrderly(t *testing.T) {
	for name, test := range map[string]struct {
		recent []client.Record
		want   bool
	}{
		"filled":                  {recent: keysOf(1, 4, 16), want: true},
		"too few keys":            {recent: keysOf(1, 4, MinKeys-1)},
		"an empty partition":      {recent: keysOf(2, 4, 16)},
		"older keys in it":        {recent: append(keysOf(2, 4, 64), keysOf(1, 2, 16)...)},
		"older keys in the other": {recent: append(keysOf(0, 2, 32), keysOf(1, 4, 4)...)},
	} {
		if got := NewPlacement(test.recent, 4).IsOrderly(1); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

package topicfit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/partitioner"
)

func keyOf(i int) []byte { return fmt.Appendf(nil, "user-%d", i) }

// placed returns records of the keys from first up to end, as a partitioner puts them in a topic of that size.
func placed(by partitioner.Name, partitions, first, end int) (records []client.Record) {
	for i := first; i < end; i++ {
		records = append(records, client.Record{Key: keyOf(i), Partition: by.Partition(keyOf(i), partitions)})
	}
	return records
}

func TestKeysFollowTheDetectedPartitioner(t *testing.T) {
	for _, by := range partitioner.All() {
		for name, recent := range map[string][]client.Record{
			"alone":       placed(by, 6, 0, 20),
			"with strays": append(placed(by, 6, 0, 20), client.Record{Key: []byte("a"), Partition: 1}, client.Record{Key: []byte("a"), Partition: 2}),
			"grown":       placed(by, 4, 0, 20),
			"half grown":  slices.Concat(placed(by, 4, 0, 20), placed(by, 6, 10, 30)),
		} {
			p := NewPlacement(recent, 6)
			for i := range 40 {
				if got, err := p.Partition(keyOf(i), []byte("v")); err != nil || got != by.Partition(keyOf(i), 6) {
					t.Errorf("%s %s: key %d gets %d, %v", by, name, i, got, err)
				}
			}
		}
	}
}

func TestAProducerThatStartsWithAnEmptyTopicStaysWithJava(t *testing.T) {
	for partitions := 1; partitions < 8; partitions++ {
		for count := range 10 {
			got, err := NewPlacement(placed(partitioner.Java, partitions, 0, count), partitions).Partition(keyOf(count), nil)
			if err != nil || got != partitioner.Java.Partition(keyOf(count), partitions) {
				t.Errorf("after %d keys in %d partitions: %d, %v", count, partitions, got, err)
			}
		}
	}
}

func TestATombstoneThatWouldMissItsKeyFails(t *testing.T) {
	grown := NewPlacement(placed(partitioner.Java, 4, 0, 20), 6)
	for i := range 40 {
		moved := partitioner.Java.Partition(keyOf(i), 4) != partitioner.Java.Partition(keyOf(i), 6)
		if _, err := grown.Partition(keyOf(i), nil); (err != nil) != moved {
			t.Errorf("key %d has moved: %t, but the result is %v", i, moved, err)
		}
	}
	stray := client.Record{Key: keyOf(50), Partition: (partitioner.Java.Partition(keyOf(50), 6) + 1) % 6}
	p := NewPlacement(append(placed(partitioner.Java, 6, 0, 20), stray), 6)
	for i := range 60 {
		if _, err := p.Partition(keyOf(i), nil); (err != nil) != (i == 50) {
			t.Errorf("key %d beside a stray: %v", i, err)
		}
	}
}

func TestWithoutAKnownPartitionerOnlyRecentKeysArePlaced(t *testing.T) {
	recent := slices.Concat(placed(partitioner.Java, 6, 0, 30), placed(partitioner.Librdkafka, 6, 30, 60))
	p := NewPlacement(recent, 6)
	for _, r := range recent {
		if got, err := p.Partition(r.Key, nil); err != nil || got != r.Partition {
			t.Errorf("%s gets %d, %v", r.Key, got, err)
		}
	}
	if _, err := p.Partition(keyOf(60), []byte("v")); err == nil {
		t.Error("another key is placed")
	}
	if got, err := p.Partition(nil, []byte("v")); got != -1 || err != nil {
		t.Errorf("a null key gets %d, %v", got, err)
	}
}

func TestEncodingsAreCompared(t *testing.T) {
	const plain, first, second, otherOfSecond, integer = "alice", "\x00\x00\x00\x00\x01alice", "\x00\x00\x00\x00\x02alice", "\x00\x00\x00\x00\x02bobby", "\x00\x00\x00\x00\x01\x00\x00\x00"
	for _, test := range []struct {
		recent     []string
		data       string
		key, value Difference
	}{
		{data: plain},
		{data: first},
		{recent: []string{plain}, data: plain},
		{recent: []string{first}, data: first},
		{recent: []string{first}, data: plain, key: LacksSchema, value: LacksSchema},
		{recent: []string{plain}, data: first, key: HasSchema, value: HasSchema},
		{recent: []string{first}, data: second, key: OtherKeySchema},
		{recent: []string{first}, data: otherOfSecond, key: OtherKeySchema},
		{recent: []string{first, otherOfSecond}, data: second, key: OtherKeySchema},
		{recent: []string{first, otherOfSecond}, data: otherOfSecond},
		{recent: []string{first, plain}, data: plain},
		{recent: []string{integer}, data: plain},
		{recent: []string{plain}, data: integer},
	} {
		var recent []client.Record
		for _, data := range test.recent {
			recent = append(recent, client.Record{Key: []byte(data), Value: []byte(data)})
		}
		for e, want := range map[*Encoding]Difference{KeyEncoding(recent): test.key, ValueEncoding(recent): test.value} {
			if got := e.Compare([]byte(test.data), nil); (got == nil) != (want == 0) || (got != nil && got.Difference != want) {
				t.Errorf("the %s %q among %q: %v", e.part, test.data, test.recent, got)
			}
		}
	}
}

func TestOnlyARecordThatRetentionHasPassedExpires(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	old := now.Add(-2 * time.Second)
	for _, test := range []struct {
		key, value string
		timestamp  time.Time
		want       bool
	}{
		{timestamp: old, want: true},
		{timestamp: now.Add(-time.Second)},
		{timestamp: time.Time{}},
		{timestamp: time.UnixMilli(-1)},
		{key: "cleanup.policy", value: "compact,delete", timestamp: old, want: true},
		{key: "cleanup.policy", value: "compact", timestamp: old},
		{key: "retention.ms", value: "0", timestamp: old, want: true},
		{key: "retention.ms", value: "-1", timestamp: old},
		{key: "retention.ms", value: "", timestamp: old},
		{key: "retention.ms", value: "9223372036854775807", timestamp: old},
		{key: "message.timestamp.type", value: "LogAppendTime", timestamp: old},
	} {
		config := Config{"retention.ms": "1000", "cleanup.policy": "delete"}
		config[test.key] = test.value
		if config.Expires(test.timestamp, now) != test.want {
			t.Errorf("%+v", test)
		}
	}
}

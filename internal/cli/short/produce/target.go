package produce

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
)

// target is the topic that the records go to. Lines may come from a topic of another shape, and each kind of
// difference gets one warning.
type target struct {
	warn       func(format string, args ...any)
	partitions int
	// byKey is the partitioner of Java's producer and of this one. It is nil after the warning.
	byKey kgo.TopicPartitioner
	// config reads the topic's configuration at its first call.
	config func() topicConfig
	// expired is nil until a line has a timestamp. It is zero if nothing expires, and after the warning.
	expired *time.Time
}

// findTarget also keeps a mistyped name from creating a topic.
func findTarget(c *short.Call) (*target, error) {
	admin, err := c.Admin()
	if err != nil {
		return nil, err
	}
	topic := c.Args[0]
	described, err := admin.DescribeTopics(c.Context, topic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil, tool.WithHint(short.NotFoundf("the topic %s does not exist", topic), "barnabas topic create %s creates it.", topic)
	}
	t := &target{warn: c.Warnf, partitions: len(described[topic].Partitions), byKey: kgo.StickyKeyPartitioner(nil).ForTopic("")}
	t.config = sync.OnceValue(func() topicConfig { return readConfig(admin, topic) })
	return t, err
}

// place returns the partition for a line that names one, or nil if the topic lacks it.
func (t *target) place(key []byte, named *int32) *int32 {
	exists := *named >= 0 && int(*named) < t.partitions
	if t.byKey != nil && (!exists || (key != nil && t.byKey.Partition(&kgo.Record{Key: key}, t.partitions) != int(*named))) {
		t.byKey = nil
		t.warn("The partitions in the lines do not match their keys in this topic of %s. A record keeps its partition if that exists; -p auto lets all keys decide.",
			count(int64(t.partitions), "partition"))
	}
	if !exists {
		return nil
	}
	return named
}

// checkAge warns of a timestamp that retention has passed, as in an export from last month.
func (t *target) checkAge(timestamp time.Time) {
	if t.expired == nil {
		t.expired = new(time.Time)
		if kept := t.config().retention(); kept > 0 {
			*t.expired = time.Now().Add(-kept)
		}
	}
	if timestamp.UnixMilli() >= 0 && timestamp.Before(*t.expired) {
		*t.expired = time.Time{}
		t.warn("Some timestamps are older than the topic's retention.ms, so those records may be deleted within minutes. Raise retention.ms, or add --now.")
	}
}

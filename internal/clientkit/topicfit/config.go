package topicfit

import (
	"context"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
)

// defaultMaxMessageBytes is the default of a topic's max.message.bytes.
const defaultMaxMessageBytes = 1<<20 + 12

// Config is the effective configuration of a topic, with the values that it inherits.
type Config map[string]string

// ReadConfig returns an empty Config if it cannot be read, since a producer often has no right to it (invariant 1).
func ReadConfig(ctx context.Context, admin *client.Admin, topic string) Config {
	resource := client.TopicConfigs(topic)
	described, _ := admin.DescribeConfigs(ctx, resource)
	config := Config{}
	for _, e := range described[resource] {
		config[e.Name] = e.Value
	}
	return config
}

// Retention returns how long the topic keeps a record after the timestamp that its producer gave it. It returns
// false if that is not limited or not known, or if the broker replaces the timestamp.
func (c Config) Retention() (time.Duration, bool) {
	ms, err := strconv.ParseInt(c["retention.ms"], 10, 43) // more would overflow, and is over a century
	if err != nil || ms < 0 || !strings.Contains(c["cleanup.policy"], "delete") || c["message.timestamp.type"] == "LogAppendTime" {
		return 0, false
	}
	return time.Duration(ms) * time.Millisecond, true
}

// Expires reports whether the next retention check may delete a record with this timestamp. The zero time stands
// for the current one, and a time before 1970 for none.
func (c Config) Expires(timestamp, now time.Time) bool {
	kept, isLimited := c.Retention()
	return isLimited && timestamp.UnixMilli() >= 0 && now.Sub(timestamp) > kept
}

// MaxMessageBytes returns the size of the largest batch that the topic accepts, or the default if that is not known.
func (c Config) MaxMessageBytes() int64 {
	limit, err := strconv.ParseInt(c["max.message.bytes"], 10, 32)
	if err != nil {
		return defaultMaxMessageBytes
	}
	return limit
}

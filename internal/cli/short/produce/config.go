package produce

import (
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/tool"
)

// defaultMaxMessageBytes is the default of a topic's max.message.bytes.
const defaultMaxMessageBytes = 1<<20 + 12

// topicConfig is the configuration of a topic. It is empty if that cannot be read.
type topicConfig map[string]string

func readConfig(admin *tool.Admin, topic string) topicConfig {
	resource := client.TopicConfigs(topic)
	described, _ := admin.DescribeConfigs(admin.IO.Context, resource) // a producer often has no right to them
	config := topicConfig{}
	for _, e := range described[resource] {
		config[e.Name] = e.Value
	}
	return config
}

// retention returns how long the topic keeps a record after its timestamp, or 0 if that is not limited or not known.
func (c topicConfig) retention() time.Duration {
	ms, err := strconv.ParseInt(c["retention.ms"], 10, 43) // more would overflow, and is over a century
	if err != nil || ms < 0 || !strings.Contains(c["cleanup.policy"], "delete") || c["message.timestamp.type"] == "LogAppendTime" {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

// maxMessageBytes returns the size of the largest batch that the topic accepts, or the default if that is not known.
func (c topicConfig) maxMessageBytes() int64 {
	limit, err := strconv.ParseInt(c["max.message.bytes"], 10, 32)
	if err != nil {
		return defaultMaxMessageBytes
	}
	return limit
}

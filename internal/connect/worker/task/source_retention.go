package task

import (
	"context"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
)

const (
	// recentAge is the age up to which a timestamp is kept without a look at the topic.
	recentAge = time.Minute
	// retentionRefresh is how long a topic's retention is remembered, and retentionWait bounds the request for it.
	retentionRefresh, retentionWait = 5 * time.Minute, 10 * time.Second
	// defaultRetention is Kafka's. It is assumed for a topic that does not exist yet or may not be described.
	defaultRetention = 7 * 24 * time.Hour
)

// retention is what a source knows of a topic's retention by time.
type retention struct {
	// millis is negative if there is none.
	millis int64
	readAt time.Time
}

// refreshTimestamp gives the present time to a record that retention would delete soon after its source has given it
// up. Each record then stays for at least half of the retention.
func (s *source) refreshTimestamp(record *connect.Record) {
	age := s.now.Sub(record.Timestamp)
	if record.Timestamp.IsZero() || age <= recentAge {
		return
	}
	known, found := bounded.Get(&s.retentions, record.Topic)
	if !found || s.now.Sub(known.readAt) >= retentionRefresh {
		topic := strings.Clone(record.Topic)
		known = retention{millis: s.readRetention(topic), readAt: s.now}
		bounded.Put(&s.retentions, topic, known, maxTopics)
	}
	if known.millis >= 0 && age.Milliseconds() > known.millis/2 {
		record.Timestamp = time.Time{}
		s.NoteAltered(nil, "a timestamp older than half of the topic's retention.ms is replaced by the present time, or Kafka would soon delete the only copy of the record")
	}
}

func (s *source) readRetention(topic string) (millis int64) {
	millis = defaultRetention.Milliseconds()
	ctx, cancel := context.WithTimeout(s.ctx, retentionWait)
	defer cancel()
	resource := client.TopicConfigs(topic)
	var described map[client.ConfigResource][]client.ConfigEntry
	r := s.owner.runner
	err := r.withAdmin(r.adminProperties(&s.Settings), func(admin *client.Admin) (err error) {
		described, err = admin.DescribeConfigs(ctx, resource)
		return err
	})
	if err != nil {
		s.WarnOnce("the retention of a topic cannot be read, so old timestamps are compared with the default of seven days", "topic", topic, "error", err)
	}
	for _, entry := range described[resource] {
		if entry.Name == "cleanup.policy" && !strings.Contains(entry.Value, "delete") {
			return -1
		}
		if n, err := strconv.ParseInt(entry.Value, 10, 64); entry.Name == "retention.ms" && err == nil {
			millis = n
		}
	}
	return millis
}

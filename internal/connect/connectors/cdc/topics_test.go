package cdc

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// topicBatch remembers the topic of its last record.
type topicBatch struct {
	connect.Batch
	topic string
}

func (b *topicBatch) Add(r *connect.Record) error {
	b.topic = r.Topic
	return nil
}

func TestDerivedTopicsMoveUnderThePrefixThatTheOwnerMayWrite(t *testing.T) {
	for _, row := range []struct{ writable, setting, heartbeats, schemaChanges string }{
		{"shop.", "topic.prefix=shop.hb", "shop.hb.__debezium-heartbeat", "shop.hb"},
		{"shop.", "topic.prefix=shop", "shop.__debezium-heartbeat", "shop.__debezium-schema-changes"},
		{"", "topic.prefix=shop", "__debezium-heartbeat.shop", "shop"},
		{"pay.", "topic.prefix=shop", "__debezium-heartbeat.shop", "shop"},
		{"db", "topic.heartbeat.prefix=__debezium-heartbeat", "__debezium-heartbeat.db", "db"},
		{"db", "heartbeat.topics.prefix=beats", "beats.db", "db"},
		{"db", "topic.heartbeat.name=beats", "beats", "db"},
	} {
		f := newFixture(t, nil, row.setting)
		config := f.emitter.config
		config.Limits = &confine.Limits{Topic: func(_ context.Context, _ kmsg.ACLOperation, topic string) error {
			if !strings.HasPrefix(topic, row.writable) {
				return os.ErrPermission
			}
			return nil
		}}
		var batch topicBatch
		f.check(f.emitter.Heartbeat(&batch))
		if got := f.emitter.SchemaChangeTopic(); batch.topic != row.heartbeats || got != row.schemaChanges {
			t.Errorf("%+v: got %s and %s", row, batch.topic, got)
		}
		for topic, key := range map[string]string{
			row.heartbeats: "topic.heartbeat.name", row.schemaChanges: "include.schema.changes", config.TopicPrefix + ".transaction": "topic.transaction",
		} {
			if advice := config.AdviseOnTopic(topic); !strings.Contains(advice, key) {
				t.Errorf("%s: the advice is %q", topic, advice)
			}
		}
	}
}

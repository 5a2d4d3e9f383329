package messages_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
)

// importWithGap creates the topic t as a restore does: with one record, and unused offsets from there to end.
func importWithGap(t *testing.T, addr string, end kafka.Offset) {
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	check(t, err)
	t.Cleanup(func() { _ = admin.Close() })
	engine, err := kgo.NewClient(kgo.SeedBrokers(addr))
	check(t, err)
	t.Cleanup(engine.Close)
	configs := testnode.GapConfigs(1, end)
	configs[kafka.RestoreInProgressKey] = "true"
	check(t, admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1, Configs: configs}))

	builder := record.NewBuilder(record.BatchOptions{})
	builder.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("restored")})
	batch, err := builder.Build()
	check(t, err)
	partition := kafka.TopicPartition{Topic: "t"}
	cluster := &inspect.Cluster{Admin: admin, Conn: &adminconn.Conn{Engine: adminconn.NewEngine(engine), Timeout: testwait.Limit}}
	cluster.NewConsumer = func(properties client.Properties, options ...client.Option) (*client.Consumer, error) {
		properties["bootstrap.servers"] = addr
		return client.NewConsumer(properties, options...)
	}
	target, err := importer.Open(t.Context(), cluster, []kafka.TopicPartition{partition})
	check(t, err)
	defer target.Close()
	check(t, target.Append(t.Context(), partition, batch))
	check(t, target.RaiseEnd(t.Context(), partition, end))
	check(t, target.Flush(t.Context()))
	check(t, admin.AlterConfigs(t.Context(), client.ConfigChanges{client.TopicConfigs("t"): {client.Unset(kafka.RestoreInProgressKey)}}))
}

func TestNewestMessagesAreFoundBeforeTheGapOfARestore(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	importWithGap(t, addr, 20_000_000_000)
	page := search(t, consoletest.Start(t, map[string]string{"bootstrap.servers": addr}), object{})
	if page.End != "complete" || !slices.Equal(values(page.Messages), []string{"restored"}) {
		t.Errorf("the search is %s, with %q", page.End, values(page.Messages))
	}
}

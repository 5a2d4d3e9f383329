package postgres

import (
	"path/filepath"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The application deletes each row of its outbox at once, and the record key is outside the replica identity.
func TestOutboxInWorkerProcess(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the binary")
	}
	binary, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	node, err := kit.NewNode(binary, filepath.Join(t.TempDir(), "node"))
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	worker, err := kit.StartWorker(t, binary, t.TempDir(), kit.WorkerOptions{Bootstrap: node.Address()})
	check(t, err)
	db := server(t)
	const insert = "insert into outbox (aggregatetype, aggregateid, payload) values "
	config := newDatabase(t, db, "create table outbox (id serial primary key, aggregatetype text, aggregateid text, payload bytea);"+insert+"('order', 'a', 'one')",
		"connector.class=PostgresConnector", "message.key.columns=public.outbox:aggregateid", "heartbeat.interval.ms=100",
		"transforms=o", "transforms.o.type=io.debezium.transforms.outbox.EventRouter", "key.converter=StringConverter",
		"value.converter=io.debezium.converters.ByteBufferConverter", "value.converter.delegate.converter.type=org.apache.kafka.connect.json.JsonConverter",
		"value.converter.delegate.converter.type.schemas.enable=false")
	check(t, worker.Put("outbox", config))
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": node.Address(), "auto.offset.reset": "earliest"})
	check(t, err)
	t.Cleanup(func() { _ = consumer.Close() })
	check(t, consumer.Assign(client.TopicPartition{Topic: "outbox.event.order"}))
	ctx := testwait.Context(t)
	var got []string
	readUntil := func(n int) {
		for len(got) < n {
			records, err := consumer.Poll(ctx)
			check(t, err)
			for r := range records.All() {
				got = append(got, string(r.Key)+"="+string(r.Value))
			}
		}
	}
	readUntil(1)
	sql(t, db, config, "begin; "+insert+"('order', 'b', 'two'); delete from outbox; commit; "+insert+"('order', 'c', 'three')")
	readUntil(3)
	if strings.Join(got, " ") != "a=one b=two c=three" {
		t.Error(got)
	}
}

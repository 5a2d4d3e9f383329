package postgres

import (
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pipeline is a worker process with exactly-once, and a consumer of the topic of the table orders.
type pipeline struct {
	t        *testing.T
	worker   *kit.Worker
	consumer *client.Consumer
	config   map[string]string
	// last is the id of the last record; the ids must arrive in order, each once.
	last int
}

func startPipeline(t *testing.T, binary *kit.Barnabas, db *kit.Database, rows int) *pipeline {
	node, err := kit.NewNode(binary, filepath.Join(t.TempDir(), "node"))
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	p := &pipeline{t: t, config: newDatabase(t, db, fmt.Sprintf("%s select fill(1, %d)", orders, rows), "connector.class=PostgresConnector", "exactly.once.support=required",
		"value.converter=JsonConverter", "value.converter.schemas.enable=false", "key.converter=StringConverter",
		"transforms=id", "transforms.id.type=org.apache.kafka.connect.transforms.ExtractField$Key", "transforms.id.field=id")}
	p.worker, err = kit.StartWorker(t, binary, t.TempDir(), kit.WorkerOptions{Bootstrap: node.Address(),
		Properties: []string{"exactly.once.source.support=enabled"}})
	check(t, err)
	p.consumer, err = client.NewConsumer(client.Properties{"bootstrap.servers": node.Address(), "isolation.level": "read_committed", "auto.offset.reset": "earliest"})
	check(t, err)
	t.Cleanup(func() { _ = p.consumer.Close() })
	check(t, p.consumer.Assign(client.TopicPartition{Topic: "pg.public.orders"}))
	check(t, p.worker.Put("orders", p.config))
	return p
}

func (p *pipeline) readUntil(id int) {
	p.t.Helper()
	ctx := testwait.Context(p.t)
	for p.last < id {
		records, err := p.consumer.Poll(ctx)
		check(p.t, err)
		for r := range records.All() {
			p.last++
			if string(r.Key) != strconv.Itoa(p.last) {
				p.t.Fatalf("record %d has the key %s", p.last, r.Key)
			}
		}
	}
}

func TestInWorkerProcess(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the binary and moves a million rows")
	}
	binary, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	db := server(t)
	t.Run("memory is flat", func(t *testing.T) {
		var peaks []int64
		for _, rows := range []int{30_000, 300_000} {
			p := startPipeline(t, binary, db, rows)
			p.readUntil(rows)
			sql(t, db, p.config, fmt.Sprintf("select fill(%d, %d)", rows+1, rows))
			p.readUntil(2 * rows)
			peak, err := p.worker.PeakMemory()
			check(t, err)
			check(t, p.worker.Stop())
			t.Logf("a table and a transaction of %d rows each: peak memory %.1f MiB", rows, float64(peak)/(1<<20))
			peaks = append(peaks, peak)
		}
		if peaks[1] > peaks[0]*3/2 {
			t.Fail()
		}
	})
	t.Run("killed in the snapshot and in a transaction", func(t *testing.T) {
		const rows = 200_000
		p := startPipeline(t, binary, db, rows)
		for _, first := range []int{1, rows + 1} {
			if first > 1 {
				sql(t, db, p.config, fmt.Sprintf("select fill(%d, %d)", first, rows))
			}
			p.readUntil(first)
			check(t, p.worker.Kill())
			check(t, p.worker.Start())
			p.readUntil(first + rows - 1)
		}
		sql(t, db, p.config, fmt.Sprintf("select fill(%d, 1)", 2*rows+1))
		p.readUntil(2*rows + 1)
	})
}

package clickhouse

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/connect/pipeline"
	"barnabas/test/kit"
)

// recipe holds the blocks of the manual's page from PostgreSQL to ClickHouse.
type recipe struct {
	sourceTable, grants, copyTable, count, signal string
	source, sink                                  map[string]string
}

func readRecipe(t *testing.T) recipe {
	page, err := os.ReadFile("../../../docs/connect/postgresql-to-clickhouse.md")
	check(t, err)
	blocks := regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(blocks) != 7 {
		t.Fatalf("the page has %d blocks, and the test runs 7", len(blocks))
	}
	properties := func(block string) map[string]string {
		return pipeline.With(map[string]string{}, strings.Fields(block)...)
	}
	return recipe{sourceTable: blocks[0][1], grants: blocks[1][1], copyTable: blocks[2][1], source: properties(blocks[3][1]),
		sink: properties(blocks[4][1]), count: blocks[5][1], signal: blocks[6][1]}
}

// capture is the recipe's pipeline, with a workload on its table.
type capture struct {
	*pipeline.Pipeline
	recipe
	*workload
	engine server
	worker *kit.Worker
}

// startCapture follows the recipe up to the start of the sink. It replaces only the addresses and ClickHouse's account.
func startCapture(t *testing.T) *capture {
	c := &capture{recipe: readRecipe(t), engine: startEngine(t), Pipeline: pipeline.Start(t, 1)}
	c.worker = c.Workers[0]
	db, err := kit.StartPostgres(t, "autovacuum=off")
	check(t, err)
	_, err = db.SQL(db.Name, c.sourceTable+c.grants)
	check(t, err)
	c.workload = newWorkload(t, db, rand.New(rand.NewPCG(*seed, 2)))
	c.engine.sql(c.copyTable)
	c.source = pipeline.With(c.source, "database.hostname="+db.Host, fmt.Sprint("database.port=", db.Port), "database.dbname="+db.Name)
	maps.Copy(c.sink, c.engine.ConnectorKeys())
	return c
}

func (c *capture) apply(config map[string]string) { c.Must(c.worker.Put(config["name"], config)) }

func (c *capture) log() string {
	text, err := os.ReadFile(c.worker.LogFile())
	c.Must(err)
	return string(text)
}

// awaitLog waits until the worker's log has a text more than so many times.
func (c *capture) awaitLog(text string, before int) {
	c.Helper()
	c.Await(text, func() error {
		if strings.Count(c.log(), text) <= before {
			return fmt.Errorf("the log has it %d times", before)
		}
		return nil
	})
}

// differences returns an error unless the copy has the committed rows of the source.
func (c *capture) differences() error {
	columns := "id, token, name, discount" + strings.Join(c.added, "")
	want := c.query("SELECT " + columns + ", upper(md5(notes)) FROM customers ORDER BY id")
	got, err := c.engine.SQL("SELECT " + columns + ", hex(MD5(notes)) FROM customers FINAL ORDER BY id")
	if err != nil {
		return err
	}
	copied := strings.Split(strings.ReplaceAll(got, `\N`, "NULL"), "\n")
	rows := strings.Split(want, "\n")
	if slices.Equal(copied, rows) {
		return nil
	}
	surplus := slices.DeleteFunc(slices.Clone(copied), func(row string) bool { return slices.Contains(rows, row) })
	missing := slices.DeleteFunc(rows, func(row string) bool { return slices.Contains(copied, row) })
	return fmt.Errorf("the copy has %q, and lacks %q", surplus, missing)
}

func (c *capture) awaitEqual(when string) {
	c.Helper()
	c.Await("equal tables "+when, c.differences)
}

// takeFirstSnapshot starts both connectors. A new slot waits for running transactions, so they take turns until the
// slot is consistent. The last one has then made its changes before the snapshot, and commits after it.
func (c *capture) takeFirstSnapshot() {
	running := c.sessions[0]
	next := c.sessions[1]
	c.change(running, 5)
	c.apply(c.source)
	for {
		var state string
		c.Await("the slot", func() error {
			state = c.query(fmt.Sprintf(`SELECT 'consistent' FROM pg_replication_slots WHERE confirmed_flush_lsn IS NOT NULL UNION ALL
				SELECT 'waiting' FROM pg_stat_activity WHERE %d = ANY (pg_blocking_pids(pid))`, running.conn.PID()))
			if state == "" {
				return fmt.Errorf("it does not wait for the session %d", running.conn.PID())
			}
			return nil
		})
		if state != "waiting" {
			break
		}
		c.change(next, 10)
		c.commit(running)
		running, next = next, running
	}
	c.awaitLog("the snapshot is complete", 0)
	c.apply(c.sink)
	c.awaitEqual("after the first snapshot")
	c.restartSink() // Its memory of the snapshot must not be needed.
	c.commit(running)
	c.awaitEqual("after a transaction that overlaps the first snapshot")
}

func (c *capture) restartSink() {
	c.Must(c.worker.Do("POST /connectors/"+c.sink["name"]+"/tasks/0/restart", nil, nil))
}

// takeSnapshot sends the recipe's signal while transactions are in progress, and commits them after the snapshot.
func (c *capture) takeSnapshot(kind string, disrupt func()) {
	signal := c.signal
	complete := "the incremental snapshot of a table is complete"
	if kind == "blocking" {
		signal = strings.Replace(signal, "{", `{"type": "blocking", `, 1)
		complete = "the blocking snapshot is complete"
	}
	before := strings.Count(c.log(), complete)
	c.interleave(20)
	for _, s := range c.sessions {
		c.change(s, 3)
	}
	c.query(signal)
	disrupt()
	c.awaitLog(complete, before)
	c.commitAll()
	c.awaitEqual("after a snapshot of the type " + kind)
}

func (c *capture) killWorker() {
	c.Must(c.worker.Kill())
	c.Must(c.worker.Start())
}

func (c *capture) killWorkerAndEngine() {
	c.Must(c.engine.Kill())
	c.killWorker()
	c.Must(c.engine.Start())
}

// returnAllEvents appends the topic's events to it again, from the newest to the oldest, as if each were a dead letter.
func (c *capture) returnAllEvents() {
	topic := client.TopicPartition{Topic: c.sink["topics"]}
	end := c.Ends(topic.Topic, 1)[topic]
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": c.Bootstrap, "auto.offset.reset": "earliest", "isolation.level": "read_committed"}, client.ReportProgress())
	c.Must(err)
	defer func() { c.Must(consumer.Close()) }()
	c.Must(consumer.Assign(topic))
	var events []client.ProducerRecord
	ctx := testwait.Context(c.T)
	for next := int64(0); next < end; {
		records, err := consumer.Poll(ctx)
		c.Must(err)
		next = records.NextOffsets()[topic].Offset
		for r := range records.All() {
			events = append(events, client.ProducerRecord{Topic: topic.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers})
		}
	}
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": c.Bootstrap})
	c.Must(err)
	for _, r := range slices.Backward(events) {
		producer.Send(c.Context(), r, nil)
	}
	c.Must(producer.Flush(c.Context()))
	c.Must(producer.Close())
	c.Await("the returned events", func() error {
		if at := c.Committed(c.sink["name"])[topic].Offset; at < end+int64(len(events)) {
			return fmt.Errorf("the sink is at %d of twice %d", at, end)
		}
		return nil
	})
	c.Must(c.differences())
}

// passSupersededValues updates rows that are gone when the updates are read. The deletes have a stand-in for the UUID.
func (c *capture) passSupersededValues() {
	c.query(`INSERT INTO customers (id, token, name, notes) SELECT -n, gen_random_uuid(), ` + largeText("y") + `, ` + largeText("x") + ` FROM generate_series(1, 3) n;
		ALTER TABLE customers REPLICA IDENTITY DEFAULT;
		BEGIN; UPDATE customers SET discount = 1 WHERE id < 0; DELETE FROM customers WHERE id = -2;
		UPDATE customers SET id = id - 3 WHERE id < 0; DELETE FROM customers WHERE id = -6; COMMIT`)
	testwait.NoError(c.T, "equal tables after superseded values", c.differences)
}

// recoverFromPlaceholder follows the page's section on large values, with an update that has the placeholder as Debezium would send it.
func (c *capture) recoverFromPlaceholder() {
	c.query("BEGIN; UPDATE customers SET notes = '__debezium_unavailable_value' WHERE id = -4; UPDATE customers SET name = 'b', notes = 'real' WHERE id = -4; COMMIT")
	if state := c.AwaitTrace(c.sink["name"], "postgresql-to-clickhouse#large-values"); state != "FAILED" {
		c.Fatalf("the task is %s", state)
	}
	c.query("ALTER TABLE customers REPLICA IDENTITY FULL")
	c.apply(pipeline.With(c.sink, "errors.tolerance=all"))
	c.restartSink()
	c.query(c.signal)
	testwait.NoError(c.T, "equal tables after a placeholder", c.differences)
}

// applyTruncation follows the page's section on truncations.
func (c *capture) applyTruncation() {
	c.query("BEGIN; TRUNCATE customers; INSERT INTO customers (id, token, name) VALUES (1, gen_random_uuid(), 'kept'); COMMIT")
	if state := c.AwaitTrace(c.sink["name"], "truncate.handling.mode"); state != "FAILED" {
		c.Fatalf("the task is %s", state)
	}
	c.apply(pipeline.With(c.sink, "truncate.handling.mode=skip"))
	c.restartSink()
	c.awaitLog("DELETE FROM", 0)
	statement, err := strconv.Unquote(regexp.MustCompile(`"DELETE FROM [^"]*"`).FindString(c.log()))
	c.Must(err)
	c.engine.sql(statement)
	c.awaitEqual("after a truncation")
	c.engine.expect(c.count, "1")
}

func TestCapturedTableEqualsItsSource(t *testing.T) {
	t.Parallel()
	c := startCapture(t)
	c.takeFirstSnapshot()
	c.addColumn()
	c.takeSnapshot("incremental", func() {})
	c.addColumn()
	c.takeSnapshot("blocking", c.killWorker)
	if !testing.Short() {
		for range 20 {
			if c.random.IntN(3) == 0 {
				c.addColumn()
			}
			faults := []func(){func() {}, c.restartSink, c.killWorker, c.killWorkerAndEngine}
			c.takeSnapshot([]string{"incremental", "blocking"}[c.random.IntN(2)], faults[c.random.IntN(len(faults))])
		}
	}
	c.returnAllEvents()
	c.passSupersededValues()
	c.recoverFromPlaceholder()
	c.applyTruncation()
}

// Release 0.4 stored source.lsn, or 0 without it. Its events had no header, and the rest of them is as it is now.
func TestTableThatRelease04FilledContinues(t *testing.T) {
	t.Parallel()
	s := startEngine(t)
	s.sql("CREATE TABLE t (id Int32, v String, _version UInt64, is_deleted UInt8) ENGINE = ReplacingMergeTree(_version, is_deleted) ORDER BY id")
	s.sql("INSERT INTO t VALUES (1, 'read', 1000, 0), (2, 'second', 1400, 0), (3, 'read', 1000, 0), (4, 'chunk', 0, 0), (5, '', 1504, 1), (6, 'read', 1000, 0)")
	event := func(op string, id int, v, lastCommit, lsn string) string {
		return fmt.Sprintf(`{"op":%q,"before":{"id":%d},"after":{"id":%[2]d,"v":%q},"source":{"sequence":"[\"%s\",\"%s\"]","lsn":%[5]s}}`, op, id, v, lastCommit, lsn)
	}
	k := s.open("t", "debeziumCDCEnabled=true")
	check(t, k.write(plain(t,
		event("u", 1, "in progress at the snapshot", "1000", "800"),
		event("u", 2, "a returned first", "1104", "1048"),
		event("c", 5, "a returned insert", "1200", "1248"),
		`{"op":"r","after":{"id":3,"v":"chunk"},"source":{"sequence":"[\"1600\",\"1904\"]","lsn":null}}`,
		event("u", 4, "in progress at the chunk", "1600", "1704"),
		event("d", 6, "", "2000", "2000"))...))
	s.expect("SELECT id, v FROM t FINAL ORDER BY id", "1|in progress at the snapshot;2|second;3|chunk;4|in progress at the chunk")
}

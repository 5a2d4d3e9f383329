package mysql

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/kafkatest"
	"barnabas/test/kit"
)

const takeoverTables = "table.include.list=shop.(labels|dropped|swapped|widened|done)"

// takeoverServers have no column names in their binlogs.
var takeoverServers = []string{"mariadb-minimal", "mysql-minimal", "mysql-gtids"}

func takeoverServer(t *testing.T, name string) *kit.Database {
	if name == "mysql-gtids" {
		return ownServer(t, "mysql", "binlog-row-metadata=MINIMAL")
	}
	return ownServer(t, name)
}

func historyTopic(broker *kafkatest.Node) []string {
	return []string{"schema.history.internal.kafka.topic=history", "schema.history.internal.kafka.bootstrap.servers=" + broker.Addr()}
}

func historyFile(name string) []string {
	return []string{"schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory", "schema.history.internal.file.filename=" + name}
}

// recordTakeover runs Debezium twice: with a history topic, and with a history file of the captured tables only.
// It returns the files of a recording by their suffixes.
func recordTakeover(t *testing.T, db *kit.Database, broker *kafkatest.Node) map[string]string {
	dir := t.TempDir()
	runs := map[string]map[string]string{}
	for name, settings := range map[string][]string{
		"topic": append(historyTopic(broker), "schema.history.internal=io.debezium.storage.kafka.history.KafkaSchemaHistory"),
		"file":  append(historyFile(filepath.Join(dir, "history")), "schema.history.internal.store.only.captured.tables.ddl=true"),
	} {
		runs[name] = configure(db, "shop", append(settings, takeoverTables, "name="+name,
			"custom.metric.tags=run="+name, "event.processing.failure.handling.mode=warn", "inconsistent.schema.handling.mode=warn")...)
	}
	recorded := runDebezium(t, db, runs, "takeover-")
	files := map[string]string{"captured": readFile(t, filepath.Join(dir, "history")), "history": readHistoryTopic(t, broker)}
	for _, e := range recorded["topic"] {
		files["offsets"] += e.Topic + " " + toJSON(e.Offset) + "\n"
	}
	return files
}

// readHistoryTopic returns each record as a line.
func readHistoryTopic(t *testing.T, broker *kafkatest.Node) (lines string) {
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": broker.Addr(), "auto.offset.reset": "earliest"})
	check(t, err)
	defer func() { check(t, consumer.Close()) }()
	partition := client.TopicPartition{Topic: "history"}
	check(t, consumer.Assign(partition))
	ends, err := consumer.EndOffsets(t.Context(), partition)
	check(t, err)
	for int64(strings.Count(lines, "\n")) < ends[partition] {
		records, err := consumer.Poll(t.Context())
		check(t, err)
		for r := range records.All() {
			lines += string(bytes.ReplaceAll(r.Value, []byte("\n"), nil)) + "\n"
		}
	}
	return lines
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	check(t, err)
	return string(text)
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	check(t, os.WriteFile(name, []byte(text), 0o644))
}

func TestTakeoverFromALiveDebezium(t *testing.T) {
	if testing.Short() {
		t.Skip("not in the short form")
	}
	for _, name := range takeoverServers {
		t.Run(name, func(t *testing.T) {
			db := takeoverServer(t, name)
			broker := kafkatest.Start(t)
			files := recordTakeover(t, db, broker)
			if *record {
				for suffix, text := range files {
					writeFile(t, filepath.Join("testdata", "takeover-"+name+"."+suffix), text)
				}
			}
			expectTakeover(t, db, files, historyTopic(broker))
		})
	}
}

func TestTakeoverFromARecordedDebezium(t *testing.T) {
	for _, name := range takeoverServers {
		t.Run(name, func(t *testing.T) {
			skipMySQLIfShort(t, name)
			db := takeoverServer(t, name)
			runScript(t, db, "takeover-before.sql")
			runScript(t, db, "takeover-after.sql")
			uuid, err := db.SQL("", "SHOW VARIABLES LIKE 'server_uuid'")
			check(t, err)
			files := map[string]string{}
			for _, suffix := range []string{"history", "captured", "offsets"} {
				text := readFile(t, filepath.Join("testdata", "takeover-"+name+"."+suffix))
				text = serverUUID.ReplaceAllString(text, serverUUID.FindString(uuid))
				files[suffix] = regexp.MustCompile(`"ts_sec" ?: ?\d+`).ReplaceAllString(text, fmt.Sprint(`"ts_sec":`, time.Now().Unix()))
			}
			broker := kafkatest.Start(t, kafkatest.Topic("history", 1))
			producer, err := client.NewProducer(client.Properties{"bootstrap.servers": broker.Addr(), "linger.ms": "0"})
			check(t, err)
			for line := range strings.Lines(files["history"]) {
				_, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: "history", Value: []byte(line)})
				check(t, err)
			}
			check(t, producer.Close())
			expectTakeover(t, db, files, historyTopic(broker))
		})
	}
}

// takeoverRows are the changes of the scripts. Debezium has seen the first four.
var takeoverRows = []string{"dropped c id=1 a=10 b=20", "dropped c id=2 b=20 c=30", "swapped c id=1 b=20 a=10", "done c id=1",
	"labels c id=1 s=paid", "dropped c id=3 b=20 c=30", "widened c id=1 v=é n=4000000000", "swapped c id=2 b=20 a=10",
	"labels c id=2 s=refunded", "dropped c id=4 c=30", "swapped c id=3 a=10"}

// expectTakeover migrates the tables, and then resumes from each offset that Debezium has reported after its snapshot.
func expectTakeover(t *testing.T, db *kit.Database, files map[string]string, topic []string) {
	runScript(t, db, "takeover-migration.sql")
	var offset connect.Position
	resume := func(history ...string) *task {
		k := taskFor(t, db, "shop", append(slices.Clone(history), takeoverTables, "include.schema.changes=false")...)
		k.SetOffset(connect.Position{"server": "p"}, offset)
		return k
	}
	expect := func(k *task, rows []string) {
		t.Log("from", offset)
		k.start()
		k.expect(strings.Join(rows, "; "))
		k.stop()
	}
	seen := 0
	for line := range strings.Lines(files["offsets"]) {
		_, text, _ := strings.Cut(line, " ")
		offset = nil
		decodeJSON(t, []byte(text), &offset)
		if offset["row"] != nil {
			seen++
		}
		if offset["snapshot"] == nil && (!testing.Short() || seen != 2) {
			expect(resume(topic...), takeoverRows[seen:])
		}
	}
	if seen != 4 {
		t.Fatalf("Debezium has seen %d rows", seen)
	}
	resume().expectFatal("cannot be determined", "names no topic")

	// This history lacks the table that was swapped in, and so does not say what its columns are.
	name := filepath.Join(t.TempDir(), "history")
	writeFile(t, name, files["captured"])
	k := resume(historyFile(name)...)
	k.expectFatal("shop.swapped", "lacks the table's CREATE TABLE")
	if got, want := summaries(k.Records), strings.Join(takeoverRows[4:7], "; "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}

	// If Debezium stopped early and release 0.2 went on, the binlog has the DDL that the history lacks.
	early, _, _ := strings.Cut(files["history"], "CREATE TABLE widened")
	writeFile(t, name, early[:strings.LastIndexByte(early, '\n')])
	delete(offset, "row")
	delete(offset, "event")
	expect(resume(historyFile(name)...), takeoverRows[3:])
}

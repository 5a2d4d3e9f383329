package mysql

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/dbtest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

const (
	createA = "CREATE TABLE a (id int NOT NULL PRIMARY KEY, v varchar(50) NOT NULL) CHARSET utf8mb4"
	// replaceV leaves the table map as it is, and cannot be undone.
	replaceV = "ALTER TABLE a DROP COLUMN v, ADD COLUMN w varchar(50) NOT NULL"
)

func historyLine(position connect.Position, statement string) string {
	text, _ := json.Marshal(map[string]any{"source": partition, "position": position, "databaseName": "d", "ddl": statement})
	return string(text) + "\n"
}

// here returns the end of the binlog as an offset that any program may have written.
func (s *fakeServer) here() (p connect.Position) {
	s.Do(func() { p = connect.Position{"file": s.end.File, "pos": s.end.Offset, "ts_sec": 1_700_000_000} })
	return p
}

func with(p connect.Position, key string, value any) connect.Position {
	p = maps.Clone(p)
	p[key] = value
	return p
}

// takingOver returns a task that starts at an offset, with a history file.
func (s *fakeServer) takingOver(offset connect.Position, history string, settings ...string) *dbtest.Task {
	name := filepath.Join(s.TempDir(), "history")
	if err := os.WriteFile(name, []byte(history), 0o600); err != nil {
		s.Fatal(err)
	}
	k := s.task(append(settings, "database.history=io.debezium.relational.history.FileDatabaseHistory", "database.history.file.filename="+name)...)
	k.SetOffset(partition, offset)
	return k
}

// migrate logs a row, statements that turn the column v into w, and another row.
func (s *fakeServer) migrate(statements ...string) {
	s.commit("insert a 1|x")
	for _, statement := range statements {
		s.statement(statement)
	}
	s.setColumns("a", dbtest.Column{Name: "id", Type: "int"}, dbtest.Column{Name: "w"})
	s.commit("insert a 2|x")
}

func TestTakeoverTakesADefinitionFromTheHistoryAfterAnyCrash(t *testing.T) {
	s := newServer(t, withoutGTIDs)
	start := s.here()
	s.commit("insert b 1|x")
	s.migrate(replaceV)
	k := s.takingOver(start, historyLine(with(start, "snapshot", true), createA))
	k.Expect("b c id=1 v=x", "a c id=1 v=x", "a c id=2 w=x")
	k.Until(func() bool { return k.Marks[len(k.Marks)-1].Offset["takeover"] == nil })
	k.ExpectSameAfterAnyCrash(1)
}

func TestHistoryThatAnEarlierReleaseIgnoredIsCompletedFromTheBinlog(t *testing.T) {
	s := newServer(t, withoutGTIDs)
	history := historyLine(with(s.here(), "snapshot", true), createA)
	s.statement("ALTER TABLE a RENAME COLUMN v TO u")
	start := s.here()
	s.migrate("DROP TABLE a", strings.Replace(createA, " v ", " w ", 1))
	s.takingOver(start, history).Expect("a c id=1 u=x", "a c id=2 w=x")
}

func TestHistoryThatMayBeStaleNeedsEvidence(t *testing.T) {
	s := newServer(t, withoutGTIDs)
	history := historyLine(with(s.here(), "snapshot", true), createA)
	s.commit("insert b 1|x")
	s.Do(func() { s.purged = len(s.log) })
	start := s.here()
	s.commit("insert b 2|x")
	s.migrate(replaceV)
	want := []string{"b c id=2 v=x", "a c id=1 v=x", "a c id=2 w=x"}
	k := s.takingOver(start, history)
	k.Expect(want[0])
	k.ExpectFatal(`add "history_complete": true`)
	k.Crash(len(k.Marks))
	k.SetOffset(partition, with(k.Committed(partition), "history_complete", true))
	k.Expect(want...)

	k = s.takingOver(with(start, "transaction_id", nil), history)
	k.Expect(want...)
	k.ExpectSameAfterAnyCrash(1)

	moved := s.takingOver(with(with(start, "history_complete", true), "position_crc", 1), history)
	moved.Expect(want[0])
	moved.ExpectFatal("may be out of date")
}

func TestHistoryThatDoesNotFitIsNotUsed(t *testing.T) {
	s := newServer(t, withoutGTIDs)
	start := s.here()
	snapshot := with(start, "snapshot", true)
	s.migrate(replaceV)
	edited := func(old, text string) string { return strings.Replace(historyLine(snapshot, createA), old, text, 1) }
	for cause, history := range map[string]string{
		"does not suit":                edited(" v ", " u "),
		"does not lead to":             edited("(id ", "(number "),
		"no record of the connector":   edited(`"p"`, `"other"`),
		"lacks the table's CREATE":     historyLine(start, "ALTER TABLE a COMMENT 'c'"),
		"record 1: it is not a record": historyLine(snapshot, createA) + "{",
		"result is uncertain":          edited("{", `{"tableChanges":[{"id":"\"d\".\"a\"","table":{"columns":[{"name":"v"},{"name":"id"}]}}],`),
		"disagrees with the types":     edited("varchar(50)", "int"),
		"is newer than":                edited("1700000000", "1600000000"),
	} {
		t.Log(cause)
		s.takingOver(start, history).ExpectFatal(cause)
	}
}

func TestHistoryIsNotContactedUnlessARowNeedsIt(t *testing.T) {
	s := newServer(t, withoutGTIDs)
	start := s.here()
	s.migrate("ALTER TABLE a RENAME COLUMN v TO w")
	k := s.task("schema.history.internal.kafka.topic=h", "schema.history.internal.kafka.bootstrap.servers=127.0.0.1:1",
		"schema.history.internal.consumer.default.api.timeout.ms=50")
	k.SetOffset(partition, start)
	k.Expect("a c id=1 v=x", "a c id=2 w=x")
	k.Stop()
	k = dbtest.NewTask(t, k.Connector)
	k.SetOffset(partition, s.here())
	s.migrate("ALTER TABLE a DROP COLUMN w, ADD COLUMN w varchar(50) NOT NULL")
	k.ExpectFatal("the topic h cannot be read")
}

func TestHistoryTopicIsOnlyRead(t *testing.T) {
	t.Parallel()
	broker := testnode.Start(t, kafkatest.Topic("h", 1), testnode.AutoCreateTopics())
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": broker.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"one", "two"} {
		if _, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: "h", Value: []byte(value)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := producer.Close(); err != nil {
		t.Fatal(err)
	}
	store := historyStore{topic: "h", servers: broker.Addr(), consumer: map[string]string{"group.id": "g", "enable.auto.commit": "true", "allow.auto.create.topics": "true"}}
	var values []string
	collect := func(_ int64, value []byte) error {
		values = append(values, string(value))
		return nil
	}
	for _, topic := range []string{"h", "h", "absent", "absent"} {
		store.topic = topic
		if err := store.read(context.Background(), collect); (err == nil) != (topic == "h") {
			t.Errorf("%s: %v", topic, err)
		}
	}
	if got := strings.Join(values, " "); got != "one two one two" {
		t.Error(got)
	}
}

func TestRecordsOfTheHistoryApplyUpToTheOffset(t *testing.T) {
	const other = "02020202-0202-0202-0202-020202020202"
	type position = connect.Position
	at := func(pos int, gtids string) position {
		return position{"file": "log.000002", "pos": pos, "gtids": gtids}
	}
	for _, c := range []struct {
		record, until position
		want          string
	}{
		{at(9, ""), at(9, ""), "before"},
		{at(10, ""), at(9, ""), "after"},
		{at(10, ""), at(9, "0-1-1"), "before"},
		{at(8, "0-1-1"), at(9, ""), "before"},
		{at(10, "0-1-7"), at(9, "0-2-8"), "before"},
		{at(9, "0-1-7"), at(9, "0-1-7"), "after"},
		{with(at(9, "0-1-7"), "snapshot", "INITIAL"), at(9, "0-1-7"), "before"},
		{at(9, serverUUID+":1-7"), at(4, serverUUID+":1-7,"+other+":1"), "before"},
		{at(4, serverUUID+":1-8"), at(9, serverUUID+":1-7"), "after"},
		{at(4, other+":1"), at(9, serverUUID+":1-7"), "unknown"},
		{with(with(at(10, ""), "server_id", 1), "ts_sec", 5), with(with(at(9, ""), "server_id", 2), "ts_sec", 6), "before"},
		{with(with(at(8, ""), "server_id", 1), "ts_sec", 6), with(with(at(9, ""), "server_id", 2), "ts_sec", 6), "unknown"},
	} {
		until, err := parseOffset(c.until)
		if err != nil {
			t.Fatal(err)
		}
		h := schemaHistory{server: "p", until: &until, sources: new(gtidSources)}
		got := "after"
		if err := h.add(0, []byte(historyLine(c.record, createA))); err != nil {
			got = "unknown"
		} else if len(h.last) > 0 {
			got = "before"
		}
		if got != c.want {
			t.Errorf("%v is %s %v; want %s", c.record, got, c.until, c.want)
		}
	}
}

func TestRepeatedAndMissingRecordsOfTheHistory(t *testing.T) {
	statements := []string{createA, "ALTER TABLE a CHANGE id v int, CHANGE v id text", "CREATE TABLE IF NOT EXISTS a (x int)"}
	for _, c := range []struct {
		// records has the index of the statement of each record, or -1 for one that is deleted.
		records []int
		want    []string
	}{
		{[]int{0, 1, 2}, []string{"v", "id"}},
		{[]int{0, 1, 2, 1, 2}, []string{"v", "id"}},
		{[]int{-1, 0, 1}, []string{"v", "id"}},
		{[]int{0, -1, 2}, nil},
		{[]int{-1, -1, 2}, nil},
	} {
		until, _ := parseOffset(connect.Position{"file": "f", "pos": 99})
		h := schemaHistory{server: "p", until: &until, sources: new(gtidSources)}
		for number, i := range c.records {
			if i < 0 {
				continue
			}
			if err := h.add(int64(number), []byte(historyLine(connect.Position{"file": "f", "pos": 10 + i}, statements[i]))); err != nil {
				t.Fatal(err)
			}
		}
		_, err := h.finish(true)
		var got []string
		if table := h.tables.byID[cdc.TableID{Namespace: "d", Name: "a"}]; table != nil {
			got = []string{table.Columns[0].Name, table.Columns[len(table.Columns)-1].Name}
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%v gives %v: %v", c.records, got, err)
		}
	}
}

func FuzzSchemaHistory(f *testing.F) {
	f.Add(historyLine(connect.Position{"file": "f", "pos": 4, "gtids": "0-1-1", "snapshot": true}, createA) +
		strings.Replace(historyLine(connect.Position{"file": "f", "pos": 9, "gtids": "0-1-1"}, replaceV), "{",
			`{"tableChanges":[{"id":"\"d\".\"a\"","table":{"defaultCharsetName":"latin1","columns":[{"name":"id"},{"name":"w"}]}}],`, 1))
	f.Fuzz(func(t *testing.T, text string) {
		until, _ := parseOffset(connect.Position{"file": "f", "pos": 99, "gtids": "0-1-9"})
		h := schemaHistory{server: "p", until: &until, sources: new(gtidSources)}
		for number, line := range strings.Split(text, "\n") {
			if h.add(int64(number), []byte(line)) != nil {
				return
			}
		}
		if _, err := h.finish(true); err != nil {
			return
		}
		size := 0
		for id, table := range h.tables.byID {
			size += estimateSize(id, table)
		}
		if size != h.tables.size {
			t.Errorf("the definitions take %d bytes, and %d are counted", size, h.tables.size)
		}
	})
}

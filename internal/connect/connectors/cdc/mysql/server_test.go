package mysql

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/dbtest"
)

// The kinds of server. MySQL without GTIDs also has no column names in its binlog.
const (
	withGTIDs    = "MySQL"
	withoutGTIDs = "MySQL without GTIDs"
	mariaDB      = "MariaDB"
)

const serverUUID = "01010101-0101-0101-0101-010101010101"

// fakeServer has the database d and a binlog. Its fields are guarded by the server's lock.
type fakeServer struct {
	*testing.T
	*dbtest.Server
	kind     string
	settings map[string]string

	// log holds the transactions; the one at index i has the GTID number i+1. The first purged are gone.
	log    []loggedTransaction
	purged int
	end    binlog.Position
	// intercept sees each statement first.
	intercept dbtest.Handler
}

type loggedTransaction struct {
	start  binlog.Position
	events [][]byte
}

func onEachKind(t *testing.T, test func(t *testing.T, kind string)) {
	t.Parallel()
	for _, kind := range []string{withGTIDs, withoutGTIDs, mariaDB} {
		t.Run(kind, func(t *testing.T) { test(t, kind) })
	}
}

// newServer starts a server whose tables have an integer id and texts. The id is the key, except in "heap".
func newServer(t *testing.T, kind string, changes ...string) *fakeServer {
	s := &fakeServer{T: t, kind: kind, end: binlog.Position{File: "log.999999", Offset: 4},
		settings: map[string]string{"server_id": "1", "gtid_mode": "ON", "binlog_row_metadata": "FULL"}}
	if kind == withoutGTIDs {
		s.settings = map[string]string{"server_id": "1"}
	}
	s.Server = dbtest.StartMySQL(t, "11.0.0-"+kind, s.respond)
	s.Do(func() {
		columns := []dbtest.Column{{Name: "id", Type: "int"}, {Name: "v"}}
		for _, name := range []string{"a", "b", "secret"} {
			s.Tables[name] = dbtest.Table{Columns: columns, Key: []string{"id"}}
		}
		s.Tables["heap"] = dbtest.Table{Columns: columns}
		s.Tables["signals"] = dbtest.Table{Columns: []dbtest.Column{{Name: "id"}, {Name: "type"}, {Name: "data"}}, Key: []string{"id"}}
	})
	s.commit(changes...)
	return s
}

func (s *fakeServer) connector(settings ...string) connect.SourceConnector {
	return connectortest.New[connect.SourceConnector](s, Plugins(), "MySqlConnector", dbtest.Properties(append([]string{
		"database.hostname=127.0.0.1", "database.port=" + s.Port, "database.user=u", "database.server.id=2", "topic.prefix=p", "include.schema.changes=false",
		"max.batch.size=1", "table.exclude.list=d.secret", "signal.data.collection=d.signals", "skipped.operations=none"}, settings...)...))
}

func (s *fakeServer) task(settings ...string) *dbtest.Task {
	return dbtest.NewTask(s, s.connector(settings...))
}

// streaming returns a task that has stored its offset after an empty snapshot.
func (s *fakeServer) streaming(settings ...string) *dbtest.Task {
	k := s.task(append([]string{"snapshot.mode=no_data"}, settings...)...)
	k.Polls(1)
	return k
}

// after commits a transaction once, right after the next statement that contains a text.
func (s *fakeServer) after(text string, changes ...string) {
	s.Do(func() {
		s.intercept = func(session *dbtest.Session, sql string, args []any) *dbtest.Result {
			if !strings.Contains(sql, text) {
				return nil
			}
			s.intercept = nil
			defer s.commitLocked(changes...)
			if r := s.respond(session, sql, args); r != nil {
				return r
			}
			return session.Run(sql, args)
		}
	})
}

func (s *fakeServer) respond(session *dbtest.Session, sql string, args []any) *dbtest.Result {
	if strings.HasPrefix(sql, "START TRANSACTION") {
		session.Note = fmt.Sprint(s.end.File, " ", s.end.Offset, " ", len(s.log))
	}
	if s.intercept != nil {
		if r := s.intercept(session, sql, args); r != nil {
			return r
		}
	}
	var rows [][]any
	switch is := func(prefix string) bool { return strings.HasPrefix(sql, prefix) }; {
	case is("\x12"), is("\x1e"):
		return s.dump([]byte(sql), session.Note)
	case is("SET @master_binlog_checksum"):
		_, state, _ := strings.Cut(sql, "@slave_connect_state = _utf8mb4 X")
		text, _ := hex.DecodeString(strings.Trim(state, "'"))
		session.Note = string(text)
	case is("SHOW GLOBAL VARIABLES"):
		for name, value := range s.settings {
			rows = append(rows, []any{name, value})
		}
	case is("SELECT CONCAT(@@global.gtid_binlog_state"):
		rows = append(rows, []any{fmt.Sprint("0-1-", len(s.log), ",")})
	case is("SHOW BINARY LOGS") && s.purged > 0:
		rows = append(rows, []any{"log.1000001"})
	case is("SHOW BINARY LOGS"):
		rows = append(rows, []any{"log.999999"})
	case is("SHOW BINARY LOG STATUS"):
		rows = append(rows, []any{s.end.File, s.end.Offset, "", "", fmt.Sprint(serverUUID, ":1-", len(s.log))})
	case is("SHOW SESSION STATUS"):
		view := strings.Fields(session.Note)
		rows = append(rows, []any{"binlog_snapshot_file", view[0]}, []any{"binlog_snapshot_position", view[1]})
	case is("SELECT @@global.gtid_purged") && s.purged > 0:
		rows = append(rows, []any{fmt.Sprint(serverUUID, ":1-", s.purged)})
	case is("SELECT BINLOG_GTID_POS") && strings.HasSuffix(sql, ", 4)"):
		rows = append(rows, []any{fmt.Sprint("0-1-", s.purged)})
	case is("SELECT BINLOG_GTID_POS"):
		rows = append(rows, []any{"0-1-" + strings.Fields(session.Note)[2]})
	case is("SELECT GTID_SUBSET"):
		rows = append(rows, []any{1})
	case is("SELECT table_schema"):
		for _, name := range slices.Backward(slices.Sorted(maps.Keys(s.Tables))) {
			rows = append(rows, []any{"d", name})
		}
	case is("SELECT default_character_set_name"):
		rows = append(rows, []any{"utf8mb4"})
	case is("SHOW FULL COLUMNS"):
		for _, c := range s.Tables[strings.Split(sql, "`")[3]].Columns {
			rows = append(rows, []any{c.Name, c.Type, s.settings["collation_server"]})
		}
	case is("SHOW CREATE TABLE"):
		name := strings.Split(sql, "`")[3]
		rows = append(rows, []any{name, s.definition(name)})
	case sql == foreignKeysQuery:
	case is("FLUSH TABLES"), is("XA RECOVER"), is("SHOW GLOBAL STATUS"), is("SELECT @@global.gtid_purged"), is("SELECT @@global.gtid_slave_pos"):
	default:
		return nil
	}
	return dbtest.Rows(rows...)
}

func (s *fakeServer) definition(name string) string {
	var parts []string
	for _, c := range s.Tables[name].Columns {
		if c.Type == "int" {
			parts = append(parts, quote(c.Name)+" int NOT NULL")
		} else {
			parts = append(parts, quote(c.Name)+" varchar(50) NOT NULL")
		}
	}
	if key := s.Tables[name].Key; key != nil {
		parts = append(parts, "PRIMARY KEY ("+strings.Join(key, ", ")+")")
	}
	return "CREATE TABLE " + quote(name) + " (\n" + strings.Join(parts, ",\n") + "\n) DEFAULT CHARSET=utf8mb4"
}

// encode writes numbers in little-endian order, by their size, and texts as they are.
func encode(parts ...any) (data []byte) {
	for _, part := range parts {
		if text, ok := part.(string); ok {
			part = []byte(text)
		}
		data, _ = binary.Append(data, binary.LittleEndian, part)
	}
	return data
}

func short(text string) []byte { return encode(byte(len(text)), text) }

const eventHeader = 19

func encodeEvent(kind binlog.EventType, end int64, body []byte) []byte {
	return encode(uint32(1_700_000_000), kind, uint32(1), uint32(eventHeader+len(body)), uint32(end), uint16(0), body)
}

// dump sends the transactions after a position, a MariaDB GTID, or the first interval of a MySQL GTID set.
func (s *fakeServer) dump(command []byte, state string) *dbtest.Result {
	le := binary.LittleEndian
	sent := 0
	var at binlog.Position
	switch {
	case command[0] == 0x1e:
		sent = int(le.Uint64(command[63:])) - 1
	case state != "":
		sent, _ = strconv.Atoi(strings.TrimPrefix(state, "0-1-"))
	default:
		at = binlog.Position{File: string(command[11:]), Offset: int64(le.Uint32(command[1:]))}
		for sent < len(s.log) && s.log[sent].start.Compare(at) < 0 {
			sent++
		}
	}
	if sent < s.purged {
		return &dbtest.Result{Err: dbtest.Error{State: "HY000", Code: codeBinlog}}
	}
	file := ""
	rotate := func(events [][]byte, to binlog.Position) [][]byte {
		if to.File == file {
			return events
		}
		file = to.File
		return append(events, encodeEvent(binlog.RotateEvent, 0, encode(to.Offset, to.File)), encodeEvent(binlog.HeartbeatEvent, to.Offset, []byte(file)))
	}
	return &dbtest.Result{Next: func() (events [][]byte) {
		if sent == len(s.log) && file == s.end.File {
			return nil
		}
		for ; sent < len(s.log); sent++ {
			events = append(rotate(events, s.log[sent].start), s.log[sent].events...)
		}
		return append(rotate(events, s.end), encodeEvent(binlog.HeartbeatEvent, s.end.Offset, []byte(file)))
	}}
}

func (s *fakeServer) addEvent(kind binlog.EventType, parts ...any) {
	body := encode(parts...)
	s.end.Offset += int64(eventHeader + len(body))
	tx := &s.log[len(s.log)-1]
	tx.events = append(tx.events, encodeEvent(kind, s.end.Offset, body))
}

func (s *fakeServer) addQuery(text string) {
	s.addEvent(binlog.QueryEvent, uint64(0), "\x01", uint32(0), "d\x00", text)
}

func (s *fakeServer) addGroup(standalone bool) {
	s.log = append(s.log, loggedTransaction{start: s.end})
	switch s.kind {
	case mariaDB:
		s.addEvent(binlog.MariaDBGTIDEvent, uint64(len(s.log)), uint32(0), standalone)
		return
	case withGTIDs:
		s.addEvent(binlog.GTIDEvent, "\x00", strings.Repeat("\x01", 16), uint64(len(s.log)))
	default:
		s.addEvent(binlog.AnonymousGTIDEvent, make([]byte, 25))
	}
	if !standalone {
		s.addQuery("BEGIN")
	}
}

// statement logs a statement outside of a transaction, and leaves the tables as they are.
func (s *fakeServer) statement(text string) {
	s.Do(func() {
		s.addGroup(true)
		s.addQuery(text)
	})
}

func (s *fakeServer) rotate() {
	s.Do(func() { s.end = binlog.Position{File: "log.1000000", Offset: 126} }) // after the format description
}

func (s *fakeServer) commit(changes ...string) { s.Do(func() { s.commitLocked(changes...) }) }

func (s *fakeServer) commitLocked(changes ...string) {
	s.addGroup(false)
	for _, change := range changes {
		s.addChange(change)
	}
	s.addEvent(binlog.XIDEvent, uint64(0))
}

// addChange applies and logs one row event: "insert TABLE ROW...", "update TABLE OLD NEW..." or
// "delete TABLE ROW...", where a row is its values, separated by "|".
func (s *fakeServer) addChange(change string) {
	if s.kind == mariaDB {
		s.addEvent(binlog.AnnotateRowsEvent, change)
	}
	words := strings.Fields(change)
	table := s.Tables[words[1]]
	table.Rows = slices.Clone(table.Rows)
	s.addTableMap(words[1])
	head := encode(uint64(1), uint16(2), byte(len(table.Columns)), "\xff")
	if words[0] == "update" {
		head = append(head, 0xff)
	}
	for i, text := range words[2:] {
		row, image := parseRow(table.Columns, text)
		head = append(head, image...)
		if words[0] == "delete" || (words[0] == "update" && i%2 == 0) {
			table.Rows = slices.DeleteFunc(table.Rows, func(r dbtest.Row) bool { return maps.Equal(r, row) })
		} else {
			table.Rows = append(table.Rows, row)
		}
	}
	s.addEvent(map[string]binlog.EventType{"insert": binlog.WriteRowsEvent, "update": binlog.UpdateRowsEvent, "delete": binlog.DeleteRowsEvent}[words[0]], head)
	s.Tables[words[1]] = table
}

func parseRow(columns []dbtest.Column, text string) (row dbtest.Row, image []byte) {
	row = dbtest.Row{}
	image = []byte{0}
	for i, value := range strings.Split(text, "|") {
		row[columns[i].Name] = value
		if n, _ := strconv.Atoi(value); columns[i].Type == "int" {
			image = encode(image, int32(n))
		} else {
			image = encode(image, short(value))
		}
	}
	return row, image
}

// addTableMap gives every table the same number, as a server may do in different statements.
func (s *fakeServer) addTableMap(name string) {
	const columnNames, primaryKey = "\x04", "\x08"
	var types, sizes, names, metadata []byte
	for _, c := range s.Tables[name].Columns {
		names = append(names, short(c.Name)...)
		if c.Type == "int" {
			types = encode(types, binlog.Long)
		} else {
			types = encode(types, binlog.VarChar)
			sizes = encode(sizes, uint16(200))
		}
	}
	if s.kind != withoutGTIDs {
		metadata = encode(columnNames, short(string(names)))
		if s.Tables[name].Key != nil {
			metadata = encode(metadata, primaryKey, short("\x00"))
		}
	}
	s.addEvent(binlog.TableMapEvent, uint64(1), short("d"), "\x00", short(name), "\x00", short(string(types)), short(string(sizes)), "\x00", metadata)
}

func (s *fakeServer) setColumns(name string, columns ...dbtest.Column) {
	s.Do(func() { s.Tables[name] = dbtest.Table{Columns: columns, Key: s.Tables[name].Key} })
}

// expectCopy compares the rows that a consumer has with those of the tables.
func (s *fakeServer) expectCopy(k *dbtest.Task, tables ...string) {
	s.Helper()
	for _, name := range tables {
		var want []string
		s.Do(func() {
			for _, row := range s.Tables[name].Rows {
				want = append(want, fmt.Sprintf("id=%v v=%v", row["id"], row["v"]))
			}
		})
		slices.Sort(want)
		if got := k.Table(name); !slices.Equal(got, want) {
			s.Fatalf("table %s:\ngot  %q\nwant %q\nafter %s", name, got, want, k.Events())
		}
	}
}

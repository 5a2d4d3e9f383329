package postgres

import (
	"encoding/binary"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/dbtest"
)

// fakeServer has a catalog, a log and one replication slot. Its fields are guarded by the server's lock.
type fakeServer struct {
	*testing.T
	*dbtest.Server
	names []string // of the tables, by OID
	// file is the relfilenode of all tables, and filter and omitted their row filter and missing
	// columns in the publication.
	file            int
	filter, omitted any
	unpublished     []string

	log  []loggedTransaction
	end  lsn
	xid  uint32 // the next one
	slot *slotState
	// system is the system identifier, timelines the history file of timeline, and clock the time of commits.
	system, timelines string
	timeline          int
	clock             uint64
	// reports counts the status messages that the client has sent at its interval.
	reports  int
	exported map[string]dbtest.Table
	// intercept sees each statement first.
	intercept dbtest.Handler
}

type loggedTransaction struct {
	commit   lsn // the start of the commit record
	messages [][]byte
}

const recordSize = 16

func newServer(t *testing.T, changes ...string) *fakeServer {
	s := &fakeServer{T: t, file: 1, end: 1 << 32, xid: 700, system: "7000000000000000001", timeline: 1}
	s.Server = dbtest.StartPostgres(t, s.respond)
	s.create("a", "id", "v")
	s.create("b", "id", "v")
	s.create("secret", "id", "v")
	s.create("signals", "id", "type", "data")
	s.commit(changes...)
	return s
}

func (s *fakeServer) create(name string, columns ...string) {
	s.Do(func() {
		table := dbtest.Table{Key: columns[:1]}
		for _, column := range columns {
			table.Columns = append(table.Columns, dbtest.Column{Name: column})
		}
		s.Tables[name] = table
		s.names = append(s.names, name)
	})
}

func (s *fakeServer) connector(settings ...string) connect.SourceConnector {
	return connectortest.New[connect.SourceConnector](s, Plugins(), "PostgresConnector", dbtest.Properties(append([]string{
		"database.hostname=127.0.0.1", "database.port=" + s.Port, "database.user=u", "database.dbname=d", "database.sslmode=disable", "topic.prefix=p",
		"max.batch.size=1", "table.exclude.list=public.secret", "signal.data.collection=public.signals", "unavailable.value.placeholder=__debezium_unavailable_value"}, settings...)...))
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
	if s.intercept != nil {
		if r := s.intercept(session, sql, args); r != nil {
			return r
		}
	}
	session.Note += sql + ";"
	s.checkSettings(sql, session.Note)
	switch is := func(prefix string) bool { return strings.HasPrefix(sql, prefix) }; {
	case is("SELECT current_setting('server_version_num')"):
		return dbtest.Rows([]any{170000, "logical", 2, s.end, "f"})
	case is("SELECT " + logEnd):
		return dbtest.Rows([]any{s.end})
	case is("IDENTIFY_SYSTEM"):
		return dbtest.Rows([]any{s.system, s.timeline, s.end, "d"})
	case is("SELECT system_identifier"):
		return dbtest.Rows([]any{s.system})
	case is("TIMELINE_HISTORY"):
		return dbtest.Rows([]any{"history", s.timelines})
	case is("SELECT txid_snapshot_xmin"):
		return dbtest.Rows([]any{s.xid})
	case is("SELECT plugin") && s.slot != nil:
		return dbtest.Rows([]any{"pgoutput", "t", nil, s.slot.restart, s.slot.confirmed, map[bool]string{true: "lost"}[s.slot.lost]})
	case is("SELECT pg_drop_replication_slot"):
		s.slot = nil
	case is("CREATE_REPLICATION_SLOT"):
		if !strings.Contains(sql, "TEMPORARY") {
			s.slot = &slotState{restart: s.end, confirmed: s.end}
		}
		s.exported = maps.Clone(s.Tables)
		return dbtest.Rows([]any{"slot", s.end, "exported", "pgoutput"})
	case is("SET TRANSACTION SNAPSHOT 'exported'"):
		session.View = s.exported
	case is("START_REPLICATION"):
		return s.replicate(parseLSN(strings.Fields(sql)[4]))
	case is("SELECT plugin"), is("SELECT active_pid"), is("SELECT set_config"), is("SET LOCAL lock_timeout = 1500"), is("SELECT transactionid"), is("SELECT l.transactionid"), is("SELECT (" + logEnd):
	default:
		return s.catalog(sql)
	}
	return dbtest.Rows()
}

// checkSettings checks that a session has asked for what this server always does: a query for ctids gets
// one view in physical order, and a chunk's filter cannot write.
func (s *fakeServer) checkSettings(sql, history string) {
	for query, settings := range map[string][]string{
		"ctid FROM": {"REPEATABLE READ", "synchronize_seqscans = off", "gather = 0", "enable_indexscan = off", "enable_indexonlyscan = off", "enable_bitmapscan = off"},
		"<=":        {"BEGIN READ ONLY"},
	} {
		for _, setting := range settings {
			if strings.Contains(sql, query) && !strings.Contains(history, setting) {
				s.Errorf("%s runs without %s", sql, setting)
			}
		}
	}
}

var describedTable = regexp.MustCompile(`a\.attrelid = (\d+)`)

func (s *fakeServer) catalog(sql string) *dbtest.Result {
	var rows [][]any
	switch is := func(prefix string) bool { return strings.HasPrefix(sql, prefix) }; {
	case is("WITH p AS"):
		for oid, name := range s.names {
			rows = append(rows, []any{"public", name, oid, s.file, nil, "r", "t", "d", nil, fmt.Sprint(!slices.Contains(s.unpublished, name))[:1], s.omitted, s.filter})
		}
	case is("SELECT c.oid, n.nspname"):
		for oid, name := range s.names {
			rows = append(rows, []any{oid, "public", name, "r"})
		}
	case is("SELECT a.attname"):
		table := s.Tables[s.names[integer(describedTable.FindStringSubmatch(sql)[1])]]
		rows = append(rows, []any{"id", 25, -1, "t", "f", nil, nil, 1})
		for _, c := range table.Columns[1:] {
			rows = append(rows, []any{c.Name, c.OID(), -1, fmt.Sprint(c.NotNull)[:1], "f", nil, nil, nil})
		}
	case is("SELECT attname, format_type"):
		_, oid, _ := strings.Cut(sql, "WHERE attrelid = ")
		for _, c := range s.Tables[s.names[integer(strings.Fields(oid)[0])]].Columns {
			rows = append(rows, []any{c.Name, c.OID(), nil, nil})
		}
	case is("SELECT typname") && strings.HasSuffix(sql, "oid = 20"):
		rows = append(rows, []any{"int8", "b", "t", 0, -1, nil, nil})
	case is("SELECT typname"):
		rows = append(rows, []any{"text", "b", "t", 0, -1, nil, nil})
	case is("SELECT p.puballtables"):
		rows = append(rows, publicationRow("t", nil, nil))
	case is("SELECT concat(sum("):
		rows = append(rows, []any{len(s.names)})
	case strings.Contains(sql, "has_table_privilege"):
		rows = append(rows, []any{"t", "t", nil})
	case strings.HasSuffix(sql, "::regclass::oid"):
		rows = append(rows, []any{slices.Index(s.names, strings.Split(sql, `"`)[3])})
	case is("WITH RECURSIVE"), is("WITH links"), is("SELECT evtenabled"), is("SELECT l.virtualtransaction"):
	case is("SELECT row_security_active"):
		rows = append(rows, []any{"f"})
	case is("SELECT setting FROM pg_settings"):
		rows = append(rows, []any{0})
	default:
		return nil
	}
	return dbtest.Rows(rows...)
}

// publicationRow is a row of readPublication, for a publication that the user owns. The table's OID and name may be nil.
func publicationRow(allTables string, oid, name any) []any {
	return []any{allTables, "f", "t", nil, "f", "t", "t", "t", "t", oid, 100, name}
}

// encode writes numbers in network order, by their size, and texts as they are.
func encode(parts ...any) (message []byte) {
	for _, part := range parts {
		if text, ok := part.(string); ok {
			part = []byte(text)
		}
		message, _ = binary.Append(message, binary.BigEndian, part)
	}
	return message
}

func logData(at lsn, parts ...any) []byte { return encode("w", at, at, uint64(0), encode(parts...)) }

// replicate follows each message with a keepalive that asks for a reply. Within a transaction that
// says nothing about the transaction itself.
func (s *fakeServer) replicate(from lsn) *dbtest.Result {
	keepalive := func(sent lsn) []byte { return encode("k", sent, uint64(0), "\x01") }
	sent := max(from, s.slot.confirmed)
	next := func() (messages [][]byte) {
		if sent == s.end {
			return nil
		}
		messages = append(messages, keepalive(sent))
		for _, tx := range s.log {
			if tx.commit >= sent {
				for _, m := range tx.messages {
					messages = append(messages, m, keepalive(tx.commit+recordSize))
				}
			}
		}
		sent = s.end
		return append(messages, keepalive(sent))
	}
	return &dbtest.Result{Next: next, Received: func(status []byte) {
		if s.slot != nil {
			s.slot.confirmed = max(s.slot.confirmed, lsn(binary.BigEndian.Uint64(status[9:])))
		}
		s.reports += int(status[33])
	}}
}

func (s *fakeServer) commit(changes ...string) { s.Do(func() { s.commitLocked(changes...) }) }

// commitLocked applies and logs a transaction. Its changes are "insert TABLE VALUE...", "update TABLE OLD_ID
// VALUE...", "delete TABLE ID", "truncate TABLE" and "message PREFIX". "copy" is an insert that shares its LSN
// with the next change. The value "?" is an unchanged TOAST value.
func (s *fakeServer) commitLocked(changes ...string) {
	start := s.end
	messages := [][]byte{nil}
	for _, change := range changes {
		words := strings.Fields(change)
		if words[0] == "message" {
			messages = append(messages, logData(s.end, "M\x01", s.end, words[1], "\x00", uint32(0)))
		} else {
			messages = append(messages, s.relation(words[1]), logData(s.end, s.apply(words[0], words[1], words[2:])))
		}
		if words[0] != "copy" {
			s.end += recordSize
		}
	}
	s.clock++
	messages[0] = logData(start, "B", s.end, s.clock, s.xid)
	messages = append(messages, logData(s.end+recordSize, "C\x00", s.end, s.end+recordSize, uint64(0)))
	s.log = append(s.log, loggedTransaction{commit: s.end, messages: messages})
	s.end += recordSize
	s.xid++
}

// emitMessage logs a message outside of any transaction.
func (s *fakeServer) emitMessage(prefix string) {
	s.Do(func() {
		end := s.end + recordSize
		s.log = append(s.log, loggedTransaction{commit: s.end, messages: [][]byte{logData(end, "M\x00", end, prefix, "\x00", uint32(0))}})
		s.end = end
	})
}

func (s *fakeServer) relation(name string) []byte {
	columns := s.Tables[name].Columns
	message := logData(0, "R", uint32(slices.Index(s.names, name)), "public\x00", name, "\x00d", uint16(len(columns)))
	for i, c := range columns {
		message = append(message, encode(i == 0, c.Name, "\x00", c.OID(), int32(-1))...)
	}
	return message
}

func tuple(values ...string) []byte {
	message := encode(uint16(len(values)))
	for _, v := range values {
		switch v {
		case "":
			message = append(message, cellNull)
		case "?":
			message = append(message, cellUnchanged)
		default:
			message = append(message, encode("t", uint32(len(v)), v)...)
		}
	}
	return message
}

// apply changes a table and returns the change as pgoutput sends it. A new version of a row takes the first free ctid.
func (s *fakeServer) apply(verb, name string, values []string) []byte {
	table := s.Tables[name]
	defer func() { s.Tables[name] = table }()
	oid := uint32(slices.Index(s.names, name))
	if verb == "truncate" {
		table.Rows = nil
		return encode("T", uint32(1), "\x00", oid)
	}
	place := 0
	for place < len(table.Rows) && table.Rows[place]["ctid"] == ctid(place) {
		place++
	}
	row := dbtest.Row{"ctid": ctid(place), "xmin": fmt.Sprint(s.xid)}
	head := encode("I", oid)
	table.Rows = slices.Clone(table.Rows)
	if verb == "update" || verb == "delete" {
		at := slices.IndexFunc(table.Rows, func(r dbtest.Row) bool { return r["id"] == values[0] })
		row["v"] = table.Rows[at]["v"]
		table.Rows = slices.Delete(table.Rows, at, at+1)
		if at < place {
			place--
		}
		head = encode(strings.ToUpper(verb[:1]), oid)
		if verb == "delete" || values[0] != values[1] {
			head = encode(head, "K", tuple(values[0], ""))
		}
		values = values[1:]
	}
	if verb == "delete" {
		return head
	}
	for i, v := range values {
		if v != "?" {
			row[table.Columns[i].Name] = v
		}
	}
	table.Rows = slices.Insert(table.Rows, place, row)
	return encode(head, "N", tuple(values...))
}

func ctid(place int) string { return fmt.Sprintf("(%d,%d)", place/2, place%2+1) }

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

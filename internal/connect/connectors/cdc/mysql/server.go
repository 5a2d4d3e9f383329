package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
	"barnabas/internal/connect/drivers/dbconn"
	"barnabas/internal/connect/drivers/mysqlconn"
)

// The server's error codes that need their own handling.
const (
	codeSyntax       = 1064
	codeNoColumn     = 1054
	codeNoDatabase   = 1049
	codeNoTable      = 1146
	codeConnections  = 1203
	codeLockTimeout  = 1205
	codeAccountLimit = 1226
	codeBinlog       = 1236
	codeSameServerID = 4052
)

func hasCode(err error, codes ...uint16) bool {
	e, ok := errors.AsType[*mysqlconn.Error](err)
	return ok && slices.Contains(codes, e.Code)
}

// server opens connections to one server and runs the task's short queries.
type server struct {
	config *Connector
	log    *slog.Logger
	// ctx ends when the task stops.
	ctx      context.Context
	flavor   binlog.Flavor
	settings map[string]string
	// statusQuery is the server's spelling of SHOW BINARY LOG STATUS.
	statusQuery string

	shared   *session
	lastUsed time.Time
}

// session is a connection for SQL.
type session struct {
	*mysqlconn.Conn
	ctx context.Context
}

func (s *session) exec(statements ...string) error {
	for _, statement := range statements {
		if _, err := s.Exec(s.ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// query returns rows that have at least the given number of columns. NULL is "".
func (s *session) query(columns int, sql string) (result [][]string, err error) {
	rows, err := s.Query(s.ctx, sql)
	if err != nil {
		return nil, err
	}
	for rows.Next() {
		row := make([]string, max(columns, len(rows.Columns)))
		for i, value := range rows.Values() {
			row[i] = string(value)
		}
		result = append(result, row)
	}
	return result, rows.Close()
}

// value returns the first value of a result, or "".
func (s *session) value(sql string) (string, error) {
	rows, err := s.query(1, sql)
	if len(rows) == 0 {
		return "", err
	}
	return rows[0][0], err
}

// pairs returns the result of SHOW VARIABLES or SHOW STATUS.
func (s *session) pairs(sql string) (map[string]string, error) {
	rows, err := s.query(2, sql)
	pairs := make(map[string]string, len(rows))
	for _, row := range rows {
		pairs[strings.ToLower(row[0])] = row[1]
	}
	return pairs, err
}

func (s *session) close() {
	if s != nil {
		_ = s.Close() // nothing is left to flush
	}
}

// maxLoginPause is the limit of the doubling pauses between logins that the account's limit refuses.
const maxLoginPause = 3 * time.Second

// connect opens a session. A readTimeout of zero means none. If the account has no connection left,
// it closes the one for short queries, which session opens again, and tries for about five seconds,
// because the server counts a closed connection until its thread has ended.
func (s *server) connect(readTimeout time.Duration) (*session, error) {
	config := s.config.server
	config.ReadTimeout = readTimeout
	conn, err := config.ConnectMySQL(s.ctx)
	for pause := 10 * time.Millisecond; pause < maxLoginPause && hasCode(err, codeConnections, codeAccountLimit); pause *= 2 {
		s.shared.close()
		s.shared = nil
		if !retry.Sleep(s.ctx, pause) {
			break
		}
		conn, err = config.ConnectMySQL(s.ctx)
	}
	if err != nil {
		return nil, err
	}
	session := &session{Conn: conn, ctx: s.ctx}
	if err := s.prepare(session); err != nil {
		session.close()
		return nil, err
	}
	return session, nil
}

func (s *server) prepare(c *session) error {
	for statement := range strings.SplitSeq(strings.ReplaceAll(s.config.initialStatements, ";;", "\x00"), ";") {
		statement = strings.TrimSpace(strings.ReplaceAll(statement, "\x00", ";"))
		if statement != "" {
			if err := c.exec(statement); err != nil {
				return fmt.Errorf("database.initial.statements: %w", err)
			}
		}
	}
	timeLimit := "max_execution_time"
	if c.MariaDB {
		s.flavor = binlog.MariaDB
		timeLimit = "max_statement_time"
	}
	// An empty sql_mode fixes the syntax of SHOW CREATE TABLE and keeps CHAR values unpadded.
	err := c.exec(fmt.Sprintf("SET sql_mode = '', time_zone = '+00:00', sql_quote_show_create = 1, autocommit = 1, sql_select_limit = 18446744073709551615, "+
		"wait_timeout = 86400, %s = 0, net_write_timeout = %d, lock_wait_timeout = %d",
		timeLimit, cmp.Or(s.config.writeTimeout, 86400), max(1, s.config.common.LockTimeout/time.Second)), "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
	if err != nil || s.settings == nil {
		return err
	}
	// Positions of one server mean nothing on another, which a proxy may have chosen meanwhile.
	settings, err := c.pairs("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('server_id', 'server_uuid', 'wsrep_on', 'wsrep_node_name')")
	if err == nil && identityOf(settings) != s.identity() {
		err = fmt.Errorf("the address now leads to server %s instead of %s", identityOf(settings), s.identity())
	}
	return err
}

// session returns the connection for short queries. It replaces one that was dropped while idle.
func (s *server) session() (_ *session, err error) {
	if s.shared != nil && time.Since(s.lastUsed) > time.Second {
		if err := s.shared.exec("DO 0"); err != nil {
			s.shared.close()
			s.shared = nil
		}
	}
	s.lastUsed = time.Now()
	if s.shared == nil {
		s.shared, err = s.connect(s.config.common.QueryTimeout)
	}
	return s.shared, err
}

func (s *server) value(sql string) (string, error) {
	c, err := s.session()
	if err != nil {
		return "", err
	}
	return c.value(sql)
}

// inspect reads the server's settings and checks those that the connector depends on.
func (s *server) inspect() error {
	c, err := s.session()
	if err != nil {
		return err
	}
	s.settings, err = c.pairs("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('server_id', 'log_bin', 'binlog_format', 'binlog_row_image', 'binlog_row_metadata', " +
		"'binlog_row_value_options', 'gtid_mode', 'lower_case_table_names', 'character_set_server', 'collation_server', 'server_uuid', 'wsrep_on', 'wsrep_node_name', " +
		"'system_time_zone', 'innodb_native_foreign_keys', 'log_replica_updates', 'log_slave_updates', 'read_only')")
	if err != nil {
		return err
	}
	for _, want := range [][2]string{{"log_bin", "ON"}, {"binlog_format", "ROW"}, {"binlog_row_image", "FULL"}, {"binlog_row_value_options", ""}} {
		if is, found := s.settings[want[0]]; found && !strings.EqualFold(is, want[1]) {
			return connect.Fatal(fmt.Errorf("the server has %s=%s; change data capture needs %[1]s='%[3]s'", want[0], is, want[1]))
		}
	}
	if s.settings["server_id"] == strconv.FormatInt(s.config.serverID, 10) {
		return connect.Fatal(fmt.Errorf("database.server.id is %d, which is the server's own id; choose another", s.config.serverID))
	}
	if err := s.checkGTIDSources(); err != nil {
		return err
	}
	return s.checkCoverage()
}

func (s *server) hasGTIDs() bool {
	return s.flavor == binlog.MariaDB || s.settings["gtid_mode"] == "ON"
}

// dialect returns the bits of a ddl.Mode that describe the server.
func (s *server) dialect() ddl.Mode {
	if s.flavor == binlog.MySQL {
		return ddl.MySQL
	}
	return 0
}

// isUTC reports whether a session's time zone is certainly UTC.
func (s *server) isUTC(zone string) bool {
	if zone == "SYSTEM" {
		zone = s.settings["system_time_zone"]
	}
	return zone == "+00:00" || zone == "UTC"
}

func (s *server) lowersNames() bool { return s.settings["lower_case_table_names"] == "1" }

func (s *server) hasColumnNames() bool { return s.settings["binlog_row_metadata"] == "FULL" }

// status returns the end of the binlog and, from MySQL, the GTIDs of committed transactions.
func (s *server) status(c *session) (end binlog.Position, gtids string, err error) {
	row, err := s.statusRow(c)
	if err != nil {
		return end, "", err
	}
	end.File = row[0]
	end.Offset, err = strconv.ParseInt(row[1], 10, 64)
	return end, row[4], err
}

// statusRow returns the file, the position, binlog-do-db, binlog-ignore-db and the GTIDs.
func (s *server) statusRow(c *session) ([]string, error) {
	rows, err := c.query(5, cmp.Or(s.statusQuery, "SHOW BINARY LOG STATUS"))
	if s.statusQuery == "" && hasCode(err, codeSyntax) {
		s.statusQuery = "SHOW MASTER STATUS" // before MySQL 8.2, and MariaDB
		return s.statusRow(c)
	}
	if err != nil || len(rows) == 0 {
		return nil, cmp.Or(err, errors.New("the server reports no binlog"))
	}
	return rows[0], nil
}

// end returns the end of the binlog.
func (s *server) end() (binlog.Position, error) {
	c, err := s.session()
	if err != nil {
		return binlog.Position{}, err
	}
	end, _, err := s.status(c)
	return end, err
}

// tables lists the captured tables in the order of their names.
func (s *server) tables(c *session) (tables []cdc.TableID, err error) {
	rows, err := c.query(2, "SELECT table_schema, table_name FROM information_schema.tables WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') "+
		"AND table_schema NOT IN ('information_schema', 'performance_schema')")
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		id := cdc.TableID{Namespace: row[0], Name: row[1]}
		if captured, err := s.config.captures(id); err != nil {
			return nil, err
		} else if captured {
			tables = append(tables, id)
		}
	}
	sorting.SortFunc(tables, compareNames)
	return tables, nil
}

func quote(names ...string) string { return dbconn.MySQL.Quote(names...) }

// literal returns text as a string literal that means the same in every sql_mode.
func literal(text string) string { return fmt.Sprintf("_utf8mb4 X'%x'", text) }

// dump opens a connection that delivers the binlog from an offset. A replicaID of zero ends no
// other connection, and the stream then ends where the binlog does.
func (s *server) dump(replicaID uint32, from *offset) (*session, error) {
	c, err := s.connect(0)
	if err != nil {
		return nil, err
	}
	period := min(time.Second, s.config.keepAlive/4).Nanoseconds()
	set := fmt.Sprintf("SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @master_heartbeat_period = %d, @source_heartbeat_period = %[1]d", period)
	var flags uint16
	if replicaID == 0 {
		flags = binlog.DumpNonBlocking
	}
	if s.flavor == binlog.MariaDB {
		set = set + ", @mariadb_slave_capability = 4"
		flags = flags | binlog.DumpAnnotateRows
	}
	command := binlog.DumpCommand(replicaID, from.position, flags)
	if from.hasGTIDs() && s.flavor == binlog.MariaDB {
		set += ", @slave_connect_state = " + literal(from.gtids.String())
	} else if from.hasGTIDs() {
		command = binlog.DumpGTIDCommand(replicaID, from.gtids)
	}
	err = c.exec(set)
	if err == nil {
		err = c.Command(s.ctx, command)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// errEndOfBinlog ends a dump: as requested, or because the server shuts down.
var errEndOfBinlog = errors.New("the server ended the binlog stream")

// readEvent reads the next event of a dump.
func (s *session) readEvent(ctx context.Context, d *binlog.Decoder, e *binlog.Event) error {
	packet, err := s.ReadPacket(ctx)
	if err != nil {
		return err
	}
	return decodeEvent(packet, d, e)
}

// readEventWithin is readEvent that waits no longer than wait.
func (s *session) readEventWithin(ctx context.Context, wait time.Duration, d *binlog.Decoder, e *binlog.Event) (found bool, err error) {
	if wait <= linger || s.Buffered() {
		packet, err := s.ReadPacketWithin(wait)
		if packet == nil {
			return false, err
		}
		return true, decodeEvent(packet, d, e)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	err = s.readEvent(ctx, d, e)
	if err != nil && errors.Is(err, ctx.Err()) {
		return false, nil
	}
	return true, err
}

func decodeEvent(packet []byte, d *binlog.Decoder, e *binlog.Event) error {
	if packet[0] != 0 {
		return errEndOfBinlog
	}
	return d.Decode(packet[1:], e)
}

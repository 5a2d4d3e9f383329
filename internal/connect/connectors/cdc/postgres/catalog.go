package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

func quote(names ...string) string { return dbconn.Postgres.Quote(names...) }

// literal quotes a text. Sessions have standard_conforming_strings.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// integer returns zero for a null.
func integer(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// session is a connection that returns text in the forms that the parsers expect.
type session struct {
	conn *pgconn.PgConn
	// timeout limits each query if it is not zero.
	timeout time.Duration
}

// login opens a session. One for replication takes no parameters in its queries.
func (c *connector) login(ctx context.Context, replication string) (*session, error) {
	config := c.database
	config.Params = map[string]string{"IntervalStyle": "iso_8601", "standard_conforming_strings": "on", "replication": replication}
	conn, err := config.ConnectPostgres(ctx)
	if err != nil {
		return nil, err
	}
	s := &session{conn: conn}
	// A snapshot lasts as long as Kafka takes to accept it. These are not startup parameters
	// because some do not exist in all versions.
	setup := "SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN " +
		"('statement_timeout', 'idle_in_transaction_session_timeout', 'idle_session_timeout', 'transaction_timeout');"
	if replication == "false" {
		setup += strings.ReplaceAll(c.initialStatements, ";;", ";")
		s.timeout = c.QueryTimeout
	}
	if _, err := s.query(ctx, setup); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *session) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, s.timeout)
}

// query runs statements and returns the rows of the last, with "" for null.
func (s *session) query(ctx context.Context, statements string) (rows [][]string, err error) {
	ctx, cancel := s.limit(ctx)
	defer cancel()
	results, err := s.conn.Exec(ctx, statements).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	for _, row := range results[len(results)-1].Rows {
		texts := make([]string, len(row))
		for i, value := range row {
			texts[i] = string(value)
		}
		rows = append(rows, texts)
	}
	return rows, nil
}

// row is query for a result of one row.
func (s *session) row(ctx context.Context, statements string) ([]string, error) {
	rows, err := s.query(ctx, statements)
	if err != nil {
		return nil, err
	}
	if len(rows) != 1 {
		return nil, fmt.Errorf("%d rows instead of one from %s", len(rows), statements)
	}
	return rows[0], nil
}

func (s *session) close() {
	if s == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.conn.Close(ctx) // the session has nothing to commit
}

// table is an entry of pg_class.
type table struct {
	id                cdc.TableID
	oid, file, root   int64
	partitioned, heap bool
	// identity is relreplident, and identityIndex the name of the index if that is "i".
	identity, identityIndex string
	// published is set if the publication sends changes under this table's name. It may
	// omit columns and filter rows.
	published bool
	omitted   []string
	filter    string
}

// source returns the table as it follows FROM. The log reports the rows of a child table under
// the child's name, so they are not read with the parent's.
func (t *table) source() string {
	if t.partitioned {
		return quote(t.id.Namespace, t.id.Name)
	}
	return "ONLY " + quote(t.id.Namespace, t.id.Name)
}

func (c *connector) captures(id cdc.TableID) (bool, error) {
	if c.IgnoreBuiltin && id.Name == "spatial_ref_sys" {
		return false, nil
	}
	return c.Captures(id)
}

// tables returns the captured tables, sorted by name.
func (c *connector) tables(ctx context.Context, s *session) (tables []*table, err error) {
	// PostgreSQL 15 has added attnames and rowfilter, so they are read by way of JSON.
	rows, err := s.query(ctx, `WITH p AS MATERIALIZED (SELECT schemaname, tablename, to_jsonb(p) AS j FROM pg_publication_tables p WHERE pubname = `+literal(c.publication)+`)
		SELECT n.nspname, c.relname, c.oid, c.relfilenode, pg_partition_root(c.oid)::oid, c.relkind, c.relam = 2, c.relreplident,
			(SELECT x.relname FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid WHERE i.indrelid = c.oid AND i.indisreplident),
			p.tablename IS NOT NULL, (SELECT json_agg(a.attname) FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
				AND NOT (p.j->'attnames') ? a.attname::text), p.j->>'rowfilter'
		FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN p ON p.schemaname = n.nspname AND p.tablename = c.relname
		WHERE c.relkind IN ('r', 'p') AND c.relpersistence <> 't' AND n.nspname NOT IN ('pg_catalog', 'information_schema')`)
	if err != nil {
		return nil, err
	}
	for _, r := range rows {
		t := &table{id: cdc.TableID{Namespace: r[0], Name: r[1]}, oid: integer(r[2]), file: integer(r[3]), root: integer(r[4]), partitioned: r[5] == "p",
			heap: r[6] == "t", identity: r[7], identityIndex: r[8], published: r[9] == "t", filter: r[11]}
		if r[10] != "" {
			if err := json.Unmarshal([]byte(r[10]), &t.omitted); err != nil {
				return nil, err
			}
		}
		if captured, err := c.captures(t.id); err != nil {
			return nil, err
		} else if captured {
			tables = append(tables, t)
		}
	}
	sorting.SortFunc(tables, func(a, b *table) int { return strings.Compare(a.id.String(), b.id.String()) })
	return tables, nil
}

// withoutOverlap keeps either a partitioned table or its partitions: those that the log reports
// or, if it reports none, the partitions.
func withoutOverlap(tables []*table) []*table {
	published := map[int64]bool{}
	leaves := map[int64]bool{}
	for _, t := range tables {
		published[t.root] = published[t.root] || t.published
		leaves[t.root] = leaves[t.root] || !t.partitioned
	}
	return slices.DeleteFunc(slices.Clone(tables), func(t *table) bool {
		return t.root != 0 && !t.published && (published[t.root] || (t.partitioned && leaves[t.root]))
	})
}

// attribute describes a column.
type attribute struct {
	name                string
	typeOID             uint32
	modifier            int32
	required, generated bool
	expression, comment string
	// loggedType and presentTypeOID are set only for a column in the log. The OID is zero if the column is gone.
	loggedType     typeName
	presentTypeOID uint32
}

// keyIndex returns the query for the index that is the key of the table with an OID.
func keyIndex(oid string) string {
	return `SELECT (i.indkey::int2[])[0:i.indnkeyatts - 1] AS columns, i.indimmediate, i.indisprimary FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid
		WHERE i.indrelid = ` + oid + ` AND i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL
		ORDER BY i.indisprimary DESC, i.indisreplident DESC, x.relname LIMIT 1`
}

// describe returns the columns of a table and its key: the primary key, or else the index of the
// replica identity or the first unique one. A table that has been dropped has neither.
func (s *session) describe(ctx context.Context, oid int64) (attributes []attribute, key []string, err error) {
	rows, err := s.query(ctx, fmt.Sprintf(`SELECT a.attname, a.atttypid, a.atttypmod, a.attnotnull OR t.typnotnull, a.attgenerated <> '',
			pg_get_expr(d.adbin, d.adrelid), col_description(a.attrelid, a.attnum), array_position(k.columns, a.attnum)
		FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
		LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
		LEFT JOIN (%[2]s) k ON true
		WHERE a.attrelid = %[1]d AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`, oid, keyIndex(fmt.Sprint(oid))))
	if err != nil {
		return nil, nil, err
	}
	for _, r := range rows {
		attributes = append(attributes, attribute{name: r[0], typeOID: uint32(integer(r[1])), modifier: int32(integer(r[2])),
			required: r[3] == "t", generated: r[4] == "t", expression: r[5], comment: r[6]})
	}
	sorting.SortFunc(rows, func(a, b []string) int { return int(integer(a[7]) - integer(b[7])) })
	for _, r := range rows {
		if r[7] != "" {
			key = append(key, r[0])
		}
	}
	return attributes, key, nil
}

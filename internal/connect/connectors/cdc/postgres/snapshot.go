package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/dbconn"
)

// snapshot reads the captured tables in one transaction.
//
// It reads each table in physical order, which needs no index and no sort, and resumes after the
// last emitted ctid. A row keeps its ctid until it is updated or the table is rewritten. Rows that
// were updated may have moved to an earlier place, so a resumed snapshot reads those too.
type snapshot struct {
	source  *source
	scope   cdc.Scope
	session *session
	rows    *cdc.Snapshot
	tables  []*table // those that have not been started
	// complete is the checksum of the tables that have been started.
	complete int64
	xid      uint32
	started  time.Time
	count    int64

	// from is where this attempt began. The emitter holds back one row, whose position is held, and
	// emitted is that of the row before. Only emitted may be marked. All have the first attempt's xmin.
	from, emitted, held snapshotPosition

	relation *relation
	cursor   *cursor
	// knownTable is what the first row of the table makes of its name, and nil after that row.
	knownTable *knownTable
	// place is the position of the current row; its file is zero if the table cannot be resumed.
	place snapshotPosition
	// overridden is set for a user's query, and order maps the columns to those of its result.
	overridden bool
	order      []int
	cells      []cell
	// Rows alternate between the two, because the held row must outlive the reading of the next.
	scratch [2]cdc.Scratch
}

// begin starts the transaction, with an exported snapshot if its name is not empty.
func (n *snapshot) begin(ctx context.Context, exported string) error {
	s := n.source
	statements := "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;"
	if exported != "" {
		statements += "SET TRANSACTION SNAPSHOT " + literal(exported) + ";"
	}
	row, err := n.session.row(ctx, statements+fmt.Sprintf(`SET synchronize_seqscans = off; SET max_parallel_workers_per_gather = 0;
		SET lock_timeout = %d; SELECT txid_snapshot_xmin(txid_current_snapshot())`, min(s.LockTimeout.Milliseconds(), 1<<31-1)))
	if err != nil {
		return err
	}
	n.started = time.Now()
	n.xid = uint32(integer(row[0]))
	n.from.xmin = cmp.Or(n.from.xmin, integer(row[0]))
	if err := n.listTables(ctx); err != nil {
		return err
	}
	n.rows.Resumed = n.from.table != ""
	n.emitted = n.from
	n.held = n.from
	s.log.Info("taking a snapshot", "tables", len(n.tables), "resumed_in", n.from.table)
	for _, t := range n.tables {
		if s.locking == "shared" && err == nil {
			_, err = n.lock(ctx, t)
		}
	}
	return err
}

// listTables leaves out the tables that an earlier attempt has completed. If those are no longer
// the first, because tables or the configuration have changed, the snapshot starts again.
func (n *snapshot) listTables(ctx context.Context) error {
	s := n.source
	all, err := s.tables(ctx, n.session)
	if err != nil {
		return err
	}
	ranks := map[*table]int{}
	for _, t := range all {
		if selected, err := n.scope.Snapshots(t.id); err != nil {
			return err
		} else if selected {
			n.tables = append(n.tables, t)
			ranks[t] = s.SnapshotRank(t.id)
		}
	}
	n.tables = withoutOverlap(n.tables)
	sorting.SortStableFunc(n.tables, func(a, b *table) int { return ranks[a] - ranks[b] })
	for i, t := range n.tables {
		if t.id.String() == n.from.table && n.complete == n.from.complete {
			n.tables = n.tables[i:]
			return nil
		}
		n.complete = checksum(n.complete, t)
	}
	n.from = snapshotPosition{xmin: n.from.xmin}
	n.complete = 0
	return nil
}

// visitColumns passes each column of the captured tables to visit.
func (s *source) visitColumns(ctx context.Context, visit func(cdc.TableID, string)) error {
	tables, err := s.tables(ctx, s.catalog)
	if err != nil {
		return err
	}
	members, err := s.catalog.members(ctx, tables)
	for _, t := range tables {
		if len(members[t.oid]) == 0 {
			continue
		}
		for _, column := range members[t.oid][0].Columns {
			visit(t.id, column)
		}
	}
	return err
}

// warnOfUnmatched logs the entries of lists that match no table or column.
func (s *source) warnOfUnmatched(ctx context.Context) error {
	s.emitter.WarnOfUnmatchedColumns(func(visit func(cdc.TableID, string)) error { return s.visitColumns(ctx, visit) })
	if !s.HasIncludeList() {
		return nil
	}
	tables, err := s.tables(ctx, s.catalog)
	if err != nil {
		return err
	}
	var ids []cdc.TableID
	for _, t := range tables {
		ids = append(ids, t.id)
	}
	return s.emitter.WarnOfUnmatched(ids, func() ([][]string, error) { return s.catalog.query(ctx, "SELECT nspname FROM pg_namespace") })
}

func checksum(sum int64, t *table) int64 {
	return int64(crc32.Update(uint32(sum), crc32.IEEETable, []byte(t.source())))
}

// lock keeps the definition of a table from changing, and reports whether the user may read its
// system columns. A table that has been rewritten since the snapshot began would look empty.
func (n *snapshot) lock(ctx context.Context, t *table) (privileged bool, err error) {
	name := literal(quote(t.id.Namespace, t.id.Name))
	row, err := n.session.row(ctx, fmt.Sprintf(`RESET enable_indexscan; RESET enable_indexonlyscan; RESET enable_bitmapscan; SELECT FROM %[1]s LIMIT 0;
		SELECT %[2]s::regclass::oid = %[3]d AND NOT EXISTS (SELECT FROM pg_class c WHERE relfilenode <> pg_relation_filenode(c.oid)
			AND c.oid IN (SELECT %[3]d::oid UNION SELECT relid::oid FROM pg_partition_tree(%[2]s))), has_table_privilege(%[2]s, 'SELECT')`, t.source(), name, t.oid))
	if (err == nil && row[0] != "t") || dbconn.Classify(err) == dbconn.Missing {
		return false, errAltered(t.id)
	}
	return err == nil && row[1] == "t", err
}

func errAltered(id cdc.TableID) error {
	return restartError("the table " + id.String() + " was altered, truncated or dropped during the snapshot, which continues with the present state")
}

func (n *snapshot) openTable(ctx context.Context, t *table) error {
	s := n.source
	privileged, err := n.lock(ctx, t)
	if err != nil {
		return fmt.Errorf("read the table %s: %w", t.id, err)
	}
	if err := n.session.checkRowSecurity(ctx, t); err != nil {
		return err
	}
	next, err := s.checkSuccession(ctx, n.session, t.id, uint32(t.oid))
	if err != nil {
		return err
	}
	n.knownTable = &next.knownTable
	attributes, key, err := n.session.describe(ctx, t.oid)
	if err != nil {
		return err
	}
	all := slices.Clone(attributes)
	// As in Debezium, the snapshot has generated columns, although the log may not have them.
	if slices.ContainsFunc(attributes, func(a attribute) bool { return !a.generated && slices.Contains(t.omitted, a.name) }) {
		attributes = s.loggedColumns(t, attributes)
	}
	n.relation, err = s.newRelation(ctx, n.session, t.id, attributes, key)
	if err != nil {
		return err
	}
	if err := s.checkSnapshotKey(n.relation, all); err != nil {
		return err
	}
	n.place = snapshotPosition{table: t.id.String(), complete: n.complete, xmin: n.from.xmin}
	n.order = nil
	n.complete = checksum(n.complete, t)
	n.overridden = n.scope.SelectOverride(t.id) != ""
	if n.overridden {
		n.cursor, err = openCursor(n.session, n.scope.SelectOverride(t.id))
		return err
	}
	query := "SELECT " + n.relation.selectList() + " FROM " + t.source() + " WHERE " + cmp.Or(t.filter, "true")
	if privileged && t.heap && !t.partitioned {
		n.place.file = t.file
		query = "SELECT " + n.relation.selectList("ctid") + " FROM " + t.source() + " WHERE " + cmp.Or(t.filter, "true")
		if n.from.table == n.place.table && n.from.file == t.file && n.from.row != 0 {
			n.place.row = n.from.row
			query += fmt.Sprintf(" AND (ctid > '(%d,%d)' OR age(xmin) BETWEEN 0 AND age('%d'::xid))", n.from.row>>16, n.from.row&0xffff, uint32(n.from.xmin))
		}
		if _, err := n.session.query(ctx, "SET enable_indexscan = off; SET enable_indexonlyscan = off; SET enable_bitmapscan = off"); err != nil {
			return err
		}
	}
	n.cursor, err = openCursor(n.session, query)
	return err
}

func (n *snapshot) poll(ctx context.Context, b connect.Batch) (done bool, err error) {
	s := n.source
	deadline := time.Now().Add(pollTime)
	limit := n.count + int64(n.source.BatchSize)
	s.emitter.Source.Time = n.started
	for n.count < limit && time.Now().Before(deadline) {
		if n.cursor == nil && len(n.tables) == 0 {
			return true, n.rows.Finish(b)
		}
		if n.cursor == nil {
			t := n.tables[0]
			err = n.openTable(ctx, t)
			n.tables = n.tables[1:]
			if err != nil {
				return false, err
			}
			s.setSource(t.id, n.xid, 0, n.position())
			s.emitter.Source.Sequence = strings.Clone(s.emitter.Source.Sequence) // the held row keeps it
		}
		if err := n.readRows(b, limit, deadline); err != nil {
			return false, err
		}
	}
	return false, ctx.Err()
}

// position returns the LSN of the snapshot's events (invariant 5). For a blocking snapshot that is not the offset,
// because keepalives move it beyond the last commit that the next transaction names.
func (n *snapshot) position() lsn {
	if s := n.source.stream; s != nil {
		return s.lastCommit
	}
	return n.source.position.commit
}

func (n *snapshot) readRows(b connect.Batch, limit int64, deadline time.Time) error {
	err := n.cursor.waitUntil(deadline)
	for found := true; found && err == nil && n.count < limit; {
		var values [][]byte
		values, found, err = n.cursor.next()
		if found {
			if err := n.add(b, values); err != nil {
				return err
			}
		}
	}
	switch {
	case !n.overridden && dbconn.Classify(err) == dbconn.Missing:
		return errAltered(n.relation.ID)
	case err != nil:
		return fmt.Errorf("read the table %s: %w", n.relation.ID, err)
	case n.cursor.done:
		n.cursor = nil
	}
	return nil
}

func (n *snapshot) add(b connect.Batch, values [][]byte) error {
	scratch := &n.scratch[n.count&1]
	scratch.Reset()
	if n.place.file != 0 {
		n.place.row = max(n.place.row, parseTID(values[len(values)-1]))
	}
	n.cells = n.cells[:0]
	if !n.overridden {
		n.cells = copyCells(n.cells, scratch, values[:len(n.relation.plans)])
	} else if n.order == nil {
		for _, a := range n.relation.attributes {
			n.order = append(n.order, slices.Index(n.cursor.names, a.name))
		}
	}
	for column, i := range n.order {
		switch a := &n.relation.attributes[column]; {
		case i >= 0 && values[i] != nil:
			n.cells = copyCells(n.cells, scratch, values[i:i+1])
		case a.required && n.relation.Needs(column):
			return cdc.MissingValue(n.relation.ID, a.name)
		default:
			n.cells = append(n.cells, cell{kind: cellNull})
		}
	}
	row, err := n.relation.convert(n.source.emitter, scratch, n.cells)
	if errors.Is(err, cdc.ErrDropped) {
		return nil
	} else if err != nil {
		return err
	}
	if n.knownTable != nil {
		n.source.knownTables.set(n.relation.ID, *n.knownTable)
		n.knownTable = nil
	}
	n.count++
	n.emitted = n.held
	n.held = n.place
	return n.rows.Add(b, n.relation.Table, row)
}

// parseTID converts "(block,item)" to a number of the same order.
func parseTID(text []byte) int64 {
	var block, n int64
	for _, c := range text {
		if c >= '0' && c <= '9' {
			n = n*10 + int64(c-'0')
		} else if c == ',' {
			block = n
			n = 0
		}
	}
	return block<<16 | n
}

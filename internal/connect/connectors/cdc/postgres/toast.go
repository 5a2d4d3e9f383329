package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/internal/base/retry"
	"barnabas/internal/connect/drivers/dbconn"
)

// visibilityTimeout bounds the wait for a transaction that is in the log to become visible to queries.
const visibilityTimeout = 30 * time.Second

// completeRow replaces the unchanged TOAST values in s.after by reading them from the table. A value that has changed
// since is followed by the event of that change, so a copy ends up equal to the table. It returns the table that describes
// s.before and s.after.
func (s *stream) completeRow(ctx context.Context, t *loggedTable, kind byte) (*loggedTable, error) {
	if t.relation == nil {
		if err := s.describe(ctx, t); err != nil {
			return nil, err
		}
	}
	r := t.relation
	newRow := kind == 'I' || len(s.before) > 0 // the row has entered a row filter, or its key has changed
	readsAll := newRow || (!s.SendsPlaceholder && !s.Skips("u"))
	var columns []int
	for i, c := range s.after {
		if c.kind == cellUnchanged && r.plans[i].parse != nil && (readsAll || !r.plans[i].coversUnchanged()) {
			columns = append(columns, i)
		}
	}
	switch {
	case columns == nil:
		return t, nil
	case s.SendsPlaceholder:
		return s.completeWithPlaceholders(ctx, t, columns)
	}
	return t, s.completeWithStandIns(ctx, t, columns)
}

// completeWithPlaceholders reads the values for which the user's placeholder will not do: those that have none, and all of a row
// that is new to consumers. The table that it returns lacks the columns which have none and could not be read, because a null would erase them.
func (s *stream) completeWithPlaceholders(ctx context.Context, t *loggedTable, columns []int) (*loggedTable, error) {
	if err := s.readAgain(ctx, t, columns); err != nil {
		return nil, err
	}
	r := t.relation
	return s.leaveOut(t, slices.DeleteFunc(s.countUnread(t, columns), func(i int) bool {
		inKey := slices.Contains(r.Key, i) || slices.Contains(r.key, r.attributes[i].name)
		return !r.plans[i].unchanged.IsNull() || inKey
	})), nil
}

// countUnread returns those of some columns that s.after still lacks, and counts the event as altered if there is one.
func (s *stream) countUnread(t *loggedTable, columns []int) []int {
	columns = slices.DeleteFunc(columns, func(i int) bool { return s.after[i].kind != cellUnchanged })
	for _, i := range columns {
		s.emitter.Alter(t.id.String() + "." + t.attributes[i].name + ": neither the log nor the table has an unchanged TOAST value, " +
			"so the event lacks it; set REPLICA IDENTITY FULL")
	}
	return columns
}

// rowQuery selects expressions from the row of s.after.
type rowQuery struct {
	from place
	list []string
	// key has the logged names of the columns that identify the row. The condition is empty or begins with AND.
	key       []string
	condition string
}

// hasType returns the condition that a column still has the type that the log states.
func hasType(a attribute) string {
	return fmt.Sprintf("pg_typeof(%s)::oid = %d", quote(a.name), a.typeOID)
}

// rowFilter returns the publication's present condition for the rows of a table. It is read once for each transaction.
func (s *stream) rowFilter(ctx context.Context, t *loggedTable, oid int64) (string, error) {
	if s.version < 150000 {
		return "true", nil
	}
	if t.filter != "" && t.filterXID == s.xid && t.filterOID == oid {
		return t.filter, nil
	}
	// The server ignores the filter if the table's schema is published too. pg_publication_tables would list every table first.
	row, err := s.catalog.row(ctx, fmt.Sprintf(`SELECT coalesce((SELECT pg_get_expr(r.prqual, r.prrelid)
		FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid JOIN pg_class c ON c.oid = r.prrelid WHERE p.pubname = %s AND c.oid = %d
		AND NOT EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = c.relnamespace)), 'true')`, literal(s.publication), oid))
	if err != nil {
		return "", err
	}
	t.filter = row[0]
	t.filterXID = s.xid
	t.filterOID = oid
	return t.filter, nil
}

// selectRow reads the row of s.after as it is now. The result is empty if the log lacks a part of the key,
// or if the publication excludes that version of the row.
func (s *stream) selectRow(ctx context.Context, t *loggedTable, q rowQuery) (*pgconn.Result, error) {
	// The name may by now belong to another table, and it includes the rows of child tables.
	var condition strings.Builder
	fmt.Fprintf(&condition, "%d::oid IN (tableoid, pg_partition_root(tableoid)::oid)%s", q.from.oid, q.condition)
	var key [][]byte
	for i, a := range t.attributes {
		if slices.Contains(q.key, a.name) && s.after[i].kind == cellText {
			key = append(key, append([]byte{}, s.after[i].text...))
			fmt.Fprintf(&condition, " AND %s = $%d", quote(q.from.column(a.name)), len(key))
		}
	}
	if len(key) == 0 || len(key) != len(q.key) {
		return new(pgconn.Result), nil
	}
	if err := s.awaitTransaction(ctx); err != nil {
		return nil, err
	}
	filter, err := s.rowFilter(ctx, t, q.from.oid)
	if err != nil {
		return nil, err
	}
	condition.WriteString(" AND (" + filter + ")")
	ctx, cancel := s.catalog.limit(ctx)
	defer cancel()
	query := "SELECT " + strings.Join(q.list, ", ") + " FROM " + quote(q.from.id.Namespace, q.from.id.Name) + " WHERE " + condition.String() + " LIMIT 2"
	return s.catalog.conn.ExecParams(ctx, query, key, nil, nil, nil).Read(), nil
}

// readAgain fills columns of s.after from the row as it is now, if the row and the columns still exist.
func (s *stream) readAgain(ctx context.Context, t *loggedTable, columns []int) error {
	q := rowQuery{from: t.place(), key: t.identifying}
	for _, i := range columns {
		a := t.attributes[i]
		q.list = append(q.list, "CASE WHEN "+hasType(a)+" THEN "+quote(a.name)+" END")
	}
	result, err := s.selectUnchanged(ctx, t, q, columns)
	switch {
	case err != nil:
		return err
	case result.Err != nil && len(columns) > 1:
		// One column that is dropped, renamed or denied must not cost the values of the others.
		for i := range columns {
			if err := s.readAgain(ctx, t, columns[i:i+1]); err != nil {
				return err
			}
		}
	case result.Err != nil:
		advice := "grant SELECT on it or set REPLICA IDENTITY FULL"
		if dbconn.Classify(result.Err) == dbconn.Missing {
			advice = "the table or a column has been dropped or renamed since the change"
		}
		s.task.WarnOnce("an unchanged TOAST value cannot be read from the table "+t.id.String()+", so events lack it; "+advice,
			"column", t.attributes[columns[0]].name, "error", s.explain(result.Err))
	}
	return nil
}

// selectUnchanged runs a query with an expression for each of some columns, and puts the values that are not null into s.after.
// An error in the result is one that another attempt would repeat.
func (s *stream) selectUnchanged(ctx context.Context, t *loggedTable, q rowQuery, columns []int) (*pgconn.Result, error) {
	result, err := s.selectRow(ctx, t, q)
	switch {
	case err != nil:
		return nil, err
	case result.Err != nil && dbconn.Classify(result.Err) == dbconn.Passing:
		return nil, fmt.Errorf("read an unchanged TOAST value from the table %s: %w", t.id, result.Err)
	case result.Err == nil && len(result.Rows) == 1:
		for at, text := range result.Rows[0] {
			if text != nil {
				s.after[columns[at]] = cell{kind: cellText, text: text}
			}
		}
	}
	return result, nil
}

// awaitTransaction waits until queries see the current transaction. Before that they would return
// a value that the transaction has replaced.
func (s *stream) awaitTransaction(ctx context.Context) error {
	query := fmt.Sprintf("SELECT transactionid FROM pg_locks WHERE transactionid = '%d'::xid AND mode = 'ExclusiveLock' AND granted", s.xid)
	for deadline := time.Now().Add(visibilityTimeout); s.visible != s.xid; {
		rows, err := s.catalog.query(ctx, query)
		switch {
		case err != nil:
			return err
		case len(rows) == 0:
			s.visible = s.xid
		case time.Now().After(deadline):
			return restartError(fmt.Sprintf("the transaction %d is still not visible after %v, so its unchanged TOAST values cannot be read; "+
				"check the synchronous standbys, or set REPLICA IDENTITY FULL on the table", s.xid, visibilityTimeout))
		case !retry.Sleep(ctx, 5*time.Millisecond):
			return ctx.Err()
		}
	}
	return nil
}

// leaveOut removes columns, given in ascending order, from s.before and s.after, and returns the table without them.
func (s *stream) leaveOut(t *loggedTable, columns []int) *loggedTable {
	if len(columns) == 0 {
		return t
	}
	message := t.relationMessage
	message.attributes = slices.Clone(t.attributes)
	for _, i := range slices.Backward(columns) {
		message.attributes = slices.Delete(message.attributes, i, i+1)
		s.after = slices.Delete(s.after, i, i+1)
		if len(s.before) > 0 {
			s.before = slices.Delete(s.before, i, i+1)
		}
	}
	if t.reduced == nil || !slices.Equal(t.reduced.attributes, message.attributes) {
		t.reduced = &loggedTable{relationMessage: message, captured: true}
	}
	return t.reduced
}

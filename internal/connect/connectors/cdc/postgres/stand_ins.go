package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// Unless the user has chosen a placeholder, no event has one. An unchanged value is read from wherever migrations have moved it.
// If it exists no more, the event has a stand-in, which does not outlast the later change: the delete of the row, its new
// key (a delete, and an insert that reads the value under that key), or the null. If it may still exist, the task stops.

// place is where a query finds the rows of a table in the log.
type place struct {
	// oid is zero if the table is gone.
	oid int64
	id  cdc.TableID
	// columns has the present name for each in the log, and none for a dropped column. It is nil if the log's names apply.
	columns map[string]string
	// hidden is set if row-level security may hide rows.
	hidden bool
}

func (t *loggedTable) place() place { return place{oid: int64(t.oid), id: t.id} }

// column returns "" for a column that has been dropped.
func (p place) column(logged string) string {
	if p.columns == nil {
		return logged
	}
	return p.columns[logged]
}

// locate follows a table through renamings, and to the table that has replaced it.
func (s *stream) locate(ctx context.Context, t *loggedTable) (place, error) {
	now, err := s.presentDefinition(ctx, t)
	if err != nil {
		return place{}, err
	}
	rows, err := s.catalog.query(ctx, fmt.Sprintf("SELECT nspname, relname, %s FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = %d", hidesRows, now.oid))
	if err != nil || len(rows) == 0 {
		return place{}, err
	}
	p := place{oid: now.oid, id: cdc.TableID{Namespace: rows[0][0], Name: rows[0][1]}, hidden: rows[0][2] == "t", columns: map[string]string{}}
	var names []string
	for _, a := range now.attributes {
		names = append(names, a.name)
	}
	former := names
	if p.oid == int64(t.oid) && slices.ContainsFunc(names, func(name string) bool { return !hasAttribute(t.attributes, name) }) {
		former, err = s.formerNames(ctx, t, names)
	}
	for i, name := range former {
		p.columns[name] = names[i]
	}
	return p, err
}

// completeWithStandIns reads columns of s.after, and reports to the emitter those that keep their stand-in.
func (s *stream) completeWithStandIns(ctx context.Context, t *loggedTable, columns []int) error {
	cause, err := s.readPresent(ctx, t, columns)
	if err != nil {
		return err
	}
	standIns := &s.emitter.StandIns
	for _, i := range s.countUnread(t, columns) {
		standIns.Columns = append(standIns.Columns, t.attributes[i].name)
	}
	if cause != "" && standIns.Columns != nil {
		standIns.Loss = fmt.Errorf("an update of %s would erase the unchanged TOAST value of %s in copies, because the log omits it and %s. "+
			"To go on with a placeholder for such values, which consumers must not store, set unavailable.value.placeholder. "+
			"With REPLICA IDENTITY FULL, the log has them for later updates", t.id, someNames(standIns.Columns), cause)
	}
	return nil
}

// readPresent fills columns of s.after from the row as it is now. The cause is empty unless copies need a value that it has not found.
func (s *stream) readPresent(ctx context.Context, t *loggedTable, columns []int) (cause string, err error) {
	result, err := s.selectPresent(ctx, t, t.place(), columns)
	if err != nil || (result.Err == nil && len(result.Rows) == 1) {
		return "", err
	}
	now, err := s.locate(ctx, t)
	if err != nil || now.oid == 0 {
		return "", err
	}
	if result.Err != nil || now.oid != int64(t.oid) || now.id != t.id {
		result, err = s.selectPresent(ctx, t, now, columns)
	}
	switch {
	case err != nil:
		return "", err
	case result.Err != nil:
		return "the table cannot be read (" + result.Err.Error() + "); remove that cause if you can", nil
	case len(result.Rows) == 1:
		return "", nil
	case len(result.Rows) > 1 || !result.CommandTag.Select():
		return "has no key that identifies the row now", nil
	case now.hidden:
		return "row-level security may hide the row; give the user BYPASSRLS or a policy with USING (true)", nil
	case s.Skips("d"):
		return "the row is gone, which skipped.operations keeps from consumers", nil
	}
	return "", nil
}

// selectPresent reads columns whatever their type is now. A text that the logged type cannot hold fails when it is converted.
func (s *stream) selectPresent(ctx context.Context, t *loggedTable, from place, columns []int) (*pgconn.Result, error) {
	q := rowQuery{from: from, key: t.identifying}
	if t.identity == 'f' || len(q.key) == 0 {
		q.key = t.relation.key // a partition has another identity than this root
	}
	if slices.ContainsFunc(q.key, func(name string) bool { return from.column(name) == "" }) {
		return new(pgconn.Result), nil
	}
	for _, i := range columns {
		expression := "NULL"
		if name := from.column(t.attributes[i].name); name != "" {
			expression = quote(name)
		}
		q.list = append(q.list, expression)
	}
	return s.selectUnchanged(ctx, t, q, columns)
}

// useStandIns replaces the placeholders by values that any consumer can store: null, or in a required column its
// default or an empty value. The columns of the key get none.
func (r *relation) useStandIns() {
	for i := range r.plans {
		plan := &r.plans[i]
		plan.standsIn = !slices.Contains(r.Key, i)
		plan.unchanged = connect.Value{}
		if !plan.standsIn || plan.absent.IsNull() {
			continue
		}
		plan.unchanged = plan.absent
		if r.Columns[i].Schema.Name() == "io.debezium.data.Json" && plan.absent.Text() == "" {
			plan.unchanged = connect.StringValue("{}")
		}
	}
}

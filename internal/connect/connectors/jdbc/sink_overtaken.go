package jdbc

import (
	"context"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/jdbc/dialect"
)

// isInsertedAlready reports whether an insert was refused only because its table has exactly that row, and refers to
// itself. Rows of such a table overtake one that waits for its parent, and the offsets stay at that one, so a restart
// repeats them. A row that differs, or that the server cannot compare, stays a duplicate.
func (s *sink) isInsertedAlready(ctx context.Context, records []connect.Record, failure error) (bool, error) {
	if len(records) != 1 || len(s.rows) != 1 || !isRefusal(failure) || !s.repeatsKey(s.rows[0].plan, failure) {
		return false, nil
	}
	shape, err := s.shapeOf(ctx, &records[0])
	if shape == nil || !shape.table.RefersToItself() {
		return false, err
	}
	sql, params, ok := s.writer.selectRow(s.rows[0])
	if !ok {
		return false, nil
	}
	rows, err := dialect.QueryAll(ctx, s.conn, sql, params...)
	if err != nil && !isUnsupported(err) {
		return false, err
	}
	return err == nil && len(rows) > 0, nil
}

// selectRow returns a query that finds a row with all values of a record, or false if one does not fit its column.
func (w *statementWriter) selectRow(r row) (sql string, params []dialect.Param, ok bool) {
	var terms []string
	for i, name := range w.quoteColumns(r.plan.fields) {
		f := &r.plan.fields[i]
		param, err := w.encoder.Encode(f.format, w.nulls.Resolve(f.of(r.record)), &f.column)
		if err != nil {
			return "", nil, false
		}
		if param.Kind == dialect.ParamNull {
			terms = append(terms, name+" IS NULL")
			continue
		}
		params = append(params, param)
		terms = append(terms, name+" = "+w.dialect.Placeholder(len(params), &f.column))
	}
	return "SELECT 1 FROM " + r.plan.table.Quoted(w.db.Dialect) + " WHERE " + strings.Join(terms, " AND ") + " LIMIT 1", params, true
}

package jdbc

import "context"

// truncatePlan is not cached, since truncates are rare.
func (s *sink) truncatePlan(ctx context.Context, topic string, e event) (*plan, error) {
	table, err := s.tableFor(topic, e)
	if err != nil {
		return nil, err
	}
	columns, err := s.conn.columns(ctx, table)
	switch {
	case err != nil:
		return nil, err
	case len(columns) > 0:
		return &plan{table: table, truncate: true}, nil
	case s.autoCreate:
		return &s.skip, nil
	}
	return nil, fatalf("table %s does not exist; create it or set schema.evolution=basic", table)
}

// writeTruncate commits the pending rows, and then the truncate in a transaction of its own (invariant 6).
// On MySQL, TRUNCATE would commit them, and they would be written twice if a later row failed.
func (s *sink) writeTruncate(ctx context.Context, truncate row) error {
	err := s.write(ctx, s.pending)
	s.pending = s.pending[:0]
	if err != nil {
		return err
	}
	rows := []row{truncate}
	err = s.commit(ctx, rows, rows)
	if isBadRecord(err) { // such as a foreign key; skipping the event would keep all rows
		return fatalf("emptying table %s: %v", truncate.plan.table, err)
	}
	return err
}

// truncate empties a table. MySQL's TRUNCATE would commit the offsets before it has any effect, against invariant 5.
func (w *statementWriter) truncate(ctx context.Context, table tableName) error {
	command := "TRUNCATE TABLE "
	if !w.postgres() && w.offsetsTableName != "" {
		command = "DELETE FROM "
	}
	return w.conn.queue(ctx, command+table.quoted(w.db.Dialect), nil)
}

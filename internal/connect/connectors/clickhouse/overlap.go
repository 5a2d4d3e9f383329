package clickhouse

import "context"

// overlap lets a task read the next window of a backlog while the server stores the last one. Only an insert that
// succeeds bypasses Deliver; a refused one is left to it.
type overlap struct {
	// allowed is set during a drain that may leave its last insert running.
	allowed bool
	// mayHold is set once the worker may hold a refused record, which only Deliver keeps in order with later ones.
	mayHold bool
	// running is the insert of the lane's only group, or nil.
	running *runningInsert
}

type runningInsert struct {
	table  *table
	cancel context.CancelFunc
	result chan error
}

// canOverlap reports whether the lane's first group, which is encoded, may be left running (invariant 8).
func (s *sink) canOverlap(l *lane) bool {
	return s.overlap.allowed && !s.overlap.mayHold && !s.exactlyOnce && len(l.groups) == 1 && len(l.waiting) == 0 && s.encoded > 0
}

// startInsert sends the lane's group. The body belongs to the insert until awaitInsert returns.
func (s *sink) startInsert(ctx context.Context, l *lane, t *table) error {
	records := l.groups[0].records
	f := s.formatOf(records[0].Value)
	settings, err := s.announce(ctx, t, f, records)
	if err != nil {
		return err
	}
	if err := s.task.Confirm(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	insert := &runningInsert{table: t, cancel: cancel, result: make(chan error, 1)}
	s.overlap.running = insert
	server := s.catalog.server
	body := s.body
	go func() { insert.result <- server.Exec(ctx, t.insertStatement(f), settings, body) }()
	return nil
}

// awaitInsert ends the running insert. Unless it has succeeded, its group stays in the lane.
func (s *sink) awaitInsert(ctx context.Context, l *lane) error {
	insert := s.overlap.running
	err := <-insert.result
	insert.cancel()
	s.overlap.running = nil
	if err == nil {
		l.setFirstGroup(nil)
		return nil
	}
	s.body = nil // The transport may still read it.
	s.overlap.allowed = false
	if isRefusal(err) {
		return nil
	}
	return s.explain(ctx, insert.table, err)
}

// abandonInsert returns when no insert is running.
func (s *sink) abandonInsert() {
	if insert := s.overlap.running; insert != nil {
		insert.cancel()
		<-insert.result //nolint:errcheck // the insert is abandoned
		s.overlap.running = nil
	}
}

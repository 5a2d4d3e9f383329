package mysql

import (
	"bytes"
	"errors"
	"fmt"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
)

// maxMappedTables bounds the plans that a stream keeps. It forgets all of them at the limit.
const maxMappedTables = 1 << 14

// tableMaps holds what a stream has derived from table maps.
type tableMaps struct {
	byName map[string]*mappedTable
	byID   map[uint64]*mappedTable // those of the current transaction

	// changed is the table of the current row event, and cells the last image that was read.
	changed *mappedTable
	scratch cdc.Scratch
	cells   [][]byte
}

type mappedTable struct {
	id       cdc.TableID
	captured bool
	// layout is the table map that stored and plan were made for.
	layout []byte
	stored *binlog.Table
	// plan is nil if the table is not captured, or if its changes are dropped for the cause in dropped.
	plan    *plan
	dropped error
	// emittedIn is the stream's count of transactions at the table's last row event.
	emittedIn int64
}

func (s *stream) handleTableMap(e *binlog.Event) error {
	m, err := e.TableMap()
	if err != nil {
		return err
	}
	if s.byID == nil || len(s.byName) >= maxMappedTables {
		s.byName = map[string]*mappedTable{}
	}
	if s.byID == nil {
		s.byID = map[uint64]*mappedTable{}
	}
	t := s.byName[string(m.QualifiedName)]
	if t == nil {
		t = &mappedTable{id: cdc.TableID{Namespace: string(m.Database), Name: string(m.Name)}}
		t.captured, err = s.config.captures(t.id)
		if err != nil {
			return err
		}
		s.byName[string(m.QualifiedName)] = t
	}
	s.byID[m.ID] = t
	if !t.captured || bytes.Equal(t.layout, m.Layout) {
		return nil
	}
	t.layout = bytes.Clone(m.Layout)
	t.plan = nil
	t.dropped = nil
	t.stored, err = binlog.ParseTable(m.Layout, s.server.flavor)
	if err != nil {
		return connect.Fatal(fmt.Errorf("table %s at %v: %w", t.id, s.decoder.Position, err))
	}
	t.plan, err = s.planRows(t.id, t.stored, binlog.Position{File: s.decoder.Position.File, Offset: e.Start})
	if unknown, ok := errors.AsType[unknownColumns](err); ok {
		t.dropped = fmt.Errorf("the columns of %s at %v cannot be determined: %s, and the binlog has no column names. Set binlog_row_metadata=FULL on the server. "+
			"That applies to later changes only, so also reset the connector's offset for a new snapshot", t.id, s.decoder.Position, unknown)
		return s.dropChanges(t.dropped)
	}
	return err
}

// dropChanges applies inconsistent.schema.handling.mode. If it returns nil, the caller counts the changes.
func (s *stream) dropChanges(cause error) error {
	switch s.config.onUnknownRows {
	case "fail":
		return connect.Fatal(fmt.Errorf("%w; inconsistent.schema.handling.mode=warn drops such changes", cause))
	case "warn":
		s.log.Warn("changes are dropped", "cause", cause.Error())
	}
	return nil
}

// forgetPlans makes the next table map of a table, or of all in a database, derive a new plan.
func (s *stream) forgetPlans(name ddl.Name) {
	for _, t := range s.byName {
		if t.id.Namespace == name.Database && (t.id.Name == name.Table || name.Table == "") {
			t.layout = nil
		}
	}
}

func (s *stream) handleRows(b *trackedBatch, e *binlog.Event) error {
	t := s.byID[e.TableID()]
	if t == nil {
		return connect.Fatal(fmt.Errorf("the row event before %v has no table map; the offset must be the start of a transaction", s.decoder.Position))
	}
	if t.dropped != nil {
		return s.skipRows(t, e, t.dropped)
	}
	if t.plan == nil {
		return nil
	}
	if err := s.checkResolved(t); err != nil {
		return err
	}
	s.noteEmitted(t)
	if !s.tx.compressed {
		s.emitter.StartPosition()
	}
	s.emitter.SharesPosition = true
	counted := s.config.common.Transactions() || s.tx.compressed
	if s.emitter.Replaying && !counted {
		return nil
	}
	rows, err := s.decoder.Rows(e)
	if err != nil {
		return err
	}
	if err := s.checkImages(t, e, &rows); err != nil {
		return err
	}
	s.setEventSource(t.id, e)
	s.tx.changes = true
	s.changed = t
	for s.tx.row = 0; len(rows.Data) > 0; s.tx.row++ {
		if s.tx.events == s.tx.skip.events {
			s.emitter.Replaying = s.tx.row < s.tx.skip.rows
		}
		s.emitter.Source.Fields[sourceRow] = connect.Int32Value(int32(s.tx.row))
		if err := s.emitRow(b, t, e.Type, &rows); err != nil && !errors.Is(err, cdc.ErrDropped) {
			return err
		}
	}
	s.tx.row = 0
	return nil
}

// checkImages finds rows that a session has logged with settings of its own.
func (s *stream) checkImages(t *mappedTable, e *binlog.Event, rows *binlog.Rows) error {
	if rows.Columns != len(t.stored.Columns) {
		return binlog.ErrMalformed
	}
	needs := ""
	for i := range t.plan.Columns {
		if t.plan.Needs(i) && (!binlog.IsSet(rows.Present[0], i) || !binlog.IsSet(rows.Present[1], i)) {
			needs = "binlog_row_image=FULL"
		}
	}
	if e.Type == binlog.PartialUpdateEvent {
		needs = "binlog_row_value_options=''"
	}
	if needs == "" {
		return nil
	}
	rows.Data = nil
	cause := fmt.Errorf("a change of %s before %v lacks some values; every session needs %s", t.id, s.decoder.Position, needs)
	if err := s.dropChanges(cause); err != nil {
		return err
	}
	return s.skipRows(t, e, cause)
}

// skipRows counts the changes of a row event that is dropped. Rows that cannot be told apart count as one.
func (s *stream) skipRows(t *mappedTable, e *binlog.Event, cause error) error {
	rows, unreadable := s.decoder.Rows(e)
	for {
		if err := s.emitter.Skip(t.id, cause); err != nil {
			return err
		}
		if unreadable != nil || e.Type == binlog.PartialUpdateEvent || rows.Columns != len(t.stored.Columns) {
			return nil
		}
		unreadable = s.readCells(t, &rows, 0)
		if unreadable == nil && e.Type == binlog.UpdateRowsEvent {
			unreadable = s.readCells(t, &rows, 1)
		}
		if unreadable != nil || len(rows.Data) == 0 {
			return nil
		}
	}
}

func (s *stream) emitRow(b *trackedBatch, t *mappedTable, kind binlog.EventType, rows *binlog.Rows) error {
	defer s.emitter.ForgetAltered()
	s.scratch.Reset()
	first, err := s.readImage(t, rows, 0)
	switch {
	case kind == binlog.UpdateRowsEvent && errors.Is(err, cdc.ErrDropped):
		return s.readCells(t, rows, 1)
	case err != nil:
		return err
	case kind == binlog.UpdateRowsEvent:
		second, err := s.readImage(t, rows, 1)
		if err != nil {
			return err
		}
		return s.emitter.Update(b, t.plan.Table, first, second)
	case kind == binlog.WriteRowsEvent:
		return s.emitter.Create(b, t.plan.Table, first)
	}
	return s.emitter.Delete(b, t.plan.Table, first)
}

func (s *stream) readImage(t *mappedTable, rows *binlog.Rows, image int) ([]connect.Value, error) {
	if err := s.readCells(t, rows, image); err != nil {
		return nil, err
	}
	return t.plan.decode(&s.scratch, s.cells, t.plan.fromBinlog)
}

// readCells splits the next image into s.cells.
func (s *stream) readCells(t *mappedTable, rows *binlog.Rows, image int) error {
	if len(s.cells) < rows.Columns {
		s.cells = make([][]byte, rows.Columns)
	}
	return rows.Next(t.stored, image, s.cells)
}

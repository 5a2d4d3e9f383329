package mysql

import (
	"testing"

	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
)

func TestOffsetStaysAtTheStartOfAnOpenTransaction(t *testing.T) {
	s := &stream{source: offline(t), started: true, tx: transaction{open: true}}
	s.decoder.Position = binlog.Position{File: "b.1", Offset: 500}
	s.advance(true)
	if s.offset.position.Offset != 0 {
		t.Errorf("a heartbeat has moved the offset to %v", s.offset.position)
	}
}

func TestDroppedDatabaseForgetsTheColumnsOfAllItsTables(t *testing.T) {
	s := new(stream)
	s.byName = map[string]*mappedTable{}
	for _, database := range []string{"d", "other"} {
		s.byName[database] = &mappedTable{id: cdc.TableID{Namespace: database, Name: "t"}, layout: []byte{1}}
	}
	s.forgetPlans(ddl.Name{Database: "d"})
	if s.byName["d"].layout != nil || s.byName["other"].layout == nil {
		t.Error("the wrong tables are forgotten")
	}
}

package mysql

import (
	"testing"

	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
)

func TestStatementDoesNotApplyToADefinitionThatAlreadyReflectsIt(t *testing.T) {
	id := cdc.TableID{Namespace: "d", Name: "t"}
	for end, applies := range map[int64]bool{99: false, 100: false, 101: true} {
		known := &definition{table: new(ddl.Table), since: binlog.Position{File: "log.000001", Offset: 100}}
		c := &catalog{tables: map[cdc.TableID]*definition{id: known}}
		taken := c.take(id, binlog.Position{File: "log.000001", Offset: end})
		if (taken != nil) != applies || (c.tables[id] == nil) != applies {
			t.Errorf("a statement that ends at %d takes %v and leaves %v", end, taken, c.tables[id])
		}
	}
}

func TestTableThatIsCreatedLikeAnotherHasItsOwnCopyOfTheColumns(t *testing.T) {
	model := ddl.Parse("create table a (id int primary key, v int)", "d", 0)[0].Table
	known := &definition{table: model, since: binlog.Position{File: "log.000001", Offset: 100}}
	c := &catalog{tables: map[cdc.TableID]*definition{{Namespace: "d", Name: "a"}: known}}
	table, err := c.created(&ddl.Parse("create table b like a", "d", 0)[0], binlog.Position{File: "log.000001", Offset: 200})
	if err != nil || table == nil || len(table.Columns) != 2 || &table.Columns[0] == &model.Columns[0] {
		t.Errorf("the table is %+v (%v)", table, err)
	}
}

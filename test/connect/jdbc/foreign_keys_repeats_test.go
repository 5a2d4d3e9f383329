package jdbc

import (
	"slices"
	"testing"

	"barnabas/connect"
	"barnabas/test/connect/pipeline"
)

func TestCopySurvivesTheCrashOfASourceWithoutTransactions(t *testing.T) {
	if testing.Short() {
		t.Skip("it kills a worker for each database")
	}
	p := pipeline.Start(t, 1, "exactly.once.source.support=disabled", "offset.flush.interval.ms=600000")
	onEach(t, func(d db) {
		s := newShop(d, p)
		s.sql(s.insert("carts", 1, 200, "i") + s.insert("cart_items", 1, 300, "1 + i % 200") + s.insert("annotations", 1, 300, "i") + s.insert("bonuses", 1, 50, "i"))
		topics := s.createTopics(s.name)
		s.capture(1, s.name, shopTableNames)
		s.addCopy(topics, debeziumByKey)
		s.addCopy(topics, confluentOfEvents, []string{"exactly.once.offsets.table=offsets"})
		s.addCopy(s.createTopics(s.name+"flat"), confluentByKey)
		s.capture(2, s.name+"flat", shopTableNames, append(unwraps, "transforms=unwrap")...)
		s.awaitCopies("the first load")
		s.sql("DELETE FROM carts WHERE id = 199; INSERT INTO carts VALUES (3000, 3000), (199, 199); UPDATE cart_items SET cart = 199 WHERE id = 120")
		s.crashAfterCopies(2001)
		s.recreateCarts(1)
		s.crashAfterCopies(2002)
	})
}

// crashAfterCopies kills the worker once the copies are complete. They get the given cart only after what the source repeats.
func (s *shop) crashAfterCopies(cart int) {
	s.Helper()
	s.awaitCopies("before a kill of the worker")
	s.must(s.worker.Kill())
	s.must(s.worker.Start())
	s.sql(s.insert("carts", cart, cart, "i"))
	s.awaitCopies("after a kill of the worker")
}

func TestParentKeepsItsChildrenWhenAKeyOfAnyTypeChanges(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a worker")
	}
	p := pipeline.Start(t, 1)
	onEach(t, func(d db) {
		s := newShop(d, p)
		columns := "u " + d.either("uuid", "char(36)") + ", n decimal(25, 2), dt date, ts datetime(6), b " + d.either("bytea", "varbinary(9)") + ", txt varchar(9)"
		const key = "(u, n, dt, ts, b, txt)"
		link := "CREATE TABLE shelves (" + columns + ", PRIMARY KEY " + key + "); DROP TABLE bonuses; CREATE TABLE bonuses (id int PRIMARY KEY, " + columns +
			", FOREIGN KEY " + key + " REFERENCES shelves " + key + " ON DELETE CASCADE ON UPDATE CASCADE);" +
			"ALTER TABLE annotations ADD bonus int; ALTER TABLE annotations ADD FOREIGN KEY (bonus) REFERENCES bonuses (id) ON DELETE CASCADE;"
		s.sql(link)
		tables := append(slices.Clone(shopTableNames), "shelves")
		for i, precision := range []string{"adaptive_time_microseconds", "connect"} {
			prefix := s.name + precision
			topics := append(s.createTopics(prefix), s.createTopic(prefix, "shelves"))
			s.addCopy(topics, [][]string{debeziumByKey, confluentOfEvents}[i])
			s.copies[i].sql(link + "GRANT SELECT, INSERT, UPDATE, DELETE ON shelves TO " + s.name + "; GRANT SELECT, INSERT, UPDATE, DELETE ON bonuses TO " + s.name)
			s.capture(i+1, prefix, tables, "time.precision.mode="+precision)
		}
		s.sql("INSERT INTO shelves VALUES ('00000000-0000-0000-0000-000000000001', 1, '2020-01-02', '2020-01-02 03:04:05', 'a', 'a');" +
			"INSERT INTO bonuses SELECT 1, shelves.* FROM shelves; INSERT INTO annotations VALUES (1, NULL, 1)")
		s.awaitCopies("the first load")
		s.sql(`UPDATE shelves SET u = '00000000-0000-0000-0000-000000000002', n = 12345678901234567890.12, dt = '1970-01-01', ts = '2021-01-02 03:04:05.678', b = 'b', txt = 'a"b'`)
		s.awaitCopies("the change of the key")
	})
}

func TestRepeatedInsertIsNoDuplicateInATableThatRefersToItself(t *testing.T) {
	nodes := newShape(field("id", connect.Int32, false), field("name", connect.String, true), field("parent", connect.Int32, true))
	node := func(id int, name, parent any) connect.Record {
		return connect.Record{Value: nodes.of(id, name, parent)}
	}
	onEach(t, func(d db) {
		d.sql(`CREATE TABLE t (id int PRIMARY KEY, name varchar(9), parent int, FOREIGN KEY (parent) REFERENCES t (id));
			CREATE TABLE leaf (id int PRIMARY KEY, name varchar(9), parent int, FOREIGN KEY (parent) REFERENCES t (id));
			INSERT INTO t VALUES (1, NULL, NULL), (2, 'b', 1); INSERT INTO leaf VALUES (1, NULL, NULL)`)
		d.openSink("insert.mode=insert", "exactly.once.offsets.table=offsets").put(node(3, "c", 2), node(1, nil, nil), node(2, "b", 1))
		d.expect("SELECT id FROM t ORDER BY id", "1;2;3")
		d.expect("SELECT next_offset FROM offsets", "3")
		for _, other := range []connect.Record{node(2, "x", 1), node(2, nil, 1)} {
			d.expectError(d.openSink("insert.mode=insert").try(other), true, "uplicate")
		}
		d.expectError(d.openSink("insert.mode=insert", "table.name.format=leaf").try(node(1, nil, nil)), true, "uplicate")
	})
}

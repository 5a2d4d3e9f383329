package jdbc

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/internal/connect/connectors/connectortest"
)

// openWithRetries opens a tolerant sink with the default retries. wait lets one backoff pass.
func (d db) openWithRetries(settings ...string) (s *sink, wait func()) {
	now := time.Unix(0, 0)
	worker := &connectortest.Sink{Now: func() time.Time { return now }}
	worker.Tolerate = true
	s = d.openSinkOn(worker, append([]string{"max.retries=10"}, settings...)...)
	return s, func() {
		now = now.Add(3 * time.Second)
		s.put()
	}
}

func TestRefusalThatDependsOnTheDatabaseIsRepeated(t *testing.T) {
	onEach(t, func(d db) {
		for i, c := range []struct{ name, before, remedy string }{
			{name: "foreign key", remedy: "INSERT INTO p@ VALUES (7)",
				before: "CREATE TABLE p@ (id int PRIMARY KEY); INSERT INTO p@ VALUES (1), (2); CREATE TABLE t@ (id int PRIMARY KEY, name text, FOREIGN KEY (id) REFERENCES p@ (id))"},
			{name: "another unique index", remedy: "DELETE FROM t@ WHERE id = 9",
				before: "CREATE TABLE t@ (id int PRIMARY KEY, name varchar(9) UNIQUE); INSERT INTO t@ VALUES (9, 'late')"},
			{name: "partition", before: "CREATE TABLE t@ (id int PRIMARY KEY, name text) PARTITION BY RANGE (id)" +
				d.either("; CREATE TABLE a@ PARTITION OF t@ FOR VALUES FROM (0) TO (5)", " (PARTITION a VALUES LESS THAN (5))"),
				remedy: d.either("CREATE TABLE b@ PARTITION OF t@ DEFAULT", "ALTER TABLE t@ ADD PARTITION (PARTITION b VALUES LESS THAN (9))")},
			{name: "trigger", remedy: "DROP TRIGGER g@" + d.either(" ON t@", ""), before: "CREATE TABLE t@ (id int PRIMARY KEY, name text);" + d.either(
				"CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN IF NEW.id = 7 THEN RAISE data_exception; END IF; RETURN NEW; END';"+
					"CREATE TRIGGER g@ BEFORE INSERT ON t@ FOR EACH ROW EXECUTE FUNCTION f()",
				"\nDELIMITER //\nCREATE TRIGGER g@ BEFORE INSERT ON t@ FOR EACH ROW IF NEW.id = 7 THEN SIGNAL SQLSTATE '45000'; END IF//")},
		} {
			named := strings.NewReplacer("@", fmt.Sprint(i)).Replace
			for _, mode := range []string{"insert", "upsert"} {
				if mode == "insert" && c.name == "another unique index" { // That row is bad at once; see the next test.
					continue
				}
				d.sql(named("DROP TABLE IF EXISTS t@; DROP TABLE IF EXISTS p@;" + d.either("DROP FUNCTION IF EXISTS f;", "") + c.before))
				s, wait := d.openWithRetries(named("table.name.format=t@"), "insert.mode="+mode, "pk.mode=record_key")
				s.put(item(1, "a"), item(7, "late"), item(2, "b"))
				wait()
				d.sql(named(c.remedy))
				wait()
				if len(s.worker.Rejected) > 0 {
					d.Errorf("%s, %s: %v", c.name, mode, causes(s))
				}
				d.expect(named("SELECT id FROM t@ ORDER BY id"), "1;2;7")
			}
		}
	})
}

func TestRefusalOfTheRecordItselfIsNotRepeated(t *testing.T) {
	onEach(t, func(d db) {
		for _, c := range []struct{ key, mode string }{{"PRIMARY KEY", "none"}, {"UNIQUE", "record_key"}, {"UNIQUE", "none"}} {
			d.sql("DROP TABLE IF EXISTS t; CREATE TABLE t (id int, name varchar(3) NOT NULL CHECK (name <> 'no'), CONSTRAINT k " + c.key + " (id))")
			s, _ := d.openWithRetries("pk.mode=" + c.mode)
			s.put(item(1, "a"), item(1, "b"), item(2, nil), item(3, "no"), item(4, "long"))
			if len(s.worker.Rejected) != 4 || s.worker.Holds() {
				d.Errorf("%s: rejected %v", c.key, causes(s))
			}
		}
	})
}

package jdbc

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/connectors/jdbc"
	"barnabas/internal/connect/foreignkey"
	"barnabas/test/connect/pipeline"
	"barnabas/test/kit"
)

// The snapshot reads these tables in the order of their names, so each child comes before its parent.
const shopTables = `CREATE TABLE carts (id int PRIMARY KEY, code int NOT NULL UNIQUE);
	CREATE TABLE cart_items (id int PRIMARY KEY, cart int NOT NULL, FOREIGN KEY (cart) REFERENCES carts (id) ON DELETE CASCADE ON UPDATE CASCADE);
	CREATE TABLE annotations (id int PRIMARY KEY, item int, FOREIGN KEY (item) REFERENCES cart_items (id) ON DELETE SET NULL);
	CREATE TABLE bonuses (id int PRIMARY KEY, code int, FOREIGN KEY (code) REFERENCES carts (code) ON DELETE CASCADE ON UPDATE CASCADE);`

var shopTableNames = []string{"annotations", "bonuses", "cart_items", "carts"}

// shop is a source database, and a copy with the same foreign keys for each sink.
type shop struct {
	db
	worker *kit.Worker
	admin  *client.Admin
	copies []db
}

func newShop(d db, p *pipeline.Pipeline) *shop {
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": p.Bootstrap})
	d.must(err)
	d.Cleanup(func() { d.must(admin.Close()) })
	d.sql(shopTables + "CREATE USER " + d.name + d.either(" PASSWORD '", " IDENTIFIED BY '") + d.server.Password + "'")
	return &shop{db: d, worker: p.Workers[0], admin: admin}
}

// insert adds the rows from first to last. In values, i is the row's id.
func (s *shop) insert(table string, first, last int, values string) string {
	const digits = "(SELECT 0 AS d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 UNION SELECT 8 UNION SELECT 9)"
	return fmt.Sprintf("INSERT INTO %s SELECT i, %s FROM (SELECT %d + a.d + 10 * b.d + 100 * c.d + 1000 * e.d AS i FROM %[5]s a, %[5]s b, %[5]s c, %[5]s e) n WHERE i <= %[4]d ORDER BY i;",
		table, values, first, last, digits)
}

func (s *shop) put(name string, settings ...string) {
	s.Helper()
	const json = "org.apache.kafka.connect.json.JsonConverter"
	s.must(s.worker.Put(name, pipeline.With(map[string]string{"key.converter": json, "value.converter": json}, settings...)))
	s.Cleanup(func() { s.must(s.worker.Delete(name)) })
}

// createTopics returns the topics of a capture with the prefix.
func (s *shop) createTopics(prefix string) (topics []string) {
	for _, table := range shopTableNames {
		topics = append(topics, s.createTopic(prefix, table))
	}
	return topics
}

func (s *shop) createTopic(prefix, table string) string {
	topic := prefix + "." + s.schema() + "." + table
	s.must(s.admin.CreateTopics(s.Context(), client.NewTopic{Name: topic, Partitions: 2}))
	return topic
}

func (s *shop) capture(id int, prefix string, tables []string, settings ...string) {
	name := fmt.Sprint(s.name, "_capture", id)
	own := []string{"connector.class=io.debezium.connector.postgresql.PostgresConnector", "database.dbname=" + s.name, "slot.name=" + name, "publication.name=" + name}
	if !s.postgres() {
		class := map[string]string{"mariadb": "mariadb.MariaDbConnector", "mysql": "mysql.MySqlConnector"}[s.server.Kind]
		own = []string{"connector.class=io.debezium.connector." + class, fmt.Sprint("database.server.id=", 100*int(databases.Load())+id), "include.schema.changes=false"}
	}
	s.put(name, slices.Concat(own, settings, []string{"database.hostname=" + s.server.Host, fmt.Sprint("database.port=", s.server.Port), "database.user=" + s.server.User,
		"database.password=" + s.server.Password, "topic.prefix=" + prefix, "table.include.list=" + s.schema() + "." + strings.Join(tables, ","+s.schema()+".")})...)
}

var (
	unwraps        = []string{"transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState", "transforms.unwrap.delete.tombstone.handling.mode=tombstone"}
	confluentByKey = []string{"connector.class=io.confluent.connect.jdbc.JdbcSinkConnector", "pk.mode=record_key", "transforms=route",
		"transforms.route.type=org.apache.kafka.connect.transforms.RegexRouter", `transforms.route.regex=.*\.(.*)`, "transforms.route.replacement=$1"}
	confluentOfEvents = slices.Concat(confluentByKey, unwraps, []string{"transforms=unwrap,route"})
	debeziumByKey     = []string{"connector.class=" + debeziumSink, "primary.key.mode=record_key", "collection.name.format=${source.table}"}
	withDeadLetters   = []string{"errors.tolerance=all", "errors.deadletterqueue.topic.name=dead", "errors.deadletterqueue.topic.replication.factor=1"}
)

// addCopy starts a sink whose user may only read and write rows.
func (s *shop) addCopy(topics []string, settings ...[]string) {
	target := db{T: s.T, server: s.server, name: fmt.Sprint(s.name, "_copy", len(s.copies))}
	s.sql("CREATE DATABASE " + target.name)
	target.sql(shopTables + "CREATE TABLE offsets (connector varchar(99), topic varchar(99), topic_partition int, topic_id varchar(99), next_offset bigint, " +
		"PRIMARY KEY (connector, topic, topic_partition)); GRANT SELECT, INSERT, UPDATE, DELETE ON " + s.either("ALL TABLES IN SCHEMA public", target.name+".*") + " TO " + s.name)
	s.copies = append(s.copies, target)
	s.put(target.name, append(slices.Concat(settings...), "topics="+strings.Join(topics, ","), "insert.mode=upsert", "delete.enabled=true",
		"connection.url="+s.server.URL(target.name), "connection.user="+s.name, "connection.password="+s.server.Password)...)
}

func (s *shop) addCopiesOfEachKind(topics []string) {
	s.addCopy(topics, confluentOfEvents)
	s.addCopy(topics, confluentOfEvents, withDeadLetters, []string{"exactly.once.offsets.table=offsets"})
	s.addCopy(topics, debeziumByKey)
	s.addCopy(topics, debeziumByKey, withDeadLetters)
}

func (d db) shopRows() string {
	return d.sql("SELECT * FROM " + strings.Join(shopTableNames, " ORDER BY id; SELECT * FROM ") + " ORDER BY id")
}

// linesBesides returns the first few lines of a text that another lacks.
func linesBesides(text, other string) []string {
	others := strings.Split(other, "\n")
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return slices.Contains(others, line) })
	return lines[:min(len(lines), 10)]
}

// awaitCopies waits for as long as a copy changes.
func (s *shop) awaitCopies(step string) {
	s.Helper()
	want := s.shopRows()
	for _, target := range s.copies {
		changedAt := time.Now()
		for last := ""; last != want; {
			got := target.shopRows()
			if got != last {
				changedAt = time.Now()
			}
			last = got
			status, err := s.worker.Status(target.name)
			hasFailed := len(status.Tasks) > 0 && status.Tasks[0].State == "FAILED"
			if hasFailed || time.Since(changedAt) > testwait.Limit {
				s.Fatalf("%s: %s has %d rows, and the source %d; it lacks %q and has %q besides; its status is %+v (%v)", step, target.name,
					strings.Count(got, "\n"), strings.Count(want, "\n"), linesBesides(want, got), linesBesides(got, want), status, err)
			}
			if got != want {
				time.Sleep(500 * time.Millisecond)
			}
		}
	}
}

func (s *shop) setCopies(action, state string, tasks int) {
	for _, target := range s.copies {
		s.must(s.worker.Set(target.name, action))
		s.must(s.worker.WaitState(target.name, state, tasks))
	}
}

// recreateCarts deletes 20 carts, and inserts them again with new children. It also moves an item out of a cart that
// it then deletes, gives a cart's code to another cart, and changes the keys of some carts. Last, it moves an old item
// into a cart that it has deleted and inserted again.
func (s *shop) recreateCarts(round int) {
	first := 100_000 * round
	s.sql("BEGIN; DELETE FROM carts WHERE id <= 20;" + s.insert("carts", 1, 20, "i") + s.insert("cart_items", first, first+19, "1 + i % 20") +
		s.insert("annotations", first, first+19, "i") + s.insert("bonuses", first, first+19, "1 + i % 20") +
		fmt.Sprintf("UPDATE cart_items SET cart = 30 WHERE id = %d; DELETE FROM carts WHERE id = 1; UPDATE carts SET code = %[1]d WHERE id = 30;", first) +
		fmt.Sprintf("UPDATE carts SET code = %d WHERE id = 2; INSERT INTO carts VALUES (1, 2); INSERT INTO bonuses VALUES (%[1]d, 2);", first+50) +
		fmt.Sprintf("UPDATE carts SET id = id + 1000 WHERE id BETWEEN %d AND %d;", 40+10*round, 45+10*round) +
		fmt.Sprintf("DELETE FROM carts WHERE id = %d; INSERT INTO carts VALUES (%[1]d, %[1]d); UPDATE cart_items SET cart = %[1]d WHERE id = %d; COMMIT", 150+round, 170+round))
}

func TestCopyWithForeignKeysEqualsItsSource(t *testing.T) {
	p := pipeline.Start(t, 1)
	onEach(t, func(d db) {
		s := newShop(d, p)
		items := 7000 // more than wait in a task's queue
		if testing.Short() {
			items = 300
		}
		s.sql(s.insert("carts", 1, 200, "i") + s.insert("cart_items", 1, items, "1 + i % 200") + s.insert("annotations", 1, 300, "i") + s.insert("bonuses", 1, 50, "i"))
		topics := s.createTopics(s.name)
		s.capture(1, s.name, shopTableNames)
		s.addCopiesOfEachKind(topics)
		s.addCopy(topics, debeziumByKey, []string{"tasks.max=3"})
		s.addCopy(s.createTopics(s.name+"flat"), confluentByKey)
		s.capture(2, s.name+"flat", shopTableNames, append(unwraps, "transforms=unwrap")...)
		s.awaitCopies("the first load")
		s.recreateCarts(1)
		s.awaitCopies("while the sinks run")
		s.setCopies("stop", "STOPPED", 0)
		s.recreateCarts(2)
		s.recreateCarts(3)
		s.setCopies("resume", "RUNNING", 1)
		s.awaitCopies("after the sinks were stopped")
		for round := 4; round <= 6 && !testing.Short(); round++ {
			s.recreateCarts(round)
			s.killOnceWritten(s.copies[[]int{0, 2, 5}[round-4]], fmt.Sprintf("SELECT cart FROM cart_items WHERE id = %d", 170+round))
			s.sql(s.insert("carts", 2000+round, 2000+round, "i")) // A copy has this row only after the records that it repeats.
			s.awaitCopies("after a kill of the worker")
		}
	})
}

// killOnceWritten kills the worker as soon as a query has the source's result in a copy, so that the sink is unlikely to
// have committed its offsets, and starts the worker again.
func (s *shop) killOnceWritten(target db, query string) {
	want := s.sql(query)
	testwait.NoError(s.T, "the last change in "+target.name, func() error {
		if got := target.sql(query); got != want {
			return fmt.Errorf("%s returns %q, want %q", query, got, want)
		}
		return nil
	})
	s.must(s.worker.Kill())
	s.must(s.worker.Start())
}

func TestFirstLoadOfATableThatRefersToItself(t *testing.T) {
	p := pipeline.Start(t, 1)
	onEach(t, func(d db) {
		s := newShop(d, p)
		children := 1000
		if testing.Short() {
			children = 150
		}
		const link = "ALTER TABLE carts ADD parent int; ALTER TABLE carts ADD FOREIGN KEY (parent) REFERENCES carts (id) ON DELETE CASCADE;"
		s.sql("ALTER TABLE carts ADD parent int;" + s.insert("carts", 1, children, "i, 9000 + i % 10") + s.insert("carts", 9000, 9009, "i, NULL"))
		topics := s.createTopics(s.name)[3:]
		s.addCopy(topics, confluentOfEvents, []string{"exactly.once.offsets.table=offsets"})
		s.addCopy(topics, debeziumByKey, withDeadLetters)
		for _, target := range s.copies {
			target.sql(link)
		}
		s.capture(1, s.name, []string{"carts"})
		s.awaitCopies("the first load")
		if stored, _ := strconv.Atoi(strings.TrimSpace(s.copies[0].sql("SELECT SUM(next_offset) FROM offsets"))); stored < children+10 {
			d.Errorf("the stored offsets add up to %d", stored)
		}
	})
}

func TestSinkDescribesHowRecordsAreRelated(t *testing.T) {
	onEach(t, func(d db) {
		other := d.name + "_other"
		d.sql(d.either("CREATE SCHEMA ", "CREATE DATABASE ") + other + `;
			CREATE TABLE top (id int PRIMARY KEY, name varchar(9) UNIQUE);
			CREATE TABLE middle (id int PRIMARY KEY, name varchar(9), FOREIGN KEY (name) REFERENCES top (name) ON DELETE CASCADE);
			CREATE TABLE leaf (id int PRIMARY KEY, name varchar(9), FOREIGN KEY (id) REFERENCES middle (id));
			CREATE TABLE tree (id int PRIMARY KEY, name varchar(9), parent int, FOREIGN KEY (parent) REFERENCES tree (id));
			CREATE TABLE distant (id int PRIMARY KEY, name varchar(9));
			CREATE TABLE ` + other + ".child (id int, FOREIGN KEY (id) REFERENCES " + d.schema() + ".distant (id) ON DELETE SET NULL)")
		for _, c := range []struct{ table, settings, want string }{
			{table: "top", settings: "insert.mode=upsert topics=a", want: "actions anyRow"},
			{table: "middle", settings: "insert.mode=upsert topics=a", want: "irreplaceable"},
			{table: "middle", settings: "insert.mode=insert topics=a,b"},
			{table: "leaf", settings: "insert.mode=upsert topics=a,b", want: "overtaken"},
			{table: "tree", settings: "insert.mode=insert topics=a", want: "overtaken"},
			{table: "distant", settings: "insert.mode=upsert topics=a", want: "actions"},
		} {
			// Unlike sinkConnector, Configure accepts the worker's key topics.
			connector, _ := connectortest.Configure(d, jdbc.Plugins(), "JdbcSinkConnector", d.properties(append(strings.Fields(c.settings), "pk.mode=record_key")))
			task, err := new(connectortest.Sink).Open(d.Context(), connector.(connect.SinkConnector))
			d.must(err)
			row := item(1, "a")
			record := connectortest.Record(d.schema()+"."+c.table, 0, 0, row.Key, row.Value)
			r, err := task.(foreignkey.Sink).Relate(d.Context(), &record)
			d.must(task.Close())
			if r == nil {
				d.Fatalf("%s has no relation: %v", c.table, err)
			}
			got := map[string]bool{"actions": r.Table.HasActions, "anyRow": len(r.AnyRow) > 0, "irreplaceable": r.IsIrreplaceable, "overtaken": r.MayBeOvertaken}
			for name, isSet := range got {
				if isSet != strings.Contains(c.want, name) {
					d.Errorf("%s with %s: %s is %t", c.table, c.settings, name, isSet)
				}
			}
		}
	})
}

func TestChildrenWaitForParentsThatComeLate(t *testing.T) {
	p := pipeline.Start(t, 1)
	onEach(t, func(d db) {
		s := newShop(d, p)
		s.sql(s.insert("carts", 1, 500, "i") + s.insert("cart_items", 1, 500, "i"))
		s.addCopiesOfEachKind(s.createTopics(s.name))
		s.capture(1, s.name, []string{"cart_items"})
		for _, target := range s.copies {
			_, err := s.worker.WaitStatus(target.name, func(status kit.ConnectorStatus) bool {
				return len(status.Tasks) == 1 && strings.Contains(status.Tasks[0].Trace, "foreign key")
			})
			s.must(err)
		}
		if !testing.Short() { // That outlasts the default retries of both sinks.
			time.Sleep(50 * time.Second)
		}
		s.capture(2, s.name, []string{"carts"})
		s.awaitCopies("the first load")
	})
}

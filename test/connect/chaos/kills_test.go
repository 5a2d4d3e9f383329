package chaos

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The connectors: capture fills the topic, mirror upserts and deletes, and history inserts each
// new version once, by an offsets table. Beside them, poll copies the journal to a topic of its own.
var connectors = []string{"capture", "mirror", "history", "poll"}

func TestTablesAreEqualAndEachChangeIsInTheTopicOnce(t *testing.T) {
	count := cmp.Or(*kills, map[bool]int{true: 3, false: 30}[testing.Short()])
	t.Logf("-seed %d -kills %d -db %s", *seed, count, *dbKind)
	p := startPlatform(t, *dbKind, 3)
	w := p.startWriter()
	p.sql(targetDatabase, p.itemsTable()+"CREATE TABLE history (id int, version bigint)")
	w.awaitCommits(40) // for the snapshot
	api := p.workers[0]
	p.must(api.Put("capture", p.captureConfig()))
	mirror := with(p.sinkConfig("items"), "tasks.max=2")
	if *freeze { // without it, a task that wakes up may write old rows over its successor's
		mirror["exactly.once.offsets.table"] = "offsets"
	}
	p.must(api.Put("mirror", mirror))
	p.must(api.Put("history", with(p.sinkConfig("history"), "tasks.max=2", "insert.mode=insert", "pk.mode=none", "delete.enabled=false",
		"fields.whitelist=id,version", "exactly.once.offsets.table=offsets", "transforms.unwrap.delete.tombstone.handling.mode=drop")))
	p.must(p.cluster.CreateTopic("journal", 1, 3))
	p.must(api.Put("poll", map[string]string{"connector.class": "JdbcSource", "connection.url": p.db.URL(p.db.Name), "connection.user": p.db.User,
		"connection.password": p.db.Password, "table.whitelist": "journal", "mode": "incrementing", "incrementing.column.name": "version",
		"poll.interval.ms": "100", "exactly.once.support": "required"}))
	p.awaitVersion(w.version.Load() + 1)

	p.injectFaults(w, count)
	w.stop()
	p.checkOutcome(w.version.Load() + 1)
}

// injectFaults kills a worker, a broker and the database in turn, in an order that the seed chooses.
func (p *platform) injectFaults(w *writer, count int) {
	random := rand.New(rand.NewPCG(*seed, 1))
	faults := []func(*rand.Rand) (victim string, restart func() error){p.killWorker, p.killBroker, p.killDatabase}
	for i := range count {
		if i%len(faults) == 0 {
			random.Shuffle(len(faults), func(a, b int) { faults[a], faults[b] = faults[b], faults[a] })
		}
		began := time.Now()
		victim, restart := faults[i%len(faults)](random)
		// A worker or broker may stay down until the others have taken over.
		if long := random.IntN(2) == 0; (long || p.frozen != nil) && victim != "the database" {
			p.awaitVersion(w.version.Load() + 1)
		}
		p.must(restart())
		// One kill in three comes while the pipeline is still recovering.
		w.awaitCommits(1 + random.IntN(20))
		if random.IntN(3) > 0 {
			p.awaitVersion(w.version.Load() + 1)
		}
		p.Logf("%s: kill %d of %s took %.1f s", began.Format("15:04:05.000"), i+1, victim, time.Since(began).Seconds())
	}
}

// checkOutcome writes a last change and compares the topics and tables once it has arrived.
func (p *platform) checkOutcome(last int64) {
	p.sql(p.db.Name, fmt.Sprintf("BEGIN; INSERT INTO journal VALUES (%d, %d, 'w'); INSERT INTO items VALUES (%[2]d, %[1]d, 0, NULL, now(), ''); COMMIT", last, keys))
	p.awaitVersion(last)
	for _, w := range p.workers { // one may have just been launched
		p.must(w.WaitHealthy())
	}
	var events []change
	for _, value := range p.readTopic(topic, 3) {
		events = append(events, p.parseEvent(value))
	}
	p.checkEvents(events)
	p.checkPolled(last)
	const all = "SELECT id, version, price, note, changed, body FROM items ORDER BY id"
	p.awaitRows(all, p.sql(p.db.Name, all))
	var versions []string
	for _, e := range events {
		if e.op != "d" {
			versions = append(versions, fmt.Sprint(e.version))
		}
	}
	slices.SortFunc(versions, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	p.awaitRows("SELECT version FROM history ORDER BY version", strings.Join(versions, "\n"))
}

// live returns a worker that is running.
func (p *platform) live() *kit.Worker {
	return p.workers[slices.IndexFunc(p.workers, func(w *kit.Worker) bool { return w.Running() && w != p.frozen })]
}

// killWorker prefers the worker of the capturing task to that of a sink's.
func (p *platform) killWorker(random *rand.Rand) (string, func() error) {
	name := connectors[max(random.IntN(len(connectors)+2)-2, 0)]
	victim := p.workers[random.IntN(len(p.workers))]
	if status, err := p.live().Status(name); err == nil && len(status.Tasks) > 0 {
		if at := slices.IndexFunc(p.workers, func(w *kit.Worker) bool { return w.ID() == status.Tasks[0].WorkerID }); at >= 0 {
			victim = p.workers[at]
		}
	}
	if *freeze {
		p.must(victim.Freeze())
		p.frozen = victim
		return "worker " + victim.ID() + " (" + name + ", frozen)", func() error { p.frozen = nil; return victim.Thaw() }
	}
	p.must(victim.Kill())
	return "worker " + victim.ID() + " (" + name + ")", victim.Launch
}

func (p *platform) killBroker(random *rand.Rand) (string, func() error) {
	p.must(p.cluster.WaitFullISR()) // the cluster tolerates one failure at a time
	roles := []struct {
		name string
		find func() (*kit.Node, error)
	}{
		{"transaction coordinator", func() (*kit.Node, error) { return p.cluster.TransactionCoordinator("connect-capture-0") }},
		{"workers' coordinator", func() (*kit.Node, error) { return p.cluster.GroupCoordinator("connect") }},
		{"sink's coordinator", func() (*kit.Node, error) { return p.cluster.GroupCoordinator("connect-history") }},
		{"config topic's leader", func() (*kit.Node, error) { return p.cluster.Leader("connect-configs", 0) }},
		{"active controller", p.cluster.ActiveController},
	}
	role := roles[random.IntN(len(roles))]
	victim, err := role.find()
	p.must(err)
	p.must(victim.Kill())
	return fmt.Sprintf("broker %d (%s)", victim.ID, role.name), victim.Start
}

func (p *platform) killDatabase(*rand.Rand) (string, func() error) {
	p.must(p.db.Kill())
	return "the database", p.db.Start
}

// checkHealth ends the test if a process has crashed or a connector has given up, and returns the statuses.
func (p *platform) checkHealth() (statuses string) {
	p.Helper()
	p.must(p.cluster.Crashed())
	for _, w := range p.workers {
		p.must(w.Crashed())
	}
	_, statuses, _ = p.live().Call("GET /connectors?expand=status", "")
	if strings.Contains(statuses, `"FAILED"`) {
		p.Fatalf("a connector has failed: %s", statuses)
	}
	return statuses
}

// awaitVersion waits until both sinks have written this version or a later one.
func (p *platform) awaitVersion(version int64) {
	p.Helper()
	testwait.NoError(p.T, fmt.Sprint("version ", version), func() error {
		statuses := p.checkHealth()
		out := p.sql(targetDatabase, "SELECT LEAST((SELECT COALESCE(max(version), 0) FROM items), (SELECT COALESCE(max(version), 0) FROM history))")
		if got, _ := strconv.ParseInt(out, 10, 64); got < version {
			return fmt.Errorf("the sinks are at %d; statuses: %s", got, statuses)
		}
		return nil
	})
}

func (p *platform) awaitRows(query, want string) {
	p.Helper()
	testwait.NoError(p.T, query, func() error {
		p.checkHealth()
		got := strings.Split(p.sql(targetDatabase, query)+"\nend", "\n")
		want := strings.Split(want+"\nend", "\n")
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				return fmt.Errorf("row %d is %.200q, want %.200q", i, got[i], want[i])
			}
		}
		return nil
	})
}

// change is an event of the topic or an entry of the journal.
type change struct {
	op      string // r for the snapshot, w for an insert or update, d for a delete
	id      int
	version int64 // zero for a delete
}

// checkPolled requires the JDBC source's topic to hold each row of the journal once, in order.
func (p *platform) checkPolled(last int64) {
	testwait.NoError(p.T, "the JDBC source", func() error {
		if offset := p.offsets("poll"); offset["incrementing"] != float64(last) {
			return fmt.Errorf("its offset is %v; statuses: %s", offset, p.checkHealth())
		}
		return nil
	})
	var got []string
	for _, value := range p.readTopic("journal", 1) {
		var row struct{ Payload struct{ Version json.Number } }
		p.must(json.Unmarshal(value, &row))
		got = append(got, row.Payload.Version.String())
	}
	if want := strings.Fields(p.sql(p.db.Name, "SELECT version FROM journal ORDER BY version")); !slices.Equal(got, want) {
		p.Fatalf("the JDBC source's %d records differ from the journal's %d rows", len(got), len(want))
	}
}

// readTopic returns the committed values without tombstones, in order for each key.
func (p *platform) readTopic(name string, count int32) (values [][]byte) {
	properties := p.clientProperties()
	properties["isolation.level"] = "read_committed"
	properties["auto.offset.reset"] = "earliest"
	consumer, err := client.NewConsumer(properties)
	p.must(err)
	defer func() { p.must(consumer.Close()) }()
	var partitions []client.TopicPartition
	for i := range count {
		partitions = append(partitions, client.TopicPartition{Topic: name, Partition: i})
	}
	p.must(consumer.Assign(partitions...))
	// The last change is committed, but its markers may not have reached every partition yet.
	admin, err := client.NewAdmin(p.clientProperties())
	p.must(err)
	defer func() { p.must(admin.Close()) }()
	ends, err := admin.ListOffsets(p.Context(), client.LatestOffset, partitions...)
	p.must(err)
	for limit := testwait.Context(p.T); len(partitions) > 0; {
		if limit.Err() != nil {
			p.Fatalf("%v did not reach %v", partitions, ends)
		}
		ctx, cancel := context.WithTimeout(p.Context(), 200*time.Millisecond)
		records, err := consumer.Poll(ctx)
		cancel()
		if err != nil && ctx.Err() == nil {
			p.Fatal(err)
		}
		for r := range records.All() {
			if r.Value != nil {
				values = append(values, slices.Clone(r.Value))
			}
		}
		partitions = slices.DeleteFunc(partitions, func(partition client.TopicPartition) bool {
			position, err := consumer.Position(p.Context(), partition)
			return err == nil && position >= ends[partition]
		})
	}
	return values
}

func (p *platform) parseEvent(value []byte) change {
	var event struct {
		Payload struct {
			Op            string
			Before, After struct {
				ID      int
				Version int64
			}
		}
	}
	p.must(json.Unmarshal(value, &event))
	switch e := event.Payload; e.Op {
	case "d":
		return change{op: "d", id: e.Before.ID, version: 0}
	case "r":
		return change{op: "r", id: e.After.ID, version: e.After.Version}
	default:
		return change{op: "w", id: e.After.ID, version: e.After.Version}
	}
}

// checkEvents requires the topic to be the table's state at one point of the journal, and then the rest of the journal.
func (p *platform) checkEvents(events []change) {
	var journal []change
	for line := range strings.Lines(p.sql(p.db.Name, "SELECT op, id, CASE op WHEN 'w' THEN version ELSE 0 END FROM journal ORDER BY journal.version")) {
		var c change
		_, err := fmt.Sscan(line, &c.op, &c.id, &c.version)
		p.must(err)
		journal = append(journal, c)
	}
	got := map[int][]change{}
	want := map[int][]change{}
	cut := len(journal)
	for _, e := range events {
		got[e.id] = append(got[e.id], e)
		if e.op != "r" {
			cut--
		}
	}
	for i, c := range journal {
		switch {
		case i >= cut:
			want[c.id] = append(want[c.id], c)
		case c.op == "d":
			delete(want, c.id)
		default:
			want[c.id] = []change{{"r", c.id, c.version}}
		}
	}
	for id := range keys + 1 {
		if !slices.Equal(got[id], want[id]) {
			p.Fatalf("the topic has %d of the journal's %d changes after its snapshot; key %d:\n got %v\nwant %v", len(journal)-cut, len(journal), id, got[id], want[id])
		}
	}
	if cut <= 0 {
		p.Fatal("the snapshot was empty")
	}
	p.Logf("the topic has a snapshot of %d rows and %d changes", len(events)-len(journal)+cut, len(journal)-cut)
}

// Package cdcmongodb tests Debezium's MongoDB connector against real replica sets, and beside the Java connector.
package cdcmongodb

import (
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc/mongodb"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/test/connect/pipeline"
	"barnabas/test/connect/replicaset"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// deployment is a replica set in a test.
type deployment struct {
	*replicaset.Set
	t *testing.T
}

func start(t *testing.T, members int, mongodOptions ...string) deployment {
	t.Helper()
	if testing.Short() {
		t.Skip("it needs MongoDB, and runs in the long form")
	}
	return deployment{Set: replicaset.Start(t, members, mongodOptions...), t: t}
}

// in returns the deployment for a subtest.
func (d deployment) in(t *testing.T) deployment { return deployment{Set: d.Set, t: t} }

func (d deployment) config(settings ...string) map[string]string {
	return pipeline.With(map[string]string{"mongodb.connection.string": d.URI(), "topic.prefix": "p", "cursor.max.await.time.ms": "100"}, settings...)
}

func (d deployment) parse(text string) (document bson.D) {
	d.t.Helper()
	must(d.t, bson.UnmarshalExtJSON([]byte(text), false, &document))
	return document
}

func (d deployment) collection(name string) *mongo.Collection {
	database, name, _ := strings.Cut(name, ".")
	return d.Client.Database(database).Collection(name)
}

// run runs a command that is written in Extended JSON.
func (d deployment) run(database, command string, args ...any) {
	d.t.Helper()
	must(d.t, d.Client.Database(database).RunCommand(d.t.Context(), d.parse(fmt.Sprintf(command, args...))).Err())
}

func (d deployment) insert(collection string, documents ...string) {
	d.t.Helper()
	var all []bson.D
	for _, text := range documents {
		all = append(all, d.parse(text))
	}
	_, err := d.collection(collection).InsertMany(d.t.Context(), all)
	must(d.t, err)
}

func (d deployment) update(collection string, id, update any) {
	d.t.Helper()
	if text, isText := update.(string); isText {
		update = d.parse(text)
	}
	_, err := d.collection(collection).UpdateByID(d.t.Context(), id, update)
	must(d.t, err)
}

func (d deployment) delete(collection string, id any) {
	d.t.Helper()
	_, err := d.collection(collection).DeleteOne(d.t.Context(), bson.M{"_id": id})
	must(d.t, err)
}

func numbered(count int) (documents []string) {
	for i := range count {
		documents = append(documents, fmt.Sprintf(`{"_id": %d}`, i))
	}
	return documents
}

// task runs the connector without a worker.
type task struct {
	connectortest.Source
	t       *testing.T
	config  map[string]string
	log     strings.Builder
	running connect.Source
}

func newTask(t *testing.T, config map[string]string) *task {
	k := &task{t: t, config: maps.Clone(config)}
	k.Logger = slog.New(slog.NewTextHandler(&k.log, nil))
	t.Cleanup(k.stop)
	return k
}

// open makes the marks so far durable, and starts a new task.
func (k *task) open() (err error) {
	k.stop()
	k.Commit()
	k.running, err = k.Open(k.t.Context(), connectortest.New[connect.SourceConnector](k.t, mongodb.Plugins(), "MongoDbConnector", k.config))
	return err
}

func startTask(t *testing.T, config map[string]string) *task {
	t.Helper()
	k := newTask(t, config)
	must(t, k.open())
	k.poll()
	return k
}

func (k *task) stop() {
	if k.running != nil {
		_ = k.running.Close() // the server may be down
		k.running = nil
	}
}

func (k *task) poll() {
	k.t.Helper()
	must(k.t, k.Poll(k.t.Context(), k.running))
}

func (k *task) until(done func() bool) {
	k.t.Helper()
	if err := k.PollUntil(k.t.Context(), k.running, done); err != nil {
		k.t.Fatalf("%v; events: %.2000s; log:\n%s", err, k.summary(), &k.log)
	}
}

func (k *task) await(text string) {
	k.t.Helper()
	k.until(func() bool { return strings.Contains(k.summary(), text) })
}

// summary has a word for each record: its operation and its key, or - for a tombstone.
func (k *task) summary() string {
	var words []string
	for _, r := range k.Records {
		op, _ := r.Value.Get("op")
		id, _ := r.Key.Get("id")
		if r.Value.IsNull() {
			op = connect.StringValue("-")
		}
		words = append(words, op.Text()+id.Text())
	}
	return strings.Join(words, " ")
}

func (k *task) expect(want string) {
	k.t.Helper()
	if got := k.summary(); got != want {
		k.t.Errorf("events:\n%s\nwant:\n%s\nlog:\n%.1000s", got, want, &k.log)
	}
}

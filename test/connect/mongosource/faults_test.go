package mongosource

import (
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/connect/replicaset"
	"barnabas/test/kit"
)

const existing = 20_000

// row is a document. Each write has a new version.
type row struct {
	ID      int32 `bson:"_id" json:"_id"`
	Version int32 `bson:"version" json:"version"`
}

// writer changes a collection, and remembers the versions that a majority has acknowledged.
type writer struct {
	collection   *mongo.Collection
	acknowledged []int32 // owned by write until it returns
	latest       atomic.Int32
}

func (w *writer) write(ctx context.Context) {
	random := rand.New(rand.NewPCG(35, 1))
	pace := time.Tick(5 * time.Millisecond)
	for version := int32(1); ctx.Err() == nil; version++ {
		<-pace
		next := row{ID: random.Int32N(2 * existing), Version: version}
		if random.IntN(3) == 0 {
			_, _ = w.collection.DeleteOne(ctx, bson.M{"_id": next.ID}) // the final comparison covers deletions, whatever their outcome
		} else if _, err := w.collection.ReplaceOne(ctx, bson.M{"_id": next.ID}, next, options.Replace().SetUpsert(true)); err == nil {
			w.acknowledged = append(w.acknowledged, version)
			w.latest.Store(version)
		}
	}
}

// mirror applies the records of the topic.
type mirror struct {
	t        *testing.T
	consumer *client.Consumer
	rows     map[int32]int32
	seen     map[int32]bool // versions
	newest   int32
	records  int
}

func (m *mirror) await(workers []*kit.Worker, done func() bool) {
	m.t.Helper()
	for limit := testwait.Context(m.t); !done(); time.Sleep(5 * time.Millisecond) {
		records, err := m.consumer.TryPoll()
		check(m.t, err)
		for record := range records.All() {
			m.apply(record)
		}
		for _, w := range workers {
			check(m.t, w.Crashed())
		}
		if limit.Err() != nil {
			status, err := workers[0].Status("source")
			m.t.Fatalf("timed out at version %d; status %+v, %v", m.newest, status, err)
		}
	}
}

func (m *mirror) apply(record *client.Record) {
	var r row
	m.records++
	if record.Value == nil {
		check(m.t, json.Unmarshal(record.Key, &r))
		delete(m.rows, r.ID)
		return
	}
	check(m.t, json.Unmarshal(record.Value, &r))
	m.rows[r.ID] = r.Version
	m.seen[r.Version] = true
	m.newest = max(m.newest, r.Version)
}

// The workers use transactions, which fence one that wakes from a freeze. Without them its old records
// could follow newer ones.
func TestKillsFreezesAndElectionsLoseNoChange(t *testing.T) {
	set := replicaset.Start(t, 3)
	collection := set.Client.Database("d").Collection("c")
	var rows []row
	for id := range int32(existing) {
		rows = append(rows, row{ID: id})
	}
	_, err := collection.InsertMany(t.Context(), rows)
	check(t, err)
	workers, m := startConnect(t)
	w := &writer{collection: collection}
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel()
	check(t, workers[0].Put("source", map[string]string{"connector.class": class, "connection.uri": set.URI() + "&heartbeatFrequencyMS=500&connectTimeoutMS=3000",
		"database": "d", "collection": "c", "startup.mode": "copy_existing", "publish.full.document.only": "true", "publish.full.document.only.tombstone.on.delete": "true"}))
	m.await(workers, func() bool { return m.records > 0 })
	writing.Go(func() { w.write(ctx) })
	t.Logf("the first fault comes after %d of %d documents", m.records, existing)
	for fault := range 20 {
		disrupt(t, fault, set, workers, func(live *kit.Worker) {
			target := w.latest.Load() + 1
			m.await([]*kit.Worker{live}, func() bool { return m.newest >= target })
		})
	}
	cancel()
	writing.Wait()
	const final = 1 << 30
	_, err = collection.InsertOne(t.Context(), row{ID: -1, Version: final})
	check(t, err)
	cursor, err := collection.Find(t.Context(), bson.M{})
	check(t, err)
	check(t, cursor.All(t.Context(), &rows))
	want := map[int32]int32{}
	for _, r := range rows {
		want[r.ID] = r.Version
	}
	m.await(workers, func() bool { return m.newest == final })
	if !maps.Equal(m.rows, want) {
		t.Errorf("the topic has %d documents and the collection %d, or their versions differ", len(m.rows), len(want))
	}
	if missing := slices.DeleteFunc(slices.Clone(w.acknowledged), func(version int32) bool { return m.seen[version] }); len(missing) > 0 {
		t.Errorf("%d versions are missing, the first is %d", len(missing), missing[0])
	}
	t.Logf("%d records for %d documents and %d acknowledged replacements", m.records, existing, len(w.acknowledged))
}

// disrupt kills or freezes the worker that has the task. Three of five faults also hit the primary.
func disrupt(t *testing.T, fault int, set *replicaset.Set, workers []*kit.Worker, awaitProgress func(live *kit.Worker)) {
	began := time.Now()
	status, err := workers[0].WaitStatus("source", func(s kit.ConnectorStatus) bool { return len(s.Tasks) == 1 && s.Tasks[0].State == "RUNNING" })
	check(t, err)
	at := slices.IndexFunc(workers, func(w *kit.Worker) bool { return w.ID() == status.Tasks[0].WorkerID })
	victim := workers[at]
	switch primary := set.Primary(); fault % 5 {
	case 1:
		set.StepDown()
	case 2:
		check(t, primary.Kill())
		check(t, primary.Start())
	case 3:
		check(t, primary.Freeze())
		awaitProgress(victim)
		check(t, primary.Thaw())
	}
	if fault%2 == 0 {
		check(t, victim.Kill())
		check(t, victim.Start())
	} else {
		check(t, victim.Freeze())
		_, err := workers[1-at].WaitStatus("source", func(s kit.ConnectorStatus) bool { return len(s.Tasks) == 1 && s.Tasks[0].WorkerID != victim.ID() })
		check(t, err)
		awaitProgress(workers[1-at])
		check(t, victim.Thaw())
		check(t, victim.WaitHealthy())
	}
	awaitProgress(victim)
	t.Logf("fault %d took %.1f s", fault+1, time.Since(began).Seconds())
}

func startConnect(t *testing.T) ([]*kit.Worker, *mirror) {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	node, err := kit.NewNode(barnabas, t.TempDir(), "group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=1", "num.partitions=1")
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	var workers []*kit.Worker
	for range 2 {
		w, err := kit.StartWorker(t, barnabas, t.TempDir(), kit.WorkerOptions{Bootstrap: node.Address(), Properties: []string{"exactly.once.source.support=enabled",
			"session.timeout.ms=3000", "heartbeat.interval.ms=300", "key.converter=StringConverter", "value.converter=StringConverter"}})
		check(t, err)
		workers = append(workers, w)
	}
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": node.Address(), "auto.offset.reset": "earliest", "isolation.level": "read_committed",
		"metadata.max.age.ms": "200"})
	check(t, err)
	t.Cleanup(func() { _ = consumer.Close() })
	check(t, consumer.Assign(client.TopicPartition{Topic: "d.c"}))
	return workers, &mirror{t: t, consumer: consumer, rows: map[int32]int32{}, seen: map[int32]bool{}}
}

package cdcmongodb

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	faults           = 20
	initialDocuments = 8000
	topic            = "p.shop.orders"
)

// capture is a broker, two workers, a writer to the collection, and a consumer of its topic.
type capture struct {
	deployment
	exactlyOnce bool
	workers     []*kit.Worker
	frozen      *kit.Worker
	consumer    *client.Consumer

	// written is the number of the last write that the server has acknowledged.
	written atomic.Int64
	// copy maps each _id in the topic to the number of its last write, and streamed is the last number in a change event.
	copy     map[int64]int64
	streamed int64
	// reads counts the events of the initial snapshot, and repeats those of changes that came before.
	reads, repeats int
}

func TestKillsFreezesAndElections(t *testing.T) {
	for _, support := range []string{"enabled", "disabled"} {
		t.Run("exactly.once.source.support="+support, func(t *testing.T) {
			c := startCapture(t, support)
			c.consumeUntil("the snapshot's start", func() bool { return c.reads > 0 })
			stop := c.write()
			for i := range faults {
				began := time.Now()
				c.disrupt(i)
				t.Logf("fault %d took %.1f s; the topic has %d documents of the snapshot and %d changes", i+1, time.Since(began).Seconds(), c.reads, c.streamed)
			}
			stop()
			c.compare()
			t.Logf("%d changes, of which %d were repeated", c.streamed, c.repeats)
		})
	}
}

func startCapture(t *testing.T, support string) *capture {
	c := &capture{deployment: start(t, 3), exactlyOnce: support == "enabled", copy: map[int64]int64{}}
	c.insert("shop.orders", numbered(initialDocuments)...)
	dir := t.TempDir()
	binary, err := kit.BuildBarnabas(dir)
	must(t, err)
	cluster, err := kit.NewCluster(binary, dir, kit.ClusterOptions{Combined: 1,
		Properties: []string{"group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"}})
	must(t, err)
	cluster.EndWith(t)
	must(t, cluster.Start())
	must(t, cluster.CreateTopic(topic, 1, 1))
	for range 2 {
		w, err := kit.StartWorker(t, binary, dir, kit.WorkerOptions{Bootstrap: cluster.Bootstrap(), Env: kit.NoAWSLookups(),
			Properties: []string{"exactly.once.source.support=" + support, "session.timeout.ms=3000", "key.converter.schemas.enable=false", "value.converter.schemas.enable=false"}})
		must(t, err)
		c.workers = append(c.workers, w)
	}
	c.consumer, err = client.NewConsumer(client.Properties{"bootstrap.servers": cluster.Bootstrap(), "isolation.level": "read_committed", "auto.offset.reset": "earliest"})
	must(t, err)
	t.Cleanup(func() { _ = c.consumer.Close() }) // it has no group
	must(t, c.consumer.Assign(client.TopicPartition{Topic: topic}))
	// Small responses make the snapshot last for several faults.
	must(t, c.workers[0].Put("orders", c.config("connector.class=io.debezium.connector.mongodb.MongoDbConnector", "collection.include.list=shop.orders",
		"signal.data.collection=shop.signals", "max.batch.size=200", "snapshot.fetch.size=10", "incremental.snapshot.chunk.size=200", "mongodb.heartbeat.frequency.ms=500")))
	return c
}

// write replaces a random document with the next number, and sometimes deletes another, until stop is called.
// Repeating a write after an error changes nothing.
func (c *capture) write() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	orders := c.collection("shop.orders")
	running.Go(func() {
		random := rand.New(rand.NewPCG(1, 2))
		for n := int64(1); ctx.Err() == nil; n++ {
			id := random.IntN(2 * initialDocuments)
			for c.t.Context().Err() == nil {
				if _, err := orders.ReplaceOne(c.t.Context(), bson.M{"_id": id}, bson.M{"n": int32(n)}, options.Replace().SetUpsert(true)); err == nil {
					break
				}
			}
			c.written.Store(n)
			for id := random.IntN(initialDocuments); n%5 == 0 && c.t.Context().Err() == nil; {
				if _, err := orders.DeleteOne(c.t.Context(), bson.M{"_id": id}); err == nil {
					break
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

// disrupt kills or freezes the worker that has the task, from the sixth time on after the snapshot.
// With some faults, the primary is killed or steps down too.
func (c *capture) disrupt(i int) {
	t := c.t
	if i == faults/4 {
		c.consumeUntil("the snapshot's end", func() bool { return c.streamed > 0 })
	}
	victim := c.busyWorker()
	if i%6 == 5 {
		kind := []string{"incremental", "blocking"}[i/6%2]
		c.insert("shop.signals", `{"type": "execute-snapshot", "data": {"type": "`+kind+`", "data-collections": ["shop.orders"]}}`)
		c.advance()
	}
	if i%2 == 0 {
		must(t, victim.Kill())
	} else {
		must(t, victim.Freeze())
		c.frozen = victim
		c.busyWorker()
		c.advance()
		c.frozen = nil
		must(t, victim.Thaw())
		must(t, victim.WaitHealthy())
	}
	if !victim.Running() {
		must(t, victim.Start())
	}
	c.advance()
	switch i % 5 {
	case 1:
		primary := c.Primary()
		must(t, primary.Kill())
		c.Primary()
		must(t, primary.Start())
	case 3:
		c.StepDown()
	}
}

// advance waits for a document of the snapshot, or for a change that has not been written yet.
func (c *capture) advance() {
	reads := c.reads
	written := c.written.Load()
	c.consumeUntil("progress", func() bool { return c.reads > reads || c.streamed > written })
}

func (c *capture) live() *kit.Worker {
	return c.workers[slices.IndexFunc(c.workers, func(w *kit.Worker) bool { return w.Running() && w != c.frozen })]
}

func (c *capture) busyWorker() (busy *kit.Worker) {
	c.consumeUntil("a running task", func() bool {
		status, _ := c.live().Status("orders") // the worker may be rebalancing
		for _, w := range c.workers {
			if w != c.frozen && slices.ContainsFunc(status.Tasks, func(s kit.ConnectState) bool { return s.WorkerID == w.ID() && s.State == "RUNNING" }) {
				busy = w
			}
		}
		return busy != nil
	})
	return busy
}

func (c *capture) consumeUntil(what string, done func() bool) {
	c.t.Helper()
	for limit := testwait.Context(c.t); !done(); {
		if limit.Err() != nil {
			status, err := c.live().Status("orders")
			c.t.Fatalf("waiting for %s: status %+v, %v", what, status, err)
		}
		ctx, cancel := context.WithTimeout(c.t.Context(), 100*time.Millisecond)
		records, err := c.consumer.Poll(ctx)
		if ctx.Err() == nil {
			must(c.t, err)
		}
		cancel()
		for r := range records.All() {
			if r.Value != nil {
				c.apply(r.Key, r.Value)
			}
		}
	}
}

func (c *capture) apply(keyText, valueText []byte) {
	var key struct{ ID string }
	var value struct {
		Op, After string
		Source    struct{ Snapshot string }
	}
	var after struct{ N int64 }
	must(c.t, json.Unmarshal(keyText, &key))
	must(c.t, json.Unmarshal(valueText, &value))
	id, err := strconv.ParseInt(key.ID, 10, 64)
	must(c.t, err)
	if value.Op == "d" {
		delete(c.copy, id)
		return
	}
	must(c.t, json.Unmarshal([]byte(value.After), &after))
	_, known := c.copy[id]
	c.copy[id] = after.N
	switch {
	case value.Op == "r" && c.streamed == 0 && known && c.exactlyOnce:
		c.t.Fatalf("the snapshot has the document %d twice", id)
	case value.Op == "r" && c.streamed == 0:
		c.reads++
	case value.Op == "r":
	case after.N == c.streamed+1:
		c.streamed++
	case after.N > c.streamed || c.exactlyOnce:
		c.t.Fatalf("the change %d follows %d", after.N, c.streamed)
	default:
		c.repeats++
	}
}

func (c *capture) compare() {
	t := c.t
	var documents []struct {
		ID int64 `bson:"_id"`
		N  int64
	}
	cursor, err := c.collection("shop.orders").Find(t.Context(), bson.M{})
	must(t, err)
	must(t, cursor.All(t.Context(), &documents))
	want := map[int64]int64{}
	for _, d := range documents {
		want[d.ID] = d.N
	}
	c.consumeUntil(fmt.Sprintf("a copy of %d documents", len(want)), func() bool { return c.streamed == c.written.Load() && maps.Equal(c.copy, want) })
	if _, statuses, err := c.live().Call("GET /connectors?expand=status", ""); err != nil || strings.Contains(statuses, `"FAILED"`) {
		t.Errorf("statuses: %s, %v", statuses, err)
	}
}

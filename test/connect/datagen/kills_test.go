package datagen

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	tasks = 3
	// The sequence in the array does not advance once for each record.
	schema = `{"type":"record","name":"r","fields":[
		{"name":"id","type":{"type":"long","arg.properties":{"iteration":{"start":0}}}},
		{"name":"text","type":{"type":"string","arg.properties":{"regex":"[a-z]{8}"}}},
		{"name":"items","type":{"type":"array","items":{"type":"int","arg.properties":{"iteration":{"start":0}}},"arg.properties":{"length":{"max":4}}}}]}`
)

func config(topic, maxInterval string, iterations int) map[string]string {
	return map[string]string{"connector.class": "DatagenConnector", "kafka.topic": topic, "schema.string": schema, "random.seed": "1",
		"max.interval": maxInterval, "iterations": strconv.Itoa(iterations), "tasks.max": strconv.Itoa(tasks), "exactly.once.support": "required",
		"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1"}
}

// reader holds the committed values of each task, and requires each iteration once and in order.
type reader struct {
	t           *testing.T
	consumer    *client.Consumer
	values      [tasks][]string
	generations map[string]bool
}

func newReader(t *testing.T, servers, topic string) *reader {
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": servers, "auto.offset.reset": "earliest",
		"isolation.level": "read_committed", "metadata.max.age.ms": "200", "allow.auto.create.topics": "false"})
	check(t, err)
	t.Cleanup(func() { check(t, consumer.Close()) })
	check(t, consumer.Assign(client.TopicPartition{Topic: topic}))
	return &reader{t: t, consumer: consumer, generations: map[string]bool{}}
}

func (r *reader) counts() (counts []int) {
	for _, values := range r.values {
		counts = append(counts, len(values))
	}
	return counts
}

// readTo reads until each task has at least count records.
func (r *reader) readTo(count int) {
	r.t.Helper()
	testwait.NoError(r.t, "the records", func() error {
		r.readAvailable()
		if slices.Min(r.counts()) < count {
			return fmt.Errorf("the tasks have %v records, want %d", r.counts(), count)
		}
		return nil
	})
}

func (r *reader) readAvailable() {
	records, err := r.consumer.TryPoll()
	check(r.t, err)
	for record := range records.All() {
		headers := map[string]string{}
		for _, h := range record.Headers {
			headers[h.Key] = string(h.Value)
		}
		task, err := strconv.Atoi(headers["task.id"])
		check(r.t, err)
		if want := strconv.Itoa(len(r.values[task])); headers["current.iteration"] != want {
			r.t.Fatalf("offset %d has the headers %v, want the iteration %s", record.Offset, headers, want)
		}
		r.values[task] = append(r.values[task], string(record.Value))
		r.generations[headers["task.id"]+"/"+headers["task.generation"]] = true
	}
}

func TestEachIterationArrivesOnceThroughKillsAndFreezes(t *testing.T) {
	longForm(t)
	barnabas := build(t)
	node, err := kit.NewNode(barnabas, filepath.Join(t.TempDir(), "node"), "group.min.session.timeout.ms=1000",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	var workers []*kit.Worker
	for range 2 {
		w, err := kit.StartWorker(t, barnabas, t.TempDir(), kit.WorkerOptions{Bootstrap: node.Address(), Properties: []string{
			"exactly.once.source.support=enabled", "session.timeout.ms=2000", "heartbeat.interval.ms=200", "value.converter.schemas.enable=false"}})
		check(t, err)
		workers = append(workers, w)
	}
	check(t, workers[0].Put("faulty", config("faulty", "4", -1)))
	faulty := newReader(t, node.Address(), "faulty")
	// Half a second of records from every task shows that all run again.
	awaitProgress := func() {
		before := faulty.counts()
		testwait.NoError(t, "the progress of each task", func() error {
			faulty.readAvailable()
			for task, count := range faulty.counts() {
				if count < before[task]+250 {
					return fmt.Errorf("task %d has not advanced: %v, before %v", task, faulty.counts(), before)
				}
			}
			return nil
		})
	}
	awaitProgress()
	for i := range 20 {
		victim := ownerOfTask(t, workers, i%tasks)
		if i%4 == 3 {
			check(t, victim.Freeze())
			awaitProgress()
			check(t, victim.Thaw())
		} else {
			check(t, victim.Kill())
			check(t, victim.Start())
		}
		if i%7 == 6 {
			check(t, node.Kill())
			check(t, node.Start())
		}
		awaitProgress()
	}
	check(t, workers[0].Delete("faulty"))
	most := slices.Max(faulty.counts())
	check(t, workers[0].Put("steady", config("steady", "0", most)))
	steady := newReader(t, node.Address(), "steady")
	steady.readTo(most)
	for task, values := range faulty.values {
		if !slices.Equal(values, steady.values[task][:len(values)]) {
			t.Errorf("the records of task %d differ from those of a run without faults", task)
		}
	}
	if len(faulty.generations) < 20 {
		t.Errorf("the tasks had only %d runs", len(faulty.generations))
	}
	t.Logf("the tasks wrote %v records in %d runs", faulty.counts(), len(faulty.generations))
}

func ownerOfTask(t *testing.T, workers []*kit.Worker, task int) (owner *kit.Worker) {
	testwait.NoError(t, "the owner of a task", func() error {
		status, err := workers[0].Status("faulty")
		for _, w := range workers {
			if err == nil && len(status.Tasks) == tasks && status.Tasks[task].State == "RUNNING" && status.Tasks[task].WorkerID == w.ID() {
				owner = w
				return nil
			}
		}
		return fmt.Errorf("task %d is not running: %+v, %v", task, status, err)
	})
	return owner
}

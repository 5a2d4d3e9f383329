package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
	"barnabas/test/kit"
)

const partitions = 6

// platform is a broker with the topic "in", and worker processes.
type platform struct {
	t        *testing.T
	broker   *kafkatest.Node
	producer *client.Producer
	workers  []*kit.Worker
}

func startPlatform(t *testing.T, workers int) *platform {
	long(t)
	// The sink's consumer would create a deleted topic again, before the test does.
	p := &platform{t: t, broker: kafkatest.Start(t, kafkatest.Topic("in", partitions), kafkatest.Config("group.min.session.timeout.ms", "1000"),
		kafkatest.Config("auto.create.topics.enable", "false"))}
	binary, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	for range workers {
		w, err := kit.StartWorker(t, binary, t.TempDir(), kit.WorkerOptions{Bootstrap: p.broker.Addr(), Env: kit.NoAWSLookups(), Properties: []string{
			"key.converter.schemas.enable=false", "value.converter.schemas.enable=false", "session.timeout.ms=2500", "rebalance.timeout.ms=10000",
			"consumer.session.timeout.ms=2500", "consumer.heartbeat.interval.ms=300"}})
		check(t, err)
		p.workers = append(p.workers, w)
	}
	p.producer, err = client.NewProducer(client.Properties{"bootstrap.servers": p.broker.Addr()})
	check(t, err)
	t.Cleanup(func() { _ = p.producer.Close() })
	return p
}

// connect creates a connector that writes the table "workers.NAME".
func (p *platform) connect(name string, tasks int, settings ...string) {
	config := configuration(append([]string{"tables=workers." + name, "control.commit.interval-ms=700"}, settings...)...)
	maps.Copy(config, map[string]string{"connector.class": "IcebergSinkConnector", "topics": "in", "tasks.max": strconv.Itoa(tasks)})
	check(p.t, p.workers[0].Put(name, config))
}

func (p *platform) send(partition int, key, value string) (int64, error) {
	r := client.ProducerRecord{Topic: "in", Partition: new(int32(partition)), Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	written, err := p.producer.SendSync(p.t.Context(), r)
	return written.Offset, err
}

// offsets returns the offsets in a table, or zeros while the catalog does not have it.
func offsets(name string) (all [partitions]int64) {
	response, err := http.Get(catalog.URL + "/v1/namespaces/workers/tables/" + name + "?snapshots=refs")
	if err != nil {
		return all
	}
	defer func() { _ = response.Body.Close() }()
	var table struct {
		Metadata struct{ Properties map[string]string }
	}
	_ = json.NewDecoder(response.Body).Decode(&table)
	for i := range all {
		number, _, _ := strings.Cut(table.Metadata.Properties[fmt.Sprintf("kafka.connect.offset/%s/main/in/%d", name, i)], "/")
		all[i], _ = strconv.ParseInt(number, 10, 64)
	}
	return all
}

func (p *platform) waitOffsets(name string, done func(partition int, offset int64) bool) {
	p.t.Helper()
	err := testwait.Poll(p.t.Context(), func() error {
		all := offsets(name)
		for i, offset := range all {
			if !done(i, offset) {
				return fmt.Errorf("%s stays at the offsets %v", name, all)
			}
		}
		return nil
	})
	if err != nil {
		status, statusErr := p.workers[0].Status(name)
		p.t.Fatalf("%v: %+v %v", err, status, statusErr)
	}
}

func TestEachRecordIsOnceDespiteKillsAndFreezes(t *testing.T) {
	p := startPlatform(t, 3)
	p.connect("log", 3, "tables.default-partition-by=bucket(id, 2)", "tables.auto-create-props.commit.manifest.min-count-to-merge=10")
	// Fewer commits, because Java's generic reader reads every equality delete file again for each data file.
	p.connect("mirror", 2, "tables.upsert-mode-enabled=true", "control.commit.interval-ms=4000", "tables.auto-create-props.commit.manifest.min-count-to-merge=10")

	var log []string
	var ends [partitions]int64
	mirror := map[int]string{}
	stop := make(chan struct{})
	stopped := make(chan error, 1)
	go func() {
		r := rand.New(rand.NewPCG(1, 2))
		for n, last := 0, partitions; last > 0; n++ {
			id := r.IntN(300)
			row := fmt.Sprintf(`{"id":%d,"n":%d}`, id, n)
			select {
			case <-stop: // Each partition ends in a row, which both tables record.
				last--
				id = last
				row = fmt.Sprintf(`{"id":%d,"n":%d}`, last, n)
			case <-time.After(5 * time.Millisecond): // This leaves the CPU to the workers.
				if r.IntN(5) == 0 {
					row = ""
				}
			}
			offset, err := p.send(id%partitions, fmt.Sprintf(`{"id":%d}`, id), row)
			if err != nil {
				stopped <- err
				return
			}
			ends[id%partitions] = offset + 1
			delete(mirror, id)
			if row != "" {
				log = append(log, row)
				mirror[id] = row
			}
		}
		stopped <- nil
	}()
	advance := func(name string) {
		t.Helper()
		before := offsets(name)
		p.waitOffsets(name, func(i int, offset int64) bool { return offset > before[i] })
	}
	r := rand.New(rand.NewPCG(3, 4))
	for round := range 20 {
		advance("log")
		w := p.workers[r.IntN(len(p.workers))]
		if round%2 == 0 {
			check(t, errors.Join(w.Kill(), w.Launch()))
		} else {
			check(t, w.Freeze())
			advance("log") // Other workers have taken over its partitions.
			check(t, w.Thaw())
		}
		switch round {
		case 6:
			check(t, errors.Join(minio.Kill(), minio.Start()))
		case 13:
			check(t, errors.Join(catalog.Kill(), catalog.Start()))
		}
		t.Logf("round %d at %s: offsets %v", round, time.Now().Format(time.TimeOnly), offsets("log"))
	}
	close(stop)
	check(t, <-stopped)
	for _, name := range []string{"log", "mirror"} {
		p.waitOffsets(name, func(i int, offset int64) bool { return offset == ends[i] })
	}
	wantRows(t, "workers.log", log...)
	t.Logf("the log has its %d rows at %s", len(log), time.Now().Format(time.TimeOnly))
	wantRows(t, "workers.mirror", slices.Collect(maps.Values(mirror))...)
}

func TestWorkerFollowsARecreatedTopicAndAReset(t *testing.T) {
	p := startPlatform(t, 1)
	p.connect("again", 1)
	worker := p.workers[0]
	fill := func(rows []string) {
		t.Helper()
		for _, row := range rows {
			_, err := p.send(0, "1", row)
			check(t, err)
		}
		p.waitOffsets("again", func(i int, offset int64) bool { return i > 0 || offset == int64(len(rows)) })
	}
	fill(ids(0, 5))

	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": p.broker.Addr()})
	check(t, err)
	defer func() { _ = admin.Close() }()
	check(t, errors.Join(p.producer.Close(), admin.DeleteTopics(t.Context(), "in"), admin.CreateTopics(t.Context(), client.NewTopic{Name: "in", Partitions: partitions})))
	p.producer, err = client.NewProducer(client.Properties{"bootstrap.servers": p.broker.Addr()})
	check(t, err)
	fill(ids(5, 13))
	wantRows(t, "workers.again", ids(0, 13)...)

	check(t, errors.Join(worker.Set("again", "stop"), worker.WaitState("again", "STOPPED", 0), worker.Do("DELETE /connectors/again/offsets", nil, nil)))
	if left := offsets("again"); left[0] != 0 {
		t.Fatalf("the offsets %v are left", left)
	}
	check(t, worker.Set("again", "resume"))
	p.waitOffsets("again", func(i int, offset int64) bool { return i > 0 || offset == 8 })
	wantRows(t, "workers.again", append(ids(0, 13), ids(5, 13)...)...)
}

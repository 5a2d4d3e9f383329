// Package pipeline runs a broker and Connect workers as processes for the tests of sinks, and kills and
// freezes the workers.
package pipeline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The topic that the sinks read.
const (
	Topic      = "events"
	Partitions = 4
)

// Pipeline is a broker with the topic, and a group of workers.
type Pipeline struct {
	*testing.T
	Workers []*kit.Worker
	// Connectors are the sinks that Put has made.
	Connectors []string
	// Outage is the text in a task's status while the target is down. The default is "cannot be reached".
	Outage string
	// Bootstrap is the address of the broker.
	Bootstrap string

	binary    *kit.Barnabas
	admin     *client.Admin
	producer  *client.Producer
	frozen    *kit.Worker
	committed map[string]client.Offsets // the last that were seen, by connector
}

// Start builds the binary and starts the processes, which end with the test. Converters are JsonConverter
// without schemas for values, and StringConverter for keys.
func Start(t *testing.T, workers int, workerProperties ...string) *Pipeline {
	p := &Pipeline{T: t, committed: map[string]client.Offsets{}}
	dir := t.TempDir()
	barnabas, err := kit.BuildBarnabas(dir)
	p.Must(err)
	cluster, err := kit.NewCluster(barnabas, dir, kit.ClusterOptions{Combined: 1,
		Properties: []string{"group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"}})
	p.Must(err)
	cluster.EndWith(t)
	p.Must(cluster.Start())
	p.Must(cluster.CreateTopic(Topic, Partitions, 1))
	for range workers {
		w, err := kit.NewWorker(t, barnabas, dir, kit.WorkerOptions{Bootstrap: cluster.Bootstrap(), Env: kit.NoAWSLookups(), Properties: append([]string{
			"session.timeout.ms=3000", "consumer.session.timeout.ms=3000", "consumer.heartbeat.interval.ms=500", "offset.flush.interval.ms=2000",
			"value.converter.schemas.enable=false", "key.converter=org.apache.kafka.connect.storage.StringConverter"}, workerProperties...)})
		p.Must(err)
		p.Must(w.Launch())
		p.Workers = append(p.Workers, w)
	}
	for _, w := range p.Workers {
		p.Must(w.WaitHealthy())
	}
	p.binary = barnabas
	p.Bootstrap = cluster.Bootstrap()
	connection := client.Properties{"bootstrap.servers": p.Bootstrap}
	p.admin, err = client.NewAdmin(connection)
	p.Must(err)
	t.Cleanup(func() { _ = p.admin.Close() })
	p.producer, err = client.NewProducer(connection)
	p.Must(err)
	t.Cleanup(func() { _ = p.producer.Close() })
	return p
}

// Must ends the test on an error.
func (p *Pipeline) Must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

// With returns a configuration with further settings, each "key=value".
func With(config map[string]string, settings ...string) map[string]string {
	config = maps.Clone(config)
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		config[key] = value
	}
	return config
}

// Put makes or changes a sink of the topic.
func (p *Pipeline) Put(name string, config map[string]string) {
	p.Helper()
	p.Must(p.Live().Put(name, With(config, "topics="+Topic)))
	if !slices.Contains(p.Connectors, name) {
		p.Connectors = append(p.Connectors, name)
	}
}

// Send produces records. An empty value is a tombstone. Any goroutine may call it.
func (p *Pipeline) Send(count int, record func() (key, value string)) error {
	for range count {
		key, value := record()
		r := client.ProducerRecord{Topic: Topic, Key: []byte(key)}
		if value != "" {
			r.Value = []byte(value)
		}
		p.producer.Send(p.Context(), r, nil)
	}
	return p.producer.Flush(p.Context())
}

// Stream sends about 500 records a second until stop is called.
func (p *Pipeline) Stream(record func() (key, value string)) (stop func()) {
	var running sync.WaitGroup
	done := make(chan struct{})
	ticks := time.Tick(20 * time.Millisecond)
	running.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-ticks:
			}
			if err := p.Send(10, record); err != nil {
				p.Error(err)
				return
			}
		}
	})
	stop = sync.OnceFunc(func() { close(done); running.Wait() })
	p.Cleanup(stop)
	return stop
}

// Live returns a worker that responds.
func (p *Pipeline) Live() *kit.Worker {
	return p.Workers[slices.IndexFunc(p.Workers, func(w *kit.Worker) bool { return w.Running() && w != p.frozen })]
}

// Await polls until try returns nil. It ends the test if a process crashes or a connector fails.
func (p *Pipeline) Await(what string, try func() error) {
	p.Helper()
	testwait.NoError(p, what, func() error {
		err := try()
		if err == nil {
			return nil
		}
		for _, w := range p.Workers {
			p.Must(w.Crashed())
		}
		_, statuses, _ := p.Live().Call("GET /connectors?expand=status", "")
		if strings.Contains(statuses, `"FAILED"`) {
			p.Fatalf("waiting for %s: %v; statuses: %s", what, err, statuses)
		}
		return fmt.Errorf("%w; statuses: %s", err, statuses)
	})
}

// Ends returns the end offsets of a topic's first partitions.
func (p *Pipeline) Ends(topic string, partitions int32) map[client.TopicPartition]int64 {
	p.Helper()
	var all []client.TopicPartition
	for i := range partitions {
		all = append(all, client.TopicPartition{Topic: topic, Partition: i})
	}
	ends, err := p.admin.ListOffsets(p.Context(), client.LatestOffset, all...)
	p.Must(err)
	return ends
}

// Committed returns a connector's offsets. It ends the test if one has gone back, as it would if a
// task that was frozen could commit.
func (p *Pipeline) Committed(connector string) client.Offsets {
	p.Helper()
	offsets, err := p.admin.ListConsumerGroupOffsets(p.Context(), "connect-"+connector)
	p.Must(err)
	for partition, before := range p.committed[connector] {
		if offsets[partition].Offset < before.Offset {
			p.Fatalf("%s went back in %v from %+v to %+v", connector, partition, before, offsets[partition])
		}
	}
	p.committed[connector] = offsets
	return offsets
}

// AwaitCommitted waits until every connector has committed what the topic has now.
func (p *Pipeline) AwaitCommitted() {
	p.Helper()
	p.awaitCommittedBy(p.Connectors...)
}

func (p *Pipeline) awaitCommittedBy(connectors ...string) {
	p.Helper()
	ends := p.Ends(Topic, Partitions)
	p.Await("the offsets", func() (err error) {
		for _, name := range connectors {
			offsets := p.Committed(name)
			for partition, end := range ends {
				if offsets[partition].Offset < end {
					err = fmt.Errorf("%s is at %+v in %v, which ends at %d", name, offsets[partition], partition, end)
				}
			}
		}
		return err
	})
}

// AwaitTrace waits until a task's status shows a text, and returns its state.
func (p *Pipeline) AwaitTrace(connector, text string) (state string) {
	p.Helper()
	_, err := p.Live().WaitStatus(connector, func(s kit.ConnectorStatus) bool {
		at := slices.IndexFunc(s.Tasks, func(task kit.ConnectState) bool { return strings.Contains(task.Trace, text) })
		if at >= 0 {
			state = s.Tasks[at].State
		}
		return at >= 0
	})
	p.Must(err)
	return state
}

// Target is the server that the sinks write to.
type Target interface {
	Kill() error
	Start() error
}

// Disrupt kills and freezes workers in turn, while records stream. A frozen worker wakes only after
// others have committed later records. With every seventh fault, from the fourth, the target is killed too.
func (p *Pipeline) Disrupt(faults int, seed uint64, target Target) {
	random := rand.New(rand.NewPCG(seed, 1))
	for i := range faults {
		began := time.Now()
		victim := p.busyWorker(random)
		if i%7 == 3 {
			p.Must(target.Kill())
			p.AwaitTrace(p.Connectors[0], cmp.Or(p.Outage, "cannot be reached"))
		}
		if i%2 == 0 {
			p.Must(victim.Kill())
		} else {
			p.Must(victim.Freeze())
			p.frozen = victim
		}
		if i%7 == 3 {
			p.Must(target.Start())
		}
		if p.frozen != nil {
			p.AwaitCommitted()
			p.frozen = nil
			p.Must(victim.Thaw())
			p.Must(victim.WaitHealthy())
		} else {
			p.Must(victim.Start())
		}
		if random.IntN(3) > 0 { // Otherwise the next fault comes during the recovery.
			p.AwaitCommitted()
		}
		p.Logf("fault %d, of the worker %s, took %.1f s", i+1, victim.ID(), time.Since(began).Seconds())
	}
}

// busyWorker returns a worker that runs a task.
func (p *Pipeline) busyWorker(random *rand.Rand) (victim *kit.Worker) {
	name := p.Connectors[random.IntN(len(p.Connectors))]
	p.Await("a running task", func() error {
		status, err := p.Live().Status(name)
		for _, task := range status.Tasks {
			if at := slices.IndexFunc(p.Workers, func(w *kit.Worker) bool { return w.ID() == task.WorkerID }); at >= 0 && task.State == "RUNNING" {
				victim = p.Workers[at]
				return nil
			}
		}
		return fmt.Errorf("status %+v, error %v", status, err)
	})
	return victim
}

// EveryType returns two values for JsonConverter, of a struct with each type of the Connect API. The first
// has values at their limits, and the second has null in each field but id.
func EveryType() (full, empty string) {
	const logical = `"version":1,"name":"org.apache.kafka.connect.data.`
	fields := []string{`{"field":"id","type":"int32"}`}
	values := []string{`"id":1`}
	for _, f := range [][3]string{
		{"i8", `"int8"`, "-128"}, {"i16", `"int16"`, "32767"}, {"i32", `"int32"`, "-2147483648"}, {"i64", `"int64"`, "9223372036854775807"},
		{"f32", `"float"`, "1.5"}, {"f64", `"double"`, "-1.0E300"}, {"flag", `"boolean"`, "true"}, {"text", `"string"`, `"ü\n\"😀"`}, {"raw", `"bytes"`, `"AP8="`},
		{"price", `"bytes","parameters":{"scale":"2"},` + logical + `Decimal"`, `"z8c="`}, {"day", `"int32",` + logical + `Date"`, "-1"},
		{"time", `"int32",` + logical + `Time"`, "86399999"}, {"at", `"int64",` + logical + `Timestamp"`, "1700000000123"},
		{"list", `"array","items":{"type":"string","optional":true}`, `["a",null]`},
		{"names", `"map","keys":{"type":"string"},"values":{"type":"int32"}`, `{"k":1}`},
		{"codes", `"map","keys":{"type":"int32"},"values":{"type":"string"}`, `[[7,"v"]]`},
		{"inner", `"struct","name":"Inner","fields":[{"field":"n","type":"int64"}]`, `{"n":5}`},
	} {
		fields = append(fields, `{"field":"`+f[0]+`","optional":true,"type":`+f[1]+`}`)
		values = append(values, `"`+f[0]+`":`+f[2])
	}
	schema := `{"schema":{"type":"struct","name":"Everything","fields":[` + strings.Join(fields, ",") + `]},"payload":{`
	return schema + strings.Join(values, ",") + "}}", schema + `"id":2}}`
}

// Decode parses JSON.
func (p *Pipeline) Decode(text string, into any) {
	p.Helper()
	p.Must(json.Unmarshal([]byte(text), into))
}

package main

import (
	"errors"
	"fmt"

	"barnabas/bench/table"
	"barnabas/client"
	"barnabas/test/kit"
)

// mongoSource is one of the two connectors that read MongoDB. The workloads are its methods.
type mongoSource struct {
	plugin func() (string, error)
	config func(name, uri string) map[string]string
	add    func(*checksum, *client.Record)
}

var debeziumMongoDB = mongoSource{
	plugin: func() (string, error) { return kit.InstallDebezium("mongodb") },
	config: func(name, uri string) map[string]string {
		const json = "org.apache.kafka.connect.json.JsonConverter"
		return map[string]string{"connector.class": "io.debezium.connector.mongodb.MongoDbConnector",
			"mongodb.connection.string": uri, "topic.prefix": name, "tombstones.on.delete": "false",
			"key.converter": json, "key.converter.schemas.enable": "false",
			"value.converter": json, "value.converter.schemas.enable": "false"}
	},
	add: (*checksum).addEvent,
}

var mongoDBSource = mongoSource{
	plugin: kit.InstallMongoKafka,
	config: func(name, uri string) map[string]string {
		const text = "org.apache.kafka.connect.storage.StringConverter"
		return map[string]string{"connector.class": "com.mongodb.kafka.connect.MongoSourceConnector",
			"connection.uri": uri, "topic.prefix": name, "database": mongoDatabase, "collection": "orders",
			"startup.mode": "copy_existing", "key.converter": text, "value.converter": text}
	},
	add: func(c *checksum, r *client.Record) { c.add(r.Key, r.Value) },
}

func (m mongoSource) newCapture(t *trial, s side, server *mongoServer, name string) (*capture, error) {
	w, err1 := t.newWorker(s, name, m.plugin)
	out, err2 := t.broker.createTopic(name+"."+mongoDatabase+".orders", 1)
	j := job{name: name, records: t.records, delivered: out.size, config: m.config(name, server.uri)}
	return &capture{worker: w, out: out, job: j, add: m.add}, errors.Join(err1, err2)
}

func startFilled(t *trial, name string, documents int) (*mongoServer, error) {
	server, err := t.startMongoDB(name)
	if err != nil {
		return nil, err
	}
	if err := server.fill(0, documents); err != nil {
		return nil, err
	}
	return server, server.settle()
}

func (m mongoSource) snapshot(t *trial) error {
	server, err := startFilled(t, "mongodb", t.records)
	if err != nil {
		return err
	}
	return t.measureSnapshots(mongoGoals, func(s side) (*capture, error) { return m.newCapture(t, s, server, s.name) })
}

// stream measures workers that start again and find a backlog.
func (m mongoSource) stream(t *trial) error {
	server, err := startFilled(t, "mongodb", 1)
	if err != nil {
		return err
	}
	// MongoDB's source copies again after a restart, unless a change has followed the copy.
	captures := map[string]*capture{}
	for _, s := range t.sides {
		c, err := m.newCapture(t, s, server, s.name)
		if err != nil {
			return err
		}
		captures[s.name] = c
		first := c.job
		first.records = 1
		if _, err := first.run(c.worker); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if err := server.fill(t.records, 1); err != nil {
		return err
	}
	for name, c := range captures {
		second := c.job
		second.records = 2
		if err := errors.Join(second.await(c.worker), c.worker.Stop()); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	if err := errors.Join(server.change(t.records), server.settle()); err != nil {
		return err
	}
	return t.measureBacklogs(mongoGoals, captures, 2)
}

// growth measures the memory of Barnabas for a collection at two sizes.
func (m mongoSource) growth(t *trial) error {
	if !listed(*sideNames, "go") {
		return nil
	}
	var peaks []float64
	for _, documents := range []int{t.records / 10, t.records} {
		name := fmt.Sprint("documents", documents)
		server, err := startFilled(t, name, documents)
		if err != nil {
			return err
		}
		c, err := m.newCapture(t, t.sides[0], server, name)
		if err != nil {
			return err
		}
		c.records = documents
		r, err := t.measure(c.worker, c.job)
		if err != nil {
			return err
		}
		if err := errors.Join(c.verify(&checksum{records: documents}), server.Stop()); err != nil {
			return err
		}
		peaks = append(peaks, r.peak)
	}
	t.smaller.Add(table.Row{Workload: t.name, What: "peak RSS, snapshot", Unit: "MiB", Goal: flat}, peaks[0], peaks[1], false)
	return nil
}

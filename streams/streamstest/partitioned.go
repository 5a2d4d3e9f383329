package streamstest

import (
	"cmp"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams"
	"barnabas/streams/internal/query"
	"barnabas/streams/internal/sim"
	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

// Schedule says how a Driver of NewPartitioned runs a topology.
type Schedule struct {
	// Partitions is the size of every topic that the topology reads or writes, apart from its internal ones.
	Partitions int32
	// Threads is the number of threads that share the tasks. 0 gives one for each partition.
	Threads int
	// Seed chooses the order in which the threads fetch, process and commit. The same seed gives the same order.
	Seed uint64
}

// NewPartitioned is New for topics with several partitions. A record goes to the partition of its key, unless its
// Topic.Partition or SendRaw chooses one. The threads take turns in an order that follows from the seed, and wait
// for each other as those of an application do. Run a Backlog with several seeds to see whether a result depends
// on that order. As in an application, a table passes on only the last update of a key between two commits.
// The Driver logs the warnings of streams.New about the order of records.
func NewPartitioned(t testing.TB, b *streams.Builder, schedule Schedule, properties client.Properties, options ...streams.Option) *Driver {
	t.Helper()
	if schedule.Partitions < 1 || schedule.Threads < 0 {
		t.Fatalf("streamstest: cannot run %d partitions in %d threads", schedule.Partitions, schedule.Threads)
	}
	d := newDriver(t, b, properties, options)
	d.config.LogOrderRisks(d.topology)
	cluster, err := sim.New(sim.Config{Topology: d.topology, App: d.config, Tasks: d.taskConfig(), Partitions: schedule.Partitions,
		Threads: cmp.Or(schedule.Threads, int(schedule.Partitions)), Seed: schedule.Seed, Start: startTime,
		Output: func(r *client.Record) { d.output[r.Topic] = append(d.output[r.Topic], r) }})
	d.check(err)
	d.engine = partitioned{driver: d, cluster: cluster}
	d.check(d.settle())
	return d
}

// partitioned is the engine whose topics have several partitions.
type partitioned struct {
	driver  *Driver
	cluster *sim.Cluster
}

func (p partitioned) reads(topic string) (bool, error)   { return p.cluster.Reads(topic) }
func (p partitioned) send(r client.ProducerRecord) error { return p.cluster.Append(r) }
func (p partitioned) partitions(topic string) int32      { return p.cluster.Partitions(topic) }
func (p partitioned) now() time.Time                     { return p.cluster.Now() }
func (p partitioned) settle() error                      { return p.cluster.Settle() }
func (p partitioned) proceed() error                     { return p.cluster.Proceed() }
func (p partitioned) restart() error                     { return p.cluster.Restart() }
func (p partitioned) needsClose() bool                   { return true }
func (p partitioned) close() error                       { return p.cluster.Close() }

func (p partitioned) advance(by time.Duration) error {
	p.cluster.Advance(by)
	return nil
}

func (p partitioned) inputs(spec *task.StoreSpec) query.Inputs {
	if spec.Global {
		return query.Inputs{Partitions: 1}
	}
	_, sub := p.driver.topology.Store(spec.Name)
	return query.Inputs{Partitions: p.cluster.Partitions(spec.Changelog().Resolve(p.driver.config.ApplicationID)), Sources: sub.SourcesOf(spec)}
}

func (p partitioned) store(spec *task.StoreSpec, partition int32) state.Store {
	return p.cluster.Store(spec, partition)
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

const (
	linesTopic   = "streams-plaintext-input"
	copiesTopic  = "copies"
	debitsTopic  = "debits"
	creditsTopic = "credits"
	ordersTopic  = "orders"
	schemasTopic = "_schemas"

	countsTopic      = "streams-wordcount-output"
	repartitionTopic = "wordcount-counts-repartition"
	changelogTopic   = "wordcount-counts-changelog"

	copierGroup  = "copier"
	streamsGroup = "wordcount"

	// A connector, its topic and its worker's group have one name.
	plainConnector = "plain"
	exactConnector = "exact"
)

// ledgerTopics are those that the test's own producers write.
func ledgerTopics() []string {
	return []string{linesTopic, copiesTopic, debitsTopic, creditsTopic, ordersTopic}
}

func connectors() []string { return []string{plainConnector, exactConnector} }

func offsetsTopic(connector string) string { return connector + "-offsets" }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a cluster with its applications. All their disks are in dir.
type site struct {
	*drill
	dir     string
	id      string
	cluster *kit.Cluster
	client  *kgo.Client
	// loginAddresses are those of the listeners with SASL.
	loginAddresses []string

	registry *kit.Service
	workers  []*kit.Worker
	// streamsEnded is closed when the Streams application has ended.
	streamsEnded chan struct{}
	killStreams  func()
	streams      *os.Process
}

// startSite starts an empty cluster with an id of its own.
func (d *drill) startSite(server kit.Server, nodes int) *site {
	d.sites++
	s := &site{drill: d, dir: filepath.Join(d.dir, fmt.Sprint("site-", d.sites)), id: fmt.Sprintf("drill%016dA", d.sites)}
	var err error
	s.cluster, err = kit.NewCluster(server, s.dir, kit.ClusterOptions{Combined: nodes, ID: s.id, Properties: append([]string{
		fmt.Sprint("default.replication.factor=", nodes), fmt.Sprint("min.insync.replicas=", max(1, nodes-1)),
		"offsets.topic.num.partitions=5", "transaction.state.log.num.partitions=5"}, d.nodeProperties...)})
	check(d.t, err)
	s.cluster.EndWith(d.t)
	if d.logins {
		s.addLoginListeners()
	}
	check(d.t, s.cluster.Start())
	s.client, err = s.newClient(d.t.Context())
	check(d.t, err)
	d.t.Cleanup(s.client.Close)
	return s
}

func (s *site) newClient(ctx context.Context, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(s.cluster.Addresses()...), kgo.WithContext(ctx), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100*time.Millisecond))...)
}

func (s *site) createTopics() {
	for _, topic := range append(ledgerTopics(), countsTopic, plainConnector, exactConnector) {
		check(s.t, s.cluster.CreateTopic(topic, 3, int16(len(s.cluster.Nodes))))
	}
}

// startApplications starts the processes. The backup does not copy Connect's configurations by default,
// so each site creates the connectors.
func (s *site) startApplications() {
	s.startProcesses()
	for i, name := range connectors() {
		check(s.t, s.workers[i].Put(name, map[string]string{"connector.class": "FileStreamSource", "file": s.inputFile, "topic": name}))
	}
}

// startProcesses starts the Streams application, the registry and a worker for each connector.
func (s *site) startProcesses() {
	s.startStreams()
	var err error
	s.registry, err = s.binary.StartService(s.t, s.dir, "schema-registry", "kafkastore.bootstrap.servers="+s.cluster.Bootstrap())
	check(s.t, err)
	for _, name := range connectors() {
		properties := []string{"value.converter=org.apache.kafka.connect.storage.StringConverter", "offset.flush.interval.ms=200"}
		if name == exactConnector {
			properties = append(properties, "exactly.once.source.support=enabled")
		} else {
			properties = append(properties, "exactly.once.source.support=disabled")
		}
		worker, err := kit.StartWorker(s.t, s.binary, s.dir, kit.WorkerOptions{Bootstrap: s.cluster.Bootstrap(), Group: name, Properties: properties})
		check(s.t, err)
		s.workers = append(s.workers, worker)
	}
}

func (s *site) stateDir() string { return filepath.Join(s.dir, "state") }

func (s *site) startStreams() {
	log, err := os.Create(filepath.Join(s.dir, "wordcount.log"))
	check(s.t, err)
	cmd := exec.Command(s.wordcount, "-bootstrap", s.cluster.Bootstrap(), "-state-dir", s.stateDir(),
		"-property", fmt.Sprint("repartition.purge.interval.ms=", 6*s.interval.Milliseconds())) // The defaults have this ratio.
	cmd.Stdout = log
	cmd.Stderr = log
	check(s.t, errors.Join(cmd.Start(), log.Close()))
	s.streams = cmd.Process
	s.streamsEnded = make(chan struct{})
	go func() {
		_ = cmd.Wait() // The log has the reason.
		close(s.streamsEnded)
	}()
	s.killStreams = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // It fails only if the process has ended.
		<-s.streamsEnded
	})
	s.t.Cleanup(func() {
		s.killStreams()
		if text, err := os.ReadFile(log.Name()); err == nil && s.t.Failed() {
			s.t.Logf("%s:\n%s", log.Name(), text[max(0, len(text)-4000):])
		}
	})
}

// await repeats try until it succeeds, and fails at once if a process has ended by itself.
func (s *site) await(what string, try func() error) {
	s.t.Helper()
	check(s.t, s.cluster.Await(what, func() error {
		s.t.Helper()
		select {
		case <-s.streamsEnded:
			s.t.Fatal("the Streams application has ended by itself")
		default:
		}
		for _, worker := range s.workers {
			check(s.t, worker.Crashed())
		}
		err := try()
		if err != nil {
			time.Sleep(s.interval / 20) // Most attempts read whole topics.
		}
		return err
	}))
}

// awaitProgress waits until every producer has a new acknowledgement and every other application has
// stored a new position. It notes the positions.
func (s *site) awaitProgress() {
	s.t.Helper()
	acknowledged := s.ledger.acknowledgedByTopic()
	var before map[string]int64
	s.await("progress of the applications", func() error {
		now, err := s.read(offsetsTopic(plainConnector), offsetsTopic(exactConnector))
		if err != nil {
			return err
		}
		progress := now.progress()
		if before == nil {
			before = progress
		}
		for name, position := range progress {
			if position <= before[name] {
				return fmt.Errorf("%s is still at %d", name, position)
			}
		}
		counts := s.ledger.acknowledgedByTopic()
		for _, topic := range ledgerTopics() {
			if counts[topic] == acknowledged[topic] {
				return fmt.Errorf("%s has no new record", topic)
			}
		}
		s.ledger.marks = append(s.ledger.marks, mark{progress: progress, seen: time.Now()})
		return nil
	})
}

// kill ends all processes.
func (s *site) kill() {
	check(s.t, errors.Join(s.cluster.Crashed(), s.cluster.Kill()))
	if s.registry != nil {
		s.killStreams()
		check(s.t, s.registry.Kill())
	}
	for _, worker := range s.workers {
		check(s.t, worker.Kill())
	}
}

// destroy kills all processes and deletes their data. It keeps their logs.
func (s *site) destroy() {
	s.kill()
	for _, node := range s.cluster.Nodes {
		check(s.t, os.RemoveAll(node.DataDir()))
	}
	check(s.t, os.RemoveAll(s.stateDir()))
}

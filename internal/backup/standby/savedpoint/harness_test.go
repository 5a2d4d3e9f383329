package savedpoint

import (
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
)

func TestMain(m *testing.M) {
	testrun.Tune()
	m.Run()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func all(string) bool { return true }

// fixture is a model of a source with its backup, and a node that has only the saved point.
type fixture struct {
	t       *testing.T
	source  *journaltest.Cluster
	at      journal.Location
	backup  *journal.Writer
	cluster *inspect.Cluster
	writer  Writer
	log     *Log
	held    map[state.ID]bool
}

func start(t *testing.T) *fixture {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": testnode.Start(t).Addr()}
	admin := must(client.NewAdmin(properties, client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })))
	t.Cleanup(func() { check(t, admin.Close()) })
	f := &fixture{t: t, source: journaltest.NewCluster(), at: journal.Location{Store: memstore.New()}, cluster: inspect.NewCluster(admin, conn, properties)}
	f.backup = must(journal.OpenWriter(t.Context(), f.at, journal.WriterOptions{}))
	t.Cleanup(f.backup.Close)
	check(t, admin.CreateTopics(t.Context(), client.NewTopic{Name: kafka.StandbyPointsTopic, Partitions: 1, ReplicationFactor: 1, Configs: TopicConfigs()}))
	testwait.NoError(t, "the topic", func() error {
		_, err := f.cluster.Topic(t.Context(), kafka.StandbyPointsTopic)
		return err
	})
	f.writer = Writer{Producer: must(f.cluster.NewProducer(client.Properties{"linger.ms": "0"})), StillWriter: func() error { return nil }}
	t.Cleanup(func() { check(t, f.writer.Producer.Close()) })
	f.log = f.open()
	return f
}

func (f *fixture) open() *Log { return must(Open(f.t.Context(), f.cluster, f.writer)) }

// backUp writes a point some time after the last one.
func (f *fixture) backUp(after time.Duration) {
	f.source.Now = f.source.Now.Add(after)
	_, _, err := f.source.Commit(f.t.Context(), f.backup)
	check(f.t, err)
}

// begin begins a round with the newest point.
func (f *fixture) begin() (*Round, *journal.Reader) {
	ctx := f.t.Context()
	backup := must(journal.Open(ctx, f.at))
	check(f.t, f.log.Begin(ctx, backup, backup.Newest(), Topics{Follows: func(state.Topic) bool { return true }, Held: f.held}))
	return must(f.log.Prepare(ctx, backup, backup.Newest(), all)), backup
}

// follow runs a round in which all partitions but some reach the newest point.
func (f *fixture) follow(stuck ...state.PartitionID) *journal.Reader {
	round, backup := f.begin()
	logEnds := finishedEnds(round.point)
	for _, id := range stuck {
		delete(logEnds, id)
	}
	check(f.t, round.Finish(f.t.Context(), logEnds))
	return backup
}

func finishedEnds(p state.Point) archive.Offsets {
	ends := archive.Offsets{}
	for id, partition := range p.Partitions {
		ends[id] = max(partition.Start, partition.FinishedEnd())
	}
	return ends
}

// readFrom returns the batches of a point from some offsets on.
func (f *fixture) readFrom(points archive.Points, p state.Point, from archive.Offsets) map[state.PartitionID]string {
	batches := map[state.PartitionID]string{}
	for runs, err := range points.Read(f.t.Context(), p, from, nil) {
		check(f.t, err)
		for _, run := range runs {
			batches[run.Partition] += string(run.Batches)
		}
	}
	return batches
}

func wantLosses(t *testing.T, v *View, p state.Point, parts ...string) {
	t.Helper()
	losses := v.Losses(p)
	if len(losses) != len(parts) {
		t.Fatalf("the losses are %q, want %q", losses, parts)
	}
	for i, part := range parts {
		if !strings.Contains(losses[i], part) {
			t.Errorf("%q lacks %q", losses[i], part)
		}
	}
}

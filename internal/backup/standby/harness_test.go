package standby

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/standby/quiesce"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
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

func denialOf(topic string) client.ACL { return quiesce.TopicDenial(topic) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T, options ...kafkatest.Option) *inspect.Cluster {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": testnode.Start(t, options...).Addr()}
	keepConn := client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })
	admin := must(client.NewAdmin(properties, keepConn))
	t.Cleanup(func() { check(t, admin.Close()) })
	return inspect.NewCluster(admin, conn, properties)
}

// pair is a model of a source with its backup, and a node as the standby.
type pair struct {
	t       *testing.T
	source  *journaltest.Cluster
	store   *memstore.Store
	writer  *journal.Writer
	options Options
	// changes counts the calls of awaitBroker.
	changes int
}

func startPair(t *testing.T, options ...kafkatest.Option) *pair {
	p := &pair{t: t, source: journaltest.NewCluster(), store: memstore.New()}
	p.source.Other.Cluster.Chosen = true
	p.options = Options{Cluster: startCluster(t, options...), Backup: bucket.New(p.store, bucket.Layout{}), Replicas: 1}
	p.writer = must(journal.OpenWriter(t.Context(), locationOf(p.options.Backup), journal.WriterOptions{}))
	t.Cleanup(p.writer.Close)
	return p
}

// backUp writes a restore point.
func (p *pair) backUp() {
	p.t.Helper()
	p.source.Now = p.source.Now.Add(time.Minute)
	_, _, err := p.source.Commit(p.t.Context(), p.writer)
	check(p.t, err)
}

// follow applies the newest point with a new follower.
func (p *pair) follow() error { return New(p.options).Once(p.t.Context()) }

// awaitBroker makes one more change, so that the broker shows all that the controller has accepted before.
func (p *pair) awaitBroker() {
	ctx := p.t.Context()
	p.changes++
	value := strconv.Itoa(p.changes)
	check(p.t, p.options.Cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(kafka.StandbyStateTopic): {client.Set("min.compaction.lag.ms", value)}}))
	testwait.Equal(p.t, "the broker", value, func() string {
		configs := must(p.options.Cluster.Configs(ctx, client.TopicConfigs, []string{kafka.StandbyStateTopic}))
		return configs[kafka.StandbyStateTopic].Own["min.compaction.lag.ms"]
	})
}

// describeStandby returns the standby's followed topics with their configurations and log ends, and the end of its saved state.
func (p *pair) describeStandby() string {
	ctx := p.t.Context()
	cluster := p.options.Cluster
	p.awaitBroker()
	configs := map[string]map[string]string{}
	var partitions []kafka.TopicPartition
	for name, t := range must(readTopics(ctx, cluster, nil)) {
		for number := int32(0); t.followed && number < t.Partitions; number++ {
			configs[name] = t.configs
			partitions = append(partitions, kafka.TopicPartition{Topic: name, Partition: number})
		}
	}
	held := must(importer.Open(ctx, cluster, partitions))
	defer held.Close()
	saved := must(cluster.Ranges(ctx, must(cluster.Topic(ctx, kafka.StandbyStateTopic))))
	return fmt.Sprint(configs, held.Ends(), saved)
}

func (p *pair) wantStandby(want string) {
	p.t.Helper()
	if got := p.describeStandby(); got != want {
		p.t.Fatalf("the standby has changed from\n%s\nto\n%s", want, got)
	}
}

// followWithStatus is follow for a round that ends without an error.
func (p *pair) followWithStatus() Status {
	p.t.Helper()
	f := New(p.options)
	check(p.t, f.Once(p.t.Context()))
	return f.Status()
}

// heldEnd returns the log end of partition 0 of a topic that is still closed.
func (p *pair) heldEnd(topic string) kafka.Offset {
	name := kafka.TopicPartition{Topic: topic}
	held := must(importer.Open(p.t.Context(), p.options.Cluster, []kafka.TopicPartition{name}))
	defer held.Close()
	return held.Ends()[name]
}

func (p *pair) appendBatches(id state.PartitionID, count int) {
	for range count {
		p.source.Append(id, journaltest.Plain)
	}
}

// backUpAndLose writes a restore point, and removes its packs.
func (p *pair) backUpAndLose() (putBack func()) {
	before := p.store.Keys()
	p.backUp()
	lost := map[string][]byte{}
	for _, key := range p.store.Keys() {
		if strings.Contains(key, "/packs/") && !slices.Contains(before, key) {
			lost[key], _ = p.store.Object(key)
			p.store.Remove(key)
		}
	}
	return func() {
		for key, data := range lost {
			p.store.Set(key, data)
		}
	}
}

func wantText(t *testing.T, what string, lines []string, text string) {
	t.Helper()
	if all := strings.Join(lines, "\n"); !strings.Contains(all, text) || (text == "" && all != "") {
		t.Errorf("%s: got %q, want %q", what, lines, text)
	}
}

// openSession returns a session that is always the writer. A follower must have run before.
func (p *pair) openSession() *session {
	s := must(openSession(p.t.Context(), p.options.Cluster, slog.New(slog.DiscardHandler), func() error { return nil }))
	p.t.Cleanup(s.close)
	return s
}

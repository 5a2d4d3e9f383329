package mirror

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var barnabas *kit.Barnabas

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // the clients warn about each killed broker
	dir, err := os.MkdirTemp("", "connect-mirror-")
	if err == nil {
		barnabas, err = kit.BuildBarnabas(dir)
	}
	exit := 1
	if err == nil {
		exit = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(exit)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func apache(t *testing.T) *kit.Apache {
	t.Helper()
	if testing.Short() {
		t.Skip("needs a JVM")
	}
	a, err := kit.InstallApache()
	check(t, err)
	a.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
	return a
}

// site is a cluster of one node. Its topic "t" has one partition with the numbers from 0.
type site struct {
	*kit.Node
	t        *testing.T
	admin    *client.Admin
	producer *client.Producer
	written  int
}

func newSite(t *testing.T, server kit.Server, properties ...string) *site {
	node, err := kit.NewNode(server, filepath.Join(t.TempDir(), "node"), append(properties, "auto.create.topics.enable=false",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")...)
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	s := &site{Node: node, t: t}
	s.admin, err = client.NewAdmin(client.Properties{"bootstrap.servers": s.Address()})
	check(t, err)
	s.producer, err = client.NewProducer(client.Properties{"bootstrap.servers": s.Address()})
	check(t, err)
	t.Cleanup(func() {
		_ = s.admin.Close()
		_ = s.producer.Close()
	})
	check(t, s.admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1, Configs: map[string]string{"retention.ms": "123456789"}}))
	return s
}

func (s *site) write(count int) {
	for range count {
		s.producer.Send(s.t.Context(), client.ProducerRecord{Topic: "t", Value: []byte(strconv.Itoa(s.written))}, func(_ client.RecordMetadata, err error) {
			if err != nil {
				s.t.Error(err)
			}
		})
		s.written++
	}
	check(s.t, s.producer.Flush(s.t.Context()))
}

func (s *site) commit(group string, offset int) {
	check(s.t, s.admin.AlterConsumerGroupOffsets(s.t.Context(), group, client.Offsets{{Topic: "t"}: {Offset: int64(offset), Metadata: "note"}}))
}

// committed returns a group's offset, or -1.
func (s *site) committed(group, topic string) int64 {
	offsets, err := s.admin.ListConsumerGroupOffsets(s.t.Context(), group)
	check(s.t, err)
	if o, found := offsets[client.TopicPartition{Topic: topic}]; found {
		return o.Offset
	}
	return -1
}

// reader follows a remote topic.
type reader struct {
	t        *testing.T
	consumer *client.Consumer
	// lastCopy holds the offset of each number's last copy.
	lastCopy   []int64
	duplicates int
}

func (s *site) follow(topic string) *reader {
	c, err := client.NewConsumer(client.Properties{"bootstrap.servers": s.Address(), "auto.offset.reset": "earliest",
		"isolation.level": "read_committed", "max.poll.records": "100000", "metadata.max.age.ms": "200"})
	check(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	check(s.t, c.Assign(client.TopicPartition{Topic: topic}))
	return &reader{t: s.t, consumer: c}
}

// await reads until count numbers have arrived. A gap fails the test.
func (r *reader) await(count int) {
	r.t.Helper()
	testwait.Equal(r.t, "the count of copied numbers", count, func() int {
		for more := true; more; {
			more = r.readOnce() && len(r.lastCopy) < count
		}
		return min(len(r.lastCopy), count)
	})
}

// readOnce reads without waiting, and reports whether there were records.
func (r *reader) readOnce() (found bool) {
	r.t.Helper()
	records, err := r.consumer.TryPoll()
	check(r.t, err)
	for record := range records.All() {
		found = true
		switch n, err := strconv.Atoi(string(record.Value)); {
		case err != nil || n > len(r.lastCopy):
			r.t.Fatalf("%q follows %d", record.Value, len(r.lastCopy)-1)
		case n == len(r.lastCopy):
			r.lastCopy = append(r.lastCopy, record.Offset)
		default:
			r.lastCopy[n] = record.Offset
			r.duplicates++
		}
	}
	return found
}

func newMirrorMaker(t *testing.T, a, b *site, properties ...string) *kit.MirrorMaker {
	lines := []string{"clusters=A,B", "A.bootstrap.servers=" + a.Address(), "B.bootstrap.servers=" + b.Address(), "A->B.enabled=true", "sync.group.offsets.enabled=true",
		"B.offset.flush.interval.ms=300", "B.scheduled.rebalance.max.delay.ms=0"}
	for _, name := range []string{"refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets", "sync.topic.acls"} {
		lines = append(lines, name+".interval.seconds=1")
	}
	m, err := kit.NewMirrorMaker(t, t.TempDir(), append(lines, properties...)...)
	check(t, err)
	return m
}

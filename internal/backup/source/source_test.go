package source

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testrun"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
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

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a Source and the topic t of its cluster.
type site struct {
	*Source
	t        *testing.T
	producer *client.Producer
	topic    inspect.Topic
}

func connect(t *testing.T, addresses ...string) *site {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": strings.Join(addresses, ",")}
	admin := must(client.NewAdmin(properties, client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })))
	t.Cleanup(func() { check(t, admin.Close()) })
	s := &site{Source: New(&inspect.Cluster{Admin: admin, Conn: conn}), t: t, producer: must(client.NewProducer(properties))}
	t.Cleanup(func() { _ = s.producer.CloseContext(t.Context()) })
	s.topic = must(s.List(t.Context())).Topics["t"]
	return s
}

func (s *site) id(partition int32) state.PartitionID {
	return state.PartitionID{Topic: state.ID(s.topic.ID), Partition: partition}
}

func (s *site) send(partition int32, count, size int) {
	for range count {
		must(s.producer.SendSync(s.t.Context(), client.ProducerRecord{Topic: "t", Partition: &partition, Value: make([]byte, size)}))
	}
}

// ranges returns all of each partition.
func (s *site) ranges() (ranges []Range) {
	s.t.Helper()
	var queries []Query
	for partition := range s.topic.Partitions {
		queries = append(queries, Query{Partition: s.id(partition), Time: kafka.TimestampLatest})
	}
	for i, end := range must(s.Offsets(s.t.Context(), queries, testwait.Limit)) {
		check(s.t, end.Err)
		ranges = append(ranges, Range{Partition: queries[i].Partition, LeaderEpoch: end.LeaderEpoch, Until: end.Offset})
	}
	return ranges
}

// fetch returns the pieces of each range, after checking that they are consecutive.
func (s *site) fetch(ranges []Range, limit time.Duration) ([][]Piece, []error) {
	pieces := make([][]Piece, len(ranges))
	next := slices.Clone(ranges)
	failures := must(s.Fetch(s.t.Context(), ranges, limit, func(i int, piece Piece) (bool, error) {
		if piece.From != next[i].From || piece.To > next[i].Until || piece.Sparse || len(piece.Batches) > responseBytes {
			s.t.Errorf("range %+v got the offsets %d to %d in %d bytes", next[i], piece.From, piece.To, len(piece.Batches))
		}
		next[i].From = piece.To
		pieces[i] = append(pieces[i], piece)
		return true, nil
	}))
	for i, err := range failures {
		if (err == nil) != (next[i].From == next[i].Until) {
			s.t.Errorf("%+v is left, with the error %v", next[i], err)
		}
	}
	return pieces, failures
}

func TestALargeBacklogComesInPiecesAndStarvesNoPartition(t *testing.T) {
	t.Parallel()
	s := connect(t, testnode.Start(t, kafkatest.Topic("t", 2)).Addr())
	s.send(0, 20, 900_000)
	s.send(1, 2, 10)
	ranges := s.ranges()
	s.send(1, 1, 10)
	if _, failures := s.fetch(ranges, 0); !errors.Is(failures[0], ErrBacklog) || failures[1] != nil {
		t.Errorf("without time: %v", failures)
	}
	pieces, failures := s.fetch(ranges, testwait.Limit)
	check(t, errors.Join(failures...))
	if len(pieces[0]) < 3 {
		t.Errorf("18 MB came in %d pieces", len(pieces[0]))
	}
	stop := errors.New("stop")
	if _, err := s.Fetch(t.Context(), ranges, time.Minute, func(int, Piece) (bool, error) { return false, stop }); !errors.Is(err, stop) {
		t.Errorf("the callback failed, and Fetch returned %v", err)
	}
}

func TestDeletionsAreChanges(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := connect(t, testnode.Start(t, kafkatest.Topic("t", 2)).Addr())
	s.send(0, 3, 10)
	s.send(1, 3, 10)
	ranges := s.ranges()
	must(s.cluster.Admin.DeleteRecords(ctx, map[client.TopicPartition]int64{{Topic: "t"}: 2}))
	if _, failures := s.fetch(ranges, testwait.Limit); !errors.Is(failures[0], ErrChanged) || failures[1] != nil {
		t.Errorf("after DeleteRecords: %v", failures)
	}
	if start := must(s.Offsets(ctx, []Query{{Partition: s.id(0), Time: kafka.TimestampEarliest}}, testwait.Limit))[0]; start.Offset != 2 {
		t.Errorf("the log start is %+v", start)
	}
	check(t, s.cluster.Admin.DeleteTopics(ctx, "t"))
	check(t, s.cluster.Admin.CreateTopics(ctx, client.NewTopic{Name: "t", Partitions: 2}))
	if _, failures := s.fetch(ranges, testwait.Limit); !errors.Is(failures[1], ErrChanged) {
		t.Errorf("after the topic was created again: %v", failures)
	}
}

func TestARangeIsReadFromOneLeader(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("t", 3))
	s := connect(t, cluster.Addrs()...)
	for partition := range s.topic.Partitions {
		s.send(partition, 2, 10)
	}
	old := s.ranges()
	check(t, cluster.Node(cluster.Leader("t", 0)).Stop())
	if _, failures := s.fetch(old, testwait.Limit); !errors.Is(failures[0], ErrChanged) {
		t.Errorf("after the leader has stopped: %v", failures)
	}
	s.send(0, 1, 10)
	ranges := s.ranges()
	pieces, failures := s.fetch(ranges, testwait.Limit)
	check(t, errors.Join(failures...))
	if last := pieces[0][len(pieces[0])-1].Last; ranges[0].Until != 3 || last.LeaderEpoch <= old[0].LeaderEpoch {
		t.Errorf("the range is %+v, and its last batch %+v", ranges[0], last)
	}
	query := EpochQuery{Partition: s.id(0), LeaderEpoch: ranges[0].LeaderEpoch, Epoch: old[0].LeaderEpoch}
	if end := must(s.EpochEnds(t.Context(), []EpochQuery{query}, testwait.Limit))[0]; end != (EpochEnd{Epoch: old[0].LeaderEpoch, End: 2}) {
		t.Errorf("the old epoch ends at %+v", end)
	}
}

func TestAPartitionWithoutALeaderIsAwaitedOnce(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	cluster := testnode.StartCluster(t, 3)
	s := connect(t, cluster.Addrs()...)
	check(t, s.cluster.Admin.CreateTopics(ctx, client.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1}))
	testwait.Until(t, "the topic", func() bool {
		s.topic = must(s.List(ctx)).Topics["t"]
		return s.topic.Partitions > 0
	})
	s.ranges()
	node := cluster.Node(cluster.Leader("t", 0))
	check(t, node.Stop())
	queries := []Query{{Partition: s.id(0), Time: kafka.TimestampLatest}}
	for _, limit := range []time.Duration{time.Second / 2, time.Hour} {
		if end := must(s.Offsets(ctx, queries, limit))[0]; end.Err == nil {
			t.Fatalf("without a leader the end is %+v", end)
		}
	}
	check(t, node.Restart())
	testwait.NoError(t, "the end offset", func() error {
		err := must(s.Offsets(ctx, queries, 0))[0].Err
		if err != nil {
			must(s.List(ctx))
		}
		return err
	})
	if len(s.failing) > 0 {
		t.Errorf("it would not be awaited again: %v", s.failing)
	}
}

func batchAt(base kafka.Offset, offsets ...kafka.Offset) []byte {
	b := record.NewBuilder(record.BatchOptions{BaseOffset: base})
	for _, offset := range offsets {
		b.AppendAt(record.Record{Offset: offset, Value: []byte("value")})
	}
	return must(b.Build())
}

func TestScanPassesOnlyWholeBatches(t *testing.T) {
	first := batchAt(0, 0, 1)
	second := batchAt(2, 2)
	damaged := bytes.Replace(second, []byte("value"), []byte("valve"), 1)
	for name, c := range map[string]struct {
		data            []byte
		from, until, to kafka.Offset
		size            int
		sparse, fails   bool
	}{
		"a cut-off batch":          {data: slices.Concat(first, second[:len(second)-1]), until: 3, to: 2, size: len(first)},
		"a batch past the end":     {data: slices.Concat(first, second), until: 2, to: 2, size: len(first)},
		"a start inside a batch":   {data: first, from: 1, until: 2, to: 2, size: len(first)},
		"a removed batch":          {data: second, until: 3, to: 3, size: len(second), sparse: true},
		"a removed record":         {data: batchAt(0, 1), until: 2, to: 2, size: len(second), sparse: true},
		"a gap across the end":     {data: second, until: 1, to: 1, sparse: true},
		"a wrong CRC":              {data: slices.Concat(first, damaged), until: 3, fails: true},
		"offsets that go backward": {data: slices.Concat(first, batchAt(1, 1, 2)), until: 3, fails: true},
	} {
		piece, err := Scan(c.data, c.from, c.until)
		if (err != nil) != c.fails || piece.To != c.to || len(piece.Batches) != c.size || piece.Sparse != c.sparse {
			t.Errorf("%s: to %d, %d bytes, sparse: %v, error: %v", name, piece.To, len(piece.Batches), piece.Sparse, err)
		}
	}
}

func FuzzScan(f *testing.F) {
	f.Add(slices.Concat(batchAt(0, 0, 1), batchAt(5, 6)))
	f.Fuzz(func(t *testing.T, data []byte) {
		piece, err := Scan(data, 1, 10)
		if err == nil && (!bytes.HasPrefix(data, piece.Batches) || piece.To < piece.From) {
			t.Errorf("%+v", piece)
		}
	})
}

package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/test/kit"
)

const gapsTopic = "orders"

// gapsPartition is a log, and the offset at which the readers begin. The value of a record is its offset.
type gapsPartition struct {
	restoredLog
	name  string
	start int64
	// added has the offsets of the records after the restore, whose value is addedValue.
	added []int64
}

const addedValue = "added"

// lines returns what a reader must print.
func (p gapsPartition) lines(number int, fromStart bool) (lines []string) {
	for _, offset := range p.offsets {
		if fromStart || offset >= p.start {
			lines = append(lines, fmt.Sprintf("%d %d %[2]d", number, offset))
		}
	}
	for _, offset := range p.added {
		lines = append(lines, fmt.Sprintf("%d %d %s", number, offset, addedValue))
	}
	return lines
}

// The first partitions of gapsPartitions, which the scenarios write to.
const (
	// spoiled has 1,000 good records, and its readers are at 990.
	spoiled = iota
	// busy has 100 records at the last restore point.
	busy
	// unused has none.
	unused
)

// gapsPartitions returns logs with a gap at the start, in the middle and at the end, and readers before
// and inside each. The sizes are on both sides of what the batch before a gap covers, and of what any batch can.
func gapsPartitions() []gapsPartition {
	dense := func(records int64) (log restoredLog) {
		for log.end < records {
			log.offsets = append(log.offsets, log.end)
			log.end++
		}
		return log
	}
	partitions := []gapsPartition{
		spoiled: {name: "spoiled", restoredLog: dense(1000), start: 990},
		busy:    {name: "busy", restoredLog: dense(100), start: 100},
		unused:  {name: "unused"},
	}
	for _, gap := range []int64{9_000, 10_001, 1_000_000, 5 << 30} {
		log := restoredLog{offsets: []int64{gap, gap + 1, 2*gap + 2, 2*gap + 3}, end: 3*gap + 4}
		for _, start := range []int64{0, gap / 2, gap + gap/2, 2*gap + gap/2} {
			partitions = append(partitions, gapsPartition{name: fmt.Sprintf("gaps of %d, from %d", gap, start), restoredLog: log, start: start})
		}
	}
	return partitions
}

// This is the gate's part of the next test.
func TestGoClientsReadPastTheGapsOfARestore(t *testing.T) {
	if *server == "apache" {
		t.Skip("Apache Kafka has no import")
	}
	goBack(newGapsSource(t), goGapsReaders())
}

func TestAllClientsReadPastTheGapsOfEachRestore(t *testing.T) {
	if *server == "apache" {
		t.Skip("Apache Kafka has no import")
	}
	apache, python := installClients(t)
	for name, scenario := range map[string]func(*gapsSource, []gapsReader){"cluster": loseCluster, "undelete": undelete, "back": goBack, "as": restoreCopy} {
		t.Run(name, func(t *testing.T) {
			source := newGapsSource(t)
			scenario(source, allGapsReaders(apache, python, source.binary.Binary))
		})
	}
	// Apache Kafka sends empty batches to every client, which kafka-go and KafkaJS cannot take. Its share
	// groups have no shortcut through them.
	t.Run("served by Apache Kafka", func(t *testing.T) {
		source := newGapsSource(t)
		source.backUp()
		target := startGapsSite(t)
		source.restoreInto(target)
		noError(t, target.node.Stop())
		noError(t, target.node.Switch(apache))
		noError(t, target.node.Start())
		readers := slices.DeleteFunc(allGapsReaders(apache, python, source.binary.Binary), func(r gapsReader) bool {
			return slices.Contains([]string{"kafka-go", "kafka-go group", "kafkajs", "java share consumer"}, r.name)
		})
		target.checkReaders(gapsTopic, source.partitions, readers)
	})
}

func loseCluster(source *gapsSource, readers []gapsReader) {
	source.backUp()
	source.writeUnseen()
	noError(source.t, source.node.Kill())
	target := startGapsSite(source.t)
	source.restoreInto(target)
	target.checkReaders(gapsTopic, source.partitions, readers)
}

func undelete(source *gapsSource, readers []gapsReader) {
	source.backUp()
	source.writeUnseen()
	source.deleteTopic()
	source.backUp()
	source.restoreInto(source.gapsSite, "--topic", gapsTopic)
	source.checkReaders(gapsTopic, source.partitions, readers)
}

func goBack(source *gapsSource, readers []gapsReader) {
	good := source.backUp()
	source.write(gapsTopic, spoiled, 10_001)
	source.backUp()
	source.writeUnseen()
	source.deleteTopic()
	source.restoreInto(source.gapsSite, "--topic", gapsTopic, "--generation", good)
	source.checkReaders(gapsTopic, source.partitions, readers)
}

func restoreCopy(source *gapsSource, readers []gapsReader) {
	good := source.backUp()
	source.write(gapsTopic, spoiled, 10_001)
	source.backUp()
	source.restoreInto(source.gapsSite, "--topic", gapsTopic, "--generation", good, "--as", "copy")
	source.checkReaders("copy", source.partitions, readers)
}

// gapsSite is a node.
type gapsSite struct {
	t      *testing.T
	binary *kit.Barnabas
	node   *kit.Node
}

func startGapsSite(t *testing.T, properties ...string) *gapsSite {
	binary, err := kit.BuildBarnabas(t.TempDir())
	noError(t, err)
	properties = append(properties, "group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=false")
	return &gapsSite{t: t, binary: binary, node: startServer(t, nil, properties...)}
}

// connect returns a client that knows no earlier life of a topic. It does not compress, because some readers lack the codecs.
func (s *gapsSite) connect() *kgo.Client {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.node.Address()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	noError(s.t, err)
	return cl
}

// write appends records to a partition without a margin, and returns their offsets. Those are also their keys.
func (s *gapsSite) write(topic string, partition, count int) (offsets []int64) {
	cl := s.connect()
	defer cl.Close()
	ctx := testwait.Context(s.t)
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topic)
	noError(s.t, err)
	noError(s.t, ends.Error())
	var records []*kgo.Record
	for i := range int64(count) {
		offset := ends[topic][int32(partition)].Offset + i
		offsets = append(offsets, offset)
		text := strconv.AppendInt(nil, offset, 10)
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Key: text, Value: text})
	}
	noError(s.t, cl.ProduceSync(ctx, records...).FirstErr())
	return offsets
}

// addRecords writes a record to each restored partition. None may get an offset that a reader has passed.
func (s *gapsSite) addRecords(topic string, partitions []gapsPartition) {
	cl := s.connect()
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(testwait.Context(s.t), topic)
	noError(s.t, errors.Join(err, ends.Error()))
	gaps := s.gapsOf(cl, topic)
	for number, p := range partitions {
		key := fmt.Append(nil, addedValue, len(p.added))
		added, err := cl.ProduceSync(testwait.Context(s.t), &kgo.Record{Topic: topic, Partition: int32(number), Key: key, Value: []byte(addedValue)}).First()
		noError(s.t, err)
		if want := gaps[int32(number)].Skip(kafka.Offset(ends[topic][int32(number)].Offset)); added.Offset != int64(want) {
			s.t.Fatalf("%s: the new record has offset %d, want %d", p.name, added.Offset, want)
		}
		if added.Offset < p.start {
			s.t.Fatalf("%s: the new record has offset %d, so a reader at %d skips it", p.name, added.Offset, p.start)
		}
		partitions[number].added = append(p.added, added.Offset)
	}
}

// gapsOf returns the offsets that a restore has left unused. They include those that the next record will skip.
func (s *gapsSite) gapsOf(cl *kgo.Client, topic string) offsetgap.Topic {
	ctx := testwait.Context(s.t)
	topics, err := kadm.NewClient(cl).ListTopics(ctx, topic)
	noError(s.t, err)
	texts, err := adminops.DescribeGaps(ctx, cl.Request, []string{topic})
	noError(s.t, err)
	return offsetgap.Decode(kafka.UUID(topics[topic].ID), texts[topic]).Gaps
}

// gapsSource is a node with gapsTopic and its groups, and the store of its backup.
type gapsSource struct {
	*gapsSite
	store string
	// partitions are what a restore must bring back.
	partitions []gapsPartition
}

func newGapsSource(t *testing.T) *gapsSource {
	s := &gapsSource{gapsSite: startGapsSite(t), store: "file://" + t.TempDir(), partitions: gapsPartitions()}
	ctx := testwait.Context(t)
	cl := s.connect()
	defer cl.Close()
	var logs []restoredLog
	starts := kadm.Offsets{}
	for number, p := range s.partitions {
		logs = append(logs, p.restoredLog)
		starts.AddOffset(gapsTopic, int32(number), p.start, -1)
	}
	noError(t, importLogs(ctx, s.node.Address(), gapsTopic, logs...))
	_, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: holdKey}}, gapsTopic)
	noError(t, err)
	noError(t, startShareGroupAtEarliest(ctx, cl))
	testwait.NoError(t, "the group's offsets", func() error { return kadm.NewClient(cl).CommitAllOffsets(ctx, gapsGroup, starts) })
	return s
}

// backUp runs the backup until it has a complete point of the present state, and returns its number.
func (s *gapsSource) backUp() string {
	since := time.Now()
	backup, err := s.binary.StartService(s.t, s.t.TempDir(), "backup", "bootstrap.servers="+s.node.Address(), "store="+s.store)
	noError(s.t, err)
	number := awaitCompletePoint(s.t, s.binary, s.store, since)
	noError(s.t, backup.Kill())
	return number
}

// awaitCompletePoint returns the number of a complete restore point from a time on.
func awaitCompletePoint(t *testing.T, binary *kit.Barnabas, store string, since time.Time) (number string) {
	testwait.NoError(t, "a restore point", func() error {
		out, err := binary.Tool("cluster", "restore-points", "--from", store, "--since", since.UTC().Format(time.RFC3339Nano), "-o", "json")
		noError(t, err)
		var listing struct {
			Points []struct {
				Number json.Number
				Lacks  []string
			}
		}
		err = json.Unmarshal([]byte(out.Stdout), &listing)
		if last := len(listing.Points) - 1; err == nil && last >= 0 && len(listing.Points[last].Lacks) == 0 {
			number = listing.Points[last].Number.String()
			return nil
		}
		return fmt.Errorf("no complete one: %s%s", out.Stdout, out.Stderr)
	})
	return number
}

// writeUnseen writes records that the backup does not get, and has the readers store the offsets after them.
func (s *gapsSource) writeUnseen() {
	for _, number := range []int{busy, unused} {
		s.partitions[number].start = slices.Max(s.write(gapsTopic, number, 50)) + 1
	}
}

func (s *gapsSource) deleteTopic() {
	cl := s.connect()
	defer cl.Close()
	ctx := testwait.Context(s.t)
	_, err := kadm.NewClient(cl).DeleteTopic(ctx, gapsTopic)
	noError(s.t, err)
	testwait.Until(s.t, "the deletion", func() bool {
		topics, err := kadm.NewClient(cl).ListTopics(ctx)
		return err == nil && !topics.Has(gapsTopic)
	})
}

func (s *gapsSource) restoreInto(target *gapsSite, args ...string) {
	out, err := s.binary.Tool(append([]string{"cluster", "restore", "--bootstrap-server", target.node.Address(), "--from", s.store, "--execute"}, args...)...)
	if err != nil || out.Exit != 0 {
		s.t.Fatalf("the restore has the exit code %d: %v\n%s%s", out.Exit, err, out.Stdout, out.Stderr)
	}
	s.t.Log(out.Stdout)
}

package compat

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"math"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var linger = flag.Duration("linger", 0, "how long the clients of a restored log face the held topic, and then its empty last batch")

const (
	holdKey    = "barnabas.restore.in.progress"
	shareGroup = "workers"
)

// restoredLog has records at some offsets, whose values name them. At its end a producer adds one more.
// As the importer has it, a batch covers a small gap after it, and empty batches cover the others.
type restoredLog struct {
	offsets []int64
	end     int64
}

const smallGap = 10_000

// reader returns the values of the first n records of the topic "restored".
type reader func(ctx context.Context, bootstrap string, n int) ([]string, error)

func TestClientsWaitForARestoreAndReadItsLog(t *testing.T) {
	if *server == "apache" {
		t.Skip("Apache Kafka has no import")
	}
	apache, python := installClients(t)
	t.Run("large gaps", func(t *testing.T) {
		readRestored(t, apache, restoredLog{offsets: []int64{3 << 30, 3<<30 + 2, 3<<30 + 100, 9 << 30}, end: 12 << 30}, restoredReaders(apache, python),
			[]string{"kcat", "-P", "-b", "BOOTSTRAP", "-t", "written", "-X", "enable.idempotence=true"},
			[]string{"java", "-cp", apache.ClassPath(), kit.ToolClass("console-producer"), "--bootstrap-server", "BOOTSTRAP", "--topic", "written",
				"--sync", "--message-send-max-retries", "1000000"})
	})
	t.Run("small gaps", func(t *testing.T) {
		readRestored(t, apache, restoredLog{offsets: []int64{0, 2, 100}, end: 102}, map[string]reader{
			"kafka-go": readByKafkaGo,
			"kafkajs":  printing("node", "node/restored.js", "BOOTSTRAP", "COUNT"),
		})
	})
}

func readRestored(t *testing.T, apache *kit.Apache, restored restoredLog, readers map[string]reader, writers ...[]string) {
	bootstrap := startServer(t, apache, "group.initial.rebalance.delay.ms=0").Address()
	ctx := testwait.Context(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	noError(t, importLogs(ctx, bootstrap, "restored", restored))
	noError(t, importLogs(ctx, bootstrap, "written", restoredLog{}))
	noError(t, startShareGroupAtEarliest(ctx, cl))
	var want []string
	for _, offset := range append(slices.Clone(restored.offsets), restored.end) {
		want = append(want, strconv.FormatInt(offset, 10))
	}
	var clients sync.WaitGroup
	defer clients.Wait()
	for name, read := range readers {
		clients.Go(func() {
			if got, err := read(ctx, bootstrap, len(want)); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s has read %v: %v", name, got, err)
			}
		})
	}
	for _, command := range writers {
		clients.Go(func() {
			producer := exec.CommandContext(ctx, command[0], fillIn(command[1:], bootstrap, 1)...)
			producer.Stdin = strings.NewReader("value\n")
			if out, err := producer.CombinedOutput(); err != nil {
				t.Errorf("%s has not written: %v\n%.3000s", command[0], err, out)
			}
		})
	}
	time.Sleep(*linger)
	release := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: holdKey}}
	if _, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, release, "restored", "written"); err != nil {
		t.Error(err)
	}
	time.Sleep(*linger)
	last := &kgo.Record{Topic: "restored", Value: []byte(want[len(want)-1])}
	if err := cl.ProduceSync(ctx, last).FirstErr(); err != nil || last.Offset != restored.end {
		t.Errorf("the next record got offset %d: %v", last.Offset, err)
	}
}

// startShareGroupAtEarliest has shareGroup begin at the log start.
func startShareGroupAtEarliest(ctx context.Context, cl *kgo.Client) error {
	earliest := kmsg.NewPtrIncrementalAlterConfigsRequest()
	earliest.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: shareGroup,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	_, err := earliest.RequestWith(ctx, cl)
	return err
}

// importLogs creates a held topic, and gives each of its partitions a log.
func importLogs(ctx context.Context, bootstrap, topic string, logs ...restoredLog) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ClientID("__barnabas_import"))
	if err != nil {
		return err
	}
	defer cl.Close()
	created, err := kadm.NewClient(cl).CreateTopic(ctx, int32(len(logs)), 1, map[string]*string{holdKey: new("true")}, topic)
	if err != nil {
		return fmt.Errorf("creating %s: %w", topic, err)
	}
	for number, log := range logs {
		request := kmsg.NewPtrProduceRequest()
		request.Topics = []kmsg.ProduceRequestTopic{{TopicID: created.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: int32(number), Records: log.batches()}}}}
		err := testwait.Poll(ctx, func() error { // The broker may not have opened the partition yet.
			response, err := request.RequestWith(ctx, cl.SeedBrokers()[0])
			if err != nil || response.Topics[0].Partitions[0].ErrorCode != 0 {
				return fmt.Errorf("the import: %v %+v", err, response)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (l restoredLog) batches() (log []byte) {
	next := int64(0)
	starts := append(slices.Clone(l.offsets), l.end)
	for i, offset := range starts {
		for next < offset {
			count := min(offset-next, math.MaxInt32)
			log = appendBatch(log, kmsg.RecordBatch{FirstOffset: next, LastOffsetDelta: int32(count - 1), FirstTimestamp: -1})
			next += count
		}
		if offset == l.end {
			break
		}
		next++
		if starts[i+1]-next <= smallGap {
			next = starts[i+1]
		}
		r := kmsg.Record{Value: strconv.AppendInt(nil, offset, 10)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		log = appendBatch(log, kmsg.RecordBatch{
			FirstOffset: offset, LastOffsetDelta: int32(next - offset - 1), FirstTimestamp: time.Now().UnixMilli(), NumRecords: 1, Records: r.AppendTo(nil),
		})
	}
	return log
}

// appendBatch completes a batch without a producer.
func appendBatch(log []byte, b kmsg.RecordBatch) []byte {
	const lengthEnd, crcStart, crcEnd = 12, 17, 21
	b.Magic = 2
	b.MaxTimestamp = time.Now().UnixMilli()
	b.ProducerID = -1
	b.ProducerEpoch = -1
	b.FirstSequence = -1
	b.Length = int32(len(b.AppendTo(nil)) - lengthEnd)
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[crcStart:], crc32.Checksum(raw[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return append(log, raw...)
}

func restoredReaders(apache *kit.Apache, python string) map[string]reader {
	return map[string]reader{
		"franz-go": readByFranzGo,
		"sarama":   readBySarama,
		"kafka-go": readByKafkaGo,
		"kafkajs":  printing("node", "node/restored.js", "BOOTSTRAP", "COUNT"),
		"java": printing("java", "-cp", apache.ClassPath(), kit.ToolClass("console-consumer"), "--bootstrap-server", "BOOTSTRAP", "--topic", "restored",
			"--from-beginning", "--max-messages", "COUNT"),
		"java share consumer": printing("java", "-cp", apache.ClassPath(), kit.ToolClass("console-share-consumer"), "--bootstrap-server", "BOOTSTRAP",
			"--topic", "restored", "--group", shareGroup, "--max-messages", "COUNT"),
		"kcat":            printing("kcat", "-C", "-b", "BOOTSTRAP", "-t", "restored", "-o", "beginning", "-c", "COUNT"),
		"confluent-kafka": printing(python, "python/restored.py", "confluent", "BOOTSTRAP", "COUNT"),
		"kafka-python":    printing(python, "python/restored.py", "kafka-python", "BOOTSTRAP", "COUNT"),
	}
}

func fillIn(args []string, bootstrap string, count int) (filled []string) {
	values := strings.NewReplacer("BOOTSTRAP", bootstrap, "COUNT", strconv.Itoa(count))
	for _, arg := range args {
		filled = append(filled, values.Replace(arg))
	}
	return filled
}

// printing is a program that prints a value a line.
func printing(command ...string) reader {
	return func(ctx context.Context, bootstrap string, n int) ([]string, error) {
		out, err := kit.Run(exec.CommandContext(ctx, command[0], fillIn(command[1:], bootstrap, n)...))
		if err == nil && out.Exit != 0 {
			err = fmt.Errorf("exit code %d: %.3000s", out.Exit, out.Stderr)
		}
		return strings.Fields(out.Stdout), err
	}
}

func readByFranzGo(ctx context.Context, bootstrap string, n int) (values []string, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ConsumeTopics("restored"), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	for len(values) < n && err == nil {
		fetches := cl.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
		err = fetches.Err()
	}
	return values, err
}

func readBySarama(ctx context.Context, bootstrap string, n int) (values []string, err error) {
	c, err := sarama.NewConsumer([]string{bootstrap}, saramaClient{}.config())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	pc, err := consumeBySarama(ctx, c, "restored", 0, sarama.OffsetOldest)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, pc.Close()) }()
	for len(values) < n {
		select {
		case m := <-pc.Messages():
			values = append(values, string(m.Value))
		case err := <-pc.Errors():
			return values, err
		case <-ctx.Done():
			return values, ctx.Err()
		}
	}
	return values, nil
}

// consumeBySarama repeats ConsumePartition, which leaves that to its caller if the topic is held or has no leader.
func consumeBySarama(ctx context.Context, c sarama.Consumer, topic string, partition int32, start int64) (pc sarama.PartitionConsumer, err error) {
	err = testwait.Poll(ctx, func() error {
		pc, err = c.ConsumePartition(topic, partition, start)
		return err
	})
	return pc, err
}

func readByKafkaGo(ctx context.Context, bootstrap string, n int) (values []string, err error) {
	r := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{bootstrap}, Topic: "restored", MaxWait: 250 * time.Millisecond, MaxAttempts: math.MaxInt32})
	defer func() { err = errors.Join(err, r.Close()) }()
	for len(values) < n {
		m, err := r.ReadMessage(ctx)
		if err != nil {
			return values, err
		}
		values = append(values, string(m.Value))
	}
	return values, nil
}

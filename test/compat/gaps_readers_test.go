package compat

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

const (
	// gapsFetchWait is how long the readers let a fetch wait. It is the default of most clients.
	gapsFetchWait = 500 * time.Millisecond
	// kafkaGoWait makes kafka-go's fetches wait for a second. It gives up on a response after the whole time.
	kafkaGoWait = 2 * time.Second
	// gapsGroup has committed the start offsets of the readers.
	gapsGroup = "billing"
)

// gapsJob is what a reader of gaps is given.
type gapsJob struct {
	bootstrap, topic string
	// starts has an offset for each partition.
	starts []int64
	// print takes a record as "PARTITION OFFSET VALUE", or "end". Any goroutine may call it.
	print func(line string)
}

func (j gapsJob) printRecord(partition int, offset int64, value []byte) {
	j.print(fmt.Sprintf("%d %d %s", partition, offset, value))
}

// gapsReader is a client that reads a log with gaps.
type gapsReader struct {
	name string
	// read goes on until ctx ends, unless the reader exits.
	read func(ctx context.Context, job gapsJob) error
	// fromStart is set if it ignores the job's offsets.
	fromStart bool
	// reportsEnd is set if it prints "end" when it has reached the end of all partitions.
	reportsEnd bool
	// exits is set if it ends there.
	exits bool
}

func goGapsReaders() []gapsReader {
	return []gapsReader{
		{name: "kafka-go", read: readGapsByKafkaGo},
		{name: "kafka-go group", read: readGapsByKafkaGoGroup},
		{name: "sarama", read: readGapsBySarama(sarama.MaxVersion)},
		{name: "sarama as 2.1", read: readGapsBySarama(sarama.V2_1_0_0)},
		{name: "franz-go", read: readGapsByFranzGo},
	}
}

func allGapsReaders(apache *kit.Apache, python, barnabas string) []gapsReader {
	return append(goGapsReaders(),
		gapsReader{name: "java", reportsEnd: true, read: gapsProgram("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", apache.ClassPath(),
			"java/Gaps.java", "BOOTSTRAP", "TOPIC", "STARTS")},
		gapsReader{name: "java share consumer", fromStart: true, read: gapsProgram("java", "-cp", apache.ClassPath(), kit.ToolClass("console-share-consumer"),
			"--bootstrap-server", "BOOTSTRAP", "--topic", "TOPIC", "--group", shareGroup,
			"--formatter-property", "print.partition=true", "--formatter-property", "print.offset=true", "--formatter-property", "key.separator= ")},
		gapsReader{name: "confluent-kafka", reportsEnd: true, read: gapsProgram(python, "python/gaps.py", "confluent", "BOOTSTRAP", "TOPIC", "STARTS")},
		gapsReader{name: "kafka-python", reportsEnd: true, read: gapsProgram(python, "python/gaps.py", "kafka-python", "BOOTSTRAP", "TOPIC", "STARTS")},
		gapsReader{name: "kafkajs", read: gapsProgram("node", "node/gaps.js", "BOOTSTRAP", "TOPIC", "STARTS")},
		gapsReader{name: "kcat", fromStart: true, exits: true, read: gapsProgram("kcat", "-C", "-b", "BOOTSTRAP", "-t", "TOPIC", "-o", "beginning", "-e", "-f", `%p %o %s\n`)},
		gapsReader{name: "consume", fromStart: true, exits: true, read: gapsProgram(barnabas, "consume", "TOPIC", "-b", "BOOTSTRAP", "--template", "%p %o %v")},
		gapsReader{name: "consume --follow", fromStart: true, read: gapsProgram(barnabas, "consume", "TOPIC", "-b", "BOOTSTRAP", "--template", "%p %o %v", "--follow")},
	)
}

// gapsProgram is a reader that prints its lines.
func gapsProgram(command ...string) func(context.Context, gapsJob) error {
	labels := strings.NewReplacer("Partition:", "", "Offset:", "") // of Apache Kafka's console tools
	return func(ctx context.Context, job gapsJob) error {
		var starts, args []string
		for _, start := range job.starts {
			starts = append(starts, strconv.FormatInt(start, 10))
		}
		values := strings.NewReplacer("BOOTSTRAP", job.bootstrap, "TOPIC", job.topic, "STARTS", strings.Join(starts, ","))
		for _, arg := range command[1:] {
			args = append(args, values.Replace(arg))
		}
		var stderr bytes.Buffer
		cmd := exec.CommandContext(ctx, command[0], args...)
		cmd.Stderr = &stderr
		stdout, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return err
		}
		lines := bufio.NewScanner(stdout)
		for lines.Scan() {
			job.print(labels.Replace(lines.Text()))
		}
		if err := errors.Join(lines.Err(), cmd.Wait()); err != nil {
			return fmt.Errorf("%w: %.3000s", err, &stderr)
		}
		return nil
	}
}

// eachPartition runs read for all partitions at a time, and returns when all have ended.
func (j gapsJob) eachPartition(read func(partition int, start int64) error) (err error) {
	results := make(chan error)
	for partition, start := range j.starts {
		go func() { results <- read(partition, start) }()
	}
	for range j.starts {
		err = errors.Join(err, <-results)
	}
	return err
}

func readGapsByKafkaGo(ctx context.Context, job gapsJob) error {
	return job.eachPartition(func(partition int, start int64) error {
		r := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{job.bootstrap}, Topic: job.topic, Partition: partition, MaxWait: kafkaGoWait})
		if err := r.SetOffset(start); err != nil {
			return errors.Join(err, r.Close())
		}
		return printKafkaGo(ctx, job, r)
	})
}

func readGapsByKafkaGoGroup(ctx context.Context, job gapsJob) error {
	return printKafkaGo(ctx, job, kafka.NewReader(kafka.ReaderConfig{Brokers: []string{job.bootstrap}, Topic: job.topic, GroupID: gapsGroup, MaxWait: kafkaGoWait}))
}

func printKafkaGo(ctx context.Context, job gapsJob, r *kafka.Reader) error {
	for {
		m, err := r.FetchMessage(ctx)
		if err != nil {
			return errors.Join(err, r.Close())
		}
		job.printRecord(m.Partition, m.Offset, m.Value)
	}
}

func readGapsBySarama(version sarama.KafkaVersion) func(context.Context, gapsJob) error {
	return func(ctx context.Context, job gapsJob) error {
		c, err := sarama.NewConsumer([]string{job.bootstrap}, saramaClient{configure: func(c *sarama.Config) { c.Version = version }}.config())
		if err != nil {
			return err
		}
		err = job.eachPartition(func(partition int, start int64) error {
			pc, err := consumeBySarama(ctx, c, job.topic, int32(partition), start)
			if err != nil {
				return err
			}
			for {
				select {
				case m := <-pc.Messages():
					job.printRecord(partition, m.Offset, m.Value)
				case err := <-pc.Errors():
					return errors.Join(err, pc.Close())
				case <-ctx.Done():
					return pc.Close()
				}
			}
		})
		return errors.Join(err, c.Close())
	}
}

func readGapsByFranzGo(ctx context.Context, job gapsJob) error {
	starts := map[int32]kgo.Offset{}
	for partition, start := range job.starts {
		starts[int32(partition)] = kgo.NewOffset().At(start)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(job.bootstrap), kgo.FetchMaxWait(gapsFetchWait), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{job.topic: starts}))
	if err != nil {
		return err
	}
	defer cl.Close()
	for err == nil {
		fetches := cl.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { job.printRecord(int(r.Partition), r.Offset, r.Value) })
		err = fetches.Err()
	}
	return err
}

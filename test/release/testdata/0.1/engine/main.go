// Engine commits, pauses, seeks and rebalances through Consumer.Engine, and prints the effects.
// Each consumer calls Engine for the first time after Poll has returned records.
//
// Usage: engine BOOTSTRAP
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	for _, scenario := range []struct {
		name string
		run  func(context.Context, *client.Consumer, string)
	}{{"commit", commit}, {"pause", pause}, {"seek", seek}, {"rewind", rewind}, {"rebalance", rebalance}} {
		write(ctx, scenario.name)
		c := open(scenario.name)
		check(c.Subscribe([]string{scenario.name}, client.RebalanceListener{}))
		read(ctx, c, 4)
		scenario.run(ctx, c, scenario.name)
		check(c.Close())
	}
	write(ctx, "assigned")
	c := open("assigned")
	check(c.Assign(client.TopicPartition{Topic: "assigned"}))
	read(ctx, c, 4)
	seek(ctx, c, "assigned")
	check(c.Close())
}

func commit(ctx context.Context, c *client.Consumer, topic string) {
	for _, n := range []int{0, 6} {
		offsets := read(ctx, c, n)
		err := c.Engine().CommitUncommittedOffsets(ctx)
		fmt.Println("commit: read", offsets, "error", err, "committed", must(c.Committed(ctx))[client.TopicPartition{Topic: topic}].Offset)
	}
}

func pause(ctx context.Context, c *client.Consumer, topic string) {
	c.Engine().PauseFetchTopics(topic)
	fmt.Println("pause: records while paused", pollBriefly(ctx, c))
	c.Engine().ResumeFetchTopics(topic)
	fmt.Println("pause: read after resuming", read(ctx, c, 2))
}

func seek(ctx context.Context, c *client.Consumer, topic string) {
	for _, offset := range []int64{1, 7} {
		c.Engine().SetOffsets(map[string]map[int32]kgo.EpochOffset{topic: {0: {Epoch: -1, Offset: offset}}})
		fmt.Println(topic+": set", offset, "read", read(ctx, c, 2))
	}
}

func rewind(ctx context.Context, c *client.Consumer, _ string) {
	check(c.CommitSync(ctx, nil))
	read(ctx, c, 3)
	engine := c.Engine()
	engine.SetOffsets(engine.CommittedOffsets())
	fmt.Println("rewind: read", read(ctx, c, 2))
}

func rebalance(ctx context.Context, c *client.Consumer, topic string) {
	read(ctx, c, 6)
	check(c.CommitSync(ctx, nil))
	before := c.GroupMetadata().GenerationID
	c.Engine().ForceRebalance()
	for c.GroupMetadata().GenerationID <= before {
		check(ctx.Err())
		pollBriefly(ctx, c)
	}
	write(ctx, topic)
	fmt.Println("rebalance: new generation, read", read(ctx, c, 2))
}

func pollBriefly(ctx context.Context, c *client.Consumer) int {
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	records, err := c.Poll(ctx)
	if !errors.Is(err, context.DeadlineExceeded) {
		check(err)
	}
	return records.Len()
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// write appends ten records to a topic of one partition, which is created if it is missing.
func write(ctx context.Context, topic string) {
	producer := must(client.NewProducer(client.Properties{"bootstrap.servers": os.Args[1]}))
	for range 10 {
		producer.Send(ctx, client.ProducerRecord{Topic: topic, Value: []byte("v")}, nil)
	}
	check(producer.Flush(ctx))
	check(producer.Close())
}

func open(group string, options ...client.Option) *client.Consumer {
	return must(client.NewConsumer(client.Properties{"bootstrap.servers": os.Args[1], "group.id": group,
		"auto.offset.reset": "earliest", "enable.auto.commit": "false", "max.poll.records": "1"}, options...))
}

// read returns the offsets of the next n records.
func read(ctx context.Context, c *client.Consumer, n int) (offsets []int64) {
	for len(offsets) < n {
		for record := range must(c.Poll(ctx)).All() {
			offsets = append(offsets, record.Offset)
		}
	}
	return offsets
}

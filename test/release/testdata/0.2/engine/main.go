// Engine sends requests through Consumer.Engine, before and after polling, and prints what the
// consumer's own methods do meanwhile.
//
// Usage: engine BOOTSTRAP
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/client"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	run(ctx, "early")
	run(ctx, "late")
}

// run uses its name for the topic and the group.
func run(ctx context.Context, name string) {
	write(ctx, name)
	partition := client.TopicPartition{Topic: name}
	c := open(name, client.ReportProgress())
	if name == "early" {
		check(c.Engine().Ping(ctx))
	}
	assignments := 0
	check(c.Subscribe([]string{name}, client.RebalanceListener{Assigned: func(context.Context, []client.TopicPartition) error {
		assignments++
		return nil
	}}))
	fmt.Println(name, "read", read(ctx, c, 4))
	member := c.GroupMetadata()

	admin := kadm.NewClient(c.Engine())
	fmt.Println(name, "partitions", len(must(admin.Metadata(ctx, name)).Topics[name].Partitions))
	fmt.Println(name, "members", len(must(admin.DescribeGroups(ctx, name))[name].Members))
	fmt.Println(name, "groups", must(admin.ListGroups(ctx)).Groups())
	fmt.Println(name, "offsets", len(must(admin.FetchOffsets(ctx, name))))
	fmt.Println(name, "read", read(ctx, c, 2), "position", must(c.Position(ctx, partition)))
	lag, known := c.CurrentLag(partition)
	fmt.Println(name, "lag", lag, known)

	check(c.Pause(partition))
	fmt.Println(name, "paused", c.Paused(), "records", must(c.TryPoll()).Len())
	check(c.Resume(partition))
	check(c.SeekTo(partition, client.At(2)))
	fmt.Println(name, "after SeekTo", read(ctx, c, 2))
	check(c.CommitSync(ctx, nil))
	check(c.SeekToBeginning(ctx))
	fmt.Println(name, "after SeekToBeginning", read(ctx, c, 2))
	check(c.Rewind(ctx))
	fmt.Println(name, "after Rewind", read(ctx, c, 2))
	fmt.Println(name, "same member", c.GroupMetadata() == member, "assignments", assignments)

	check(c.EnforceRebalance("test"))
	fmt.Println(name, "after EnforceRebalance", read(ctx, c, 2), "assignments", assignments)
	check(c.CloseInGroup(ctx))
	outside := must(client.NewAdmin(client.Properties{"bootstrap.servers": os.Args[1]}))
	fmt.Println(name, "members after CloseInGroup", len(must(outside.Engine().DescribeGroups(ctx, name))[name].Members))
	check(outside.Close())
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

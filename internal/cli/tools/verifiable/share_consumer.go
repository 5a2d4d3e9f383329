package verifiable

import (
	"context"
	"errors"
	"slices"
	"syscall"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
)

// ShareConsumer is kafka-verifiable-share-consumer. It acknowledges only records whose events it
// has printed.
func ShareConsumer(args []string, o tool.IO) int {
	return tool.RunArgs(ShareConsumerTool(), args, o, func(parsed *argparse.Args) error { return runShareConsumer(parsed, o.Synchronized()) })
}

type resetStrategyEvent struct {
	eventHead
	Strategy string `json:"offsetResetStrategy"`
}

type partitionOffsets struct {
	tool.TopicPartition
	Count   int     `json:"count"`
	Offsets []int64 `json:"offsets"`
}

type deliveredEvent struct {
	eventHead
	Count      int                `json:"count"`
	Partitions []partitionOffsets `json:"partitions"`
}

type acknowledgedEvent struct {
	eventHead
	Count      int                `json:"count"`
	Partitions []partitionOffsets `json:"partitions"`
	Success    bool               `json:"success"`
	Error      string             `json:"error,omitempty"`
	Types      map[string]int     `json:"ackTypeCounts,omitempty"`
}

func runShareConsumer(args *argparse.Args, o tool.IO) error {
	settings, err := parseShareSettings(args)
	if err != nil {
		return err
	}
	target := tool.TargetOfArgs(args)
	props, err := tool.ReadProperties(target.ConfigFile, nil)
	if err != nil {
		return err
	}
	group, _ := args.Value("--group-id")
	topic, _ := args.Value("--topic")
	props["bootstrap.servers"] = target.Servers
	props["group.id"] = group
	consumer, err := tool.OpenShareConsumer(o, props, topic)
	if err != nil {
		return err
	}
	log, ctx := newEventLog(o.Context, o.Stdout)
	defer log.stop()
	r := shareReceiver{shareSettings: settings, log: log, consumer: consumer, verbose: args.Has("--verbose")}
	r.limit, _ = args.Int("--max-messages")
	log.print(head("startup_complete"))
	err = r.setResetStrategy(o, target, group) // The consumer joins with its first poll.
	if err == nil {
		err = r.run(ctx)
	}
	tool.CloseShareConsumer(o, consumer)
	log.print(head("shutdown_complete"))
	log.print(head("shutdown_requested"))
	if errors.Is(log.failure(), syscall.EPIPE) {
		return err
	}
	return errors.Join(err, log.failure())
}

// shareReceiver is owned by the goroutine of run. confirm uses only log, consumer and the settings.
type shareReceiver struct {
	shareSettings
	log       *eventLog
	consumer  *client.ShareConsumer
	verbose   bool
	limit     int64 // -1 if there is none
	confirmed int64
	renewed   []delivery        // confirmed renewals, which are reported again
	pending   chan confirmation // nil if no acknowledgements are on their way
}

// delivery is a record with the number of times that its lock has been renewed.
type delivery struct {
	*client.ShareRecord
	renewals int
}

// confirmation is the result of the acknowledgements of one poll.
type confirmation struct {
	count   int
	renewed []delivery
}

func (r *shareReceiver) setResetStrategy(o tool.IO, target tool.Target, group string) error {
	if r.reset == "" {
		return nil
	}
	o.ServerProperties = true // The file has the consumer's properties, which deserve no warning.
	admin, err := tool.NewAdmin(o, target)
	if err != nil {
		return err
	}
	defer admin.Done()
	if err := admin.AlterConfigs(o.Context, client.ConfigChanges{client.GroupConfigs(group): {client.Set("share.auto.offset.reset", r.reset)}}); err != nil {
		return tool.ClientError(err)
	}
	r.log.print(resetStrategyEvent{eventHead: head("offset_reset_strategy_set"), Strategy: r.reset})
	return nil
}

// run has the acknowledgements of at most one poll on their way, so that events keep their order.
func (r *shareReceiver) run(ctx context.Context) error {
	defer r.awaitConfirmation()
	for ctx.Err() == nil && (r.limit < 0 || r.confirmed < r.limit) {
		deliveries, err := r.next(ctx)
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		r.awaitConfirmation()
		partitions := byPartition(deliveries)
		r.printDeliveries(partitions)
		if r.log.failure() != nil {
			return nil
		}
		if err := r.acknowledge(deliveries); err != nil {
			return err
		}
		pending := make(chan confirmation, 1)
		r.pending = pending
		go func() { pending <- r.confirm(context.WithoutCancel(ctx), partitions) }()
		mayEnd := r.limit >= 0 && r.confirmed+int64(len(deliveries)) >= r.limit
		if r.mode == "sync" || mayEnd || slices.Contains(r.pattern, renew) {
			r.awaitConfirmation()
		}
	}
	return nil
}

// next returns the renewed records, or else those of a poll.
func (r *shareReceiver) next(ctx context.Context) ([]delivery, error) {
	deliveries := r.renewed
	r.renewed = nil
	if len(deliveries) > 0 {
		return deliveries, nil
	}
	records, err := r.consumer.Poll(ctx)
	for _, record := range records {
		deliveries = append(deliveries, delivery{ShareRecord: record})
	}
	return deliveries, err
}

func (r *shareReceiver) awaitConfirmation() {
	if r.pending == nil {
		return
	}
	c := <-r.pending
	r.pending = nil
	r.confirmed += int64(c.count)
	r.renewed = append(r.renewed, c.renewed...)
}

// byPartition keeps the order of the first record of each partition.
func byPartition(deliveries []delivery) (partitions [][]delivery) {
	index := map[tool.TopicPartition]int{}
	for _, d := range deliveries {
		if _, ok := index[d.partition()]; !ok {
			index[d.partition()] = len(partitions)
			partitions = append(partitions, nil)
		}
		i := index[d.partition()]
		partitions[i] = append(partitions[i], d)
	}
	return partitions
}

func (d delivery) partition() tool.TopicPartition {
	return tool.TopicPartition{Topic: d.Record.Topic, Partition: d.Record.Partition}
}

func offsetsOf(partition []delivery) partitionOffsets {
	summary := partitionOffsets{TopicPartition: partition[0].partition(), Count: len(partition)}
	for _, d := range partition {
		summary.Offsets = append(summary.Offsets, d.Record.Offset)
	}
	sorting.Sort(summary.Offsets)
	return summary
}

func (r *shareReceiver) printDeliveries(partitions [][]delivery) {
	var event deliveredEvent
	for _, partition := range partitions {
		event.Count += len(partition)
		event.Partitions = append(event.Partitions, offsetsOf(partition))
		if !r.verbose {
			continue
		}
		for _, d := range partition {
			r.log.print(recordEvent{
				eventHead:      head("record_data"),
				Key:            textOf(d.Record.Key),
				Value:          textOf(d.Record.Value),
				TopicPartition: d.partition(),
				Offset:         d.Record.Offset,
			})
		}
	}
	event.eventHead = head("records_consumed")
	r.log.print(event)
}

func (r *shareReceiver) acknowledge(deliveries []delivery) (err error) {
	for _, d := range deliveries {
		switch r.entry(d.Record.Offset, d.renewals) {
		case accept:
			err = d.Accept()
		case release:
			err = d.Release()
		case reject:
			err = d.Reject()
		case renew:
			err = d.Renew()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// confirm waits for the broker's result for each partition, and prints it.
func (r *shareReceiver) confirm(ctx context.Context, partitions [][]delivery) (result confirmation) {
	for _, partition := range partitions {
		records := make([]*client.ShareRecord, len(partition))
		for i, d := range partition {
			records[i] = d.ShareRecord
		}
		event := acknowledgedEvent{Count: len(partition), Partitions: []partitionOffsets{offsetsOf(partition)}, Types: map[string]int{}}
		if err := r.consumer.Commit(ctx, records...); err != nil {
			event.Error = tool.ClientError(err).Error()
		} else {
			event.Success = true
			result.count += len(partition)
		}
		for _, d := range partition {
			if !event.Success || len(r.pattern) == 0 {
				break
			}
			entry := r.entry(d.Record.Offset, d.renewals)
			event.Types[entry]++
			if entry == renew {
				result.renewed = append(result.renewed, delivery{ShareRecord: d.ShareRecord, renewals: d.renewals + 1})
			}
		}
		event.eventHead = head("offsets_acknowledged")
		r.log.print(event)
	}
	return result
}

package consume

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"

	"barnabas/client"
	"barnabas/internal/cli/pipeout"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/recordtext"
)

// Command returns the declaration of barnabas consume.
func Command() short.Command {
	return short.Command{
		Name:  "consume",
		About: "print the records of a topic",
		Help: "Reads a topic from its start to its end, and prints each value on a line. Avro, Protobuf, JSON Schema and MessagePack are shown as JSON, " +
			"and other binary data as hex. With -o json, a line has the whole record, and barnabas produce reads it without loss.\n\n" +
			"In a pipe or a file, it stops before a value that it would print as null or as hex digits, and in a pipe to produce also before escapes, unless -o or --template chooses the output.",
		Examples: []string{
			"barnabas consume orders --last 10",
			"barnabas consume orders --since 10m --follow",
			"barnabas consume orders --filter 'value.total > 100' -o json",
			`barnabas consume orders --template '%p/%o %k %v'`,
		},
		Args: []short.Arg{{Name: "TOPIC", Kind: short.Topic}},
		Options: []short.Option{
			{Name: "follow", Letter: "f", Help: "Wait for new records at the end."},
			{Name: "last", Value: "N", Help: "Start with the newest N records of the topic that pass the filter. With --follow, 0 prints only new ones."},
			{Name: "since", Value: "TIME", Help: "Start at a time such as 2027-01-02T08:00, or a duration ago such as 10m or 3d."},
			{Name: "until", Value: "TIME", Help: "Print only the records from before a time. Without --group, each partition is still read to its end."},
			{Name: "full-scan", Help: "Read each partition from its start, without asking the broker for the offset of --since."},
			{Name: "offset", Value: "N", Help: "Start at this offset of each partition."},
			{Name: "partition", Letter: "p", Value: "N", Many: true, Help: "Read only this partition, or a list such as 0,2."},
			{Name: "max", Letter: "n", Value: "N", Help: "Stop after N records."},
			{Name: "group", Letter: "g", Value: "GROUP", Kind: short.Group, Help: "Read as a member of a consumer group, and commit its offsets."},
			{Name: "uncommitted", Help: "Include the records of open and aborted transactions."},
			{Name: "filter", Value: "EXPRESSION", Help: "Print only the records that meet a condition in CEL, as in the console."},
			{Name: "output", Letter: "o", Value: "FORMAT", Default: "text", Choices: []string{"text", "json", "raw"},
				Help: "Print values as text, whole records as JSON lines, or the bytes of the values with nothing between them."},
			{Name: "template", Value: "TEXT", Help: "Print this line for each record, with " + placeholders + "."},
			{Name: "key-format", Value: "FORMAT", Default: "auto", Choices: recordtext.Formats(), Help: "How keys are decoded."},
			{Name: "value-format", Value: "FORMAT", Default: "auto", Choices: recordtext.Formats(), Help: "How values are decoded."},
			{Name: "proto", Value: "PATH", Many: true, Kind: short.File, Help: "A .proto file, a directory of them or a descriptor set, for Protobuf without a registry."},
			{Name: "message", Value: "NAME", Help: "The message of --proto that the values are. A unique name needs no package."},
			{Name: "key-message", Value: "NAME", Help: "The message of --proto that the keys are."},
		},
		Habits: map[string]string{
			"--from-beginning": "consume reads from the start by default.",
			"-o":               "-o chooses the output here. --last, --since and --offset choose the start.",
			"-f":               "-f follows the topic here. --template takes a format.",
			"-e":               "consume stops at the end by default.",
			"-c":               "-n limits the number of records.",
		},
		Uses: short.Cluster | short.Registry,
		Run:  run,
	}
}

// checkCombinations refuses options of which one would have no effect.
func checkCombinations(c *short.Call) error {
	for _, pair := range [][2]string{
		{"since", "offset"}, {"until", "follow"}, {"output", "template"},
		{"group", "last"}, {"group", "since"}, {"group", "offset"}, {"group", "partition"},
		{"group", "full-scan"}, // the group would commit past the newer records, which it has not printed
	} {
		if c.Has(pair[0]) && c.Has(pair[1]) {
			return short.Usagef("--%s and --%s cannot be combined", pair[0], pair[1])
		}
	}
	if c.Has("proto") != (c.Has("message") || c.Has("key-message")) {
		return short.Usagef("--proto goes together with --message or --key-message")
	}
	if c.Has("full-scan") && !c.Has("since") && !c.Has("until") {
		return short.Usagef("--full-scan goes together with --since or --until")
	}
	if c.Has("group") && c.Get("group") == "" {
		return short.Usagef("--group is empty")
	}
	return nil
}

func run(c *short.Call) error {
	if err := checkCombinations(c); err != nil {
		return err
	}
	wanted, err := readSelection(c)
	if err != nil {
		return err
	}
	p, err := newPrinter(c)
	if err != nil {
		return err
	}
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	if c.Has("group") {
		if err := adminops.CheckGroupOpen(c.Context, admin.Admin, c.Get("group")); err != nil {
			return err
		}
	}
	consumer, err := openConsumer(c)
	if err != nil {
		return err
	}
	defer closeConsumer(c, consumer)
	s := &scanner{ctx: c.Context, consumer: consumer, admin: admin.Admin, topic: c.Args[0]}
	spans, times, err := wanted.find(c, admin, s)
	if err != nil {
		return err
	}
	p.period = times
	if p.json != nil {
		described, err := admin.DescribeTopics(c.Context, s.topic)
		if err != nil {
			return err
		}
		p.json.partitions = max(len(described[s.topic].Partitions), 1)
	}
	err = printSpans(c, s, p, wanted, spans)
	return errors.Join(err, p.finish())
}

func printSpans(c *short.Call, s *scanner, p *printer, wanted selection, spans spans) error {
	if c.Has("last") {
		newest, err := findLast(s, spans, wanted.last, p.matches)
		if err != nil {
			return err
		}
		err = visitEntries(s, newest, p.print)
		if err := cmp.Or(p.flush(), err); err != nil || p.left == 0 || p.hasRefused() {
			return err
		}
		for partition, sp := range spans {
			spans[partition] = span{from: sp.to, to: sp.to}
		}
	}
	job := scan{spans: spans, visit: p.visit, refused: p.hasRefused, flush: p.flush}
	if c.Has("follow") {
		job.addsPartitions = wanted.partitions == nil
		for partition, sp := range spans {
			spans[partition] = span{from: sp.from, to: math.MaxInt64}
		}
	}
	if c.Has("group") {
		return s.readInGroup(job, c.Warnf)
	}
	return s.read(job)
}

func openConsumer(c *short.Call) (*client.Consumer, error) {
	properties := client.Properties{
		"auto.offset.reset": "earliest",
		"isolation.level":   "read_committed",
		"max.poll.records":  "10000",
		// A fetch at the end of one partition delays the next one of its broker, which --last sends for earlier offsets.
		"fetch.max.wait.ms": "20",
	}
	if c.Has("follow") {
		properties["fetch.max.wait.ms"] = "200"
	}
	if c.Has("group") && pipeout.IsPipe(c.Stdout) {
		properties["max.poll.records"] = "1000" // the most that is printed again if the reader leaves
		properties["max.poll.interval.ms"] = pipeout.MaxPollIntervalMs
	}
	given, err := c.ClientProperties()
	if err != nil {
		return nil, err
	}
	maps.Copy(properties, given)
	// A profile made from an application's properties must not make this command move that application's group.
	delete(properties, "group.id")
	delete(properties, "group.instance.id")
	properties["enable.auto.commit"] = "false"
	properties["allow.auto.create.topics"] = "false"
	if c.Has("group") {
		properties["group.id"] = c.Get("group")
		// With the other protocol a member's first assignment may be empty, which would look like the end.
		properties["group.protocol"] = "classic"
	}
	if c.Has("uncommitted") {
		properties["isolation.level"] = "read_uncommitted"
	}
	return tool.OpenConsumer(c.IO, properties, client.ReportProgress(), limitFetches())
}

func closeConsumer(c *short.Call, consumer *client.Consumer) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context), groupTimeout)
	defer cancel()
	if !c.Has("group") {
		cancel() // there is nothing to wait for
	}
	_ = consumer.CloseContext(ctx) // the offsets are committed, and a group removes a member that did not leave
}

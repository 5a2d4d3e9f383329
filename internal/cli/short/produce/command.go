package produce

import (
	"os"

	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/pipeout"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/recordline"
)

// Command returns the declaration of barnabas produce.
func Command() short.Command {
	return short.Command{
		Name:  "produce",
		About: "write lines to a topic",
		Help: "Writes each line of a file, or of standard input, as a record. If the registry has the subject TOPIC-value or TOPIC-key, values or keys are " +
			"JSON, and are encoded with its latest schema. The output of barnabas consume -o json is recognized, and written without loss.\n\n" +
			"If you may read the topic, keys follow the partitioner of its recent records. The command stops at a line that has another encoding than those, " +
			"that may miss the partition of its key, or that retention would delete at once, and names the option that decides.\n\n" +
			"A line that is not stored is named by its number, the others are still written, and the exit code is 1.",
		Examples: []string{
			"echo hello | barnabas produce greetings -k en -H source=shell",
			"barnabas produce orders orders.jsonl",
			"barnabas consume orders -o json | barnabas produce orders-copy",
		},
		Args: []short.Arg{{Name: "TOPIC", Kind: short.Topic}, {Name: "FILE", Kind: short.File, Optional: true}},
		Options: []short.Option{
			{Name: "input", Letter: "i", Value: "FORMAT", Choices: []string{"text", "json", "raw"},
				Help: `With text a line is a value, with json a record such as {"key":"k","value":"v"}, and with raw all input is one value. The default is text, except for the output of consume -o json.`},
			{Name: "encoding", Value: "NAME", Default: string(textfile.UTF8), Choices: textfile.EncodingNames(),
				Help: "The encoding of input without a byte-order mark. Lines are stored as UTF-8."},
			{Name: "key", Letter: "k", Value: "KEY", Help: "The key of the records that have none."},
			{Name: "key-separator", Letter: "K", Value: "TEXT", Help: `Each line is a key, this text and a value. \t is a tab.`},
			{Name: "header", Letter: "H", Value: "NAME=VALUE", Many: true, Help: "A header for every record. Without an equals sign, NAME:VALUE works too."},
			{Name: "header-separator", Value: "TEXT", Help: "The name of each --header ends where this text first occurs."},
			{Name: "tombstone", Letter: "Z", Help: "An empty value in text is null. Without this option, an empty line is skipped."},
			{Name: "partition", Letter: "p", Value: "N", Help: "The partition of all records. For lines that name a partition, auto lets the key decide, and keep takes theirs even if it does not suit the key."},
			{Name: "partitioner", Value: "CLIENT", Choices: []string{string(partitioner.Java), string(partitioner.Librdkafka), string(partitioner.Sarama)},
				Help: "Put each key in the partition that this client chooses by default. kcat and Confluent's Python, Go and .NET clients use librdkafka. The default is that of the topic's recent keys, or else java."},
			{Name: "now", Help: "Give the records the current time, even if a line has a timestamp."},
			{Name: "allow-expired", Help: "Write records whose timestamps are older than the topic's retention."},
			{Name: "schema", Value: "SCHEMA", Default: recordline.Auto, Kind: short.Subject,
				Help: "The schema of the values: auto, none, latest (of the topic's subject, even if a line names an id), an id, or a subject. If it is given, the values may differ from the topic's recent ones."},
			{Name: "key-schema", Value: "SCHEMA", Default: recordline.Auto, Kind: short.Subject, Help: "The same for the keys."},
			{Name: "schemas-from", Value: "SOURCE", Kind: short.Profile,
				Help: "Register the schemas of JSON lines that the topic's subjects lack. SOURCE is the profile, or the URL, of the registry that the lines come from."},
			{Name: "proto", Value: "PATH", Many: true, Kind: short.File, Help: "A .proto file, a directory of them or a descriptor set, for Protobuf without a registry."},
			{Name: "message", Value: "NAME", Help: "The Protobuf message of the values. The default is the first of a registry's schema."},
			{Name: "key-message", Value: "NAME", Help: "The same for the keys."},
		},
		Uses: short.Cluster | short.Registry,
		Run:  run,
	}
}

func run(c *short.Call) error {
	input := c.Stdin
	if len(c.Args) > 1 && c.Args[1] != "-" {
		file, err := os.Open(c.Args[1])
		if err != nil {
			return short.WithExit(short.ExitUsage, err)
		}
		defer func() { _ = file.Close() }() // nothing was written
		input = file
	}
	reader := pipeout.NewReader(input) // early, because the writer of a pipe waits only briefly for its announcement
	p, err := newParser(c)
	if err != nil {
		return err
	}
	if c.Has("schemas-from") {
		p.reader.Source, err = openSourceRegistry(c.Get("schemas-from"))
		if err != nil {
			return short.Usagef("--schemas-from: %w", err)
		}
		defer p.reader.Source.Close()
	}
	p.target, err = findTarget(c, p.reader)
	if err != nil {
		return err
	}
	if p.partition != nil && int(*p.partition) >= p.target.partitions {
		return short.NotFoundf("the topic %s has no partition %d; its last is %d", c.Args[0], *p.partition, p.target.partitions-1)
	}
	if progress.IsTerminal(input) && p.input != "raw" {
		c.Errorf("Type one record on each line. Ctrl-D ends the input, or Ctrl-Z and Enter on Windows.\n")
	}
	return send(c, p, reader)
}

func send(c *short.Call, p *parser, input *pipeout.Reader) error {
	oversized := &oversizeCompressor{}
	producer, err := openProducer(c, oversized)
	if err != nil {
		return err
	}
	s := &sender{IO: c.IO, producer: producer, parser: p, oversized: oversized, failures: failures{io: c.IO}}
	source := &interruptible{ctx: c.Context, source: input, paused: s.sendHeld, settle: s.settle}
	if p.input == "raw" {
		return s.finish(s.sendWhole(source))
	}
	return s.finish(s.sendAll(textfile.NewLines(source, textfile.Encoding(c.Get("encoding")))))
}

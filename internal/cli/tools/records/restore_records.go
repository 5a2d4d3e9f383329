package records

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// RestoreRecordsOptions are the options of restore-records.
func RestoreRecordsOptions() *options.Set {
	set := options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "REQUIRED: Brokers to connect to, as host:port, separated by commas."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "file", Help: "Properties for the producer and the admin client."},
		options.Option{Name: "files", Argument: options.Required, Value: "file1,file2,...", Help: "REQUIRED: The .cut files or .log segments of one partition, or quoted patterns, separated by commas."},
		options.Option{Name: "partition", Argument: options.Required, Value: "number", Help: "REQUIRED: The partition to write to."},
		options.Option{Name: "restore-transactions", Argument: options.Required, Value: "name1,name2,...", Help: "Incomplete transactions to produce as far as they are found, by the names that the command prints. 'all' means those that are not named."},
		options.Option{Name: "skip-transactions", Argument: options.Required, Value: "name1,name2,...", Help: "Incomplete transactions to leave out, by the names that the command prints. 'all' means those that are not named."},
		options.Option{Name: "topic", Argument: options.Required, Value: "topic", Help: "REQUIRED: The topic to write to."},
	)
	set.About = "Produces the records of files that a broker kept when it truncated a log, with their keys, values, headers and timestamps.\n" +
		"They get new offsets. Aborted transactions are skipped. If another cannot be restored whole, nothing is produced."
	return set
}

// RestoreRecords produces the records of files in the format of log segments.
func RestoreRecords(args []string, o tool.IO) int {
	set := RestoreRecordsOptions()
	if done, exit := tool.Parse(set, args, o, "bootstrap-server", "files", "topic", "partition"); done {
		return exit
	}
	if rest := set.Rest(); len(rest) > 0 {
		return tool.UsageExit(set, o, fmt.Errorf("unexpected argument %s; quote a pattern in --files, so that the shell does not expand it", rest[0]))
	}
	partition, _, err := set.Int("partition", 32)
	if err == nil && partition < 0 {
		err = errors.New("--partition must not be negative")
	}
	if err != nil {
		return tool.UsageExit(set, o, err)
	}
	choices, err := parseChoices(set)
	if err != nil {
		return tool.UsageExit(set, o, err)
	}
	r := &restorer{o: o.Synchronized(), topic: set.Get("topic"), partition: int32(partition), choices: choices, current: map[kafka.ProducerID]txnOutcome{}}
	return tool.Exit(r.o, tool.ClientError(r.run(set)))
}

// restorer is one run of restore-records.
type restorer struct {
	o         tool.IO
	topic     string
	partition int32
	producer  *client.Producer

	choices      txnChoices
	transactions *keptTransactions
	current      map[kafka.ProducerID]txnOutcome // of the transaction that the scan is in

	records [txnAborted + 1]int64 // by outcome; records outside transactions count as committed
	damaged int
	failed  tool.FailedRecords
}

func (r *restorer) run(set *options.Set) error {
	files, err := findBatchFiles(strings.Split(set.Get("files"), ","))
	if err != nil {
		return err
	}
	r.transactions, err = findTransactions(files)
	if err != nil {
		return err
	}
	props, err := tool.ReadProperties(set.Get("command-config"), []string{"bootstrap.servers=" + set.Get("bootstrap-server")})
	if err != nil {
		return err
	}
	if props["transactional.id"] != "" {
		return tool.WithHint(tool.Plain("transactional.id is not supported: this tool does not begin transactions."), "Remove the property.")
	}
	r.producer, err = tool.OpenProducer(r.o, props)
	if err != nil {
		return err
	}
	err = r.produce(files, tool.Target{Servers: set.Get("bootstrap-server"), ConfigFile: set.Get("command-config")})
	sent := r.records[txnCommitted]
	if err := errors.Join(err, r.producer.Close(), r.failed.Err(sent)); err != nil {
		return err
	}
	r.o.Printf("Produced %d records to %s-%d. Skipped %d of aborted transactions and %d of --skip-transactions.\n",
		sent, r.topic, r.partition, r.records[txnAborted], r.records[txnUndecided])
	if r.damaged > 0 {
		return tool.Plain("Damaged bytes were skipped in %d places.", r.damaged)
	}
	return nil
}

func (r *restorer) produce(files []batchFile, cluster tool.Target) error {
	// Without this check, each record would wait for the partition in turn.
	partitions, err := r.producer.PartitionsFor(r.o.Context, r.topic)
	if err != nil {
		return err
	}
	if int(r.partition) >= len(partitions) {
		return tool.Plain("Topic %s has no partition %d.", r.topic, r.partition)
	}
	quiet := r.o
	quiet.ServerProperties = true // no warnings about the keys that are for the producer
	admin, err := tool.NewAdmin(quiet, cluster)
	if err != nil {
		return err
	}
	defer admin.Done()
	logs := searchOrigins(admin, r.transactions.ranges)
	if err := r.transactions.decide(r.choices, cluster.Servers); err != nil {
		return err
	}
	for _, kept := range r.transactions.ranges {
		if logs[kept] == nil {
			continue
		}
		if err := r.restoreHeads(kept, logs[kept]); err != nil {
			return err
		}
	}
	return scanBatches(files, batchVisitor{batch: r.restoreBatch, damage: func(err error) {
		r.damaged++
		r.o.Warnf("%s", err)
	}})
}

func (r *restorer) restoreBatch(f *batchFile, h *record.Header, raw []byte) error {
	if h.Attributes.IsControl() {
		return nil
	}
	outcome := txnCommitted
	if h.Attributes.IsTransactional() {
		if next, first := r.transactions.outcomes[idOf(h)]; first {
			r.current[h.ProducerID] = next
		}
		outcome = r.current[h.ProducerID]
	}
	if err := r.restoreRecords(raw, f.from, outcome); err != nil {
		return fmt.Errorf("the batch at offset %d of %s: %w", h.BaseOffset, f.path, err)
	}
	return nil
}

// restoreRecords counts a batch's records from an offset on, and produces them if they are committed.
func (r *restorer) restoreRecords(raw []byte, from kafka.Offset, outcome txnOutcome) error {
	var it record.Iterator
	defer it.Close()
	for it.Reset(raw); it.Next() && r.o.Context.Err() == nil; {
		if it.Record().Offset < from {
			continue
		}
		r.records[outcome]++
		if outcome == txnCommitted {
			r.send(it.Record())
		}
	}
	return errors.Join(it.Err(), r.o.Context.Err())
}

func (r *restorer) send(in *record.Record) {
	out := client.ProducerRecord{Topic: r.topic, Partition: &r.partition, Key: bytes.Clone(in.Key), Value: bytes.Clone(in.Value)}
	if in.Timestamp >= 0 {
		out.Timestamp = time.UnixMilli(in.Timestamp)
	}
	for key, value := range in.Headers.All() {
		out.Headers = append(out.Headers, client.Header{Key: string(key), Value: bytes.Clone(value)})
	}
	offset := int64(in.Offset)
	r.producer.Send(r.o.Context, out, func(_ client.RecordMetadata, err error) {
		if err != nil {
			r.failed.Add(r.o, "the record of offset", offset, err)
		}
	})
}

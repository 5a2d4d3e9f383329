package console

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/pipeout"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientopt"
	"barnabas/internal/formats/registryclient"
)

// ShareConsumer is kafka-console-share-consumer. It acknowledges a record only after it has written
// all of it to standard output, and the reader of a pipe has taken it. When it ends, for whatever reason, it releases the others.
func ShareConsumer(args []string, o tool.IO) int {
	set := ShareConsumerOptions()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if err := checkShareConsumerOptions(set); err != nil {
		return tool.UsageExit(set, o, err)
	}
	tool.WarnDeprecated(set, o, "Option --%s is deprecated and will be removed in a future version. Use --%s instead.\n",
		"consumer-property", "command-property", "consumer-config", "command-config", "property", "formatter-property")
	o = o.Synchronized()
	r, err := newShareReceiver(set, o)
	if _, ok := errors.AsType[*tool.UsageError](err); ok {
		return tool.UsageExit(set, o, err)
	} else if err != nil {
		return tool.Exit(o, err)
	}
	exit := tool.Exit(o, r.run())
	tool.CloseShareConsumer(o, r.consumer)
	if set.Has("enable-systest-events") {
		o.Printf("shutdown_complete\n")
	}
	o.Errorf("Processed a total of %d messages\n", r.printer.count)
	return exit
}

// acknowledgement is Accept, Release or Reject of client.ShareRecord.
type acknowledgement func(*client.ShareRecord) error

type shareReceiver struct {
	readLimits
	o            tool.IO
	consumer     *client.ShareConsumer
	printer      printer
	ofPrinted    acknowledgement
	rejectErrors bool
	window       shareWindow      // has an effect only in a pipe
	buffered     []bufferedRecord // one for each of printer.ends
}

// bufferedRecord is a record whose output is not written yet.
type bufferedRecord struct {
	record      *client.ShareRecord
	acknowledge acknowledgement
}

func newShareReceiver(set *options.Set, o tool.IO) (*shareReceiver, error) {
	r := &shareReceiver{o: o, printer: printer{o: o},
		ofPrinted: (*client.ShareRecord).Accept, rejectErrors: set.Has("reject-message-on-error")}
	switch {
	case set.Has("release"):
		r.ofPrinted = (*client.ShareRecord).Release
	case set.Has("reject"):
		r.ofPrinted = (*client.ShareRecord).Reject
	}
	var err error
	r.readLimits, err = readLimitsOf(set, 32)
	if err != nil {
		return nil, err
	}
	props, err := shareConsumerProperties(set)
	if err != nil {
		return nil, err
	}
	wanted := r.limit
	var settings []client.Option
	if pipeout.IsPipe(o.Stdout) {
		r.printer.confirmOutput()
		wanted = min(wanted, defaultMaxPollRecords)
		settings = append(settings, func(s *clientopt.Settings) { s.ShareWindow = r.window.size })
	}
	limitAcquisition(props, wanted)
	r.printer.format, err = formatterOf(set, o)
	if err != nil {
		return nil, err
	}
	r.consumer, err = tool.OpenShareConsumer(o, props, set.Get("topic"), settings...)
	return r, err
}

// run prints records until the limit, the timeout or an interrupt. As in Apache Kafka, a failed
// poll is reported but leaves the exit code 0, and so does a closed pipe.
func (r *shareReceiver) run() error {
	for r.printer.count < r.limit {
		records, ok := r.poll()
		if !ok {
			return nil
		}
		began := time.Now()
		err := r.print(records[:min(int64(len(records)), r.limit-r.printer.count)])
		if isOrdinaryEnd(err) {
			return nil
		} else if err != nil {
			return err
		}
		r.window.adjust(len(records), time.Since(began))
	}
	return nil
}

// poll reports why it has no records.
func (r *shareReceiver) poll() (records []*client.ShareRecord, ok bool) {
	ctx, cancel := r.pollContext(r.o.Context)
	defer cancel()
	records, err := r.consumer.Poll(ctx)
	switch {
	case err == nil, r.o.Context.Err() != nil:
	case ctx.Err() != nil:
		r.reportTimeout(r.o)
	default:
		r.o.PrintError(err)
	}
	return records, err == nil
}

// print writes and acknowledges records until one fails. Nothing stays buffered.
func (r *shareReceiver) print(records []*client.ShareRecord) error {
	p := &r.printer
	lines, _ := p.format.(*lineFormatter)
	for _, record := range records {
		if lines != nil {
			lines.deliveryCount = record.DeliveryCount
		}
		acknowledge := r.ofPrinted
		text, err := p.format.appendRecord(p.buffer, record.Record)
		if err == nil {
			p.buffer = text
		} else if err := r.excuse(record.Record, err); err != nil {
			return errors.Join(r.flush(), err)
		} else {
			acknowledge = (*client.ShareRecord).Reject
		}
		p.ends = append(p.ends, len(p.buffer))
		r.buffered = append(r.buffered, bufferedRecord{record: record, acknowledge: acknowledge})
		if len(p.buffer) >= flushSize {
			if err := r.flush(); err != nil {
				return err
			}
		}
	}
	return r.flush()
}

// excuse returns nil if a record that cannot be formatted is to be rejected. An unreachable
// registry says nothing about the record, so it never leads to a rejection.
func (r *shareReceiver) excuse(record *client.Record, cause error) error {
	err := fmt.Errorf("cannot print offset %d of %s-%d: %w", record.Offset, record.Topic, record.Partition, cause)
	switch {
	case registryclient.IsLookupFailure(cause):
		return tool.WithHint(err, "Check schema.registry.url and its credentials. The record was released.")
	case !r.rejectErrors:
		return tool.WithHint(err, "Check the deserializers, or pass --reject-message-on-error. The record was released.")
	}
	r.o.Warnf("Rejecting offset %d of %s-%d: %s", record.Offset, record.Topic, record.Partition, cause)
	return nil
}

// flush writes the buffer, and acknowledges the records that were written in full.
func (r *shareReceiver) flush() error {
	before := r.printer.count
	err := r.printer.flush()
	err = cmp.Or(err, r.printer.confirm(before))
	written := r.buffered[:r.printer.count-before]
	for _, b := range written {
		err = errors.Join(err, b.acknowledge(b.record))
	}
	clear(r.buffered)
	r.buffered = r.buffered[:0]
	return err
}

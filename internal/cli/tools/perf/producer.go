package perf

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
)

// Producer is kafka-producer-perf-test. It exits with 1 if any record was not delivered.
func Producer(args []string, o tool.IO) int {
	parser := ProducerTool()
	return tool.RunArgs(parser, args, o, func(parsed *argparse.Args) error {
		for _, old := range [][2]string{{"--producer-props", "--command-property"}, {"--producer.config", "--command-config"}} {
			if parsed.Has(old[0]) {
				o.Printf("Option %s has been deprecated and will be removed in a future version. Use %s instead.\n", old[0], old[1])
			}
		}
		p, err := parseProducerPerf(parser, parsed, o)
		if err != nil {
			return err
		}
		return p.run(o.Synchronized())
	})
}

func (p *producerPerf) run(o tool.IO) error {
	producer, err := tool.OpenProducer(o, p.props)
	if err != nil {
		return err
	}
	r := &perfRun{producerPerf: p, o: o, producer: producer}
	err = r.measure()
	closeErr := producer.Close()
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, closeErr, r.failed.Err(r.sent))
}

// perfRun is the state of a running test.
type perfRun struct {
	*producerPerf
	o           tool.IO
	producer    *client.Producer
	sent        int64
	failed      tool.FailedRecords
	all         *latencyStats
	steady      *latencyStats // nil until the warmup ends
	transaction time.Time     // when the open transaction began; zero if there is none
}

// measure sends the records and prints the summary, which counts only delivered ones.
func (r *perfRun) measure() error {
	// Without this check, each record would wait max.block.ms for a missing topic.
	if _, err := r.producer.PartitionsFor(r.o.Context, r.topic); err != nil {
		return err
	}
	if r.transactional {
		if err := r.producer.InitTransactions(r.o.Context); errors.Is(err, client.ErrTimeout) {
			return tool.WithHint(fmt.Errorf("cannot initialize transactions within max.block.ms: %w", err),
				"Check that the cluster has as many live brokers as transaction.state.log.replication.factor requires.")
		} else if err != nil {
			return err
		}
	}
	if r.warmup > 0 {
		r.o.Printf("Warmup first %d records. Steady state results will print after the complete test summary.\n", r.warmup)
	}
	if err := r.sendAll(); err != nil {
		return err
	}
	if err := r.producer.Flush(context.WithoutCancel(r.o.Context)); err != nil {
		return err
	}
	if err := r.commit(); err != nil {
		return err
	}
	now := time.Now()
	r.all.summary("", now)
	if r.steady != nil {
		r.steady.summary(" steady state", now)
	}
	return nil
}

func (r *perfRun) sendAll() error {
	begin := time.Now()
	r.all = newLatencyStats(r.o.Stdout, time.Duration(r.reporting)*time.Millisecond, r.records, begin)
	pace := tool.Throttle{Begin: begin, PerSecond: r.throughput}
	for r.sent < r.records && r.o.Context.Err() == nil {
		if r.warmup > 0 && r.sent == r.warmup {
			r.steady = newLatencyStats(r.o.Stdout, 0, r.records-r.warmup, time.Now())
		}
		if r.transactional && r.transaction.IsZero() {
			r.transaction = time.Now()
			if err := r.producer.BeginTransaction(); err != nil {
				return err
			}
		}
		r.send(r.sent)
		r.sent++
		if r.transactional && time.Since(r.transaction) >= time.Duration(r.transactionDuration)*time.Millisecond {
			if err := r.commit(); err != nil {
				return err
			}
		}
		pace.Wait(r.o.Context.Done(), r.sent)
	}
	return nil
}

func (r *perfRun) send(number int64) {
	record, steady := r.payload.record(r.topic, number), r.steady
	size := len(record.Value)
	sent := time.Now()
	r.producer.Send(r.o.Context, record, func(_ client.RecordMetadata, err error) {
		if err != nil {
			r.failed.Add(r.o, "record", number+1, err)
			return
		}
		now := time.Now()
		r.all.add(number, size, sent, now)
		if steady != nil {
			steady.add(number-r.warmup, size, sent, now)
		}
	})
}

// commit commits the open transaction, if there is one.
func (r *perfRun) commit() error {
	if r.transaction.IsZero() {
		return nil
	}
	r.transaction = time.Time{}
	return r.producer.CommitTransaction(context.WithoutCancel(r.o.Context))
}

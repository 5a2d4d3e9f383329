package perf

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	kafkaclient "barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
)

// Producer is kafka-producer-perf-test.
func Producer(args []string, o tool.IO) int {
	parser := ProducerTool()
	parsed, done, exit := tool.ParseArgs(parser, args, o)
	if done {
		return exit
	}
	for _, old := range [][2]string{{"--producer-props", "--command-property"}, {"--producer.config", "--command-config"}} {
		if parsed.Has(old[0]) {
			fmt.Fprintf(o.Stdout, "Option %s has been deprecated and will be removed in a future version. Use %s instead.\n", old[0], old[1])
		}
	}
	p, err := parseProducerPerf(parser, parsed)
	if err != nil {
		fmt.Fprintln(o.Stderr, err)
		return 1
	}
	return tool.Exit(o, p.run(o))
}

// perfBuffered is how many records wait for their answer at most; bytes are
// bounded by buffer.memory.
const perfBuffered = 1 << 20

func (p *producerPerf) run(o tool.IO) error {
	block, err := kafkaclient.MaxBlock(p.props)
	if err != nil {
		return tool.AsConfigError(err)
	}
	cl, err := tool.Open(kafkaclient.ForProducer, p.props, o, append(p.batches(), kgo.MaxBufferedRecords(perfBuffered))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := tool.WaitForTopic(o.Context, cl, p.topic, block); err != nil {
		return err
	}
	if p.transactional {
		if err := initTransactions(o.Context, cl, block); err != nil {
			return err
		}
	}
	if p.warmup > 0 {
		fmt.Fprintf(o.Stdout, "Warmup first %d records. Steady state results will print after the complete test summary.\n", p.warmup)
	}
	r := perfRun{producerPerf: p, o: o, cl: cl, block: block}
	if err := r.send(); err != nil {
		return err
	}
	if err := cl.Flush(o.Context); err != nil && o.Context.Err() == nil {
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

// batches are the options that end batches at batch.size, if that is given: the size
// of records is known here, so that none is refused for it.
func (p *producerPerf) batches() []kgo.Opt {
	size, err := strconv.ParseInt(p.props["batch.size"], 10, 32)
	if err != nil {
		return nil // it is not given, or the client refuses it
	}
	return []kgo.Opt{kgo.ProducerBatchMaxBytes(int32(min(max(size, p.payload.largest()+perfOverhead), perfLargestBatch)))}
}

// perfOverhead is what a record and its batch have beside the value at most, and
// perfLargestBatch what the engine takes.
const (
	perfOverhead     = 512
	perfLargestBatch = 100 << 20
)

// perfRun is a run on its way.
type perfRun struct {
	*producerPerf
	o           tool.IO
	cl          *kgo.Client
	block       time.Duration // max.block.ms
	all         *latencyStats
	steady      *latencyStats // nil: no warmup, or it lasts
	transaction time.Time     // when the open transaction began; zero: none
}

func (r *perfRun) send() error {
	begin := time.Now()
	r.all = newLatencyStats(r.o.Stdout, time.Duration(r.reporting)*time.Millisecond, r.records, begin)
	pace := tool.Throttle{Begin: begin, PerSecond: r.throughput}
	for number := range r.records {
		if r.o.Context.Err() != nil {
			return nil
		}
		if r.warmup > 0 && number == r.warmup {
			r.steady = newLatencyStats(r.o.Stdout, 0, r.records-r.warmup, time.Now())
		}
		if err := r.beginTransaction(); err != nil {
			return err
		}
		r.produce(number)
		if r.transactional && time.Since(r.transaction) >= time.Duration(r.transactionDuration)*time.Millisecond {
			if err := r.commit(); err != nil {
				return err
			}
		}
		pace.Wait(r.o.Context.Done(), number+1)
	}
	return nil
}

func (r *perfRun) produce(number int64) {
	record, steady := r.payload.record(r.topic, number), r.steady
	sent := time.Now()
	r.cl.Produce(r.o.Context, record, func(record *kgo.Record, err error) {
		if err != nil {
			if r.o.Context.Err() == nil {
				fmt.Fprintf(r.o.Stderr, "%s: %s\n", tool.Exception(err), err)
			}
			return
		}
		now := time.Now()
		r.all.add(number, len(record.Value), sent, now)
		if steady != nil {
			steady.add(number-r.warmup, len(record.Value), sent, now)
		}
	})
}

func (r *perfRun) beginTransaction() error {
	if !r.transactional || !r.transaction.IsZero() {
		return nil
	}
	r.transaction = time.Now()
	return r.cl.BeginTransaction()
}

// commit ends the open transaction, if there is one.
func (r *perfRun) commit() error {
	if r.transaction.IsZero() {
		return nil
	}
	r.transaction = time.Time{}
	if err := r.cl.Flush(context.WithoutCancel(r.o.Context)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.o.Context), r.block)
	defer cancel()
	return asExpired(ctx, r.cl.EndTransaction(ctx, kgo.TryCommit), r.block, "EndTxn(true)")
}

// initTransactions has the coordinator know the producer: a cluster that can't is seen
// before the first record.
func initTransactions(ctx context.Context, cl *kgo.Client, atMost time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, atMost)
	defer cancel()
	_, _, err := cl.ProducerID(limited)
	return asExpired(limited, err, atMost, "InitProducerId")
}

// asExpired gives the end of max.block.ms the text that Kafka's producer has for it.
func asExpired(ctx context.Context, err error, atMost time.Duration, what string) error {
	if err == nil || ctx.Err() != context.DeadlineExceeded {
		return err
	}
	return tool.NewFailure(kafka.ErrRequestTimedOut.Exception(), fmt.Sprintf("Timeout expired after %dms while awaiting %s", atMost.Milliseconds(), what))
}

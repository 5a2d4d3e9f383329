package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/chaos/history"
)

// Extent is the offsets of a tiered partition at one time.
type Extent struct {
	history.Partition
	Start, LocalStart, Stable int64
}

// ListExtents returns the extents of all partitions of the topics.
func ListExtents(ctx context.Context, adm *kadm.Client, topics ...string) (extents []Extent, err error) {
	var lists [3]kadm.ListedOffsets
	for i, list := range []func(context.Context, ...string) (kadm.ListedOffsets, error){adm.ListStartOffsets, adm.ListLocalLogStartOffsets, adm.ListCommittedOffsets} {
		lists[i], err = list(ctx, topics...)
		if err := errors.Join(err, lists[i].Error()); err != nil {
			return nil, err
		}
	}
	for _, topic := range topics {
		for i := range int32(Partitions) {
			extents = append(extents, Extent{Topic: topic, Index: i,
				Start: lists[0][topic][i].Offset, LocalStart: lists[1][topic][i].Offset, Stable: lists[2][topic][i].Offset})
		}
	}
	return extents, nil
}

// Rereader reads old records of a tiered pipeline with read_committed, into the pipeline's history.
type Rereader struct {
	*Pipeline
	// Remote counts the records that were read below the local log start of their leader.
	Remote atomic.Int64

	settled atomic.Pointer[[]Extent]
}

// Settle lets the reader read up to the present ends. All replicas must be in sync. Every later
// leader then has those offsets, so no fault excuses OFFSET_OUT_OF_RANGE for them.
func (w *Rereader) Settle(ctx context.Context, adm *kadm.Client) error {
	extents, err := ListExtents(ctx, adm, w.Inputs, w.Outputs)
	if err == nil {
		w.settled.Store(&extents)
	}
	return err
}

// The limits of one pass of a Rereader.
const (
	passOffsets = 150
	passLimit   = 5 * time.Second
	// A broker reports a failure of the bucket only when the fetch has waited this long.
	passFetchWait = 200 * time.Millisecond
)

// Run reads from drawn offsets, with a pause after each pass. Some lie within transactions.
func (w *Rereader) Run(ctx context.Context, rng *rand.Rand, pause time.Duration) error {
	for ; ctx.Err() == nil; Sleep(ctx, pause) {
		extents := w.settled.Load()
		if extents == nil {
			continue
		}
		e := (*extents)[rng.IntN(len(*extents))]
		if e.Stable == 0 {
			continue
		}
		from := rng.Int64N(e.Stable)
		if rng.IntN(3) == 0 { // across the local log start
			from = max(0, e.LocalStart-1-rng.Int64N(passOffsets/2))
		}
		if err := w.pass(ctx, e, from); err != nil {
			return err
		}
	}
	return nil
}

func (w *Rereader) pass(ctx context.Context, extent Extent, next int64) error {
	const client = "rereader"
	cl, err := NewClient(w.Address, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{extent.Topic: {extent.Index: kgo.NewOffset().At(next)}}),
		kgo.FetchMaxPartitionBytes(4096), kgo.FetchMaxWait(passFetchWait))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, passLimit)
	defer cancel()
	w.History.Add(history.Event{Kind: history.Seek, Client: client, Outcome: history.OK, Begun: w.now(), Ended: w.now(),
		Offsets: []history.Position{{Partition: extent.Partition, Offset: next}}})
	for end := min(next+passOffsets, extent.Stable); next < end && ctx.Err() == nil; {
		e := history.Event{Kind: history.Poll, Client: client, Outcome: history.OK, ReadCommitted: true, Begun: w.now()}
		fetches := cl.PollFetches(ctx)
		for _, r := range fetches.Records() {
			next = r.Offset + 1
			if r.Attrs.IsControl() {
				continue
			}
			record, err := seen(r)
			if err != nil {
				return err
			}
			e.Records = append(e.Records, record)
			if r.Offset < extent.LocalStart {
				w.Remote.Add(1)
			}
		}
		e.Ended = w.now()
		w.History.Add(e)
		if errors.Is(fetches.Err(), kerr.OffsetOutOfRange) && next < end {
			return fmt.Errorf("OFFSET_OUT_OF_RANGE at offset %d of %s, which all replicas had up to %d", next, extent.Partition, extent.Stable)
		}
	}
	return nil
}

// ProbeAndRead is Probe with a new consumer, which must then get a new record from each partition.
// The same consumer also asks for offset 0 of another topic, and need not get it.
func (w *Pipeline) ProbeAndRead(ctx context.Context, adm *kadm.Client, name, other string) error {
	ends, err := adm.ListEndOffsets(ctx, w.Inputs)
	if err := errors.Join(err, ends.Error()); err != nil {
		return err
	}
	if err := w.Probe(ctx, name); err != nil {
		return fmt.Errorf("writing: %w", err)
	}
	from := map[string]map[int32]kgo.Offset{w.Inputs: {}, other: {}}
	for i := range int32(Partitions) {
		from[w.Inputs][i] = kgo.NewOffset().At(ends[w.Inputs][i].Offset)
		from[other][i] = kgo.NewOffset().At(0)
	}
	cl, err := NewClient(w.Address, kgo.ConsumePartitions(from))
	if err != nil {
		return err
	}
	defer cl.Close()
	for read := map[int32]bool{}; len(read) < Partitions; {
		for _, r := range cl.PollFetches(ctx).Records() {
			if r.Topic == w.Inputs {
				read[r.Partition] = true
			}
		}
		if ctx.Err() != nil {
			return fmt.Errorf("reading: only %d partitions have delivered: %w", len(read), ctx.Err())
		}
	}
	return nil
}

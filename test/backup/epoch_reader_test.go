package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// storedPositions are the offsets after the last records that a reader has read, with the leader epochs of those records.
type storedPositions map[int32]kgo.EpochOffset

// epochReader reads linesTopic without a group, and stores its positions outside Kafka.
type epochReader struct {
	mu        sync.Mutex
	positions storedPositions // guarded by mu
}

func (l *load) startEpochReader() *epochReader {
	r := &epochReader{positions: storedPositions{}}
	read := func(client *kgo.Client) error {
		for sleep(l.reading, tick) {
			client.PollFetches(l.reading).EachRecord(r.store)
		}
		return nil
	}
	l.readers.Go(func() { l.supervise(l.reading, read, kgo.ConsumeTopics(linesTopic)) })
	return r
}

func (r *epochReader) store(read *kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.positions[read.Partition] = kgo.EpochOffset{Epoch: read.LeaderEpoch, Offset: read.Offset + 1}
}

func (r *epochReader) stored() storedPositions {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.positions)
}

// awaitAdvance returns the positions when the reader has advanced in some partition.
func (r *epochReader) awaitAdvance(s *site) storedPositions {
	before := r.stored()
	s.await("the reader that stores its positions", func() error {
		if maps.Equal(r.stored(), before) {
			return fmt.Errorf("it is still at %v", before)
		}
		return nil
	})
	return r.stored()
}

// resumedReader goes on from stored positions in another cluster. Its client validates them with their epochs.
type resumedReader struct {
	from storedPositions
	mu   sync.Mutex
	// offsets has those of the records that it has read, and truncated the partitions in which it was notified of a truncation.
	offsets   map[int32][]int64 // guarded by mu
	truncated map[int32]bool    // guarded by mu
	err       error             // guarded by mu
}

func (s *site) resumeReader(from storedPositions) *resumedReader {
	r := &resumedReader{from: from, offsets: map[int32][]int64{}, truncated: map[int32]bool{}}
	starts := map[int32]kgo.Offset{}
	for number, position := range from {
		starts[number] = kgo.NewOffset().At(position.Offset).WithEpoch(position.Epoch)
	}
	ctx, stop := context.WithCancel(s.t.Context())
	client, err := s.newClient(ctx, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{linesTopic: starts}), kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	check(s.t, err)
	var reading sync.WaitGroup
	reading.Go(func() {
		for fetches := client.PollFetches(ctx); ctx.Err() == nil; fetches = client.PollFetches(ctx) {
			r.take(fetches)
		}
	})
	s.t.Cleanup(func() {
		stop()
		reading.Wait()
		client.Close()
	})
	return r
}

func (r *resumedReader) take(fetches kgo.Fetches) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fetches.EachError(func(_ string, number int32, err error) {
		if _, truncated := errors.AsType[*kgo.ErrDataLoss](err); truncated {
			r.truncated[number] = true
		} else {
			r.err = fmt.Errorf("partition %d: %w", number, err)
		}
	})
	fetches.EachRecord(func(read *kgo.Record) { r.offsets[read.Partition] = append(r.offsets[read.Partition], read.Offset) })
}

// errUnfinished is wrapped by the difference of a reader that may still catch up.
var errUnfinished = errors.New("it has not finished")

// compare requires that the reader goes on at its next record. If the promoted records lack the last one that it has
// read, it must be notified of a truncation, and get every new record.
func (r *resumedReader) compare(promoted, final *snapshot) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return r.err
	}
	for number, position := range r.from {
		p := partition{topic: linesTopic, index: number}
		lost := !slices.Contains(promoted.offsetsFrom(p, 0), position.Offset-1)
		want := final.offsetsFrom(p, min(position.Offset, promoted.ends[p]))
		got := r.offsets[number]
		switch {
		case r.truncated[number] && !lost:
			return fmt.Errorf("at %+v of %s, it is notified of a truncation, although its last record is there", position, p)
		case len(got) > len(want) || !slices.Equal(got, want[:len(got)]):
			return fmt.Errorf("from %+v of %s, it has read %d records from offset %d on, and the due ones are %.80s", position, p, len(got), got[0], fmt.Sprint(want))
		case len(got) < len(want):
			return fmt.Errorf("%w: from %+v of %s, it has read %d of %d records", errUnfinished, position, p, len(got), len(want))
		case lost && !r.truncated[number]:
			return fmt.Errorf("at %+v of %s, it is not notified that the log was truncated to %d", position, p, promoted.ends[p])
		}
	}
	return nil
}

// checkResumedReaders waits until each reader has read the final records.
func (s *site) checkResumedReaders(promoted, final *snapshot, readers ...*resumedReader) {
	for _, r := range readers {
		s.await("the reader with stored positions", func() error {
			if err := r.compare(promoted, final); errors.Is(err, errUnfinished) {
				return err
			}
			return nil
		})
		if err := r.compare(promoted, final); err != nil {
			s.t.Errorf("the reader with stored positions: %v", err)
		}
	}
}

func TestComparisonOfAResumedReaderFindsEachFault(t *testing.T) {
	p := partition{topic: linesTopic}
	for _, c := range []struct {
		name               string
		position           int64
		read               []int64
		truncated, correct bool
	}{
		{name: "goes on", position: 1, read: []int64{1, 10, 11}, correct: true},
		{name: "is notified of its lost record", position: 5, read: []int64{10, 11}, truncated: true, correct: true},
		{name: "starts again", position: 1, read: []int64{0, 1, 10, 11}},
		{name: "skips a record", position: 5, read: []int64{11}, truncated: true},
		{name: "stops early", position: 1, read: []int64{1, 10}},
		{name: "is notified without a loss", position: 2, read: []int64{10, 11}, truncated: true},
		{name: "is not notified", position: 5, read: []int64{10, 11}},
	} {
		r := &resumedReader{from: storedPositions{0: {Offset: c.position}}, offsets: map[int32][]int64{0: c.read}, truncated: map[int32]bool{0: c.truncated}}
		if err := r.compare(snapshotOf(p, 0, 1), snapshotOf(p, 0, 1, 10, 11)); (err == nil) != c.correct {
			t.Errorf("a reader that %s: %v", c.name, err)
		}
	}
}

package importer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/kafka"
)

const (
	// ClientID is the client id of the importer's requests.
	ClientID = kafka.ImportClientID
	// TopicKey holds a topic if it is true at the topic's creation.
	TopicKey = kafka.RestoreInProgressKey
)

const (
	// maxBuffered is the memory of queued batches from which Append waits.
	maxBuffered = 64 << 20
	// maxPendingBytes limits the memory of the pending batches of all partitions. Beyond it, a partition's last batch
	// is queued at once, and a gap after it gets a filler.
	maxPendingBytes = 64 << 20
	// minRetryTimeout is the lower bound of Importer.retryTimeout. It is the default of delivery.timeout.ms, and
	// outlasts the restart of a partition's only broker.
	minRetryTimeout = 2 * time.Minute
)

var (
	// ErrNotRestoring is wrapped by the error for a topic that lacks TopicKey.
	ErrNotRestoring = errors.New("the topic is not held for a restore: it was created without " + TopicKey + ", or that key was removed")

	errClosed = errors.New("the importer is closed")
)

// Importer appends to a fixed set of partitions. One goroutine calls its methods at a time.
// An error of the cluster ends the whole import: every later
// call returns it, and a new Importer continues from the committed ends.
type Importer struct {
	cluster transport
	// retryTimeout is how long the requests for a partition may fail without a success before the import ends.
	retryTimeout time.Duration
	queues       map[kafka.TopicPartition]*queue
	// running ends with the import, and its cause is the error.
	running context.Context
	fail    context.CancelCauseFunc
	workers sync.WaitGroup
	// pending has the partitions with a pending batch or gap, each with the size of that batch. pendingBytes is the
	// sum of the sizes. The goroutine that calls the methods owns both.
	pending      map[kafka.TopicPartition]int
	pendingBytes int

	mu       sync.Mutex
	brokers  map[int32]*broker // guarded by mu
	unrouted []*queue          // guarded by mu; they wait for a leader
	routing  bool              // guarded by mu; a goroutine looks for their leaders
	active   int               // guarded by mu; queues that are not idle
	buffered int               // guarded by mu; the memory of all chunks
	progress chan struct{}     // guarded by mu; closed and replaced after each response
}

// Open connects to the leaders of the partitions and reads their committed ends. It waits for topics
// that were just created. ctx limits only this call.
func Open(ctx context.Context, cluster *inspect.Cluster, partitions []kafka.TopicPartition) (*Importer, error) {
	conn, err := connect(cluster)
	if err != nil {
		return nil, err
	}
	return open(ctx, conn, partitions, max(cluster.Conn.Timeout, minRetryTimeout))
}

// open takes over the transport, also if it fails.
func open(ctx context.Context, cluster transport, partitions []kafka.TopicPartition, retryTimeout time.Duration) (*Importer, error) {
	i := &Importer{
		cluster:      cluster,
		retryTimeout: retryTimeout,
		queues:       make(map[kafka.TopicPartition]*queue, len(partitions)),
		pending:      map[kafka.TopicPartition]int{},
		brokers:      map[int32]*broker{},
		progress:     make(chan struct{}),
	}
	i.running, i.fail = context.WithCancelCause(context.WithoutCancel(ctx))
	i.mu.Lock()
	for _, id := range partitions {
		if i.queues[id] == nil {
			i.queues[id] = newQueue(id)
			i.activateLocked(i.queues[id])
		}
	}
	i.mu.Unlock()
	if err := i.Flush(ctx); err != nil {
		i.Close()
		return nil, err
	}
	return i, nil
}

// Ends returns the committed log end of each partition.
func (i *Importer) Ends() map[kafka.TopicPartition]kafka.Offset {
	i.mu.Lock()
	defer i.mu.Unlock()
	ends := make(map[kafka.TopicPartition]kafka.Offset, len(i.queues))
	for id, q := range i.queues {
		ends[id] = q.committed
	}
	return ends
}

// Append queues whole batches of any format, which come in the order of their offsets. It skips the
// records below what the log has or was given, leaves out markers, clears producers, and fills unused
// offsets. It neither keeps nor changes batches, and waits while too much is queued.
func (i *Importer) Append(ctx context.Context, partition kafka.TopicPartition, batches []byte) error {
	for len(batches) > 0 {
		err := i.extend(ctx, partition, func(s *sequence) (out []byte, err error) {
			out, batches, err = s.take(batches)
			return out, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// RaiseEnd fills the unused offsets below end, so that the next record gets that offset or a higher one.
func (i *Importer) RaiseEnd(ctx context.Context, partition kafka.TopicPartition, end kafka.Offset) error {
	return i.extend(ctx, partition, func(s *sequence) ([]byte, error) { return nil, s.skipTo(end) })
}

// extend queues the batches with which build continues a partition. build runs without the lock.
func (i *Importer) extend(ctx context.Context, partition kafka.TopicPartition, build func(*sequence) ([]byte, error)) error {
	q := i.queues[partition]
	if q == nil {
		return fmt.Errorf("partition %s is not part of the import", partition)
	}
	var s sequence
	err := i.await(ctx, func() bool {
		s = q.tail
		return i.buffered < maxBuffered
	})
	if err != nil {
		return err
	}
	batches, err := build(&s)
	if err != nil {
		return fmt.Errorf("partition %s: %w", partition, err)
	}
	i.pendingBytes -= i.pending[partition]
	delete(i.pending, partition)
	if i.pendingBytes+len(s.last) > maxPendingBytes {
		batches = s.emitLast(batches, s.last.NextOffset())
	}
	if s.emitted < s.next {
		i.pending[partition] = len(s.last)
		i.pendingBytes += len(s.last)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.buffered -= q.memory
	err = q.push(batches, s)
	i.buffered += q.memory
	if err != nil {
		return fmt.Errorf("partition %s: %w", partition, err)
	}
	if !q.active && q.hasWork() {
		i.activateLocked(q)
	}
	return nil
}

// Flush returns when everything that was appended is committed. Call RaiseEnd before Flush and not after it, so that
// the last batch is still pending, and the gap after it is written in one piece.
func (i *Importer) Flush(ctx context.Context) error {
	for partition := range i.pending {
		if err := i.extend(ctx, partition, func(s *sequence) ([]byte, error) { return s.emit(nil, maxCoveredAtEnd), nil }); err != nil {
			return err
		}
	}
	return i.await(ctx, func() bool { return i.active == 0 })
}

// await returns when done, which runs under the lock, is true.
func (i *Importer) await(ctx context.Context, done func() bool) error {
	for {
		i.mu.Lock()
		over := done()
		progress := i.progress
		i.mu.Unlock()
		if err := context.Cause(i.running); err != nil || over {
			return err
		}
		select {
		case <-progress:
		case <-i.running.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Close drops what is not committed yet, and closes the connections. The topics keep TopicKey, and so stay closed to clients.
func (i *Importer) Close() {
	i.mu.Lock()
	i.fail(errClosed) // under the lock, so that no goroutine starts afterwards
	i.mu.Unlock()
	i.workers.Wait()
	i.cluster.Close()
}

package replica

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// checkpointStore is remote storage that has only the checkpoints of a-0. Its catalog knows the
// highest offset, and covers what the test says.
type checkpointStore struct {
	mu          sync.Mutex
	checkpoints []remotelog.Checkpoint // guarded by mu, as is all below
	logStart    kafka.Offset
	covered     kafka.Offset
	err         error
	hosted      func() // may be nil
}

func (s *checkpointStore) remote() *Remote { return &Remote{Catalog: s, Checkpoints: s, Observer: s} }

func (s *checkpointStore) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *checkpointStore) fail(err error) { s.change(func() { s.err = err }) }

func (s *checkpointStore) Hosted(kafka.TopicIDPartition, remotelog.Replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hosted != nil {
		s.hosted()
	}
}

func (s *checkpointStore) Changed(kafka.TopicIDPartition) {}
func (s *checkpointStore) Left(kafka.TopicIDPartition)    {}

func (s *checkpointStore) Find(remotelog.History, kafka.Offset) (remotelog.Segment, error) {
	return remotelog.Segment{}, remotelog.ErrNotReady
}

func (s *checkpointStore) Segments(remotelog.History, kafka.Offset) ([]remotelog.Segment, error) {
	return nil, remotelog.ErrNotReady
}

func (s *checkpointStore) Covered(_ remotelog.History, from kafka.Offset) (kafka.Offset, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(from, s.covered), nil
}

func (s *checkpointStore) Highest(remotelog.History) (kafka.Offset, kafka.LeaderEpoch, error) {
	c, _ := s.last(func(remotelog.Checkpoint) bool { return true })
	return c.Next - 1, c.LastEpoch(), nil
}

// last returns the matching checkpoint that was added last.
func (s *checkpointStore) last(matches func(remotelog.Checkpoint) bool) (remotelog.Checkpoint, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range slices.Backward(s.checkpoints) {
		if matches(c) {
			return c, s.err
		}
	}
	return remotelog.Checkpoint{}, or(s.err, remotelog.ErrNoSegment)
}

func (s *checkpointStore) After(_ kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset, done func(remotelog.Checkpoint, error)) {
	time.AfterFunc(30*time.Millisecond, func() {
		done(s.last(func(c remotelog.Checkpoint) bool { return c.Next == offset+1 && c.LastEpoch() == epoch }))
	})
}

func (s *checkpointStore) Newest(_ kafka.TopicIDPartition, done func(remotelog.Checkpoint, kafka.Offset, error)) {
	time.AfterFunc(3*time.Millisecond, func() {
		c, err := s.last(func(remotelog.Checkpoint) bool { return true })
		var start kafka.Offset
		s.change(func() { start = s.logStart })
		done(c, start, err)
	})
}

// rollLocally ends the active segment of a replica.
func rollLocally(t testing.TB, p *Partition) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.role.Load().log.Roll(time.Now().UnixMilli()); err != nil {
		t.Fatal(err)
	}
}

// upload rolls a replica's log and stores the checkpoint at its end.
func (s *checkpointStore) upload(t testing.TB, p *Partition) {
	t.Helper()
	rollLocally(t, p)
	snap := p.role.Load().log.Snapshot()
	producers, err := snap.ProducerSnapshotAt(snap.LogEnd())
	if err != nil {
		t.Fatal(err)
	}
	c := remotelog.Checkpoint{Next: snap.LogEnd(), Epochs: snap.Epochs(), ProducerSnapshot: producers}
	s.change(func() { s.checkpoints = append(s.checkpoints, c) })
}

// deleteLocally removes the segments of a replica below an offset, as local retention does.
func deleteLocally(t testing.TB, p *Partition, below kafka.Offset) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.role.Load()
	snap := r.log.Snapshot()
	removal, err := snap.Removable(commitlog.Removal{}, commitlog.BelowLogStart(below))
	if err == nil {
		removal, err = snap.Uploaded(removal)
	}
	if err == nil {
		_, err = r.log.Remove(removal, time.Now().UnixMilli())
	}
	if err != nil || r.log.LocalStart() != below {
		t.Fatalf("the local start is %d, want %d: %v", r.log.LocalStart(), below, err)
	}
}

// showTiered describes a log: its start, local start and end, and its epochs.
func showTiered(snap *commitlog.Snapshot) string {
	return fmt.Sprintf("%d/%d/%d %v", snap.LogStart(), snap.LocalStart(), snap.LogEnd(), snap.Epochs())
}

const remoteStorageOn = "remote.storage.enable=true"

// rebuildCluster is a cluster whose topic "a" is tiered.
type rebuildCluster struct {
	*cluster
	store *checkpointStore
}

func inRebuildCluster(t *testing.T, n int, test func(rebuildCluster)) {
	t.Helper()
	inCluster(t, n, nil, func(plain *cluster) {
		c := rebuildCluster{cluster: plain, store: &checkpointStore{}}
		c.remote = c.store.remote()
		for _, b := range c.members {
			c.start(b.id)
		}
		c.create("a", 1, remoteStorageOn)
		c.run(100 * time.Millisecond)
		test(c)
	})
}

// start also tells the other brokers of the registration.
func (c rebuildCluster) start(id kafka.BrokerID) {
	c.cluster.start(id)
	c.publish()
}

// offload uploads all that a broker has, and deletes it there.
func (c rebuildCluster) offload(id kafka.BrokerID) {
	c.t.Helper()
	c.store.upload(c.t, c.partition(id))
	deleteLocally(c.t, c.partition(id), c.snapshot(id).LogEnd())
	synctest.Wait()
}

// wipe stops a broker and gives it an empty disk.
func (c rebuildCluster) wipe(id kafka.BrokerID) {
	disk := vfs.NewMem(time.Now)
	c.must(disk.MkdirAll("/data"))
	c.must(disk.SyncDir("/"))
	c.crash(id, disk)
}

func (c rebuildCluster) expectLog(id kafka.BrokerID, want string) {
	c.t.Helper()
	if got := showTiered(c.snapshot(id)); got != want {
		c.t.Fatalf("broker %d has %s, want %s", id, got, want)
	}
}

func (c rebuildCluster) expectISR(want ...kafka.BrokerID) {
	c.t.Helper()
	if got := c.registration().ISR; !slices.Equal(got, want) {
		c.t.Fatalf("the ISR is %v, want %v", got, want)
	}
}

// consume returns what a broker answers to a consumer.
func (c rebuildCluster) consume(id kafka.BrokerID, o fetchOptions, offset int64) string {
	f := newFetch(o, from{topic: "a", offset: offset})
	c.member(id).m.Fetch(&f.Fetch)
	f.wait(c.t)
	return f.show()
}

// keptFiles returns the names of the files with truncated records.
func (c rebuildCluster) keptFiles(id kafka.BrokerID) (kept []string) {
	entries, err := c.member(id).disk.ReadDir("/data")
	c.must(err)
	for _, e := range entries {
		if name, ok := logdir.ParseKeptName(e.Name); ok {
			kept = append(kept, fmt.Sprint(name.First))
		}
	}
	return kept
}

package replica

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/storage/logdir"
)

// uploader stands for the tiering service of a broker with the one tiered partition a-0. It has
// the real catalog, and the test decides what is uploaded.
type uploader struct {
	*catalog.Catalog
	remotelog.Checkpoints
	t testing.TB

	mu       sync.Mutex // guards the rest
	replica  remotelog.Replica
	changes  int
	loading  bool
	failure  string
	segments byte

	unconfirmed bool  // the broker's store lacks every segment
	loss        error // the metadata topic has lost records
}

func newUploader(t testing.TB) *uploader { return &uploader{Catalog: catalog.New(), t: t} }

func (u *uploader) remote() *Remote {
	return &Remote{Catalog: u, Checkpoints: u, Observer: u, Uploads: u}
}

func (u *uploader) with(do func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	do()
}

func (u *uploader) Hosted(_ kafka.TopicIDPartition, r remotelog.Replica) {
	u.with(func() { u.replica = r })
}
func (u *uploader) Left(kafka.TopicIDPartition)    { u.with(func() { u.replica = nil }) }
func (u *uploader) Changed(kafka.TopicIDPartition) { u.with(func() { u.changes++ }) }

func (u *uploader) Newest(_ kafka.TopicIDPartition, done func(remotelog.Checkpoint, kafka.Offset, error)) {
	go done(remotelog.Checkpoint{}, 0, remotelog.ErrNoSegment)
}

func (u *uploader) UploadError(kafka.TopicIDPartition) (reason string, at time.Time) {
	u.with(func() { reason = u.failure })
	return reason, time.Now()
}

func (u *uploader) Covered(h remotelog.History, from kafka.Offset) (end kafka.Offset, err error) {
	u.with(func() {
		end, err = u.Catalog.Covered(h, from)
		if u.unconfirmed || u.loss != nil {
			end = from
			err = u.loss
		}
		if u.loading {
			err = remotelog.ErrNotReady
		}
	})
	return end, err
}

func (u *uploader) hosted() (r remotelog.Replica) {
	u.with(func() { r = u.replica })
	return r
}

func (u *uploader) takeChanges() (n int) {
	u.with(func() {
		n = u.changes
		u.changes = 0
	})
	return n
}

func (u *uploader) view() remotelog.View {
	u.t.Helper()
	v, err := u.hosted().View()
	if err != nil {
		u.t.Fatal(err)
	}
	return v
}

// finish records a remote segment of 100 bytes with the offsets [start, next) in one leader epoch.
func (u *uploader) finish(epoch kafka.LeaderEpoch, start, next kafka.Offset) {
	u.t.Helper()
	u.with(func() {
		u.segments++
		s := remotelog.Segment{
			Partition: kafka.TopicIDPartition{ID: topicID("a"), Topic: "a"}, ID: kafka.UUID{0: u.segments},
			Start: start, Last: next - 1, Size: 100, Epochs: []kafka.EpochStart{{Epoch: epoch, Start: start}},
		}
		started, err1 := catalog.EncodeSegment(s)
		s.State = remotelog.CopyFinished
		finished, err2 := catalog.EncodeUpdate(s)
		_, err3 := u.Replay(started)
		_, err4 := u.Replay(finished)
		if err := errors.Join(err1, err2, err3, err4); err != nil {
			u.t.Fatal(err)
		}
	})
}

const (
	tieredTopic     = "remote.storage.enable=true"
	quickRetention  = "log.retention.check.interval.ms=1000"
	quickFirstCheck = "log.initial.task.delay.ms=1000"
)

// tieredNode is a node whose topic a has five segments of one record each.
type tieredNode struct {
	*node
	u    *uploader
	disk *vfs.Mem
}

func withTieredNode(t *testing.T, settings []string, test func(*tieredNode)) {
	synctest.Test(t, func(t *testing.T) {
		n := &tieredNode{u: newUploader(t), disk: vfs.NewMem(time.Now)}
		n.node = newNode(t, map[string]vfs.FS{"/data": n.disk}, quickRetention, quickFirstCheck)
		n.remote = n.u.remote()
		n.create("a", 1, append(settings, oneEach)...)
		n.start()
		defer func() { n.close() }()
		synctest.Wait()
		n.segments("a", 5)
		test(n)
	})
}

// powerCut replaces the node by one that is not started yet, on what a power cut leaves. The records are synced.
func (n *tieredNode) powerCut() {
	n.m.Partition("a", 0).stored().Flush(5)
	synctest.Wait()
	n.disk = n.disk.Crash()
	n.close()
	n.disks = map[string]vfs.FS{"/data": n.disk}
	n.node = n.again(quickRetention, quickFirstCheck)
	n.remote = n.u.remote()
}

// expectRange lets retention run, and compares log start, local start and log end.
func (n *tieredNode) expectRange(when, want string) {
	n.t.Helper()
	time.Sleep(5 * time.Second)
	synctest.Wait()
	s := n.m.Partition("a", 0).role.Load().log.Snapshot()
	n.same(when, fmt.Sprint(s.LogStart(), s.LocalStart(), s.LogEnd()), want)
}

func (n *tieredNode) storedStarts() string {
	text, err := vfs.ReadFile(n.disk, "/data/"+string(logdir.LogStartOffsets))
	if err != nil {
		n.t.Fatal(err)
	}
	return string(text)
}

// KAFKA-15241: the bucket holds another history at the same offsets. KAFKA-19523: the catalog is late.
func TestLocalRetentionDeletesOnlyWhatItsOwnHistoryHasUploaded(t *testing.T) {
	for _, limit := range []string{"local.retention.ms=1", "local.retention.bytes=0"} {
		withTieredNode(t, []string{tieredTopic, limit, "retention.ms=2", "retention.bytes=1"}, func(n *tieredNode) {
			n.expectRange("without uploads", "0 0 5")
			n.u.finish(7, 0, 5)
			n.u.finish(0, 3, 4)
			n.expectRange("with another history and a gap", "0 0 5")
			n.u.with(func() { n.u.loading = true })
			n.u.finish(0, 0, 2)
			n.expectRange("while the catalog loads", "0 0 5")
			n.u.with(func() { n.u.loading = false })
			n.expectRange("up to the gap", "0 2 5")
			n.same("the checkpoint", n.storedStarts(), "0\n1\na 0 0\n")
			n.u.finish(0, 2, 3)
			n.u.finish(0, 4, 5)
			n.expectRange("with the segment that was active", "0 5 5")
			n.powerCut()
			n.start()
			n.expectRange("after a power cut", "0 5 5")
		})
	}
}

func TestLocalRetentionKeepsWhatIsWithinItsLimits(t *testing.T) {
	withTieredNode(t, []string{tieredTopic, "local.retention.ms=60000", "local.retention.bytes=200"}, func(n *tieredNode) {
		n.u.finish(0, 0, 4)
		n.expectRange("by size", "0 2 5")
		time.Sleep(time.Minute)
		n.expectRange("by age", "0 4 5")
	})
}

func TestIdleTieredSegmentRollsAtSegmentMs(t *testing.T) {
	withTieredNode(t, []string{tieredTopic, "segment.ms=60000"}, func(n *tieredNode) {
		n.u.takeChanges()
		time.Sleep(58 * time.Second)
		expect(t, "sealed segments before segment.ms", len(n.u.view().Sealed), 4)
		time.Sleep(10 * time.Minute)
		expect(t, "sealed segments afterwards", len(n.u.view().Sealed), 5)
		expect(t, "notifications", n.u.takeChanges(), 1)
		visits := fmt.Sprint(n.m.dirs[0].Visits())
		time.Sleep(10 * time.Minute)
		n.same("visits of the idle partition", fmt.Sprint(n.m.dirs[0].Visits()), visits)
	})
}

// KIP-950. Apache Kafka deletes local segments that were never uploaded, and with them the remote ones.
func TestDisabledCopyNeverRaisesTheLogStartLocally(t *testing.T) {
	withTieredNode(t, []string{tieredTopic, "remote.log.copy.disable=true", "retention.bytes=100"}, func(n *tieredNode) {
		n.u.finish(0, 0, 2)
		n.expectRange("after retention", "0 2 5")
		expect(t, "the policy", n.u.view().Policy.CopyDisabled, true)
		expect(t, "the leader's retention", n.u.hosted().RaiseLogStart(0, 3), nil)
		n.expectRange("below the log start", "3 3 5")
	})
}

// KAFKA-15351, KAFKA-15352
func TestLogStartInRemoteSegmentsSurvivesAPowerCut(t *testing.T) {
	withTieredNode(t, []string{tieredTopic, "local.retention.ms=1"}, func(n *tieredNode) {
		n.u.finish(0, 0, 4)
		n.expectRange("after the upload", "0 4 5")
		n.u.takeChanges()
		expect(t, "the deletion", beginDeletion(n.m, 1, time.Second)(), "NONE 1")
		expect(t, "notifications", n.u.takeChanges(), 1)
		n.powerCut()
		n.start()
		n.expectRange("after DeleteRecords", "1 4 5")

		expect(t, "another epoch is refused", n.u.hosted().RaiseLogStart(1, 3) != nil, true)
		expect(t, "an uncommitted offset is refused", n.u.hosted().RaiseLogStart(0, 6) != nil, true)
		expect(t, "RaiseLogStart", n.u.hosted().RaiseLogStart(0, 2), nil)
		n.powerCut()
		n.start()
		n.expectRange("after RaiseLogStart", "2 4 5")

		n.disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpWrite {
				return vfs.Fault{Err: syscall.ENOSPC}
			}
			return vfs.Fault{}
		})
		expect(t, "a start that is not durable is an error", n.u.hosted().RaiseLogStart(0, 3) != nil, true)
		n.disk.Inject(nil)
	})
}

func TestTurningTieringOffRaisesTheLogStart(t *testing.T) {
	for _, down := range []bool{false, true} {
		withTieredNode(t, []string{tieredTopic, "local.retention.ms=1"}, func(n *tieredNode) {
			n.u.finish(0, 0, 3)
			n.expectRange("after the upload", "0 3 5")
			if down {
				n.powerCut()
			}
			n.setTopicConfig("a", "remote.storage.enable", "false")
			if down {
				n.start()
			}
			n.expectRange("without tiering", "3 3 5")
			expect(t, "the observer has the replica", n.u.hosted() != nil, false)
			n.powerCut()
			n.setTopicConfig("a", "remote.storage.enable", "true")
			n.start()
			n.expectRange("with tiering again", "3 3 5")
		})
	}
}

func TestOldOrUnreadableConfigurationDoesNotEndTiering(t *testing.T) {
	withTieredNode(t, []string{tieredTopic, "local.retention.ms=1", "retention.ms=60000"}, func(n *tieredNode) {
		n.u.finish(0, 0, 3)
		n.expectRange("after the upload", "0 3 5")
		n.setTopicConfig("a", "remote.storage.enable", "maybe")
		n.u.finish(0, 3, 4)
		time.Sleep(5 * time.Minute)
		n.expectRange("with an unreadable value", "0 3 5")
		policy := n.u.view().Policy
		expect(t, "uploads and deletions are paused", policy.CopyDisabled && policy.Retention < 0 && policy.RetentionBytes < 0, true)

		n.powerCut()
		n.unregistered.Store(true)
		n.setTopicConfig("a", "remote.storage.enable", "false")
		n.start()
		n.expectRange("with metadata from before the registration", "0 3 5")
		n.setTopicConfig("a", "remote.storage.enable", "true")
		expect(t, "it leads before the registration", n.u.view().Leads, false)
		n.unregistered.Store(false)
		n.setTopicConfig("a", "retention.ms", "-1")
		n.expectRange("with current metadata", "0 4 5")
		expect(t, "it leads", n.u.view().Leads, true)
	})
}

func TestTieringAnExistingTopic(t *testing.T) {
	withTieredNode(t, []string{"retention.bytes=300"}, func(n *tieredNode) {
		n.expectRange("without tiering", "1 1 5")
		expect(t, "the observer has the replica", n.u.hosted() != nil, false)
		n.setTopicConfig("a", "remote.storage.enable", "true")
		n.setTopicConfig("a", "local.retention.bytes", "100")
		expect(t, "the first segment to upload", n.u.view().Sealed[0].Start, 1)
		n.u.finish(0, 1, 3)
		n.expectRange("after the upload", "1 3 5")
		n.powerCut()
		expect(t, "removing the checkpoint", n.disk.Remove("/data/"+string(logdir.LogStartOffsets)), nil)
		n.start()
		n.expectRange("without the checkpoint", "1 3 5")
		n.remove("a")
		expect(t, "the observer has the removed replica", n.u.hosted() != nil, false)
	})
}

func TestInternalAndCompactedTopicsAreNotTiered(t *testing.T) {
	withTieredNode(t, nil, func(n *tieredNode) {
		n.create(kafka.ConsumerOffsetsTopic, 1, tieredTopic)
		n.create(remotelog.MetadataTopic, 1, tieredTopic)
		n.create("compacted", 1, tieredTopic, "cleanup.policy=compact")
		expect(t, "the observer has a replica", n.u.hosted() != nil, false)
	})
}

func TestUploadIsSyncedAndEndsAtTheLastStableOffset(t *testing.T) {
	withTieredNode(t, []string{tieredTopic}, func(n *tieredNode) {
		synctest.Wait()
		slow := make(chan struct{})
		n.m.env.flushed = func(time.Duration) { <-slow }
		n.segments("a", 1)
		var upload remotelog.Upload
		opened := make(chan error, 1)
		go func() {
			var err error
			upload, err = n.u.hosted().Open(0, 4)
			opened <- err
		}()
		synctest.Wait()
		early := len(opened)
		close(slow)
		expect(t, "Open", <-opened, nil)
		defer upload.Release()
		expect(t, "segments opened before their sync", early, 0)
		segment := n.u.view().Sealed[4]
		raw, err := io.ReadAll(io.NewSectionReader(upload.Log, 0, segment.Size))
		expect(t, "the batch", errors.Join(err, record.Verify(raw)), nil)
		expect(t, "the epochs", string(upload.Indexes.LeaderEpochs), "0\n1\n0 0\n")

		b := record.NewBuilder(record.BatchOptions{Producer: &record.Producer{ID: 7}, Transactional: true})
		b.Append(record.Record{Timestamp: time.Now().UnixMilli()})
		open, err := b.Build()
		expect(t, "building a batch", err, nil)
		p := n.m.Partition("a", 0)
		p.mu.Lock()
		_, err = p.role.Load().log.AppendFollower(0, time.Now().UnixMilli(), atOffset(open, 6))
		p.mu.Unlock()
		expect(t, "the transaction", err, nil)
		n.segments("a", 1)
		for _, c := range []struct {
			epoch kafka.LeaderEpoch
			start kafka.Offset
		}{{0, 6}, {0, 7}, {1, 4}} {
			_, err := n.u.hosted().Open(c.epoch, c.start)
			expect(t, fmt.Sprint("Open fails for ", c), err != nil, true)
		}
		n.u.finish(0, 0, 6)
		expect(t, "why the upload stalls", strings.HasSuffix(n.whyTiered("upload"), "An open transaction begins at offset 6, and uploads stop there"), true)
	})
}

func atOffset(b record.Batch, o kafka.Offset) record.Batch {
	b.SetBaseOffset(o)
	b.SetLeaderEpoch(0)
	return b
}

func (n *tieredNode) whyTiered(rule string) string {
	var texts []string
	for _, r := range n.m.Why("a")[0].Reasons {
		if r.Rule == rule {
			texts = append(texts, r.Text)
		}
	}
	return strings.Join(texts, "; ")
}

// KAFKA-19425: uploads stop silently.
func TestWhyExplainsATieredPartition(t *testing.T) {
	withTieredNode(t, []string{tieredTopic, "local.retention.bytes=200"}, func(n *tieredNode) {
		n.u.finish(0, 0, 1)
		n.expectRange("after the upload", "0 1 5")
		n.u.with(func() { n.u.failure = "access denied" })
		n.same("the parts", n.whyTiered("tiered"), "offsets 1 to 4 are local: 312 bytes in 4 segments; offsets 0 to 0 are in remote storage: 100 bytes in 1 segment")
		expect(t, "the error", strings.HasSuffix(n.whyTiered("failure"), "access denied"), true)
		remote := n.m.Why("a")[0].Facts.Remote
		expect(t, "remote bytes and lag", fmt.Sprint(remote.Bytes, remote.Segments, remote.LagBytes), "100 1 234")
		n.u.with(func() { n.u.loading = true })
		expect(t, "remote facts of a catalog that is loading", n.m.Why("a")[0].Facts.Remote == nil, true)
	})
}

func TestFollowerKeepsItsOwnLocalRetentionAndFollowsTheLogStart(t *testing.T) {
	inCluster(t, 2, []string{quickRetention, quickFirstCheck}, func(c *cluster) {
		leader := newUploader(t)
		follower := newUploader(t)
		c.remote = leader.remote()
		c.start(1)
		c.remote = follower.remote()
		c.start(2)
		c.create("a", 1, tieredTopic, oneEach, "local.retention.bytes=100")
		c.run(time.Second)
		for range 5 {
			c.produce(1, AcksAll, batch(1, nil))
		}
		expect(t, "notifications of the follower", follower.takeChanges(), 0)
		expect(t, "notifications of the leader", leader.takeChanges() >= 4, true)
		follower.finish(0, 0, 3)
		c.run(5 * time.Second)
		expect(t, "RaiseLogStart of the follower fails", follower.hosted().RaiseLogStart(0, 1) != nil, true)
		c.must(leader.hosted().RaiseLogStart(0, 1))
		c.run(5 * time.Second)
		expect(t, "roles", slices.Equal([]bool{leader.view().AllInSync, follower.view().AllInSync, follower.view().Leads}, []bool{true, false, false}), true)
		c.kill(2)
		c.start(2)
		h := follower.view().History
		expect(t, "the follower's log", fmt.Sprint(h.LogStart, h.LocalStart, h.LogEnd, h.Epochs), "1 3 5 [{0 1}]")
		c.stop(2)
		c.change(keepLeader, 1)
		c.publish(1)
		expect(t, "all are in sync without the follower", leader.view().AllInSync, false)
	})
}

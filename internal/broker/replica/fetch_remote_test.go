package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/remotelog/reader"
)

// readingNode is a node with the real reader, catalog and bucket. Its tiered topic a has one batch
// in each segment and keeps no uploaded one. Its topic local is not tiered.
type readingNode struct {
	uploaded map[[2]int64]bool // by partition and base offset
	*node
	*uploader
	store    *memstore.Store
	bucket   *bucket.Bucket
	replicas map[int32]remotelog.Replica // guarded by uploader.mu
	// emptied are the segments that are uploaded without their batch, as after compaction.
	emptied map[kafka.Offset]bool
}

func withReadingNode(t *testing.T, partitions int, test func(*readingNode), overrides ...string) {
	synctest.Test(t, func(t *testing.T) {
		n := &readingNode{uploader: newUploader(t), store: memstore.New(), replicas: map[int32]remotelog.Replica{}}
		n.node = newNode(t, map[string]vfs.FS{"/data": vfs.NewMem(time.Now)}, append(overrides, quickRetention, quickFirstCheck)...)
		n.bucket = bucket.New(n.store, bucket.Layout{})
		reads := reader.New(reader.Options{
			Catalog: n, Bucket: n.bucket, Log: slog.New(slog.NewTextHandler(n.logs, nil)),
			Limits: reader.Limits{Threads: 10, MaxPending: 100, IndexBytes: 1 << 20},
		})
		defer reads.Close()
		n.node.remote = &Remote{Catalog: n, Checkpoints: n, Observer: n, Uploads: n, Reads: reads}
		n.create("a", partitions, tieredTopic, oneEach, "local.retention.bytes=0", "retention.ms=-1")
		n.create("local", 1, "retention.ms=-1")
		n.start()
		defer n.close()
		synctest.Wait()
		test(n)
	})
}

func (n *readingNode) Hosted(p kafka.TopicIDPartition, r remotelog.Replica) {
	n.with(func() { n.replicas[p.Partition] = r })
}

func (n *readingNode) Find(h remotelog.History, o kafka.Offset) (s remotelog.Segment, err error) {
	err = remotelog.ErrNotReady
	n.with(func() {
		if !n.loading {
			s, err = n.Catalog.Find(h, o)
		}
	})
	return s, err
}

func (n *readingNode) Highest(h remotelog.History) (o kafka.Offset, epoch kafka.LeaderEpoch, err error) {
	err = remotelog.ErrNotReady
	n.with(func() {
		if !n.loading {
			o, epoch, err = n.Catalog.Highest(h)
		}
	})
	return o, epoch, err
}

func (n *readingNode) replicaOf(partition int32) (r remotelog.Replica) {
	n.with(func() { r = n.replicas[partition] })
	return r
}

func (n *readingNode) check(err error) {
	n.node.t.Helper()
	if err != nil {
		n.node.t.Fatal(err)
	}
}

func (n *readingNode) put(p put) {
	n.node.t.Helper()
	result := n.produce(1, p)
	result.wait(n.node.t)
	n.same("produce", result.code(0).String(), "NONE")
}

// write appends one record for each timestamp.
func (n *readingNode) write(topic string, partition int32, timestamps ...kafka.TimestampMs) {
	n.node.t.Helper()
	for _, timestamp := range timestamps {
		b := record.NewBuilder(record.BatchOptions{})
		b.Append(record.Record{Timestamp: timestamp, Value: []byte("value-0000")})
		raw, err := b.Build()
		n.check(err)
		n.put(put{topic: topic, partition: partition, records: raw})
	}
}

// upload uploads the local segments below an offset.
func (n *readingNode) upload(partition int32, upTo kafka.Offset) {
	n.node.t.Helper()
	if n.uploaded == nil {
		n.uploaded = map[[2]int64]bool{}
	}
	r := n.replicaOf(partition)
	v, err := r.View()
	n.check(err)
	for _, local := range v.Sealed {
		if local.Next > upTo {
			break
		}
		key := [2]int64{int64(partition), int64(local.Start)}
		if n.uploaded[key] {
			continue // retention may be removing it
		}
		n.uploaded[key] = true
		u, err := r.Open(v.LeaderEpoch, local.Start)
		n.check(err)
		epoch := n.m.Partition("a", partition).role.Load().log.Snapshot().EpochOf(local.Start)
		s := remotelog.Segment{
			Partition: v.History.Partition, ID: kafka.UUID{0: 1, 1: byte(partition), 2: byte(local.Start)},
			Start: local.Start, Last: local.Next - 1, Size: int32(local.Size), MaxTimestamp: local.MaxTimestamp,
			Epochs: []kafka.EpochStart{{Epoch: epoch, Start: local.Start}}, TxnIndexEmpty: len(u.Indexes.Txn) == 0,
		}
		if n.emptied[local.Start] {
			s.Size = 0
			u.Log = strings.NewReader("")
		}
		n.check(n.bucket.Upload(context.Background(), s, u, nil))
		u.Release()
		started, err1 := catalog.EncodeSegment(s)
		s.State = remotelog.CopyFinished
		finished, err2 := catalog.EncodeUpdate(s)
		n.with(func() {
			_, err3 := n.Replay(started)
			_, err4 := n.Replay(finished)
			err = errors.Join(err1, err2, err3, err4)
		})
		n.check(err)
	}
}

// tier uploads the segments below an offset, and waits until they have left the local log.
func (n *readingNode) tier(partition int32, upTo kafka.Offset) {
	n.node.t.Helper()
	n.upload(partition, upTo)
	time.Sleep(3 * time.Second)
	synctest.Wait()
	n.same("the local start", fmt.Sprint(n.m.Partition("a", partition).role.Load().log.Snapshot().LocalStart()), fmt.Sprint(upTo))
}

// slow makes each request to the store take a time, or fail if that is negative.
func (n *readingNode) slow(d time.Duration) {
	n.store.Inject(func(ctx context.Context, _ memstore.Request) memstore.Fault {
		if d < 0 {
			return memstore.Fault{Err: errors.New("connection refused")}
		}
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		return memstore.Fault{Err: ctx.Err()}
	})
}

// timed returns the response to a fetch and how long it took, in steps of 10 ms.
func (n *readingNode) timed(o fetchOptions, parts ...from) string {
	n.node.t.Helper()
	began := time.Now()
	if o.id == 0 {
		o.epoch = -1
	}
	text := n.fetch(o, parts...).show()
	return fmt.Sprintf("%s after %v", text, time.Since(began).Truncate(10*time.Millisecond))
}

func TestADownloadWakesTheFetch(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2, 3)
		n.tier(0, 2)
		n.slow(100 * time.Millisecond)
		long := fetchOptions{wait: longWait, minBytes: 1 << 20}
		n.same("cold", n.timed(long, from{topic: "a"}), "a-0 hw=3 [0..0] after 200ms")
		time.Sleep(time.Second)
		n.same("read ahead", n.timed(long, from{topic: "a", offset: 1}), "a-0 hw=3 [1..1] after 0s")
		n.same("local", n.timed(fetchOptions{}, from{topic: "a", offset: 2}), "a-0 hw=3 [2..2] after 0s")
	})
}

// KAFKA-15388: compaction leaves empty segments, also just before the local start.
func TestAFetchPassesEmptyRemoteSegments(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2, 3, 4, 5)
		n.emptied = map[kafka.Offset]bool{0: true, 2: true, 3: true}
		n.tier(0, 4)
		n.slow(100 * time.Millisecond)
		long := fetchOptions{wait: longWait}
		n.same("to a remote record", n.timed(long, from{topic: "a"}), "a-0 hw=5 [1..1] after 200ms")
		n.same("to a local record", n.timed(long, from{topic: "a", offset: 2}), "a-0 hw=5 [4..4] after 0s")
	})
}

// The wait of a fetch with a local partition at its end is that of the client.
func TestADownloadWakesAFetchThatAlsoWaitsAtALogEnd(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2)
		n.tier(0, 1)
		n.slow(time.Second)
		first := n.fetch(fetchOptions{}, from{topic: "local"})
		o := fetchOptions{id: first.answer.Response.SessionID, epoch: 1, wait: 5 * time.Second, minBytes: 1}
		n.same("in a session", n.timed(o, from{topic: "a"}), "a-0 hw=2 [0..0] after 2s")
	})
}

func TestABucketSlowerThanTheWaitDeliversInASession(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2)
		n.tier(0, 1)
		n.slow(600 * time.Millisecond)
		first := n.fetch(fetchOptions{}, from{topic: "a"})
		id := first.answer.Response.SessionID
		n.same("first", first.show(), "a-0 hw=2")
		n.same("second", n.timed(fetchOptions{id: id, epoch: 1}), " after 500ms")
		n.same("third", n.timed(fetchOptions{id: id, epoch: 2}), "a-0 hw=2 [0..0] after 200ms")
	})
}

func TestAHangingBucketDoesNotDelayLocalPartitions(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2)
		n.write("local", 0, 1)
		n.tier(0, 1)
		n.slow(time.Hour)
		o := fetchOptions{wait: 50 * time.Millisecond}
		n.same("with records", n.timed(o, from{topic: "a"}, from{topic: "local"}), "a-0 hw=2; local-0 hw=1 [0..0] after 0s")
		n.same("without", n.timed(o, from{topic: "a"}, from{topic: "local", offset: 1}), "a-0 hw=2; local-0 hw=1 after 50ms")
		n.same("remote only", n.timed(o, from{topic: "a"}), "a-0 hw=2 after 500ms")
		time.AfterFunc(time.Second, func() { n.write("local", 0, 2) })
		n.same("an append", n.timed(fetchOptions{wait: longWait}, from{topic: "a"}, from{topic: "local", offset: 1}), "a-0 hw=2; local-0 hw=2 [1..1] after 1s")
	})
}

// KAFKA-19599: a read comes before the catalog is ready.
func TestAFailingBucketOrCatalogGivesARetriableErrorAfterTheWait(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2)
		n.write("local", 0, 1)
		n.tier(0, 1)
		n.with(func() { n.loading = true })
		n.same("catalog", n.timed(fetchOptions{}, from{topic: "a"}), "a-0 KAFKA_STORAGE_ERROR after 500ms")
		n.with(func() { n.loading = false })
		n.slow(-1)
		n.same("bucket", n.timed(fetchOptions{}, from{topic: "a"}), "a-0 KAFKA_STORAGE_ERROR after 500ms")
		n.same("beside records", n.timed(fetchOptions{}, from{topic: "a"}, from{topic: "local"}), "a-0 hw=2; local-0 hw=1 [0..0] after 0s")
		time.AfterFunc(time.Second, func() { n.slow(0) })
		n.same("recovery", n.fetch(fetchOptions{wait: longWait}, from{topic: "a"}).show(), "a-0 hw=2 [0..0]")
	})
}

func TestAMissingObjectIsOutOfRangeOnlyBelowTheLogStart(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2, 3)
		n.tier(0, 2)
		for _, key := range n.store.Keys() {
			n.store.Remove(key)
		}
		o := fetchOptions{wait: 5 * time.Second}
		time.AfterFunc(50*time.Millisecond, func() { n.check(n.replicaOf(0).RaiseLogStart(0, 1)) })
		n.same("deleted by retention", n.timed(o, from{topic: "a"}), "a-0 OFFSET_OUT_OF_RANGE after 100ms")
		n.same("errors logged", fmt.Sprint(strings.Count(n.settledLog(), "level=ERROR")), "0")
		n.same("lost", n.timed(o, from{topic: "a", offset: 1}), "a-0 CORRUPT_MESSAGE after 5s")
		n.same("errors logged", fmt.Sprint(strings.Count(n.settledLog(), "level=ERROR")), "1")
	})
}

// KAFKA-14915: Apache Kafka reads one remote partition for each fetch, and starves the rest.
func TestRemotePartitionsOfASessionTakeTurns(t *testing.T) {
	withReadingNode(t, 3, func(n *readingNode) {
		var parts []from
		for p := range int32(3) {
			n.write("a", p, 1, 2, 3)
			n.tier(p, 2)
			parts = append(parts, from{topic: "a", partition: p})
		}
		n.slow(time.Second)
		first := n.fetch(fetchOptions{maxBytes: 1}, parts...)
		id := first.answer.Response.SessionID
		first.answer.Release()
		time.Sleep(3 * time.Second)
		n.same("first", n.timed(fetchOptions{id: id, epoch: 1, maxBytes: 1}), "a-0 hw=3 [0..0] after 0s")
		time.Sleep(3 * time.Second)
		n.same("second", n.timed(fetchOptions{id: id, epoch: 2, maxBytes: 1}, from{topic: "a", offset: 1}), "a-1 hw=3 [0..0] after 0s")
		time.Sleep(3 * time.Second)
		n.same("all", n.timed(fetchOptions{id: id, epoch: 3}, from{topic: "a", partition: 1, offset: 1}), "a-2 hw=3 [0..0]; a-0 hw=3 [1..1]; a-1 hw=3 [1..1] after 0s")
	})
}

// KAFKA-16073: a fetch that races with local deletion is out of range.
func TestTheSeamIsReadableWhileItMoves(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1)
		for o := range int64(20) {
			n.write("a", 0, o+2)
			n.upload(0, kafka.Offset(o+1))
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // retention runs at this moment
			for range 20 {
				n.same("a fetch", n.fetch(fetchOptions{epoch: -1}, from{topic: "a", offset: o}).show(), fmt.Sprintf("a-0 hw=%d [%d..%[2]d]", o+2, o))
			}
		}
		n.tier(0, 20)
	})
}

// KAFKA-16780: the abort of remote records is in the local log.
func TestACommittedRemoteReadListsRemoteAndLocalAborts(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.enlist = new(asked).agree
		for _, id := range []kafka.ProducerID{7, 8} {
			n.put(put{topic: "a", records: transactional(t, id, 0, 0)})
		}
		n.write("a", 0, 1)
		for _, id := range []kafka.ProducerID{7, 8} {
			abort := kafka.Marker{ProducerID: id, ProducerEpoch: 1, CoordinatorEpoch: 1, TransactionVersion: 2}
			n.wantCodes(n.writeMarkers(MarkerWrite{Topic: "a", Marker: abort}), kafka.ErrNone)
		}
		n.write("a", 0, 1)
		n.tier(0, 4)
		o := fetchOptions{committed: true, epoch: -1}
		n.same("remote marker", n.fetch(o, from{topic: "a"}).show(), "a-0 hw=6 aborted=7@0 [0..0]")
		n.same("local marker", n.fetch(o, from{topic: "a", offset: 1}).show(), "a-0 hw=6 aborted=7@0 aborted=8@1 [1..1]")
		n.same("uncommitted", n.fetch(fetchOptions{epoch: -1}, from{topic: "a", offset: 1}).show(), "a-0 hw=6 [1..1]")
	})
}

func TestAFollowerServesRemoteRecords(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2)
		n.tier(0, 1)
		n.lead("a", 0, 2)
		n.same("on a follower", n.fetch(fetchOptions{epoch: -1}, from{topic: "a"}).show(), "a-0 hw=2 [0..0]")
	})
}

func TestTheFetchQuotaDelaysOnlyRemoteReads(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 1, 2)
		n.tier(0, 1)
		began := time.Now()
		for range 20 {
			n.same("remote", n.fetch(fetchOptions{wait: longWait, epoch: -1}, from{topic: "a"}).show(), "a-0 hw=2 [0..0]")
			n.same("local", n.timed(fetchOptions{}, from{topic: "a", offset: 1}), "a-0 hw=2 [1..1] after 0s")
		}
		if took := time.Since(began); took < 17*time.Second || took > 20*time.Second {
			t.Errorf("20 batches at one a second took %v", took)
		}
	}, "remote.log.manager.fetch.max.bytes.per.second=78")
}

// lookUp returns the result of ListOffsets for a-0, and waits for its search.
func (n *readingNode) lookUp(timestamp kafka.TimestampMs, timeout time.Duration) string {
	q := kmsg.NewListOffsetsRequestTopicPartition()
	q.Timestamp = timestamp
	out, search := n.m.LookUpOffset("a", kafka.NoBroker, kafka.ReadUncommitted, &q)
	if search != nil {
		result := make(chan kmsg.ListOffsetsResponseTopicPartition)
		search.Start(timeout, func(p kmsg.ListOffsetsResponseTopicPartition) { result <- p })
		out = <-result
	}
	return fmt.Sprintf("%v %d epoch %d", kafka.ErrorCode(out.ErrorCode), out.Offset, out.LeaderEpoch)
}

func TestListOffsetsOfATieredPartition(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 10, 90)
		n.same("-5 without uploads", n.lookUp(-5, 0), "NONE -1 epoch -1")
		n.same("-6 without uploads", n.lookUp(-6, 0), "NONE 0 epoch 0")
		n.lead("a", 0, self)
		n.write("a", 0, 30, 40)
		n.lead("a", 0, self)
		n.write("a", 0, 50, 60)
		n.tier(0, 3)
		n.upload(0, 4)
		for timestamp, want := range map[kafka.TimestampMs]string{
			-1: "NONE 6 epoch 2", -2: "NONE 0 epoch 0", -3: "NONE 1 epoch 0", -4: "NONE 3 epoch 1", -5: "NONE 3 epoch 1", -6: "NONE 4 epoch 2",
			0: "NONE 0 epoch 0", 35: "NONE 1 epoch 0", 91: "NONE -1 epoch -1",
		} {
			n.same(fmt.Sprint("timestamp ", timestamp), n.lookUp(timestamp, 0), want)
		}
		q := newEpochRequest(2, 0)
		end := n.m.OffsetForLeaderEpoch("a", &q)
		n.same("the end of a remote epoch", fmt.Sprint(end.LeaderEpoch, end.EndOffset), "0 2")

		// Redpanda 18097: the match has been deleted. Redpanda 28642: it is the first local record.
		n.check(n.replicaOf(0).RaiseLogStart(2, 2))
		n.same("after DeleteRecords", n.lookUp(0, 0), "NONE 2 epoch 1")
		n.same("at the seam", n.lookUp(35, 0), "NONE 3 epoch 1")
		n.same("a local maximum", n.lookUp(-3, 0), "NONE 5 epoch 2")

		n.tier(0, 5)
		n.tier(0, 6)
		n.same("an empty local log", n.lookUp(55, 0), "NONE 5 epoch 2")
		n.same("its maximum", n.lookUp(-3, 0), "NONE 5 epoch 2")
	})
}

func TestASearchGivesAnErrorAndNeverALocalOffsetInstead(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 10, 20, 30, 40)
		n.tier(0, 3)
		timed := func(timestamp kafka.TimestampMs, timeout time.Duration) string {
			began := time.Now()
			return fmt.Sprint(n.lookUp(timestamp, timeout), " after ", time.Since(began).Truncate(time.Second))
		}
		n.with(func() { n.loading = true })
		n.same("catalog", timed(0, 2*time.Second), "REQUEST_TIMED_OUT -1 epoch -1 after 2s")
		n.same("-5", timed(-5, 0), "OFFSET_NOT_AVAILABLE -1 epoch -1 after 0s")
		n.same("-4", timed(-4, 0), "NONE 3 epoch 0 after 0s")
		n.with(func() { n.loading = false })
		n.slow(-1)
		n.same("bucket", timed(0, 0), "REQUEST_TIMED_OUT -1 epoch -1 after 30s")
		n.same("without waiting", n.listOffset("a", 0), "OFFSET_NOT_AVAILABLE -1 epoch -1")

		n.slow(2 * time.Second)
		time.AfterFunc(time.Second, func() { n.check(n.replicaOf(0).RaiseLogStart(0, 2)) })
		n.same("deleted meanwhile", n.lookUp(15, 0), "NONE 2 epoch 0")
	})
}

func TestASearchEndsWithTheLeadership(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.write("a", 0, 10, 20)
		n.tier(0, 1)
		n.slow(time.Hour)
		time.AfterFunc(time.Second, func() { n.lead("a", 0, 2) })
		n.same("result", n.lookUp(0, 0), "NOT_LEADER_OR_FOLLOWER -1 epoch -1")
	})
}

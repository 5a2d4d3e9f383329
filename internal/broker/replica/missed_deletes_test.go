package replica

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

const copiedAgain = "copying a compacted log again"

// inCompactedCluster runs a test with two brokers and a topic that has a segment for each batch
// and keeps tombstones for a minute.
func inCompactedCluster(t *testing.T, test func(*cluster), overrides ...string) {
	overrides = append(overrides, "log.cleaner.backoff.ms=1000", "log.cleaner.dedupe.buffer.size=2097152",
		"producer.id.expiration.ms=60000", "producer.id.expiration.check.interval.ms=1000")
	inCluster(t, 2, overrides, func(c *cluster) {
		c.start(1)
		c.start(2)
		c.create("a", 1, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=100", "delete.retention.ms=60000")
		test(c)
	})
}

// leave stops and fences broker 2, and takes it out of the ISR.
func (c *cluster) leave() {
	c.stop(2)
	c.fence(2)
	c.change(keepLeader, 1)
	c.publish()
	c.run(time.Second)
}

func (c *cluster) rejoin() {
	c.start(2)
	c.publish()
	c.run(10 * time.Second)
}

// churn overwrites the key "x" every ten seconds, so that the cleaner keeps running.
func (c *cluster) churn(d time.Duration) {
	for range d / (10 * time.Second) {
		c.produce(1, 1, keyValues("v", "x"))
		c.run(10 * time.Second)
	}
}

// expectKeys checks the keys whose last record in a replica has a value or is a tombstone ("-k").
func (c *cluster) expectKeys(id kafka.BrokerID, want string) {
	c.t.Helper()
	last := map[string]string{}
	var it record.Iterator
	defer it.Close()
	for _, b := range c.batches(id) {
		for it.Reset(b); !b.Attributes().IsControl() && it.Next(); {
			key := string(it.Record().Key)
			last[key] = key
			if it.Record().Value == nil {
				last[key] = "-" + key
			}
		}
	}
	if got := strings.Join(slices.Sorted(maps.Values(last)), " "); got != want {
		c.t.Fatalf("broker %d has the keys %q, want %q", id, got, want)
	}
}

func (c *cluster) expectRejoined(keys string) {
	c.t.Helper()
	c.expectKeys(2, keys)
	if s := c.snapshot(2); len(c.registration().ISR) != 2 || s.LastStableOffset() != c.snapshot(1).LogEnd() {
		c.t.Fatalf("the ISR is %v, and broker 2 has %s, stable to %d", c.registration().ISR, c.show(2), s.LastStableOffset())
	}
}

// missDeletion lets broker 2 be away while the key "gone" is deleted and its tombstone removed.
func (c *cluster) missDeletion() {
	c.produce(1, -1, keyValues("v", "kept"))
	c.produce(1, -1, keyValues("v", "gone"))
	c.leave()
	c.produce(1, 1, keyValues("", "gone"))
	c.churn(2 * time.Minute)
	c.expectKeys(1, "kept x")
}

func TestDeletedKeyDoesNotReturnAfterALongAbsence(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.missDeletion()
		c.rejoin()
		c.expectRejoined("kept x")
		c.expectLogged(2, 1, copiedAgain)
		c.expectLogged(2, 0, "level=ERROR")
	})
}

func TestTombstoneThatIsMissingInsideABatchIsNoticed(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.produce(1, -1, keyValues("v", "gone"))
		c.leave()
		b := record.NewBuilder(record.BatchOptions{})
		b.Append(record.Record{Key: []byte("gone")})
		b.Append(record.Record{Key: []byte("kept"), Value: []byte("v")})
		mixed, err := b.Build()
		c.must(err)
		c.produce(1, 1, mixed)
		for _, key := range []string{"x", "y", "z"} {
			c.produce(1, 1, keyValues("v", key))
			c.run(70 * time.Second)
		}
		c.expectKeys(1, "kept x y z")
		c.rejoin()
		c.expectRejoined("kept x y z")
	})
}

func TestTransactionEndsAlthoughItsMarkerWasRemoved(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		for id, key := range []string{"aborted", "x"} {
			c.produce(1, -1, keyedBatch(key, 1, record.BatchOptions{Producer: &record.Producer{ID: kafka.ProducerID(id)}, Transactional: true}))
		}
		c.leave()
		markers := []MarkerWrite{{Topic: "a", Marker: kafka.Marker{ProducerID: 0}}, {Topic: "a", Marker: kafka.Marker{ProducerID: 1, Commit: true}}}
		for i := range markers {
			c.member(1).m.WriteMarkers([]MarkerRequest{{List: markers[i : i+1], Done: func() {}}}, time.Minute)
		}
		c.churn(3 * time.Minute)
		if slices.ContainsFunc(c.batches(1), func(b record.Batch) bool { return b.Attributes().IsControl() }) {
			t.Fatalf("the leader still has a marker: %s", c.show(1))
		}
		c.rejoin()
		c.expectRejoined("x")
	})
}

func TestShortAbsenceCopiesNothingAgain(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.produce(1, -1, keyValues("v", "gone"))
		c.leave()
		c.produce(1, 1, keyValues("v", "x"))
		c.produce(1, 1, keyValues("", "gone"))
		c.churn(20 * time.Second)
		if got := c.show(1); strings.Contains(got, "1..1") {
			t.Fatalf("the leader has no gap: %s", got)
		}
		c.rejoin()
		c.expectRejoined("-gone x")
		c.expectLogged(2, 0, copiedAgain)
	})
}

func TestLongAbsenceWithoutAGapCopiesNothingAgain(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.produce(1, -1, keyValues("v", "a"))
		c.leave()
		for _, key := range []string{"a", "b", "c"} {
			c.produce(1, 1, keyValues("v", key))
		}
		c.run(2 * time.Minute)
		c.rejoin()
		c.expectRejoined("a b c")
		c.expectLogged(2, 0, copiedAgain)
	})
}

// stallAfter lets followers get no batch that begins at or above an offset.
func (c *cluster) stallAfter(offset kafka.Offset) {
	c.setTamper(func(r *kmsg.FetchResponse) {
		for _, topic := range r.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				if h, err := record.ParseHeader(p.RecordBatches); err == nil && h.BaseOffset >= offset {
					p.RecordBatches = nil
					p.ErrorCode = int16(kafka.ErrKafkaStorageError)
				}
			}
		}
	})
}

// beginSlowCopy lets broker 2 copy the key "gone" and nothing more, and then deletes that key.
func (c *cluster) beginSlowCopy() {
	c.leave()
	c.produce(1, 1, keyValues("v", "gone"))
	c.produce(1, 1, keyValues("v", "x"))
	c.stallAfter(1)
	c.rejoin()
	c.expectKeys(2, "gone")
	c.produce(1, 1, keyValues("", "gone"))
	c.churn(3 * time.Minute)
}

func TestLeaderKeepsTombstonesUntilASlowCopyEnds(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.beginSlowCopy()
		c.expectKeys(1, "-gone x")
		c.setTamper(nil)
		c.run(10 * time.Second)
		c.expectLogged(2, 0, copiedAgain)
		c.churn(30 * time.Second)
		c.expectKeys(1, "x")
		c.expectRejoined("x")
	})
}

func TestFollowerThatDiesWhileItCopiesKeepsNoTombstoneForEver(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.beginSlowCopy()
		c.stop(2)
		c.setTamper(nil)
		time.Sleep(catchUpRetention)
		c.churn(30 * time.Second)
		c.expectKeys(1, "x")
		c.rejoin()
		c.expectRejoined("x")
	})
}

func TestElectableReplicaKeepsItsLog(t *testing.T) {
	for name, elect := range map[string]func(*metarec.PartitionChangeRecord){
		"ISR": func(r *metarec.PartitionChangeRecord) { r.Isr = []kafka.BrokerID{1, 2} },
		"ELR": func(r *metarec.PartitionChangeRecord) { r.EligibleLeaderReplicas = []kafka.BrokerID{2} },
	} {
		t.Run(name, func(t *testing.T) {
			inCompactedCluster(t, func(c *cluster) {
				c.missDeletion()
				r := metarec.NewPartitionChangeRecord()
				r.TopicID = topicID("a")
				r.PartitionID = 0
				elect(r)
				c.commit(r)
				c.rejoin()
				c.expectKeys(2, "gone kept")

				r.Isr = []kafka.BrokerID{1}
				r.EligibleLeaderReplicas = []kafka.BrokerID{}
				c.commit(r)
				c.publish()
				c.run(10 * time.Second)
				c.expectRejoined("kept x")
			})
		})
	}
}

// The process ends at each rename of the step that empties the log.
func TestCrashWhileALogIsEmptiedBringsNoKeyBack(t *testing.T) {
	for survived := range 8 {
		t.Run(fmt.Sprint(survived), func(t *testing.T) {
			inCompactedCluster(t, func(c *cluster) {
				c.missDeletion()
				b := c.member(2)
				c.stallAfter(0)
				c.rejoin()
				b.killed.Store(true)
				renames := 0
				b.disk.Inject(func(op vfs.Op) vfs.Fault {
					if op.Kind == vfs.OpRename && strings.Contains(op.Path, "/a-0/") {
						renames++
					}
					if renames > survived {
						return vfs.Fault{Err: syscall.EIO}
					}
					return vfs.Fault{}
				})
				c.setTamper(nil)
				c.run(2 * time.Second)
				c.expectLogged(2, 0, copiedAgain)
				c.kill(2)
				c.rejoin()
				c.expectRejoined("kept x")
			})
		})
	}
}

// The follower is frozen with a response in its socket, which says that it lacks nothing.
func TestLateResponseIsNoEvidence(t *testing.T) {
	inCompactedCluster(t, func(c *cluster) {
		c.produce(1, -1, keyValues("v", "kept"))
		c.run(time.Second)
		thaw := make(chan struct{})
		c.setTamper(func(*kmsg.FetchResponse) {
			c.mu.Unlock() // the cluster goes on meanwhile
			defer c.mu.Lock()
			<-thaw
		})
		c.produce(1, 1, keyValues("v", "gone"))
		c.run(time.Second)
		c.produce(1, 1, keyValues("", "gone"))
		c.change(keepLeader, 1)
		c.publish()
		c.churn(2 * time.Minute)
		c.expectKeys(1, "kept x")
		close(thaw)
		c.run(10 * time.Second)
		c.expectRejoined("kept x")
	}, "replica.socket.timeout.ms=600000")
}

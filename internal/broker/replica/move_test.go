package replica

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/producerstate"
)

var partitionA = kafka.TopicPartition{Topic: "a"}

const moveRate = "replica.alter.log.dirs.io.max.bytes.per.second"

// jbodNode is a stopped node with the directories /data and /data2 on one disk, whose
// metadata knows directories.
func jbodNode(t *testing.T, disk vfs.FS, overrides ...string) *node {
	n := newNode(t, map[string]vfs.FS{"/data": disk, "/data2": disk}, overrides...)
	f := metarec.NewFeatureLevelRecord()
	f.Name = kafka.FeatureMetadataVersion
	f.FeatureLevel = int16(kafka.LatestMetadataVersion)
	n.replay(f)
	return n
}

// moveNode is a running jbodNode with so many batches in a-0, which is in /data.
func moveNode(t *testing.T, disk vfs.FS, batches int, settings ...string) *node {
	n := jbodNode(t, disk)
	n.create("a", 1, append([]string{"internal.segment.bytes=400"}, settings...)...)
	n.start()
	n.confirmDirectories()
	for i := range batches {
		n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(2, nil)}).must(t, int64(2*i))
	}
	return n
}

// confirmDirectories commits the node's assignments as a controller would, and returns them.
func (n *node) confirmDirectories() string {
	synctest.Wait()
	n.mu.Lock()
	assigned := n.assigned
	n.assigned = nil
	n.mu.Unlock()
	for _, line := range assigned {
		var topic string
		var partition int32
		var dir byte
		if _, err := fmt.Sscanf(strings.Replace(line, "-", " ", 1), "%s %d %d", &topic, &partition, &dir); err != nil {
			n.t.Fatal(err)
		}
		if n.img.Topics.Partition(topicID(topic), partition) != nil {
			n.assignDirectory(topic, partition, kafka.UUID{0: 0xd, 6: 0x40, 15: dir})
		}
	}
	return strings.Join(assigned, ", ")
}

// assignDirectory changes the directory of the first replica in the metadata.
func (n *node) assignDirectory(topic string, partition int32, dir kafka.UUID) {
	r := metarec.NewPartitionChangeRecord()
	r.TopicID = topicID(topic)
	r.PartitionID = partition
	r.Directories = append([]kafka.UUID{dir}, n.img.Topics.Partition(r.TopicID, partition).Directories()[1:]...)
	n.replay(r)
}

func (n *node) moveTo(path string) {
	n.t.Helper()
	if code := n.m.AlterReplicaLogDir(partitionA, path); code != kafka.ErrNone {
		n.t.Fatalf("move to %s: %v", path, code)
	}
	synctest.Wait()
}

// finishMove confirms assignments until the move is over.
func (n *node) finishMove() {
	n.t.Helper()
	n.await("the move ends", func() bool {
		n.confirmDirectories()
		return len(n.m.moves.All()) == 0
	})
}

func (n *node) throttleMoves(rate string) {
	c, problems := n.config.With(configDynamic(moveRate, rate))
	if len(problems) > 0 {
		n.t.Fatal(problems)
	}
	n.m.SetConfig(c)
}

// layout describes the replicas as DescribeLogDirs does.
func (n *node) layout() string {
	var out []string
	for _, d := range n.m.LogDirs(func(kafka.TopicPartition) bool { return true }) {
		for _, r := range d.Replicas {
			text := d.Path + "/" + r.String()
			if r.Future {
				text += fmt.Sprint(" future, lag ", r.Lag)
			}
			out = append(out, text)
		}
	}
	return strings.Join(out, "; ")
}

func (n *node) snapshot() *commitlog.Snapshot {
	return n.m.Partition("a", 0).role.Load().log.Snapshot()
}

// content is all bytes of a-0.
func (n *node) content() (all []byte) {
	n.t.Helper()
	snap := n.snapshot()
	for at := snap.LogStart(); at < snap.LogEnd(); {
		slice, err := snap.Read(commitlog.ReadRequest{From: at, UpTo: snap.LogEnd(), MaxBytes: 1, WholeFirst: true})
		if err != nil {
			n.t.Fatal(err)
		}
		raw, err := readSlice(&slice, nil)
		if err != nil {
			n.t.Fatal(err)
		}
		all = append(all, raw...)
		at = record.Batch(raw).NextOffset()
	}
	return all
}

func (n *node) equal(what, got, want string) {
	n.t.Helper()
	if got != want {
		n.t.Fatalf("%s: got %q, want %q\n%s", what, got, want, n.logs)
	}
}

func TestMoveSwapsOnlyAfterTheControllerKnows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 20)
		n.equal("delete", n.deleteRecords("a", 0, 9), "NONE 9") // inside a batch
		n.lead("a", 0, self)                                    // an epoch without a batch
		want := n.content()
		epoch := n.snapshot().LatestEpoch()
		n.moveTo("/data2")
		time.Sleep(time.Second)
		n.equal("while waiting", n.layout(), "/data/a-0; /data2/a-0 future, lag 0")
		n.equal("folders", n.folders("/data2"), "a-0.*-future")
		parked := newFetch(fetchOptions{epoch: -1, wait: time.Hour}, from{topic: "a", partition: 0, offset: 40})
		n.m.Fetch(&parked.Fetch)

		n.equal("assignments", n.confirmDirectories(), "a-0 1")
		n.finishMove()
		n.equal("afterwards", n.layout(), "/data2/a-0")
		n.equal("folders", n.folders("/data")+" | "+n.folders("/data2"), "a-0.*-delete | a-0")
		if snap := n.snapshot(); !bytes.Equal(n.content(), want) || snap.LogStart() != 9 || snap.HighWatermark() != 40 || snap.LatestEpoch() != epoch {
			t.Fatalf("start %d, high watermark %d, epoch %d, or other bytes", snap.LogStart(), snap.HighWatermark(), snap.LatestEpoch())
		}
		n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).must(t, 40)
		parked.wait(t)
		n.equal("parked fetch", parked.show(), "a-0 hw=41 [40..40]")
		n.close()

		n = n.again().start()
		defer n.close()
		if snap := n.snapshot(); snap.LogStart() != 9 || snap.LogEnd() != 41 || n.m.PreviousEpoch() != 5 {
			t.Fatalf("after a restart: [%d, %d), previous epoch %d", snap.LogStart(), snap.LogEnd(), n.m.PreviousEpoch())
		}
	})
}

func TestMoveKeepsProducersAndTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 0)
		defer n.close()
		idempotent := func() put { return put{topic: "a", partition: 0, records: batch(1, &record.Producer{ID: 7})} }
		n.produce(AcksAll, idempotent()).must(t, 0)
		p := n.m.Partition("a", 0)
		verification := producerstate.Verification{ProducerID: 8}
		p.mu.Lock()
		p.role.Load().log.BeginVerification(0, producerstate.Verification{ProducerID: 9}) // takes the first guard
		guard, _ := p.role.Load().log.BeginVerification(0, verification)
		p.mu.Unlock()
		n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).must(t, 1)
		n.moveTo("/data2")
		n.finishMove()
		n.produce(AcksAll, idempotent()).must(t, 0) // a duplicate
		p.mu.Lock()
		after, _ := p.role.Load().log.BeginVerification(0, verification)
		p.mu.Unlock()
		if after != guard {
			t.Errorf("the verification has guard %d, had %d", after, guard)
		}
	})
}

// Producers that wait for syncs and consumers go on, without an error, while the replica
// moves back and forth.
func TestMovesUnderLoad(t *testing.T) {
	n := newNode(t, map[string]vfs.FS{"/data": vfs.NewMem(nil), "/data2": vfs.NewMem(nil)})
	n.create("a", 1, "flush.messages=1", "internal.segment.bytes=100000")
	n.start()
	defer n.close()
	stop := make(chan struct{})
	var clients sync.WaitGroup
	var end int64
	client := func(do func() bool) {
		clients.Go(func() {
			for do() {
				select {
				case <-stop:
					return
				case <-time.After(50 * time.Microsecond):
				}
			}
		})
	}
	client(func() bool {
		out := n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).Appends[0].Out
		if out.ErrorCode != 0 || out.BaseOffset != end {
			t.Errorf("produce: error %d at %d, want offset %d", out.ErrorCode, out.BaseOffset, end)
		}
		end++
		return !t.Failed()
	})
	client(func() bool {
		if got := n.fetch(fetchOptions{epoch: -1, partitionBytes: 1}, from{
			topic:     "a",
			partition: 0,
			offset:    0,
		}).show(); !strings.HasPrefix(got, "a-0 hw=") {
			t.Errorf("fetch: %s", got)
		}
		return !t.Failed()
	})
	for i := range 40 {
		path := []string{"/data2", "/data"}[i%2]
		if code := n.m.AlterReplicaLogDir(partitionA, path); code != kafka.ErrNone {
			t.Errorf("move %d: %v", i, code)
		}
		n.await("moved", func() bool { return n.layout() == path+"/a-0" })
	}
	close(stop)
	clients.Wait()
	if got, want := len(n.content()), int(end)*len(batch(1, nil)); got != want {
		t.Errorf("%d bytes, want %d", got, want)
	}
}

// slowSource holds the syncs of /data/a-0's first segment until it is given their result.
type slowSource struct {
	vfs.FS
	result chan error
}

type slowSourceFile struct {
	vfs.File
	result chan error
}

func (s slowSource) Open(path string, mode vfs.Mode) (vfs.File, error) {
	f, err := s.FS.Open(path, mode)
	if err == nil && path == "/data/a-0/00000000000000000000.log" {
		f = slowSourceFile{File: f, result: s.result}
	}
	return f, err
}

func (f slowSourceFile) SyncData() error { return <-f.result }

// A sync of the old log that ends after the swap, even with an error, leaves no producer
// waiting: the records were synced in the new directory.
func TestMoveOvertakesASyncOfTheSource(t *testing.T) {
	for _, result := range []error{nil, syscall.ENOENT} {
		synctest.Test(t, func(t *testing.T) {
			disk := slowSource{FS: vfs.NewMem(nil), result: make(chan error)}
			n := moveNode(t, disk, 0, "flush.messages=1")
			defer n.close()
			var waiting []*produced
			produce := func() {
				p := newProduce(AcksAll, time.Minute, put{"a", 0, batch(1, nil)})
				n.m.Produce([]*Produce{&p.Produce})
				synctest.Wait()
				waiting = append(waiting, p)
			}
			produce()
			n.moveTo("/data2")
			n.finishMove()
			produce()
			disk.result <- result
			for i, p := range waiting {
				p.wait(t)
				p.must(t, int64(i))
			}
			if !n.m.Dirs()[0].Online() {
				t.Error("the source directory is offline")
			}
		})
	}
}

func TestMoveIsThrottledAndCanceledByMovingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 50)
		defer n.close()
		n.throttleMoves(fmt.Sprint(len(batch(2, nil)))) // one batch a second
		n.moveTo("/data2")
		time.Sleep(10*time.Second + time.Second/2)
		n.equal("after 10 s", n.layout(), "/data/a-0; /data2/a-0 future, lag 76") // one second of credit, one of debt
		n.moveTo("/data")
		n.equal("canceled", n.layout(), "/data/a-0")
		time.Sleep(2 * time.Second)
		n.equal("folders", n.folders("/data2"), "")
		n.equal("assignments", n.confirmDirectories(), "")

		// Canceled after the controller was asked: its late response is corrected.
		n.moveTo("/data2")
		n.throttleMoves("1000000")
		time.Sleep(time.Second)
		n.moveTo("/data")
		n.equal("assignments", n.confirmDirectories(), "a-0 1, a-0 0")
		n.equal("correction", n.confirmDirectories(), "a-0 0")
		n.equal("canceled", n.layout(), "/data/a-0")

		n.moveTo("/data2")
		n.remove("a")
		time.Sleep(2 * time.Second)
		n.equal("after deleting the topic", n.folders("/data")+" | "+n.folders("/data2"), "a-0.*-delete | ")
	})
}

func TestMoveFollowsATruncationOfTheSource(t *testing.T) {
	for _, tc := range []struct {
		name string
		to   kafka.Offset
		cut  cutFunc
	}{
		{"tail", 14, (*commitlog.Log).TruncateKeeping},
		{"everything", 0, (*commitlog.Log).TruncateKeeping},
		{"restart above", 100, (*commitlog.Log).RestartKeeping},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := moveNode(t, vfs.NewMem(nil), 10)
				defer n.close()
				n.moveTo("/data2")
				n.lead("a", 0, 2)
				p := n.m.Partition("a", 0)
				if err := p.truncate(p.following, tc.to, tc.cut); err != nil {
					t.Fatal(err)
				}
				for range 5 { // other records, beyond the end of the copy
					b := record.Batch(batch(6, nil))
					b.SetBaseOffset(n.snapshot().LogEnd())
					b.SetLeaderEpoch(1)
					if _, err := p.following.Append(fetcher.Fetched{Records: b, HighWatermark: b.NextOffset()}); err != nil {
						t.Fatal(err)
					}
				}
				want := n.content()
				start := n.snapshot().LogStart()
				n.finishMove()
				n.equal("afterwards", n.layout(), "/data2/a-0")
				if !bytes.Equal(n.content(), want) || n.snapshot().LogStart() != start {
					t.Error("the moved log differs from the source")
				}
			})
		})
	}
}

func TestMovePausesCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := jbodNode(t, vfs.NewMem(nil), "log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=4194304")
		n.compacted("a")
		n.start()
		defer n.close()
		n.confirmDirectories()
		n.puts("a", "xxxxxxxxxxxxxxxxxxxxxxxx", 10)
		n.await("compacted", func() bool { return n.cleaned("a") })
		n.moveTo("/data2")
		before, _ := n.m.Cleaning("a", 0)
		n.puts("a", "yyyyyyyyyyyyyyyyyyyyyyyy", 10)
		time.Sleep(time.Second)
		if s, _ := n.m.Cleaning("a", 0); s.FirstDirty != before.FirstDirty {
			t.Fatalf("compacted up to %d during the move", s.FirstDirty)
		}
		n.finishMove()
		n.await("compacted in the new directory", func() bool { return n.cleaned("a") })
	})
}

// TestPowerCutAtEveryStepOfAMove restarts from the disk and metadata of every moment of a
// move. The replica is always whole, and the move is finished unless it had not begun.
func TestPowerCutAtEveryStepOfAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &crashFS{Mem: vfs.NewMem(nil)}
		n := moveNode(t, disk, 8, "flush.messages=1")
		n.deleteRecords("a", 0, 3)
		want := n.content()
		var cuts []*node
		picture := func() {
			for _, left := range []*vfs.Mem{disk.Crash(), disk.CrashTorn(uint64(len(cuts)))} {
				cuts = append(cuts, &node{disks: map[string]vfs.FS{"/data": left, "/data2": left}, img: n.m.image.Load()})
			}
		}
		disk.each(picture)
		n.moveTo("/data2")
		n.finishMove()
		disk.each(nil)
		picture()
		n.close()
		outcomes := map[string]int{}
		for i, cut := range cuts {
			r := newNode(t, cut.disks)
			r.img = cut.img
			r.start()
			r.finishMove()
			outcomes[r.layout()]++
			if !bytes.Equal(r.content(), want) || r.snapshot().LogStart() != 3 || r.fatal != nil || strings.Contains(r.logs.String(), "level=ERROR") {
				t.Fatalf("cut %d of %d: log start %d, fatal %v\n%s", i, len(cuts), r.snapshot().LogStart(), r.fatal, r.logs)
			}
			r.confirmDirectories()
			if !r.m.assignedTo(r.m.Partition("a", 0), r.m.Partition("a", 0).role.Load().dir) || strings.Contains(r.folders("/data2"), "future") {
				t.Fatalf("cut %d: %s, but the metadata differs or a future replica is left", i, r.layout())
			}
			r.close()
		}
		if len(outcomes) != 2 || outcomes["/data2/a-0"] < 4*outcomes["/data/a-0"] {
			t.Errorf("outcomes: %v", outcomes)
		}
	})
}

func TestMoveToADiskThatFailsOrFills(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EIO, syscall.ENOSPC} {
		for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpRename} {
			synctest.Test(t, func(t *testing.T) {
				disk := vfs.NewMem(nil)
				n := moveNode(t, disk, 5)
				defer n.close()
				n.moveTo("/data2")
				disk.Inject(func(op vfs.Op) vfs.Fault {
					if op.Kind == kind && strings.HasPrefix(op.Path, "/data2/") {
						return vfs.Fault{Err: errno}
					}
					return vfs.Fault{}
				})
				n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).must(t, 10)
				n.finishMove()
				disk.Inject(nil)
				n.confirmDirectories()
				n.equal("layout", n.layout(), "/data/a-0")
				n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).must(t, 11)
				dirs := n.m.Dirs()
				if !n.m.assignedTo(n.m.Partition("a", 0), dirs[0]) || dirs[1].Online() != (errno == syscall.ENOSPC) {
					t.Errorf("%v of a %s: destination online: %v\n%s", errno, kind, dirs[1].Online(), n.logs)
				}
			})
		}
	}
}

func TestFutureReplicaSurvivesTheLossOfTheSourceDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := moveNode(t, disk, 5)
		want := n.content()
		n.moveTo("/data2")
		n.close()
		n.m = nil
		n.assignDirectory("a", 0, n.dirIDs["/data2"])
		if err := vfs.RemoveAll(disk, "/data/a-0"); err != nil {
			t.Fatal(err)
		}
		n = n.again().start()
		defer n.close()
		n.equal("layout", n.layout(), "/data2/a-0")
		if !bytes.Equal(n.content(), want) || n.m.PreviousEpoch() != kafka.NoBrokerEpoch {
			t.Errorf("other bytes, or a clean shutdown in epoch %d", n.m.PreviousEpoch())
		}
	})
}

func TestAlterReplicaLogDirRefusalsAndPreferredDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := newNode(t, map[string]vfs.FS{"/data": disk, "/data2": disk, "/data3": disk}, "log.dirs=/data,/data2,/data3", "cordoned.log.dirs=/data3")
		elsewhere := topicRecords("b", 1)
		r := elsewhere[1].(*metarec.PartitionRecord)
		r.Replicas = []kafka.BrokerID{2}
		r.Isr = []kafka.BrokerID{2}
		r.Leader = 2
		n.replay(elsewhere...)
		n.start()
		defer n.close()
		for _, tc := range []struct {
			topic, path string
			want        kafka.ErrorCode
		}{
			{strings.Repeat("x", 220), "/data2", kafka.ErrInvalidTopicException},
			{"a", "/nowhere", kafka.ErrLogDirNotFound},
			{"a", "/data3", kafka.ErrInvalidReplicaAssignment},
			{"a", "/data2", kafka.ErrUnknownTopicOrPartition},
			{"b", "/data2", kafka.ErrReplicaNotAvailable},
		} {
			if got := n.m.AlterReplicaLogDir(kafka.TopicPartition{Topic: tc.topic}, tc.path); got != tc.want {
				t.Errorf("%.10s to %s: got %v, want %v", tc.topic, tc.path, got, tc.want)
			}
		}
		n.create("a", 1)
		n.reassign("b", self, 2)
		n.equal("folders", n.folders("/data2"), "a-0 b-0")
		n.m.Dirs()[0].fail("test", kafka.TopicPartition{}, syscall.EIO)
		if got := n.m.AlterReplicaLogDir(partitionA, "/data"); got != kafka.ErrKafkaStorageError {
			t.Errorf("to a failed directory: %v", got)
		}
	})
}

// reassign changes the replicas of partition 0; the last one leads and is the ISR.
func (n *node) reassign(topic string, replicas ...kafka.BrokerID) {
	r := metarec.NewPartitionChangeRecord()
	r.PartitionID = 0
	r.TopicID = topicID(topic)
	r.Replicas = replicas
	r.Isr = replicas[len(replicas)-1:]
	r.Leader = replicas[len(replicas)-1]
	for range replicas {
		r.Directories = append(r.Directories, kafka.DirectoryUnassigned)
	}
	n.replay(r)
}

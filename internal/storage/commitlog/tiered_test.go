package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/producerstate"
	"barnabas/internal/storage/scrub"
)

// newTieredFixture returns a synced log that starts at 2 and has segments at 0, 10, 20 and 30.
// Epoch n begins at offset 8*n. Producer 9 has written offset 4. Producer 7 has a transaction from
// offset 3 on, which is aborted at offset 32. The log ends at 35.
func newTieredFixture(t *testing.T) *fixture {
	fx := newFixture(t, func(c *Config) {
		c.Tiered = true
		c.IndexIntervalBytes = 100
	})
	for o := range kafka.Offset(35) {
		epoch := kafka.LeaderEpoch(o / 8)
		must(t, fx.log.AssignEpoch(epoch))
		if o%10 == 0 {
			must(t, fx.log.Roll(fx.now))
		}
		b := batch(1, fx.now+int64(o))
		switch o {
		case 3:
			b = batch(1, fx.now, producerOpt(7, 0, 0), inTxn)
		case 4:
			b = batch(1, fx.now, producerOpt(9, 0, 0))
		case 32:
			fx.abort(epoch)
			continue
		}
		must(t, fx.log.AppendLeader(epoch, fx.now, []record.Batch{b}, make([]Appended, 1)))
	}
	fx.log.SetHighWatermark(35)
	must(t, fx.log.IncrementLogStart(2))
	must(t, fx.log.Flush(35))
	must(t, fx.log.Checkpoint(35))
	return fx
}

const tieredEpochs = "[{0 2} {1 8} {2 16} {3 24} {4 32}]"

func (fx *fixture) abort(epoch kafka.LeaderEpoch) {
	fx.t.Helper()
	_, err := fx.log.AppendMarker(epoch, fx.now, record.CreateTime, kafka.Marker{ProducerID: 7})
	must(fx.t, err)
}

// tryRemoveUploaded removes the segments below an offset as local retention does.
func (fx *fixture) tryRemoveUploaded(below kafka.Offset) error {
	s := fx.log.Snapshot()
	r, err := s.Removable(Removal{}, BelowLogStart(below))
	if err == nil {
		r, err = s.Uploaded(r)
	}
	if err != nil {
		return err
	}
	g, err := fx.log.Remove(r, fx.now)
	if err != nil {
		return err
	}
	return g.Sync(fx.mem)
}

func (fx *fixture) removeUploaded(below kafka.Offset) {
	fx.t.Helper()
	must(fx.t, fx.tryRemoveUploaded(below))
}

// tieredState shows log start, local start, log end, epochs, and each producer with its open transaction.
func (fx *fixture) tieredState() string {
	s := fx.log.Snapshot()
	var producers []string
	for _, p := range fx.log.Producers(nil) {
		producers = append(producers, fmt.Sprint(p.ID, ":", p.TxnStart))
	}
	slices.Sort(producers)
	return fmt.Sprint(s.LogStart(), " ", s.LocalStart(), " ", s.LogEnd(), " ", s.Epochs(), " ", producers)
}

func (fx *fixture) expectTiered(when, want string) {
	fx.t.Helper()
	if got := fx.tieredState(); got != want {
		fx.t.Fatalf("%s: the log is %s, want %s\n%s", when, got, want, fx.files())
	}
}

func (fx *fixture) removeFiles(names ...string) {
	fx.t.Helper()
	for _, name := range names {
		must(fx.t, fx.mem.Remove(testDir+"/"+name))
	}
}

// expectAbort fails unless the transaction index has producer 7's transaction with its first offset.
func (fx *fixture) expectAbort(when string) {
	fx.t.Helper()
	aborted, err := fx.log.Snapshot().AbortedBetween(2, 10, nil)
	if err != nil || len(aborted) != 1 || aborted[0].FirstOffset != 3 {
		fx.t.Fatalf("%s: the aborted transactions are %v, %v", when, aborted, err)
	}
}

// atEachCrash runs do on a new fixture once for each of its file operations, with that one and all
// later ones failing. It calls check with each disk that a kill or a power cut can leave then.
func atEachCrash(t *testing.T, prepare func() *fixture, do func(*fixture) error, check func(fx *fixture, when string)) {
	for step, finished := 0, false; !finished; step++ {
		fx := prepare()
		left := step
		fx.mem.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind != vfs.OpRead && op.Kind != vfs.OpOpen {
				left--
			}
			if left < 0 {
				return vfs.Fault{Err: syscall.EIO}
			}
			return vfs.Fault{}
		})
		finished = do(fx) == nil
		fx.mem.Inject(nil)
		fx.log.Abandon()
		for i, disk := range []*vfs.Mem{fx.mem.Crash(), fx.mem.CrashTorn(1), fx.mem.CrashTorn(2), fx.mem.CrashTorn(3), fx.mem} {
			fx.mem = disk
			fx.env = testEnv(disk)
			check(fx, fmt.Sprintf("step %d, finished %v, disk %d", step, finished, i))
			fx.log.Abandon()
		}
	}
}

func TestRemovingUploadedSegmentsKeepsLogStartAndEpochs(t *testing.T) {
	fx := newTieredFixture(t)
	fx.removeUploaded(20)
	fx.expectTiered("after the removal", "2 20 35 "+tieredEpochs+" [7:-1 9:-1]")
	for from, want := range map[kafka.Offset]error{1: kafka.ErrOffsetOutOfRange, 2: ErrBelowLocalStart, 19: ErrBelowLocalStart, 20: nil} {
		slice, err := fx.log.Snapshot().Read(ReadRequest{From: from, UpTo: 35, MaxBytes: 100})
		slice.Release()
		if !errors.Is(err, want) {
			t.Errorf("a read from %d: %v, want %v", from, err, want)
		}
	}
	fx.restart()
	fx.expectTiered("after a restart", "2 20 35 "+tieredEpochs+" [7:-1 9:-1]")
	if got := fx.log.SetHighWatermark(5); got != 20 {
		t.Errorf("the high watermark is %d, although everything below 20 was uploaded", got)
	}
}

// KAFKA-15351, KAFKA-15352: the next leader deletes the remote segments below a start that has jumped.
func TestTieredLogStartSurvivesLostFiles(t *testing.T) {
	const whole = " 20 35 " + tieredEpochs + " [7:-1 9:-1]"
	snapshots := []string{fileName(20, snapshotSuffix), fileName(30, snapshotSuffix), fileName(35, snapshotSuffix)}
	for name, c := range map[string]struct {
		lost, garbled []string
		o             Options
		notTiered     bool
		want          string
	}{
		"checkpoint entry":            {want: "2" + whole},
		"stale checkpoint entry":      {o: Options{LogStartListed: true}, want: "2" + whole},
		"epoch file":                  {lost: []string{epochFileName}, want: "2" + whole},
		"garbled epoch file":          {garbled: []string{epochFileName}, want: "2" + whole},
		"producer snapshots":          {lost: snapshots, want: "2" + whole},
		"garbled producer snapshots":  {garbled: snapshots, want: "2" + whole},
		"old metadata":                {notTiered: true, want: "2" + whole},
		"garbled local start":         {garbled: []string{localStartFileName}, want: "2" + whole},
		"Apache":                      {lost: []string{localStartFileName}, o: Options{LogStart: 2}, want: "2" + whole},
		"Apache, no entry":            {lost: []string{localStartFileName}, want: "2" + whole},
		"Apache, stale entry":         {lost: []string{localStartFileName}, o: Options{LogStartListed: true}, want: "2" + whole},
		"Apache, tiering just ended":  {lost: []string{localStartFileName}, o: Options{WasTiered: true}, notTiered: true, want: "2" + whole},
		"Apache, no epochs":           {lost: []string{localStartFileName, epochFileName}, o: Options{LogStart: 2}, want: "2 20 35 [{2 20} {3 24} {4 32}] [7:-1 9:-1]"},
		"Apache, no epochs, no entry": {lost: []string{localStartFileName, epochFileName}, want: "0 20 35 [{2 20} {3 24} {4 32}] [7:-1 9:-1]"},
	} {
		for _, clean := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " clean=", clean), func(t *testing.T) {
				fx := newTieredFixture(t)
				fx.removeUploaded(20)
				must(t, fx.log.Close())
				fx.removeFiles(c.lost...)
				for _, name := range c.garbled {
					fx.overwrite(name, 0, []byte("garbled"))
				}
				fx.config.Tiered = !c.notTiered
				c.o.Clean = clean
				c.o.Replicated = true
				fx.open(c.o)
				fx.expectTiered("the first opening", c.want)
				if len(fx.report.Gaps) > 0 || fx.report.LostEpochs != strings.Contains(name, "no epochs") {
					t.Errorf("the report is %+v", fx.report)
				}
				fx.kill(0)
				fx.expectTiered("the second opening", c.want)
				fx.expectAbort("after a recovery")
			})
		}
	}
}

func TestTieringAnExistingLogKeepsItsStart(t *testing.T) {
	fx := newTieredFixture(t)
	fx.config.Tiered = false
	_, err := fx.log.RemoveSegments(BelowLogStart(20), fx.now)
	must(t, err)
	must(t, fx.log.Close())
	fx.config.Tiered = true
	fx.open(Options{Clean: true, Replicated: true})
	fx.expectTiered("without a checkpoint entry", "20 20 35 [{2 20} {3 24} {4 32}] [7:-1 9:-1]")
}

func TestRemovalOfUploadedSegmentsSurvivesACrashAtEachStep(t *testing.T) {
	atEachCrash(t, func() *fixture { return newTieredFixture(t) }, func(fx *fixture) error { return fx.tryRemoveUploaded(30) }, func(fx *fixture, when string) {
		fx.open(Options{Replicated: true})
		// Without a checkpoint entry, a log that has all its segments starts with the first one.
		if strings.Contains(when, "finished true") || fx.tieredState() != "0 0 35 [{0 0} {1 8} {2 16} {3 24} {4 32}] [7:-1 9:-1]" {
			fx.expectTiered(when, "2 30 35 "+tieredEpochs+" [7:-1 9:-1]")
		}
		fx.expectAbort(when)
	})
}

// A reader would skip the records of the segment that has stayed away.
func TestUploadedSegmentThatAPowerCutBringsBackIsRemovedAgain(t *testing.T) {
	fx := newTieredFixture(t)
	fx.removeUploaded(20)
	name := testDir + "/" + fileName(0, logSuffix)
	must(t, fx.mem.Rename(name+deletedSuffix, name))
	fx.kill(35)
	fx.expectTiered("after the power cut", "2 20 35 "+tieredEpochs+" [7:-1 9:-1]")
}

func TestUploadedSegmentsAreRemovedOnAFullDisk(t *testing.T) {
	fx := newTieredFixture(t)
	fx.mem.SetCapacity(fx.mem.Used())
	fx.removeUploaded(20)
	fx.crash(fx.mem.Crash(), 35)
	fx.expectTiered("after a power cut", "2 20 35 "+tieredEpochs+" [7:-1 9:-1]")

	fx.removeFiles(fileName(30, snapshotSuffix))
	fx.log.SetHighWatermark(35)
	fx.mem.SetCapacity(fx.mem.Used())
	if err := fx.tryRemoveUploaded(30); !vfs.IsFull(err) || !fx.log.Usable() || fx.log.LocalStart() != 20 {
		t.Errorf("a removal that would lose the producer state: %v, local start %d", err, fx.log.LocalStart())
	}
}

// remoteState is the state of the log of newTieredFixture at offset 20.
func remoteState(t *testing.T) LocalStartState {
	s := newTieredFixture(t).log.Snapshot()
	producers, err := s.ProducerSnapshotAt(20)
	must(t, err)
	return LocalStartState{LogStart: 2, LocalStart: 20, Epochs: s.Epochs(), ProducerSnapshot: producers}
}

const restartedState = "2 20 20 [{0 2} {1 8} {2 16}] [7:3 9:-1]"

// Apache Kafka 4.4.0 ends up with an empty snapshot here, and serves aborted records as leader.
func TestRebuiltReplicaKeepsTheProducerState(t *testing.T) {
	fx := newFixture(t, func(c *Config) { c.Tiered = true })
	_, err := fx.log.RestartAfterRemote(remoteState(t), fx.now, nil)
	must(t, err)
	fx.expectTiered("after the rebuild", restartedState)
	if high, stable := fx.log.HighWatermark(), fx.log.LastStableOffset(); high != 20 || stable != 3 {
		t.Errorf("high watermark %d and last stable offset %d, want 20 and 3", high, stable)
	}
	fx.restart()
	fx.expectTiered("after a restart", restartedState)
	for _, keeper := range []*Keeper{nil, {Path: func(kafka.Offset) string { return "/logs/kept" }}} {
		fx.abort(2)
		fx.expectAbort("after the marker")
		_, err = fx.log.TruncateKeeping(20, fx.now, keeper)
		must(t, err)
		fx.expectTiered("after a truncation", restartedState)
	}
	out := make([]Appended, 1)
	must(t, fx.log.AppendLeader(2, fx.now, []record.Batch{batch(1, fx.now, producerOpt(9, 0, 0))}, out))
	if !out[0].Duplicate || out[0].Base != 4 {
		t.Errorf("the retry of a remote batch: %+v", out[0])
	}
	fx.abort(2)
	fx.kill(0)
	fx.expectAbort("after a recovery")
}

func TestRestartAfterRemoteSurvivesACrashAtEachStep(t *testing.T) {
	at := remoteState(t)
	var prefixes []string
	prepare := func() *fixture {
		fx := newFixture(t, func(c *Config) { c.Tiered = true })
		must(t, fx.log.AssignEpoch(0))
		for o := kafka.Offset(1); o <= 3; o++ {
			fx.append(batch(1, fx.now, producerOpt(5, 0, int32(o-1))))
			must(t, fx.log.Roll(fx.now))
			prefixes = append(prefixes, fmt.Sprint("0 1 ", o, " [{0 0}] [5:-1]"))
		}
		fx.log.SetHighWatermark(3)
		must(t, fx.log.Flush(3))
		fx.removeUploaded(1)
		return fx
	}
	atEachCrash(t, prepare, func(fx *fixture) error {
		_, err := fx.log.RestartAfterRemote(at, fx.now, nil)
		return err
	}, func(fx *fixture, when string) {
		fx.open(Options{Replicated: true, RecoveryPoint: 3, LogStartListed: true})
		if state := fx.tieredState(); strings.Contains(when, "finished true") || !slices.Contains(prefixes, state) {
			fx.expectTiered(when, restartedState)
		}
	})
}

func TestRestartAfterRemoteRefusesAnInvalidState(t *testing.T) {
	for name, spoil := range map[string]func(*LocalStartState){
		"log start": func(s *LocalStartState) { s.LogStart = 21 },
		"epochs":    func(s *LocalStartState) { s.Epochs = append(s.Epochs, kafka.EpochStart{Epoch: 1, Start: 40}) },
		"snapshot":  func(s *LocalStartState) { s.ProducerSnapshot[12]++ },
	} {
		fx := newTieredFixture(t)
		before := fx.tieredState()
		at := remoteState(t)
		spoil(&at)
		if _, err := fx.log.RestartAfterRemote(at, fx.now, nil); !errors.Is(err, ErrBadLocalStart) {
			t.Errorf("%s: %v", name, err)
		}
		fx.expectTiered(name, before)
	}
}

func TestTruncationIntoRemoteRecordsKeepsTheLogStart(t *testing.T) {
	fx := newTieredFixture(t)
	fx.removeUploaded(20)
	_, err := fx.log.TruncateTo(15, fx.now)
	must(t, err)
	fx.expectTiered("after the truncation", "2 2 2 [] []")
	fx.kill(0)
	fx.expectTiered("after a kill", "2 2 2 [] []")
}

func TestDismissedGapDoesNotRaiseATieredLogStart(t *testing.T) {
	fx := newTieredFixture(t)
	must(t, fx.log.IncrementLogStart(12))
	must(t, fx.log.Close())
	fx.removeFiles(fileName(10, logSuffix))
	fx.open(Options{Clean: true, Replicated: true, LogStart: 12, RecoveryPoint: 35})
	fx.log.SetHighWatermark(35)
	fx.log.MarkDamage(fx.report.Gaps)
	must(t, fx.log.DismissGap(fx.report.Gaps[0]))
	if start := fx.log.LogStart(); start != 12 {
		t.Errorf("the log start is %d", start)
	}
}

func TestEndTieringRaisesTheLogStartDurably(t *testing.T) {
	const ended = "20 20 35 [{2 20} {3 24} {4 32}]"
	atEachCrash(t, func() *fixture {
		fx := newTieredFixture(t)
		fx.removeUploaded(20)
		fx.config.Tiered = false
		return fx
	}, func(fx *fixture) error { return fx.log.EndTiering() }, func(fx *fixture, when string) {
		fx.open(Options{Replicated: true, RecoveryPoint: 35, LogStart: 2})
		if fx.log.WasTiered() && !strings.Contains(when, "finished true") {
			must(t, fx.log.EndTiering())
		}
		if state := fx.tieredState(); !strings.HasPrefix(state, ended) || len(fx.report.Gaps) > 0 || fx.log.WasTiered() {
			t.Fatalf("%s: the log is %s with gaps %v", when, state, fx.report.Gaps)
		}
	})
}

// KAFKA-16780: the abort is indexed many segments after the transaction's records.
func TestRepairsOfATieredLogKeepWhatRemoteRecordsNeed(t *testing.T) {
	fx := newTieredFixture(t)
	fx.removeUploaded(20)
	found, err := new(Checker).Check(fx.log, checkOptions(4))
	if err != nil || len(found.Indexes) > 0 || found.BadEpochs || !found.Whole {
		t.Fatalf("the check of a healthy log: %+v, %v", found, err)
	}
	if changed, err := fx.log.RebuildEpochs(&found, 4, nil); changed || err != nil {
		t.Errorf("the epochs were rebuilt as %v, %v", fx.log.Snapshot().Epochs(), err)
	}

	want := fx.file(fileName(20, snapshotSuffix))
	fx.overwrite(fileName(20, snapshotSuffix), 8, []byte("garbled"))
	rebuilt, err := fx.log.Snapshot().RebuildSnapshot(20, fx.log.SnapshotOffsets())
	if err != nil || !bytes.Equal(rebuilt.data, want) {
		t.Errorf("the snapshot at the local start is rebuilt as %x, %v", rebuilt.data, err)
	}

	must(t, vfs.WriteFile(fx.mem, filePath(testDir, 30, txnIndexSuffix), nil))
	found, err = new(Checker).Check(fx.log, checkOptions(4))
	entry := producerstate.AbortedTxn{ProducerID: 7, FirstOffset: 3, LastOffset: 32, LastStableOffset: 33}
	if err != nil || len(found.Indexes) != 1 || !slices.Equal(found.Indexes[0].aborted, []producerstate.AbortedTxn{entry}) {
		t.Fatalf("the check of an emptied transaction index: %+v, %v", found.Indexes, err)
	}
}

func TestHoldSealedGivesTheFilesThatApacheUploads(t *testing.T) {
	fx := newTieredFixture(t)
	must(t, fx.log.Roll(fx.now))
	fx.removeUploaded(10)
	for _, c := range []struct {
		base, next kafka.Offset
		epochs     string
	}{{10, 20, "0\n3\n0 2\n1 8\n2 16\n"}, {30, 35, "0\n5\n0 2\n1 8\n2 16\n3 24\n4 32\n"}} {
		producers := fx.file(fileName(c.next, snapshotSuffix))
		fx.removeFiles(fileName(c.next, snapshotSuffix)) // Apache Kafka cannot upload such a segment
		files, err := fx.log.Snapshot().HoldSealed(c.base)
		must(t, err)
		batches, err := readAll(files.Log, files.Size)
		files.Log.Release()
		must(t, err)
		for suffix, got := range map[string][]byte{logSuffix: batches, indexSuffix: files.OffsetIndex, timeIndexSuffix: files.TimeIndex} {
			if len(got) == 0 || !bytes.Equal(got, fx.file(fileName(c.base, suffix))) {
				t.Errorf("%d%s is %x", c.base, suffix, got)
			}
		}
		if !bytes.Equal(files.ProducerSnapshot, producers) || string(files.LeaderEpochs) != c.epochs || (len(files.TxnIndex) == txnEntrySize) != (c.base == 30) {
			t.Errorf("segment %d has producers %x, epochs %q and transactions %x", c.base, files.ProducerSnapshot, files.LeaderEpochs, files.TxnIndex)
		}
	}
}

func TestHoldSealedRefusesWhatMayBeWrong(t *testing.T) {
	mark := func(fx *fixture, base kafka.Offset) {
		fx.log.MarkDamage([]scrub.Damage{{Segment: base, To: 10, FirstLost: base, LastLost: base}})
	}
	for name, c := range map[string]struct {
		spoil func(*fixture)
		want  error
	}{
		"damage": {func(fx *fixture) { mark(fx, 30) }, ErrDamaged},
		"doubt":  {func(fx *fixture) { fx.log.txnDoubts.add(3, 32) }, ErrTxnsInDoubt},
		"entry":  {func(fx *fixture) { fx.overwrite(fileName(30, txnIndexSuffix), 18, []byte{1}) }, ErrTxnsInDoubt},
		"damage before a missing snapshot": {func(fx *fixture) {
			fx.removeFiles(fileName(30, snapshotSuffix), fileName(35, snapshotSuffix))
			mark(fx, 20)
		}, ErrDamaged},
	} {
		fx := newTieredFixture(t)
		must(t, fx.log.Roll(fx.now))
		c.spoil(fx)
		if _, err := fx.log.Snapshot().HoldSealed(30); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestLocalStartFileHasItsDocumentedLayout(t *testing.T) {
	s := LocalStartState{LogStart: 2, LocalStart: 20, Epochs: []kafka.EpochStart{{Epoch: 1, Start: 2}}}
	const want = "0000" + "65405002" + "0000000000000002" + "0000000000000014" + "00000001" + "00000001" + "0000000000000002"
	if got := fmt.Sprintf("%x", s.encode()); got != want {
		t.Errorf("the file is %s, want %s", got, want)
	}
}

func FuzzLocalStart(f *testing.F) {
	seed := LocalStartState{LogStart: 2, LocalStart: 20, Epochs: []kafka.EpochStart{{Epoch: 1, Start: 2}, {Epoch: 3, Start: 9}}}
	f.Add(seed.encode()[6:])
	f.Fuzz(func(t *testing.T, body []byte) {
		file := append(make([]byte, 6), body...)
		binary.BigEndian.PutUint32(file[2:], localStartChecksum(file))
		s, err := parseLocalStart(file)
		if err != nil {
			return
		}
		again, err := parseLocalStart(s.encode())
		if err != nil || again.LogStart != s.LogStart || !slices.Equal(again.history(), s.history()) {
			t.Fatalf("%+v, %v after writing %+v", again, err, s)
		}
	})
}

package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

func noPace(int) error { return nil }

func checkOptions(current kafka.LeaderEpoch) CheckOptions {
	return CheckOptions{Pace: noPace, MaxEpoch: func() kafka.LeaderEpoch { return current }}
}

// expectHealthy fails if any check finds something in a log.
func expectHealthy(t tb, l *Log) {
	t.Helper()
	f, err := new(Checker).Check(l, checkOptions(kafka.NoLeaderEpoch))
	must(t, err)
	s := l.Snapshot()
	if len(f.Indexes) > 0 || f.BadEpochs || len(s.Damage()) > 0 || s.TxnsInDoubt() {
		t.Fatalf("findings in a healthy log: %+v, damage %+v", f, s.Damage())
	}
	for _, o := range l.SnapshotOffsets() {
		if damaged, err := s.SnapshotDamaged(o); damaged || err != nil {
			t.Fatalf("snapshot %d: damaged %v, %v", o, damaged, err)
		}
	}
	stored, _ := readEpochs(l.env.FS, l.dir)
	if repaired, err := l.RepairEpochFile(); repaired || err != nil {
		t.Fatalf("the epoch file had %v, the log has %v, new from %d: %v", stored, l.epochs, l.newEpochsFrom, err)
	}
}

const sampleEpoch = 5

// sampleLog has three segments with batches of one to three records, three leader epochs, and
// committed and aborted transactions. It has been restarted, so all files are written.
func sampleLog(t *testing.T) *fixture {
	fx := newFixture(t, func(c *Config) { c.IndexIntervalBytes = 100 })
	var sequence int32
	for i := range 12 {
		epoch := []kafka.LeaderEpoch{0, 1, sampleEpoch}[(i+1)/5]
		n := 1 + i%3
		fx.now += 10
		b := batch(n, fx.now)
		if i%2 == 0 {
			b = batch(n, fx.now, producerOpt(7, 0, sequence), inTxn)
			sequence = sequence + int32(n)
		}
		out := make([]Appended, 1)
		must(t, fx.log.AppendLeader(epoch, fx.now, []record.Batch{b}, out))
		if out[0].Err != kafka.ErrNone {
			t.Fatal(out[0].Err)
		}
		if i%4 == 2 {
			_, err := fx.log.AppendMarker(epoch, fx.now, record.CreateTime, kafka.Marker{ProducerID: 7, Commit: i == 6})
			must(t, err)
		}
		if i == 3 || i == 7 {
			must(t, fx.log.Roll(fx.now))
		}
	}
	fx.restart()
	fx.log.SetHighWatermark(fx.log.LogEnd())
	return fx
}

// clone opens a copy of a log that has not changed since its restart, after change has seen the files.
func (fx *fixture) clone(change func(*fixture)) *fixture {
	c := &fixture{t: fx.t, mem: fx.mem.Crash(), config: fx.config, now: fx.now}
	c.env = testEnv(c.mem)
	if change != nil {
		change(c)
	}
	c.open(Options{Clean: true, RecoveryPoint: fx.log.LogEnd(), Replicated: true})
	c.log.SetHighWatermark(c.log.LogEnd())
	c.log.MarkDamage(c.report.Damages)
	return c
}

func (fx *fixture) flip(name string, bit int) {
	fx.overwrite(name, int64(bit/8), []byte{fx.file(name)[bit/8] ^ 1<<(bit%8)})
	must(fx.t, syncPath(fx.mem, testDir+"/"+name))
}

func (fx *fixture) names(suffix string) (names []string) {
	entries, err := fx.mem.ReadDir(testDir)
	must(fx.t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, suffix) {
			names = append(names, e.Name)
		}
	}
	return names
}

// joined is the content of all files of a kind.
func (fx *fixture) joined(suffix string) (all []byte) {
	for _, name := range fx.names(suffix) {
		all = append(all, fx.file(name)...)
	}
	return all
}

// logSource serves a log in small responses.
type logSource struct{ *Log }

func (logSource) InSync() bool { return true }

func (s logSource) Fetch(from kafka.Offset) ([]byte, error) {
	slice, err := s.Snapshot().Read(ReadRequest{From: from, UpTo: s.LogEnd(), MaxBytes: 250, WholeFirst: true, CheckEpoch: true})
	if err != nil {
		return nil, err
	}
	return readSliceBytes(slice)
}

func readSliceBytes(slice Slice) ([]byte, error) {
	defer slice.Release()
	b := make([]byte, slice.Length)
	if slice.Length == 0 {
		return nil, nil
	}
	_, err := slice.File.ReadAt(b, slice.Position)
	return b, err
}

func (fx *fixture) swapIn(r *Replacement, err error) {
	fx.t.Helper()
	must(fx.t, err)
	must(fx.t, fx.log.BeginSwap(r))
	must(fx.t, r.SyncSwap())
	_, err = fx.log.EndSwap(r)
	must(fx.t, err)
	must(fx.t, r.SyncSwap())
}

func (fx *fixture) sealFor(segment kafka.Offset) *Snapshot {
	if segment == fx.log.SealedEnd() {
		must(fx.t, fx.log.Roll(fx.now))
		must(fx.t, fx.log.Flush(fx.log.LogEnd()))
	}
	return fx.log.Snapshot()
}

// repair does what the owner of a log does, until a check finds nothing. It returns the number of repairs.
func (fx *fixture) repair(src scrub.Source) (repairs int) {
	fx.t.Helper()
	for o := checkOptions(sampleEpoch); repairs < 10; repairs++ {
		f, err := new(Checker).Check(fx.log, o)
		must(fx.t, err)
		switch damage := fx.log.Snapshot().Damage(); {
		case len(damage) > 0:
			s := fx.sealFor(damage[0].Segment)
			var patches []Patch
			for _, d := range damage {
				if d.Segment == damage[0].Segment {
					c, err := scrub.TryCopy(s, &d, src)
					must(fx.t, err)
					patches = append(patches, Patch{Damage: d, Source: src, Copy: c})
					o.TrustEpochs = o.TrustEpochs || d.EpochOnly
				}
			}
			fx.swapIn(s.RewriteDamaged(patches, noPace))
			_, err := fx.log.ReloadProducers(&damage[0], fx.now)
			must(fx.t, err)
		case f.BadEpochs:
			_, err := fx.log.RebuildEpochs(&f, sampleEpoch, nil)
			must(fx.t, err)
			o.TrustEpochs = false
		case len(f.Indexes) > 0:
			fx.swapIn(fx.sealFor(f.Indexes[0].Segment()).RewriteIndexes(&f.Indexes[0], noPace))
		default:
			return repairs
		}
	}
	fx.t.Fatal("the repairs do not end")
	return 0
}

// catchUp copies a leader as far as it gets.
func (fx *fixture) catchUp(leader *Log) {
	for fx.log.LogEnd() < leader.LogEnd() {
		raw, err := logSource{leader}.Fetch(fx.log.LogEnd())
		if err != nil {
			return
		}
		if done, err := fx.log.AppendFetched(sampleEpoch, fx.now, raw, leader.HighWatermark()); err != nil || done.Batches == 0 {
			return
		}
	}
}

// eachFlip calls do for bits of the files of a kind: in a log, the low bytes of the header fields
// outside the CRC and a sample of the others.
func eachFlip(t *testing.T, fx *fixture, suffix string, do func(name string, bit int)) {
	for _, name := range fx.names(suffix) {
		data := fx.file(name)
		start := 0
		next := 0
		for bit := range 8 * len(data) {
			if suffix == logSuffix && bit/8 == next {
				h, err := record.ParseHeader(data[next:])
				must(t, err)
				start = next
				next = next + h.Size
			}
			low := slices.Contains([]int{7, 11, 15, 16}, bit/8-start)
			if suffix != logSuffix || low || (bit/8-start < record.MinHeaderSize && bit%7 == 0) || bit%61 == 0 {
				fx.t = flipT{T: t, prefix: fmt.Sprintf("%s, bit %d: ", name, bit)}
				do(name, bit)
			}
		}
	}
	fx.t = t
}

type flipT struct {
	*testing.T
	prefix string
}

func (t flipT) Fatal(args ...any) { t.Helper(); t.T.Fatal(t.prefix, fmt.Sprint(args...)) }
func (t flipT) Fatalf(format string, args ...any) {
	t.Helper()
	t.T.Fatalf(t.prefix+format, args...)
}

func (fx *fixture) expectSameAs(good *fixture) {
	fx.t.Helper()
	for _, suffix := range []string{logSuffix, txnIndexSuffix} {
		if !bytes.Equal(fx.joined(suffix), good.joined(suffix)) {
			fx.t.Fatalf("the %s files differ from the healthy replica's:\n%s", suffix, fx.files())
		}
	}
	if !slices.Equal(fx.log.epochs, good.log.epochs) {
		fx.t.Fatalf("epochs %v, want %v", fx.log.epochs, good.log.epochs)
	}
	if got, want := fx.log.Producers(nil), good.log.Producers(nil); !slices.Equal(got, want) {
		fx.t.Fatalf("producers %+v, want %+v", got, want)
	}
}

func TestFlippedBitInASegment(t *testing.T) {
	good := sampleLog(t)
	want := good.joined(logSuffix)
	eachFlip(t, good, logSuffix, func(name string, bit int) {
		fx := good.clone(nil)
		fx.flip(name, bit)
		follower := makeFixture(fx.t)
		follower.catchUp(fx.log)
		if !bytes.HasPrefix(want, follower.joined(logSuffix)) {
			fx.t.Fatal("the damage has spread to a follower")
		}
		_, err := new(Checker).Check(fx.log, checkOptions(sampleEpoch))
		must(fx.t, err)
		s := fx.log.Snapshot()
		damage := s.Damage()
		if len(damage) != 1 || damage[0].To-damage[0].From > 250 {
			fx.t.Fatalf("damage %+v", damage)
		}
		for o := range s.LogEnd() {
			got, err := logSource{fx.log}.Fetch(o)
			if lost := damage[0].FirstLost <= o && o <= damage[0].LastLost; lost != errors.Is(err, ErrDamaged) || (!lost && (len(got) == 0 || !bytes.Contains(want, got))) {
				fx.t.Fatalf("read at %d with damage %+v: %d bytes, %v", o, damage, len(got), err)
			}
		}
		fx.repair(logSource{good.log})
		fx.expectSameAs(good)
	})
}

// A start may cut the end of the log off, which replication then fetches again.
func TestFlippedBitInASegmentAtAStart(t *testing.T) {
	good := sampleLog(t)
	eachFlip(t, good, logSuffix, func(name string, bit int) {
		if name != good.names(logSuffix)[2] {
			return
		}
		for _, killed := range []bool{false, true} {
			fx := good.clone(func(fx *fixture) {
				if !killed {
					fx.flip(name, bit)
				}
			})
			if killed && bit == 8*15+2 {
				continue // epoch 1 becomes that of the next batch, and recovery has only the batches to go by
			}
			if killed {
				fx.flip(name, bit)
				fx.log.Abandon()
				fx.open(Options{Replicated: true, RecoveryPoint: good.log.SealedEnd()})
			}
			fx.repair(logSource{good.log})
			fx.catchUp(good.log)
			fx.expectSameAs(good)
		}
	})
}

func TestFlippedBitInADerivedFile(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	good := sampleLog(t)
	for _, suffix := range []string{indexSuffix, timeIndexSuffix, txnIndexSuffix, epochFileName} {
		eachFlip(t, good, suffix, func(name string, bit int) {
			running := good.clone(nil)
			running.flip(name, bit)
			for _, fx := range []*fixture{running, good.clone(func(fx *fixture) { fx.flip(name, bit) })} {
				if suffix == indexSuffix && !slices.Equal(fx.contents(), good.contents()) {
					fx.t.Fatal("a reader misses batches")
				}
				fx.repair(logSource{good.log})
				_, err := fx.log.RepairEpochFile()
				must(fx.t, err)
				fx.expectSameAs(good)
				if !bytes.Equal(fx.file(name), good.file(name)) && fx.joined(epochFileName)[len(fx.joined(epochFileName))-2] != '\r' {
					fx.t.Fatalf("the file has %x, want %x", fx.file(name), good.file(name))
				}
			}
		})
	}
}

func TestProducerSnapshotIsRebuilt(t *testing.T) {
	good := sampleLog(t)
	for _, o := range good.log.SnapshotOffsets() {
		fx := good.clone(nil)
		name := fileName(o, snapshotSuffix)
		fx.flip(name, 100)
		rebuilt, err := fx.log.Snapshot().RebuildSnapshot(o, fx.log.SnapshotOffsets())
		must(t, err)
		if written, err := fx.log.PutSnapshot(rebuilt); !written || err != nil || !bytes.Equal(fx.file(name), good.file(name)) {
			t.Errorf("%s: written %v, %v: %x, want %x", name, written, err, fx.file(name), good.file(name))
		}
	}
}

func TestDamagedTimeIndexDoesNotExpireASegment(t *testing.T) {
	good := sampleLog(t)
	name := good.names(timeIndexSuffix)[0]
	fx := good.clone(func(fx *fixture) { fx.flip(name, 8*(len(fx.file(name))-timeEntrySize+2)) })
	if r, err := fx.log.Snapshot().Removable(Removal{}, OlderThan(fx.now, 3_600_000)); err != nil || r.Segments > 0 {
		t.Errorf("removal %+v, %v", r, err)
	}
}

func TestRepairSurvivesAPowerCutAtEachStep(t *testing.T) {
	good := sampleLog(t)
	for n, name := range slices.Repeat(good.names(logSuffix), 2) {
		fx := good.clone(nil)
		fx.flip(name, 8*200)
		damaged := fx.joined(logSuffix)
		var disks []*vfs.Mem
		fx.env.FS = &stepFS{FS: fx.mem, step: func() {
			disks = append(disks, fx.mem.Crash(), fx.mem.CrashTorn(uint64(len(disks))), fx.mem.CrashTorn(uint64(len(disks)+1)))
		}}
		if n < 3 {
			fx.repair(logSource{good.log})
		} else {
			fx.swapIn(fx.sealFor(fx.log.SealedEnd()).RewriteSealed(logSource{good.log}))
		}
		for i, disk := range append(disks, fx.mem.Crash()) {
			after := &fixture{t: flipT{T: t, prefix: fmt.Sprintf("%s, disk %d: ", name, i)}, mem: disk, env: testEnv(disk), config: fx.config, now: fx.now}
			after.open(Options{RecoveryPoint: good.log.LogEnd(), Replicated: true})
			if got := after.joined(logSuffix); !bytes.Equal(got, good.joined(logSuffix)) && (i == len(disks) || !bytes.Equal(got, damaged)) {
				after.t.Fatalf("neither the old nor the new bytes:\n%s", after.files())
			}
			after.log.SetHighWatermark(after.log.LogEnd())
			after.repair(logSource{good.log})
			after.expectSameAs(good)
		}
	}
}

// stepFS calls step before each operation on a name.
type stepFS struct {
	vfs.FS
	step func()
}

func (s *stepFS) Rename(from, to string) error { s.step(); return s.FS.Rename(from, to) }
func (s *stepFS) SyncDir(path string) error    { s.step(); return s.FS.SyncDir(path) }
func (s *stepFS) Open(path string, mode vfs.Mode) (vfs.File, error) {
	s.step()
	return s.FS.Open(path, mode)
}

type sourceFunc func(kafka.Offset) ([]byte, error)

func (sourceFunc) InSync() bool                              { return true }
func (f sourceFunc) Fetch(from kafka.Offset) ([]byte, error) { return f(from) }

func TestBadCopiesAreRefused(t *testing.T) {
	good := sampleLog(t)
	fx := good.clone(nil)
	fx.flip(fx.names(logSuffix)[0], 8*200)
	_, err := new(Checker).Check(fx.log, checkOptions(sampleEpoch))
	must(t, err)
	s := fx.log.Snapshot()
	d := s.Damage()[0]
	for what, at := range map[string]int{"base offset": 7, "length": 11, "leader epoch": 15, "magic": 16, "record": 70} {
		c, err := scrub.TryCopy(s, &d, sourceFunc(func(from kafka.Offset) ([]byte, error) {
			raw, err := logSource{good.log}.Fetch(from)
			raw[at] ^= 2
			return raw, err
		}))
		if !errors.Is(err, scrub.ErrBadCopy) && (c.Gapless || c.SameSize) {
			t.Errorf("wrong %s: %+v, %v", what, c, err)
		}
	}
}

func TestUnreadablePageIsDamage(t *testing.T) {
	fx := sampleLog(t)
	name := fx.names(logSuffix)[1]
	fx.mem.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpRead && strings.HasSuffix(op.Path, name) {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
	_, err := new(Checker).Check(fx.log, checkOptions(sampleEpoch))
	if d := fx.log.Snapshot().Damage(); err != nil || len(d) != 1 || !d[0].Unreadable {
		t.Fatalf("damage %+v, %v", d, err)
	}
	fx.mem.Inject(nil)
	expectHealthy(t, fx.log)
}

func TestTruncationKeepsAndDropsMarks(t *testing.T) {
	good := sampleLog(t)
	for _, inside := range []bool{true, false} {
		fx := good.clone(nil)
		fx.flip(fx.names(logSuffix)[2], 8*16) // the first magic
		_, err := new(Checker).Check(fx.log, checkOptions(sampleEpoch))
		must(t, err)
		d := fx.log.Snapshot().Damage()[0]
		to := d.LastLost + 1
		if inside {
			to = d.FirstLost
		}
		_, err = fx.log.TruncateTo(to, fx.now)
		must(t, err)
		if left := fx.log.Snapshot().Damage(); inside != (len(left) == 0) {
			t.Errorf("truncated to %d: damage %+v", to, left)
		}
		fx.repair(logSource{good.log})
		fx.catchUp(good.log)
		fx.expectSameAs(good)
	}
}

func TestEpochAboveTheLogEndLeavesTheFile(t *testing.T) {
	good := sampleLog(t)
	fx := good.clone(func(fx *fixture) {
		text := append(slices.Clone(good.log.epochs), epochEntry{Epoch: sampleEpoch + 1, Start: good.log.LogEnd() + 1}).encode()
		must(t, vfs.WriteFileAtomic(fx.mem, testDir+"/"+epochFileName, text))
	})
	expectHealthy(t, fx.log)
	if got := fx.file(epochFileName); !bytes.Equal(got, good.file(epochFileName)) {
		t.Errorf("the file has %q", got)
	}
}

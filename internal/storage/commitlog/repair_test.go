package commitlog

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/scrub"
)

func TestARepairIsRefusedIfItsSourceOrTheDamageHasChanged(t *testing.T) {
	good := sampleLog(t)
	fx := good.clone(nil)
	fx.flip(fileName(0, logSuffix), 8*70)
	_, err := new(Checker).Check(fx.log, checkOptions(sampleEpoch))
	must(t, err)
	s := fx.log.Snapshot()
	tried := Patch{Damage: s.Damage()[0], Source: logSource{good.log}}
	tried.Copy, err = scrub.TryCopy(s, &tried.Damage, tried.Source)
	must(t, err)
	for want, change := range map[error]func(*Patch){
		scrub.ErrBadCopy: func(p *Patch) { p.Copy.SameSize = false },
		ErrStale:         func(p *Patch) { p.To++ },
	} {
		p := tried
		change(&p)
		if _, err := s.RewriteDamaged([]Patch{p}, noPace); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
	fx.flip(fileName(0, logSuffix), 8*len(fx.file(fileName(0, logSuffix)))-1)
	if _, err := s.RewriteDamaged([]Patch{tried}, noPace); !errors.Is(err, ErrDamaged) || len(fx.names(cleanedSuffix)) > 0 {
		t.Errorf("with more damage: %v\n%s", err, fx.files())
	}
}

func TestARewrittenTransactionIndexEqualsTheOriginal(t *testing.T) {
	good := sampleLog(t)
	name := fileName(0, txnIndexSuffix)
	fx := good.clone(nil)
	fx.flip(name, 8*9)
	if fx.repair(logSource{good.log}) == 0 || !bytes.Equal(fx.file(name), good.file(name)) {
		t.Errorf("%x, want %x", fx.file(name), good.file(name))
	}
}

func TestARebuiltProducerSnapshotEqualsTheOriginalAndNeedsTheSameBatches(t *testing.T) {
	good := sampleLog(t)
	for _, o := range good.log.SnapshotOffsets() {
		fx := good.clone(nil)
		name := fileName(o, snapshotSuffix)
		fx.flip(name, 8*12)
		rebuilt, err := fx.log.Snapshot().RebuildSnapshot(o, fx.log.SnapshotOffsets())
		must(t, err)
		for _, want := range []bool{true, false} {
			if written, err := fx.log.PutSnapshot(rebuilt); err != nil || written != want || !bytes.Equal(fx.file(name), good.file(name)) {
				t.Errorf("%s: written: %v, %v\n%x, want\n%x", name, written, err, fx.file(name), good.file(name))
			}
		}
		fx.expectDurable(name)
	}

	fx := threeSegments(t)
	must(t, fx.log.Flush(12))
	fx.flip(fileName(8, snapshotSuffix), 8*3)
	rebuilt, err := fx.log.Snapshot().RebuildSnapshot(8, nil)
	must(t, err)
	fx.swapIn(fx.thinned())
	if written, err := fx.log.PutSnapshot(rebuilt); written || err != nil {
		t.Errorf("after a swap: written: %v, %v", written, err)
	}
}

func TestProducerStateComesFromExactlyTheBatchesBelowItsOffset(t *testing.T) {
	fx := newFixture(t)
	fx.append(batch(1, fx.now, producerOpt(7, 0, 0)))
	want := fx.log.producers.EncodeSnapshot()
	fx.append(batch(1, fx.now, producerOpt(8, 0, 0)))
	for n, left := 1, 0; left <= 0; n++ {
		left = n
		fx.mem.Inject(func(vfs.Op) vfs.Fault {
			left--
			if left != 0 {
				return vfs.Fault{}
			}
			return vfs.Fault{Err: syscall.EIO}
		})
		rebuilt, err := fx.log.Snapshot().RebuildSnapshot(1, nil)
		fx.mem.Inject(nil)
		if (err == nil || left > 0) && !bytes.Equal(rebuilt.data, want) {
			t.Errorf("operation %d: %x, want %x, %v", n, rebuilt.data, want, err)
		}
	}
}

func TestARebuiltTransactionIndexHasTransactionsThatBeganInAnEarlierSegment(t *testing.T) {
	good := newFixture(t)
	good.append(batch(1, good.now, producerOpt(7, 0, 0), inTxn))
	must(t, good.log.Roll(good.now))
	_, err := good.appendMarkers(kafka.Marker{ProducerID: 7})
	must(t, err)
	must(t, good.log.Roll(good.now))
	good.restart()
	fx := good.clone(func(fx *fixture) { must(t, fx.mem.Remove(filePath(testDir, 1, indexSuffix))) })
	if got := fx.joined(txnIndexSuffix); !bytes.Equal(got, good.joined(txnIndexSuffix)) {
		t.Errorf("%x", got)
	}
}

func TestOutcomesAreInDoubtUpToTheLastOffsetOfRestoredMissingBatches(t *testing.T) {
	fx := threeSegments(t)
	r, err := fx.thinned()
	must(t, err)
	r.repairedTxns = []scrub.Damage{{FirstLost: 3, LastLost: 5, Missing: true}}
	fx.swapIn(r, nil)
	for o := range kafka.Offset(8) {
		if err := fx.log.Snapshot().txnDoubtIn(o, o+1); errors.Is(err, ErrTxnsInDoubt) != (o <= 5) {
			t.Errorf("offset %d: %v", o, err)
		}
	}
}

func TestACheckOfPartOfASegmentKeepsTheMarksAfterThatPart(t *testing.T) {
	s := newSegment(0)
	marks := []scrub.Damage{{From: 10, To: 20}, {From: 100, To: 120}}
	s.setDamage(marks, 200)
	s.setDamage(nil, 100)
	if !slices.Equal(s.marks(), marks[1:]) {
		t.Error(s.marks())
	}
}

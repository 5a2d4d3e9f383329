package commitlog

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// summarizedLog returns a closed log with index entries, two epochs and so many open transactions,
// and the options that open it with its summary.
func summarizedLog(t *testing.T, producers int) (*fixture, Options) {
	fx := newFixture(t, func(c *Config) { c.IndexIntervalBytes = 100 })
	must(t, WritePartitionMetadata(fx.mem, testDir, kafka.UUID{7}))
	fx.fill(3, 10)
	must(t, fx.log.Roll(fx.now))
	fx.fill(8, 60)
	must(t, fx.log.AssignEpoch(2))
	for id := range kafka.ProducerID(producers) {
		batches := []record.Batch{batch(2, fx.now+20, producerOpt(id, 0, 0), inTxn)}
		must(t, fx.log.AppendLeader(2, fx.now, batches, make([]Appended, 1)))
	}
	end := fx.log.LogEnd()
	closed, err := fx.log.Snapshot().BatchAt(end - 1)
	must(t, err)
	must(t, fx.log.Close())
	o := Options{Clean: true, RecoveryPoint: end, Closed: closed, Committed: end, Summarize: true, Summary: fx.log.Summarize()}
	if o.Summary == "" {
		t.Fatal("the log has no summary")
	}
	return fx, o
}

// expectSameOpening opens two copies of the files, one with the summary and one without (invariant 18).
func (fx *fixture) expectSameOpening(t *testing.T, what string, o Options) {
	t.Helper()
	describe := func(o Options) string {
		twin := fx.twin()
		twin.open(o)
		defer twin.log.Abandon()
		l := twin.log
		l.SetHighWatermark(l.LogEnd())
		report := twin.report
		report.ResetTo = nil // a pointer; the files show a reset
		return fmt.Sprintf("%+v\n%+v\n%v %v %v\n%v %v %v\n%s", report, l.act, l.epochs, l.Producers(nil), l.LastStableOffset(),
			l.NeedsClose(), l.producers.MapEnd, l.producers.SnapshotEnd, twin.files())
	}
	with := describe(o)
	o.Summarize = false
	if without := describe(o); with != without {
		t.Errorf("%s: with the summary the log is\n%s\nand without it\n%s", what, with, without)
	}
}

func (fx *fixture) filesOpenedBy(do func()) (paths []string) {
	for _, op := range fx.operationsOf(do) {
		if op.Kind == vfs.OpOpen {
			paths = append(paths, op.Path)
		}
	}
	return paths
}

func TestASummarizedLogIsOpenedAndClosedWithoutItsFiles(t *testing.T) {
	fx, o := summarizedLog(t, 2)
	opened := fx.filesOpenedBy(func() {
		if id, found, err := o.Summary.ReadTopicID(fx.mem, testDir); id != (kafka.UUID{7}) || !found || err != nil {
			t.Errorf("the topic id is %v, %v, %v", id, found, err)
		}
		fx.open(o)
		fx.log.SetHighWatermark(o.RecoveryPoint)
		if stable := fx.log.LastStableOffset(); stable != 8 {
			t.Errorf("the last stable offset is %d, but a transaction is open since 8", stable)
		}
		must(t, fx.log.AssignEpoch(3))
		must(t, fx.log.Close())
		if fx.log.Summarize() != o.Summary {
			t.Error("an unchanged log has another summary")
		}
	})
	if len(opened) > 0 || fx.report.Mismatch != "" || fx.report.Committed != o.Closed {
		t.Errorf("%v were opened; %+v", opened, fx.report)
	}
}

func TestALongProducerSnapshotIsReadFromItsFile(t *testing.T) {
	fx, o := summarizedLog(t, 20)
	opened := fx.filesOpenedBy(func() { fx.open(o) })
	if !slices.Equal(opened, []string{filePath(testDir, o.RecoveryPoint, snapshotSuffix)}) || fx.log.ProducerCount() != 20 {
		t.Errorf("%v were opened, and there are %d producers", opened, fx.log.ProducerCount())
	}
}

func TestASummaryHidesNoChangeOfAFile(t *testing.T) {
	closed, o := summarizedLog(t, 2)
	o.Replicated = true
	for _, name := range closed.names("") {
		data := closed.file(name)
		changed := map[string][]byte{"emptied": nil, "halved": data[:len(data)/2], "extended": append(slices.Clone(data), 1)}
		for at := 0; at < len(data); at += 3 {
			flipped := slices.Clone(data)
			flipped[at] ^= 1
			changed[fmt.Sprint("flipped at ", at)] = flipped
		}
		fx := closed.twin()
		for how, data := range changed {
			must(t, vfs.WriteFile(fx.mem, joinPath(testDir, name), data))
			fx.expectSameOpening(t, name+" "+how, o)
		}
		must(t, fx.mem.Remove(joinPath(testDir, name)))
		fx.expectSameOpening(t, name+" removed", o)
	}
}

func TestASummarizedLogIsJudgedByItsCheckpoints(t *testing.T) {
	for name, change := range map[string]func(*fixture, *Options){
		"unchanged":          func(*fixture, *Options) {},
		"after a crash":      func(_ *fixture, o *Options) { o.Clean = false },
		"closed earlier":     func(_ *fixture, o *Options) { o.RecoveryPoint-- },
		"closed later":       func(_ *fixture, o *Options) { o.RecoveryPoint++ },
		"another last batch": func(_ *fixture, o *Options) { o.Closed.CRC++ },
		"committed earlier":  func(_ *fixture, o *Options) { o.Committed = 5 },
		"started at its end": func(_ *fixture, o *Options) { o.LogStart = o.RecoveryPoint },
		"started beyond it":  func(_ *fixture, o *Options) { o.LogStart = o.RecoveryPoint + 1 },
		"a truncated summary": func(_ *fixture, o *Options) {
			o.Summary = o.Summary[:len(o.Summary)/2]
		},
		"a later segment": func(fx *fixture, _ *Options) {
			must(t, createSegmentFiles(fx.env, testDir, 20, &fx.config))
		},
		"a later snapshot": func(fx *fixture, _ *Options) {
			must(t, vfs.WriteFile(fx.mem, filePath(testDir, 20, snapshotSuffix), nil))
		},
		"an interrupted swap": func(fx *fixture, _ *Options) {
			must(t, vfs.WriteFile(fx.mem, filePath(testDir, 3, logSuffix+swapSuffix), fx.file(fileName(0, logSuffix))))
		},
	} {
		fx, o := summarizedLog(t, 2)
		change(fx, &o)
		fx.expectSameOpening(t, name, o)
	}
}

func TestASummaryDoesNotNameTheTopicOfAnotherFile(t *testing.T) {
	fx, o := summarizedLog(t, 1)
	must(t, WritePartitionMetadata(fx.mem, testDir, kafka.UUID{8}))
	if id, _, err := o.Summary.ReadTopicID(fx.mem, testDir); id != (kafka.UUID{8}) || err != nil {
		t.Errorf("the topic id is %v, %v", id, err)
	}
}

func TestASummaryDescribesTheFilesAsTheyWereClosed(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"appended": func(fx *fixture) {
			must(t, fx.log.AppendLeader(2, fx.now, []record.Batch{batch(1, fx.now)}, make([]Appended, 1)))
		},
		"rolled": func(fx *fixture) { must(t, fx.log.Roll(fx.now)) },
		"shortened by another program": func(fx *fixture) {
			fx.shorten(fileName(3, logSuffix), 100)
		},
	} {
		fx, o := summarizedLog(t, 2)
		fx.open(o)
		change(fx)
		must(t, fx.log.Close())
		next := Options{Clean: true, RecoveryPoint: fx.log.LogEnd(), Summarize: true, Summary: fx.log.Summarize()}
		fx.expectSameOpening(t, name, next)
		if fx.log.dirty && (next.Summary == "" || next.Summary == o.Summary) {
			t.Errorf("%s: there is no new summary", name)
		}
	}
}

func TestALogWithKnownDamageHasNoSummary(t *testing.T) {
	fx, o := summarizedLog(t, 2)
	fx.open(o)
	fx.log.MarkDamage([]scrub.Damage{{Segment: 3, From: 0, To: 10, FirstLost: 3, LastLost: 3}})
	must(t, fx.log.Close())
	if fx.log.Summarize() != "" {
		t.Error("the next start would not read the damaged segment")
	}
}

func TestAFileThatCannotBeSummarizedFailsTheOpening(t *testing.T) {
	fx, o := summarizedLog(t, 2)
	o.Summary = ""
	fx.mem.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpRead && op.Path == joinPath(testDir, epochFileName) {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
	if err := fx.tryOpen(o); !IsDiskError(err) {
		t.Errorf("Open returns %v", err)
	}
}

func summaryExample() summary {
	return summary{
		Stamp:        1,
		IDStamp:      2,
		TopicID:      kafka.UUID{3},
		Last:         record.Identity{Base: 4, End: 5, Epoch: 6, CRC: 7},
		Active:       activeFacts{IndexEntries: 8, TimeEntries: 9, LastTimestamp: 10, LastRelativeOffset: 11, FirstTimestamp: 12},
		epochFile:    []byte("0\n"),
		snapshotFile: []byte{0xff},
	}
}

func TestASummaryHasItsFormat(t *testing.T) {
	const want = "0000000000000001" + "0000000000000002" + "03000000000000000000000000000000" +
		"0000000000000004" + "0000000000000005" + "00000006" + "00000007" +
		"00000008" + "00000009" + "000000000000000a" + "0000000b" + "000000000000000c" + "0002" + "300a" + "ff"
	s := summaryExample()
	encoded := s.encode()
	if got := hex.EncodeToString([]byte(encoded)); got != want || !reflect.DeepEqual(encoded.decode(), s) {
		t.Errorf("it is %s, and is read as %+v", got, encoded.decode())
	}
}

func FuzzDecodeSummary(f *testing.F) {
	example := summaryExample()
	f.Add(string(example.encode()))
	f.Fuzz(func(t *testing.T, data string) {
		if s := Summary(data).decode(); s.Stamp != 0 && s.encode() != Summary(data) {
			t.Errorf("%x is read as %+v", data, s)
		}
	})
}

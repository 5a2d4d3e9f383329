package runner

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/kit"
)

func TestRepeatedElectionsAreNotStable(t *testing.T) {
	before := activity{at: time.Unix(0, 0), epochs: map[string]int32{"a-0": 3}, metadata: 1000}
	for _, c := range []struct {
		epoch    int32
		metadata int64
		stable   bool
	}{{5, 1130, true}, {60, 1130, false}, {5, 2000, false}} {
		after := activity{at: time.Unix(60, 0), epochs: map[string]int32{"a-0": c.epoch}, metadata: c.metadata}
		if err := after.checkStable(before); (err == nil) != c.stable {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestLossReportsNeedACause(t *testing.T) {
	for _, c := range []struct {
		partition  string
		overBudget bool
		findings   int
	}{{"table-1", false, 1}, {"table-1", true, 0}, {ledgerTopic + "-11", false, 0}, {"round1-removed-0", false, 0}} {
		n := &node{Node: &kit.Node{Dir: t.TempDir()}}
		line := `time=0 level=ERROR msg="committed records are lost; see the manual" part=replicas partition=` + c.partition + " first_offset=3 last_offset=9\n"
		if err := os.WriteFile(n.LogFile(), []byte(line), 0o644); err != nil {
			t.Fatal(err)
		}
		r := &run{cluster: &cluster{nodes: []*node{n}}, report: newReport(io.Discard), overBudget: c.overBudget, sacrificed: []string{"round1-removed"}}
		if err := r.checkLossReports(); err != nil || len(r.report.Findings) != c.findings {
			t.Errorf("%+v: got %v and %q", c, err, r.report.Findings)
		}
	}
}

func TestConflictsAreToldApartByTheirReasons(t *testing.T) {
	known := []partition{{topic: "table", index: 1}, {topic: "classic-inputs", index: 2}}
	const line = `level=ERROR msg="their logs contradict each other; run barnabas storage set-aside --config FILE --topic TOPIC --partition N --execute" ` +
		`first="table-1 (the batch at offset 9 on broker 2 is of another history than the one here), ` +
		`classic-inputs-2 (the log of broker 3 diverges from the leader's at offset 100 with an earlier epoch, ` +
		`and no stored high watermark proves that its records were never committed)"`
	want := []conflict{{partition: "classic-inputs-2", undecided: true}, {partition: "table-1"}}
	if got := parseConflicts([]byte(line), known); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := parseConflicts([]byte("table-1 is in two directories: run barnabas storage set-aside --config FILE --duplicates"), known); got != nil {
		t.Errorf("a second copy counts as %v", got)
	}
}

// logOf returns a log with one record in each batch. The id "b2" is a record of leader epoch 2.
func logOf(ids ...string) (log storedLog) {
	for offset, id := range ids {
		record := kmsg.Record{Value: fmt.Appendf(nil, `{"id":%q}`, id)}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		batch := kmsg.RecordBatch{FirstOffset: int64(offset), PartitionLeaderEpoch: int32(id[1] - '0'), Magic: 2, NumRecords: 1, Records: record.AppendTo(nil)}
		b := batch.AppendTo(nil)
		binary.BigEndian.PutUint32(b[batchLengthAt:], uint32(len(b)-batchPrefixBytes))
		binary.BigEndian.PutUint32(b[checksumAt:], crc32.Checksum(b[checksumAt+4:], crc32.MakeTable(crc32.Castagnoli)))
		log = append(log, b)
	}
	return log
}

func TestTheLogThatLacksAcknowledgedRecordsIsSetAside(t *testing.T) {
	diverged := map[int]storedLog{1: logOf("a0", "b1"), 2: logOf("a0", "c2", "d2"), 3: logOf("a0"), 4: nil}
	for name, c := range map[string]struct {
		logs         map[int]storedLog
		acknowledged map[int64]string
		want         []int
	}{
		"the earlier epoch is acknowledged": {diverged, map[int64]string{0: "a0", 1: "b1"}, []int{2}},
		"neither is acknowledged":           {diverged, map[int64]string{0: "a0"}, []int{1}},
		"a contradiction":                   {map[int]storedLog{1: logOf("x0", "y0"), 2: logOf("a0")}, map[int64]string{0: "a0"}, []int{1}},
		"a prefix":                          {map[int]storedLog{1: logOf("a0", "b0"), 2: logOf("a0")}, map[int64]string{1: "b0"}, nil},
	} {
		if got := chooseWrongLogs(c.logs, c.acknowledged); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

package standby

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/state"
)

var rewrite = flag.Bool("rewrite", false, "write the golden records again; only before their format is released")

// goldenPath has a record on each line: its key, a tab, and its value, which is empty for a tombstone.
const goldenPath = "testdata/state1.txt"

// goldenState returns a state in which each field is set, and the changes that lead to it.
func goldenState() (*savedState, []change) {
	at := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	acl := state.ACL{ResourceType: "TOPIC", ResourceName: "orders", PatternType: "LITERAL", Principal: "User:billing", Host: "*", Operation: "READ", Permission: "ALLOW"}
	denial := state.ACL(denialOf("*"))
	quota := apply.Quota{Entity: `{"client-id":null,"user":"billing"}`, Key: "producer_byte_rate"}
	s := &savedState{
		standby: savedStandby{Version: 1, Backup: state.ID{1}, Cluster: "MkU3OEVBNTcwNTJENDM2Qg", Point: 42, CompleteUpTo: at, Replicas: 2, SkipACLs: true},
		topics:  map[string]savedTopic{"orders": {ID: state.ID{2}, Source: state.ID{3}, Extents: map[int32][]state.Extent{0: {{Copy: 7}, {Copy: 1, From: 500}}}}},
		acls:    map[state.ACL]bool{acl: true},
		denials: map[state.ACL]bool{denial: true},
		quotas:  map[apply.Quota]bool{quota: true},
		ends: map[endKey]ends.Partition{{Topic: "audit", Partition: 1}: {Topic: "audit", Partition: 1, Source: state.ID{6}, Point: 17, Start: 5, End: 90, Next: 1090,
			LeftOut: []ends.Transaction{{Producer: 3, First: 80}}, Gaps: []ends.Range{{From: 10, To: 20}}, Copy: 7, Uncopied: true}},
		promotions: map[int]savedPromotion{
			0: {Selection: Selection{Topics: []string{"audit"}, Deleted: true}, Parts: []part{{Point: 17, Topics: []string{"audit"}}},
				OffsetMargin: new(int64(1000)), HasEnds: true, Finished: at, Losses: []string{"A sentence."}},
			1: {Selection: Selection{Exclude: []string{"logs"}}, Parts: []part{{Point: 42, Exclude: []string{"audit", "logs"}}}, Planned: true},
		},
	}
	return s, []change{
		{kind: kindStandby, subject: "", value: s.standby},
		{kind: kindTopic, subject: "orders", value: s.topics["orders"]},
		{kind: kindTopic, subject: "gone", value: savedTopic{ID: state.ID{4}, Source: state.ID{5}}},
		{kind: kindTopic, subject: "gone"},
		{kind: kindACL, subject: acl, value: true},
		{kind: kindQuota, subject: quota, value: true},
		{kind: kindDenial, subject: denial, value: true},
		{kind: kindPromotion, subject: 0, value: s.promotions[0]},
		{kind: kindEnd, subject: endKey{Topic: "audit", Partition: 1}, value: s.ends[endKey{Topic: "audit", Partition: 1}]},
		{kind: kindPromotion, subject: 1, value: s.promotions[1]},
	}
}

// applyLines applies records in the form of the golden file, up to the first that fails.
func applyLines(s *savedState, text string) error {
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		var stored []byte
		if value != "" {
			stored = []byte(value)
		}
		if err := s.apply([]byte(key), stored); err != nil {
			return err
		}
	}
	return nil
}

func TestGoldenState(t *testing.T) {
	want, changes := goldenState()
	var written []byte
	for _, c := range changes {
		key, value, err := c.encode()
		check(t, err)
		written = append(written, strings.TrimSuffix(fmt.Sprintf("%s\t%s", key, value), "\t")+"\n"...)
	}
	if *rewrite {
		check(t, os.WriteFile(goldenPath, written, 0o600))
	}
	golden := string(must(os.ReadFile(goldenPath)))
	if string(written) != golden {
		t.Errorf("the records are\n%s\nwant\n%s", written, golden)
	}
	got := newSavedState()
	check(t, applyLines(got, golden))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the golden records give\n%+v\nwant\n%+v", got, want)
	}
}

func TestARecordThatIsNotUnderstoodIsRefused(t *testing.T) {
	for line, want := range map[string]string{
		"standby/\"\"\t{\"version\":2}": "it has version 2",
		"standby/\"\"":                  "unexpected end",
		"failback/0\t{}":                "its kind is unknown",
		"topic/orders\t{}":              "invalid character",
		"topic/\"orders\"\t{\"id\":7}":  "cannot unmarshal",
		"promotion/0\t{\"finished\":\"2027-01-02T03:04:05Z\"}": "it has no restore point",
	} {
		if err := applyLines(newSavedState(), line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", line, err, want)
		}
	}
}

// FuzzSavedState checks that the records which are accepted give a state that a writer can use.
func FuzzSavedState(f *testing.F) {
	f.Add(string(must(os.ReadFile(goldenPath))))
	f.Add("promotion/0\t{\"finished\":\"2027-01-02T03:04:05Z\"}")
	f.Add("promotion/-1\tnull\ntopic/null\t{\"extents\":{\"-1\":[]}}")
	f.Fuzz(func(t *testing.T, records string) {
		s := newSavedState()
		if applyLines(s, records) != nil {
			return
		}
		if version := s.standby.Version; version != 0 && version != stateVersion {
			t.Errorf("version %d was accepted", version)
		}
		for _, record := range s.promotions {
			p := promotion{saved: s, record: record}
			if report := p.reportFinished(); len(report.Losses) != len(record.Losses) {
				t.Errorf("the report of %+v is %+v", record, report)
			}
		}
		for name := range s.promotedByName {
			if new(Follower).scopeIn(s).selects(name) {
				t.Errorf("the promoted topic %q is followed", name)
			}
		}
	})
}

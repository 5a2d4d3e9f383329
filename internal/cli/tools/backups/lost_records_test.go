package backups

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/lostrecords"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
)

// call runs a command on the site's cluster. It checks the exit code, and that the output has some texts.
func (s *site) call(line string, exit int, texts ...string) string {
	s.t.Helper()
	stdout, stderr, got := tooltest.CallLine(Run, line+" --bootstrap-server "+s.node.Addr())
	if got != exit {
		s.t.Fatalf("%s: exit code %d, want %d\n%s%s", line, got, exit, stdout, stderr)
	}
	for _, text := range texts {
		if !strings.Contains(stdout+stderr, text) {
			s.t.Errorf("%s: the output lacks %q\n%s%s", line, text, stdout, stderr)
		}
	}
	return stdout
}

// promoteAsLost promotes a standby as after a disaster, although its source runs.
func (s *site) promoteAsLost(from *site, more string, texts ...string) string {
	s.t.Helper()
	id := must(s.Admin.DescribeCluster(s.t.Context())).ID
	return s.promote(from, "--source-lost --execute --confirm-cluster "+id+" "+more, 0, texts...)
}

// saveLost runs lost-records into a new directory, and returns the partition, offset and key of each line by file.
func (s *site) saveLost(from *site, more string, exit int, texts ...string) string {
	s.t.Helper()
	dir := filepath.Join(s.t.TempDir(), "lost")
	s.call(fmt.Sprintf("lost-records --source %s --to %s %s", from.node.Addr(), dir, more), exit, texts...)
	files := map[string][]string{}
	for _, path := range must(filepath.Glob(filepath.Join(dir, "*"))) {
		var lines []string
		for text := range strings.Lines(string(must(os.ReadFile(path)))) {
			var line struct {
				Partition, Offset int64
				Key               string
			}
			check(s.t, json.Unmarshal([]byte(text), &line))
			lines = append(lines, fmt.Sprintf("%d/%d:%s", line.Partition, line.Offset, line.Key))
		}
		slices.Sort(lines)
		files[filepath.Base(path)] = lines
	}
	return fmt.Sprint(files)
}

func wantEqual(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %s, want %s", what, got, want)
	}
}

func describeCount(c lostrecords.Count) string {
	counts := map[string]int64{}
	for _, t := range c.Topics {
		counts[t.Name] = t.Records
	}
	return fmt.Sprint(counts, c.Unknown, c.Err)
}

func TestExactlyTheRecordsOfTheOldClusterAreCountedAndSaved(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", 1)
	source.createKnown("quiet", 1)
	source.write("quiet", "same")
	source.write("orders", "promoted")
	committed := source.begin("committed")
	source.send(committed, "orders", "late")
	aborted := source.begin("aborted")
	source.send(aborted, "orders", "never")
	source.write("orders", "between")
	source.copyAll()
	target.follow(source)
	target.call("lost-records --source "+source.node.Addr(), 1, "has not been promoted")
	target.promoteAsLost(source, "", "orders-0: 4, without 2 open transactions", "quiet-0: 1", "lost-records")
	target.promoteAsLost(source, "", "It is not repeated", "orders-0: 4, without 2 open transactions")
	wantEqual(t, "while transactions are open", target.saveLost(source, "", 2, "still open at offset 1 of partition orders-0"), "map[]")

	follower := target.keepFollowing(source)
	wantCount := func(want string) {
		t.Helper()
		point := source.copyAll()
		testwait.Until(t, "the check of the point", func() bool { return !follower.Status().SourceOnly.UpTo.Before(point.Began) })
		wantEqual(t, "the follower's count", describeCount(follower.Status().SourceOnly), want)
	}
	check(t, aborted.AbortTransaction(t.Context()))
	source.awaitMarkers("orders", 5)
	wantCount("map[] [] <nil>")
	// This record follows an open transaction, so it is read twice, and must be counted once.
	old := client.ProducerRecord{Topic: "orders", Key: []byte("old"), Timestamp: time.Now().Add(-time.Hour)}
	must(source.producer(nil).SendSync(t.Context(), old))
	wantCount("map[orders:1] [] <nil>")
	check(t, committed.CommitTransaction(t.Context()))
	source.awaitMarkers("orders", 7)
	check(t, source.Admin.CreatePartitions(t.Context(), client.NewPartitions{Topic: "orders", Total: 2}))
	testwait.Until(t, "the new partition", func() bool { return must(source.Topic(t.Context(), "orders")).Partitions == 2 })
	must(source.producer(nil).SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Partition: new(int32(1)), Key: []byte("added")}))
	source.createKnown("new", 1)
	source.write("new", "first")
	wantCount("map[new:1 orders:3] [] <nil>")

	target.write("orders", "own")
	wantEqual(t, "the files", target.saveLost(source, "", 0, "Saved 4 records", "first extend the topic to 2 partitions", "first create the topic"),
		"map[new.jsonl:[0/0:first] orders.jsonl:[0/1:late 0/5:old 1/0:added]]")
	wantEqual(t, "one topic", target.saveLost(source, "--topic quiet", 0, "No file was written"), "map[]")
	must(source.Admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "orders"}: 3}))
	wantEqual(t, "after retention", target.saveLost(source, "--exclude new", 2, "deleted the offsets 1 to 2 of partition orders-0"), "map[orders.jsonl:[0/5:old 1/0:added]]")
	source.deleteTopic("quiet")
	source.createKnown("quiet", 1)
	source.write("quiet", "again")
	wantEqual(t, "a new topic with a promoted name", target.saveLost(source, "--topic quiet", 2, "has deleted these promoted topics"), "map[quiet.jsonl:[0/0:again]]")

	dir := t.TempDir()
	target.call("lost-records --source "+target.node.Addr()+" --to "+dir, 1, "--source is")
	earlier := filepath.Join(dir, "orders.jsonl")
	check(t, os.WriteFile(earlier, []byte("kept"), 0o600))
	target.call("lost-records --source "+source.node.Addr()+" --to "+dir, 1, "is not empty")
	wantEqual(t, "the earlier file", string(must(os.ReadFile(earlier))), "kept")

	check(t, os.Rename(source.dir, source.dir+".away"))
	testwait.Until(t, "the follower to miss the store", func() bool { return follower.Status().SourceOnly.Err != nil })
	check(t, os.Rename(source.dir+".away", source.dir))
}

func TestOnlyPromotedTopicsHaveLostRecords(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	source.createKnown("orders", maxPrintedEnds+2)
	source.createKnown("followed", 1)
	source.copyAll()
	target.follow(source)
	target.promoteAsLost(source, "--topic orders --offset-margin 1000", "orders-19: 0; new records begin at 1000", "and 2 more")
	var report standby.Report
	check(t, json.Unmarshal([]byte(target.call("promote --source-lost --topic orders -o json --from "+source.config, 0)), &report))
	if len(report.Ends) != maxPrintedEnds+2 {
		t.Errorf("the JSON has the ends %+v", report.Ends)
	}
	source.write("followed", "a")
	source.copyAll()
	wantEqual(t, "the count", describeCount(target.follow(source).SourceOnly), "map[] [] <nil>")
	source.write("orders", "forgotten")
	point := source.copyAll()
	wantEqual(t, "the count", describeCount(target.follow(source).SourceOnly), "map[orders:1] [] <nil>")
	if got := target.saveLost(source, "", 0, "not promoted, and were not compared: followed"); !strings.HasPrefix(got, "map[orders.jsonl:[") || strings.Contains(got, " ") {
		t.Errorf("the files are %s, want one record of orders", got)
	}
	target.saveLost(source, "--topic followed", 1, "has not been promoted")

	id, _, _ := point.TopicNamed("orders")
	source.amendPoint(func(p *state.Point) {
		uncopied := p.Topics[id]
		uncopied.Kind = state.Unprotected
		p.Topics[id] = uncopied
	})
	wantSentence(t, target.follow(source).SourceOnly.Unknown, "the backup does not copy them: orders")
}

// writeTimed writes a record for each key, with timestamps that depend only on the keys' places.
func (s *site) writeTimed(topic string, began time.Time, keys []string) {
	p := s.producer(nil)
	for i, key := range keys {
		record := client.ProducerRecord{Topic: topic, Key: []byte(key), Value: []byte("v"), Timestamp: began.Add(time.Duration(i) * time.Millisecond)}
		p.Send(s.t.Context(), record, func(_ client.RecordMetadata, err error) { check(s.t, err) })
	}
	check(s.t, p.Flush(s.t.Context()))
}

func TestRecordsAfterALostEndOfALogAreSaved(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	began := time.Now().Add(-time.Minute)
	keys := func(prefix string, count int) (all []string) {
		for i := range count {
			all = append(all, fmt.Sprint(prefix, i))
		}
		return all
	}
	promoted := ends.Promoted{SourceCluster: must(source.Admin.DescribeCluster(t.Context())).ID, Partitions: map[state.PartitionID]ends.Partition{},
		Takes: func(string) bool { return true }, EndsUnknown: func(string) bool { return false }}
	// Each promoted log has 50 records, of which the source has kept some, and then taken others.
	for name, c := range map[string]struct {
		kept, later int
		policy      string
	}{
		"equal":     {kept: 50, later: 1, policy: "delete"},
		"shorter":   {kept: 45, policy: "delete"},
		"replaced":  {kept: 10, later: 45, policy: "delete"},
		"compacted": {kept: 47, later: 2, policy: "compact"},
	} {
		source.createKnown(name, 1, "cleanup.policy="+c.policy)
		target.createKnown(name, 1, "cleanup.policy="+c.policy)
		source.writeTimed(name, began, slices.Concat(keys("k", c.kept), keys("later", c.later)))
		target.writeTimed(name, began, keys("k", 50))
		end := ends.Partition{Topic: name, Source: state.ID(must(source.Topic(t.Context(), name)).ID), End: 50}
		promoted.Partitions[end.SourceID()] = end
	}
	report := must(lostrecords.Save(t.Context(), lostrecords.Options{Cluster: target.Cluster, Source: source.Cluster, Promoted: promoted, Directory: t.TempDir(), Progress: t.Logf}))
	counts := map[string]int64{}
	for _, f := range report.Files {
		counts[f.Topic] = f.Records
	}
	wantEqual(t, "the saved records", fmt.Sprint(counts, report.Unknown), "map[compacted:2 equal:1 replaced:45] []")
	wantSentence(t, report.Notes, "From offset 10 on, partition replaced-0")
}

func TestLostRecordsAreProducedAgainWithTheirBytes(t *testing.T) {
	t.Setenv("BARNABAS_CONFIG_DIR", t.TempDir())
	source, target := startFollowedPair(t)
	target.promoteAsLost(source, "")
	p := source.producer(nil)
	for _, value := range [][]byte{nil, {}, []byte("text\n"), []byte(` {"n": 9007199254740993} `), {0, 0, 0, 0, 7, 0xff}, {0x81, 0xa1, 'a', 0xcd, 0, 1}, {0xff, 0xfe}} {
		headers := []client.Header{{Key: "h", Value: value}, {Key: "h"}}
		must(p.SendSync(t.Context(), client.ProducerRecord{Topic: "orders", Key: value, Value: value, Headers: headers}))
	}
	dir := t.TempDir()
	output := target.call(fmt.Sprintf("lost-records --source %s --to %s", source.node.Addr(), dir), 0, "Saved 7 records")
	_, command, _ := strings.Cut(output, "barnabas produce ")
	var printed strings.Builder
	if short.Run(produce.Command(), strings.Fields(command), tool.IO{Context: t.Context(), Stdout: &printed, Stderr: &printed}) != 0 {
		t.Fatal(&printed)
	}
	describe := func(s *site) (text string) {
		for _, r := range s.records("orders") {
			text += fmt.Sprintf("%d %#v %#v %#v\n", r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
		}
		return text
	}
	wantEqual(t, "the records", describe(target), describe(source))
}

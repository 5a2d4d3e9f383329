package backup

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type point struct {
	Number int64
	Time   time.Time
	Lacks  []string
}

// plan is what a restore says about its point.
type plan struct {
	Generation         int64
	Time, CompleteUpTo time.Time
	Losses, Warnings   []string
}

// withheld matches the losses of Connect's configuration and status topics, which are not copied by default.
var withheld = regexp.MustCompile(`^Topic (plain|exact)-(configs|status) is restored empty`)

// groupAhead matches the warning about a position beyond the restored records.
var groupAhead = regexp.MustCompile(`had read records of topic .* that are not restored`)

// runTool runs a subcommand of cluster on the backup, and decodes its output. It returns the exit code, which is 0 or 2.
func (d *drill) runTool(result any, command string, args ...string) int {
	d.t.Helper()
	return d.runCommand(result, command, append(args, "--from", d.backup.Properties())...)
}

// runCommand is runTool without the backup.
func (d *drill) runCommand(result any, command string, args ...string) int {
	d.t.Helper()
	out, err := d.binary.Tool(append([]string{"cluster", command, "-o", "json"}, args...)...)
	check(d.t, err)
	if err := json.Unmarshal([]byte(out.Stdout), result); err != nil || (out.Exit != 0 && out.Exit != 2) {
		d.t.Fatalf("cluster %s %v: exit code %d, %v\n%s%s", command, args, out.Exit, err, out.Stdout, out.Stderr)
	}
	return out.Exit
}

// listPoints verifies the backup, and returns its points from a time on.
func (d *drill) listPoints(since time.Time) []point {
	var listing struct{ Points []point }
	d.runTool(&listing, "restore-points", "--since", since.UTC().Format(time.RFC3339Nano))
	if len(listing.Points) == 0 {
		d.t.Fatalf("the backup has no point since %s", clock(since))
	}
	for _, p := range listing.Points {
		if len(p.Lacks) > 0 {
			d.t.Logf("point %d of %s lacks %q", p.Number, clock(p.Time), p.Lacks)
		}
	}
	newest := listing.Points[len(listing.Points)-1]
	if exit := d.runTool(new(any), "verify-backup", "--read-data"); exit != 0 && len(newest.Lacks) == 0 {
		d.t.Errorf("verify-backup has the exit code %d", exit)
	}
	return listing.Points
}

// restore fills a site with a point, which args select, and checks the result.
func (s *site) restore(p point, args ...string) (*snapshot, plan) {
	var planned plan
	exit := s.runTool(&planned, "restore", append(args, "--bootstrap-server", s.cluster.Bootstrap(), "--execute")...)
	if planned.Generation != p.Number || (exit == 2) != (len(planned.Losses) > 0) {
		s.t.Fatalf("the restore of point %d has the exit code %d and the plan %+v", p.Number, exit, planned)
	}
	losses := slices.DeleteFunc(slices.Clone(planned.Losses), withheld.MatchString)
	if complete := len(p.Lacks) == 0; complete != (len(losses) == 0) || complete != planned.CompleteUpTo.Equal(planned.Time) {
		s.t.Errorf("point %d lacks %q, but its plan is %+v", p.Number, p.Lacks, planned)
	}
	if slices.ContainsFunc(planned.Warnings, groupAhead.MatchString) {
		s.t.Errorf("point %d has a position that is newer than its records: %q", p.Number, planned.Warnings)
	}
	var restored *snapshot
	s.await("the restored topics", func() (err error) {
		restored, err = s.readAll()
		return err
	})
	if err := checkCut(restored, s.ledger, planned.CompleteUpTo); err != nil {
		s.t.Fatalf("point %d, complete up to %s:\n%v", p.Number, clock(planned.CompleteUpTo), err)
	}
	return restored, planned
}

// restoreEarlier restores some of the points, the incomplete ones first, each into a node of its own.
func (d *drill) restoreEarlier(points []point, newest *snapshot) {
	d.rng.Shuffle(len(points), func(a, b int) { points[a], points[b] = points[b], points[a] })
	slices.SortStableFunc(points, func(a, b point) int { return min(1, len(b.Lacks)) - min(1, len(a.Lacks)) })
	points = points[:min(len(points), d.earlierPoints)]
	for _, p := range points {
		s := d.startSite(d.binary, 1)
		restored, _ := s.restore(p, "--generation", fmt.Sprint(p.Number), "--replication-factor", "1")
		if err := checkNewOffsets(s.writeToEachPartition(restored), newest); err != nil {
			d.t.Errorf("point %d: %v", p.Number, err)
		}
		s.destroy()
	}
	d.t.Logf("restored and checked %d earlier points", len(points))
}

// writeToEachPartition returns the offsets of the first new records. A log end does not show them, because a
// restored log skips its unused offsets only when it gets a record.
func (s *site) writeToEachPartition(restored *snapshot) map[partition]int64 {
	client, err := s.newClient(s.t.Context(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(s.t, err)
	defer client.Close()
	var records []*kgo.Record
	for p := range restored.ends {
		records = append(records, &kgo.Record{Topic: p.topic, Partition: p.index, Key: []byte("new")})
	}
	check(s.t, client.ProduceSync(s.t.Context(), records...).FirstErr())
	issued := map[partition]int64{}
	for _, r := range records {
		issued[recordOf(r).partition] = r.Offset
	}
	return issued
}

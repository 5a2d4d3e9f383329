package compare

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/remotelog/bucket"
)

const (
	// attempts is how often something must differ to be reported.
	attempts = 3
	// maxLag is how far the compared point may be behind the newest, as in the follower's status.
	maxLag = 2 * time.Minute
	// maxOtherPoints limits the points before the compared one, and those after it, whose settings the standby may have.
	maxOtherPoints = 16
	// maxNamed is how many names a sentence has.
	maxNamed = 10
)

// Options are the inputs of Run.
type Options struct {
	// Cluster is the standby, and Backup the store that it follows.
	Cluster *inspect.Cluster
	Backup  *bucket.Bucket
	// Topics is empty for all followed topics, with the ACLs and quotas.
	Topics []string
	// Pause is the time before a repetition, and Timeout limits each wait for the follower to finish a point.
	// They are a second and 15 seconds if they are zero.
	Pause, Timeout time.Duration
	// MaxKeys limits the keys of compacted topics that are in memory at a time. Zero stands for a million.
	MaxKeys  int
	Progress func(format string, args ...any)
}

// Report is the result of a comparison.
type Report struct {
	// Point is the restore point that the standby was compared with, and Time when that began.
	Point int64     `json:"point"`
	Time  time.Time `json:"time"`
	// These count what was compared.
	Topics     int   `json:"topics"`
	Partitions int   `json:"partitions"`
	Records    int64 `json:"records"`
	ACLs       int   `json:"acls"`
	Quotas     int   `json:"quotas"`
	Positions  int   `json:"positions"`
	// Differences are faults of the standby. Incomplete says what could not be compared, and Notes what is not
	// followed on purpose. All are sentences.
	Differences []string `json:"differences"`
	Incomplete  []string `json:"incomplete"`
	Notes       []string `json:"notes"`
}

// finding is a difference, or the reason why something was not compared.
type finding struct {
	text         string
	isDifference bool
}

// subject is what a finding is about. Its topic is empty unless it belongs to one.
type subject struct {
	topic, what string
	position    state.PositionKey
}

type findings map[subject]finding

func (f findings) differ(about subject, format string, args ...any) {
	f.add(about, finding{text: fmt.Sprintf(format, args...), isDifference: true})
}

func (f findings) cannotCompare(about subject, format string, args ...any) {
	f.add(about, finding{text: fmt.Sprintf(format, args...)})
}

// add keeps the first finding about a subject.
func (f findings) add(about subject, found finding) {
	if _, exists := f[about]; !exists {
		f[about] = found
	}
}

// keepCommon removes the findings whose subjects others does not have.
func (f findings) keepCommon(others findings) {
	maps.DeleteFunc(f, func(about subject, _ finding) bool {
		_, isCommon := others[about]
		return !isCommon
	})
}

// comparison is one call of Run.
type comparison struct {
	Options
	backup *journal.Reader
	// records has the number of equal records of each partition that was read.
	records map[subject]int64
}

// Run compares the standby with its backup. It returns an error if it cannot read one of them.
func Run(ctx context.Context, o Options) (report *Report, err error) {
	o.Pause = cmp.Or(o.Pause, time.Second)
	o.Timeout = cmp.Or(o.Timeout, 15*time.Second)
	o.MaxKeys = cmp.Or(o.MaxKeys, 1<<20)
	c := &comparison{Options: o, records: map[subject]int64{}}
	c.backup, err = journal.Open(ctx, journal.Location{Store: o.Backup.Store(), Prefix: o.Backup.Prefix()})
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}
	var remaining findings
	for attempt := 1; ; attempt++ {
		latest, found, err := c.attempt(ctx, remaining)
		if err != nil {
			return nil, err
		}
		// The counts and the point are those of the first attempt, which is the only one that reads everything.
		report = cmp.Or(report, latest)
		remaining = found
		if len(remaining) == 0 || attempt == attempts {
			break
		}
		if !retry.Sleep(ctx, c.Pause) {
			return nil, ctx.Err()
		}
	}
	for _, count := range c.records {
		report.Records += count
	}
	for _, f := range remaining {
		if f.isDifference {
			report.Differences = append(report.Differences, f.text)
		} else {
			report.Incomplete = append(report.Incomplete, f.text)
		}
	}
	sorting.Sort(report.Notes)
	sorting.Sort(report.Differences)
	sorting.Sort(report.Incomplete)
	return report, nil
}

// attempt compares everything if earlier is nil, and otherwise its subjects.
func (c *comparison) attempt(ctx context.Context, earlier findings) (*Report, findings, error) {
	follower, point, isApplied, err := c.awaitPoint(ctx)
	if err != nil {
		return nil, nil, err
	}
	report := c.newReport(point)
	c.Progress("comparing the settings with restore point %d", point.Number)
	present, err := readSettings(ctx, c.Options, follower)
	if err != nil {
		return nil, nil, err
	}
	if err := present.describe(ctx, point, report); err != nil {
		return nil, nil, err
	}
	found, err := c.compareSettings(ctx, present, point)
	if err != nil {
		return nil, nil, err
	}
	partitions := present.partitionsOf(point)
	if earlier != nil {
		partitions = slices.DeleteFunc(partitions, func(p *partition) bool { return earlier[p.subject()] == finding{} })
	}
	if err := compareRecords(ctx, c.Options, c.backup, point, partitions); err != nil {
		return nil, nil, err
	}
	follower, later, err := c.readFollower(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range partitions {
		c.records[p.subject()] = p.equal
		p.report(point, later, found)
	}
	maps.DeleteFunc(found, func(about subject, _ finding) bool { return about.topic != "" && follower.IsPromoted(about.topic) })
	if !isApplied {
		for about, f := range found {
			found[about] = finding{text: fmt.Sprintf("The follower has not finished restore point %d. %s", point.Number, f.text)}
		}
	}
	if earlier != nil {
		found.keepCommon(earlier)
	}
	return report, found, nil
}

func (c *comparison) newReport(point state.Point) *Report {
	report := &Report{Point: point.Number, Time: point.Began, Differences: []string{}, Incomplete: []string{}, Notes: []string{}}
	for _, lack := range point.Lacks {
		report.Incomplete = append(report.Incomplete, fmt.Sprintf("Restore point %d lacks %s", point.Number, lack))
	}
	if lag := c.backup.NewestHeader().Began.Sub(point.Began); lag > maxLag {
		report.Incomplete = append(report.Incomplete, fmt.Sprintf("The standby is %v behind the newest restore point. Check that barnabas standby runs.", lag.Round(time.Second)))
	}
	return report
}

// readFollower returns the standby's state, and the point that its follower has last begun.
func (c *comparison) readFollower(ctx context.Context) (standby.FollowerState, state.Point, error) {
	follower, err := standby.ReadFollowerState(ctx, c.Cluster)
	if err != nil {
		return follower, state.Point{}, err
	}
	var point state.Point
	err = c.backup.Refresh(ctx)
	if err == nil {
		err = follower.CheckBackup(c.backup)
	}
	if err == nil {
		point, err = c.backup.Point(ctx, follower.Point())
	}
	if err != nil {
		return follower, point, fmt.Errorf("--from: %w", err)
	}
	return follower, point, nil
}

// awaitPoint returns the point that the follower has last begun, when it has finished or the time is over.
func (c *comparison) awaitPoint(ctx context.Context) (follower standby.FollowerState, point state.Point, isApplied bool, err error) {
	follower, point, err = c.readFollower(ctx)
	deadline := time.Now().Add(c.Timeout)
	for err == nil && !follower.HasApplied(point.Header) && time.Now().Before(deadline) {
		c.Progress("waiting for the follower to finish restore point %d", point.Number)
		if !retry.Sleep(ctx, c.Pause/4) {
			return follower, point, false, ctx.Err()
		}
		follower, err = standby.ReadFollowerState(ctx, c.Cluster)
	}
	return follower, point, err == nil && follower.HasApplied(point.Header), err
}

// compareSettings returns what differs from a point, and from each later one that the follower may have applied
// before the settings were read (invariant 1).
func (c *comparison) compareSettings(ctx context.Context, present *settings, point state.Point) (findings, error) {
	found, err := present.compareWith(ctx, point)
	if err != nil || len(found) == 0 {
		return found, err
	}
	_, last, err := c.readFollower(ctx)
	if err != nil {
		return nil, err
	}
	earlier, later, err := c.pointsAround(ctx, point.Header, last.Header)
	if err != nil {
		return nil, fmt.Errorf("--from: %w", err)
	}
	for _, number := range slices.Concat(later, earlier) {
		other, err := c.backup.Point(ctx, number)
		if err != nil {
			return nil, fmt.Errorf("--from: %w", err)
		}
		others, err := present.compareWith(ctx, other)
		if err != nil {
			return nil, err
		}
		// With thousands of busy groups, a round leaves some positions to the next. Nothing else may be that of an
		// earlier point.
		maps.DeleteFunc(found, func(about subject, _ finding) bool {
			_, differsToo := others[about]
			return !differsToo && (number > point.Number || about.position != state.PositionKey{})
		})
		if len(found) == 0 {
			break
		}
	}
	return found, nil
}

// pointsAround returns the numbers of the points shortly before a point, and of those after it up to the last.
func (c *comparison) pointsAround(ctx context.Context, point, last state.Header) (earlier, later []int64, err error) {
	for h, err := range c.backup.Headers(ctx, point.Ended.Add(-maxLag), last.Ended) {
		switch {
		case err != nil:
			return nil, nil, err
		case h.Number < point.Number:
			earlier = append(earlier, h.Number)
		case h.Number > point.Number && h.Number <= last.Number:
			later = append(later, h.Number)
		}
	}
	return earlier[max(0, len(earlier)-maxOtherPoints):], later[max(0, len(later)-maxOtherPoints):], nil
}

func listNames(names []string) string {
	sorting.Sort(names)
	return phrase.FirstFew(names, maxNamed, ", ")
}

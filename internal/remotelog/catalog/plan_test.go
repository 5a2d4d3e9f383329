package catalog

import (
	"math"
	"slices"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const day = kafka.TimestampMs(24 * time.Hour / time.Millisecond)

func TestUploadsStopAtTheLastStableOffset(t *testing.T) {
	f := newFixture(t)
	v := leader(epochs(0, 0, 1, 50, 2, 50, 3, 100), 0, 100, 200, 210)
	v.LastStable = 199
	plan := f.expectPlan(v, 0, "start 0, upload 0-100")
	expect(t, "the epochs with records", slices.Equal(plan.Upload.Epochs, epochs(0, 0, 2, 50)), true)
	f.upload(100, 0, 0, 2, 50)
	expect(t, "the lag", f.expectPlan(v, 0, "start 0").CopyLag, Amount{Segments: 1, Bytes: 100})
	v.LastStable = 200
	f.expectPlan(v, 0, "start 0, upload 100-200")
	v.Leads = false
	f.expectPlan(v, 0, "start 0")
}

func TestAGapThatIsStillLocalIsUploaded(t *testing.T) {
	f := newFixture(t)
	f.upload(120, 0, 0)
	f.upload(300, 0, 180)
	v := leader(epochs(0, 0), 0, 100, 200, 300, 310)
	f.expectPlan(v, 0, "start 0, upload 100-200")
	v.History.LogStart = 180
	f.expectPlan(v, 0, "start 180, delete 0-120")
}

// KIP-950: without uploads, retention still applies to the remote and the local segments.
func TestRetentionContinuesWhileCopyIsDisabled(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	v := leader(epochs(0, 0), 100, 200, 300, 310)
	v.Policy.CopyDisabled = true
	v.Policy.Retention = time.Second
	expect(t, "the deadline", f.expectPlan(v, 1099, "start 0").Deadline, 1100)
	expect(t, "the deadline", f.expectPlan(v, 1200, "start 200, delete 0-100").Deadline, 1300)
	v.LastStable = 200
	f.expectPlan(v, 5000, "start 200, delete 0-100")
}

// KIP-1241. The first segment's newest record is from time 99, and 110 bytes follow it.
func TestCopyLagDelaysAnUploadUntilOneLimitIsReached(t *testing.T) {
	for _, c := range []struct {
		lag           time.Duration
		lagBytes      int64
		now, deadline kafka.TimestampMs
		isDue         bool
	}{
		{lag: 0, lagBytes: 1000, now: 99, isDue: true},
		{lag: time.Second, lagBytes: 0, now: 99, isDue: true},
		{lag: time.Second, lagBytes: -1, now: 1098, deadline: 1099},
		{lag: time.Second, lagBytes: -1, now: 1099, isDue: true},
		{lag: time.Second, lagBytes: -1, now: 98, isDue: true},
		{lag: time.Second, lagBytes: 110, now: 200, isDue: true},
		{lag: time.Second, lagBytes: 111, now: 200, deadline: 1099},
		{lag: -1, lagBytes: 111, now: 5000, deadline: Never},
		{lag: -1, lagBytes: -1, now: 5000, deadline: Never},
	} {
		v := leader(epochs(0, 0), 0, 100, 210)
		v.Policy.CopyLag = c.lag
		v.Policy.CopyLagBytes = c.lagBytes
		plan := New().Plan(v, c.now)
		if (plan.Upload != nil) != c.isDue || (plan.CopyLag.Segments == 1) != c.isDue || (!c.isDue && plan.Deadline != c.deadline) {
			t.Errorf("%+v: the plan is %+v", c, plan)
		}
	}
}

// KAFKA-16890, KAFKA-15168: the new leader rolled elsewhere, so its first upload overlaps.
func TestAnOverlapExpiresWithoutAGap(t *testing.T) {
	f := newFixture(t)
	first := f.upload(100, 0, 0)
	v := leader(epochs(0, 0, 1, 150), 60, 160, 170)
	f.expectPlan(v, 0, "start 0, upload 60-160")
	f.upload(160, 0, 60, 1, 150)
	v.Policy.Retention = time.Second
	f.expectPlan(v, 1100, "start 100, delete 0-100")
	f.remove(first)
	v.History.LogStart = 100
	f.expectPlan(v, 1100, "start 100")
	f.expectFind(v.History, 100, "60-160")
}

// Apache Kafka's RLMExpirationTask counts the uploaded local segments of a new leader twice.
func TestNoByteCountsTwiceTowardRetention(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	f.upload(200, 0, 100)
	f.upload(200, 0, 100)
	f.upload(300, 0, 200)
	v := leader(epochs(0, 0, 1, 310), 200, 300, 310)
	v.Policy.RetentionBytes = 211
	f.expectPlan(v, 0, "start 0")
	v.Policy.RetentionBytes = 210
	f.expectPlan(v, 0, "start 100, delete 0-100")
}

func TestRetentionByTimeStopsAtTheFirstSegmentThatIsKept(t *testing.T) {
	f := newFixture(t)
	future := f.segment(100, 0, 0)
	future.MaxTimestamp = math.MaxInt64 - 1
	f.record(future, remotelog.CopyStarted, remotelog.CopyFinished)
	f.upload(200, 0, 100)
	v := leader(epochs(0, 0), 200, 210)
	v.Policy.Retention = time.Second
	expect(t, "the deadline", f.expectPlan(v, day, "start 0").Deadline, Never)
}

// KAFKA-17062, KAFKA-17428, KAFKA-16511
func TestUnfinishedCopiesAndDeletionsDoNotCountAndAreCompleted(t *testing.T) {
	f := newFixture(t)
	f.record(f.upload(100, 0, 0), remotelog.DeleteStarted)
	f.upload(200, 0, 100)
	f.record(f.segment(300, 0, 200), remotelog.CopyStarted)
	v := leader(epochs(0, 0), 200, 300, 310)
	v.History.LogStart = 100
	v.Policy.RetentionBytes = 111
	plan := f.expectPlan(v, 0, "start 100, delete 0-100, upload 200-300")
	expect(t, "the remote size", plan.Remote, Amount{Segments: 1, Bytes: 100})
	f.upload(300, 0, 200)
	plan = f.expectPlan(v, 0, "start 100, delete 0-100 200-300")
	expect(t, "the deleted copy", plan.Delete[1].State, remotelog.CopyStarted)
}

// KAFKA-15351, KAFKA-15352: the new leader has not learned the log start of the old one.
func TestTheLogStartFollowsTheDeletionsOfAnotherLeader(t *testing.T) {
	f := newFixture(t)
	f.upload(200, 0, 100)
	v := leader(epochs(0, 0, 1, 210), 200, 210)
	f.expectPlan(v, 0, "start 0")
	f.remove(f.upload(100, 0, 0))
	f.expectPlan(v, 0, "start 100")
	f.expectPlan(leader(epochs(0, 0, 1, 210), 0, 100, 210), 0, "start 0, upload 0-100")
}

// KAFKA-15241
func TestAnotherHistoryIsDeletedOnlyOnCompleteEvidence(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	f.upload(200, 0, 100)
	f.upload(300, 0, 200)
	v := leader(epochs(0, 0, 1, 150), 160, 170)
	v.AllInSync = true
	f.expectPlan(v, 7*day, "start 0")
	f.upload(160, 1, 150)
	expect(t, "the deadline", f.expectPlan(v, 7*day-1, "start 0").Deadline, 7*day)
	f.expectPlan(v, 7*day, "start 0, delete 200-300")
	f.upload(150, 0, 100)
	f.expectPlan(v, 7*day, "start 0, delete 100-200 200-300")
	v.AllInSync = false
	f.expectPlan(v, 7*day, "start 0")
}

func TestSegmentsBeforeTheKnownEpochsAreKept(t *testing.T) {
	f := newFixture(t)
	f.upload(200, 1, 100)
	v := leader(epochs(1, 100), 200, 210)
	v.AllInSync = true
	f.expectPlan(v, 0, "start 100")
	f.upload(100, 0, 0)
	f.expectPlan(v, 7*day, "start 0")
	v.Policy.Retention = time.Second
	f.expectPlan(v, 1100, "start 100, delete 0-100")
}

func TestAReplacedLeaderDeletesNothing(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	f.upload(200, 0, 100, 1, 150)
	v := leader(epochs(0, 0), 500, 510)
	v.History.LogStart = 500
	expect(t, "the reason", f.expectPlan(v, 0, "start 500").Blocked, ErrNewerEpoch)
}

func TestALongListOfDeletionsIsCutButCounted(t *testing.T) {
	f, v := filled(t, 1000)
	v.History.LogStart = 900 * 100
	plan := f.Plan(v, 0)
	expect(t, "listed", len(plan.Delete), MaxDeletions)
	expect(t, "the lag", plan.DeleteLag, Amount{Segments: 900, Bytes: 900 * 100})
}

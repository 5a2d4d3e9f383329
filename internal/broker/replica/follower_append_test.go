package replica

import (
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// inManualFollower runs a test in which only broker 2 is up, and the test is its fetcher of a-0.
func inManualFollower(t *testing.T, test func(*cluster, *following)) {
	inCluster(t, 3, nil, func(c *cluster) {
		c.manual = true
		c.start(2)
		c.create("a", 1)
		test(c, c.partition(2).following)
	})
}

// leaderBatch is a batch as a leader has stored it.
func leaderBatch(base kafka.Offset, records int, epoch kafka.LeaderEpoch) []byte {
	b := record.Batch(batch(records, nil))
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(epoch)
	return b
}

func TestFollowerTakesFromAResponseOnlyWhatFitsItsLog(t *testing.T) {
	const unchanged = "start=0 0:0..1 hw=2"
	damaged := leaderBatch(2, 2, 0)
	damaged[len(damaged)-1] ^= 1
	for name, tc := range map[string]struct {
		in      fetcher.Fetched
		want    string
		refused bool
	}{
		"uncommitted records":              {in: fetcher.Fetched{Records: leaderBatch(2, 2, 0), HighWatermark: 2}, want: "start=0 0:0..1 0:2..3 hw=2"},
		"a high watermark beyond the end":  {in: fetcher.Fetched{HighWatermark: 9}, want: unchanged},
		"a lower high watermark":           {in: fetcher.Fetched{HighWatermark: 0}, want: unchanged},
		"a log start beyond the end":       {in: fetcher.Fetched{HighWatermark: 9, LogStart: 5}, want: "start=2 hw=2"},
		"a damaged batch":                  {in: fetcher.Fetched{Records: damaged, HighWatermark: 4}, want: unchanged, refused: true},
		"a batch of a later leader":        {in: fetcher.Fetched{Records: leaderBatch(2, 2, 1), HighWatermark: 4}, want: unchanged, refused: true},
		"a batch that overlaps the log":    {in: fetcher.Fetched{Records: leaderBatch(1, 2, 0), HighWatermark: 3}, want: unchanged, refused: true},
		"a batch that the log has already": {in: fetcher.Fetched{Records: leaderBatch(0, 2, 0), HighWatermark: 2}, want: unchanged, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			inManualFollower(t, func(c *cluster, f *following) {
				c.appendAsFollower(2, 2)
				_, err := f.Append(tc.in)
				expect(c.t, "refused", err != nil, tc.refused)
				expect(c.t, "log", c.show(2), tc.want)
			})
		})
	}
}

func TestTruncationOfASingleCommittedRecordIsKept(t *testing.T) {
	inManualFollower(t, func(c *cluster, f *following) {
		c.appendAsFollower(2, 2)
		c.appendAsFollower(2, 1)
		c.must(f.TruncateTo(2))
		c.expectKept(2, "committed 2..2")
	})
}

func TestTruncationThatFailsTakesItsDirectoryOffline(t *testing.T) {
	inManualFollower(t, func(c *cluster, f *following) {
		c.appendAsFollower(2, 2)
		c.appendAsFollower(2, 2)
		b := c.member(2)
		b.killed.Store(true)
		failOps(b.disk, func(op vfs.Op) bool { return op.Kind == vfs.OpTruncate })
		expect(c.t, "failed", f.TruncateTo(2) != nil, true)
		expect(c.t, "online", b.m.Dirs()[0].Online(), false)
	})
}

// The leader answers DeleteRecords on the strength of this report.
func TestFollowerReportsOnlyALogStartThatIsOnDisk(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		release := make(chan struct{})
		defer close(release)
		c.manual = true
		c.member(2).wrap = func(disk vfs.FS) vfs.FS { return blockedCheckpoint{FS: disk, release: release} }
		c.start(2)
		c.create("a", 1)
		c.appendAsFollower(2, 9)
		f := c.partition(2).following
		reported := func() kafka.Offset {
			c.publish()
			at, err := f.Position()
			c.must(err)
			return at.LogStart
		}
		for _, start := range []kafka.Offset{3, 6} {
			_, err := f.Append(fetcher.Fetched{HighWatermark: 9, LogStart: start})
			c.must(err)
			expect(c.t, "while it is being written", reported(), 0)
		}
		release <- struct{}{}
		expect(c.t, "after the first write", reported(), 3)
		release <- struct{}{}
		expect(c.t, "after the second", reported(), 6)
	})
}

func TestTruncationInsideABatchRemovesTheWholeBatch(t *testing.T) {
	for to, want := range map[kafka.Offset]kafka.Offset{1: 0, 2: 2, 3: 2, 4: 2, 5: 5} {
		inManualFollower(t, func(c *cluster, f *following) {
			c.appendAsFollower(2, 2)
			c.appendAsFollower(2, 3)
			c.must(f.TruncateTo(to))
			expect(c.t, "log end", c.snapshot(2).LogEnd(), want)
		})
	}
}

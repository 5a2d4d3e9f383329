package replica

import (
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

const followedTopic = kafka.RestoreFollowsKey + "=source"

// load imports a batch for each offset from first up to end at the leader of a-0. The records have one
// key, and are a year apart.
func (c *cluster) load(first, end kafka.Offset) {
	c.t.Helper()
	const year = 365 * 24 * 3600 * 1000
	for o := first; o < end; o++ {
		p := startImport(c.member(c.registration().Leader).m, importedAt(o, o, 1+int64(o)*year))
		p.wait(c.t)
		expect(c.t, "import", p.code(0), kafka.ErrNone)
	}
	c.run(100 * time.Millisecond)
}

// files lists the directory of a broker's replica of a-0, without indexes.
func (c *cluster) files(id kafka.BrokerID) string {
	return (&node{t: c.t, disks: map[string]vfs.FS{"/data": c.member(id).disk}}).files("/data/a-0")
}

func TestFollowedTopicIsCompactedWithoutASegmentForEachBatch(t *testing.T) {
	inRunningCluster(t, 3, []string{topicInRestore, followedTopic, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0"}, func(c *cluster) {
		c.load(0, 5)
		for _, b := range c.members {
			expect(c.t, "files after the load", c.files(b.id), "0.log")
		}
		c.run(followedSegmentAge)
		c.load(5, 7)
		c.run(time.Minute)
		c.expectReplicas("start=0 0:4..4 0:5..5 0:6..6 hw=7")
	})
}

func TestFollowedTopicLosesOnlyWhatIsBelowItsLogStart(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		settings := []string{topicInRestore, followedTopic, oneEach, "cleanup.policy=" + policy, "retention.bytes=1", "min.compaction.lag.ms=9000000000000"}
		inRunningCluster(t, 3, settings, func(c *cluster) {
			c.load(0, 3)
			c.run(time.Minute)
			c.expectReplicas("start=0 0:0..0 0:1..1 0:2..2 hw=3")
			for start, want := range []string{"1.log 1.snapshot 2.log 2.snapshot", "2.log 2.snapshot", "3.log 3.snapshot"} {
				c.deleteRecords(1, kafka.Offset(start+1))
				c.run(2 * time.Minute)
				for _, b := range c.members {
					expect(c.t, policy, c.files(b.id), want)
				}
			}
			c.load(3, 4)
			c.expectReplicas("start=3 0:3..3 hw=4")
		})
	}
}

func TestFollowedTopicNamesThePromotionInsteadOfARestore(t *testing.T) {
	n := newNode(t, oneDisk())
	n.create("a", 1, topicInRestore, followedTopic)
	n.start()
	defer n.close()
	refused := n.produce(AcksAll, put{topic: "a", records: keyed("k")})
	expect(t, "produce", refused.outcome(t), "NOT_LEADER_OR_FOLLOWER -1")
	for _, text := range []string{*refused.Appends[0].Out.ErrorMessage, n.m.Why("a")[0].Reasons[0].Text} {
		if !strings.Contains(text, "barnabas cluster promote") || strings.Contains(text, "delete the topic") {
			t.Errorf("the broker says: %s", text)
		}
	}
	n.replay(releaseRecord())
	expect(t, "the key without the hold", n.m.Why("a")[0].Facts.Follows, "")
}

package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/internal/remotelog"
)

type damagedReads struct{ remotelog.Reads }

func (damagedReads) Unreadable(remotelog.History) []remotelog.Damage {
	return []remotelog.Damage{{Last: 1, Err: errors.New("object a.log: damaged")}}
}

func TestWhyTellsUploadsFromWhatThisBrokerCanRead(t *testing.T) {
	withTieredNode(t, []string{tieredTopic}, func(n *tieredNode) {
		n.u.finish(0, 0, 2)
		time.Sleep(time.Second)
		n.u.with(func() { n.u.unconfirmed = true })
		n.m.Partition("a", 0).env.remote.Reads = damagedReads{}
		r := n.m.Why("a")[0].Facts.Remote
		expect(t, "gapless, uploaded and confirmed ends, and lag", fmt.Sprint(r.GaplessEnd, r.UploadedEnd, r.ConfirmedEnd, r.LagSegments), "2 2 0 2")
		failure := n.whyTiered("failure")
		expect(t, failure, strings.Contains(failure, "offsets 0 to 1 damaged or missing") && strings.HasSuffix(failure, "a.log: damaged"), true)

		n.u.with(func() { n.u.loss = errors.New("records are lost") })
		n.same("the parts", n.whyTiered("tiered"), "offsets 0 to 4 are local: 390 bytes in 5 segments; offsets 0 to 1 are in remote storage: 100 bytes in 1 segment")
		n.same("local retention", n.whyTiered("local-retention"), "local retention deletes nothing now, because records are lost")
	})
}

func TestLeadersThatWaitForRemoteStorageAreCounted(t *testing.T) {
	inRebuildCluster(t, 1, func(c rebuildCluster) {
		c.loseAll()
		c.store.fail(errors.New("a.indexes: the object does not exist"))
		c.start(1)
		c.change(1, 1)
		c.publish()
		c.run(time.Second)
		m := c.member(1).m
		expect(t, "leaders that have just begun to wait", m.RestoringLeaders(), 0)
		c.run(restoreLoggedAfter)
		c.expectUnavailable(1, "a.indexes")
		expect(t, "leaders that wait", m.RestoringLeaders(), 1)
		c.store.fail(nil)
		c.run(2 * lastRestorePause)
		expect(t, "leaders that wait afterwards", m.RestoringLeaders(), 0)
	})
}

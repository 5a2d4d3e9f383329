package replica

import (
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
)

func TestASyncOfAFollowerDoesNotDelayItsOtherPartitions(t *testing.T) {
	syncEach := "1"
	for name, createSynced := range map[string]func(c *cluster){
		"created with flush.messages=1": func(c *cluster) { c.create("a", 2, "flush.messages=1") },
		"changed to flush.messages=1": func(c *cluster) {
			c.create("a", 2)
			c.commit(&metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: "a", Name: "flush.messages", Value: &syncEach})
			c.publish()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 2, nil, func(c *cluster) {
				proceed := make(chan struct{})
				c.member(2).wrap = func(disk vfs.FS) vfs.FS { return slowSyncs{FS: disk, proceed: proceed, within: "/a-0/"} }
				c.start(1)
				c.start(2)
				c.create("b", 1)
				createSynced(c)
				c.run(2 * time.Second)
				slow := c.send(1, -1, put{topic: "a", partition: 0, records: batch(1, nil)})
				takes(t, 0, func() { c.send(1, -1, put{topic: "a", partition: 1, records: batch(1, nil)}).wait(t) })
				takes(t, 0, func() { c.send(1, -1, put{topic: "b", partition: 0, records: batch(1, nil)}).wait(t) })
				if isDone(slow.done) {
					t.Error("acknowledged before the follower had synced")
				}
				close(proceed)
				takes(t, 0, func() { slow.wait(t) })
				slow.must(t, 0)
			})
		})
	}
}

func TestNumReplicaFetchersAlsoLimitsTheFetchersOfSyncedPartitions(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		c.start(1)
		c.start(2)
		c.create("a", 30, "flush.messages=1")
		follower := c.member(2).m
		if n := follower.FetcherStats().Fetchers; n != syncedFetchers {
			t.Errorf("%d fetchers by default", n)
		}
		next, problems := c.config.With(config.Dynamic{Default: map[string]string{"num.replica.fetchers": "1"}})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		follower.SetConfig(next)
		if n := follower.FetcherStats().Fetchers; n != 1 {
			t.Errorf("%d fetchers with num.replica.fetchers=1", n)
		}
		c.produce(1, -1, batch(1, nil))
	})
}

func TestAFollowerWithAFastDiskChangesToOneSyncedFetcher(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		c.start(1)
		c.start(2)
		c.create("a", 30, "flush.messages=1")
		for range syncSample + 10 { // replication goes on after the change
			c.produce(1, -1, batch(1, nil))
		}
		if n := c.member(2).m.FetcherStats().Fetchers; n != 1 {
			t.Errorf("%d fetchers after syncs that took no time", n)
		}
	})
}

func TestADiskIsFastIfHalfOfASampleIs(t *testing.T) {
	var count fetcherCount
	sample := func(fast int) (changes int) {
		for i := range syncSample {
			took := fastSync
			if i < fast {
				took--
			}
			if count.noteSync(took) {
				changes++
			}
		}
		return changes
	}
	for i, step := range []struct {
		fastSyncs, changes int
		fastDisk           bool
	}{
		{fastSyncs: syncSample/2 - 1},
		{fastSyncs: syncSample/2 - 1}, // samples do not add up
		{fastSyncs: syncSample / 2, changes: 1, fastDisk: true},
		{fastSyncs: 0, fastDisk: true},
		{fastSyncs: syncSample, fastDisk: true},
	} {
		changes := sample(step.fastSyncs)
		if changes != step.changes || count.fastDisk.Load() != step.fastDisk {
			t.Errorf("sample %d: %d changes, and a fast disk is %v; want %+v", i, changes, count.fastDisk.Load(), step)
		}
	}
}

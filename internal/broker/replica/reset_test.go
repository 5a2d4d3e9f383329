package replica

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// resetRecords are the controller's records for a reset of a-0.
func resetRecords(img *image.Image) []metarec.Message {
	p := img.Topics.Partition(topicID("a"), 0)
	bump := metarec.NewPartitionChangeRecord()
	bump.TopicID = topicID("a")
	bump.PartitionID = 0
	bump.Leader = p.Leader
	key := &metarec.ConfigRecord{
		ResourceType: int8(image.TopicResource), ResourceName: "a", Name: kafka.RestoreFirstEpochKey(0), Value: new(fmt.Sprint(p.LeaderEpoch + 1)),
	}
	return []metarec.Message{key, bump}
}

func inFollowedCluster(t *testing.T, n int, test func(*cluster)) {
	inRunningCluster(t, n, []string{topicInRestore, followedTopic, oneEach, "retention.ms=-1"}, test)
}

func (c *cluster) reset() {
	c.commit(resetRecords(c.img)...)
	c.publish()
}

func (c *cluster) release() {
	c.commit(releaseRecord())
	c.publish()
}

// dropOut takes a broker that has stopped out of the ISR, and elects another one if it was the leader.
func (c *cluster) dropOut(id kafka.BrokerID) {
	isr := slices.DeleteFunc(slices.Clone(c.registration().ISR), func(member kafka.BrokerID) bool { return member == id })
	leader := keepLeader
	if c.registration().Leader == id {
		leader = isr[0]
	}
	c.change(leader, isr...)
	c.publish()
}

// startAndJoin starts a broker, and lets it join the ISR.
func (c *cluster) startAndJoin(id kafka.BrokerID) {
	c.t.Helper()
	c.start(id)
	c.publish()
	c.run(2 * time.Second)
	if !slices.Contains(c.registration().ISR, id) {
		c.t.Fatalf("broker %d has not joined the ISR", id)
	}
}

// expectNoLossReported checks that no broker has kept records or reported a loss.
func (c *cluster) expectNoLossReported() {
	c.t.Helper()
	for _, b := range c.members {
		expect(c.t, "kept files", c.keptFiles(b.id), "")
		for _, text := range []string{"level=ERROR", "may have lost records", "has no effect"} {
			c.expectLogged(b.id, 0, text)
		}
		expect(c.t, "losses", len(b.m.Losses()["/data"]), 0)
	}
}

func TestResetEmptiesEveryReplicaOnce(t *testing.T) {
	inFollowedCluster(t, 3, func(c *cluster) {
		c.load(0, 6)
		c.deleteRecords(1, 4)
		c.run(time.Minute)
		c.reset()
		c.expectReplicas("start=0 hw=0")
		c.load(0, 2)
		c.change(2, 1, 2, 3)
		c.publish()
		c.stop(1)
		c.start(1)
		c.release()
		c.run(2 * time.Minute)
		c.expectReplicas("start=0 1:0..0 1:1..1 hw=2")
		for _, b := range c.members {
			c.expectLogged(b.id, 1, "emptied a log")
			expect(c.t, "old segments are left", strings.Contains(c.files(b.id), "4.log"), false)
		}
		c.expectNoLossReported()
	})
}

func TestReplicaThatMissedAResetIsEmptiedWhenItReturns(t *testing.T) {
	// The old log has the offsets from start up to 6. With a start of 6, only its end is left.
	for _, start := range []kafka.Offset{0, 4, 6} {
		for _, end := range []kafka.Offset{0, 2, 8} {
			for _, released := range []bool{false, true} {
				t.Run(fmt.Sprint(start, end, released), func(t *testing.T) {
					inFollowedCluster(t, 3, func(c *cluster) {
						c.load(0, 6)
						c.deleteRecords(1, start)
						c.run(time.Minute)
						c.stop(1)
						c.dropOut(1)
						c.reset()
						c.load(0, end)
						want := c.show(2)
						if released {
							c.release()
						}
						c.startAndJoin(1)
						c.change(1, 1, 2, 3)
						c.publish()
						c.run(time.Second)
						c.expectReplicas(want)
						c.expectNoLossReported()
					})
				})
			}
		}
	}
}

func TestReplicaThatMissedAResetIsEmptiedBeforeItLeads(t *testing.T) {
	inFollowedCluster(t, 2, func(c *cluster) {
		c.load(0, 3)
		c.stop(2)
		c.reset()
		c.stop(1)
		c.dropOut(1)
		c.start(2)
		expect(c.t, "the end", startImport(c.member(2).m).outcome(c.t), "NONE 0")
	})
}

func TestPowerCutAtEveryStepOfAReset(t *testing.T) {
	for _, start := range []kafka.Offset{0, 3, 5} {
		inFollowedCluster(t, 2, func(c *cluster) {
			c.load(0, 5)
			c.deleteRecords(1, start)
			c.run(time.Minute)
			c.stop(2)
			c.dropOut(2)
			cuts := rebuildCluster{cluster: c}.cutsDuring(2, c.reset)
			c.load(0, 2)
			c.release()
			for _, left := range cuts {
				c.crash(2, left)
				c.dropOut(2)
				c.startAndJoin(2)
				c.expectReplicas("start=0 1:0..0 1:1..1 hw=2")
				c.expectNoLossReported()
			}
		})
	}
}

// A log without records has no epochs after a restart. Its offsets must not be used again.
func TestEndOfALogWithoutRecordsSurvivesAnEarlierReset(t *testing.T) {
	inFollowedCluster(t, 1, func(c *cluster) {
		c.load(0, 5)
		before := c.img
		c.reset()
		c.run(time.Minute)
		c.load(0, 3)
		c.deleteRecords(1, 3)
		c.run(time.Minute)
		c.cutPower(1)
		c.start(1)
		c.expectReplicas("start=3 hw=3")

		// The broker starts with metadata from before the reset, and stores its checkpoints.
		c.stop(1)
		c.img = before
		c.start(1)
		c.run(time.Minute)
		c.reset()
		c.expectReplicas("start=3 hw=3")

		c.release()
		c.stop(1)
		c.must(c.member(1).disk.Remove("/data/" + string(logdir.CommittedBatches)))
		c.start(1)
		c.expectReplicas("start=3 hw=3")
	})
}

func TestMovedReplicaRemembersItsReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := moveNode(t, vfs.NewMem(nil), 0, topicInRestore, followedTopic)
		n.replay(resetRecords(n.img)...)
		synctest.Wait()
		expect(t, "import", startImport(n.m, importedAt(0, 4, 1)).outcome(t), "NONE 0")
		expect(t, "DeleteRecords", n.deleteRecords("a", 0, 5), "NONE 5")
		time.Sleep(10 * time.Minute)
		n.lead("a", 0, kafka.NoBroker) // a leader's log would have an epoch
		n.close()
		n.start()
		synctest.Wait()
		n.moveTo("/data2")
		n.finishMove()
		n.close()
		n.start()
		defer n.close()
		synctest.Wait()
		n.lead("a", 0, self)
		expect(t, "the end", n.layout()+" "+startImport(n.m).outcome(t), "/data2/a-0 NONE 5")
	})
}

func TestResetWaitsForSpace(t *testing.T) {
	inFollowedCluster(t, 1, func(c *cluster) {
		c.load(0, 3)
		disk := c.member(1).disk
		disk.SetCapacity(disk.Used())
		c.reset()
		c.run(5 * time.Second)
		expect(c.t, "on a full disk", startImport(c.member(1).m).outcome(c.t), "NOT_LEADER_OR_FOLLOWER -1")
		disk.SetCapacity(1 << 40)
		c.run(5 * time.Second)
		expect(c.t, "with space", startImport(c.member(1).m).outcome(c.t), "NONE 0")
	})
}

func TestResetsAmongCrashesAndElections(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inFollowedCluster(t, 3, func(c *cluster) {
				random := rand.New(rand.NewPCG(seed, 0))
				var start, end kafka.Offset
				var first kafka.LeaderEpoch
				for range 40 {
					isr := c.registration().ISR
					switch id := kafka.BrokerID(1 + random.IntN(3)); random.IntN(6) {
					case 0:
						c.reset()
						start = 0
						end = 0
						first = c.registration().LeaderEpoch
					case 1, 2:
						c.load(end, end+2)
						end += 2
					case 3:
						start = max(start, end-kafka.Offset(random.IntN(2)))
						c.raiseStart(start)
					case 4:
						c.change(isr[random.IntN(len(isr))], isr...)
						c.publish()
					default:
						if c.member(id).m == nil {
							c.startAndJoin(id)
						} else if len(isr) > 1 {
							c.kill(id)
							c.dropOut(id)
						}
					}
					c.run(time.Duration(1+random.IntN(3)) * time.Second)
					for _, id := range c.registration().ISR {
						s := c.snapshot(id)
						expect(c.t, fmt.Sprint("the offsets of broker ", id), fmt.Sprint(s.LogStart(), s.LogEnd()), fmt.Sprint(start, end))
						if batches := c.batches(id); len(batches) > 0 && batches[0].LeaderEpoch() < first {
							c.t.Fatalf("broker %d has %s after a reset in epoch %d", id, c.show(id), first)
						}
					}
				}
			})
		})
	}
}

// raiseStart deletes records at the leader of a-0, and does not wait for absent followers.
func (c *cluster) raiseStart(to kafka.Offset) {
	c.member(c.registration().Leader).m.DeleteRecords([]RecordDeletion{{Topic: "a", Offset: to, Timeout: time.Second}}, func() {})
}

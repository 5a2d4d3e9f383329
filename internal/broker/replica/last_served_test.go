package replica

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"barnabas/internal/protocol/kafka"
)

// A broker sees some of the registrations that a controller makes.
func TestLastServedEpochIsNeverTooLowAndExactWithoutGaps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := registration{leader: 1}
		seen := registration{
			PartitionEpoch: -1,
			LeaderEpoch:    kafka.NoLeaderEpoch}
		var served kafka.LeaderEpoch
		exact := true
		for range 12 {
			if rapid.IntRange(0, 3).Draw(t, "seen") > 0 {
				known := lastServedAfter(seen, now)
				seen = now
				seen.lastServed = known
				if known < served || (exact && known != served) {
					t.Fatalf("at %+v it is %d, want %d", now, known, served)
				}
			} else {
				exact = false
			}
			now.PartitionEpoch++
			switch step := rapid.IntRange(0, 3).Draw(t, "step"); {
			case step == 0: // the ISR changes
			case now.leader == kafka.NoBroker:
				now.leader = 1
				now.LeaderEpoch++
				if step > 1 {
					now.Recovery = kafka.Recovering
				}
			case step == 1:
				now.leader = kafka.NoBroker
				now.LeaderEpoch++
			case step == 2:
				now.LeaderEpoch++ // a failover or a handover
			default:
				now.Recovery = kafka.Recovered
			}
			if now.leader != kafka.NoBroker && now.Recovery == kafka.Recovered {
				served = now.LeaderEpoch
			}
		}
	})
}

// Both brokers were killed with records that were never committed. Broker 2 led last.
func TestRecordsOfTheLastLeaderThatServedWinHoweverOftenItIsElected(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.diverge(1, 1, 2)
		c.kill(2)
		c.depose(true)
		c.start(1)
		c.start(2)
		for range 3 {
			c.electRecovering(2)
			c.expectProposal(time.Second, 2, kafka.Recovered)
			c.depose(true)
		}
	})
}

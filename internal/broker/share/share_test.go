package share

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/share/inflight"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/protocol/sharestate"
	"barnabas/internal/remotelog"
)

// KAFKA-19436, KAFKA-19463, KAFKA-19476.
func TestAnAcknowledgementWaitsForItsCommit(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(5)
	a := b.member("a")
	a.send(from(0)).want("0:0-4#1")
	b.store.hold()
	pending := a.send(ack(0, 4, inflight.Accept), onlyAcks)
	b.awaitWrite()
	other := b.member("b").send(from(0), waiting).parked()
	b.pass(lockDuration)
	if len(pending.done) > 0 {
		t.Fatal("the response came before the commit")
	}
	b.finishWrite(kafka.ErrNone)
	pending.want("")
	b.logs[0].append(1)
	other.want("0:5-5#1")
}

func TestAFailedWriteIsReportedAndRepeated(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(5)
	a := b.member("a")
	a.send(from(0)).want("0:0-4#1")
	b.store.hold()
	pending := a.send(ack(0, 4, inflight.Accept), onlyAcks, closing)
	b.finishWrite(kafka.ErrRequestTimedOut)
	pending.want("0:ack:COORDINATOR_NOT_AVAILABLE")
	testwait.Until(b.t, "the write is repeated", func() bool {
		b.pass(retryDelay)
		return b.store.state(0).Start == 5
	})
	testwait.Until(b.t, "the share partition leaves memory", func() bool { return b.Stats().Partitions == 0 })
}

func TestTheChosenStartIsStoredBeforeTheFirstDelivery(t *testing.T) {
	b := newBench(t)
	b.group.Reset = config.ResetLatest
	b.logs[0].append(5)
	b.store.hold()
	fetch := b.member("a").send(from(0), waiting)
	b.awaitWrite()
	b.logs[0].append(2)
	fetch.parked()
	if b.Stats().Delivered > 0 {
		t.Fatal("records were delivered before the start was stored")
	}
	b.finishWrite(kafka.ErrNone)
	fetch.want("0:5-6#1")
	if start := b.store.state(0).Start; start != 5 {
		t.Errorf("the stored start is %d", start)
	}
}

func TestAResetIsNoticedBeforeTheNextDelivery(t *testing.T) {
	for name, reset := range map[string]sharestate.State{
		"back":                      {StateEpoch: 3, Start: 2},
		"forward":                   {StateEpoch: 3, Start: 12},
		"to the same offset":        {StateEpoch: 3, Start: 5},
		"group deleted, same epoch": {StateEpoch: 2, Start: sharestate.NoStart},
	} {
		for _, reader := range []string{"a new member", "a member that was away"} {
			t.Run(name+"/"+reader, func(t *testing.T) {
				b := newBench(t)
				b.logs[0].append(15)
				old := b.member("old") // its session keeps the share partition in memory
				old.send(from(0)).want("0:0-14#1")
				old.send(ack(0, 4, inflight.Accept), onlyAcks).want("")
				b.store.initialize(0, reset.StateEpoch, reset.Start)
				next := b.member("new")
				if reader == "a member that was away" {
					next = old
					b.pass(awayLimit + time.Second)
				}
				next.send(from(0)).want(fmt.Sprintf("0:%d-14#1", max(0, reset.Start)))
			})
		}
	}
}

// The coordinator accepts a state epoch above its own, and those of a deleted group start again.
func TestAnExpiredLockWritesNothingToAGroupThatWasCreatedAgain(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(10)
	old := b.member("old")
	old.send(from(0)).want("0:0-9#1")
	old.send(ack(0, 4, inflight.Accept), onlyAcks).want("")
	b.store.initialize(0, 1, sharestate.NoStart)
	b.pass(lockDuration)
	testwait.Until(b.t, "the locks end", func() bool { return b.Stats().LockTimeouts == 5 })
	b.member("new").send(from(0)).want("0:0-9#1")
}

func TestAFencedWriteFailsItsAcknowledgementsAndReloads(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(5)
	a := b.member("a")
	a.send(from(0)).want("0:0-4#1")
	b.store.initialize(0, 3, 1)
	a.send(ack(0, 4, inflight.Accept), onlyAcks).want("0:ack:NOT_LEADER_OR_FOLLOWER")
	fetch := a.send(waiting).parked()
	b.pass(retryDelay)
	fetch.want("0:1-4#1")
}

func TestAJoiningMemberLeavesTheLocksOfOthersAlone(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(5, 5)
	a := b.member("a")
	a.send(from(0), atMost(5)).want("0:0-4#1")
	a.send(ack(1, 2, inflight.Accept), onlyAcks).want("")
	b.member("b").send(from(0)).want("0:5-9#1")
	a.send(ack(0, 0, inflight.Accept), onlyAcks).want("")
	testwait.Equal(t, "the loads", 1, func() int64 { return b.Stats().Loads })
}

func TestTheEndOfTheLeadershipEndsAllWaits(t *testing.T) {
	b := newBench(t)
	log := b.logs[0]
	log.append(5)
	a := b.member("a")
	a.send(from(0)).want("0:0-4#1")
	fetch := b.member("b").send(from(0), waiting).parked()
	b.store.hold()
	pending := a.send(ack(0, 1, inflight.Accept), onlyAcks)
	b.awaitWrite()
	log.change(func() { log.deposed = true })
	fetch.want("0:NOT_LEADER_OR_FOLLOWER")
	pending.want("0:ack:NOT_LEADER_OR_FOLLOWER")

	// The write of the old leadership ends before the state is read again.
	log.change(func() {
		log.deposed = false
		log.epoch++
	})
	again := a.send(waiting).parked()
	b.finishWrite(kafka.ErrNone)
	again.want("0:2-4#1")
}

func TestLocksExpireUnlessTheyAreRenewed(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(4)
	a := b.member("a")
	a.send(from(0)).want("0:0-3#1")
	other := b.member("b")
	fetch := other.send(from(0), waiting).parked()
	b.pass(lockDuration / 2)
	a.send(ack(0, 1, inflight.Renew), func(r *Request) { r.Renew = true }).want("")
	b.pass(lockDuration / 2)
	fetch.want("0:2-3#2")
	fetch = other.send(ack(2, 3, inflight.Accept), waiting).parked()
	b.pass(lockDuration / 2)
	fetch.want("0:0-1#2")
	testwait.Until(b.t, "the counters", func() bool {
		st := b.Stats()
		return st.LockTimeouts == 4 && st.Redelivered == 4 && st.Renewed == 2 && st.Accepted == 2 && st.Acquired == 2
	})
}

func TestOneBatchWakesOneOfManyFetchesInTurn(t *testing.T) {
	b := newBench(t)
	var members []*member
	var fetches []*call
	for i := range 100 {
		members = append(members, b.member(fmt.Sprint(i)))
		members[i].send(from(0)).want("")
		fetches = append(fetches, members[i].send(waiting).parked())
	}
	for i := range 200 {
		b.logs[0].append(1)
		fetches[i%100].want(fmt.Sprintf("0:%d-%d#1", i, i))
		fetches[i%100] = members[i%100].send(ack(kafka.Offset(i), kafka.Offset(i), inflight.Accept), waiting).parked()
	}
	if reads := b.logs[0].readCount(); reads != 200 {
		t.Errorf("%d reads for 200 batches", reads)
	}
}

func TestAFullWindowOpensWhenTheStartMoves(t *testing.T) {
	b := newBench(t)
	b.group.MaxRecordLocks = 10
	b.logs[0].append(10, 10)
	a := b.member("a")
	a.send(from(0)).want("0:0-9#1")
	fetch := b.member("b").send(from(0), waiting).parked()
	b.store.hold()
	pending := a.send(ack(0, 9, inflight.Accept), onlyAcks)
	fetch.want("0:10-19#1")
	b.awaitWrite()
	b.finishWrite(kafka.ErrNone)
	pending.want("")
}

func TestMinBytesCountsAllPartitionsAndEndsAtMaxWait(t *testing.T) {
	b := newBench(t)
	a := b.member("a")
	a.send(from(0, 1)).want("")
	minBytes := func(r *Request) { r.Fetch.MinBytes = 1000 }
	b.logs[0].append(5)
	fetch := a.send(waiting, minBytes).parked()
	b.logs[1].append(1)
	fetch.parked()
	if b.Stats().Delivered > 0 {
		t.Fatal("records were acquired below MinBytes")
	}
	b.logs[1].append(4)
	fetch.want("0:0-4#1 1:0-4#1")

	b.logs[0].append(1)
	fetch = a.send(minBytes, func(r *Request) { r.Fetch.MaxWait = time.Second }).parked()
	b.pass(time.Second)
	fetch.want("0:5-5#1")
}

// KAFKA-19823, KAFKA-18936.
func TestALimitOfOneByteServesEachPartitionInTurn(t *testing.T) {
	b := newBench(t)
	for _, log := range b.logs {
		log.append(2, 2)
	}
	a := b.member("a")
	for i := range 6 {
		first := i / 3 * 2
		a.send(from(0, 1, 2), func(r *Request) { r.Fetch.MaxBytes = 1 }).want(fmt.Sprintf("%d:%d-%d#1", i%3, first, first+1))
	}
}

func TestOnlyBatchesWithAcquiredRecordsAreSent(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(2, 2, 2)
	a := b.member("a")
	a.send(from(0)).want("0:0-5#1")
	a.send(ack(1, 1, inflight.Release), onlyAcks).want("")
	b.logs[0].append(2, 2)
	var bases []kafka.Offset
	for _, piece := range a.send(atMost(3)).want("0:1-1#2 0:6-7#1").Results[0].Records {
		for rest := piece.Bytes; len(rest) > 0; {
			batch, after, err := record.Next(rest)
			if err != nil {
				t.Fatal(err)
			}
			bases = append(bases, batch.BaseOffset())
			rest = after
		}
	}
	if !slices.Equal(bases, []kafka.Offset{0, 6}) {
		t.Errorf("the response has the batches at %v", bases)
	}
}

func TestTheStartPassesACompactedEnd(t *testing.T) {
	b := newBench(t)
	log := b.logs[0]
	log.append(2)
	log.change(func() { log.end = 9000 })
	a := b.member("a")
	a.send(from(0)).want("0:0-1#1")
	a.send(ack(0, 1, inflight.Accept)).want("")
	testwait.Until(b.t, "the start is at the end", func() bool { return b.store.state(0).Start == 9000 })
}

func TestADamagedHeaderArchivesNothing(t *testing.T) {
	b := newBench(t)
	log := b.logs[0]
	log.append(2, 2, 2)
	log.batches[1].SetBaseOffset(1)
	a := b.member("a")
	a.send(from(0)).want("0:0-1#1")
	log.change(func() { log.batches[1].SetBaseOffset(5) })
	a.send(ack(0, 1, inflight.Accept)).want("0:CORRUPT_MESSAGE")
	if start := b.store.state(0).Start; start != 2 {
		t.Errorf("the start is %d", start)
	}
}

func TestAPendingRemoteReadDelaysNothingElse(t *testing.T) {
	b := newBench(t)
	log := b.logs[0]
	log.append(2, 2)
	a := b.member("a")
	a.send(from(0), atMost(2)).want("0:0-1#1")
	log.change(func() { log.failure = remotelog.ErrPending })
	fetch := b.member("b").send(from(0), waiting).parked()
	b.logs[1].append(1)
	a.send(ack(0, 1, inflight.Accept), from(1)).want("1:0-0#1")
	log.mu.Lock()
	log.failure = nil
	log.mu.Unlock()
	b.pass(retryDelay)
	fetch.want("0:2-3#1")
}

func TestAFetchWaitsForAnUnavailableCoordinatorAndFailsWithoutState(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(1)
	b.store.failReads(kafka.ErrInvalidRequest)
	a := b.member("a")
	a.send(from(0), waiting).want("0:UNKNOWN_SERVER_ERROR")
	b.store.failReads(kafka.ErrCoordinatorLoadInProgress)
	b.pass(retryDelay)
	fetch := a.send(waiting).parked()
	reports, err := b.Explain(t.Context(), "g")
	if err != nil || len(reports) != 1 || reports[0].Loaded || reports[0].StoreFailure.Code != kafka.ErrCoordinatorLoadInProgress {
		t.Fatalf("%+v, %v", reports, err)
	}
	b.store.failReads(kafka.ErrNone)
	b.pass(retryDelay)
	fetch.want("0:0-0#1")
}

func TestASessionThatEndsReleasesItsRecordsAndAcquiresNoMore(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(2)
	a := b.member("a")
	a.send(from(0)).want("0:0-1#1")
	fetch := a.send(waiting).parked()
	a.disconnect()
	fetch.want("")
	other := b.member("b")
	other.send(from(0), waiting).want("0:0-1#2")
	other.send(ack(0, 0, inflight.Accept), onlyAcks, closing).want("")
	b.member("c").send(from(0)).want("0:1-1#3")
}

// KAFKA-19950, where the release of the old session is still on its way when the new one acquires.
func TestALateReleaseSparesTheRecordsOfTheNextSession(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(2, 2)
	b.member("a").send(from(0), atMost(2)).want("0:0-1#1")
	b.mu.Lock()
	slots := b.removeLocked(b.sessions[sessionKey{group: "g", member: "a"}])
	b.mu.Unlock()
	a := b.member("a")
	a.send(from(0)).want("0:2-3#1")
	slots[0].leave(releaseLocks, nil)
	a.send(ack(2, 3, inflight.Accept), onlyAcks).want("")
}

func TestLimitsOfSessionsAndPartitions(t *testing.T) {
	b := newBench(t, func(o *Options) {
		o.MaxSessions = 2
		o.MaxSessionPartitions = 4
		o.MaxPartitions = 2
	})
	refused := func(c *call) {
		t.Helper()
		b.pass(time.Millisecond)
		c.want("SHARE_SESSION_LIMIT_REACHED")
	}
	a := b.member("a")
	a.send(from(0, 1, 2)).want("2:SHARE_SESSION_LIMIT_REACHED")
	other := b.member("b")
	other.send(from(0)).want("")
	refused(b.member("c").send())
	b.member("a").send(from(0, 1, 2)).want("2:SHARE_SESSION_LIMIT_REACHED") // a session may be opened again
	refused(other.send(from(1)))
	other.send().want("SHARE_SESSION_NOT_FOUND")
	b.member("c").send(from(0)).want("")
}

func TestAnIdleSharePartitionHasNoTimer(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(1)
	a := b.member("a")
	a.send(from(0)).want("0:0-0#1")
	a.send(ack(0, 0, inflight.Accept)).want("")
	b.pass(lockDuration)
	if _, err := b.Explain(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if at, pending := b.wheel.Next(); pending {
		t.Errorf("a timer is set for %v", at)
	}
	a.send(func(r *Request) { r.Fetch.Forgotten = []ID{{}} }).want("")
	testwait.Until(b.t, "nothing is left", func() bool { return b.Stats().Partitions+b.Stats().SessionPartitions == 0 })
}

// Members fetch, release and reconnect while records arrive. The clock stands still, so a lost
// wake-up or a deadlock (KAFKA-20505) leaves records undelivered.
func TestConcurrentMembersAcceptEachRecordOnce(t *testing.T) {
	const perPartition = 900
	b := newBench(t)
	b.group.MaxRecordLocks = 20
	b.group.DeliveryLimit = 1000
	var accepted [3][perPartition]atomic.Int32
	var total atomic.Int32
	var members sync.WaitGroup
	for i := range 12 {
		members.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(i)))
			m := b.member(fmt.Sprint(i))
			options := []option{from(0, 1, 2)}
			var accepts []Named
			for !b.closed.Load() {
				r := <-m.send(append(options, waiting, atMost(1+random.IntN(9)))...).done
				options = nil
				accepts = accepts[:0]
				if random.IntN(20) == 0 {
					m.disconnect()
					m = b.member(m.id + "+")
					options = []option{from(0, 1, 2)}
					continue
				}
				for _, result := range r.Results {
					named := Named{ID: result.ID}
					for _, a := range result.Acquired {
						named.Acks = append(named.Acks, inflight.Ack{First: a.First, Last: a.Last, Types: []int8{inflight.Accept}})
					}
					if random.IntN(5) > 0 {
						accepts = append(accepts, named)
						continue
					}
					for j := range named.Acks {
						named.Acks[j].Types[0] = inflight.Release
					}
					options = append(options, func(r *Request) { r.Partitions = append(r.Partitions, named) })
				}
				for _, result := range (<-m.send(onlyAcks, func(r *Request) { r.Partitions = accepts }).done).Results {
					if result.Ack.Code != kafka.ErrNone {
						t.Errorf("%+v", result.Ack)
					}
				}
				for _, named := range accepts {
					for _, a := range named.Acks {
						for o := a.First; o <= a.Last; o++ {
							if accepted[named.Partition][o].Add(1) > 1 {
								t.Errorf("offset %d of partition %d was accepted twice", o, named.Partition)
							}
							total.Add(1)
						}
					}
				}
			}
		})
	}
	for i := range perPartition {
		b.logs[i%3].append(3)
	}
	testwait.Until(b.t, "all records are accepted", func() bool { return total.Load() >= 3*perPartition })
	b.Close()
	members.Wait()
}

package replica

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// leading starts a node that leads the partitions of topic "a", with replicas 1, 2 and 3
// in sync. Broker n has epoch 100+n and rack "rack-n". The controller accepts every
// proposal. Settings with the prefix "broker:" are the node's, the others the topic's.
func leading(t *testing.T, partitions int, settings ...string) *node {
	return leadingOn(t, vfs.NewMem(nil), partitions, settings...)
}

func leadingOn(t *testing.T, disk vfs.FS, partitions int, settings ...string) *node {
	var ofNode, ofTopic []string
	for _, s := range settings {
		if key, ok := strings.CutPrefix(s, "broker:"); ok {
			ofNode = append(ofNode, key)
		} else {
			ofTopic = append(ofTopic, s)
		}
	}
	n := newNode(t, map[string]vfs.FS{"/data": disk}, ofNode...)
	n.answer = func(q *kmsgAlter) (*kmsgAltered, error) { return alteredAs(q, kafka.ErrNone), nil }
	for id := range kafka.BrokerID(3) {
		n.registerFollower(id+1, kafka.BrokerEpoch(101+id), false)
	}
	n.createReplicated("a", partitions, ofTopic...)
	n.start()
	t.Cleanup(n.close)
	return n
}

func (n *node) createReplicated(name string, partitions int, settings ...string) {
	records := topicRecords(name, partitions, settings...)
	for _, r := range records {
		if p, ok := r.(*metarec.PartitionRecord); ok {
			p.Replicas = []kafka.BrokerID{1, 2, 3}
			p.Isr = []kafka.BrokerID{1, 2, 3}
			p.Directories = make([]kafka.UUID, 3)
		}
	}
	n.replay(records...)
}

func (n *node) registerFollower(id kafka.BrokerID, epoch kafka.BrokerEpoch, fenced bool) {
	r := metarec.NewRegisterBrokerRecord()
	rack := fmt.Sprintf("rack-%d", id)
	r.BrokerID = id
	r.BrokerEpoch = epoch
	r.Fenced = fenced
	r.Rack = &rack
	r.EndPoints = []metarec.BrokerEndpoint{{Name: "CLIENT", Host: "localhost", Port: 9092}}
	n.replay(r)
}

func (n *node) changeISR(partition int32, isr ...kafka.BrokerID) {
	r := metarec.NewPartitionChangeRecord()
	r.TopicID = topicID("a")
	r.PartitionID = partition
	r.Isr = isr
	n.replay(r)
}

// proposals lists the ISRs of the AlterPartition requests so far, one string a request.
func (n *node) proposals() string {
	var requests []string
	for _, q := range n.asked() {
		var parts []string
		for _, p := range q.Topics[0].Partitions {
			parts = append(parts, fmt.Sprintf("%d:%v", p.Partition, p.NewISR))
		}
		requests = append(requests, strings.Join(parts, " "))
	}
	return strings.Join(requests, "; ")
}

// puller sends the fetches of a follower in one session.
type puller struct {
	n           *node
	id          int32
	brokerEpoch int64
	logStart    int64
	options     fetchOptions
	edit        func(*kmsg.FetchRequest)
}

func (n *node) puller(id int32) *puller { return &puller{n: n, id: id, brokerEpoch: int64(100 + id)} }

// send sends a fetch and returns when it is answered or parked.
func (p *puller) send(wait time.Duration, parts ...from) *fetched {
	o := p.options
	o.version = or(o.version, 18)
	o.wait = wait
	f := newFetch(o, parts...)
	f.ClusterID = "here"
	f.Request.ReplicaState.ID = p.id
	f.Request.ReplicaState.Epoch = p.brokerEpoch
	if o.version < 15 {
		f.Request.ReplicaID = p.id
	}
	for i := range f.Request.Topics {
		f.Request.Topics[i].Partitions[0].LogStartOffset = p.logStart
	}
	if p.edit != nil {
		p.edit(f.Request)
	}
	p.n.m.Fetch(&f.Fetch)
	synctest.Wait()
	return f
}

// receive waits for the response and moves the session on.
func (p *puller) receive(f *fetched) string {
	p.n.t.Helper()
	f.wait(p.n.t)
	p.options.id = f.answer.Response.SessionID
	if p.options.id == 0 {
		p.options.epoch = 0
	} else {
		p.options.epoch++
	}
	return f.show()
}

func (p *puller) pull(parts ...from) string {
	p.n.t.Helper()
	return p.receive(p.send(0, parts...))
}

func (n *node) appendAll(partition int32, records int) *produced {
	p := newProduce(AcksAll, time.Hour, put{topic: "a", partition: partition, records: batch(records, nil)})
	n.m.Produce([]*Produce{&p.Produce})
	return p
}

func isDone(done <-chan struct{}) bool {
	synctest.Wait()
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func a0(offset int64) from { return from{topic: "a", partition: 0, offset: offset} }

func TestFollowersCommitWhatIsAppended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		two := n.puller(2)
		three := n.puller(3)
		three.options.version = 12
		three.options.committed = true
		expect(t, "first fetch", two.pull(a0(0)), "a-0 hw=0")
		parked := two.send(longWait)
		consumer := newFetch(fetchOptions{wait: longWait}, a0(0))
		n.m.Fetch(&consumer.Fetch)

		p := n.appendAll(0, 3)
		expect(t, "the append wakes the follower", isDone(parked.done), true)
		expect(t, "follower 2", two.receive(parked), "a-0 hw=0 [0..2]")
		expect(t, "follower 3", three.pull(a0(0)), "a-0 hw=0 [0..2]")
		parked = two.send(longWait, a0(3))
		expect(t, "acknowledged or consumed early", isDone(p.done) || isDone(consumer.done), false)

		expect(t, "follower 3", three.pull(a0(3)), "a-0 hw=3")
		expect(t, "acknowledged and consumed", isDone(p.done) && isDone(consumer.done), true)
		p.must(t, 0)
		expect(t, "consumer", consumer.show(), "a-0 hw=3 [0..2]")

		start := time.Now()
		expect(t, "follower 2", two.receive(parked), "a-0 hw=3")
		expect(t, "wait for the high watermark alone", time.Since(start), highWatermarkLinger)
		expect(t, "idle", two.receive(two.send(time.Second)), "")
		s := n.settledStats()
		expect(t, "replication bytes", s.ReplicationBytesOut, 2*s.BytesOut)
		expect(t, "expired follower fetches", s.FollowerFetchExpired, 1)
	})
}

func TestHighWatermarkInTheRequestEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.changeISR(0, 1)
		n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(2, nil)})
		two := n.puller(2)
		for high, want := range []time.Duration{highWatermarkLinger, highWatermarkLinger, time.Second} {
			two.options = fetchOptions{epoch: -1}
			two.edit = func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].HighWatermark = int64(high) }
			start := time.Now()
			expect(t, "response", two.receive(two.send(time.Second, a0(2))), "a-0 hw=2")
			expect(t, "wait", time.Since(start), want)
		}
	})
}

func TestRefusedFollowerFetchesChangeNothing(t *testing.T) {
	other := "elsewhere"
	for _, c := range []struct {
		name, want, logged string
		edit               func(*kmsg.FetchRequest)
	}{
		{"cluster id", "INCONSISTENT_CLUSTER_ID", wrongCluster, func(q *kmsg.FetchRequest) { q.ClusterID = &other }},
		{"broker epoch", "a-0 NOT_LEADER_OR_FOLLOWER", staleBroker, func(q *kmsg.FetchRequest) { q.ReplicaState.Epoch-- }},
		{"old leader epoch", "a-0 FENCED_LEADER_EPOCH", staleLeader, func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].CurrentLeaderEpoch = 0 }},
		{"new leader epoch", "a-0 UNKNOWN_LEADER_EPOCH", "", func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].CurrentLeaderEpoch = 2 }},
		{"stranger", "a-0 UNKNOWN_LEADER_EPOCH", notAssigned, func(q *kmsg.FetchRequest) { q.ReplicaState.ID = 9 }},
		{"the leader's own id", "a-0 UNKNOWN_LEADER_EPOCH", notAssigned, func(q *kmsg.FetchRequest) { q.ReplicaState.ID = 1 }},
		{"stranger without an epoch", "a-0 NOT_LEADER_OR_FOLLOWER", notAssigned, func(q *kmsg.FetchRequest) {
			q.ReplicaState.ID = 9
			q.Topics[0].Partitions[0].CurrentLeaderEpoch = -1
		}},
		{"beyond the end", "a-0 OFFSET_OUT_OF_RANGE", "", func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].FetchOffset = 6 }},
		{"diverging", "a-0 hw=0 diverging=0@2", "", func(q *kmsg.FetchRequest) { q.Topics[0].Partitions[0].LastFetchedEpoch = 0 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := leading(t, 1)
				n.appendAll(0, 2)
				n.lead("a", 0, self)
				p := n.appendAll(0, 3)
				n.puller(3).pull(a0(5))
				for range 2 {
					two := n.puller(2)
					two.options.leaderEpoch = 1
					two.edit = c.edit
					expect(t, "response", two.pull(a0(5)), c.want)
				}
				expect(t, "acknowledged", isDone(p.done), false)
				if c.logged != "" {
					expect(t, "log lines", strings.Count(n.settledLog(), c.logged), 1)
				}
				expect(t, "a correct fetch", n.puller(2).pull(a0(5)), "a-0 hw=5")
			})
		})
	}
}

func TestRefusalsLoggedAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		for id := range int32(3 * maxRefusalsLogged) {
			n.puller(10 + id).pull(a0(0))
		}
		time.Sleep(refusalLogInterval)
		n.puller(9).pull(a0(0))
		expect(t, "log lines", strings.Count(n.settledLog(), notAssigned), maxRefusalsLogged+1)
	})
}

func TestConsumerCannotUseAFollowersSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		two := n.puller(2)
		two.pull(a0(0))
		expect(t, "consumer", n.fetch(two.options).show(), "FETCH_SESSION_ID_NOT_FOUND")
		expect(t, "follower", two.pull(), "")
	})
}

func TestLaggingFollowerLeavesAndRejoinsTheISR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 2, "min.insync.replicas=2")
		two := n.puller(2)
		three := n.puller(3)
		two.pull(a0(0), from{topic: "a", partition: 1, offset: 0})
		three.pull(a0(0), from{topic: "a", partition: 1, offset: 0})
		two.pull()
		time.Sleep(10*time.Minute - time.Second) // idle, and just before a check
		p := n.appendAll(0, 1)
		n.appendAll(1, 1)
		time.Sleep(2 * time.Second)
		expect(t, "proposals after an idle time", n.proposals(), "")

		two.pull(a0(1), from{topic: "a", partition: 1, offset: 1})
		p.wait(t)
		p.must(t, 0)
		synctest.Wait()
		expect(t, "one request for both", n.proposals(), "0:[1 2] 1:[1 2]")
		n.changeISR(0, 1, 2)
		expect(t, "under-replicated", n.settledStats().UnderReplicated, 1)

		// A fenced follower catches up, and rejoins without naming the partition again.
		n.registerFollower(3, 103, true)
		three.pull(a0(1))
		three.pull()
		expect(t, "while fenced", n.proposals(), "0:[1 2] 1:[1 2]")
		n.registerFollower(3, 103, false)
		three.pull()
		expect(t, "unfenced", n.proposals(), "0:[1 2] 1:[1 2]; 0:[1 2 3]")
		s := n.settledStats()
		expect(t, "shrinks and expands", [2]int64{s.ISRShrinks, s.ISRExpands}, [2]int64{2, 1})
	})
}

func TestIdleFollowerThatTheControllerRemovedRejoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		three := n.puller(3)
		three.pull(a0(0))
		three.pull()
		n.registerFollower(3, 200, false)
		n.changeISR(0, 1, 2)
		stale := *three
		stale.pull()
		expect(t, "with the old broker epoch", n.proposals(), "")
		three.brokerEpoch = 200
		three.pull()
		expect(t, "with the new one", n.proposals(), "0:[1 2 3]")
		expect(t, "its epoch", n.asked()[0].Topics[0].Partitions[0].NewEpochISR[2].BrokerEpoch, 200)

		n.changeISR(0, 1, 2, 3)
		three.pull()
		three.send(time.Minute)
		n.changeISR(0, 1, 2)
		expect(t, "while parked", n.proposals(), "0:[1 2 3]; 0:[1 2 3]")
	})
}

func TestAbandonedFetchDoesNotStallTheHighWatermark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		p := n.appendAll(0, 2)
		two := n.puller(2)
		two.edit = func(q *kmsg.FetchRequest) {
			for i := range q.Topics {
				q.Topics[i].Partitions[0].HighWatermark = 2
			}
		}
		two.pull(a0(2))
		two.pull()
		two.send(time.Minute)
		n.puller(2).pull(a0(0)) // delayed on a connection that the follower has closed
		n.puller(3).pull(a0(2))
		expect(t, "acknowledged", isDone(p.done), true)
	})
}

func TestHighWatermarkStandsBelowMinISR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1, "min.insync.replicas=2")
		waiting := n.appendAll(0, 1)
		n.changeISR(0, 1)
		expect(t, "acks=all", n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).code(0), kafka.ErrNotEnoughReplicas)
		n.produce(AcksLeader, put{topic: "a", partition: 0, records: batch(1, nil)}).must(t, 1)
		expect(t, "latest", n.listOffset("a", kafka.TimestampLatest), "NONE 0 epoch 0")
		n.puller(2).pull(a0(2))
		waiting.wait(t)
		waiting.must(t, 0)
		expect(t, "latest", n.listOffset("a", kafka.TimestampLatest), "NONE 2 epoch 0")
	})
}

func TestNewLeaderServesOffsetsOnceItsEpochIsCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 4)
		n.lead("a", 0, self)
		expect(t, "client", n.listOffset("a", kafka.TimestampLatest), "OFFSET_NOT_AVAILABLE -1 epoch -1")
		q := kmsg.NewListOffsetsRequestTopicPartition()
		q.Timestamp = kafka.TimestampLatest
		expect(t, "follower", n.m.ListOffsets("a", 2, kafka.ReadUncommitted, &q).Offset, 4)
		n.puller(2).pull(a0(4))
		n.puller(3).pull(a0(4))
		expect(t, "client", n.listOffset("a", kafka.TimestampLatest), "NONE 4 epoch 1")

		n.lead("a", 0, 2)
		expect(t, "replica on a follower", kafka.ErrorCode(n.m.ListOffsets("a", 3, kafka.ReadUncommitted, &q).ErrorCode), kafka.ErrNotLeaderOrFollower)
		expect(t, "debugging on a follower", n.m.ListOffsets("a", debugReplica, kafka.ReadUncommitted, &q).Offset, 4)
	})
}

func TestNewLeadershipEndsParkedFollowerFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		two := n.puller(2)
		two.pull(a0(0))
		parked := two.send(longWait)
		time.Sleep(5 * time.Second)
		n.createReplicated("b", 1)
		expect(t, "answered", isDone(parked.done), true)
		two.receive(parked)
		start := time.Now()
		two.receive(two.send(longWait))
		expect(t, "wait before it names the partition", time.Since(start), hurriedWait)
		two.pull(from{topic: "b", partition: 0, offset: 0})
		start = time.Now()
		two.receive(two.send(100 * time.Millisecond))
		expect(t, "wait afterwards", time.Since(start), 100*time.Millisecond)
	})
}

func TestFollowerAheadInTheMetadataWaitsForTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 1)
		time.Sleep(2 * hurryFor)
		two := n.puller(2)
		two.options.leaderEpoch = 1
		parked := two.send(longWait, a0(0))
		n.lead("a", 0, self)
		expect(t, "response", two.receive(parked), "a-0 hw=0 [0..0]")
	})
}

func TestWaitingProduceNamesTheNewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		p := n.appendAll(0, 1)
		n.lead("a", 0, 3)
		p.wait(t)
		hint := p.Appends[0].Out.CurrentLeader
		expect(t, "response", fmt.Sprint(p.code(0), hint.LeaderID, hint.LeaderEpoch), "NOT_LEADER_OR_FOLLOWER 3 1")
	})
}

func TestDeleteRecordsWaitsForLiveFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 9)
		two := n.puller(2)
		three := n.puller(3)
		three.pull(a0(9))
		two.pull(a0(9))
		remove := func(offset kafka.Offset) (func() string, chan struct{}) {
			list := []RecordDeletion{{Topic: "a", Offset: offset, Timeout: 5 * time.Second}}
			done := make(chan struct{})
			n.m.DeleteRecords(list, func() { close(done) })
			return func() string { <-done; return fmt.Sprint(list[0].Code, list[0].LogStart) }, done
		}
		parked := two.send(longWait)
		result, done := remove(4)
		expect(t, "the follower is woken", isDone(parked.done), true)
		two.receive(parked)
		expect(t, "its log start", parked.answer.Response.Topics[0].Partitions[0].LogStartOffset, 4)
		two.logStart = 4
		two.pull(a0(9))
		expect(t, "answered early", isDone(done), false)
		three.logStart = 4
		three.pull(a0(9))
		expect(t, "all followers", result(), "NONE 4")

		result, _ = remove(5)
		expect(t, "no follower", result(), "REQUEST_TIMED_OUT 4")

		result, _ = remove(6)
		two.logStart = 6
		two.pull(a0(9))
		n.changeISR(0, self, 2)
		n.registerFollower(3, 103, true)
		expect(t, "a fenced follower", result(), "NONE 6")

		result, _ = remove(7)
		synctest.Wait()
		n.lead("a", 0, 2)
		expect(t, "another leader", result(), "NOT_LEADER_OR_FOLLOWER -1")
		expect(t, "waiting", n.settledStats().DeletionsWaiting, 0)
	})
}

func TestLeaderThrottleDelaysOnlyFollowersOutOfSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		size := len(batch(10, nil))
		n := leading(t, 1, "leader.replication.throttled.replicas=0:1", fmt.Sprint("broker:leader.replication.throttled.rate=", size))
		n.changeISR(0, 1, 2)
		n.registerFollower(3, 103, true)
		for range 10 {
			n.appendAll(0, 10)
		}
		copyAll := func(p *puller) time.Duration {
			start := time.Now()
			p.options.partitionBytes = int32(size)
			for offset := int64(0); offset < 100; {
				if strings.Contains(p.receive(p.send(longWait, a0(offset))), "[") {
					offset += 10
				}
			}
			return time.Since(start).Round(time.Second)
		}
		expect(t, "out of sync", copyAll(n.puller(3)), 8*time.Second)
		expect(t, "in sync", copyAll(n.puller(2)), 0)
		expect(t, "counted", n.settledStats().ThrottledBytesOut, int64(20*size))
	})
}

func TestRackAwareLeaderRedirectsConsumers(t *testing.T) {
	for selector, redirected := range map[string]int32{config.RackAwareReplicaSelector: 2, config.LeaderSelector: -1} {
		synctest.Test(t, func(t *testing.T) {
			n := leading(t, 1, "broker:replica.selector.class="+selector)
			n.changeISR(0, 1, 2)
			n.registerFollower(3, 103, true)
			n.appendAll(0, 2)
			n.puller(2).pull(a0(2))
			n.puller(3).pull(a0(2))
			for _, c := range []struct {
				rack, listener string
				want           int32
			}{{"rack-2", "CLIENT", redirected}, {"rack-2", "OTHER", -1}, {"rack-1", "CLIENT", -1}, {"rack-3", "CLIENT", -1}, {"", "CLIENT", -1}} {
				f := newFetch(fetchOptions{wait: longWait}, a0(0))
				f.Request.Rack = c.rack
				f.Listener = c.listener
				n.m.Fetch(&f.Fetch)
				expect(t, "answered", isDone(f.done), true)
				expect(t, c.rack+" "+c.listener, f.answer.Response.Topics[0].Partitions[0].PreferredReadReplica, c.want)
				expect(t, "has records", strings.Contains(f.show(), "["), c.want < 0)
			}
		})
	}
}

func TestRackAwareLeaderReportsTheHighWatermarkAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1, "broker:replica.selector.class="+config.RackAwareReplicaSelector)
		n.appendAll(0, 2)
		two := n.puller(2)
		two.pull(a0(0))
		parked := two.send(longWait, a0(2))
		n.puller(3).pull(a0(2))
		expect(t, "answered", isDone(parked.done), true)
		expect(t, "response", two.receive(parked), "a-0 hw=2")
	})
}

func TestConsumersReadAFollowerUpToItsHighWatermark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 2)
		n.puller(2).pull(a0(2))
		n.puller(3).pull(a0(2))
		n.appendAll(0, 2)
		n.lead("a", 0, 2)
		expect(t, "v11", n.fetch(fetchOptions{version: 11}, a0(0)).show(), "a-0 hw=2 [0..1]")
		expect(t, "v10", n.fetch(fetchOptions{version: 10}, a0(0)).show(), "a-0 NOT_LEADER_OR_FOLLOWER")
		expect(t, "follower", n.puller(3).pull(a0(0)), "a-0 NOT_LEADER_OR_FOLLOWER")
		debug := newFetch(fetchOptions{version: 10}, a0(0))
		debug.Request.ReplicaID = int32(debugReplica)
		n.m.Fetch(&debug.Fetch)
		expect(t, "debugging", debug.show(), "a-0 hw=2 [0..1]")
		n.lead("a", 0, kafka.NoBroker)
		expect(t, "no leader", n.fetch(fetchOptions{}, a0(0)).show(), "a-0 NOT_LEADER_OR_FOLLOWER")
	})
}

func TestOlderProposalDoesNotReplaceANewerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		sender := n.m.env.alter
		p := n.m.Partition("a", 0)
		sender.hold()
		sender.propose(p, isr.Proposal{PartitionEpoch: 6})
		sender.propose(p, isr.Proposal{PartitionEpoch: 8})
		sender.propose(p, isr.Proposal{PartitionEpoch: 7})
		sender.release()
		expect(t, "partition epoch", n.asked()[0].Topics[0].Partitions[0].PartitionEpoch, 8)
	})
}

func TestFollowersGetNoPartOfALargeBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		for range 40 {
			n.appendAll(0, 1)
		}
		two := n.puller(2)
		two.options.partitionBytes = int32(3*one - 1)
		expect(t, "first fetch", two.pull(a0(0)), "a-0 hw=0 [0..0 1..1]")
		expect(t, "second fetch", two.pull(a0(2)), "a-0 hw=0 [2..2 3..3]")
		// Walking over many small batches would cost more than the bytes that it saves.
		two.options.partitionBytes = int32(20*one + 5)
		expect(t, "small batches", strings.HasSuffix(two.pull(a0(4)), "23..23 +5]"), true)
		// Fewer bytes must not make a fetch wait that the cut batch satisfies.
		two.options.partitionBytes = int32(2*one - 1)
		two.options.minBytes = int32(2*one - 1)
		expect(t, "with a minimum", isDone(two.send(longWait, a0(24)).done), true)
	})
}

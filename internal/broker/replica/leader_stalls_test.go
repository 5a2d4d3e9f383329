package replica

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/progress"
	"barnabas/internal/broker/replica/fetchserver"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/protocol/kafka"
)

// copier is a follower that fetches all partitions of topic "a" in one session, on its own goroutine.
// The tests append one record at a time.
type copier struct {
	mu       sync.Mutex
	behavior behavior // guarded by mu
}

// behavior is how a copier deviates from a healthy follower.
type behavior struct {
	// It runs only for the first runs of each period, unless that is zero.
	runs, period time.Duration
	delay        time.Duration // before each request
	omits        int32         // so many partitions, from 0 on, are not fetched
	maxBytes     int32
	restarts     int64
}

// frozen is the behavior of a follower that does not run.
var frozen = behavior{period: time.Hour}

func (c *copier) set(b behavior) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.behavior = b
}

// awaitTurn blocks while the copier does not run.
func (c *copier) awaitTurn(stop <-chan struct{}) behavior {
	for {
		c.mu.Lock()
		b := c.behavior
		c.mu.Unlock()
		if b.period == 0 || time.Duration(time.Now().UnixNano())%b.period < b.runs || chans.IsClosed(stop) {
			return b
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (n *node) startCopier(id, partitions int32, first behavior) *copier {
	c := &copier{behavior: first}
	stop := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { c.run(n, id, partitions, stop) })
	n.t.Cleanup(func() {
		close(stop)
		running.Wait()
	})
	return c
}

func (c *copier) run(n *node, id, partitions int32, stop <-chan struct{}) {
	ends := make([]int64, partitions)
	o := fetchOptions{version: 18, wait: 500 * time.Millisecond}
	var named []from
	var last behavior
	for !chans.IsClosed(stop) {
		b := c.awaitTurn(stop)
		time.Sleep(time.Millisecond + b.delay)
		if o.epoch == 0 || b.omits != last.omits {
			o.epoch = 0
			named = nil
			for p := b.omits; p < partitions; p++ {
				named = append(named, from{topic: "a", partition: p, offset: ends[p]})
			}
		}
		last = b
		f := newFetch(o, named...)
		f.Request.ReplicaState.ID = id
		f.Request.ReplicaState.Epoch = int64(100+id) + b.restarts
		f.Request.MaxBytes = or(b.maxBytes, f.Request.MaxBytes)
		n.m.Fetch(&f.Fetch)
		<-f.done
		o.id = f.answer.Response.SessionID
		o.epoch++
		named = nil
		records := f.answer.Records
		for _, topic := range f.answer.Response.Topics {
			for _, p := range topic.Partitions {
				if bytes := records[0].Length; bytes > 0 {
					ends[p.Partition] += bytes / int64(one)
					named = append(named, from{topic: "a", partition: p.Partition, offset: ends[p.Partition]})
				}
				records = records[1:]
			}
		}
		f.answer.Release()
	}
}

// followed starts a leader whose followers 2 and 3 have fetched, with min.insync.replicas=2 by default.
func followed(t *testing.T, partitions int32, settings ...string) (n *node, two, three *copier) {
	n = leading(t, int(partitions), append([]string{"min.insync.replicas=2"}, settings...)...)
	two = n.startCopier(2, partitions, behavior{})
	three = n.startCopier(3, partitions, behavior{})
	time.Sleep(2 * time.Second)
	return n, two, three
}

// timeWrite returns the simulated time that an acks=all write takes. It returns once the node is idle,
// because the ISR change that releases a write is counted and logged after the write's response.
func (n *node) timeWrite(partition int32) time.Duration {
	began := time.Now()
	p := n.appendAll(partition, 1)
	<-p.done
	synctest.Wait()
	return time.Since(began)
}

// freeze stops the copiers once their parked fetches have ended.
func freeze(copiers ...*copier) {
	for _, c := range copiers {
		c.set(frozen)
	}
	time.Sleep(600 * time.Millisecond)
}

func expectWithin(t *testing.T, what string, got, least, most time.Duration) {
	t.Helper()
	if got < least || got > most {
		t.Fatalf("%s: took %v, want %v to %v", what, got, least, most)
	}
}

func TestSilentFollowerCostsOneWaitForAllPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, three := followed(t, 3)
		freeze(three)
		expectWithin(t, "the first write", n.timeWrite(0), progress.Timeout, progress.Timeout+2*progress.Period)
		expectWithin(t, "a write to another partition", n.timeWrite(1), 0, 10*time.Millisecond)
		expect(t, "proposals, none for the idle partition", n.proposals(), "0:[1 2]; 1:[1 2]")
		s := n.settledStats()
		expect(t, "shrinks, and those for stalls", [2]int64{s.ISRShrinks, s.ISRStallShrinks}, [2]int64{2, 2})
		expect(t, "warnings", strings.Count(n.settledLog(), `follower=3 cause="`+string(isr.Silent)), 1)

		three.set(behavior{})
		time.Sleep(isr.ProbationPeriod - time.Second)
		expect(t, "returns during the probation", n.settledStats().ISRExpands, 0)
		time.Sleep(2 * time.Second)
		expect(t, "returns to idle partitions", n.settledStats().ISRExpands, 2)
		n.m.env.stalls.mu.Lock()
		defer n.m.env.stalls.mu.Unlock()
		expect(t, "the check runs on an idle broker", n.m.env.stalls.running, false)
	})
}

func TestWriteWaitsUntilTheRemovalIsCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, three := followed(t, 1)
		respond := func(code kafka.ErrorCode) {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.answer = func(q *kmsgAlter) (*kmsgAltered, error) { return alteredAs(q, code), nil }
		}
		respond(kafka.ErrNotController)
		freeze(three)
		p := n.appendAll(0, 1)
		time.Sleep(3 * time.Second)
		expect(t, "proposed", strings.HasPrefix(n.proposals(), "0:[1 2]"), true)
		expect(t, "acknowledged", isDone(p.done), false)
		respond(kafka.ErrNone)
		p.wait(t)
		p.must(t, 0)
	})
}

func TestSlowFollowerStaysOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, three := followed(t, 1)
		three.set(behavior{runs: 100 * time.Millisecond, period: 2500 * time.Millisecond})
		var waited time.Duration
		for range 400 {
			waited += n.timeWrite(0)
			time.Sleep(50 * time.Millisecond)
		}
		expectWithin(t, "all writes together", waited, progress.Timeout, 2*progress.Timeout)
		expect(t, "proposals", n.proposals(), "0:[1 2]")
	})
}

func TestSuspectReturnsAtOnce(t *testing.T) {
	for name, change := range map[string]func(*node) behavior{
		"to a small ISR": func(n *node) behavior {
			n.registerFollower(2, 102, true)
			n.changeISR(0, 1, 2)
			n.changeISR(0, 1)
			return behavior{}
		},
		"after a restart": func(n *node) behavior {
			n.registerFollower(3, 104, false)
			return behavior{restarts: 1}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, _, three := followed(t, 1, "min.insync.replicas=1")
				freeze(three)
				n.timeWrite(0)
				three.set(change(n))
				time.Sleep(progress.Period)
				expect(t, "expansions", n.settledStats().ISRExpands, 1)
			})
		})
	}
}

func TestSilentFollowerOutsideTheISRStopsBlockingWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.changeISR(0, 1, 2)
		n.startCopier(2, 1, behavior{})
		n.timeWrite(0)
		three := n.puller(3)
		three.pull(a0(0))
		n.timeWrite(0)
		three.pull(a0(1)) // it has what the leader had at its previous fetch
		expectWithin(t, "the write", n.timeWrite(0), progress.Timeout, progress.Timeout+2*progress.Period)
		expect(t, "proposals", n.proposals(), "")
	})
}

func TestFollowerThatOmitsAPartitionLeavesOnlyThatISR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, three := followed(t, 2)
		three.set(behavior{omits: 1, delay: 200 * time.Millisecond})
		time.Sleep(time.Second)
		expectWithin(t, "the write", n.timeWrite(0), isr.OmittedPartitionTimeout, isr.OmittedPartitionTimeout+2*progress.Period)
		n.timeWrite(1)
		expect(t, "proposals", n.proposals(), "0:[1 2]")
		expect(t, "logged", strings.Contains(n.settledLog(), string(isr.OmitsPartition)), true)
	})
}

func TestSilentFollowerWaitsForTheMaximalLag(t *testing.T) {
	for name, c := range map[string]struct {
		setting string
		isr     []kafka.BrokerID
		both    bool
	}{
		"at min.insync.replicas":     {setting: "min.insync.replicas=3"},
		"at a majority":              {setting: "min.insync.replicas=1", isr: []kafka.BrokerID{1, 3}, both: true},
		"if the other is silent too": {setting: "min.insync.replicas=1", both: true},
		"without fast failover":      {setting: "broker:barnabas.fast.failover.enable=false"},
		"if the lag is set":          {setting: "broker:replica.lag.time.max.ms=30000"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, two, three := followed(t, 1, c.setting)
				freeze(three)
				if c.both {
					freeze(two)
				}
				if c.isr != nil {
					n.changeISR(0, c.isr...)
				}
				n.appendAll(0, 1)
				time.Sleep(25 * time.Second)
				expect(t, "proposals", n.proposals(), "")
			})
		})
	}
}

func TestHealthyFollowerIsLeftAlone(t *testing.T) {
	const partitions = 40
	for name, c := range map[string]struct {
		behavior behavior
		setting  string
	}{
		"pauses of 400 ms": {behavior: behavior{runs: 50 * time.Millisecond, period: 450 * time.Millisecond, delay: 200 * time.Millisecond}},
		"a backlog":        {behavior: behavior{delay: 200 * time.Millisecond, maxBytes: int32(one)}},
		"slow syncs":       {behavior: behavior{delay: 700 * time.Millisecond}, setting: "flush.messages=1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, _, three := followed(t, partitions, or(c.setting, "min.insync.replicas=1"))
				three.set(c.behavior)
				for range 2 {
					var writes []*produced
					for p := range int32(partitions) {
						writes = append(writes, n.appendAll(p, 1))
					}
					for _, p := range writes {
						<-p.done
					}
				}
				expect(t, "proposals", n.proposals(), "")
			})
		})
	}
}

func TestFollowerHasTimeForItsFirstFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.startCopier(2, 1, behavior{})
		three := n.startCopier(3, 1, frozen)
		p := n.appendAll(0, 1)
		time.Sleep(20 * time.Second)
		three.set(behavior{})
		p.wait(t)
		expect(t, "proposals", n.proposals(), "")
	})
}

// slowResponse is a Caller that needs time to send a response, as when it reads a slow disk.
type slowResponse struct {
	fetchserver.Caller
	takes time.Duration
}

func (s slowResponse) Fetched(f *Fetch, a *FetchAnswer) {
	time.Sleep(s.takes)
	s.Caller.Fetched(f, a)
}

func TestLeaderDoesNotBlameAFollowerForItsOwnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.startCopier(2, 1, behavior{})
		three := n.puller(3)
		three.pull(a0(0))
		p := n.appendAll(0, 1)
		f := newFetch(fetchOptions{version: 18}, a0(0))
		f.Request.ReplicaState.ID = 3
		f.Request.ReplicaState.Epoch = 103
		f.Caller = slowResponse{Caller: f.Caller, takes: 2 * isr.OmittedPartitionTimeout}
		n.m.Fetch(&f.Fetch)
		f.answer.Release()
		time.Sleep(progress.Timeout / 2)
		three.pull(a0(1))
		p.wait(t)
		expect(t, "proposals", n.proposals(), "")
	})
}

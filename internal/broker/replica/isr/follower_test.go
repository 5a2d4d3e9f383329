package isr

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

const maxLag = 30 * time.Second

// after returns a time of the leaders of leaderAt100, which begin at after(0).
func after(d time.Duration) time.Time { return time.Unix(1_000_000, 0).Add(d) }

// leaderAt100 returns leader 1 of three replicas, whose log ends at 100 and whose brokers have epoch 4.
// The caller may set the offsets at which it starts, and min.insync.replicas.
func leaderAt100(isr string, s Start) *Leader {
	s.Local = 1
	s.Registration = Registration{Replicas: ids("1,2,3"), ISR: ids(isr), LeaderEpoch: 5, PartitionEpoch: 7}
	s.LogEnd = 100
	s.MaxLag = maxLag
	s.Now = after(0)
	l := NewLeader(s)
	l.SetBroker(2, Broker{Epoch: 4, Alive: true})
	l.SetBroker(3, Broker{Epoch: 4, Alive: true})
	return l
}

func fetchAt(l *Leader, id kafka.BrokerID, offset kafka.Offset, at time.Duration) {
	l.Fetched(Fetch{Replica: id, Epoch: 4, Offset: offset, Time: after(at)})
}

func proposes(l *Leader) bool {
	_, ok := l.Proposal()
	return ok
}

func TestFromWhenTheLagOfAFollowerCounts(t *testing.T) {
	// Each history gets the offset of the follower's last fetch, and leaves the follower behind.
	fetchThenAppend := func(l *Leader, offset kafka.Offset) {
		fetchAt(l, 2, offset, 5*time.Second)
		l.LocalEnd(101)
	}
	appendBetweenFetches := func(l *Leader, offset kafka.Offset) {
		fetchAt(l, 2, 50, 5*time.Second)
		l.LocalEnd(200)
		fetchAt(l, 2, offset, 6*time.Second)
	}
	appendAfterAnHour := func(l *Leader, offset kafka.Offset) {
		fetchAt(l, 2, offset, 0)
		l.MarkCaughtUp(after(time.Hour))
		l.LocalEnd(101)
	}
	for _, c := range []struct {
		name    string
		history func(*Leader, kafka.Offset)
		offset  kafka.Offset
		want    time.Duration
	}{
		{"from a fetch at the leader's end", fetchThenAppend, 100, 5 * time.Second},
		{"not from a fetch just below it", fetchThenAppend, 99, 0},
		{"from the fetch before one that reaches the end of that time", appendBetweenFetches, 100, 5 * time.Second},
		{"not if it stays just below that end", appendBetweenFetches, 99, 0},
		{"from the next append if it has the whole log", appendAfterAnHour, 100, time.Hour},
	} {
		l := leaderAt100("1,2", Start{})
		c.history(l, c.offset)
		l.Tick(after(c.want + maxLag))
		if proposes(l) {
			t.Errorf("%s: it is removed at the maximal lag", c.name)
		}
		l.Tick(after(c.want + maxLag + time.Millisecond))
		if !proposes(l) {
			t.Errorf("%s: it stays beyond the maximal lag", c.name)
		}
	}
}

func TestOnlyAFollowerWithTheWholeLogNeedNotFetch(t *testing.T) {
	for _, c := range []struct {
		name          string
		offset        kafka.Offset
		highWatermark kafka.Offset
		stays         bool
	}{
		{"one record behind", 99, 99, false},
		{"at the leader's end", 100, 100, true},
		{"ahead of what the leader has synced", 101, 100, true},
	} {
		l := leaderAt100("1,2", Start{})
		fetchAt(l, 2, c.offset, 0)
		if l.HighWatermark() != c.highWatermark {
			t.Errorf("%s: the high watermark is %d, want %d", c.name, l.HighWatermark(), c.highWatermark)
		}
		l.MarkCaughtUp(after(time.Hour))
		l.Tick(after(time.Hour))
		removed := proposes(l)
		l.Tick(after(2 * time.Hour))
		if removed == c.stays || proposes(l) {
			t.Errorf("%s: removed by the first tick: %v, want it to stay: %v", c.name, removed, c.stays)
		}
	}
}

func TestWhenALeaderNeedsNoTicks(t *testing.T) {
	for _, c := range []struct {
		name            string
		minISR          int
		member, outside kafka.Offset // the ends of follower 2, which is in the ISR, and of follower 3
		idle            bool
	}{
		{"all have the whole log", 1, 100, 100, true},
		{"a follower outside the ISR holds back the last record", 1, 100, 99, false},
		{"the high watermark stands, and the ISR has the whole log", 3, 100, 100, true},
		{"the high watermark stands, and a member lacks the last record", 3, 99, 100, false},
	} {
		// Follower 3 has been caught up, so it counts for the high watermark, but the controller refuses it.
		l := leaderAt100("1,2", Start{MinISR: c.minISR})
		fetchAt(l, 3, 100, 0)
		fetchAt(l, 3, c.outside, 0)
		l.Refused(7, kafka.ErrIneligibleReplica)
		fetchAt(l, 2, c.member, 0)
		if l.Idle() != c.idle {
			t.Errorf("%s: Idle = %v", c.name, l.Idle())
		}
	}
}

func TestWhatALeaderMakesOfAFetch(t *testing.T) {
	for _, c := range []struct {
		name   string
		epoch  kafka.BrokerEpoch
		offset kafka.Offset
		want   FetchResult
	}{
		{"the same offset in the registered broker epoch", 4, 50, Counted},
		{"one offset less", 4, 49, Regressed},
		{"the broker epoch before", 3, 50, StaleBroker},
		{"no broker epoch", kafka.NoBrokerEpoch, 50, Counted},
	} {
		l := leaderAt100("1,2,3", Start{})
		fetchAt(l, 2, 50, 0)
		if got := l.Fetched(Fetch{Replica: 2, Epoch: c.epoch, Offset: c.offset, Time: after(0)}); got != c.want {
			t.Errorf("%s: the result is %d, want %d", c.name, got, c.want)
		}
	}
}

func TestWhichFetchJoinsTheISR(t *testing.T) {
	for _, c := range []struct {
		name                      string
		highWatermark, epochStart kafka.Offset
		logStart, leaderLogStart  kafka.Offset
		joins                     bool
	}{
		{name: "at the high watermark", highWatermark: 80, joins: true},
		{name: "just below it", highWatermark: 81},
		{name: "at the start of the leader's epoch", epochStart: 80, joins: true},
		{name: "just below that start", epochStart: 81},
		{name: "with the leader's log start", logStart: 20, leaderLogStart: 20, joins: true},
		{name: "with a record that the leader has deleted", logStart: 19, leaderLogStart: 20},
		{name: "without a log start while nothing is deleted", logStart: kafka.NoOffset, joins: true},
		{name: "without a log start after a deletion", logStart: kafka.NoOffset, leaderLogStart: 1},
	} {
		l := leaderAt100("1", Start{MinISR: 2, HighWatermark: c.highWatermark, EpochStart: c.epochStart})
		l.Fetched(Fetch{Replica: 2, Epoch: 4, Offset: 80, LogStart: c.logStart, LeaderLogStart: c.leaderLogStart, Time: after(0)})
		if got := proposes(l); got != c.joins {
			t.Errorf("%s: it joins: %v", c.name, got)
		}
	}
}

func TestWhichFetchIsCatchingUp(t *testing.T) {
	for _, c := range []struct {
		name   string
		offset kafka.Offset
		at     time.Duration
		want   bool
	}{
		{"just below the high watermark, just after the time", 99, time.Millisecond, true},
		{"at the high watermark", 100, time.Millisecond, false},
		{"at the time", 99, 0, false},
	} {
		l := leaderAt100("1", Start{})
		fetchAt(l, 2, c.offset, c.at)
		if got := l.CatchingUpSince(after(0)); got != c.want {
			t.Errorf("%s: CatchingUpSince = %v", c.name, got)
		}
	}
}

func TestWhichFetchAsksForTheSameRecordsAgain(t *testing.T) {
	for _, c := range []struct {
		name          string
		first, second kafka.Offset
		want          bool
	}{
		{"the last record twice", 99, 99, true},
		{"the end of that time twice", 100, 100, false},
		{"the next record", 98, 99, false},
	} {
		l := leaderAt100("1,2,3", Start{})
		fetchAt(l, 2, c.first, 0)
		l.LocalEnd(200)
		if got := l.Refetches(2, c.second); got != c.want {
			t.Errorf("%s: Refetches = %v", c.name, got)
		}
	}
}

func TestLowWatermarkSkipsAStoppedFollowerOnlyWithCurrentMetadata(t *testing.T) {
	for epoch, want := range map[kafka.PartitionEpoch]kafka.Offset{6: 10, 7: 20, 8: 20} {
		l := leaderAt100("1,2", Start{})
		l.SetBroker(3, Broker{Epoch: 4})
		l.Fetched(Fetch{Replica: 2, Epoch: 4, Offset: 100, LogStart: 20})
		l.Fetched(Fetch{Replica: 3, Epoch: 4, Offset: 100, LogStart: 10})
		if got := l.LowWatermark(30, Standing{PartitionEpoch: epoch}); got != want {
			t.Errorf("with the metadata of partition epoch %d the low watermark is %d, want %d", epoch, got, want)
		}
	}
}

func TestWhichFollowerAConsumerReadsFrom(t *testing.T) {
	for _, c := range []struct {
		name   string
		offset kafka.Offset
		// Follower 2 has the offsets from 20 to 100, and is caught up at 1 s. Follower 3 starts at 20 too.
		end  kafka.Offset
		at   time.Duration
		want kafka.BrokerID
	}{
		{"just below the log start", 19, 90, time.Second, kafka.NoBroker},
		{"at the log start", 20, 90, time.Second, 2},
		{"at the log end", 100, 90, time.Second, 2},
		{"just beyond the log end", 101, 90, time.Second, kafka.NoBroker},
		{"the other has one more record", 50, 101, time.Second, 3},
		{"equal logs that were caught up together", 50, 100, time.Second, 2},
		{"equal logs of which the other was caught up later", 50, 100, time.Second + time.Millisecond, 3},
	} {
		l := leaderAt100("1,2,3", Start{})
		l.Fetched(Fetch{Replica: 2, Epoch: 4, LogStart: 20, Offset: 100, Time: after(time.Second)})
		l.Fetched(Fetch{Replica: 3, Epoch: 4, LogStart: 20, Offset: c.end, Time: after(c.at)})
		if got := l.ReadReplica(c.offset, func(kafka.BrokerID) bool { return true }); got != c.want {
			t.Errorf("%s: it reads from %d, want %d", c.name, got, c.want)
		}
	}
}

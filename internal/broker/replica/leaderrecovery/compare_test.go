package leaderrecovery

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"barnabas/internal/protocol/kafka"
)

// replica is a log with one record for each digit, which is the record's leader epoch.
type replica struct {
	epochs        string
	highWatermark kafka.Offset
}

func (r replica) lastEpoch() kafka.LeaderEpoch {
	if r.epochs == "" {
		return kafka.NoLeaderEpoch
	}
	return kafka.LeaderEpoch(r.epochs[len(r.epochs)-1] - '0')
}

// endOf is Kafka's end offset for a leader epoch.
func (r replica) endOf(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	if epoch < 0 || epoch > r.lastEpoch() {
		return kafka.NoLeaderEpoch, kafka.NoOffset
	}
	found := epoch
	for i, digit := range r.epochs {
		if kafka.LeaderEpoch(digit-'0') > epoch {
			return found, kafka.Offset(i)
		}
		found = kafka.LeaderEpoch(digit - '0')
	}
	return found, kafka.Offset(len(r.epochs))
}

func (r replica) asLeader(ledLast bool) Log {
	return Log{
		Epoch: r.lastEpoch(), End: kafka.Offset(len(r.epochs)), HighWatermark: r.highWatermark, LedLast: ledLast,
		EpochEnd: func(epoch kafka.LeaderEpoch) kafka.Offset {
			_, end := r.endOf(epoch)
			return end
		},
	}
}

// respond serves both requests of a query with one subject.
func (r replica) respond(q Query) (*kmsg.ListOffsetsResponse, *kmsg.FetchResponse) {
	asked := q.Fetch().Topics[0]
	fetched := kmsg.NewFetchResponseTopicPartition()
	if epoch, end := r.endOf(kafka.LeaderEpoch(asked.Partitions[0].LastFetchedEpoch)); epoch < 0 {
		fetched.ErrorCode = int16(kafka.ErrOffsetOutOfRange)
	} else {
		fetched.HighWatermark = int64(r.highWatermark)
		fetched.DivergingEpoch.Epoch = int32(epoch)
		fetched.DivergingEpoch.EndOffset = int64(end)
	}
	listed := kmsg.ListOffsetsResponseTopic{Topic: q.ListOffsets().Topics[0].Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: int64(len(r.epochs))}}}
	topic := kmsg.FetchResponseTopic{TopicID: asked.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{fetched}}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{listed}}, &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}
}

func queryOf(id int, leader Log) Query {
	partition := kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}
	return Query{Replica: kafka.BrokerID(id), Subjects: []Subject{{Partition: partition, LeaderEpoch: 9, Leader: leader}}}
}

// settle lets the first replica lead, follows the handovers, and returns the index of the one that serves.
func settle(t rapid.TB, ledLast bool, replicas []replica) int {
	leader := 0
	for range replicas {
		log := replicas[leader].asLeader(ledLast)
		var reports []Report
		for id, r := range replicas {
			if id == leader {
				continue
			}
			q := queryOf(id, log)
			result := q.Results(r.respond(q))[0]
			if result.Err != nil {
				t.Fatal(result.Err)
			}
			reports = append(reports, result.Report)
		}
		next, ok := log.Successor(reports)
		if !ok {
			return leader
		}
		leader = int(next.Replica)
		ledLast = false
	}
	t.Fatalf("the handovers among %v do not end", replicas)
	return -1
}

func TestWhichReplicaServes(t *testing.T) {
	for _, c := range []struct {
		name     string
		ledLast  bool
		replicas []replica
		want     int
	}{
		{"equal logs", true, []replica{{"0011", 0}, {"0011", 4}}, 0},
		{"empty logs", true, []replica{{"", 0}, {"", 0}}, 0},
		{"a follower that lags", true, []replica{{"0011", 0}, {"001", 3}, {"00", 2}, {"", 0}}, 0},
		{"a replaced disk", true, []replica{{"", 0}, {"00", 2}, {"0011", 0}}, 2},
		{"a power cut", true, []replica{{"001", 2}, {"0011", 2}}, 1},
		{"a backup from before a leader change", true, []replica{{"00", 2}, {"0022", 0}}, 1},
		{"a backup whose end was never committed", true, []replica{{"00000", 2}, {"0022", 3}}, 1},
		{"a longer log of a deposed leader", true, []replica{{"", 0}, {"000000", 0}, {"0011", 0}}, 2},
		{"records that the last leader committed without appending", true, []replica{{"01111", 1}, {"012", 1}}, 0},
		{"the same after that leader has lost its disk", true, []replica{{"01", 1}, {"0122222", 1}, {"01111", 5}}, 2},
		{"diverging logs after an unclean election", false, []replica{{"01111", 1}, {"012", 1}}, 1},
	} {
		if got := settle(t, c.ledLast, c.replicas); got != c.want {
			t.Errorf("%s: replica %d serves, want %d", c.name, got, c.want)
		}
	}
}

func TestHandoversEnd(t *testing.T) {
	logs := rapid.Custom(func(t *rapid.T) replica {
		epochs := rapid.StringMatching(`0{0,3}1{0,3}2{0,3}3{0,3}`).Draw(t, "epochs")
		return replica{epochs: epochs, highWatermark: kafka.Offset(rapid.IntRange(0, len(epochs)).Draw(t, "high watermark"))}
	})
	rapid.Check(t, func(t *rapid.T) {
		settle(t, rapid.Bool().Draw(t, "led last"), rapid.SliceOfN(logs, 2, 5).Draw(t, "replicas"))
	})
}

func TestIncompleteResponseIsNoReport(t *testing.T) {
	type (
		listed  = kmsg.ListOffsetsResponse
		fetched = kmsg.FetchResponse
	)
	for name, c := range map[string]struct {
		spoil func(*listed, *fetched)
		want  error
	}{
		"no offset":        {func(l *listed, _ *fetched) { l.Topics = nil }, errMissing},
		"no epoch":         {func(_ *listed, f *fetched) { f.Topics = nil }, errMissing},
		"an empty fetch":   {func(_ *listed, f *fetched) { f.Topics[0].Partitions[0].DivergingEpoch.Epoch = -1 }, errMissing},
		"a negative end":   {func(l *listed, _ *fetched) { l.Topics[0].Partitions[0].Offset = -1 }, errMissing},
		"a failed disk":    {func(l *listed, _ *fetched) { l.Topics[0].Partitions[0].ErrorCode = 56 }, kafka.ErrKafkaStorageError},
		"a denied request": {func(_ *listed, f *fetched) { f.Topics[0].Partitions[0].ErrorCode = 29 }, kafka.ErrTopicAuthorizationFailed},
	} {
		q := queryOf(1, replica{epochs: "0", highWatermark: 0}.asLeader(true))
		l, f := replica{epochs: "00", highWatermark: 0}.respond(q)
		c.spoil(l, f)
		if got := q.Results(l, f)[0].Err; !errors.Is(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyAFetchWithoutRecordsCountsAsAQuery(t *testing.T) {
	req := queryOf(1, replica{epochs: "0", highWatermark: 0}.asLeader(true)).Fetch()
	if !IsFetch(req) {
		t.Error("the query's own request is not recognized")
	}
	req.Topics[0].Partitions[0].FetchOffset = 0
	if IsFetch(req) {
		t.Error("a request for records counts as a query")
	}
}

// It would hand over to the longer log, which would hand back to this one.
func TestEmptiedReplicaIsNoSuccessorBesideALongerLog(t *testing.T) {
	log := replica{epochs: "011", highWatermark: 3}.asLeader(false)
	emptied := Report{Replica: 1, Start: 5, End: 5, HighWatermark: 5, Epoch: 1, EpochEnd: 5}
	deposed := Report{Replica: 2, End: 9, HighWatermark: 1, Epoch: kafka.NoLeaderEpoch}
	if next, ok := log.Successor([]Report{emptied}); !ok || next.Replica != 1 {
		t.Errorf("alone: %+v, %v", next, ok)
	}
	if next, ok := log.Successor([]Report{emptied, deposed}); ok {
		t.Errorf("beside a longer log: %+v", next)
	}
}

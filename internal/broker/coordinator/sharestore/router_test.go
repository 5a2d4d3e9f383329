package sharestore

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/coordinator/cluster"
	"barnabas/internal/broker/coordinator/shareshard"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// world is a Router whose coordinators are played by the test. Topic 1 has 100 partitions.
type world struct {
	*Router
	t *testing.T

	mu        sync.Mutex
	leader    kafka.BrokerID // guarded by mu; 0: the topic does not exist
	creations int            // guarded by mu
	inFlight  []*exchange    // guarded by mu
	results   []string       // guarded by mu
}

type exchange struct {
	conn *connection
	req  kmsg.Request
	done func(kmsg.Response, error)
}

type connection struct {
	w  *world
	to kafka.BrokerID
}

func (c *connection) Send(req kmsg.Request, _ time.Duration, done func(kmsg.Response, error)) {
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	c.w.inFlight = append(c.w.inFlight, &exchange{conn: c, req: req, done: done})
}

func (c *connection) Close() {
	if e := c.w.take(func(e *exchange) bool { return e.conn == c }); e != nil {
		e.done(nil, errors.New("closed"))
	}
}

func (w *world) Connect(id kafka.BrokerID) cluster.Connection { return &connection{w: w, to: id} }

func (w *world) Leader(kafka.TopicPartition) (cluster.Leader, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return cluster.Leader{ID: w.leader, Remote: w.leader > 1}, w.leader != 0
}

func (w *world) lead(id kafka.BrokerID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leader = id
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		timers := wheel.New(time.Millisecond, time.Now())
		stop := make(chan struct{})
		go timers.Run(time.Now, stop)
		defer close(stop)
		local := NewCoordinator(Options{
			PartitionCount: func() int32 { return 50 }, TopicPartitions: func(id kafka.UUID) int32 { return map[kafka.UUID]int32{{1}: 100}[id] },
			Wheel: timers, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		})
		defer local.Close()
		w := &world{t: t, leader: 2}
		w.Router = NewRouter(RouterOptions{Local: local, Cluster: w, CreateTopic: func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.creations++
		}})
		defer w.Close()
		test(w)
	})
}

func (w *world) take(selected func(*exchange) bool) *exchange {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.inFlight, selected)
	if i < 0 {
		return nil
	}
	e := w.inFlight[i]
	w.inFlight = slices.Delete(w.inFlight, i, i+1)
	return e
}

// next returns the oldest request in flight, after the longest pause before a retry.
func (w *world) next() *exchange {
	w.t.Helper()
	time.Sleep(longestPause + time.Millisecond)
	synctest.Wait()
	e := w.take(func(*exchange) bool { return true })
	if e == nil {
		w.t.Fatal("no request is in flight")
	}
	return e
}

// respond gives each partition of a write the same error code, and describes the request.
func (e *exchange) respond(code kafka.ErrorCode) string {
	req := e.req.(*kmsg.WriteShareGroupStateRequest)
	text := fmt.Sprintf("%s to %d:", req.GroupID, e.conn.to)
	resp := &kmsg.WriteShareGroupStateResponse{}
	for _, t := range req.Topics {
		out := kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID}
		text += fmt.Sprintf(" topic %d", t.TopicID[0])
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.WriteShareGroupStateResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
			text += fmt.Sprintf(" %d", p.Partition)
		}
		resp.Topics = append(resp.Topics, out)
	}
	e.done(resp, nil)
	return text
}

func (w *world) wantRequest(want string, code kafka.ErrorCode) {
	w.t.Helper()
	if got := w.next().respond(code); got != want {
		w.t.Errorf("request %q, want %q", got, want)
	}
}

func (w *world) write(group string, topic byte, partition int32) {
	w.Write(sharestate.Key{Group: group, TopicID: kafka.UUID{topic}, Partition: partition}, sharestate.State{}, func(err sharestate.Error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.results = append(w.results, fmt.Sprintf("%d %s", partition, err.Code.String()))
	})
}

func (w *world) wantResults(want ...string) {
	w.t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(w.results)
	if !slices.Equal(w.results, want) {
		w.t.Errorf("results %q, want %q", w.results, want)
	}
	w.results = nil
}

func TestWritesThatWaitShareARequestOfTheirGroup(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("a", 1, 0)
		w.write("a", 1, 1)
		w.write("i", 1, 2) // on the connection of a
		w.write("a", 2, 3)
		w.write("a", 1, 4)
		w.write("b", 1, 5)
		w.wantRequest("a to 2: topic 1 0", kafka.ErrNone)
		w.wantRequest("b to 2: topic 1 5", kafka.ErrNone)
		w.wantRequest("a to 2: topic 1 1 4 topic 2 3", kafka.ErrFencedStateEpoch)
		w.wantRequest("i to 2: topic 1 2", kafka.ErrNone)
		w.wantResults("0 NONE", "1 FENCED_STATE_EPOCH", "2 NONE", "3 FENCED_STATE_EPOCH", "4 FENCED_STATE_EPOCH", "5 NONE")
	})
}

func TestRequestHasOneKindEachKeyOnceAndALimitedSize(t *testing.T) {
	operation := func(kind shareshard.Kind, partition, batches int) *call {
		return &call{
			Kind: kind, Key: sharestate.Key{Partition: int32(partition)}, Batches: make([]sharestate.Batch, batches)}
	}
	queue := []*call{operation(shareshard.Summary, 0, 0), operation(shareshard.Delete, 1, 0)}
	for partition := range maxRequestKeys + 1 {
		queue = append(queue, operation(shareshard.Summary, partition, 0))
	}
	if batch, rest := takeRequest(queue); len(batch) != maxRequestKeys || !slices.Equal(rest, []*call{queue[1], queue[2], queue[len(queue)-1]}) {
		t.Errorf("%d summaries are sent and %d calls left", len(batch), len(rest))
	}
	queue = []*call{operation(shareshard.Write, 0, maxRequestBatches+1), operation(shareshard.Write, 1, 1)}
	if batch, rest := takeRequest(queue); len(batch) != 1 || len(rest) != 1 {
		t.Errorf("%d writes are sent and %d left", len(batch), len(rest))
	}
}

func TestOperationFollowsItsCoordinator(t *testing.T) {
	inWorld(t, func(w *world) {
		w.lead(0)
		w.write("g", 1, 0)
		for _, leader := range []kafka.BrokerID{kafka.NoBroker, 1, 2} { // this broker, 1, has not loaded the partition
			w.lead(leader)
			time.Sleep(time.Second)
		}
		w.wantRequest("g to 2: topic 1 0", kafka.ErrCoordinatorLoadInProgress)
		w.wantRequest("g to 2: topic 1 0", kafka.ErrUnknownTopicOrPartition)
		time.Sleep(time.Second)
		w.lead(3)
		w.Disconnect([]kafka.BrokerID{2})
		w.wantResults()
		w.wantRequest("g to 3: topic 1 0", kafka.ErrNone)
		w.wantResults("0 NONE")
		if w.creations != 1 {
			t.Errorf("the topic was requested %d times", w.creations)
		}
	})
}

func TestUnknownTopicIsFinalIfThisBrokerLacksItToo(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("g", 2, 0)
		w.next().respond(kafka.ErrUnknownTopicOrPartition)
		w.wantResults("0 UNKNOWN_TOPIC_OR_PARTITION")
	})
}

func TestOmittedPartitionIsNotASuccess(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("g", 1, 0)
		w.next().done(&kmsg.WriteShareGroupStateResponse{}, nil)
		w.wantResults()
		w.wantRequest("g to 2: topic 1 0", kafka.ErrNone)
		w.wantResults("0 NONE")
	})
}

// A second copy has the state epoch of the first, so the first could arrive after it and reset a
// partition that is in use. Apache Kafka 4.4 also repeats the epoch in AlterShareGroupOffsets, so the
// share coordinator has to apply both.
func TestInitializationWithoutAResponseIsNotRepeated(t *testing.T) {
	inWorld(t, func(w *world) {
		key := sharestate.Key{Group: "g", TopicID: kafka.UUID{1}}
		codes := make(chan kafka.ErrorCode, 1)
		w.Initialize(key, 1, 0, func(err sharestate.Error) { codes <- err.Code })
		refusal := kmsg.InitializeShareGroupStateResponseTopicPartition{ErrorCode: int16(kafka.ErrNotCoordinator)}
		w.next().done(&kmsg.InitializeShareGroupStateResponse{Topics: []kmsg.InitializeShareGroupStateResponseTopic{
			{TopicID: key.TopicID, Partitions: []kmsg.InitializeShareGroupStateResponseTopicPartition{refusal}},
		}}, nil)
		w.next().done(nil, errors.New("timed out"))
		time.Sleep(retryFor)
		if w.take(func(*exchange) bool { return true }) != nil {
			t.Fatal("the initialization was sent again")
		}
		if code := <-codes; code != kafka.ErrCoordinatorNotAvailable {
			t.Errorf("the initialization ends with %v", code)
		}
	})
}

func TestRetriesEnd(t *testing.T) {
	inWorld(t, func(w *world) {
		w.lead(kafka.NoBroker)
		w.write("g", 1, 0)
		time.Sleep(retryFor - time.Second)
		w.wantResults()
		time.Sleep(time.Second)
		w.wantResults("0 COORDINATOR_NOT_AVAILABLE")
		if stats := w.Stats(); stats.Abandoned != 1 || stats.Retries > 70 {
			t.Errorf("%+v", stats)
		}
	})
}

func TestCloseEndsEveryOperationOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write("g", 1, 0)
		w.write("g", 1, 1)
		w.lead(1)
		w.write("g", 1, 2)
		w.Close()
		w.write("g", 1, 3)
		time.Sleep(time.Second)
		w.wantResults("0 COORDINATOR_NOT_AVAILABLE", "1 COORDINATOR_NOT_AVAILABLE", "2 NOT_COORDINATOR", "3 NOT_COORDINATOR")
	})
}

func TestRequestsAndResponsesCarryEveryField(t *testing.T) {
	inWorld(t, func(w *world) {
		key := sharestate.Key{Group: "g", TopicID: kafka.UUID{1}, Partition: 2}
		state := sharestate.State{StateEpoch: 3, LeaderEpoch: 4, Start: 5, Complete: 6, Batches: []sharestate.Batch{{First: 7, Last: 8, State: 2, Count: 9}}}
		var states []sharestate.State
		keep := func(s sharestate.State, err sharestate.Error) {
			if err.Code == kafka.ErrNone {
				states = append(states, s)
			}
		}
		done := func(err sharestate.Error) { keep(sharestate.State{}, err) }
		w.Initialize(key, 3, 5, done)
		w.Read(key, 4, keep)
		w.Write(key, state, done)
		w.Summary(key, keep)
		w.Delete(key, done)

		// Each body follows the group, the topic and the partition, and ends before the empty tags.
		const (
			batch   = "02" + "0000000000000007" + "0000000000000008" + "02" + "0009" + "00"
			success = "0000" + "00"
		)
		for _, step := range []struct {
			key               kmsg.Key
			request, response string
		}{
			{key: kmsg.InitializeShareGroupState, request: "00000003" + "0000000000000005", response: success},
			{key: kmsg.ReadShareGroupState, request: "00000004", response: success + "00000003" + "0000000000000005" + batch},
			{key: kmsg.WriteShareGroupState, request: "00000003" + "00000004" + "0000000000000005" + "00000006" + batch, response: success},
			{key: kmsg.ReadShareGroupStateSummary, request: "00000000", response: success + "00000003" + "00000004" + "0000000000000005" + "00000006"},
			{key: kmsg.DeleteShareGroupState, response: success},
		} {
			e := w.next()
			e.req.SetVersion(e.req.MaxVersion())
			partition := fmt.Sprintf("02%x0200000002", key.TopicID[:])
			if got, want := fmt.Sprintf("%x", e.req.AppendTo(nil)), "0267"+partition+step.request+"000000"; got != want || e.req.Key() != int16(step.key) {
				t.Fatalf("%s: %T\n%s, want\n%s", step.key.Name(), e.req, got, want)
			}
			var body []byte
			resp := e.req.ResponseKind()
			if _, err := fmt.Sscanf(partition+step.response+"000000", "%x", &body); err != nil || resp.ReadFrom(body) != nil {
				t.Fatalf("%s: the response of the test is malformed", step.key.Name())
			}
			e.done(resp, nil)
		}
		want := []sharestate.State{{}, {StateEpoch: 3, Start: 5, Batches: state.Batches}, {}, {StateEpoch: 3, LeaderEpoch: 4, Start: 5, Complete: 6}, {}}
		if !reflect.DeepEqual(states, want) {
			t.Errorf("results %+v, want %+v", states, want)
		}
	})
}

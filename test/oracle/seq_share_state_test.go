package oracle

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareStateSequences are the requests that brokers send to a share coordinator.
var shareStateSequences = slices.Concat(
	versions("sharestate/life", 0, 1, shareStateLife),
	[]sequence{
		{"sharestate/refusals", shareStateRefusals},
		{"sharestate/many", shareStateOfManyPartitions},
		{"sharestate/random", shareStateRandomWrites},
		{"sharestate/deleted-topic", shareStateOfDeletedTopic},
		{"sharestate/late-initialization", shareStateLateInitialization},
		{"sharestate/empty-batch", shareStateEmptyBatch},
	},
)

const shareStateLog = "__share_group_state"

type stateBatch = kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch

func offsetsIn(first, last int64, state int8, count int16) stateBatch {
	return stateBatch{FirstOffset: first, LastOffset: last, DeliveryState: state, DeliveryCount: count}
}

// shareStateClient names some partitions of one topic in each of its requests.
type shareStateClient struct {
	*Conn
	version    int16 // of the write and the summary
	group      string
	topic      topic
	partitions []int32
}

// shareState returns a client for partition 0 of a new topic of three, once their coordinators
// are loaded. The name of its group has a colon (KAFKA-20183).
func (s *Session) shareState() shareStateClient {
	c := shareStateClient{Conn: s.Conn("a"), version: 1, group: s.Topic("a:b")}
	c.topic = c.Conn.topic("t", 3)
	find := finder(6, 2, c.coordinatorKey())
	c.untilDone("a share coordinator", func() bool { return c.Ask(find).(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode == 0 })
	c.untilDone("loaded share coordinators", func() bool {
		resp := c.Ask(c.on(-1, 0, 1, 2, 9).summaryRequest()).(*kmsg.ReadShareGroupStateSummaryResponse)
		return !slices.ContainsFunc(resp.Topics[0].Partitions, func(p kmsg.ReadShareGroupStateSummaryResponseTopicPartition) bool {
			return p.ErrorCode != map[int32]int16{-1: 42, 9: 3}[p.Partition]
		})
	})
	return c.on(0)
}

func (c shareStateClient) on(partitions ...int32) shareStateClient {
	c.partitions = partitions
	return c
}

func (c shareStateClient) coordinatorKey() string {
	return c.group + ":" + base64.RawURLEncoding.EncodeToString(c.topic.id[:]) + ":0"
}

func (c shareStateClient) initialize(stateEpoch int32, start int64) {
	t := kmsg.InitializeShareGroupStateRequestTopic{TopicID: c.topic.id}
	for _, p := range c.partitions {
		t.Partitions = append(t.Partitions, kmsg.InitializeShareGroupStateRequestTopicPartition{Partition: p, StateEpoch: stateEpoch, StartOffset: start})
	}
	c.Say("epoch %d at %d", stateEpoch, start).Send(&kmsg.InitializeShareGroupStateRequest{GroupID: c.group, Topics: []kmsg.InitializeShareGroupStateRequestTopic{t}})
}

func (c shareStateClient) readAs(leaderEpoch int32) {
	t := kmsg.ReadShareGroupStateRequestTopic{TopicID: c.topic.id}
	for _, p := range c.partitions {
		t.Partitions = append(t.Partitions, kmsg.ReadShareGroupStateRequestTopicPartition{Partition: p, LeaderEpoch: leaderEpoch})
	}
	c.Say("leader %d", leaderEpoch).Send(&kmsg.ReadShareGroupStateRequest{GroupID: c.group, Topics: []kmsg.ReadShareGroupStateRequestTopic{t}})
}

// store writes with half the start offset as the count of complete records.
func (c shareStateClient) store(stateEpoch, leaderEpoch int32, start int64, batches ...stateBatch) {
	t := kmsg.WriteShareGroupStateRequestTopic{TopicID: c.topic.id}
	for _, p := range c.partitions {
		t.Partitions = append(t.Partitions, kmsg.WriteShareGroupStateRequestTopicPartition{
			Partition: p, StateEpoch: stateEpoch, LeaderEpoch: leaderEpoch, StartOffset: start, DeliveryCompleteCount: int32(start / 2), StateBatches: batches,
		})
	}
	c.Say("epoch %d, leader %d at %d", stateEpoch, leaderEpoch, start).
		Send(&kmsg.WriteShareGroupStateRequest{Version: c.version, GroupID: c.group, Topics: []kmsg.WriteShareGroupStateRequestTopic{t}})
}

func (c shareStateClient) summaryRequest() kmsg.Request {
	t := kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: c.topic.id}
	for _, p := range c.partitions {
		t.Partitions = append(t.Partitions, kmsg.ReadShareGroupStateSummaryRequestTopicPartition{Partition: p})
	}
	return &kmsg.ReadShareGroupStateSummaryRequest{Version: c.version, GroupID: c.group, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{t}}
}

func (c shareStateClient) summary() { c.Send(c.summaryRequest()) }

func (c shareStateClient) remove() {
	t := kmsg.DeleteShareGroupStateRequestTopic{TopicID: c.topic.id}
	for _, p := range c.partitions {
		t.Partitions = append(t.Partitions, kmsg.DeleteShareGroupStateRequestTopicPartition{Partition: p})
	}
	c.Send(&kmsg.DeleteShareGroupStateRequest{GroupID: c.group, Topics: []kmsg.DeleteShareGroupStateRequestTopic{t}})
}

// everyRequest sends each of the five requests once.
func (c shareStateClient) everyRequest() {
	c.initialize(1, 0)
	c.readAs(1)
	c.store(1, 1, 4, offsetsIn(6, 7, 2, 1))
	c.summary()
	c.remove()
}

// records returns the records of partition 0 as lines, byte for byte but for the topic id and the
// times. It reads only the partition of the log that the key's hash selects.
func (c shareStateClient) records() (lines []string) {
	hash := int32(0)
	for _, b := range []byte(c.coordinatorKey()) {
		hash = 31*hash + int32(b)
	}
	count := len(c.Ask(metadata(12, shareStateLog)).(*kmsg.MetadataResponse).Topics[0].Partitions)
	partition := max(hash, -hash) % int32(count)
	earliest := &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: shareStateLog, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, Timestamp: -2}}},
	}}
	logStart := c.Ask(earliest).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
	f := fetch(12, at(topic{name: shareStateLog}, partition, logStart))
	f.MaxWaitMillis = 0
	f.MaxBytes = 50 << 20
	f.Topics[0].Partitions[0].PartitionMaxBytes = 50 << 20
	suffix := slices.Concat(c.topic.id[:], make([]byte, 4))
	for raw := c.Ask(f).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches; len(raw) > 0; {
		var b kmsg.RecordBatch
		check(b.ReadFrom(raw))
		raw = raw[b.Length+12:]
		for rest := b.Records; len(rest) > 0; {
			var r kmsg.Record
			check(r.ReadFrom(rest))
			length, n := binary.Varint(rest)
			rest = rest[n+int(length):]
			if key, found := bytes.CutSuffix(r.Key, suffix); found {
				if key[1] == 0 && r.Value != nil {
					clear(r.Value[22:38]) // the two times of a snapshot
				}
				lines = append(lines, fmt.Sprintf("batch %v pid %d epoch %d sequence %d key %x value %x", b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence, key, r.Value))
			}
		}
	}
	return lines
}

func (c shareStateClient) logged() {
	c.step("records of " + shareStateLog)
	lines := c.records()
	if len(lines) == 0 {
		check(fmt.Errorf("%s has no record of %s", shareStateLog, c.coordinatorKey()))
	}
	for _, line := range lines {
		c.s.out.printf("%s", line)
	}
}

func shareStateLife(s *Session, v int16) {
	c := s.shareState()
	c.version = v
	c.summary()
	c.initialize(3, -1)
	c.summary()
	c.readAs(2)
	c.store(3, 2, 10, offsetsIn(10, 19, 0, 2))
	c.store(3, 2, 8, offsetsIn(8, 13, 2, 1), offsetsIn(15, 15, 2, 2), offsetsIn(18, 22, 0, 3))
	c.store(3, 2, -1, offsetsIn(30, 31, 3, 1), offsetsIn(28, 29, 3, 1))
	c.readAs(3)
	c.summary()
	c.store(7, 5, 16)
	c.summary()
	c.initialize(4, 5)
	c.summary()
	c.readAs(3)
	c.remove()
	c.summary()
	c.initialize(1, 0)
	c.readAs(0)
	c.logged()
}

func shareStateRefusals(s *Session) {
	c := s.shareState()
	c.readAs(0)
	c.store(0, 0, 0)
	c.remove()
	c.initialize(-1, 0)
	c.initialize(3, 0)
	c.initialize(2, 0)
	c.readAs(2)
	for _, leaderEpoch := range []int32{-1, 1, 2} {
		c.readAs(leaderEpoch)
		for _, stateEpoch := range []int32{-1, 2} {
			c.store(stateEpoch, leaderEpoch, 0)
		}
	}
	c.logged()
	c.on(-1).everyRequest()
	c.on(9).everyRequest()
	c.on().everyRequest()
	c.group = ""
	c.everyRequest()
}

func shareStateOfManyPartitions(s *Session) {
	s.shareState().on(2, 9, 0, 1).everyRequest()
}

// shareStateRandomWrites passes the number of updates after which a snapshot is written.
func shareStateRandomWrites(s *Session) {
	c := s.shareState()
	random := rand.New(rand.NewPCG(1, 2))
	c.initialize(1, 0)
	for i := range int64(520) {
		var batches []stateBatch
		for range random.IntN(4) {
			first := i + random.Int64N(40)
			batches = append(batches, offsetsIn(first, first+random.Int64N(6), []int8{0, 2, 3, 4}[random.IntN(4)], int16(1+random.IntN(3))))
		}
		c.store(1, int32(i/100), i+random.Int64N(6), batches...)
		if i%100 == 0 {
			c.readAs(int32(i / 100))
			c.summary()
		}
	}
	c.logged()
}

func shareStateOfDeletedTopic(s *Session) {
	c := s.shareState()
	c.initialize(1, 0)
	c.Ask(&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 10_000, TopicNames: []string{c.topic.name}})
	c.beforeExpiry("a tombstone", func() bool { return len(c.records()) > 1 })
	c.everyRequest()
	c.logged()
}

func shareStateLateInitialization(s *Session) {
	c := s.shareState()
	c.initialize(1, -1)
	c.store(1, 0, 40)
	c.initialize(1, -1)
	c.readAs(0)
}

func shareStateEmptyBatch(s *Session) {
	c := s.shareState()
	c.initialize(1, 0)
	c.store(1, 0, 0, offsetsIn(1, 1, 2, 1), offsetsIn(5, 4, 2, 1))
	c.readAs(0)
}

package oracle

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of acknowledgements.
const (
	ackGap int8 = iota
	ackAccept
	ackRelease
	ackReject
	ackRenew
)

// queue is a topic with a share group whose share partitions are initialized.
type queue struct {
	*Conn
	topic topic
	group string
}

// queue creates a topic and a group that starts at its beginning. Changes are applied to the group's
// configuration, as in "+share.isolation.level=read_committed".
func (s *Session) queue(partitions int32, changes ...string) *queue {
	q := &queue{group: s.Topic("g")}
	q.Conn = s.coordinator("admin", q.group)
	q.topic = q.Conn.topic("t", partitions)
	q.Ask(incremental(1, append([]string{"group:" + q.group, "+share.auto.offset.reset=earliest"}, changes...)...))
	q.awaitConfig(q.group, "share.auto.offset.reset", "earliest")
	beat := q.heartbeat(0)
	beat.SubscribedTopicNames = []string{q.topic.name}
	q.untilDone("an assignment in "+q.group, func() bool {
		resp := q.Ask(beat).(*kmsg.ShareGroupHeartbeatResponse)
		if resp.ErrorCode == 0 {
			beat.MemberEpoch = resp.MemberEpoch
		}
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	})
	// Apache Kafka may need longer for the first load than a fetch of the sequence waits.
	warm := q.client("warm")
	for partition := range partitions {
		warm.Ask(warm.request([]shareOption{adding(partition), fetchWith(func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 100 })}))
	}
	return q
}

func (q *queue) heartbeat(epoch int32) *kmsg.ShareGroupHeartbeatRequest {
	r := At(1, kmsg.NewPtrShareGroupHeartbeatRequest())
	r.GroupID = q.group
	r.MemberID = shareMemberID("first")
	r.MemberEpoch = epoch
	return r
}

// fill appends batches with the given numbers of records.
func (q *queue) fill(partition int32, counts ...int) {
	for _, n := range counts {
		q.Ask(produceTo(12, -1, q.topic, partition, Batch{Records: filled(n, 10), Timestamp: 1_700_000_000_000}.Bytes()))
	}
}

func shareMemberID(label string) string {
	sum := sha256.Sum256([]byte(label))
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}

// shareClient is a member with a connection of its own. It counts the epochs of its session.
type shareClient struct {
	*Conn
	topic  topic
	group  *string
	member *string
	epoch  int32
}

func (q *queue) client(label string) *shareClient {
	return &shareClient{Conn: q.s.Conn(label), topic: q.topic, group: &q.group, member: new(shareMemberID(label))}
}

// at sets the epoch of the next request.
func (c *shareClient) at(epoch int32) *shareClient {
	c.epoch = epoch
	return c
}

// shareOption changes a ShareFetch request. A ShareAcknowledge request is made from one.
type shareOption func(*shareClient, *kmsg.ShareFetchRequest)

func fetchWith(change func(*kmsg.ShareFetchRequest)) shareOption {
	return func(_ *shareClient, r *kmsg.ShareFetchRequest) { change(r) }
}

func maxRecords(n int32) shareOption {
	return fetchWith(func(r *kmsg.ShareFetchRequest) { r.MaxRecords = n })
}

func maxBytes(n int32) shareOption {
	return fetchWith(func(r *kmsg.ShareFetchRequest) { r.MaxBytes = n })
}

func recordLimit(n int32) shareOption {
	return fetchWith(func(r *kmsg.ShareFetchRequest) {
		r.MaxRecords = n
		r.ShareAcquireMode = 1
	})
}

// renewing makes the request one that only renews locks.
func renewing(_ *shareClient, r *kmsg.ShareFetchRequest) {
	r.IsRenewAck = true
	r.MaxWaitMillis = 0
	r.MinBytes = 0
	r.MaxBytes = 0
	r.MaxRecords = 0
}

func sharePartition(r *kmsg.ShareFetchRequest, id [16]byte, partition int32) *kmsg.ShareFetchRequestTopicPartition {
	if n := len(r.Topics); n == 0 || r.Topics[n-1].TopicID != id {
		r.Topics = append(r.Topics, kmsg.ShareFetchRequestTopic{TopicID: id})
	}
	t := &r.Topics[len(r.Topics)-1]
	if n := len(t.Partitions); n == 0 || t.Partitions[n-1].Partition != partition {
		t.Partitions = append(t.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: partition})
	}
	return &t.Partitions[len(t.Partitions)-1]
}

func adding(partitions ...int32) shareOption {
	return func(c *shareClient, r *kmsg.ShareFetchRequest) {
		for _, p := range partitions {
			sharePartition(r, c.topic.id, p)
		}
	}
}

func forgetting(partitions ...int32) shareOption {
	return func(c *shareClient, r *kmsg.ShareFetchRequest) {
		r.ForgottenTopicsData = append(r.ForgottenTopicsData, kmsg.ShareFetchRequestForgottenTopicsData{TopicID: c.topic.id, Partitions: partitions})
	}
}

func acking(partition int32, first, last int64, types ...int8) shareOption {
	return func(c *shareClient, r *kmsg.ShareFetchRequest) {
		p := sharePartition(r, c.topic.id, partition)
		p.AcknowledgementBatches = append(p.AcknowledgementBatches,
			kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types})
	}
}

func (c *shareClient) request(options []shareOption) *kmsg.ShareFetchRequest {
	r := At(2, kmsg.NewPtrShareFetchRequest())
	r.GroupID = c.group
	r.MemberID = c.member
	r.ShareSessionEpoch = c.epoch
	r.MaxWaitMillis = 300
	r.MinBytes = 1
	r.MaxBytes = 1 << 20
	r.MaxRecords = 500
	r.BatchSize = 500
	for _, o := range options {
		o(c, r)
	}
	c.epoch++
	return r
}

// fetch sends a ShareFetch request. The transcript gets one line for each partition, in sorted order.
func (c *shareClient) fetch(what string, options ...shareOption) {
	r := c.request(options)
	resp := c.Ask(r).(*kmsg.ShareFetchResponse)
	var lines []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			lines = append(lines, fmt.Sprintf("%s/%d: error %s, acknowledgement %s, leader %d/%d, batches%s, acquired%s",
				c.s.out.uuid(reflect.ValueOf(t.TopicID)), p.Partition, c.outcome(p.ErrorCode, p.ErrorMessage),
				c.outcome(p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage), p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch,
				batchRanges(p.Records), acquiredRanges(p.AcquiredRecords)))
		}
	}
	c.Say("%s", what).step("ShareFetch")
	c.print(c.outcome(resp.ErrorCode, resp.ErrorMessage), resp.AcquisitionLockTimeoutMillis, lines)
}

// gather fetches partition 0 until it has acquired n records. Apache Kafka releases records after
// its response, and moves the start in one fetch and reads in the next.
func (c *shareClient) gather(what string, n int64) {
	var acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	c.beforeExpiry(what, func() bool {
		for _, t := range c.Ask(c.request([]shareOption{adding(0)})).(*kmsg.ShareFetchResponse).Topics {
			for _, a := range t.Partitions[0].AcquiredRecords {
				acquired = append(acquired, a)
				n -= a.LastOffset - a.FirstOffset + 1
			}
		}
		return n <= 0
	})
	c.Say("%s", what).step("ShareFetch")
	c.s.out.printf("acquired%s", acquiredRanges(acquired))
}

// acknowledge is fetch for a ShareAcknowledge request.
func (c *shareClient) acknowledge(what string, options ...shareOption) {
	r := acknowledgeRequest(c.request(options))
	resp := c.Ask(r).(*kmsg.ShareAcknowledgeResponse)
	var lines []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			lines = append(lines, fmt.Sprintf("%s/%d: error %s, leader %d/%d", c.s.out.uuid(reflect.ValueOf(t.TopicID)), p.Partition,
				c.outcome(p.ErrorCode, p.ErrorMessage), p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch))
		}
	}
	c.Say("%s", what).step("ShareAcknowledge")
	c.print(c.outcome(resp.ErrorCode, resp.ErrorMessage), resp.AcquisitionLockTimeoutMillis, lines)
}

func acknowledgeRequest(f *kmsg.ShareFetchRequest) *kmsg.ShareAcknowledgeRequest {
	r := At(f.Version, kmsg.NewPtrShareAcknowledgeRequest())
	r.GroupID = f.GroupID
	r.MemberID = f.MemberID
	r.ShareSessionEpoch = f.ShareSessionEpoch
	r.IsRenewAck = f.IsRenewAck
	for _, t := range f.Topics {
		topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			partition := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Partition}
			for _, b := range p.AcknowledgementBatches {
				partition.AcknowledgementBatches = append(partition.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
			}
			topic.Partitions = append(topic.Partitions, partition)
		}
		r.Topics = append(r.Topics, topic)
	}
	return r
}

func (c *shareClient) print(outcome string, lockMillis int32, partitions []string) {
	c.s.out.printf("error %s, lock %d ms", outcome, lockMillis)
	slices.Sort(partitions)
	c.s.out.Lines = append(c.s.out.Lines, partitions...)
}

func (c *shareClient) outcome(code int16, message *string) string {
	if message == nil {
		return fmt.Sprint(code)
	}
	return fmt.Sprintf("%d %q", code, c.s.out.text(*message))
}

func batchRanges(b []byte) string {
	var out []byte
	for len(b) >= batchHeader {
		size := 12 + int(binary.BigEndian.Uint32(b[8:]))
		if size > len(b) {
			break
		}
		first := binary.BigEndian.Uint64(b)
		out = fmt.Appendf(out, " %d-%d", first, first+uint64(binary.BigEndian.Uint32(b[23:])))
		b = b[size:]
	}
	if len(b) > 0 {
		out = append(out, " and a part of one"...)
	}
	return string(out)
}

func acquiredRanges(acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) string {
	var out []byte
	for _, a := range acquired {
		out = fmt.Appendf(out, " %d-%d#%d", a.FirstOffset, a.LastOffset, a.DeliveryCount)
	}
	return string(out)
}

package load

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Share is a closed loop of share consumers on partition 0 of a topic. As Java's consumer does, each
// accepts the records of one fetch in the next.
type Share struct {
	Topic       Topic
	Name        string // of the topic
	Consumers   int
	MaxRecords  int // of a fetch
	RecordBytes int
	// End is the end offset of the partition. The load stops a few fetches for each consumer before
	// it, so that no last fetch waits for records.
	End int64
}

// offsetRange is the offsets from first to last.
type offsetRange struct{ first, last int64 }

// Run runs the load to its end, once for a group. It fails unless each offset up to the last one was
// delivered once, and its acknowledgement confirmed.
func (g *ShareGroup) Run() (Result, error) {
	var left atomic.Int64
	left.Store(g.End - int64(2*g.Consumers*g.MaxRecords))
	errs := make([]error, len(g.members))
	var all sync.WaitGroup
	began := time.Now()
	for i, m := range g.members {
		all.Go(func() {
			errs[i] = m.run(&left)
			if errs[i] != nil {
				left.Store(0)
			}
		})
	}
	all.Wait()
	result := Result{Wall: time.Since(began)}
	if err := errors.Join(errs...); err != nil {
		return result, err
	}
	var confirmed []offsetRange
	for _, m := range g.members {
		result.Requests += m.fetches
		result.Bytes += m.bytes
		confirmed = append(confirmed, m.confirmed...)
	}
	var err error
	result.Records, err = countContiguous(confirmed)
	g.confirmed = result.Records
	return result, err
}

// countContiguous returns the number of offsets, if the ranges have each from 0 on exactly once.
func countContiguous(ranges []offsetRange) (next int64, err error) {
	slices.SortFunc(ranges, func(a, b offsetRange) int { return cmp.Compare(a.first, b.first) })
	for _, r := range ranges {
		if r.first != next {
			return next, fmt.Errorf("offset %d was acknowledged where %d is due", r.first, next)
		}
		next = r.last + 1
	}
	return next, nil
}

// shareMember is one connection with a share session.
type shareMember struct {
	consumer // for its connection and buffers
	group    *ShareGroup
	id       string
	epoch    int32 // of the member; owned by whoever sends heartbeats

	sessionEpoch int32
	held         []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	confirmed    []offsetRange
}

// exchange sends a request of the session. The response is valid until the next.
func (m *shareMember) exchange(request kmsg.Request, response kmsg.Response) error {
	const bodyAt = 9 // length, correlation id, tags
	m.frame = formatter.AppendRequest(m.frame[:0], request, correlationID)
	if _, err := m.c.Write(m.frame); err != nil {
		return err
	}
	if err := m.receive(); err != nil {
		return err
	}
	m.sessionEpoch++
	m.fetches++
	return response.ReadFrom(m.answer[min(bodyAt, len(m.answer)):])
}

func (m *shareMember) run(left *atomic.Int64) error {
	deadline := time.Now().Add(2 * patience)
	if err := m.c.SetDeadline(deadline); err != nil {
		return err
	}
	for left.Load() > 0 {
		acquired, err := m.fetch()
		if err != nil {
			return err
		}
		left.Add(-acquired)
	}
	return m.acknowledge()
}

// fetch accepts the held records and acquires others.
func (m *shareMember) fetch() (acquired int64, err error) {
	g := m.group
	request := kmsg.ShareFetchRequest{Version: 2, GroupID: &g.id, MemberID: &m.id, ShareSessionEpoch: m.sessionEpoch,
		MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20, MaxRecords: int32(g.MaxRecords), BatchSize: int32(g.MaxRecords)}
	if m.sessionEpoch == 0 || len(m.held) > 0 {
		request.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: g.Topic.ID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: m.held}}}}
	}
	response := kmsg.ShareFetchResponse{Version: 2}
	if err := m.exchange(&request, &response); err != nil {
		return 0, err
	}
	hasPartition := len(response.Topics) == 1 && len(response.Topics[0].Partitions) == 1
	if response.ErrorCode != 0 || (!hasPartition && len(m.held) > 0) {
		return 0, fmt.Errorf("share fetch: error code %d with %d topics", response.ErrorCode, len(response.Topics))
	}
	if !hasPartition {
		return 0, nil
	}
	p := &response.Topics[0].Partitions[0]
	if p.ErrorCode != 0 || p.AcknowledgeErrorCode != 0 {
		return 0, fmt.Errorf("share fetch: error code %d, and %d for the acknowledgement", p.ErrorCode, p.AcknowledgeErrorCode)
	}
	m.confirm()
	for _, r := range p.AcquiredRecords {
		if r.DeliveryCount != 1 {
			return 0, fmt.Errorf("share fetch: delivery %d of offset %d", r.DeliveryCount, r.FirstOffset)
		}
		m.held = append(m.held, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: r.FirstOffset, LastOffset: r.LastOffset, AcknowledgeTypes: []int8{1}})
		acquired += r.LastOffset - r.FirstOffset + 1
	}
	if int64(len(p.Records)) < acquired*int64(g.RecordBytes) {
		return 0, fmt.Errorf("share fetch: %d records in %d bytes", acquired, len(p.Records))
	}
	m.bytes += int64(len(p.Records))
	return acquired, nil
}

func (m *shareMember) confirm() {
	for _, b := range m.held {
		m.confirmed = append(m.confirmed, offsetRange{first: b.FirstOffset, last: b.LastOffset})
	}
	m.held = m.held[:0]
}

// acknowledge accepts the held records without a fetch.
func (m *shareMember) acknowledge() error {
	if len(m.held) == 0 {
		return nil
	}
	var partition kmsg.ShareAcknowledgeRequestTopicPartition
	for _, b := range m.held {
		partition.AcknowledgementBatches = append(partition.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
	}
	request := kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: &m.group.id, MemberID: &m.id, ShareSessionEpoch: m.sessionEpoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.group.Topic.ID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{partition}}}}
	response := kmsg.ShareAcknowledgeResponse{Version: 2}
	if err := m.exchange(&request, &response); err != nil {
		return err
	}
	if response.ErrorCode != 0 || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 || response.Topics[0].Partitions[0].ErrorCode != 0 {
		return fmt.Errorf("share acknowledge: %+v", response)
	}
	m.confirm()
	return nil
}

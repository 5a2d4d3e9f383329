package workload

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/history"
)

// poisonEach says which records every member releases, so that they reach the delivery limit.
const poisonEach = 97

// queueSession is a member's share session with one broker.
type queueSession struct {
	*queueMember
	broker int32

	number       int // counts the sessions of the history
	sessionEpoch int32
	partitions   []int32
	decided      map[int32][]history.ShareRecord // to be sent, by partition and in the order of offsets
}

// step fetches once, and works on the records.
func (s *queueSession) step(ctx context.Context, wanted []int32) error {
	forgotten := slices.DeleteFunc(slices.Clone(s.partitions), func(p int32) bool { return slices.Contains(wanted, p) })
	if len(forgotten) > 0 {
		if err := s.acknowledge(ctx, s.takeDecided()); err != nil {
			return err
		}
		s.number++
	}
	if len(wanted) == 0 && (len(forgotten) == 0 || s.sessionEpoch == 0) {
		return nil
	}
	records, err := s.fetch(ctx, wanted, forgotten)
	if err != nil || len(records) == 0 {
		return err
	}
	switch {
	case s.draws(100):
		return errVanished
	case s.draws(40): // the session lives on while the locks expire
		return nil
	case s.draws(60):
		Sleep(ctx, QueueLock+QueueLock/4)
	case s.draws(40):
		Sleep(ctx, QueueLock/2)
		session := s.number
		renewals := decide(records, func(history.ShareRecord) history.Acknowledgement { return history.Renew })
		if err := s.acknowledge(ctx, renewals); err != nil || s.number != session {
			return err
		}
		Sleep(ctx, QueueLock*3/4)
	case s.draws(10):
		Sleep(ctx, QueueLock/8)
	}
	s.decided = decide(records, s.choose)
	if s.draws(2) {
		return nil // they go with the next fetch
	}
	return s.acknowledge(ctx, s.takeDecided())
}

func (s *queueSession) choose(r history.ShareRecord) history.Acknowledgement {
	n, _ := strconv.Atoi(r.ID) // the checker reports an id that was not sent
	switch {
	case s.rng != nil && n%poisonEach == 0, s.draws(8):
		return history.Release
	case s.draws(20):
		return history.Reject
	}
	return history.Accept
}

func decide(records []history.ShareRecord, choose func(history.ShareRecord) history.Acknowledgement) map[int32][]history.ShareRecord {
	decided := map[int32][]history.ShareRecord{}
	for _, r := range records {
		r.Type = choose(r)
		decided[r.Partition] = append(decided[r.Partition], r)
	}
	return decided
}

func (s *queueSession) takeDecided() map[int32][]history.ShareRecord {
	decided := s.decided
	s.decided = nil
	return decided
}

// send sends one request of the session, and returns an event with its times. The outcome is Failed
// if there was no connection to send it on.
func (s *queueSession) send(ctx context.Context, request kmsg.Request) (kmsg.Response, history.ShareEvent) {
	// The end of the run does not cut a request short.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestLimit)
	defer cancel()
	e := history.ShareEvent{Session: fmt.Sprintf("%s/%d/%d", s.id, s.broker, s.number), Broker: s.broker, Begun: s.now(), Outcome: history.OK}
	response, err := s.client.Broker(int(s.broker)).Request(ctx, request)
	e.Ended = s.now()
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		e.Outcome = history.Failed
	} else if err != nil {
		e.Outcome = history.Unknown
	}
	return response, e
}

// advance follows a request. After a failure the next one opens a new session.
func (s *queueSession) advance(outcome history.Outcome) error {
	if outcome == history.OK {
		s.sessionEpoch++
		return nil
	}
	s.number++
	s.sessionEpoch = 0
	s.partitions = nil
	if outcome == history.Unknown {
		return errInDoubt
	}
	return nil
}

// outcomeOf says what an error code means for a request or an acknowledgement.
func outcomeOf(code int16) history.Outcome {
	switch code {
	case 0:
		return history.OK
	case kerr.InvalidRecordState.Code, kerr.ShareSessionNotFound.Code, kerr.InvalidShareSessionEpoch.Code:
		return history.Failed
	}
	return history.Unknown
}

// noteAcknowledgements records acknowledgements. codes has the error codes of the partitions in the response.
func (s *queueSession) noteAcknowledgements(request history.ShareEvent, decided map[int32][]history.ShareRecord, codes map[int32]int16) error {
	for partition, records := range decided {
		e := request
		e.Kind = history.Acknowledge
		e.Records = records
		if e.Outcome == history.OK {
			code, found := codes[partition]
			if !found || code == kerr.InvalidRequest.Code {
				return fmt.Errorf("%s: an acknowledgement of partition %d has error code %d (in the response: %t)", e.Session, partition, code, found)
			}
			e.Outcome = outcomeOf(code)
		}
		s.add(e)
		for _, r := range records {
			if e.Outcome == history.OK && r.Type == history.Accept {
				s.Accepted.Add(1)
			}
		}
	}
	return nil
}

// batchesOf gives adjacent records one batch, with a type for each unless all are the same.
func batchesOf(records []history.ShareRecord) (batches []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch) {
	for i, r := range records {
		if i == 0 || records[i-1].Offset+1 != r.Offset {
			batches = append(batches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: r.Offset})
		}
		b := &batches[len(batches)-1]
		b.LastOffset = r.Offset
		b.AcknowledgeTypes = append(b.AcknowledgeTypes, int8(r.Type))
	}
	for i, b := range batches {
		if slices.Min(b.AcknowledgeTypes) == slices.Max(b.AcknowledgeTypes) {
			batches[i].AcknowledgeTypes = b.AcknowledgeTypes[:1]
		}
	}
	return batches
}

func (s *queueSession) acknowledge(ctx context.Context, decided map[int32][]history.ShareRecord) error {
	if len(decided) == 0 {
		return nil
	}
	request := kmsg.NewPtrShareAcknowledgeRequest()
	request.GroupID = &s.Group
	request.MemberID = &s.id
	request.ShareSessionEpoch = s.sessionEpoch
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: s.topicID}
	for partition, records := range decided {
		request.IsRenewAck = records[0].Type == history.Renew
		p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: partition}
		for _, b := range batchesOf(records) {
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	request.Topics = append(request.Topics, topic)
	raw, e := s.send(ctx, request)
	codes := map[int32]int16{}
	if e.Outcome == history.OK {
		response := raw.(*kmsg.ShareAcknowledgeResponse)
		e.Outcome = outcomeOf(response.ErrorCode)
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				codes[p.Partition] = p.ErrorCode
			}
		}
	}
	if err := s.noteAcknowledgements(e, decided, codes); err != nil {
		return err
	}
	return s.advance(e.Outcome)
}

func (s *queueSession) fetchRequest(wanted, forgotten []int32) *kmsg.ShareFetchRequest {
	request := kmsg.NewPtrShareFetchRequest()
	request.GroupID = &s.Group
	request.MemberID = &s.id
	request.ShareSessionEpoch = s.sessionEpoch
	request.MaxWaitMillis = 100
	request.MinBytes = 1
	request.MaxBytes = 1 << 20
	request.MaxRecords = 50
	if s.draws(3) { // a limit that splits batches
		request.MaxRecords = 1 + s.rng.Int32N(2*queueBatch)
		request.ShareAcquireMode = 1
	}
	request.BatchSize = request.MaxRecords
	topic := kmsg.ShareFetchRequestTopic{TopicID: s.topicID}
	for _, partition := range wanted {
		if len(s.decided[partition]) > 0 || !slices.Contains(s.partitions, partition) {
			topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: partition, AcknowledgementBatches: batchesOf(s.decided[partition])})
		}
	}
	if len(topic.Partitions) > 0 {
		request.Topics = append(request.Topics, topic)
	}
	if len(forgotten) > 0 && s.sessionEpoch > 0 {
		request.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: s.topicID, Partitions: forgotten}}
	}
	return request
}

func (s *queueSession) fetch(ctx context.Context, wanted, forgotten []int32) ([]history.ShareRecord, error) {
	raw, e := s.send(ctx, s.fetchRequest(wanted, forgotten))
	s.partitions = wanted
	codes := map[int32]int16{}
	var records []history.ShareRecord
	if e.Outcome == history.OK {
		response := raw.(*kmsg.ShareFetchResponse)
		e.Outcome = outcomeOf(response.ErrorCode)
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				codes[p.Partition] = p.AcknowledgeErrorCode
				acquired, err := acquiredRecords(p)
				if err != nil {
					return nil, fmt.Errorf("%s: partition %d: %w", e.Session, p.Partition, err)
				}
				records = append(records, acquired...)
			}
		}
	}
	if err := s.noteAcknowledgements(e, s.takeDecided(), codes); err != nil {
		return nil, err
	}
	e.Kind = history.Acquire
	e.Partitions = wanted
	e.Records = records
	s.add(e)
	return records, s.advance(e.Outcome)
}

// acquiredRecords returns the acquired records of a partition. The topic has no gaps, so each
// acquired offset must have one.
func acquiredRecords(p kmsg.ShareFetchResponseTopicPartition) (records []history.ShareRecord, err error) {
	batches := &kmsg.FetchResponseTopicPartition{RecordBatches: p.Records}
	decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, batches, kgo.DefaultDecompressor(), nil)
	if decoded.Err != nil {
		return nil, decoded.Err
	}
	for _, acquired := range p.AcquiredRecords {
		for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
			i := slices.IndexFunc(decoded.Records, func(r *kgo.Record) bool { return r.Offset == offset })
			if i < 0 || (len(records) > 0 && records[len(records)-1].Offset >= offset) {
				return nil, fmt.Errorf("offset %d of %v is acquired without its record, or out of order", offset, p.AcquiredRecords)
			}
			r := decoded.Records[i]
			records = append(records, history.ShareRecord{Partition: p.Partition, Offset: offset, ID: string(r.Value), LeaderEpoch: r.LeaderEpoch, Count: int(acquired.DeliveryCount)})
		}
	}
	return records, nil
}

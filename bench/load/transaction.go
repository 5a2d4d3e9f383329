package load

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Answers after which a client tries again, after a pause.
const (
	coordinatorLoading      = 14
	coordinatorNotAvailable = 15
	notCoordinator          = 16
	notEnoughReplicas       = 19
	concurrentTransactions  = 51
)

// retryPause is retry.backoff.ms of Apache Kafka's clients.
const retryPause = 100 * time.Millisecond

// Transactional is a producer of transactions of version 2 (KIP-890): each has an epoch
// of its own, and partitions are added by who leads them.
type Transactional struct {
	ID    string
	Topic Topic
	// Partitions are written to in each transaction.
	Partitions []int32

	producerID int64
	epoch      int16
	sequence   int32
	records    int
	request    *kmsg.ProduceRequest
}

// Begin asks for a producer id and epoch. Batches will be of at most batchBytes.
func (p *Transactional) Begin(c *Conn, batchBytes, recordBytes int) error {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.SetVersion(4)
	find.CoordinatorType, find.CoordinatorKeys = 1, []string{p.ID} // of transactions
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.SetVersion(5)
	begin.TransactionalID, begin.TransactionTimeoutMillis, begin.ProducerID, begin.ProducerEpoch = &p.ID, 60_000, -1, -1
	err := poll(func() (bool, error) {
		if _, err := c.ask(find); err != nil { // the first one creates the topic
			return false, err
		}
		resp, err := c.ask(begin)
		if err != nil {
			return false, err
		}
		begun := resp.(*kmsg.InitProducerIDResponse)
		switch begun.ErrorCode {
		case 0:
			p.producerID, p.epoch = begun.ProducerID, begun.ProducerEpoch
			return true, nil
		case coordinatorLoading, coordinatorNotAvailable, notCoordinator, concurrentTransactions:
			return false, nil
		}
		return false, fmt.Errorf("begin %s: error code %d", p.ID, begun.ErrorCode)
	})
	p.prepare(batchBytes, recordBytes)
	return err
}

// prepare encodes all of a request but what changes.
func (p *Transactional) prepare(batchBytes, recordBytes int) {
	batch, records := encodeBatch(batchBytes, recordBytes)
	p.records = records
	p.request = kmsg.NewPtrProduceRequest()
	p.request.SetVersion(13)
	p.request.TransactionID, p.request.Acks, p.request.TimeoutMillis = &p.ID, -1, 30_000
	topic := kmsg.NewProduceRequestTopic()
	topic.TopicID = p.Topic.ID
	for _, number := range p.Partitions {
		partition := kmsg.NewProduceRequestTopicPartition()
		partition.Partition, partition.Records = number, append([]byte(nil), batch...)
		topic.Partitions = append(topic.Partitions, partition)
	}
	p.request.Topics = append(p.request.Topics, topic)
}

// Produce writes a batch to each partition, as a part of the transaction.
func (p *Transactional) Produce(c *Conn) error {
	for _, partition := range p.request.Topics[0].Partitions {
		stampProducer(partition.Records, p.producerID, p.epoch, p.sequence)
	}
	err := retry(func() (code int16, err error) {
		resp, err := c.ask(p.request)
		if err != nil {
			return 0, err
		}
		for _, t := range resp.(*kmsg.ProduceResponse).Topics {
			for _, partition := range t.Partitions {
				code = max(code, partition.ErrorCode)
			}
		}
		return code, nil
	})
	p.sequence += int32(p.records)
	return err
}

// stampProducer makes a batch one of a transaction.
func stampProducer(batch []byte, id int64, epoch int16, sequence int32) {
	const transactional = 0x10
	binary.BigEndian.PutUint16(batch[21:], transactional)
	binary.BigEndian.PutUint64(batch[43:], uint64(id))
	binary.BigEndian.PutUint16(batch[51:], uint16(epoch))
	binary.BigEndian.PutUint32(batch[53:], uint32(sequence))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], castagnoli))
}

// CommitOffsets has an offset of the producer's topic committed for a member of a
// group when the transaction is.
func (p *Transactional) CommitOffsets(c *Conn, m *ConsumerMember) error {
	if err := m.stay(c); err != nil {
		return err
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.SetVersion(5)
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.ID, p.producerID, p.epoch
	req.Group, req.MemberID, req.Generation = m.Group, m.id, m.epoch
	partition := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	partition.Offset, partition.LeaderEpoch = 1, -1
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: m.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{partition}}}
	return retry(func() (int16, error) {
		resp, err := c.ask(req)
		if err != nil {
			return 0, err
		}
		topics := resp.(*kmsg.TxnOffsetCommitResponse).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return 0, fmt.Errorf("commit of %s: %+v", m.Group, topics)
		}
		return topics[0].Partitions[0].ErrorCode, nil
	})
}

// Commit ends the transaction. The next one has the epoch that the answer gives.
func (p *Transactional) Commit(c *Conn) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.SetVersion(5)
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = p.ID, p.producerID, p.epoch, true
	return retry(func() (int16, error) {
		resp, err := c.ask(req)
		if err != nil {
			return 0, err
		}
		ended := resp.(*kmsg.EndTxnResponse)
		if ended.ErrorCode == 0 {
			p.producerID, p.epoch, p.sequence = ended.ProducerID, ended.ProducerEpoch, 0
		}
		return ended.ErrorCode, nil
	})
}

// retry repeats a request, after the pause of a client, as long as the answer is one
// that clients take as "not yet".
func retry(request func() (code int16, err error)) error {
	for deadline := time.Now().Add(patience); ; time.Sleep(retryPause) {
		code, err := request()
		switch {
		case err != nil || code == 0:
			return err
		case code != notEnoughReplicas && code != concurrentTransactions && code != coordinatorNotAvailable && code != coordinatorLoading && code != notCoordinator,
			time.Now().After(deadline):
			return fmt.Errorf("error code %d", code)
		}
	}
}

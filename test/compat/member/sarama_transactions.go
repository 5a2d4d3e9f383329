package main

import (
	"errors"

	"github.com/IBM/sarama"
)

// saramaTransactions is the producer of a member; nil for a member without one.
type saramaTransactions struct {
	producer sarama.SyncProducer
	// The group and the offsets are as they were when the transaction began.
	group *sarama.ConsumerGroupMetadata
	read  []*sarama.PartitionOffsetMetadata
}

// newSaramaTransactions fences whoever had the id before.
func newSaramaTransactions(c command) (*saramaTransactions, error) {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = c.Transactional
	config.Producer.Transaction.Timeout = c.transactionTimeout()
	producer, err := sarama.NewSyncProducer([]string{c.Bootstrap}, config)
	return &saramaTransactions{producer: producer}, err
}

func (s *saramaMember) begin() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session == nil {
		return sarama.ErrRebalanceInProgress
	}
	s.transactions.group = &sarama.ConsumerGroupMetadata{GroupID: s.groupID, MemberID: s.session.MemberID(), GenerationID: s.session.GenerationID()}
	s.transactions.read = nil
	for p, next := range s.next {
		s.transactions.read = append(s.transactions.read, &sarama.PartitionOffsetMetadata{Partition: p, Offset: next, LeaderEpoch: -1})
	}
	return s.transactions.producer.BeginTxn()
}

func (s *saramaMember) send(topic string, partition int32, values []string) error {
	var messages []*sarama.ProducerMessage
	for _, v := range values {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Partition: partition, Value: sarama.StringEncoder(v)})
	}
	return s.transactions.producer.SendMessages(messages)
}

func (s *saramaMember) end(commit bool) outcome {
	producer := s.transactions.producer
	var err error
	if commit {
		if err = s.commitTransaction(); err == nil {
			return outcome{committed: true}
		}
	}
	if abortErr := producer.AbortTxn(); abortErr != nil {
		return outcome{err: errors.Join(err, abortErr), fatal: true}
	}
	// Offsets are only read when a session begins.
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endSession()
	s.session, s.next = nil, map[int32]int64{}
	return outcome{err: err}
}

func (s *saramaMember) commitTransaction() error {
	t := s.transactions
	if err := t.producer.AddOffsetsToTxnWithGroupMetadata(map[string][]*sarama.PartitionOffsetMetadata{s.topic: t.read}, t.group); err != nil {
		return err
	}
	return t.producer.CommitTxn()
}

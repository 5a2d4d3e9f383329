package deadletters

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/protocol/adminconn"
)

// maxPendingBytes bounds the memory of the letters that Pending returns.
const maxPendingBytes = 512 << 20

// ErrTooMany is the result of Pending if the letters do not fit in memory.
var ErrTooMany = fmt.Errorf("the letters have more than %d MiB", maxPendingBytes>>20)

// Clients are those of one user.
type Clients struct {
	Admin *client.Admin
	Conn  *adminconn.Conn // of Admin
	// NewConsumer and NewProducer give the properties precedence over the user's. The consumer has no group,
	// and has the option client.ReportProgress.
	NewConsumer func(client.Properties) (*client.Consumer, error)
	NewProducer func(client.Properties) (*client.Producer, error)
	// Registry is nil if the cluster has none.
	Registry *registryclient.Client
	// Timeout is how long a read waits without progress, as it does for an open transaction.
	Timeout time.Duration
}

// Mailbox is a dead-letter topic. It is not safe for concurrent use.
type Mailbox struct {
	clients  Clients
	topic    kmsg.MetadataResponseTopic
	consumer *client.Consumer
	ledger   *ledger
}

// Open reads which letters of a topic were returned. The caller closes the result.
func Open(ctx context.Context, clients Clients, name string) (_ *Mailbox, err error) {
	m := &Mailbox{clients: clients}
	m.topic, err = m.describe(ctx, name)
	if err != nil {
		return nil, err
	}
	m.ledger = newLedger(m.topic)
	m.consumer, err = clients.NewConsumer(client.Properties{"isolation.level": "read_committed", "allow.auto.create.topics": "false",
		"enable.auto.commit": "false", "auto.offset.reset": "none", "fetch.max.wait.ms": "20"})
	if err != nil {
		return nil, err
	}
	_, err = m.describe(ctx, m.ledger.topic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return m, nil
	}
	if err == nil {
		err = m.readLedger(ctx)
	}
	if err != nil {
		m.Close()
		return nil, m.ledger.explain(err)
	}
	return m, nil
}

// Close closes the consumer, which has no group and so nothing to wait for.
func (m *Mailbox) Close() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = m.consumer.CloseContext(ended)
}

// Topic returns the metadata that Open has read.
func (m *Mailbox) Topic() kmsg.MetadataResponseTopic { return m.topic }

// Pending returns the wanted letters that were not returned, and counts the wanted ones that were.
func (m *Mailbox) Pending(ctx context.Context, wanted func(*client.Record) bool) (letters []Letter, returned int, err error) {
	size := 0
	keep := func(r *client.Record) error {
		switch {
		case !wanted(r):
		case m.ledger.has(r.Partition, r.Offset):
			returned++
		default:
			size += recordBytes(r.Key, r.Value, r.Headers) + letterOverhead
			letters = append(letters, Letter{Record: clone(r)})
		}
		if size > maxPendingBytes {
			return ErrTooMany
		}
		return nil
	}
	for partition := range int32(len(m.topic.Partitions)) {
		if _, err := m.scan(ctx, client.TopicPartition{Topic: *m.topic.Topic, Partition: partition}, 0, keep); err != nil {
			return nil, 0, err
		}
	}
	return letters, returned, nil
}

// letterOverhead is about what a letter and its step cost in memory beyond their bytes.
const letterOverhead = 1024

// clone copies a record, so that it does not hold its whole batch in memory.
func clone(r *client.Record) *client.Record {
	kept := &client.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		kept.Headers = append(kept.Headers, client.Header{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return kept
}

func recordBytes(key, value []byte, headers []client.Header) int {
	size := len(key) + len(value)
	for _, h := range headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// describe returns the metadata of a topic, with the user's rights on it.
func (m *Mailbox) describe(ctx context.Context, name string) (topic kmsg.MetadataResponseTopic, err error) {
	request := adminconn.MetadataRequest([]string{name})
	request.IncludeTopicAuthorizedOperations = true
	response, err := request.RequestWith(ctx, m.clients.Conn.Engine)
	if err != nil {
		return topic, err
	}
	if len(response.Topics) != 1 || response.Topics[0].Topic == nil {
		return topic, fmt.Errorf("the broker has not described the topic %.249q", name)
	}
	switch err := kerr.ErrorForCode(response.Topics[0].ErrorCode); {
	case errors.Is(err, client.ErrUnknownTopic), errors.Is(err, kerr.InvalidTopicException):
		return topic, adminops.NoSuchTopic(name)
	case err != nil:
		return topic, fmt.Errorf("topic %.249q: %w", name, err)
	}
	return response.Topics[0], nil
}

// checkSame fails if a topic was deleted since it was described.
func (m *Mailbox) checkSame(ctx context.Context, seen kmsg.MetadataResponseTopic) error {
	now, err := m.describe(ctx, *seen.Topic)
	if err == nil && now.TopicID != seen.TopicID {
		return fmt.Errorf("the topic %s was deleted and created again", *seen.Topic)
	}
	return err
}

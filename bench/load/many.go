package load

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrDeadline reports that the servers did not finish a step of Many in time.
var ErrDeadline = errors.New("the time limit has passed")

// Many is a set of topics with many partitions, each with a replica on every broker.
//
// Its waits cost the servers little: they poll one partition or the list of brokers, and send
// a request about all partitions only when that suggests success.
type Many struct {
	Addresses []string  // of brokers 1, 2, …
	Deadline  time.Time // of every step
	topics    []manyTopic
}

type manyTopic struct {
	name    string
	id      [16]byte
	leaders []int32 // broker ids by partition
}

// Create adds a topic whose partitions the brokers lead in turn, and waits until all serve.
func (m *Many) Create(name string, partitions int) error {
	brokers := int32(len(m.Addresses))
	wanted := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(partitions), ReplicationFactor: 1}
	t := manyTopic{name: name}
	for p := range int32(partitions) {
		t.leaders = append(t.leaders, p%brokers+1)
		if brokers > 1 {
			assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p}
			for i := range brokers {
				assignment.Replicas = append(assignment.Replicas, (p+i)%brokers+1)
			}
			wanted.NumPartitions = -1
			wanted.ReplicationFactor = -1
			wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
		}
	}
	err := m.withBroker(1, func(c *Conn) error {
		resp, err := c.ask(&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: int32(patience.Milliseconds()), Topics: []kmsg.CreateTopicsRequestTopic{wanted}})
		if err != nil {
			return err
		}
		created := resp.(*kmsg.CreateTopicsResponse).Topics
		if len(created) != 1 || created[0].ErrorCode != 0 {
			return fmt.Errorf("create topic %s: %+v", name, created)
		}
		t.id = created[0].TopicID
		return nil
	})
	if err != nil {
		return err
	}
	m.topics = append(m.topics, t)
	if err := m.waitServing([]manyTopic{t}, 0); err != nil {
		return err
	}
	return m.eachLed([]manyTopic{t}, func(c *Conn, _ manyTopic, _ []int32) error { return c.waitListed(name) })
}

// WaitServing waits until the leader of each partition reports its end offset, which must be end.
func (m *Many) WaitServing(end int64) error { return m.waitServing(m.topics, end) }

func (m *Many) waitServing(topics []manyTopic, end int64) error {
	return m.eachLed(topics, func(c *Conn, t manyTopic, partitions []int32) error {
		return m.poll(func() (bool, error) {
			waiting, err := c.notServing(t.name, partitions[len(partitions)-1:], end)
			if err != nil || len(waiting) > 0 {
				return false, err
			}
			partitions, err = c.notServing(t.name, partitions, end)
			return len(partitions) == 0, err
		})
	})
}

// notServing returns the partitions that do not report the given end offset.
func (c *Conn) notServing(topic string, partitions []int32, end int64) (waiting []int32, err error) {
	req := endOffsets(topic, int32(len(partitions)))
	for i, p := range partitions {
		req.Topics[0].Partitions[i].Partition = p
	}
	resp, err := c.ask(req)
	if err != nil {
		return nil, err
	}
	topics := resp.(*kmsg.ListOffsetsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != len(partitions) {
		return nil, errors.New("ListOffsets: the response does not match the request")
	}
	for _, p := range topics[0].Partitions {
		if p.ErrorCode != 0 || p.Offset != end {
			waiting = append(waiting, p.Partition)
		}
	}
	return waiting, nil
}

// writeBytes bounds the batches of one Produce request, and writePartitions their number.
const (
	writeBytes      = 4 << 20
	writePartitions = 200
)

// Write appends one batch of about batchBytes to each partition with acks=all. It returns the
// records of a batch and the bytes of all.
func (m *Many) Write(batchBytes, recordBytes int) (records, bytes int64, err error) {
	batch, n := encodeBatch(batchBytes, recordBytes)
	err = m.eachLed(m.topics, func(c *Conn, t manyTopic, partitions []int32) error {
		for some := range slices.Chunk(partitions, min(writePartitions, max(1, writeBytes/len(batch)))) {
			topic := kmsg.ProduceRequestTopic{TopicID: t.id}
			for _, p := range some {
				topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
			}
			resp, err := c.ask(&kmsg.ProduceRequest{Version: 13, Acks: -1, TimeoutMillis: int32(patience.Milliseconds()), Topics: []kmsg.ProduceRequestTopic{topic}})
			if err != nil {
				return err
			}
			for _, answered := range resp.(*kmsg.ProduceResponse).Topics {
				for _, p := range answered.Partitions {
					if p.ErrorCode != 0 {
						return fmt.Errorf("produce to %s-%d: error code %d", t.name, p.Partition, p.ErrorCode)
					}
					bytes += int64(len(batch))
				}
			}
		}
		return nil
	})
	return int64(n), bytes, err
}

// WaitLedWithout waits until broker via names another leader than gone for every partition,
// and until those leaders serve.
func (m *Many) WaitLedWithout(gone, via int32, end int64) error {
	err := m.waitMetadata(via, len(m.Addresses)-1, func(p *kmsg.MetadataResponseTopicPartition) bool { return p.Leader > 0 && p.Leader != gone })
	if err != nil {
		return err
	}
	return m.WaitServing(end)
}

// WaitInSync waits until broker via shows all brokers in the ISR of every partition.
func (m *Many) WaitInSync(via int32) error {
	return m.waitMetadata(via, len(m.Addresses), func(p *kmsg.MetadataResponseTopicPartition) bool {
		return p.Leader > 0 && len(p.ISR) == len(m.Addresses)
	})
}

// waitMetadata waits until a broker lists so many brokers and then, topic by topic, until
// all partitions pass a check. It notes their leaders.
func (m *Many) waitMetadata(via int32, brokers int, ok func(*kmsg.MetadataResponseTopicPartition) bool) error {
	return m.withBroker(via, func(c *Conn) error {
		err := m.poll(func() (bool, error) {
			resp, err := c.ask(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{}})
			return err == nil && len(resp.(*kmsg.MetadataResponse).Brokers) == brokers, err
		})
		for i := 0; i < len(m.topics) && err == nil; i++ {
			t := m.topics[i]
			err = m.poll(func() (bool, error) {
				resp, err := c.ask(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}})
				if err != nil {
					return false, err
				}
				passed := 0
				for _, topic := range resp.(*kmsg.MetadataResponse).Topics {
					for _, p := range topic.Partitions {
						if ok(&p) {
							t.leaders[p.Partition] = p.Leader
							passed++
						}
					}
				}
				return passed == len(t.leaders), nil
			})
		}
		return err
	})
}

// eachLed calls do for each broker and topic with the partitions that the broker leads.
func (m *Many) eachLed(topics []manyTopic, do func(*Conn, manyTopic, []int32) error) error {
	for broker := int32(1); int(broker) <= len(m.Addresses); broker++ {
		if !slices.ContainsFunc(topics, func(t manyTopic) bool { return slices.Contains(t.leaders, broker) }) {
			continue
		}
		err := m.withBroker(broker, func(c *Conn) error {
			for _, t := range topics {
				var led []int32
				for p, leader := range t.leaders {
					if leader == broker {
						led = append(led, int32(p))
					}
				}
				if len(led) == 0 {
					continue
				}
				if err := do(c, t, led); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// withBroker lends a connection that closes at the deadline.
func (m *Many) withBroker(id int32, do func(*Conn) error) error {
	c, err := Dial(m.Addresses[id-1])
	if err != nil {
		return err
	}
	limit := time.AfterFunc(time.Until(m.Deadline), func() { _ = c.Close() })
	err = do(c)
	if !limit.Stop() {
		return ErrDeadline
	}
	return errors.Join(err, c.Close())
}

// poll repeats a check until it passes. The pauses grow to a fiftieth of the time that has
// passed, which bounds both the cost of polling and the error of the measurement.
func (m *Many) poll(check func() (bool, error)) error {
	for began := time.Now(); time.Now().Before(m.Deadline); time.Sleep(max(pollInterval, time.Since(began)/50)) {
		if done, err := check(); done || err != nil {
			return err
		}
	}
	return ErrDeadline
}

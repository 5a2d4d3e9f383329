package kit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestTimeout bounds one request, so that a wait can go on to another node or attempt.
const requestTimeout = 10 * time.Second

// Request sends one request to the listener at an address, on a connection of its own
// and in the highest version that both sides know.
func Request[Response kmsg.Response](address string, req kmsg.Request) (Response, error) {
	return requestWithin[Response](requestTimeout, address, req)
}

func requestWithin[Response kmsg.Response](timeout time.Duration, address string, req kmsg.Request) (Response, error) {
	var none Response
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ClientID("kit"), kgo.DisableClientMetrics())
	if err != nil {
		return none, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	resp, err := cl.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		return none, fmt.Errorf("%s to %s: %w", kmsg.NameForKey(req.Key()), address, err)
	}
	return resp.(Response), nil
}

// Await calls try until it succeeds. It gives up with the last error after Patience,
// and at once if a node has ended by itself. Benchmarks time events with it, so it looks at a
// fixed interval, unlike testwait.Poll.
func (c *Cluster) Await(what string, try func() error) error {
	for deadline := time.Now().Add(Patience); ; time.Sleep(25 * time.Millisecond) {
		err := try()
		if err == nil {
			return nil
		}
		if crashed := c.Crashed(); crashed != nil || time.Now().After(deadline) {
			return fmt.Errorf("waiting for %s: %w", what, errors.Join(err, crashed))
		}
	}
}

// awaitNode waits until one of the running nodes among candidates names a running node.
func (c *Cluster) awaitNode(what string, candidates []*Node, ask func(*Node) (int32, error)) (found *Node, err error) {
	err = c.Await(what, func() error {
		last := errors.New("no node is running")
		for _, n := range filter(candidates, (*Node).Running) {
			var id int32
			id, last = ask(n)
			if last != nil {
				continue
			}
			found = c.Node(id)
			if found != nil && found.Running() {
				return nil
			}
			last = fmt.Errorf("node %d names node %d, which is not running", n.ID, id)
		}
		return last
	})
	return found, err
}

// ActiveController waits until a running controller reports that it leads the quorum.
func (c *Cluster) ActiveController() (*Node, error) {
	return c.awaitNode("an active controller", c.Controllers(), func(n *Node) (int32, error) {
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: metadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		resp, err := Request[*kmsg.DescribeQuorumResponse](n.ControllerAddress(), req)
		if err != nil {
			return -1, err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return -1, fmt.Errorf("DescribeQuorum: no partition, error code %d", resp.ErrorCode)
		}
		p := resp.Topics[0].Partitions[0]
		return p.LeaderID, kerr.ErrorForCode(p.ErrorCode)
	})
}

// Leader waits until a running broker leads a partition.
func (c *Cluster) Leader(topic string, partition int32) (*Node, error) {
	return c.awaitNode(fmt.Sprintf("a leader of %s-%d", topic, partition), c.Brokers(), func(n *Node) (int32, error) {
		partitions, err := n.Partitions()
		for _, p := range partitions {
			if p.Topic == topic && p.Index == partition {
				return p.Leader, nil
			}
		}
		return -1, errors.Join(err, errors.New("the partition is unknown"))
	})
}

// GroupCoordinator waits until a running broker coordinates a group.
func (c *Cluster) GroupCoordinator(group string) (*Node, error) { return c.coordinator(0, group) }

// TransactionCoordinator waits until a running broker coordinates a transactional id.
func (c *Cluster) TransactionCoordinator(id string) (*Node, error) { return c.coordinator(1, id) }

func (c *Cluster) coordinator(keyType int8, key string) (*Node, error) {
	return c.awaitNode("the coordinator of "+key, c.Brokers(), func(n *Node) (int32, error) {
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorType = keyType
		req.CoordinatorKeys = []string{key}
		resp, err := Request[*kmsg.FindCoordinatorResponse](n.Address(), req)
		if err != nil {
			return -1, err
		}
		if len(resp.Coordinators) != 1 {
			return -1, fmt.Errorf("FindCoordinator: %d results", len(resp.Coordinators))
		}
		return resp.Coordinators[0].NodeID, kerr.ErrorForCode(resp.Coordinators[0].ErrorCode)
	})
}

// Partition is the state of a partition in one broker's metadata.
type Partition struct {
	Topic               string
	Index               int32
	Leader, LeaderEpoch int32
	Replicas, ISR       []int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Partitions returns all partitions, internal ones too, as this broker knows them.
func (n *Node) Partitions() (partitions []Partition, err error) {
	resp, err := Request[*kmsg.MetadataResponse](n.Address(), kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			partitions = append(partitions, Partition{
				Topic:       *t.Topic,
				Index:       p.Partition,
				Leader:      p.Leader,
				LeaderEpoch: p.LeaderEpoch,
				Replicas:    p.Replicas,
				ISR:         p.ISR,
			})
		}
	}
	return partitions, nil
}

// WaitBrokers waits until each running broker lists all running brokers as unfenced.
func (c *Cluster) WaitBrokers() error {
	running := filter(c.Brokers(), (*Node).Running)
	return c.Await("all brokers", func() error {
		for _, n := range running {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{}
			resp, err := Request[*kmsg.MetadataResponse](n.Address(), req)
			if err != nil {
				return err
			}
			for _, other := range running {
				if !slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == other.ID }) {
					return fmt.Errorf("node %d does not list node %d", n.ID, other.ID)
				}
			}
		}
		return nil
	})
}

// WaitFullISR waits until, in the metadata of each running broker, every partition
// has a running leader and all its running replicas in the ISR.
func (c *Cluster) WaitFullISR() error {
	running := func(id int32) bool { return c.Node(id) != nil && c.Node(id).Running() }
	return c.Await("a full ISR", func() error {
		for _, n := range filter(c.Brokers(), (*Node).Running) {
			partitions, err := n.Partitions()
			if err != nil {
				return err
			}
			for _, p := range partitions {
				if !running(p.Leader) || slices.ContainsFunc(p.Replicas, func(id int32) bool { return running(id) && !slices.Contains(p.ISR, id) }) {
					return fmt.Errorf("on node %d, %s has leader %d, replicas %v, ISR %v", n.ID, p, p.Leader, p.Replicas, p.ISR)
				}
			}
		}
		return nil
	})
}

// CreateTopic creates a topic with configs ("key=value") and waits until each running
// broker knows it.
func (c *Cluster) CreateTopic(name string, partitions int32, replicas int16, configs ...string) error {
	running := filter(c.Brokers(), (*Node).Running)
	if len(running) == 0 {
		return errors.New("no broker is running")
	}
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := requestWithin[*kmsg.CreateTopicsResponse](Patience, running[0].Address(), req)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("create topic %s: %w", name, err)
	}
	return c.Await("topic "+name, func() error {
		for _, n := range running {
			known, err := n.Partitions()
			if !slices.ContainsFunc(known, func(p Partition) bool { return p.Topic == name }) {
				return errors.Join(err, fmt.Errorf("node %d does not know it", n.ID))
			}
		}
		return nil
	})
}

package oracle

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// playedBrokers is a cluster whose brokers the test plays on the controller listener. They
// host one partition and store nothing, so each change of its state is a decision of the
// controller under test, in a fixed order.
type playedBrokers struct {
	controller, broker *Conn
	epochs             map[int32]int64
	fenced             map[int32]bool
	incarnations       byte
	topic              topic
	marker             int   // the last value of retention.bytes
	partitionEpoch     int32 // at most the current one
}

// playBrokers registers and unfences the brokers 11 to 14, and creates a topic.
func playBrokers(s *Session, replicas []int32, configs ...string) *playedBrokers {
	p := &playedBrokers{controller: s.Controller("controller"), broker: s.Conn("a"), epochs: map[int32]int64{}, fenced: map[int32]bool{}}
	for id := int32(11); id <= 14; id++ {
		p.register(id)
		p.setFenced(id, false)
	}
	t := newTopic(s.Topic("t"), -1, -1, configs...)
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	created := p.controller.Ask(createTopics(7, t)).(*kmsg.CreateTopicsResponse).Topics[0]
	mustSucceed("CreateTopics", created.ErrorCode)
	p.topic = topic{name: created.Topic, id: created.TopicID}
	return p
}

func mustSucceed(what string, code int16) {
	if code != 0 {
		check(fmt.Errorf("%s: error code %d", what, code))
	}
}

// remove leaves the node as it was found.
func (p *playedBrokers) remove() {
	for id := range p.epochs {
		p.unregister(id)
	}
	p.controller.Ask(deleteTopics(6, p.topic.name))
	p.broker.awaitGone(p.topic.name)
}

// register registers a new incarnation. It names the node's own listener, where a
// controller that verifies addresses finds a server.
func (p *playedBrokers) register(id int32) {
	p.incarnations++
	r := registration(4, id)
	r.IncarnationID[2] = p.incarnations
	r.LogDirs[0][0] = byte(id)
	r.Listeners[0].Port = netip.MustParseAddrPort(p.broker.s.address).Port()
	for _, name := range []string{"kraft", "transaction", "group", "eligible.leader.replicas", "share", "streams"} {
		r.Features = append(r.Features, kmsg.BrokerRegistrationRequestFeature{Name: name + ".version", MaxSupportedVersion: 2})
	}
	resp := p.controller.Ask(r).(*kmsg.BrokerRegistrationResponse)
	mustSucceed("BrokerRegistration", resp.ErrorCode)
	p.epochs[id] = resp.BrokerEpoch
	p.fenced[id] = true
}

func (p *playedBrokers) heartbeat(id int32) {
	r := At(1, kmsg.NewPtrBrokerHeartbeatRequest())
	r.BrokerID = id
	r.BrokerEpoch = p.epochs[id]
	r.CurrentMetadataOffset = 1 << 40
	r.WantFence = p.fenced[id]
	for {
		resp := p.controller.Ask(r).(*kmsg.BrokerHeartbeatResponse)
		if resp.ErrorCode != requestTimedOut { // it waited a second in a busy controller
			mustSucceed("BrokerHeartbeat", resp.ErrorCode)
			return
		}
	}
}

func (p *playedBrokers) setFenced(id int32, fenced bool) {
	p.fenced[id] = fenced
	p.heartbeat(id)
}

func (p *playedBrokers) unregister(id int32) {
	r := kmsg.NewPtrUnregisterBrokerRequest()
	r.BrokerID = id
	p.controller.Ask(r)
}

// replace registers a broker again as after an unclean stop; it comes back fenced.
// Unregistering it first saves the wait for its session.
func (p *playedBrokers) replace(id int32) {
	p.unregister(id)
	p.register(id)
}

// state keeps the sessions alive, waits until the node's broker has all metadata so far,
// and returns the partition.
func (p *playedBrokers) state() kmsg.DescribeTopicPartitionsResponseTopicPartition {
	for _, id := range slices.Sorted(maps.Keys(p.epochs)) {
		p.heartbeat(id)
	}
	p.marker++
	value := strconv.Itoa(p.marker)
	p.controller.Ask(incremental(1, "topic:"+p.topic.name, "+retention.bytes="+value))
	get := At(4, kmsg.NewPtrDescribeConfigsRequest())
	get.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: p.topic.name, ConfigNames: []string{"retention.bytes"}}}
	p.broker.untilDone("the metadata", func() bool {
		configs := p.broker.Ask(get).(*kmsg.DescribeConfigsResponse).Resources[0].Configs
		return len(configs) == 1 && *configs[0].Value == value
	})
	return p.broker.Ask(describeTopicPartitions(10, p.topic.name)).(*kmsg.DescribeTopicPartitionsResponse).Topics[0].Partitions[0]
}

// show writes the partition into the transcript, as a step of that name.
func (p *playedBrokers) show(format string, args ...any) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	s := p.state()
	p.broker.step("after " + fmt.Sprintf(format, args...))
	p.broker.s.out.printf("leader %d epoch %d replicas %v isr %v", s.LeaderID, s.LeaderEpoch, s.Replicas, s.ISR)
	// Apache Kafka keeps replicas in the ELR that a reassignment has removed.
	elr := slices.DeleteFunc(slices.Clone(s.EligibleLeaderReplicas), func(id int32) bool { return !slices.Contains(s.Replicas, id) })
	p.broker.s.out.printf("elr %v", slices.Sorted(slices.Values(elr)))
	return s
}

// proposeISR sends AlterPartition as the leader. No response names the partition epoch
// unasked, so it counts up to it.
func (p *playedBrokers) proposeISR(isr ...int32) {
	s := p.state()
	if s.LeaderID < 0 {
		check(errors.New("the partition has no leader"))
	}
	r := alterPartition(2, s.LeaderID, p.epochs[s.LeaderID], p.topic.id)
	want := &r.Topics[0].Partitions[0]
	want.LeaderEpoch = s.LeaderEpoch
	for ; ; p.partitionEpoch++ {
		want.PartitionEpoch = p.partitionEpoch
		want.NewISR = nil // no ISR is valid, so nothing changes
		if p.controller.Ask(r).(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0].ErrorCode != invalidUpdateVersion {
			break
		}
	}
	want.NewISR = isr
	p.controller.Say("isr %v at partition epoch %d", isr, p.partitionEpoch).Send(r)
}

const (
	requestTimedOut      = 7
	invalidUpdateVersion = 95
)

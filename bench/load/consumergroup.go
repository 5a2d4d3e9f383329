package load

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsumerMember is a member of a group of the consumer protocol (KIP-848).
type ConsumerMember struct {
	Group string
	Topic string // that it is subscribed to

	id    string
	epoch int32
	owned []kmsg.ConsumerGroupHeartbeatRequestTopic
	heard time.Time // when it was last heard of
}

// Join joins the group.
func (m *ConsumerMember) Join(c *Conn) error {
	m.id, m.epoch, m.owned = rand.Text(), 0, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	req := m.request()
	req.RebalanceTimeoutMillis, req.SubscribedTopicNames, req.Topics = 300_000, []string{m.Topic}, m.owned
	return m.beat(c, req)
}

// Beat says that the member lives. When the answer has another assignment, the member
// takes it and says so at once.
func (m *ConsumerMember) Beat(c *Conn) error { return m.beat(c, m.request()) }

// Leave leaves the group.
func (m *ConsumerMember) Leave(c *Conn) error {
	m.epoch = -1
	_, err := c.heartbeat(m.request())
	return err
}

// request is a heartbeat with nothing new in it.
func (m *ConsumerMember) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.SetVersion(1)
	req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = m.Group, m.id, m.epoch, -1
	return req
}

func (m *ConsumerMember) beat(c *Conn, req *kmsg.ConsumerGroupHeartbeatRequest) error {
	for {
		resp, err := c.heartbeat(req)
		if err != nil {
			return err
		}
		m.epoch, m.heard = resp.MemberEpoch, time.Now()
		if resp.Assignment == nil || !m.take(resp.Assignment) {
			return nil
		}
		req = m.request()
		req.Topics = m.owned
	}
}

// take takes an assignment, and says whether it is another one than before.
func (m *ConsumerMember) take(a *kmsg.ConsumerGroupHeartbeatResponseAssignment) bool {
	before := m.owned
	m.owned = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, t := range a.Topics {
		m.owned = append(m.owned, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
	}
	return !slices.EqualFunc(before, m.owned, func(a, b kmsg.ConsumerGroupHeartbeatRequestTopic) bool {
		return a.TopicID == b.TopicID && slices.Equal(a.Partitions, b.Partitions)
	})
}

// partitions is how many the member has.
func (m *ConsumerMember) partitions() int {
	n := 0
	for _, t := range m.owned {
		n += len(t.Partitions)
	}
	return n
}

func (c *Conn) heartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	resp, err := c.ask(req)
	if err != nil {
		return nil, err
	}
	told := resp.(*kmsg.ConsumerGroupHeartbeatResponse)
	if told.ErrorCode != 0 {
		return nil, fmt.Errorf("heartbeat of a member of %s: error code %d", req.Group, told.ErrorCode)
	}
	return told, nil
}

// Commit commits an offset of the topic's first partition.
func (m *ConsumerMember) Commit(c *Conn) error {
	return errors.Join(m.stay(c), c.commit(m.Group, m.id, m.epoch, m.Topic))
}

// stay sends a heartbeat if one is due, as a consumer does beside its work.
func (m *ConsumerMember) stay(c *Conn) error {
	const interval = 5 * time.Second
	if time.Since(m.heard) < interval {
		return nil
	}
	return m.Beat(c)
}

// ConsumerGroups are groups of the same size, whose members share a few connections.
type ConsumerGroups struct {
	Address     string
	Topic       string
	Partitions  int // of the topic; a multiple of Members
	Connections int
	Groups      []string
	Members     int // of each group
}

// beatInterval is the pause between two heartbeats of a member that has nothing to say.
// Consumers wait for 5 s, after which the time to settle would be that of their pauses.
const beatInterval = 500 * time.Millisecond

// Settle has all members join, and returns them and how long it took until each had
// its part of the topic and each group was stable.
func (g ConsumerGroups) Settle() ([]*ConsumerMember, time.Duration, error) {
	conns, err := DialMany(g.Address, g.Connections)
	defer CloseAll(conns)
	if err != nil {
		return nil, 0, err
	}
	var members []*ConsumerMember
	for i := range len(g.Groups) * g.Members {
		members = append(members, &ConsumerMember{Group: g.Groups[i%len(g.Groups)], Topic: g.Topic})
	}
	began := time.Now()
	err = eachMember(conns, members, (*ConsumerMember).Join)
	for round := time.Now(); err == nil; round = time.Now() {
		settled := !slices.ContainsFunc(members, func(m *ConsumerMember) bool { return m.partitions() != g.Partitions/g.Members })
		if settled {
			settled, err = conns[0].stable(g.Groups)
		}
		if settled || err != nil {
			break
		}
		if time.Since(began) > patience {
			return nil, 0, errors.New("the groups do not settle")
		}
		time.Sleep(time.Until(round.Add(beatInterval)))
		err = eachMember(conns, members, (*ConsumerMember).Beat)
	}
	return members, time.Since(began), err
}

// Leave has members leave.
func (g ConsumerGroups) Leave(members []*ConsumerMember) error {
	conns, err := DialMany(g.Address, g.Connections)
	defer CloseAll(conns)
	if err != nil {
		return err
	}
	return eachMember(conns, members, (*ConsumerMember).Leave)
}

// eachMember does something for all members, one after the other on each connection.
func eachMember(conns []*Conn, members []*ConsumerMember, do func(*ConsumerMember, *Conn) error) error {
	errs := make([]error, len(conns))
	var all sync.WaitGroup
	for i, c := range conns {
		all.Go(func() {
			for at := i; at < len(members) && errs[i] == nil; at += len(conns) {
				errs[i] = do(members[at], c)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// stable says whether all groups are stable: each member has what the group's last
// epoch gives it.
func (c *Conn) stable(groups []string) (bool, error) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.SetVersion(1)
	req.Groups = groups
	resp, err := c.ask(req)
	if err != nil {
		return false, err
	}
	for _, g := range resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
		if g.ErrorCode != 0 {
			return false, fmt.Errorf("describe %s: error code %d", g.Group, g.ErrorCode)
		}
		if g.State != "Stable" {
			return false, nil
		}
	}
	return true, nil
}

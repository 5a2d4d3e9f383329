package load

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of FindCoordinator.
const (
	groupCoordinator = 0
	shareCoordinator = 2
)

// ShareGroup is a new share group whose members have the partition and are ready to fetch.
type ShareGroup struct {
	Share
	id          string
	coordinator *Conn
	members     []*shareMember
	confirmed   int64 // records, by Run

	stop    chan struct{}
	stopped chan error // the result of the heartbeats
}

// Join creates a group that starts at offset 0. The caller closes it.
func (l Share) Join() (*ShareGroup, error) {
	g := &ShareGroup{Share: l, stop: make(chan struct{}), stopped: make(chan error, 1)}
	for _, step := range []func() error{g.chooseID, g.configure, g.join} {
		if err := step(); err != nil {
			return nil, errors.Join(err, g.disconnect())
		}
	}
	go func() { g.stopped <- g.stay() }()
	return g, nil
}

// findCoordinator waits for the address of a key's coordinator.
func findCoordinator(address string, kind int8, key string) (found string, err error) {
	err = poll(func() (bool, error) {
		resp, err := askOnce(address, &kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: kind, CoordinatorKeys: []string{key}})
		if err != nil {
			return false, err
		}
		c := resp.(*kmsg.FindCoordinatorResponse).Coordinators[0]
		found = net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port)))
		return settled(c.ErrorCode)
	})
	return found, err
}

// settled is the result of one look of poll: a retriable error code asks for another.
func settled(code int16) (bool, error) {
	if err := kerr.ErrorForCode(code); !kerr.IsRetriable(err) {
		return true, err
	}
	return false, nil
}

// chooseID names the group so that its state is not stored by the partition's leader. That is the
// usual case and the slower one, and chance must not give it to only one side.
func (g *ShareGroup) chooseID() error {
	leader := g.Topic.Leaders[0]
	for range 100 {
		g.id = "share-" + rand.Text()
		found, err := findCoordinator(leader, shareCoordinator, g.id+":"+base64.RawURLEncoding.EncodeToString(g.Topic.ID[:])+":0")
		if err != nil || found != leader {
			return err
		}
	}
	return errors.New("the partition's leader is the only share coordinator")
}

// configure sets the group's start, and waits until the partition's leader knows it.
func (g *ShareGroup) configure() error {
	const reset = "share.auto.offset.reset"
	leader := g.Topic.Leaders[0]
	resp, err := askOnce(leader, &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: g.id,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: reset, Value: new("earliest")}},
	}}})
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode); err != nil {
		return err
	}
	return poll(func() (bool, error) {
		resp, err := askOnce(leader, &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: g.id, ConfigNames: []string{reset}}}})
		if err != nil {
			return false, err
		}
		configs := resp.(*kmsg.DescribeConfigsResponse).Resources[0].Configs
		return len(configs) == 1 && configs[0].Value != nil && *configs[0].Value == "earliest", nil
	})
}

// dialCoordinator connects to the coordinator of a group.
func dialCoordinator(address, group string) (*Conn, error) {
	found, err := findCoordinator(address, groupCoordinator, group)
	if err != nil {
		return nil, err
	}
	c, err := Dial(found)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (g *ShareGroup) join() (err error) {
	g.coordinator, err = dialCoordinator(g.Topic.Leaders[0], g.id)
	if err != nil {
		return err
	}
	assigned := map[*shareMember]bool{}
	for range g.Consumers {
		c, err := Dial(g.Topic.Leaders[0])
		if err != nil {
			return err
		}
		m := &shareMember{c: c.c, answer: make([]byte, 0, 2<<20), group: g, id: rand.Text()}
		g.members = append(g.members, m)
	}
	return poll(func() (bool, error) {
		time.Sleep(50 * time.Millisecond)
		for _, m := range g.members {
			response, err := g.heartbeat(m)
			if err != nil {
				return false, err
			}
			if done, err := settled(response.ErrorCode); !done || err != nil {
				return false, err
			}
			if response.Assignment != nil && len(response.Assignment.TopicPartitions) > 0 {
				assigned[m] = true
			}
		}
		return len(assigned) == len(g.members), nil
	})
}

func (g *ShareGroup) heartbeat(m *shareMember) (*kmsg.ShareGroupHeartbeatResponse, error) {
	request := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: g.id, MemberID: m.id, MemberEpoch: m.epoch}
	if m.epoch == 0 {
		request.SubscribedTopicNames = []string{g.Name}
	}
	resp, err := g.coordinator.ask(request)
	if err != nil {
		return nil, err
	}
	response := resp.(*kmsg.ShareGroupHeartbeatResponse)
	if response.ErrorCode == 0 {
		m.epoch = response.MemberEpoch
	}
	return response, nil
}

// stay sends heartbeats at the default interval, and leaves the group when it is stopped.
func (g *ShareGroup) stay() error {
	for leaving := false; !leaving; {
		select {
		case <-time.After(5 * time.Second):
		case <-g.stop:
			leaving = true
		}
		for _, m := range g.members {
			if leaving {
				m.epoch = -1
			}
			response, err := g.heartbeat(m)
			if err != nil {
				return err
			}
			if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
				return fmt.Errorf("heartbeat of %s: %w", g.id, err)
			}
		}
	}
	return nil
}

// Close leaves the group, and checks that its stored lag agrees with the confirmed records.
func (g *ShareGroup) Close() error {
	close(g.stop)
	err := <-g.stopped
	if err == nil && g.confirmed > 0 {
		err = g.checkLag()
	}
	return errors.Join(err, g.disconnect())
}

func (g *ShareGroup) checkLag() error {
	resp, err := g.coordinator.ask(&kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: g.id, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: g.Name, Partitions: []int32{0}}}}}})
	if err != nil {
		return err
	}
	group := resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0]
	if len(group.Topics) != 1 || len(group.Topics[0].Partitions) != 1 || group.Topics[0].Partitions[0].Lag != g.End-g.confirmed {
		return fmt.Errorf("%d of %d records are confirmed, but the group has %+v", g.confirmed, g.End, group)
	}
	return nil
}

func (g *ShareGroup) disconnect() (err error) {
	if g.coordinator != nil {
		err = g.coordinator.Close()
	}
	for _, m := range g.members {
		err = errors.Join(err, m.c.Close())
	}
	return err
}

package workload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// requestLimit is how long a client of a queue waits for a response.
	requestLimit = 4 * time.Second
	// refreshPause is the time between a member's heartbeats, and between its Metadata requests.
	refreshPause = time.Second
	// memberPause is the time between a member's rounds of fetches.
	memberPause = 50 * time.Millisecond
)

// errVanished ends a member that does not leave its group, and errInDoubt one whose request may still arrive.
var (
	errVanished = errors.New("the member vanishes")
	errInDoubt  = errors.New("a request has no response")
)

// queueMember is a member of a share group. It sends the requests itself, because the checker needs
// the times and the session of each, which no client library reveals.
type queueMember struct {
	*Queue
	id     string
	client *kgo.Client
	rng    *rand.Rand // nil for a member that accepts everything

	coordinator *kgo.Broker // nil if unknown
	epoch       int32
	assigned    []int32
	topicID     [16]byte
	leaders     map[int32]int32
	sessions    map[int32]*queueSession // by broker
}

// Work is one member after another, until the context ends. The members accept, release, reject and
// renew records, stall past their locks, and vanish.
func (q *Queue) Work(ctx context.Context, name string, seed uint64) error {
	return q.work(ctx, name, rand.New(rand.NewPCG(seed, 0)))
}

func (q *Queue) work(ctx context.Context, name string, rng *rand.Rand) error {
	for life := 0; ctx.Err() == nil; life++ {
		cl, err := NewClient(q.Address, kgo.DialTimeout(time.Second), kgo.DisableClientMetrics())
		if err != nil {
			return err
		}
		m := &queueMember{Queue: q, id: fmt.Sprint(name, "-", life), client: cl, rng: rng, sessions: map[int32]*queueSession{}}
		err = m.run(ctx)
		if !errors.Is(err, errVanished) {
			m.epoch = -1
			m.heartbeat(context.WithoutCancel(ctx))
		}
		cl.Close()
		if err != nil && !errors.Is(err, errVanished) && !errors.Is(err, errInDoubt) {
			return err
		}
	}
	return nil
}

func (m *queueMember) run(ctx context.Context) error {
	for due := time.Now(); ctx.Err() == nil; Sleep(ctx, memberPause) {
		if time.Now().After(due) {
			m.heartbeat(ctx)
			m.findLeaders(ctx)
			due = time.Now().Add(refreshPause)
		}
		wanted := map[int32][]int32{}
		for _, partition := range m.assigned {
			leader, known := m.leaders[partition]
			if !known || leader < 0 {
				continue
			}
			wanted[leader] = append(wanted[leader], partition)
			if m.sessions[leader] == nil {
				m.sessions[leader] = &queueSession{queueMember: m, broker: leader}
			}
		}
		for _, broker := range slices.Sorted(maps.Keys(m.sessions)) {
			if err := m.sessions[broker].step(ctx, wanted[broker]); err != nil {
				return err
			}
		}
	}
	return nil
}

// heartbeat keeps the old assignment if it fails, as clients do.
func (m *queueMember) heartbeat(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, refreshPause)
	defer cancel()
	request := kmsg.NewPtrShareGroupHeartbeatRequest()
	request.GroupID = m.Group
	request.MemberID = m.id
	request.MemberEpoch = m.epoch
	if m.epoch >= 0 {
		request.SubscribedTopicNames = []string{m.Topic}
	}
	if m.coordinator == nil {
		found := kadm.NewClient(m.client).FindGroupCoordinators(ctx, m.Group)[m.Group]
		if found.Err != nil || found.Host == "" {
			return
		}
		m.coordinator = m.client.Broker(int(found.NodeID))
	}
	response, err := request.RequestWith(ctx, m.coordinator)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedMemberEpoch) {
		m.epoch = 0
	}
	if err != nil {
		m.coordinator = nil
		return
	}
	m.epoch = response.MemberEpoch
	if response.Assignment != nil {
		m.assigned = nil
		for _, t := range response.Assignment.TopicPartitions {
			m.assigned = append(m.assigned, t.Partitions...)
		}
	}
}

// findLeaders keeps the old leaders if it fails.
func (m *queueMember) findLeaders(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, refreshPause)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &m.Topic}}
	response, err := request.RequestWith(ctx, m.client)
	if err != nil || len(response.Topics) != 1 || response.Topics[0].ErrorCode != 0 {
		return
	}
	m.topicID = response.Topics[0].TopicID
	m.leaders = map[int32]int32{}
	for _, p := range response.Topics[0].Partitions {
		m.leaders[p.Partition] = p.Leader
	}
}

// draws reports true once in so many calls, and never for a member that accepts everything.
func (m *queueMember) draws(oneIn int) bool { return m.rng != nil && m.rng.IntN(oneIn) == 0 }

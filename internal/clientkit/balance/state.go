package balance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/balance/plan"
	"barnabas/internal/protocol/adminconn"
)

// Broker is a broker that is registered or is named as a replica.
type Broker struct {
	client.Node
	Live bool
	// Set by State.ReadLogDirs.
	Dirs     []LogDir
	DirsErr  error
	Unlisted int // replicas of partitions that Metadata does not show to this principal
}

// LogDir is a log directory. Total and Usable are the bytes of its volume, or -1.
type LogDir struct {
	Path              string
	Total, Usable     int64
	Offline, Cordoned bool
	Hung              bool // it is Offline only while its writes hang
}

// Partition is the state of a partition. During a reassignment, Replicas includes Adding and
// Removing.
type Partition struct {
	client.TopicPartition
	Leader                                   int32 // -1 if there is none
	Replicas, ISR, Offline, Adding, Removing []int32
	Size                                     int64 // of the largest replica; set by State.ReadLogDirs
	Skipped                                  int64 // of Size, what a new replica leaves in tiered storage; set by State.ReadSkipped
}

// Moving reports whether the partition is being reassigned.
func (p *Partition) Moving() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Target returns the replicas that the partition has once no reassignment runs.
func (p *Partition) Target() []int32 { return without(p.Replicas, p.Removing) }

func without(ids, excluded []int32) []int32 {
	if len(excluded) == 0 {
		return ids
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(excluded, id) })
}

// State is a cluster at one moment.
type State struct {
	ClusterID  string
	Brokers    []Broker    // sorted by id
	Partitions []Partition // sorted by topic and number
}

// ReadState reads the brokers and the partitions of some topics, or with nil of all topics,
// from any broker. It needs no controller, and does not know which partitions move. It leaves
// out a named topic only if the user cannot see one of that name, because callers take it for deleted.
func ReadState(ctx context.Context, broker kmsg.Requestor, topics []string) (*State, error) {
	m, err := adminconn.MetadataRequest(topics).RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	s := &State{ClusterID: ptr.Value(m.ClusterID)}
	for _, b := range m.Brokers {
		s.AddBroker(Broker{ID: b.NodeID, Host: b.Host, Port: b.Port, Rack: ptr.Value(b.Rack), Live: true})
	}
	for _, t := range m.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && topics != nil && !meansAbsent(err) {
			return nil, fmt.Errorf("topic %s: %w", ptr.Value(t.Topic), err)
		}
		for _, p := range t.Partitions {
			s.Partitions = append(s.Partitions, Partition{Topic: ptr.Value(t.Topic), Partition: p.Partition,
				Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Offline: p.OfflineReplicas})
		}
	}
	sorting.SortFunc(s.Partitions, func(a, b Partition) int { return comparePartitions(a.TopicPartition, b.TopicPartition) })
	if topics != nil {
		return s, nil
	}
	// Before KIP-1073 a fenced broker is known only as a replica.
	describe := kmsg.NewPtrDescribeClusterRequest()
	describe.IncludeFencedBrokers = true
	cluster, err := describe.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, b := range cluster.Brokers {
		s.AddBroker(Broker{ID: b.NodeID, Host: b.Host, Port: b.Port, Rack: ptr.Value(b.Rack), Live: !b.IsFenced})
	}
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			s.AddBroker(Broker{ID: id})
		}
	}
	return s, nil
}

// meansAbsent reports whether the error of a topic in Metadata says that there is none for this user.
func meansAbsent(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// ReadStateWithReassignments is ReadState with the running reassignments, which need an active
// controller. It lists them before and after it reads the partitions. One that ended in between
// would otherwise look like a partition with more replicas, some of them out of sync.
func ReadStateWithReassignments(ctx context.Context, broker kmsg.Requestor, topics []string) (*State, error) {
	before, err := listReassignments(ctx, broker)
	if err != nil {
		return nil, err
	}
	s, err := ReadState(ctx, broker, topics)
	if err != nil {
		return nil, err
	}
	after, err := listReassignments(ctx, broker)
	if err != nil {
		return nil, err
	}
	for tp, r := range before {
		if p := s.Partition(tp); p != nil && slices.Equal(p.Replicas, r.Replicas) {
			p.Adding = r.Adding
			p.Removing = r.Removing
		}
	}
	for tp, r := range after {
		if p := s.Partition(tp); p != nil {
			p.Replicas = r.Replicas
			p.Adding = r.Adding
			p.Removing = r.Removing
		}
	}
	return s, nil
}

func listReassignments(ctx context.Context, broker kmsg.Requestor) (reassignments, error) {
	r, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	running := reassignments{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			running[client.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = client.PartitionReassignment{
				Replicas: p.Replicas, Adding: p.AddingReplicas, Removing: p.RemovingReplicas}
		}
	}
	return running, adminconn.ResponseError(r.ErrorCode, r.ErrorMessage)
}

func comparePartitions(a, b client.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// findBroker reads only the ids, because ReadLogDirs changes other fields of the brokers in parallel.
func (s *State) findBroker(id int32) (int, bool) {
	return sort.Find(len(s.Brokers), func(i int) int { return cmp.Compare(id, s.Brokers[i].ID) })
}

// AddBroker adds a broker unless the state has one with its id.
func (s *State) AddBroker(b Broker) {
	if i, found := s.findBroker(b.ID); !found {
		s.Brokers = slices.Insert(s.Brokers, i, b)
	}
}

// Broker returns a broker, or nil.
func (s *State) Broker(id int32) *Broker {
	if i, found := s.findBroker(id); found {
		return &s.Brokers[i]
	}
	return nil
}

// IsLive reports whether a broker is registered and not fenced.
func (s *State) IsLive(id int32) bool { return s.Broker(id) != nil && s.Broker(id).Live }

// Partition returns a partition, or nil.
func (s *State) Partition(tp client.TopicPartition) *Partition {
	i, found := slices.BinarySearchFunc(s.Partitions, tp, func(p Partition, tp client.TopicPartition) int { return comparePartitions(p.TopicPartition, tp) })
	if !found {
		return nil
	}
	return &s.Partitions[i]
}

// Topics returns the sorted names of the topics.
func (s *State) Topics() (topics []string) {
	for i, p := range s.Partitions {
		if i == 0 || p.Topic != s.Partitions[i-1].Topic {
			topics = append(topics, p.Topic)
		}
	}
	return topics
}

// Nodes returns the route to a broker, or nil if the broker is not to be asked.
type Nodes func(id int32) kmsg.Requestor

// maxParallel bounds the brokers that are asked at once, and so the responses in memory.
const maxParallel = 16

// Each calls f in parallel for the brokers that have a route.
func (nodes Nodes) Each(ids []int32, f func(id int32, broker kmsg.Requestor)) {
	workers.Each(len(ids), maxParallel, func(i int) {
		if broker := nodes(ids[i]); broker != nil {
			f(ids[i], broker)
		}
	})
}

// LiveIDs returns the ids of the live brokers.
func (s *State) LiveIDs() (ids []int32) {
	for _, b := range s.Brokers {
		if b.Live {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// ReadLogDirs adds the log directories of the live brokers and the sizes of the partitions. A
// broker that does not respond gets a DirsErr.
func (s *State) ReadLogDirs(ctx context.Context, nodes Nodes) {
	var mu sync.Mutex
	nodes.Each(s.LiveIDs(), func(id int32, broker kmsg.Requestor) {
		b := s.Broker(id)
		r, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, broker)
		b.DirsErr = err
		if err != nil {
			return
		}
		b.DirsErr = kerr.ErrorForCode(r.ErrorCode)
		mu.Lock()
		defer mu.Unlock()
		for _, d := range r.Dirs {
			b.Dirs = append(b.Dirs, LogDir{
				Path:     d.Dir,
				Total:    d.TotalBytes,
				Usable:   d.UsableBytes,
				Offline:  d.ErrorCode != 0,
				Hung:     d.ErrorCode == kerr.RequestTimedOut.Code,
				Cordoned: d.IsCordoned,
			})
			for _, t := range d.Topics {
				for _, replica := range t.Partitions {
					if p := s.Partition(client.TopicPartition{Topic: t.Topic, Partition: replica.Partition}); p != nil {
						p.Size = max(p.Size, replica.Size)
					} else {
						b.Unlisted++
					}
				}
			}
		}
		sorting.SortFunc(b.Dirs, func(x, y LogDir) int { return cmp.Compare(x.Path, y.Path) })
	})
}

// Backlog returns, for each broker that is being added to some of the partitions, the bytes by
// which its new replicas are smaller than the largest ones, less what they skip. A broker that
// does not respond counts as empty.
func Backlog(ctx context.Context, nodes Nodes, partitions []Partition) map[int32]int64 {
	requests := map[int32][]kmsg.DescribeLogDirsRequestTopic{}
	var ids []int32
	for _, p := range partitions {
		for _, id := range p.Replicas {
			if requests[id] == nil {
				ids = append(ids, id)
			}
			if n := len(requests[id]); n == 0 || requests[id][n-1].Topic != p.Topic {
				requests[id] = append(requests[id], kmsg.DescribeLogDirsRequestTopic{Topic: p.Topic})
			}
			t := &requests[id][len(requests[id])-1]
			t.Partitions = append(t.Partitions, p.Partition)
		}
	}
	type replica struct {
		client.TopicPartition
		broker int32
	}
	var mu sync.Mutex
	sizes := map[replica]int64{}
	largest := map[client.TopicPartition]int64{}
	nodes.Each(ids, func(id int32, broker kmsg.Requestor) {
		r, err := (&kmsg.DescribeLogDirsRequest{Topics: requests[id]}).RequestWith(ctx, broker)
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, d := range r.Dirs {
			for _, t := range d.Topics {
				for _, p := range t.Partitions {
					tp := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					sizes[replica{TopicPartition: tp, broker: id}] = max(sizes[replica{TopicPartition: tp, broker: id}], p.Size)
					largest[tp] = max(largest[tp], p.Size)
				}
			}
		}
	})
	backlog := map[int32]int64{}
	for _, p := range partitions {
		for _, id := range p.Adding {
			backlog[id] += max(0, largest[p.TopicPartition]-p.Skipped-sizes[replica{TopicPartition: p.TopicPartition, broker: id}])
		}
	}
	return backlog
}

// Goal says what a plan is for.
type Goal struct {
	Drain         []int32 // if there are any, only their replicas move
	Exclude       []int32 // brokers that keep their replicas and receive none
	IgnoreRacks   bool
	SizeTolerance int // see plan.Options
	// If there are Topics, the plan only adds replicas to them, up to ReplicationFactor.
	Topics            []string
	ReplicationFactor int
}

// The defaults for sizes: brokers may differ by a fifth, and always by 256 MiB.
const (
	DefaultSizeTolerance = 20
	SizeSlack            = 256 << 20
)

// ErrMixedRacks reports that only some of the brokers that can receive replicas have a rack.
var ErrMixedRacks = errors.New("some brokers have a broker.rack and others have none")

// Plan plans from the targets of the running reassignments, and leaves these alone unless they
// lead to a drained broker. It also leaves partitions without a leader, which nobody can copy.
// Brokers that are down or have no usable log directory receive nothing.
func (s *State) Plan(goal Goal) (*plan.Plan, error) {
	for _, id := range slices.Concat(goal.Drain, goal.Exclude) {
		if s.Broker(id) == nil {
			return nil, fmt.Errorf("broker %d is not registered and has no replicas", id)
		}
	}
	var brokers []plan.Broker
	hasRack := map[bool]bool{}
	for _, b := range s.Brokers {
		one := plan.Broker{ID: b.ID}
		if !goal.IgnoreRacks {
			one.Rack = b.Rack
		}
		usable := len(b.Dirs) == 0 || slices.ContainsFunc(b.Dirs, func(d LogDir) bool { return !d.Offline && !d.Cordoned })
		switch {
		case slices.Contains(goal.Drain, b.ID):
			one.Role = plan.Drained
		case !b.Live || !usable || slices.Contains(goal.Exclude, b.ID):
			one.Role = plan.Kept
		default:
			hasRack[one.Rack != ""] = true
		}
		brokers = append(brokers, one)
	}
	if len(hasRack) > 1 {
		return nil, ErrMixedRacks
	}
	partitions := make([]plan.Partition, len(s.Partitions))
	for i, p := range s.Partitions {
		target := p.Target()
		pinned := p.Leader < 0 || (p.Moving() && len(without(target, goal.Drain)) == len(target))
		partitions[i] = plan.Partition{Topic: p.Topic, Number: p.Partition, Replicas: target, Size: p.Size, Skipped: p.Skipped, Pinned: pinned}
	}
	for _, topic := range goal.Topics {
		if !slices.ContainsFunc(partitions, func(p plan.Partition) bool { return p.Topic == topic }) {
			return nil, fmt.Errorf("topic %q does not exist, or this user may not describe it", topic)
		}
	}
	if len(goal.Topics) > 0 {
		return plan.Grow(brokers, partitions, goal.Topics, goal.ReplicationFactor)
	}
	return plan.Make(brokers, partitions, plan.Options{OnlyDrain: len(goal.Drain) > 0, SizeTolerance: goal.SizeTolerance, SizeSlack: SizeSlack})
}

// FormatBytes returns a size such as "1.5 GiB".
func FormatBytes(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	value := float64(n) / 1024
	unit := 0
	for ; value >= 1024; unit++ {
		value /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", value, "KMGTPE"[unit])
}

package streamsgroup

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/broker/coordinator/assign"
	"barnabas/internal/broker/coordinator/streamsgroup/sticky"
	"barnabas/internal/broker/coordinator/streamsgroup/topology"
	"barnabas/internal/protocol/grouprec"
)

// Inputs are what a target depends on beside the members. They are stored with the group
// epoch, so a coordinator that loads the group can tell that its target is up to date.
type Inputs struct {
	MetadataHash           int64 // of the topology's topics
	ValidatedTopologyEpoch int32 // or NotValidated
	Configs                []grouprec.AssignmentConfig
}

// Inputs returns those of the group epoch.
func (g *Group) Inputs() Inputs {
	return Inputs{
		MetadataHash:           g.Metadata.MetadataHash,
		ValidatedTopologyEpoch: g.Metadata.ValidatedTopologyEpoch,
		Configs:                g.Metadata.LastAssignmentConfigs,
	}
}

// SameTopics reports whether the topics and their readiness are the same.
func (in Inputs) SameTopics(o Inputs) bool {
	return in.MetadataHash == o.MetadataHash && in.ValidatedTopologyEpoch == o.ValidatedTopologyEpoch
}

// SameConfigs reports whether the settings are the same, in any order.
func (in Inputs) SameConfigs(o Inputs) bool {
	for _, c := range in.Configs {
		if !slices.ContainsFunc(o.Configs, func(d grouprec.AssignmentConfig) bool { return c.Key == d.Key && c.Value == d.Value }) {
			return false
		}
	}
	return len(in.Configs) == len(o.Configs)
}

// AssignmentConfigs returns the settings as Apache Kafka stores them.
func AssignmentConfigs(standbys int, rackAwareTags []string) []grouprec.AssignmentConfig {
	configs := []grouprec.AssignmentConfig{{Key: "num.standby.replicas", Value: strconv.Itoa(standbys)}}
	if len(rackAwareTags) > 0 {
		configs = append(configs, grouprec.AssignmentConfig{Key: "rack.aware.assignment.tags", Value: strings.Join(rackAwareTags, ",")})
	}
	return configs
}

// AssignedBytes is about what the tasks of a topology take of memory once they are assigned,
// each in a target and with a member.
func AssignedBytes(t *topology.Configured, standbys int) int64 {
	var tasks int64
	for _, s := range t.Subtopologies {
		tasks += int64(s.Tasks)
		if s.Stateful() {
			tasks += int64(s.Tasks) * int64(standbys)
		}
	}
	return 2 * taskBytes * tasks
}

// Offsets are sums of changelog offsets, by subtopology and partition.
type Offsets = map[string]map[int32]int64

// Assign computes the target of the group epoch. offsets returns what a member has reported
// of the state on its disk. While the topology is not ready, each target is empty.
func (d *Draft) Assign(now time.Time, t *topology.Configured, standbys int, offsets func(member string) Offsets) {
	var subtopologies []sticky.Subtopology
	if t.Ready() {
		for _, s := range t.Subtopologies {
			subtopologies = append(subtopologies, sticky.Subtopology{ID: s.ID, Tasks: s.Tasks, Stateful: s.Stateful()})
		}
	}
	members := make([]sticky.Member, 0, d.Size())
	for _, id := range d.tableOrder() {
		m := d.Member(id)
		members = append(members, sticky.Member{
			ID: m.ID, ProcessID: m.Process, Offsets: offsets(m.ID),
			Active: m.Assigned[Active].forAssignor(), Standby: m.Assigned[Standby].forAssignor(),
		})
	}
	for i, result := range sticky.Assign(subtopologies, members, standbys) {
		target := Assignment{Active: fromAssignor(result.Active), Standby: fromAssignor(result.Standby)}
		if old, ok := immut.Get(d.target, members[i].ID); !ok || !old.Equal(target) {
			d.setTarget(members[i].ID, target)
		}
	}
	d.completeTarget(now.UnixMilli())
}

// tableOrder returns the member ids in the order in which Apache Kafka gives them to the
// assignor. It breaks some ties.
func (g *Group) tableOrder() []string {
	var ids []string
	for _, m := range slices.SortedFunc(g.Members(), func(a, b *Member) int { return cmp.Compare(a.arrival, b.arrival) }) {
		ids = append(ids, m.ID)
	}
	return assign.TimelineOrder(ids, g.buckets)
}

func (s Tasks) forAssignor() sticky.Tasks {
	tasks := sticky.Tasks{}
	for id, of := range s.bySubtopology() {
		tasks[id] = of.partitions()
	}
	return tasks
}

func fromAssignor(tasks sticky.Tasks) Tasks {
	var list []Task
	for id, partitions := range tasks {
		list = appendTasks(list, id, partitions)
	}
	return sorted(list)
}

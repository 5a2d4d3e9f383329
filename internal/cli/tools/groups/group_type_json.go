package groups

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/cli/tool"
)

// typedGroupJSON is a share group or a streams group as -o json describes it. Partitions and
// Members are there if the options ask for them.
type typedGroupJSON[Partition, Member any] struct {
	Group           string       `json:"group"`
	State           string       `json:"state"`
	Assignor        string       `json:"assignor"`
	Coordinator     endpointJSON `json:"coordinator"`
	Epoch           int32        `json:"groupEpoch"`
	AssignmentEpoch int32        `json:"targetAssignmentEpoch"`
	MemberCount     int          `json:"memberCount"`
	Partitions      []Partition  `json:"partitions,omitzero"`
	Members         []Member     `json:"members,omitzero"`
}

// choose makes the list that the options ask for empty instead of absent.
func (g *typedGroupJSON[Partition, Member]) choose(t *groupsTool) {
	switch {
	case t.set.Has("members"):
		g.Members = []Member{}
	case !t.set.Has("state"):
		g.Partitions = []Partition{}
	}
}

// sharePartitionJSON has null for what the broker does not know.
type sharePartitionJSON struct {
	tool.TopicPartition
	LeaderEpoch *int32 `json:"leaderEpoch"`
	StartOffset *int64 `json:"startOffset"`
	Lag         *int64 `json:"lag"`
	Error       string `json:"error,omitempty"`
}

type shareMemberJSON struct {
	ID         string                `json:"consumerId"`
	Host       string                `json:"host"`
	Client     string                `json:"clientId"`
	Epoch      int32                 `json:"currentEpoch"`
	Assignment []tool.TopicPartition `json:"currentAssignment"`
}

type streamsPartitionJSON struct {
	tool.TopicPartition
	LeaderEpoch *int32 `json:"leaderEpoch"`
	Offset      *int64 `json:"currentOffset"`
	End         int64  `json:"logEndOffset"`
	Lag         int64  `json:"lag"`
}

type streamsMemberJSON struct {
	ID      string    `json:"memberId"`
	Process string    `json:"processId"`
	Host    string    `json:"host"`
	Client  string    `json:"clientId"`
	Epoch   int32     `json:"currentEpoch"`
	Current tasksJSON `json:"currentAssignment"`
	Target  tasksJSON `json:"targetAssignment"`
}

// tasksJSON has the partitions of each role by subtopology.
type tasksJSON struct {
	Active  map[string][]int32 `json:"active"`
	Standby map[string][]int32 `json:"standby"`
	Warmup  map[string][]int32 `json:"warmup"`
}

func endpointOf(n client.Node) endpointJSON {
	return endpointJSON{ID: n.ID, Host: n.Host, Port: n.Port}
}

func (t *shareTool) printShareGroupsJSON(groups []describedShareGroup) error {
	out := []typedGroupJSON[sharePartitionJSON, shareMemberJSON]{}
	refused := false
	for _, g := range groups {
		j := typedGroupJSON[sharePartitionJSON, shareMemberJSON]{Group: g.ID, State: g.State, Assignor: g.Assignor,
			Coordinator: endpointOf(g.Coordinator), Epoch: g.Epoch, AssignmentEpoch: g.AssignmentEpoch, MemberCount: len(g.Members)}
		j.choose(&t.groupsTool)
		for _, o := range g.offsets {
			j.Partitions = append(j.Partitions, sharePartitionJSON{TopicPartition: tool.TopicPartition(o.Partition),
				LeaderEpoch: known(o.LeaderEpoch), StartOffset: known(o.StartOffset), Lag: known(o.Lag), Error: errorText(tool.ClientError(o.Err))})
			refused = refused || o.Err != nil
		}
		for _, m := range g.Members {
			member := shareMemberJSON{ID: m.ID, Host: m.Host, Client: m.ClientID, Epoch: m.Epoch, Assignment: []tool.TopicPartition{}}
			for _, p := range m.Assignment {
				member.Assignment = append(member.Assignment, tool.TopicPartition(p))
			}
			if j.Members != nil {
				j.Members = append(j.Members, member)
			}
		}
		out = append(out, j)
	}
	return t.printDocument(out, refused)
}

func (t *streamsTool) printStreamsGroupsJSON(groups []describedStreamsGroup) error {
	out := []typedGroupJSON[streamsPartitionJSON, streamsMemberJSON]{}
	for _, g := range groups {
		j := typedGroupJSON[streamsPartitionJSON, streamsMemberJSON]{Group: g.Group, State: g.State, Assignor: ptr.Value(g.AssignorName),
			Coordinator: endpointOf(g.Coordinator), Epoch: g.Epoch, AssignmentEpoch: g.AssignmentEpoch, MemberCount: len(g.Members)}
		j.choose(&t.groupsTool)
		for _, o := range g.offsets {
			j.Partitions = append(j.Partitions, streamsPartitionJSON{TopicPartition: tool.TopicPartition(o.Partition),
				LeaderEpoch: ptr.Value(o.Committed).LeaderEpoch, Offset: committedOffset(o), End: o.LogEnd, Lag: o.Lag})
		}
		for _, m := range g.Members {
			if j.Members != nil {
				j.Members = append(j.Members, streamsMemberJSON{ID: m.MemberID, Process: m.ProcessID, Host: m.ClientHost, Client: m.ClientID,
					Epoch: m.MemberEpoch, Current: tasksOf(m.Assignment), Target: tasksOf(m.TargetAssignment)})
			}
		}
		out = append(out, j)
	}
	return tool.PrintJSON(t.o, out)
}

func tasksOf(a kmsg.StreamsAssignment) tasksJSON {
	bySubtopology := func(tasks []kmsg.TaskIDs) map[string][]int32 {
		partitions := map[string][]int32{}
		for _, ids := range tasks {
			partitions[ids.SubtopologyID] = ids.Partitions
		}
		return partitions
	}
	return tasksJSON{Active: bySubtopology(a.ActiveTasks), Standby: bySubtopology(a.StandbyTasks), Warmup: bySubtopology(a.WarmupTasks)}
}

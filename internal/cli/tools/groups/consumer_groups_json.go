package groups

import (
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

// listedGroup is a group as -o json lists it.
type listedGroup struct {
	Group    string `json:"group"`
	Type     string `json:"type"`
	Protocol string `json:"protocol"`
	State    string `json:"state"`
}

// groupJSON is a described group as -o json has it. Of Partitions and Members there is
// what the options ask for; null is what a group does not have or a broker not tell.
type groupJSON struct {
	Group           string               `json:"group"`
	State           string               `json:"state"`
	Assignor        string               `json:"assignor"`
	Coordinator     endpointJSON         `json:"coordinator"`
	Epoch           *int32               `json:"groupEpoch"`
	AssignmentEpoch *int32               `json:"targetAssignmentEpoch"`
	MemberCount     int                  `json:"memberCount"`
	Partitions      []groupPartitionJSON `json:"partitions,omitzero"`
	Members         []groupMemberJSON    `json:"members,omitzero"`
}

// resetGroupJSON is a group whose offsets are reset, with the new ones.
type resetGroupJSON struct {
	Group      string                 `json:"group"`
	Committed  bool                   `json:"committed"` // false with --dry-run
	Error      string                 `json:"error,omitempty"`
	Partitions []tool.PartitionOffset `json:"partitions"`
}

// deletedGroupJSON is a group that was deleted, or why it was not.
type deletedGroupJSON struct {
	Group string `json:"group"`
	Error string `json:"error,omitempty"`
}

// deletedOffsetsJSON is a group of which offsets were deleted. A topic that is not
// there has the partition null.
type deletedOffsetsJSON struct {
	Group      string                 `json:"group"`
	Error      string                 `json:"error,omitempty"`
	Partitions []deletedPartitionJSON `json:"partitions"`
}

type deletedPartitionJSON struct {
	Topic     string `json:"topic"`
	Partition *int32 `json:"partition"`
	Error     string `json:"error,omitempty"`
}

type endpointJSON struct {
	ID   int32  `json:"id"`
	Host string `json:"host"`
	Port int32  `json:"port"`
}

type groupPartitionJSON struct {
	tool.TopicPartition
	LeaderEpoch *int32 `json:"leaderEpoch"`
	Offset      *int64 `json:"currentOffset"`
	End         *int64 `json:"logEndOffset"`
	Lag         *int64 `json:"lag"`
	// Of the owner; null: none.
	Member *string `json:"consumerId"`
	Host   *string `json:"host"`
	Client *string `json:"clientId"`
}

type groupMemberJSON struct {
	ID       string                `json:"consumerId"`
	Instance *string               `json:"groupInstanceId"`
	Host     string                `json:"host"`
	Client   string                `json:"clientId"`
	Epoch    *int32                `json:"currentEpoch"`
	Current  []tool.TopicPartition `json:"currentAssignment"`
	Target   []tool.TopicPartition `json:"targetAssignment,omitzero"` // of KIP-848
	Upgraded *bool                 `json:"upgraded,omitempty"`
}

// printDocument prints a document, and returns errReported if it holds a refusal.
func (t *groupsTool) printDocument(document any, refused bool) error {
	if err := tool.PrintJSON(t.o, document); err != nil || !refused {
		return err
	}
	return errReported
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return tool.ExceptionText(err)
}

func (t *groupsTool) printDescribedJSON(groups map[string]client.GroupDescription, rows map[string][]offsetRow) error {
	out := []groupJSON{}
	for _, id := range sorting.Keys(groups) {
		d := groups[id]
		one := groupJSON{Group: id, State: d.State, Assignor: d.Assignor, Epoch: epochIn(d, d.Epoch), AssignmentEpoch: epochIn(d, d.TargetEpoch),
			MemberCount: len(d.Members), Coordinator: endpointJSON{ID: d.Coordinator, Host: d.CoordinatorHost, Port: d.CoordinatorPort}}
		switch {
		case t.set.Has("members"):
			one.Members = membersJSON(d)
		case !t.set.Has("state"):
			one.Partitions = []groupPartitionJSON{}
			for _, r := range rows[id] {
				one.Partitions = append(one.Partitions, r.json())
			}
		}
		out = append(out, one)
	}
	return tool.PrintJSON(t.o, out)
}

func membersJSON(d client.GroupDescription) []groupMemberJSON {
	out := []groupMemberJSON{}
	for _, m := range d.Members {
		one := groupMemberJSON{ID: m.MemberID, Instance: ptr.OrNil(m.InstanceID), Host: m.Host, Client: m.ClientID, Epoch: epochIn(d, m.Epoch),
			Current: partitionsJSON(m.Assignment), Upgraded: m.Upgraded}
		if one.Epoch != nil {
			one.Target = partitionsJSON(m.TargetAssignment)
		}
		out = append(out, one)
	}
	return out
}

func (r offsetRow) json() groupPartitionJSON {
	out := groupPartitionJSON{TopicPartition: tool.TopicPartition(r.partition), LeaderEpoch: r.epoch, Offset: r.offset, End: r.end, Lag: r.lag}
	if m := r.owner; m != nil {
		out.Member = &m.MemberID
		out.Host = &m.Host
		out.Client = &m.ClientID
	}
	return out
}

func partitionsJSON(partitions []client.TopicPartition) []tool.TopicPartition {
	out := []tool.TopicPartition{}
	for _, p := range partitions {
		out = append(out, tool.TopicPartition(p))
	}
	return out
}

func (t *groupsTool) printNewOffsetsJSON(results []groupOffsets) error {
	sorting.SortFunc(results, func(a, b groupOffsets) int { return strings.Compare(a.group, b.group) })
	list := []resetGroupJSON{}
	refused := false
	for _, r := range results {
		one := resetGroupJSON{Group: r.group, Error: r.refused, Committed: t.set.Has("execute") && len(r.offsets) > 0, Partitions: []tool.PartitionOffset{}}
		sorting.SortFunc(r.offsets, func(a, b newOffset) int { return adminops.ComparePartitions(a.partition, b.partition) })
		for _, n := range r.offsets {
			one.Partitions = append(one.Partitions, tool.PartitionOffset{TopicPartition: tool.TopicPartition(n.partition), Offset: n.offset})
		}
		list, refused = append(list, one), refused || r.refused != ""
	}
	return t.printDocument(list, refused)
}

func (t *groupsTool) printDeletedJSON(ids []string, failed map[string]error) error {
	list := []deletedGroupJSON{}
	for _, id := range sorting.Sorted(slices.Values(ids)) {
		list = append(list, deletedGroupJSON{Group: id, Error: errorText(failed[id])})
	}
	return t.printDocument(list, len(failed) > 0)
}

func (t *groupsTool) printDeletedOffsetsJSON(group string, first error, results map[client.TopicPartition]error) error {
	document := deletedOffsetsJSON{Group: group, Error: errorText(first), Partitions: []deletedPartitionJSON{}}
	refused := first != nil
	for _, p := range adminops.SortedPartitions(results) {
		one := deletedPartitionJSON{Topic: p.Topic, Error: errorText(results[p])}
		if p.Partition >= 0 {
			one.Partition = &p.Partition
		}
		document.Partitions = append(document.Partitions, one)
		refused = refused || results[p] != nil
	}
	return t.printDocument(document, refused)
}

package tool

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// GroupFilter chooses groups; an empty list allows all.
type GroupFilter struct{ Types, States, Protocols []string }

func (f GroupFilter) allows(g kmsg.ListGroupsResponseGroup) bool {
	in := func(list []string, value string) bool {
		return len(list) == 0 || value == "" || slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, value) })
	}
	return in(f.Types, g.GroupType) && in(f.States, g.GroupState) && (len(f.Protocols) == 0 || slices.Contains(f.Protocols, g.ProtocolType))
}

// ListGroups asks all brokers, in the order in which Apache's admin client keeps
// groups. Brokers that are too old to filter by state or type are filtered here.
func ListGroups(ctx context.Context, cl *kgo.Client, filter GroupFilter) ([]kmsg.ListGroupsResponseGroup, error) {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter, req.TypesFilter = filter.States, filter.Types
	byID := map[string]kmsg.ListGroupsResponseGroup{}
	var ids []string
	for _, shard := range cl.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := CodeError(resp.ErrorCode, nil); err != nil {
			return nil, err
		}
		for _, g := range resp.Groups {
			if _, known := byID[g.Group]; !known && filter.allows(g) {
				ids = append(ids, g.Group)
				byID[g.Group] = g
			}
		}
	}
	var groups []kmsg.ListGroupsResponseGroup
	for _, id := range AsInHashMap(ids, StringHash, SmallestTable) {
		groups = append(groups, byID[id])
	}
	return groups, nil
}

// GroupIDs are the names of ListGroups.
func GroupIDs(ctx context.Context, cl *kgo.Client, filter GroupFilter) ([]string, error) {
	listed, err := ListGroups(ctx, cl, filter)
	var ids []string
	for _, g := range listed {
		ids = append(ids, g.Group)
	}
	return ids, err
}

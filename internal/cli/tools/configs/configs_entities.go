package configs

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
)

// entityNames lists the entities of a kind in the order of Apache Kafka's tools. Brokers are
// followed by "", their default.
func entityNames(a *tool.Admin, kind entityKind) ([]string, error) {
	ctx := a.IO.Context
	var names []string
	switch {
	case kind.isNode():
		ids, err := a.NodeIDs(ctx)
		for _, id := range ids {
			names = append(names, strconv.Itoa(int(id)))
		}
		return append(names, ""), err
	case kind.resource == kmsg.ConfigResourceTypeTopic:
		listed, err := a.Conn.Metadata(ctx, nil)
		if err != nil {
			return nil, err
		}
		for _, t := range listed.Topics {
			names = append(names, *t.Topic)
		}
	default:
		var err error
		names, err = configuredNames(a, kind)
		if err != nil {
			return nil, err
		}
	}
	if kind.resource == kmsg.ConfigResourceTypeGroupConfig {
		groups, err := a.ListGroups(ctx, client.GroupFilter{})
		if err != nil {
			return nil, err
		}
		for _, g := range groups {
			names = append(names, g.GroupID)
		}
	}
	return tool.AsInHashMap(tool.SortedSet(names), java.StringHash, tool.SmallestTable), nil
}

// configuredNames lists the entities that have a dynamic configuration (KIP-1142).
func configuredNames(a *tool.Admin, kind entityKind) ([]string, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kind.resource)}
	resp, err := req.RequestWith(a.IO.Context, adminconn.Route(a.Conn.Any))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, r := range resp.ConfigResources {
		if r.Type == int8(kind.resource) {
			names = append(names, r.Name)
		}
	}
	return names, tool.CodeError(resp.ErrorCode, nil)
}

// exists reports whether an entity exists or has a configuration.
func exists(a *tool.Admin, e entity) (bool, error) {
	if e.kind.isNode() && a.Conn.Controllers {
		return true, checkNode(a, e) // controllers do not list brokers, but hold their settings
	}
	if e.kind.resource == kmsg.ConfigResourceTypeGroupConfig {
		// This needs no coordinator, which may be down.
		if names, err := configuredNames(a, e.kind); err != nil || slices.Contains(names, e.name) {
			return err == nil, err
		}
	}
	names, err := entityNames(a, e.kind)
	return slices.Contains(names, e.name), err
}

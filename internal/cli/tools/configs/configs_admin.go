package configs

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
)

// Admin asks a cluster about configurations, through its brokers or through
// its controllers.
type Admin struct {
	*tool.AdminConn
	Nodes []int32 // the live brokers, or the registered controllers
}

// OpenAdmin opens the door of brokers, or of controllers if those are named.
// The context ends after what default.api.timeout.ms says; done releases all.
func OpenAdmin(set *options.Set, o tool.IO, controllers string) (ctx context.Context, a *Admin, done func(), err error) {
	ctx, d, done, err := tool.OpenAdminConn(o, set.Get("bootstrap-server"), controllers, set.Get("command-config"))
	if err != nil {
		return nil, nil, nil, err
	}
	a = &Admin{AdminConn: d}
	if a.Nodes, err = a.findNodes(ctx); err != nil {
		done()
		return nil, nil, nil, err
	}
	return ctx, a, done, nil
}

func (a *Admin) findNodes(ctx context.Context) ([]int32, error) {
	if !a.Controllers {
		return tool.BrokerIDs(ctx, a.Client)
	}
	c, err := a.DescribeCluster(ctx, false)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, n := range c.Brokers {
		ids = append(ids, n.NodeID)
	}
	return tool.SortedSet(ids), nil
}

// ofBroker says whether the configuration is that of one broker or of its loggers,
// which it alone knows.
func ofBroker(kind kmsg.ConfigResourceType, name string) bool {
	return (kind == kmsg.ConfigResourceTypeBroker || kind == kmsg.ConfigResourceTypeBrokerLogger) && name != ""
}

// send asks the node that is to be asked about a resource.
func (a *Admin) send(ctx context.Context, kind kmsg.ConfigResourceType, name string, req kmsg.Request) (kmsg.Response, error) {
	if !ofBroker(kind, name) {
		return a.RequestActive(ctx, req)
	}
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return nil, err
	}
	// Each controller has its own loggers and static settings. Dynamic settings of any node
	// are in the metadata log, which the active controller writes.
	_, alters := req.(*kmsg.IncrementalAlterConfigsRequest)
	if a.Controllers && kind == kmsg.ConfigResourceTypeBroker && (alters || !slices.Contains(a.Nodes, int32(id))) {
		return a.RequestActive(ctx, req)
	}
	if !slices.Contains(a.Nodes, int32(id)) {
		return nil, tool.NewFailure(kafka.ErrRequestTimedOut.Exception(), "Timed out waiting for a node assignment. Call: "+callName(req))
	}
	return a.RequestNode(ctx, int32(id), req)
}

// callName is how Apache's admin client calls a request.
func callName(req kmsg.Request) string {
	if _, alter := req.(*kmsg.IncrementalAlterConfigsRequest); alter {
		return "incrementalAlterConfigs"
	}
	return "describeBrokerConfigs"
}

func (a *Admin) describe(ctx context.Context, kind kmsg.ConfigResourceType, name string) ([]kmsg.DescribeConfigsResponseResourceConfig, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	req.Resources = append(req.Resources, r)
	got, err := a.send(ctx, kind, name, req)
	if err != nil {
		return nil, err
	}
	rows := got.(*kmsg.DescribeConfigsResponse).Resources
	if len(rows) != 1 {
		return nil, fmt.Errorf("the answer to DescribeConfigs has %d resources, one was asked for", len(rows))
	}
	return rows[0].Configs, tool.CodeError(rows[0].ErrorCode, rows[0].ErrorMessage)
}

func (a *Admin) Alter(ctx context.Context, kind kmsg.ConfigResourceType, name string, ops []Op) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	for _, op := range ops {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		if c.Name, c.Value = op.Key, op.Value; op.Value == nil {
			c.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		r.Configs = append(r.Configs, c)
	}
	req.Resources = append(req.Resources, r)
	got, err := a.send(ctx, kind, name, req)
	if err != nil {
		return err
	}
	rows := got.(*kmsg.IncrementalAlterConfigsResponse).Resources
	if len(rows) != 1 {
		return fmt.Errorf("the answer to IncrementalAlterConfigs has %d resources, one was asked for", len(rows))
	}
	return tool.CodeError(rows[0].ErrorCode, rows[0].ErrorMessage)
}

// names are the entities of a kind, in the order of Apache's tools; brokers are followed by their default.
func (a *Admin) names(ctx context.Context, kind kmsg.ConfigResourceType) ([]string, error) {
	var out []string
	switch kind {
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		for _, id := range a.Nodes {
			out = append(out, strconv.Itoa(int(id)))
		}
		if kind == kmsg.ConfigResourceTypeBroker {
			out = append(out, "")
		}
		return out, nil
	case kmsg.ConfigResourceTypeTopic:
		req := kmsg.NewPtrMetadataRequest()
		resp, err := req.RequestWith(ctx, a.Client)
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			out = append(out, *t.Topic)
		}
	default:
		listed, err := a.listed(ctx, kind)
		if err != nil {
			return nil, err
		}
		out = listed
		if kind == kmsg.ConfigResourceTypeGroupConfig {
			groups, err := tool.GroupIDs(ctx, a.Client, tool.GroupFilter{})
			if err != nil {
				return nil, tool.AsCodeError(err)
			}
			out = append(out, groups...)
		}
	}
	slices.Sort(out)
	return tool.AsInHashMap(slices.Compact(out), tool.StringHash, tool.SmallestTable), nil
}

// listed are the resources on which something is set.
func (a *Admin) listed(ctx context.Context, kind kmsg.ConfigResourceType) ([]string, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kind)}
	resp, err := req.RequestWith(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, r := range resp.ConfigResources {
		if r.Type == int8(kind) {
			out = append(out, r.Name)
		}
	}
	return out, tool.CodeError(resp.ErrorCode, nil)
}

// exists says whether there is something to be told of an entity. Groups that have
// a configuration need no members.
func (a *Admin) exists(ctx context.Context, e entity) (bool, error) {
	var names []string
	var err error
	switch e.kind.resource {
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		if a.Controllers { // each knows itself, and says so
			return true, nil
		}
		names, err = a.names(ctx, kmsg.ConfigResourceTypeBroker)
	case kmsg.ConfigResourceTypeGroupConfig:
		if names, err = a.listed(ctx, e.kind.resource); err == nil && !slices.Contains(names, e.name) {
			names, err = tool.GroupIDs(ctx, a.Client, tool.GroupFilter{})
		}
	default:
		names, err = a.names(ctx, e.kind.resource)
	}
	return slices.Contains(names, e.name), err
}

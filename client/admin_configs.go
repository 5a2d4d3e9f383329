package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// ConfigResource names a topic, broker, group or other resource that has a configuration.
type ConfigResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// TopicConfigs names the configuration of a topic.
func TopicConfigs(topic string) ConfigResource {
	return ConfigResource{kmsg.ConfigResourceTypeTopic, topic}
}

// BrokerConfigs names the configuration of a broker; "" is the cluster-wide default.
func BrokerConfigs(id string) ConfigResource {
	return ConfigResource{kmsg.ConfigResourceTypeBroker, id}
}

// BrokerLoggerConfigs names the log levels of a broker (KIP-412).
func BrokerLoggerConfigs(id string) ConfigResource {
	return ConfigResource{kind: kmsg.ConfigResourceTypeBrokerLogger, name: id}
}

// GroupConfigs names the configuration of a group.
func GroupConfigs(group string) ConfigResource {
	return ConfigResource{kmsg.ConfigResourceTypeGroupConfig, group}
}

// ClientMetricsConfigs names a client metrics subscription (KIP-714).
func ClientMetricsConfigs(name string) ConfigResource {
	return ConfigResource{kind: kmsg.ConfigResourceTypeClientMetrics, name: name}
}

// String is the Resource of a ResourceError about r.
func (r ConfigResource) String() string { return fmt.Sprintf("%v %s", r.kind, r.name) }

// node returns the name of the only node that knows the resource, or "" if all do.
func (r ConfigResource) node() string {
	if r.kind == kmsg.ConfigResourceTypeBroker || r.kind == kmsg.ConfigResourceTypeBrokerLogger {
		return r.name
	}
	return ""
}

// ConfigEntry is the effective value of a configuration key.
type ConfigEntry struct {
	Name      string
	Value     string // "" if Null
	Null      bool   // the broker sent no value, as for a sensitive key
	Default   bool   // the key is set nowhere
	ReadOnly  bool
	Sensitive bool
	Source    string          // such as DYNAMIC_TOPIC_CONFIG
	Synonyms  []ConfigSynonym // in order of precedence
}

// ConfigSynonym is one of the places where a key has a value (ConfigEntry.ConfigSynonym).
type ConfigSynonym struct {
	Name   string
	Value  *string // nil if the value is sensitive or null
	Source string
}

// DescribeConfigs returns the configurations of resources, each in the broker's order
// (describeConfigs). It sends one request for each named broker and one for all other resources.
func (a *Admin) DescribeConfigs(ctx context.Context, resources ...ConfigResource) (described map[ConfigResource][]ConfigEntry, err error) {
	err = a.callAnyEndpoint(ctx, "describeConfigs", func(ctx context.Context) error {
		described, err = askConfigNodes(resources, ConfigResource.node, func(node string, batch []ConfigResource) (outcomes[ConfigResource, []ConfigEntry], error) {
			return a.describeConfigsAt(ctx, node, batch)
		})
		return err
	})
	return described, err
}

func (a *Admin) describeConfigsAt(ctx context.Context, node string, batch []ConfigResource) (outcomes[ConfigResource, []ConfigEntry], error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.IncludeSynonyms = true
	for _, of := range batch {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: of.kind, ResourceName: of.name})
	}
	if a.conn.Controllers && node != "" && !slices.Contains(batch, BrokerLoggerConfigs(node)) {
		// The dynamic settings of a node that is no controller are in the metadata log.
		quorum, err := a.describeCluster(ctx)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(quorum.Nodes, func(n Node) bool { return fmt.Sprint(n.ID) == node }) {
			node = ""
		}
	}
	response, err := request.RequestWith(ctx, a.configRoute(node))
	if err != nil {
		return nil, err
	}
	results := outcomes[ConfigResource, []ConfigEntry]{}
	for _, r := range response.Resources {
		configs := make([]ConfigEntry, len(r.Configs))
		for i, c := range r.Configs {
			configs[i] = configEntry(c)
		}
		setOutcome(results, ConfigResource{kind: r.ResourceType, name: r.ResourceName}, configs, adminconn.ResponseError(r.ErrorCode, r.ErrorMessage))
	}
	return results, nil
}

func configEntry(c kmsg.DescribeConfigsResponseResourceConfig) ConfigEntry {
	d := ConfigEntry{
		Name:      c.Name,
		Value:     ptr.Value(c.Value),
		Null:      c.Value == nil,
		Default:   c.Source == kmsg.ConfigSourceDefaultConfig,
		ReadOnly:  c.ReadOnly,
		Sensitive: c.IsSensitive,
		Source:    c.Source.String(),
	}
	for _, s := range c.ConfigSynonyms {
		d.Synonyms = append(d.Synonyms, ConfigSynonym{Name: s.Name, Value: s.Value, Source: s.Source.String()})
	}
	return d
}

// configRoute leads to the named node, or for "" to the controller.
func (a *Admin) configRoute(node string) adminconn.Route {
	if node == "" {
		return a.controller()
	}
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		id, err := strconv.ParseInt(node, 10, 32)
		if err != nil {
			return nil, &adminconn.Error{Err: kerr.InvalidRequest, Message: fmt.Sprintf("%q is not a broker id", node)}
		}
		return a.conn.Node(ctx, int32(id), req)
	}
}

// askConfigNodes groups resources by their node and calls send for all groups in parallel.
func askConfigNodes[T any](resources []ConfigResource, nodeOf func(ConfigResource) string, send func(node string, batch []ConfigResource) (outcomes[ConfigResource, T], error)) (map[ConfigResource]T, error) {
	resources = slices.Compact(sorting.SortedFunc(slices.Values(resources), func(a, b ConfigResource) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name))
	}))
	batches := map[string][]ConfigResource{}
	for _, of := range resources {
		batches[nodeOf(of)] = append(batches[nodeOf(of)], of)
	}
	nodes := sorting.Keys(batches)
	results := make([]outcomes[ConfigResource, T], len(nodes))
	failed := make([]error, len(nodes))
	inParallel(len(nodes), func(i int) { results[i], failed[i] = send(nodes[i], batches[nodes[i]]) })
	values := map[ConfigResource]T{}
	var all refusals
	for i, node := range nodes {
		for _, of := range batches[node] {
			value, err := getOutcome(results[i], of, failed[i])
			all.add(of.String(), err, "")
			if err == nil {
				values[of] = value
			}
		}
	}
	return values, all.join()
}

// ConfigChange is one change of a configuration key. Set, Unset, Append and Subtract
// create it.
type ConfigChange struct {
	op    kmsg.IncrementalAlterConfigOp
	name  string
	value *string
}

// Set sets a key.
func Set(name, value string) ConfigChange {
	return ConfigChange{kmsg.IncrementalAlterConfigOpSet, name, &value}
}

// Unset reverts a key to its default.
func Unset(name string) ConfigChange {
	return ConfigChange{kmsg.IncrementalAlterConfigOpDelete, name, nil}
}

// Append adds values to a key of type list.
func Append(name, value string) ConfigChange {
	return ConfigChange{kmsg.IncrementalAlterConfigOpAppend, name, &value}
}

// Subtract removes values from a key of type list.
func Subtract(name, value string) ConfigChange {
	return ConfigChange{kmsg.IncrementalAlterConfigOpSubtract, name, &value}
}

// ConfigChanges holds the changes of each resource.
type ConfigChanges = map[ConfigResource][]ConfigChange

// AlterConfigs changes keys of resources and keeps their other keys (incrementalAlterConfigs).
// Each resource takes all or none of its changes. An invalid value is INVALID_CONFIG.
func (a *Admin) AlterConfigs(ctx context.Context, changes ConfigChanges) error {
	return a.alterConfigs(ctx, applyChange, changes)
}

// AlterConfigs validates Admin.AlterConfigs.
func (v Validator) AlterConfigs(ctx context.Context, changes ConfigChanges) error {
	return v.admin.alterConfigs(ctx, validateChange, changes)
}

func (a *Admin) alterConfigs(ctx context.Context, mode changeMode, changes ConfigChanges) error {
	nodeOf := func(of ConfigResource) string {
		if a.conn.Controllers && of.kind == kmsg.ConfigResourceTypeBroker {
			return "" // only the active controller writes the metadata log
		}
		return of.node()
	}
	return a.callAnyEndpoint(ctx, "incrementalAlterConfigs", func(ctx context.Context) error {
		_, err := askConfigNodes(slices.Collect(maps.Keys(changes)), nodeOf, func(node string, batch []ConfigResource) (outcomes[ConfigResource, struct{}], error) {
			request := kmsg.NewPtrIncrementalAlterConfigsRequest()
			request.ValidateOnly = mode == validateChange
			for _, of := range batch {
				r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: of.kind, ResourceName: of.name}
				for _, c := range changes[of] {
					r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c.name, Op: c.op, Value: c.value})
				}
				request.Resources = append(request.Resources, r)
			}
			response, err := request.RequestWith(ctx, a.configRoute(node))
			if err != nil {
				return nil, err
			}
			results := outcomes[ConfigResource, struct{}]{}
			for _, r := range response.Resources {
				setOutcome(results, ConfigResource{kind: r.ResourceType, name: r.ResourceName}, struct{}{}, adminconn.ResponseError(r.ErrorCode, r.ErrorMessage))
			}
			return results, nil
		})
		return err
	})
}

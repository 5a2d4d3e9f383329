package configs

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

func ConfigsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "The Kafka server to connect to."},
		options.Option{Name: "bootstrap-controller", Argument: options.Required, Value: "controller to connect to", Help: "The controller to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "Properties for the admin client."},
		options.Option{Name: "alter", Help: "Change the configuration of an entity."},
		options.Option{Name: "describe", Help: "Print the configurations of entities."},
		options.Option{Name: "all", Help: "With --describe: include defaults and static settings."},
		options.Option{Name: "entity-type", Argument: options.Required, Value: "String", Many: true, Help: "topics, brokers, broker-loggers, groups, client-metrics, users, clients or ips."},
		options.Option{Name: "entity-name", Argument: options.Required, Value: "String", Many: true, Help: "The name of the entity."},
		options.Option{Name: "entity-default", Help: "The default of all entities of the type."},
		options.Option{Name: "add-config", Argument: options.Required, Value: "String", Help: "key=value,... to set; lists in brackets: key=[a,b]."},
		options.Option{Name: "add-config-file", Argument: options.Required, Value: "String", Help: "A file of properties to set."},
		options.Option{Name: "delete-config", Argument: options.Required, Value: "String", Help: "Keys to delete, separated by commas."},
		options.Option{Name: "topic", Argument: options.Required, Value: "String", Help: "The topic's name."},
		options.Option{Name: "broker", Argument: options.Required, Value: "String", Help: "The broker's id."},
		options.Option{Name: "broker-defaults", Help: "The default of all brokers."},
		options.Option{Name: "broker-logger", Argument: options.Required, Value: "String", Help: "The id of the broker whose log levels to describe or change."},
		options.Option{Name: "group", Argument: options.Required, Value: "String", Help: "The group's id."},
		options.Option{Name: "client-metrics", Argument: options.Required, Value: "String", Help: "The name of the client-metrics resource."},
		options.Option{Name: "client", Argument: options.Required, Value: "String", Help: "The client's id."},
		options.Option{Name: "client-defaults", Help: "The default of all clients."},
		options.Option{Name: "user", Argument: options.Required, Value: "String", Help: "The user's name."},
		options.Option{Name: "user-defaults", Help: "The default of all users."},
		options.Option{Name: "ip", Argument: options.Required, Value: "String", Help: "The client's address."},
		options.Option{Name: "ip-defaults", Help: "The default of all addresses."},
		tool.OutputOption,
	)
}

// entityKind is a type of entity that can be configured.
type entityKind struct {
	plural, singular string                  // "topics", "topic"
	resource         kmsg.ConfigResourceType // 0 for quotas and credentials
	named            func(string) client.ConfigResource
	own              string // the source of the values that are set on an entity itself
}

var entityKinds = []entityKind{
	{"broker-loggers", "broker-logger", kmsg.ConfigResourceTypeBrokerLogger, client.BrokerLoggerConfigs, "DYNAMIC_BROKER_LOGGER_CONFIG"},
	{"topics", "topic", kmsg.ConfigResourceTypeTopic, client.TopicConfigs, "DYNAMIC_TOPIC_CONFIG"},
	{plural: "clients", singular: "client"},
	{plural: "users", singular: "user"},
	{"brokers", "broker", kmsg.ConfigResourceTypeBroker, client.BrokerConfigs, "DYNAMIC_BROKER_CONFIG"},
	{plural: "ips", singular: "ip"},
	{"client-metrics", "client-metric", kmsg.ConfigResourceTypeClientMetrics, client.ClientMetricsConfigs, "DYNAMIC_CLIENT_METRICS_CONFIG"},
	{"groups", "group", kmsg.ConfigResourceTypeGroupConfig, client.GroupConfigs, "DYNAMIC_GROUP_CONFIG"},
}

// isNode reports whether the entities are named by node id.
func (k entityKind) isNode() bool {
	return k.resource == kmsg.ConfigResourceTypeBroker || k.resource == kmsg.ConfigResourceTypeBrokerLogger
}

// entity is the topic, broker or other entity that a command line names.
type entity struct {
	kind  entityKind
	name  string
	named bool // a name, or the default with name ""
}

// Configs is kafka-configs.
func Configs(args []string, o tool.IO) int {
	set := ConfigsOptions()
	if len(args) == 0 {
		return tool.UsageExit(set, o, errors.New("This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, client-metrics or group"))
	}
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	action, ok := set.OneOf("describe", "alter")
	if !ok {
		return tool.UsageExit(set, o, errors.New("Command must include exactly one action: --describe, --alter"))
	}
	if err := tool.Excludes(set, "describe", "add-config", "add-config-file", "delete-config"); err != nil {
		return tool.UsageExit(set, o, err)
	}
	if err := tool.Excludes(set, "alter", "o"); err != nil {
		return tool.UsageExit(set, o, err)
	}
	e, err := configuredEntity(set, action)
	if err != nil {
		return tool.Exit(o, err)
	}
	return tool.Exit(o, tool.ClientError(runConfigs(set, action, e, o)))
}

func runConfigs(set *options.Set, action string, e entity, o tool.IO) error {
	asJSON, err := tool.WantsJSON(set.Get("o"), set.Has("o"))
	if err != nil {
		return err
	}
	var ops []configOp
	if action == "alter" {
		ops, err = configOps(set)
		if err != nil {
			return err
		}
	}
	var clients quotaEntity
	if e.kind.resource == 0 {
		clients, err = parseQuotaEntity(set, action)
		if err == nil && action == "alter" {
			err = clients.checkKeys(ops)
		}
		if err != nil {
			return err
		}
	}
	target := tool.TargetOf(set)
	target.Controllers = set.Get("bootstrap-controller")
	a, err := tool.OpenAdmin(o, target)
	if err != nil {
		return err
	}
	defer a.Done()
	switch {
	case action == "describe" && clients != nil:
		return describeClients(a, clients, asJSON)
	case action == "describe":
		return describeEntities(a, e, set.Has("all"), asJSON)
	case clients == nil:
		err = alterEntity(a, e, ops)
	case changesCredentials(ops):
		err = alterCredentials(a, e.name, ops)
	default:
		err = alterQuotas(a, clients, ops)
	}
	if err != nil {
		return err
	}
	if e.name == "" {
		fmt.Fprintf(o.Stdout, "Completed updating default config for %s in the cluster.\n", e.kind.plural)
	} else {
		fmt.Fprintf(o.Stdout, "Completed updating config for %s %s.\n", e.kind.singular, e.name)
	}
	return nil
}

func alterEntity(a *tool.Admin, e entity, ops []configOp) error {
	if err := checkNode(a, e); err != nil {
		return err
	}
	if e.kind.resource == kmsg.ConfigResourceTypeBrokerLogger {
		if err := checkLoggers(a, e, ops); err != nil {
			return err
		}
	}
	return alter(a, e.kind.named(e.name), ops)
}

// checkNode checks the node that a change will be sent to, if it goes to a particular one.
func checkNode(a *tool.Admin, e entity) error {
	if !e.kind.isNode() || e.name == "" || (a.Conn.Controllers && e.kind.resource == kmsg.ConfigResourceTypeBroker) {
		return nil
	}
	id, err := strconv.ParseInt(e.name, 10, 32)
	if err != nil {
		return err
	}
	return a.CheckNode(int32(id))
}

// checkLoggers rejects loggers that the broker does not have.
func checkLoggers(a *tool.Admin, e entity, ops []configOp) error {
	resource := e.kind.named(e.name)
	described, err := a.DescribeConfigs(a.IO.Context, resource)
	if err != nil {
		return err
	}
	var unknown []string
	for _, op := range ops {
		if !slices.ContainsFunc(described[resource], func(l client.ConfigEntry) bool { return l.Name == op.key }) {
			unknown = append(unknown, op.key)
		}
	}
	if len(unknown) > 0 {
		return tool.WithHint(tool.Plain("Invalid broker logger(s): %s", strings.Join(unknown, ",")), "barnabas configs --describe --broker-logger %s lists the loggers.", e.name)
	}
	return nil
}

func alter(a *tool.Admin, resource client.ConfigResource, ops []configOp) error {
	changes := make([]client.ConfigChange, len(ops))
	for i, op := range ops {
		changes[i] = client.Unset(op.key)
		if op.value != nil {
			changes[i] = client.Set(op.key, *op.value)
		}
	}
	return a.AlterConfigs(a.IO.Context, client.ConfigChanges{resource: changes})
}

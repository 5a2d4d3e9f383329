package cluster

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
)

// ClusterTool is the command line of kafka-cluster.
func ClusterTool() *argparse.Tool {
	shared := []argparse.Option{
		{Long: "--bootstrap-server", Short: "-b", Group: "bootstrap", Required: true},
		{Long: "--bootstrap-controller", Short: "-C", Group: "bootstrap", Required: true},
		{Long: "--config"}, {Long: "--command-config", Short: "-c"}, tool.OutputArgument,
	}
	id := argparse.Option{Long: "--id", Short: "-i", Required: true, Number: "Integer"}
	command := func(name, usage, about, help string, more ...argparse.Option) argparse.Command {
		usage = "usage: kafka-cluster " + name + " [-h] [--config CONFIG]\n                     [--command-config COMMAND_CONFIG]" + usage + usageBootstrap
		return argparse.Command{Name: name, Usage: usage, Help: usage + "\n\n" + about + "\n\n" + helpCluster + help, Options: append(more, shared...)}
	}
	return &argparse.Tool{
		Name: "kafka-cluster", Usage: usageCluster, Help: usageCluster + helpClusterCommands,
		Commands: []argparse.Command{
			command("cluster-id", "", "Prints the id of the cluster.", helpOutput),
			command("unregister", " --id ID", "Unregisters a broker that has been removed permanently.", helpID, id),
			command("unregister-controller", " --id ID", "Unregisters a controller that has been removed permanently.", helpID, id),
			command("list-endpoints", "\n                     [--include-fenced-brokers]", "Lists the nodes and their endpoints.", helpOutput+helpFenced,
				argparse.Option{Long: "--include-fenced-brokers", Flag: true}),
			command("api-versions", "", "Lists the API versions that each node supports.", helpOutput),
		},
	}
}

const (
	usageCluster = `usage: kafka-cluster [-h]
                     {cluster-id,unregister,unregister-controller,list-endpoints,api-versions}
                     ...`
	usageBootstrap = `
                     (--bootstrap-server BOOTSTRAP_SERVER |
                     --bootstrap-controller BOOTSTRAP_CONTROLLER)`
	helpCluster = `options:
  -h, --help            show this text
  --bootstrap-server BOOTSTRAP_SERVER, -b BOOTSTRAP_SERVER
                        brokers to connect to, host:port, separated by commas
  --bootstrap-controller BOOTSTRAP_CONTROLLER, -C BOOTSTRAP_CONTROLLER
                        controllers to connect to
  --command-config COMMAND_CONFIG, -c COMMAND_CONFIG
                        a file of properties for the client
  --config CONFIG       the same, deprecated
`
	helpOutput          = "  --output json, -o json\n                        print a JSON document\n"
	helpID              = "  --id ID, -i ID        the id of the node\n"
	helpFenced          = "  --include-fenced-brokers\n                        also list fenced brokers; needs --bootstrap-server\n"
	helpClusterCommands = `

Describes and balances a cluster, and unregisters nodes.

commands:
  cluster-id            print the id of the cluster
  unregister            unregister a broker that has been removed
  unregister-controller
                        unregister a controller that has been removed
  list-endpoints        list the nodes and their endpoints
  api-versions          list the API versions that each node supports
  rebalance             even out replicas, bytes and leaders
  drain BROKER          move all replicas off a broker
  restore               restore topics or a whole cluster from a backup
  promote               open the topics of a standby cluster to clients
  lost-records          save what only the old cluster has after a promotion
  restore-points        list the restore points of a backup
  verify-backup         check a backup without restoring it
  verify-standby        compare a standby with its backup
  verify-remote         compare the remote segments with the store
`
)

// Cluster is kafka-cluster.
func Cluster(args []string, o tool.IO) int {
	return tool.RunArgs(ClusterTool(), args, o, func(parsed *argparse.Args) error { return tool.ClientError(cluster(parsed, o)) })
}

func cluster(args *argparse.Args, o tool.IO) error {
	asJSON, err := tool.WantsJSONOf(args, "cluster-id", "list-endpoints", "api-versions")
	if err != nil {
		return err
	}
	target := tool.TargetOfArgs(args)
	given := args.Has("--command-config")
	old, oldGiven := args.Value("--config")
	switch {
	case given && oldGiven:
		return tool.Plain("--config and --command-config cannot be specified together.")
	case oldGiven:
		fmt.Fprintln(o.Stdout, "Option --config has been deprecated and will be removed in a future version. Use --command-config instead.")
		target.ConfigFile = old
	}
	if args.Has("--include-fenced-brokers") && args.Has("--bootstrap-controller") {
		return tool.Plain("The option --include-fenced-brokers is only supported with --bootstrap-server option")
	}
	a, err := tool.OpenAdmin(o, target)
	if err != nil {
		return err
	}
	defer a.Done()
	id, _ := args.Int("--id")
	switch args.Command {
	case "cluster-id":
		return clusterID(a, asJSON)
	case "unregister":
		return unregister(a, "Broker", id, &kmsg.UnregisterBrokerRequest{BrokerID: int32(id)})
	case "unregister-controller":
		return unregister(a, "Controller", id, &kmsg.UnregisterControllerRequest{ControllerID: int32(id)})
	case "list-endpoints":
		return listEndpoints(a, args.Has("--include-fenced-brokers"), asJSON)
	}
	return printAPIVersions(a, asJSON)
}

func clusterID(a *tool.Admin, asJSON bool) error {
	c, err := a.DescribeCluster(a.IO.Context)
	switch {
	case err != nil:
		return err
	case asJSON:
		return tool.PrintJSON(a.IO, map[string]string{"clusterId": c.ID})
	case c.ID == "":
		fmt.Fprintln(a.IO.Stdout, "No cluster ID found. The Kafka version is probably too old.")
	default:
		fmt.Fprintf(a.IO.Stdout, "Cluster ID: %s\n", c.ID)
	}
	return nil
}

// unregister removes the registration of a node of a kind: "Broker" or "Controller".
func unregister(a *tool.Admin, kind string, id int64, req kmsg.Request) error {
	err := a.ChangeMembership(req)
	if errors.Is(err, client.ErrUnsupportedVersion) {
		return tool.Plain("The target cluster does not support the %s unregistration API.", strings.ToLower(kind))
	}
	if err != nil {
		return err
	}
	a.IO.Printf("%s %d is no longer registered.\n", kind, id)
	return nil
}

// endpoint is a node as list-endpoints tells of it.
type endpoint struct {
	ID    int32   `json:"id"`
	Host  string  `json:"host"`
	Port  int32   `json:"port"`
	Rack  *string `json:"rack"`
	State string  `json:"state,omitempty"` // of brokers: "unfenced" or "fenced"
	Type  string  `json:"endpointType"`
}

func listEndpoints(a *tool.Admin, fenced, asJSON bool) error {
	describe := a.Conn.DescribeCluster
	if fenced {
		describe = a.Conn.DescribeClusterWithFenced
	}
	c, err := describe(a.IO.Context)
	if err != nil {
		return err
	}
	nodes := []endpoint{}
	hostWidth := len("HOST")
	rackWidth := 10
	for _, n := range c.Brokers {
		e := endpoint{ID: n.NodeID, Host: n.Host, Port: n.Port, Rack: n.Rack, Type: "controller"}
		if !a.Conn.Controllers {
			e.Type = "broker"
			e.State = "unfenced"
			if n.IsFenced {
				e.State = "fenced"
			}
		}
		hostWidth = max(hostWidth, len(e.Host))
		if e.Rack != nil {
			rackWidth = max(rackWidth, len(*e.Rack))
		}
		nodes = append(nodes, e)
	}
	if asJSON {
		return tool.PrintJSON(a.IO, nodes)
	}
	row := func(id, host, port, rack, state, kind string) {
		fmt.Fprintf(a.IO.Stdout, "%-10s %-*s %-10s %-*s ", id, hostWidth, host, port, rackWidth, rack)
		if !a.Conn.Controllers {
			fmt.Fprintf(a.IO.Stdout, "%-10s ", state)
		}
		fmt.Fprintf(a.IO.Stdout, "%-15s\n", kind)
	}
	row("ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE")
	for _, e := range nodes {
		row(fmt.Sprint(e.ID), e.Host, fmt.Sprint(e.Port), tool.OrNull(e.Rack), e.State, e.Type)
	}
	return nil
}

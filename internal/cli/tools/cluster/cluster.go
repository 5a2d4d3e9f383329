package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
)

// ClusterTool is the command line of kafka-cluster.
func ClusterTool() *argparse.Tool {
	shared := []argparse.Option{
		{Long: "--bootstrap-server", Short: "-b", Group: "door", Required: true},
		{Long: "--bootstrap-controller", Short: "-C", Group: "door", Required: true},
		{Long: "--config"}, {Long: "--command-config", Short: "-c"}, tool.OutputArgument,
	}
	id := argparse.Option{Long: "--id", Short: "-i", Required: true, Number: "Integer"}
	command := func(name, usage, about string, more ...argparse.Option) argparse.Command {
		usage = "usage: kafka-cluster " + name + " [-h] [--config CONFIG]\n                     [--command-config COMMAND_CONFIG]" + usage + usageDoor
		return argparse.Command{Name: name, Usage: usage, Help: usage + "\n\n" + about + "\n\n" + helpCluster, Options: append(more, shared...)}
	}
	return &argparse.Tool{
		Name: "kafka-cluster", Usage: usageCluster, Help: usageCluster + "\n\nTells of a cluster as a whole, and forgets nodes.\n",
		Commands: []argparse.Command{
			command("cluster-id", "", "Prints the id of the cluster."),
			command("unregister", " --id ID", "Forgets a broker that is gone for good.", id),
			command("unregister-controller", " --id ID", "Forgets a controller that is gone for good.", id),
			command("list-endpoints", "\n                     [--include-fenced-brokers]", "Lists the nodes and where they listen.",
				argparse.Option{Long: "--include-fenced-brokers", Flag: true}),
			command("api-versions", "", "Lists the requests that each node serves."),
		},
	}
}

const (
	usageCluster = `usage: kafka-cluster [-h]
                     {cluster-id,unregister,unregister-controller,list-endpoints,api-versions}
                     ...`
	usageDoor = `
                     (--bootstrap-server BOOTSTRAP_SERVER |
                     --bootstrap-controller BOOTSTRAP_CONTROLLER)`
	helpCluster = `options:
  -h, --help            show this text
  --bootstrap-server BOOTSTRAP_SERVER, -b BOOTSTRAP_SERVER
                        brokers to connect to, host:port, divided by commas
  --bootstrap-controller BOOTSTRAP_CONTROLLER, -C BOOTSTRAP_CONTROLLER
                        controllers to connect to
  --command-config COMMAND_CONFIG, -c COMMAND_CONFIG
                        a file of properties for the client
  --config CONFIG       the same, deprecated
  --output json, -o json
                        print a JSON document
`
)

// Cluster is kafka-cluster.
func Cluster(args []string, o tool.IO) int {
	parsed, done, exit := tool.ParseArgs(ClusterTool(), args, o)
	if done {
		return exit
	}
	return tool.Exit(o, cluster(parsed, o))
}

func cluster(args *argparse.Args, o tool.IO) error {
	asJSON, err := tool.WantsJSONOf(args, "cluster-id", "list-endpoints", "api-versions")
	if err != nil {
		return err
	}
	file, given := args.Value("--command-config")
	old, oldGiven := args.Value("--config")
	switch {
	case given && oldGiven:
		return tool.Plain("--config and --command-config cannot be specified together.")
	case oldGiven:
		fmt.Fprintln(o.Stdout, "Option --config has been deprecated and will be removed in a future version. Use --command-config instead.")
		file = old
	}
	if args.Has("--include-fenced-brokers") && args.Has("--bootstrap-controller") {
		return tool.Plain("The option --include-fenced-brokers is only supported with --bootstrap-server option")
	}
	ctx, d, done, err := tool.OpenAdminConnOf(o, args, file)
	if err != nil {
		return err
	}
	defer done()
	switch args.Command {
	case "cluster-id":
		return clusterID(ctx, d, asJSON)
	case "unregister":
		return unregister(ctx, d, args)
	case "unregister-controller":
		return unregisterController(ctx, d, args)
	case "list-endpoints":
		return listEndpoints(ctx, d, args.Has("--include-fenced-brokers"), asJSON)
	}
	return printAPIVersions(ctx, d, asJSON)
}

func clusterID(ctx context.Context, d *tool.AdminConn, asJSON bool) error {
	c, err := d.DescribeCluster(ctx, false)
	switch {
	case err != nil:
		return err
	case asJSON:
		return tool.PrintJSON(d.IO, map[string]string{"clusterId": c.ClusterID})
	case c.ClusterID == "":
		fmt.Fprintln(d.IO.Stdout, "No cluster ID found. The Kafka version is probably too old.")
	default:
		fmt.Fprintf(d.IO.Stdout, "Cluster ID: %s\n", c.ClusterID)
	}
	return nil
}

func unregister(ctx context.Context, d *tool.AdminConn, args *argparse.Args) error {
	id, _ := args.Int("--id")
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = int32(id)
	resp, err := d.RequestActive(ctx, req)
	if tool.IsUnsupported(err) {
		return tool.Plain("The target cluster does not support the broker unregistration API.")
	}
	if err != nil {
		return err
	}
	r := resp.(*kmsg.UnregisterBrokerResponse)
	if err := tool.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
		return err
	}
	fmt.Fprintf(d.IO.Stdout, "Broker %d is no longer registered.\n", id)
	return nil
}

func unregisterController(ctx context.Context, d *tool.AdminConn, args *argparse.Args) error {
	id, _ := args.Int("--id")
	req := kmsg.NewPtrUnregisterControllerRequest()
	req.ControllerID = int32(id)
	resp, err := d.RequestActive(ctx, req)
	if tool.IsUnsupported(err) {
		return tool.Plain("The target cluster does not support the controller unregistration API.")
	}
	if err != nil {
		return err
	}
	r := resp.(*kmsg.UnregisterControllerResponse)
	if err := tool.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
		return err
	}
	fmt.Fprintf(d.IO.Stdout, "Controller %d is no longer registered.\n", id)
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

func listEndpoints(ctx context.Context, d *tool.AdminConn, fenced, asJSON bool) error {
	c, err := d.DescribeCluster(ctx, fenced)
	if err != nil {
		return err
	}
	slices.SortFunc(c.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	nodes := []endpoint{}
	hostWidth, rackWidth := len("HOST"), 10
	for _, n := range c.Brokers {
		e := endpoint{ID: n.NodeID, Host: n.Host, Port: n.Port, Rack: n.Rack, Type: "controller"}
		if !d.Controllers {
			e.Type, e.State = "broker", "unfenced"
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
		return tool.PrintJSON(d.IO, nodes)
	}
	row := func(id, host, port, rack, state, kind string) {
		fmt.Fprintf(d.IO.Stdout, "%-10s %-*s %-10s %-*s ", id, hostWidth, host, port, rackWidth, rack)
		if !d.Controllers {
			fmt.Fprintf(d.IO.Stdout, "%-10s ", state)
		}
		fmt.Fprintf(d.IO.Stdout, "%-15s\n", kind)
	}
	row("ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE")
	for _, e := range nodes {
		rack := "null"
		if e.Rack != nil {
			rack = *e.Rack
		}
		row(fmt.Sprint(e.ID), e.Host, fmt.Sprint(e.Port), rack, e.State, e.Type)
	}
	return nil
}

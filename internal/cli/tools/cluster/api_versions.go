package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/wire"
)

// BrokerAPIVersionsOptions are the options of kafka-broker-api-versions.
func BrokerAPIVersionsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server(s) to use for bootstrapping", Help: "The servers to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "Properties for the admin client."},
		tool.OutputOption,
	)
}

// BrokerAPIVersions is kafka-broker-api-versions.
func BrokerAPIVersions(args []string, o tool.IO) int {
	set := BrokerAPIVersionsOptions()
	if len(args) == 0 {
		return tool.UsageExit(set, o, fmt.Errorf("This tool helps to retrieve broker version information."))
	}
	if done, exit := tool.Parse(set, args, o, "bootstrap-server"); done {
		return exit
	}
	return tool.Exit(o, tool.ClientError(tool.WithAdmin(set, o, tool.TargetOf(set), printAPIVersions)))
}

// nodeAPIs is what a node says of the requests that it serves.
type nodeAPIs struct {
	ID    int32        `json:"id"`
	Host  string       `json:"host"`
	Port  int32        `json:"port"`
	Rack  *string      `json:"rack"`
	Error string       `json:"error,omitempty"`
	APIs  []apiVersion `json:"apis,omitempty"`
}

type apiVersion struct {
	Key  int16  `json:"key"`
	Name string `json:"name"`
	// Min and Max are nil for what a client may ask and the node does not serve.
	Min *int16 `json:"min"`
	Max *int16 `json:"max"`
}

// apiVersionsTimeout is how long the tool waits for the API versions of the cluster's nodes. A node that
// has not responded by then is reported as down.
const apiVersionsTimeout = 10 * time.Second

// printAPIVersions prints the API versions of all brokers, or of all controllers.
func printAPIVersions(a *tool.Admin, asJSON bool) error {
	nodes, err := a.Conn.DescribeCluster(a.IO.Context)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(a.IO.Context, apiVersionsTimeout)
	defer cancel()
	all := make([]nodeAPIs, len(nodes.Brokers))
	workers.Each(len(all), len(all), func(i int) {
		n := nodes.Brokers[i]
		apis, err := apisOf(ctx, a, n.NodeID, len(all) > 1)
		all[i] = nodeAPIs{ID: n.NodeID, Host: n.Host, Port: n.Port, Rack: n.Rack, APIs: apis}
		if err != nil {
			all[i].Error = tool.ExceptionText(tool.ClientError(err))
		}
	})
	if asJSON {
		return tool.PrintJSON(a.IO, all)
	}
	for _, n := range all {
		a.IO.Printf("%s\n", n.text())
	}
	return nil
}

// requestVersions sends ApiVersions to a node. One of several brokers gets no second try if it refuses the
// connection, as in Apache Kafka's tool: in a container, a health check cannot reach the others' published ports.
func requestVersions(ctx context.Context, a *tool.Admin, id int32, several bool) (*kmsg.ApiVersionsResponse, error) {
	if several && !a.Conn.Controllers {
		versions, err := adminconn.APIVersionsRequest().RequestWith(ctx, a.Conn.Engine.Broker(int(id)))
		if err == nil || errors.Is(err, posix.ECONNREFUSED) {
			return versions, err
		}
	}
	return adminconn.APIVersionsRequest().RequestWith(ctx, a.Conn.ToNode(id))
}

func apisOf(ctx context.Context, a *tool.Admin, id int32, several bool) ([]apiVersion, error) {
	versions, err := requestVersions(ctx, a, id, several)
	if err != nil {
		return nil, err
	}
	if err := tool.CodeError(versions.ErrorCode, nil); err != nil {
		return nil, err
	}
	var out []apiVersion
	served := map[int16]bool{}
	for _, k := range versions.ApiKeys {
		a := apiVersion{Key: k.ApiKey, Name: "UNKNOWN", Min: &k.MinVersion, Max: &k.MaxVersion}
		if known, ok := wire.Lookup(k.ApiKey); ok {
			a.Name = known.Name
		}
		served[k.ApiKey] = true
		out = append(out, a)
	}
	for _, known := range wire.All() {
		if known.Scope&wire.Broker != 0 && !served[int16(known.Key)] {
			out = append(out, apiVersion{Key: int16(known.Key), Name: known.Name})
		}
	}
	sorting.SortFunc(out, func(a, b apiVersion) int { return cmp.Compare(a.Key, b.Key) })
	return out, nil
}

// text is the node in the words of Apache's NodeApiVersions.
func (n nodeAPIs) text() string {
	head := fmt.Sprintf("%s (id: %d rack: %s isFenced: false) -> ", net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))), n.ID, tool.OrNull(n.Rack))
	if n.Error != "" {
		return head + "ERROR: " + n.Error
	}
	lines := make([]string, len(n.APIs))
	for i, a := range n.APIs {
		lines[i] = "\t" + a.text()
	}
	return head + "(\n" + strings.Join(lines, ",\n") + "\n)"
}

func (a apiVersion) text() string {
	head := fmt.Sprintf("%s(%d): ", a.Name, a.Key)
	if a.Min == nil {
		return head + "UNSUPPORTED"
	}
	head += strconv.Itoa(int(*a.Min))
	if *a.Min != *a.Max {
		head += fmt.Sprintf(" to %d", *a.Max)
	}
	known, ok := wire.Lookup(a.Key)
	switch {
	case !ok:
		return head
	case known.Max < *a.Min:
		return head + " [unusable: node too new]"
	case *a.Max < known.Min:
		return head + " [unusable: node too old]"
	}
	return fmt.Sprintf("%s [usable: %d]", head, min(known.Max, *a.Max))
}

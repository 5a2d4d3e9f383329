package why

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops/whyclient"
)

// whyDefaults are the addresses that are tried when the command line names none.
type whyDefaults struct{ bootstrap, admin string }

// defaultNode holds the addresses of a node without configuration.
var defaultNode = whyDefaults{bootstrap: "127.0.0.1:9092", admin: "127.0.0.1:9095"}

func Options() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to",
			Help: "A broker of the cluster, through which the right node is found. Without this option and --admin, " +
				defaultNode.bootstrap + " is tried, and then --admin " + defaultNode.admin + "."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "Properties for the admin client."},
		options.Option{Name: "admin", Argument: options.Required, Value: "host:port",
			Help: "Ask only the node with this admin listener (barnabas.admin.listener). With --bootstrap-server, it must be a node of that cluster."},
		options.Option{Name: "admin-config", Argument: options.Required, Value: "file",
			Help: "Properties for admin listeners: basic.auth.user.info=USER:PASSWORD, and ssl.* keys, any of which selects HTTPS."},
		tool.OutputOption,
	)
}

// Arguments reports whether args are a why command, and returns them without the word
// "why". Options of the command may precede that word.
func Arguments(args []string) (rest []string, ok bool) {
	for i, word := range args {
		if set := Options(); word == "why" && set.Parse(args[:i]) == nil && len(set.Rest()) == 0 {
			return slices.Concat(args[:i], args[i+1:]), true
		}
	}
	return nil, false
}

// whyReport is the result of "topics why" or "groups why".
type whyReport interface {
	// subject is "topic" or "group".
	subject() string
	// collect asks the nodes that are responsible for name. Along with an error it may
	// return the part of the report that the other nodes gave.
	collect(c *whyclient.Cluster, name string) (page []byte, err error)
	print(out io.Writer, now time.Time)
}

// Run runs "topics why TOPIC" or "groups why GROUP". The reports come from the admin
// listeners of Barnabas nodes.
func Run(report whyReport, args []string, o tool.IO) int {
	return whyWithDefaults(report, args, o, defaultNode)
}

func whyWithDefaults(report whyReport, args []string, o tool.IO, defaults whyDefaults) int {
	set := Options()
	what := report.subject()
	usage := fmt.Sprintf("barnabas %ss why %s [--bootstrap-server HOST:PORT] [--admin HOST:PORT] [-o json]", what, strings.ToUpper(what))
	set.About = "Usage: " + usage
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	if len(set.Rest()) != 1 {
		return tool.UsageExit(set, o, fmt.Errorf("Usage: %s", usage)) //nolint:staticcheck // in the style of Apache Kafka's tool
	}
	asJSON, err := tool.WantsJSON(set.Get("o"), set.Has("o"))
	if err == nil && set.Has("admin-config") {
		o.Context, err = withAdminAccess(o.Context, set.Get("admin-config"))
	}
	var page []byte
	if err == nil {
		page, err = fetchReport(report, set, o, defaults)
	}
	if page != nil {
		if decodeErr := json.Unmarshal(page, report); decodeErr != nil {
			err = errors.Join(err, fmt.Errorf("the report cannot be read: %w", decodeErr))
		} else if asJSON {
			_, writeErr := o.Stdout.Write(page)
			err = errors.Join(err, writeErr)
		} else {
			report.print(o.Stdout, time.Now())
		}
	}
	if err == nil {
		return 0
	}
	for line := range strings.SplitSeq(err.Error(), "\n") {
		_, _ = fmt.Fprintf(o.Stderr, "%ss why: %s\n", what, tool.Printable(line))
	}
	return 1
}

// fetchReport returns the report as JSON, from the nodes that the options select.
func fetchReport(report whyReport, set *options.Set, o tool.IO, defaults whyDefaults) ([]byte, error) {
	q := whyclient.Query{Subject: report.subject(), Name: set.Rest()[0]}
	if set.Has("admin") {
		return fetchFromAdmin(q, set, o)
	}
	var c *whyCluster
	var err error
	if set.Has("bootstrap-server") {
		c, err = connectWhy(set, o)
	} else {
		c, err = connectWhyDefault(set, o, defaults.bootstrap)
		if c == nil && err == nil {
			return q.AskDirectly(o.Context, accessOf(o.Context), defaults.admin, "")
		}
	}
	if err != nil {
		return nil, err
	}
	defer c.close()
	return report.collect(c.Cluster, q.Name)
}

// fetchFromAdmin asks the node that --admin names.
func fetchFromAdmin(q whyclient.Query, set *options.Set, o tool.IO) ([]byte, error) {
	address := set.Get("admin")
	if _, port, err := net.SplitHostPort(address); err != nil || port == "" {
		return nil, fmt.Errorf("--admin %s: it must be host:port", address)
	}
	if !set.Has("bootstrap-server") {
		if set.Has("command-config") {
			return nil, errors.New("--command-config has no effect on --admin; it needs --bootstrap-server")
		}
		return q.AskDirectly(o.Context, accessOf(o.Context), address, "")
	}
	c, err := connectWhy(set, o)
	if err != nil {
		return nil, err
	}
	defer c.close()
	id, err := c.ID()
	if err != nil {
		return nil, err
	}
	return q.AskDirectly(c.ctx, accessOf(c.ctx), address, id)
}

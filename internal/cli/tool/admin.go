package tool

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/options"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Admin is the admin client of one run of a tool. Each call is limited by
// default.api.timeout.ms. Pass its errors through ClientError before printing them.
type Admin struct {
	*client.Admin
	// Conn sends the requests that client.Admin has no method for, on the same connections.
	Conn *adminconn.Conn
	IO   IO
}

// Target is the cluster that a command line names.
type Target struct {
	Servers     string
	Controllers string        // takes precedence over Servers
	ConfigFile  string        // client properties; "" for none
	Timeout     time.Duration // overrides default.api.timeout.ms unless 0
	// Properties take precedence over ConfigFile.
	Properties map[string]string
}

// TargetOf reads --bootstrap-server and --command-config.
func TargetOf(set *options.Set) Target {
	return Target{Servers: set.Get("bootstrap-server"), ConfigFile: set.Get("command-config")}
}

// TargetOfArgs reads --bootstrap-server, --bootstrap-controller and --command-config.
func TargetOfArgs(args *argparse.Args) Target {
	var t Target
	t.Servers, _ = args.Value("--bootstrap-server")
	t.Controllers, _ = args.Value("--bootstrap-controller")
	t.ConfigFile, _ = args.Value("--command-config")
	return t
}

// NewAdmin creates an admin client without contacting the cluster. The caller calls Done.
func NewAdmin(o IO, target Target) (*Admin, error) {
	props, err := ClientProperties(target)
	if err != nil {
		return nil, err
	}
	logger := o.ClientLogger()
	if o.ServerProperties {
		logger = client.Logger(slog.New(slog.DiscardHandler))
	}
	a := &Admin{IO: o}
	a.Admin, err = cloudclient.NewAdmin(props,
		logger,
		clientopt.NoEngineLog, // the tool reports failures itself
		client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { a.Conn = c } }))
	if err != nil {
		return nil, AsConfigError(err)
	}
	return a, nil
}

// ClientProperties returns the properties with which a client reaches the target.
func ClientProperties(target Target) (map[string]string, error) {
	props, err := ReadProperties(target.ConfigFile, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(props, target.Properties)
	if err := addFileLogin(props); err != nil {
		return nil, err
	}
	delete(props, "bootstrap.servers")
	delete(props, "bootstrap.controllers")
	if target.Controllers != "" {
		props["bootstrap.controllers"] = target.Controllers
	} else {
		props["bootstrap.servers"] = target.Servers
	}
	if target.Timeout > 0 {
		props["default.api.timeout.ms"] = strconv.FormatInt(max(target.Timeout.Milliseconds(), 1), 10)
	}
	return props, nil
}

// IsHangUp reports whether a node accepted a connection and ended it, as it does for a client without its
// security protocol.
func IsHangUp(err error) bool {
	return errors.Is(err, posix.ECONNRESET) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// OpenAdmin is NewAdmin, and waits until a node responds. It warns after the first failed
// attempt, so that a wrong address is seen at once.
func OpenAdmin(o IO, target Target) (*Admin, error) {
	a, err := NewAdmin(o, target)
	if err != nil {
		return nil, err
	}
	err = a.Conn.Await(o.Context, func(cause error) {
		o.Warnf("No node can be reached (%s). Trying again for %s.", cause, a.Conn.Timeout)
		if o.ServerProperties {
			o.Warnf("If the listener uses TLS or SASL, the file of --command-config needs a client's settings after the node's: " +
				"(umask 077; cat server.properties admin.properties > add-controller.properties)")
		} else if IsHangUp(cause) {
			o.Warnf("If the listener needs TLS or a login, add --command-config or --profile.")
		}
		o.Progressf("waiting for a node")
	})
	if err != nil {
		a.Done()
		if errors.Is(err, kerr.MismatchedEndpointType) {
			return nil, WithHint(ClientError(err), "Use the port of a broker listener, or --bootstrap-controller if the command has that option.")
		}
		return nil, ClientError(err)
	}
	return a, nil
}

// Done closes the client.
func (a *Admin) Done() { a.Conn.Close() }

// WithAdmin checks the option -o, connects to the target, calls run, and closes the connection.
func WithAdmin(set *options.Set, o IO, target Target, run func(a *Admin, asJSON bool) error) error {
	asJSON, err := WantsJSON(set.Get("o"), set.Has("o"))
	if err != nil {
		return err
	}
	a, err := OpenAdmin(o, target)
	if err != nil {
		return err
	}
	defer a.Done()
	return run(a, asJSON)
}

// ChangeMembership sends the controller a request that unregisters a node, or that adds or
// removes a voter. It returns the error of the request, or else that of the response.
func (a *Admin) ChangeMembership(req kmsg.Request) error {
	resp, err := a.Conn.Controller(a.IO.Context, req)
	if err != nil {
		return err
	}
	switch r := resp.(type) {
	case *kmsg.UnregisterBrokerResponse:
		return CodeError(r.ErrorCode, r.ErrorMessage)
	case *kmsg.UnregisterControllerResponse:
		return CodeError(r.ErrorCode, r.ErrorMessage)
	case *kmsg.AddRaftVoterResponse:
		return CodeError(r.ErrorCode, r.ErrorMessage)
	case *kmsg.RemoveRaftVoterResponse:
		return CodeError(r.ErrorCode, r.ErrorMessage)
	}
	panic("BUG: no change of membership: " + kmsg.NameForKey(req.Key()))
}

// NodeIDs returns the sorted ids of the live brokers, or of the registered controllers.
func (a *Admin) NodeIDs(ctx context.Context) ([]int32, error) {
	cluster, err := a.DescribeCluster(ctx)
	ids := make([]int32, len(cluster.Nodes))
	for i, n := range cluster.Nodes {
		ids[i] = n.ID
	}
	return ids, err
}

// CheckNode prepares a request to one node. It warns that a broker that is down will be
// awaited. For an id that is not registered it returns at once the timeout that Apache Kafka's
// tools wait for.
func (a *Admin) CheckNode(id int32) error {
	describe := a.Conn.DescribeClusterWithFenced
	if a.Conn.Controllers {
		describe = a.Conn.DescribeCluster
	}
	cluster, err := describe(a.IO.Context)
	if errors.Is(err, client.ErrUnsupportedVersion) {
		return nil
	} else if err != nil {
		return err
	}
	i := slices.IndexFunc(cluster.Brokers, func(n kmsg.DescribeClusterResponseBroker) bool { return n.NodeID == id })
	const listsFenced = 2 // the version of KIP-1073
	switch {
	case i < 0 && (a.Conn.Controllers || cluster.Version >= listsFenced):
		return WithHint(CodeFailure(kafka.ErrRequestTimedOut, fmt.Sprintf("Node %d is not registered in the cluster.", id)), "barnabas cluster list-endpoints lists the nodes.")
	case i < 0 || cluster.Brokers[i].IsFenced:
		a.IO.Warnf("Broker %d is not live. Waiting for it for up to %s.", id, a.Conn.Timeout)
	}
	return nil
}

// ClientError turns an error of the client that holds a Kafka error code into the form of
// CodeError, with the broker's message if it sent one. Of several joined errors it takes the
// first. It returns any other error unchanged.
func ClientError(err error) error {
	if resource, ok := errors.AsType[*client.ResourceError](err); ok {
		err = resource.Err
	}
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err
	}
	if explained, ok := errors.AsType[*adminconn.Error](err); ok {
		return CodeFailure(kafka.ErrorCode(code.Code), explained.Message)
	}
	// A login that fails in the client, as with an expired ticket, has its cause after the code.
	if _, cause, found := strings.Cut(err.Error(), code.Error()+": "); found && code == kerr.SaslAuthenticationFailed {
		return CodeFailure(kafka.ErrSaslAuthenticationFailed, cause)
	}
	return CodeError(code.Code, nil)
}

// ResourceErrors splits the error of a client call into the ClientError of each resource,
// and the error of the whole call, if there is one. A key is ResourceError.Resource without
// prefix, such as "partition " or "group ".
func ResourceErrors(err error, prefix string) (byResource map[string]error, whole error) {
	byResource = map[string]error{}
	for _, part := range adminconn.SplitErrors(err) {
		resource, ok := errors.AsType[*client.ResourceError](part)
		if !ok {
			return byResource, ClientError(err)
		}
		byResource[strings.TrimPrefix(resource.Resource, prefix)] = ClientError(resource)
	}
	return byResource, nil
}

// IgnoreUnknownTopics returns the first error of a client call other than a topic's absence.
// It is for topics that were listed a moment ago and may have been deleted since.
func IgnoreUnknownTopics(err error) error {
	byResource, whole := ResourceErrors(err, "")
	for _, resource := range sorting.Keys(byResource) {
		if err := byResource[resource]; CodeOf(err) != kafka.ErrUnknownTopicOrPartition {
			return err
		}
	}
	return whole
}

package client

import (
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/adminconn"
)

// Admin manages a cluster (Admin, AdminClient). It is safe for concurrent use. A call
// waits for unreachable nodes, and fails with ErrTimeout after default.api.timeout.ms.
// Its own methods cache no metadata.
//
// A call about several topics, partitions or groups returns the results of those that
// succeeded. Its error joins one ResourceError for each that failed, and errors.Is finds
// Kafka's error codes in it.
type Admin struct {
	conn   *adminconn.Conn
	engine adminconn.Engine
	kadm   any // a *kadm.Client; see Engine
	limit  time.Duration
}

// NewAdmin creates an admin client. It does not connect yet.
//
// With bootstrap.controllers in place of bootstrap.servers the client talks to the
// controller quorum (KIP-919). It then serves the calls for the cluster, features,
// configurations, reassignments, ACLs and SCRAM credentials, and AlterClientQuotas.
// DescribeClientQuotas fails with UNSUPPORTED_VERSION, the others with UNSUPPORTED_ENDPOINT_TYPE.
func NewAdmin(properties Properties, options ...Option) (*Admin, error) {
	properties, err := prepared(ForAdmin, properties)
	if err != nil {
		return nil, err
	}
	const bootstrapControllers = "bootstrap.controllers"
	controllers := strings.TrimSpace(properties[bootstrapControllers])
	if controllers != "" {
		if strings.TrimSpace(properties[bootstrapServers]) != "" {
			return nil, errors.New("You cannot set both bootstrap.servers and bootstrap.controllers") //nolint:staticcheck // Apache Kafka's message
		}
		properties = maps.Clone(properties)
		delete(properties, bootstrapControllers)
		properties[bootstrapServers] = controllers
	}
	s, engine, err := translated(ForAdmin, properties, options)
	if err != nil {
		return nil, err
	}
	limit, err := APITimeout(properties)
	if err != nil {
		return nil, err
	}
	e, err := kgo.NewClient(append(engine, s.Engine...)...)
	if err != nil {
		return nil, err
	}
	conn := &adminconn.Conn{Engine: adminconn.NewEngine(e), Controllers: controllers != "", Timeout: limit}
	if s.OnAdminConn != nil {
		s.OnAdminConn(conn)
	}
	return &Admin{conn: conn, engine: conn.Engine, kadm: kadm.NewClient(e), limit: limit}, nil
}

// Close closes the client's connections. Running calls fail with ErrClosed.
func (a *Admin) Close() error {
	a.conn.Close()
	return nil
}

// Engine returns the underlying franz-go admin client, for requests that Admin has no
// method for, such as delegation tokens. It belongs to the Admin; do not close it.
//
// Call it as Engine(). The type parameter is inferred, and spares the packages that do not call
// this method from compiling the generic parts of franz-go.
func (a *Admin) Engine[C *kadm.Client]() C { return a.kadm.(*kadm.Client) }

// Validator has the cluster check changes without making them (validateOnly). Each method
// fails as the Admin's method of the same name would.
type Validator struct{ admin *Admin }

// ValidateOnly returns the validating forms of the Admin's calls.
func (a *Admin) ValidateOnly() Validator { return Validator{a} }

// changeMode says whether a request makes its change or only validates it.
type changeMode bool

const applyChange, validateChange changeMode = false, true

// call is callAnyEndpoint for an operation that only brokers serve.
func (a *Admin) call(ctx context.Context, what string, f func(context.Context) error) error {
	if a.conn.Controllers {
		return &adminconn.Error{Err: kerr.UnsupportedEndpointType, Message: what + " is not supported by controllers; connect to a broker"}
	}
	return a.callAnyEndpoint(ctx, what, f)
}

// callAnyEndpoint runs f within default.api.timeout.ms, again while no node is reachable.
func (a *Admin) callAnyEndpoint(ctx context.Context, what string, f func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, a.limit)
	defer cancel()
	err := persist(limited, adminconn.RetryPause, unreached, func() error { return f(limited) })
	if err != nil && (limited.Err() == nil || ctx.Err() == nil && isRefusal(err)) {
		return told(err) // the errors of the single resources say more than a timeout
	}
	return outOfTime(ctx, err, what)
}

func (a *Admin) anyNode() adminconn.Route    { return a.conn.Any }
func (a *Admin) controller() adminconn.Route { return a.conn.Controller }

// timeoutMs is how long a broker may wait before it responds.
func (a *Admin) timeoutMs() int32 { return int32(a.limit.Milliseconds()) }

func isRefusal(err error) bool {
	code, _ := Code(err)
	return code != 0
}

// refusals collects the errors of a call's resources.
type refusals []error

func (r *refusals) add(resource string, err error, text string) {
	if err != nil && text != "" {
		err = &adminconn.Error{Err: err, Message: text}
	}
	if err != nil {
		*r = append(*r, &ResourceError{Resource: resource, Err: told(err)})
	}
}

// addCode adds the error of a response, if there is one, and reports whether there is.
func (r *refusals) addCode(resource string, code int16, message *string) bool {
	r.add(resource, kerr.ErrorForCode(code), ptr.Value(message))
	return code != 0
}

func (r refusals) join() error { return errors.Join(r...) }

// errOmitted is the error of a resource that a response should have listed.
var errOmitted error = &adminconn.Error{Err: kerr.UnknownServerError, Message: "The response does not include it."}

// inParallel calls f for all indexes below n at once, so that a node that is down uses up
// nobody else's time.
func inParallel(n int, f func(i int)) { workers.Each(n, n, f) }

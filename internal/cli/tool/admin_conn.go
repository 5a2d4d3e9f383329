package tool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafkaclient "barnabas/client"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/kafka"
)

// AdminConn is a way into a cluster: by its brokers, or by its controllers (KIP-919).
type AdminConn struct {
	Client      *kgo.Client
	Controllers bool
	props       map[string]string
	opened      bool        // a client was opened, and its warnings are told
	active      *kgo.Client // to the active controller; nil: not looked for yet
	IO          IO
}

// OpenAdminConn opens the door of brokers, or of controllers if those are named; file
// holds properties of the client. It waits until a node answers. The context ends after
// what default.api.timeout.ms says; done releases all.
func OpenAdminConn(o IO, servers, controllers, file string) (ctx context.Context, d *AdminConn, done func(), err error) {
	d = &AdminConn{Controllers: controllers != "", IO: o}
	if d.props, err = ReadProperties(file, nil); err != nil {
		return nil, nil, nil, err
	}
	atMost, err := kafkaclient.APITimeout(d.props)
	if err != nil {
		return nil, nil, nil, AsConfigError(err)
	}
	if d.Client, err = d.dial(cmp.Or(controllers, servers)); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeout(o.Context, atMost)
	done = func() { cancel(); d.close() }
	if err := waitForCluster(ctx, d.Client, o); err != nil {
		done()
		return nil, nil, nil, err
	}
	return ctx, d, done, nil
}

// OpenAdminConnOf opens the door that a command line names.
func OpenAdminConnOf(o IO, args *argparse.Args, file string) (ctx context.Context, d *AdminConn, done func(), err error) {
	servers, _ := args.Value("--bootstrap-server")
	controllers, _ := args.Value("--bootstrap-controller")
	return OpenAdminConn(o, servers, controllers, file)
}

func (d *AdminConn) dial(servers string) (*kgo.Client, error) {
	d.props["bootstrap.servers"] = servers
	o := d.IO
	if d.opened {
		o.Stderr = io.Discard
	}
	d.opened = true
	return Open(kafkaclient.ForAdmin, d.props, o)
}

func (d *AdminConn) close() {
	if d.active != nil {
		d.active.Close()
	}
	d.Client.Close()
}

// Request sends a request to any node behind the door; the engine sends what only a
// controller answers to that one.
func (d *AdminConn) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if !d.Controllers {
		resp, err := d.Client.Request(ctx, req)
		return resp, AsUnsupported(req, err)
	}
	seed, err := Reach(ctx, d.Client)
	if err != nil {
		return nil, err
	}
	resp, err := seed.RetriableRequest(ctx, req)
	return resp, AsUnsupported(req, err)
}

// RequestNode sends a request to the node of an id.
func (d *AdminConn) RequestNode(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	if !d.Controllers {
		resp, err := d.Client.Broker(int(id)).RetriableRequest(ctx, req)
		return resp, AsUnsupported(req, err)
	}
	nodes, err := d.DescribeCluster(ctx, false)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes.Brokers {
		if n.NodeID != id {
			continue
		}
		cl, err := d.dial(net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))))
		if err != nil {
			return nil, err
		}
		defer cl.Close()
		resp, err := cl.SeedBrokers()[0].RetriableRequest(ctx, req)
		return resp, AsUnsupported(req, err)
	}
	return nil, &Failure{kafka.ErrRequestTimedOut.Exception(), fmt.Sprintf("There is no controller %d", id)}
}

// DescribeCluster asks for the nodes behind the door.
func (d *AdminConn) DescribeCluster(ctx context.Context, fenced bool) (*kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.EndpointType, req.IncludeFencedBrokers = 1, fenced
	if d.Controllers {
		req.EndpointType = 2
	}
	resp, err := d.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	c := resp.(*kmsg.DescribeClusterResponse)
	return c, CodeError(c.ErrorCode, c.ErrorMessage)
}

// BrokerIDs are the ids of the brokers, sorted.
func BrokerIDs(ctx context.Context, cl *kgo.Client) ([]int32, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // of no topic
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}

// AsUnsupported gives the engine's error for a request that the server does not
// know the name that Apache's client has for it.
func AsUnsupported(req kmsg.Request, err error) error {
	if !IsUnsupported(err) {
		return err
	}
	return &Failure{kafka.ErrUnsupportedVersion.Exception(), fmt.Sprintf("The node does not support %s", kmsg.NameForKey(req.Key()))}
}

// IsUnsupported says whether the server does not know the request at all. The
// engine keeps the two errors that say so to itself.
func IsUnsupported(err error) bool {
	var f *Failure
	if errors.As(err, &f) {
		return f.exception == kafka.ErrUnsupportedVersion.Exception()
	}
	return err != nil && (strings.Contains(err.Error(), "broker is too old") || strings.Contains(err.Error(), "request key is unknown"))
}

package adminconn

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// APIVersionsRequest returns a request that names the client software, as brokers require.
func APIVersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "barnabas", kafka.Release
	return req
}

// MetadataRequest returns a request that creates no topic. Nil asks for all topics, an
// empty slice for none.
func MetadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	if topics != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(topics))
	}
	for i := range topics {
		req.Topics[i].Topic = &topics[i]
	}
	return req
}

// Metadata returns the live brokers, sorted by id, and the topics, sorted by name. Nil asks
// for all topics, an empty slice for none. No topic has a nil name.
func (c *Conn) Metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	resp, err := c.Any(ctx, MetadataRequest(topics))
	if err != nil {
		return nil, err
	}
	m := resp.(*kmsg.MetadataResponse)
	m.Topics = slices.DeleteFunc(m.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil })
	sorting.SortFunc(m.Topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	sorting.SortFunc(m.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return m, nil
}

// DescribeCluster returns the live brokers or the registered controllers, sorted by id. It
// checks the response's error code.
func (c *Conn) DescribeCluster(ctx context.Context) (*kmsg.DescribeClusterResponse, error) {
	return c.describeCluster(ctx, c.describeClusterRequest())
}

// DescribeClusterWithFenced is DescribeCluster with the fenced brokers (KIP-1073).
func (c *Conn) DescribeClusterWithFenced(ctx context.Context) (*kmsg.DescribeClusterResponse, error) {
	req := c.describeClusterRequest()
	req.IncludeFencedBrokers = true
	return c.describeCluster(ctx, req)
}

func (c *Conn) describeClusterRequest() *kmsg.DescribeClusterRequest {
	const brokers, controllers = 1, 2
	req := kmsg.NewPtrDescribeClusterRequest()
	req.EndpointType = brokers
	if c.Controllers {
		req.EndpointType = controllers
	}
	return req
}

func (c *Conn) describeCluster(ctx context.Context, req *kmsg.DescribeClusterRequest) (*kmsg.DescribeClusterResponse, error) {
	cluster, err := req.RequestWith(ctx, Route(c.Any))
	if err != nil {
		return nil, err
	}
	sorting.SortFunc(cluster.Brokers, func(a, b kmsg.DescribeClusterResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return cluster, ResponseError(cluster.ErrorCode, cluster.ErrorMessage)
}

// Route adapts Conn.Any or Conn.Controller to the typed RequestWith methods of kmsg.
type Route func(context.Context, kmsg.Request) (kmsg.Response, error)

// Request implements kmsg.Requestor.
func (r Route) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return r(ctx, req)
}

// ToNode is Conn.Node as a Route.
func (c *Conn) ToNode(id int32) Route {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) { return c.Node(ctx, id, req) }
}

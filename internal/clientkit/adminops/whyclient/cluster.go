package whyclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Cluster finds the admin listeners of a cluster's brokers for one report.
type Cluster struct {
	ctx    context.Context // bounds the whole report
	conn   *adminconn.Conn
	access Access

	// Set by metadata.
	id    string
	hosts map[int32]string // advertised hosts of the running brokers
}

// New returns a Cluster whose requests end with ctx.
func New(ctx context.Context, conn *adminconn.Conn, access Access) *Cluster {
	return &Cluster{ctx: ctx, conn: conn, access: access}
}

// ID returns the cluster id.
func (c *Cluster) ID() (string, error) {
	_, err := c.metadata()
	return c.id, err
}

// HasBarnabas reports whether a broker of the cluster may have reports.
func (c *Cluster) HasBarnabas() bool {
	if _, err := c.metadata(); err != nil {
		return false
	}
	for node := range c.hosts {
		if _, err := c.adminListener(node); !errors.Is(err, ErrNotBarnabas) {
			return true
		}
	}
	return false
}

// metadata requests the brokers and the given topics. It creates no topic.
func (c *Cluster) metadata(topics ...string) ([]kmsg.MetadataResponseTopic, error) {
	resp, err := c.conn.Metadata(c.ctx, append([]string{}, topics...))
	if err != nil {
		return nil, c.access.explain(err)
	}
	if resp.ClusterID != nil {
		c.id = *resp.ClusterID
	}
	c.hosts = map[int32]string{}
	for _, b := range resp.Brokers {
		c.hosts[b.NodeID] = b.Host
	}
	return resp.Topics, nil
}

// partitions returns the partitions of a topic in order, and none if it does not exist.
func (c *Cluster) partitions(topic string) ([]kmsg.MetadataResponseTopicPartition, error) {
	topics, err := c.metadata(topic)
	if err != nil || len(topics) == 0 || kafka.ErrorCode(topics[0].ErrorCode) == kafka.ErrUnknownTopicOrPartition {
		return nil, err
	}
	if err := adminconn.ResponseError(topics[0].ErrorCode, nil); err != nil {
		return nil, fmt.Errorf("topic %q: %w", topic, c.access.explain(err))
	}
	partitions := topics[0].Partitions
	sorting.SortFunc(partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	return partitions, nil
}

const adminListenerKey = "barnabas.admin.listener"

// ErrNotBarnabas is the error of a broker that has no admin listener key.
var ErrNotBarnabas = errors.New("it is Apache Kafka or another broker that has no why reports; only Barnabas has them")

// adminListener returns a broker's barnabas.admin.listener, which has the bound port.
func (c *Cluster) adminListener(node int32) (string, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node)), ConfigNames: []string{adminListenerKey},
	}}
	resp, err := c.conn.Node(c.ctx, node, req)
	if err != nil {
		return "", c.access.explain(err)
	}
	for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		if err := adminconn.ResponseError(r.ErrorCode, r.ErrorMessage); err != nil {
			return "", c.access.explain(err)
		}
		for _, entry := range r.Configs {
			// Apache Kafka lists a key that it does not know without a value.
			if entry.Name == adminListenerKey && entry.Value != nil {
				return *entry.Value, nil
			}
		}
	}
	return "", ErrNotBarnabas
}

// ask reads a page from the admin listener of a broker, and checks that the response is
// from that broker. It may be called concurrently.
func (c *Cluster) ask(node int32, q Query) ([]byte, error) {
	listener, err := c.adminListener(node)
	var address string
	if err == nil {
		address, err = adminAddress(listener, c.hosts[node], c.access, func(host string) bool { return isThisMachine(c.ctx, host) })
	}
	var r *adminResponse
	if err == nil {
		r, err = q.ask(c.ctx, c.access, address)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("node %d: %w", node, err)
	case r.cluster != c.id || r.node != strconv.Itoa(int(node)):
		return nil, fmt.Errorf("node %d of cluster %s has its admin listener at %s, but from here that address leads to %s%s",
			node, c.id, address, r.sender(), c.access.advise("; name the right address with %s"))
	case r.page == nil:
		return nil, fmt.Errorf("node %d: %s", node, r.refusal)
	}
	return r.page, nil
}

// adminAddress returns the address at which this machine reaches an admin listener.
// brokerHost is the advertised host of its broker.
func adminAddress(listener, brokerHost string, access Access, local func(host string) bool) (string, error) {
	host, port, err := net.SplitHostPort(listener)
	if err != nil {
		return "", fmt.Errorf("its admin listener is off, or could not bind its port at start-up; set %s to a free host:port", adminListenerKey)
	}
	ip, _ := netip.ParseAddr(host)
	switch {
	case host == "" || ip.IsUnspecified():
		host = brokerHost
	case (ip.IsLoopback() || strings.EqualFold(host, "localhost")) && !local(brokerHost):
		return "", fmt.Errorf("its admin listener is bound to %s and accepts only local connections; run this command on %s%s, or change %s",
			listener, brokerHost, access.advise(", forward the port and use %s"), adminListenerKey)
	}
	return net.JoinHostPort(host, port), nil
}

// isThisMachine reports whether host resolves to an address of this machine. In doubt it
// does, and the identity of the node that responds decides.
func isThisMachine(ctx context.Context, host string) bool {
	resolved, err := net.DefaultResolver.LookupIP(ctx, "ip", host)
	if err != nil || slices.ContainsFunc(resolved, net.IP.IsLoopback) {
		return true
	}
	own, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && slices.ContainsFunc(resolved, network.IP.Equal)
	})
}

package why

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
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
)

// whyCluster finds the admin listeners of a cluster's brokers over the Kafka protocol.
type whyCluster struct {
	ctx    context.Context // bounds the whole command
	cancel context.CancelFunc
	admin  *tool.Admin

	// Set by metadata.
	id    string
	hosts map[int32]string // advertised hosts of the running brokers
}

// connectWhy connects to --bootstrap-server.
func connectWhy(set *options.Set, o tool.IO) (*whyCluster, error) {
	admin, err := tool.OpenAdmin(o, tool.TargetOf(set))
	if err != nil {
		return nil, err
	}
	return newWhyCluster(o.Context, admin), nil
}

func newWhyCluster(ctx context.Context, admin *tool.Admin) *whyCluster {
	ctx, cancel := context.WithTimeout(ctx, admin.Conn.Timeout)
	return &whyCluster{ctx: ctx, cancel: cancel, admin: admin}
}

func (c *whyCluster) close() {
	c.cancel()
	c.admin.Done()
}

// defaultProbeTimeout bounds the test for a broker at the default address.
const defaultProbeTimeout = 5 * time.Second

// connectWhyDefault connects to the default address without waiting for a broker to
// start. It returns nil if no cluster with a Barnabas broker is there.
func connectWhyDefault(set *options.Set, o tool.IO, address string) (*whyCluster, error) {
	admin, err := tool.NewAdmin(o, tool.Target{Servers: address, ConfigFile: set.Get("command-config")})
	if err != nil {
		return nil, err
	}
	probe, cancel := context.WithTimeout(o.Context, defaultProbeTimeout)
	defer cancel()
	err = admin.Conn.Await(probe, func(error) { cancel() })
	if err != nil || !(&whyCluster{ctx: probe, admin: admin}).hasBarnabas() {
		admin.Done()
		return nil, nil
	}
	return newWhyCluster(o.Context, admin), nil
}

func (c *whyCluster) hasBarnabas() bool {
	if _, err := c.metadata(); err != nil {
		return false
	}
	for node := range c.hosts {
		if _, err := c.adminListener(node); !errors.Is(err, errNotBarnabas) {
			return true
		}
	}
	return false
}

// metadata requests the brokers and the given topics. It creates no topic.
func (c *whyCluster) metadata(topics ...string) ([]kmsg.MetadataResponseTopic, error) {
	resp, err := c.admin.Conn.Metadata(c.ctx, append([]string{}, topics...))
	if err != nil {
		return nil, tool.ClientError(err)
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
func (c *whyCluster) partitions(topic string) ([]kmsg.MetadataResponseTopicPartition, error) {
	topics, err := c.metadata(topic)
	if err != nil || len(topics) == 0 || kafka.ErrorCode(topics[0].ErrorCode) == kafka.ErrUnknownTopicOrPartition {
		return nil, err
	}
	if err := tool.CodeError(topics[0].ErrorCode, nil); err != nil {
		return nil, fmt.Errorf("topic %q: %w", topic, err)
	}
	partitions := topics[0].Partitions
	slices.SortFunc(partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	return partitions, nil
}

const adminListenerKey = "barnabas.admin.listener"

var errNotBarnabas = errors.New("it is Apache Kafka or another broker that has no why reports; only Barnabas has them")

// adminListener returns a broker's barnabas.admin.listener, which has the bound port.
func (c *whyCluster) adminListener(node int32) (string, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node)), ConfigNames: []string{adminListenerKey},
	}}
	resp, err := c.admin.Conn.Node(c.ctx, node, req)
	if err != nil {
		return "", tool.ClientError(err)
	}
	for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		if err := tool.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return "", err
		}
		for _, entry := range r.Configs {
			// Apache Kafka lists a key that it does not know without a value.
			if entry.Name == adminListenerKey && entry.Value != nil {
				return *entry.Value, nil
			}
		}
	}
	return "", errNotBarnabas
}

// ask reads a page from the admin listener of a broker, and checks that the response is
// from that broker. It may be called concurrently.
func (c *whyCluster) ask(node int32, q whyQuery) ([]byte, error) {
	listener, err := c.adminListener(node)
	var address string
	if err == nil {
		address, err = adminAddress(listener, c.hosts[node], func(host string) bool { return isThisMachine(c.ctx, host) })
	}
	var r *adminResponse
	if err == nil {
		r, err = q.ask(c.ctx, address)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("node %d: %w", node, err)
	case r.cluster != c.id || r.node != strconv.Itoa(int(node)):
		return nil, fmt.Errorf("node %d of cluster %s has its admin listener at %s, but from here that address leads to %s; name the right address with --admin",
			node, c.id, address, r.sender())
	case r.page == nil:
		return nil, fmt.Errorf("node %d: %s", node, r.refusal)
	}
	return r.page, nil
}

// adminAddress returns the address at which this machine reaches an admin listener.
// brokerHost is the advertised host of its broker.
func adminAddress(listener, brokerHost string, local func(host string) bool) (string, error) {
	host, port, err := net.SplitHostPort(listener)
	if err != nil {
		return "", fmt.Errorf("its admin listener is off, or could not bind its port at start-up; set %s to a free host:port", adminListenerKey)
	}
	ip, _ := netip.ParseAddr(host)
	switch {
	case host == "" || ip.IsUnspecified():
		host = brokerHost
	case (ip.IsLoopback() || strings.EqualFold(host, "localhost")) && !local(brokerHost):
		return "", fmt.Errorf("its admin listener is bound to %s and accepts only local connections; run this command on %s, forward the port and use --admin, or change %s",
			listener, brokerHost, adminListenerKey)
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

package node

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/controller"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/node/api"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
	"barnabas/internal/security/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// authorization is the node's part in ACLs. Each role has an authorizer of its own, because
// the roles publish metadata independently. All are nil without authorizer.class.name.
type authorization struct {
	denials            *acl.Denials
	broker, controller *acl.Authorizer
	intercept          func(security.Authorizer) security.Authorizer
}

func (n *Node) newAuthorization(o Options) authorization {
	c := n.config.Authorization
	a := authorization{intercept: o.InterceptAuthorizer}
	if !c.Enabled {
		if len(c.SuperUsers) > 0 || c.AllowIfNoACL {
			n.log.Warn("super.users and allow.everyone.if.no.acl.found have no effect without authorizer.class.name: every client may do everything")
		}
		return a
	}
	a.denials = acl.NewDenials(acl.DenialOptions{Log: n.log.With("part", "authorizer"), Now: n.clock.Now, Connection: n.toolConnection})
	options := acl.Options{SuperUsers: c.SuperUsers, AllowIfNoACL: c.AllowIfNoACL, Denials: a.denials}
	if n.config.Node.IsBroker {
		a.broker = acl.New(options)
	}
	if n.config.Node.IsController {
		a.controller = acl.New(options)
	}
	return a
}

// configure gives a role's handler its authorizer, which may be nil.
func (a *authorization) configure(o *api.Options, own *acl.Authorizer) {
	o.Authorizer = security.AllowAll{}
	o.ACLs = own
	if own != nil {
		o.Authorizer = own
	}
	if a.intercept != nil {
		o.Authorizer = a.intercept(o.Authorizer)
	}
}

// publishACLs returns the publisher that keeps an authorizer, which may be nil, current.
func publishACLs(a *acl.Authorizer) func(*image.Delta) {
	return func(d *image.Delta) {
		if a == nil || (len(d.ACLs) == 0 && a.Loaded()) {
			return
		}
		var removed, added []acl.Stored
		for _, id := range d.ACLs {
			if r, ok := immut.Get(d.Old.ACLs, id); ok {
				removed = append(removed, controller.StoredACL(r))
			}
			if r, ok := immut.Get(d.New.ACLs, id); ok {
				added = append(added, controller.StoredACL(r))
			}
		}
		a.Update(removed, added)
	}
}

// toolConnection returns the arguments with which a tool reaches this node.
func (n *Node) toolConnection() []string {
	flag := "--bootstrap-server"
	listeners := n.config.Network.Advertised
	if n.broker == nil {
		flag = "--bootstrap-controller"
		listeners = n.config.Network.Listeners
	}
	for _, l := range listeners {
		if l.Controller != (n.broker == nil) {
			continue
		}
		port := cmp.Or(l.Port, int(n.Address(l.Name).Port()))
		args := []string{flag, net.JoinHostPort(cmp.Or(l.Host, "localhost"), strconv.Itoa(port))}
		if l.Protocol != kafka.Plaintext {
			args = append(args, "--command-config", "admin.properties")
		}
		return args
	}
	return nil
}

func (a *authorization) collectMetrics(s *metrics.Scrape) {
	if a.denials == nil {
		return
	}
	s.Set(metrics.ACLCount, float64(cmp.Or(a.broker, a.controller).Index().Len()))
	for r := kmsg.ACLResourceTypeTopic; r <= kmsg.ACLResourceTypeUser; r++ {
		s.Set(metrics.AuthorizationDenials, float64(a.denials.Count(r)), strings.ToLower(r.String()))
	}
}

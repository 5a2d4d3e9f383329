package api

import (
	"fmt"
	"slices"

	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The checks come in two families. The may functions are for a denial that fails a request
// or a part of it, and report it to the log. The allows functions report nothing: they filter
// lists, and try the first of two permissions of which one is enough.

func (c *call) allows(op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) bool {
	return c.authorizer.Allows(c.client(), op, resource, name)
}

func (c *call) allowsTopic(op kmsg.ACLOperation, topic string) bool {
	return c.allows(op, kmsg.ACLResourceTypeTopic, topic)
}

func (c *call) allowsCluster(op kmsg.ACLOperation) bool {
	return c.allows(op, kmsg.ACLResourceTypeCluster, security.ClusterName)
}

func (c *call) may(op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) bool {
	client := c.client()
	if c.authorizer.Allows(client, op, resource, name) {
		return true
	}
	denial := security.Denial{Client: client, Operation: op, Resource: resource, Name: name, Request: c.API.Name}
	c.authorizer.ReportDenial(denial)
	c.audit.Denial(c.auditClient(), denial)
	return false
}

func (c *call) mayTopic(op kmsg.ACLOperation, topic string) bool {
	return c.may(op, kmsg.ACLResourceTypeTopic, topic)
}

func (c *call) mayCluster(op kmsg.ACLOperation) bool {
	return c.may(op, kmsg.ACLResourceTypeCluster, security.ClusterName)
}

func (c *call) mayGroup(op kmsg.ACLOperation, group string) bool {
	return c.may(op, kmsg.ACLResourceTypeGroup, group)
}

func (c *call) mayTransactionalID(op kmsg.ACLOperation, id string) bool {
	return c.may(op, kmsg.ACLResourceTypeTransactionalId, id)
}

// authorizeForController is controller.Context.Authorize. The controller asks for the cluster
// only as an alternative to the topic, and for DESCRIBE_CONFIGS only to fill in a response.
func (c *call) authorizeForController(op kmsg.ACLOperation, topic string) bool {
	switch {
	case topic == "":
		return c.allowsCluster(op)
	case op == kmsg.ACLOperationDescribeConfigs:
		return c.allowsTopic(op, topic)
	}
	return c.mayTopic(op, topic)
}

// checkACLsLoaded returns an error if a request comes too early to be authorized. Until the
// ACLs are loaded, controllers serve only super users, on the listeners of
// early.start.listeners. Brokers accept no connection before that.
//
// Such a request must not fail with an authorization error, which clients and Apache Kafka's
// nodes treat as fatal.
func (c *Controller) checkACLsLoaded(call *call) error {
	if c.ACLs == nil || c.ACLs.Loaded() || call.Header.Key == int16(kmsg.ApiVersions) {
		return nil
	}
	if principal := call.client().Principal; !c.ACLs.IsSuperUser(principal) {
		return fmt.Errorf("the ACLs are not loaded yet, and %s is not in super.users", principal)
	}
	if call.conn != nil && !slices.Contains(c.Config.Authorization.EarlyStartListeners, call.conn.Listener()) {
		return fmt.Errorf("the ACLs are not loaded yet, and %s is not in early.start.listeners", call.conn.Listener())
	}
	return nil
}

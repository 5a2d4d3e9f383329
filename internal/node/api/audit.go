package api

import (
	"strings"

	"barnabas/internal/node/audit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// auditClient describes the client for the audit log.
func (c *call) auditClient() audit.Client {
	client := c.client()
	who := audit.Client{Principal: client.Principal, Address: client.Address, ClientID: c.Header.ClientID, Token: c.usedToken(), Forwarded: c.forwarded}
	if !c.forwarded {
		who.Listener = c.listener("")
	}
	return who
}

// auditChanges records what the request has changed. The broker of this process records the
// requests that it forwards, so its controller does not repeat them.
func (c *call) auditChanges(resp kmsg.Response) {
	if c.audit == nil || c.conn == nil || c.isFromCoordinator() {
		return
	}
	c.audit.Changes(c.auditClient(), c.API.Name, c.Msg, resp)
}

// isFromCoordinator tells the markers of a transaction coordinator from those of an operator's tool,
// by the client ids of Barnabas and of Apache Kafka and by the right that only nodes need.
func (c *call) isFromCoordinator() bool {
	id := c.Header.ClientID
	return c.markersFromNode && (strings.HasPrefix(id, "barnabas-node-") || strings.HasSuffix(id, "-txn-marker-sender"))
}

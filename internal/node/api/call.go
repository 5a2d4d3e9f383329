package api

import (
	"strings"
	"time"

	"barnabas/internal/kraft/controller"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/node/audit"
	"barnabas/internal/node/network"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// call is one request with what its function needs to know.
type call struct {
	*network.Request
	conn       *network.Conn // nil for a request from this process
	authorizer security.Authorizer
	audit      *audit.Log
	errors     *errorCounter
	delay      time.Duration // for which a quota throttles the client

	// A request that came in an Envelope or from this process has no place in a
	// connection's queue. It is answered by ReplyMessage only, which calls reply.
	reply          func(kmsg.Response)
	onBehalfOf     *security.Client
	forwarded      bool // it came in an Envelope
	forwardedToken bool // whose client logged in with a delegation token

	// markersFromNode says that the request is WriteTxnMarkers, from a client with the right that only nodes need.
	markersFromNode bool
}

// ReplyMessage answers, and counts the errors in the answer.
func (c *call) ReplyMessage(resp kmsg.Response) {
	c.errors.count(c.Header.Key, resp)
	c.auditChanges(resp)
	c.applyThrottle(resp)
	if c.reply != nil {
		resp.SetVersion(c.Header.Version)
		c.reply(resp)
		return
	}
	c.Request.ReplyMessage(resp)
}

// listener is the name of the listener that the request came to, or own for a request from
// this process.
func (c *call) listener(own string) string {
	if c.conn == nil {
		return own
	}
	return c.conn.Listener()
}

func (c *call) client() security.Client {
	if c.onBehalfOf != nil {
		return *c.onBehalfOf
	}
	return security.Client{Principal: c.conn.Principal(), Address: c.conn.RemoteAddr().Addr()}
}

// context is what the controller needs to know of the request.
func (c *call) context() controller.Context {
	return controller.Context{
		Principal: c.client().Principal,
		ClientID:  c.Header.ClientID,
		Received:  c.Arrived,
		Authorize: c.authorizeForController,
	}
}

// noOperations in a bit field of authorized operations: they were not asked for.
const noOperations = -1 << 31

// topicOperations is the bit field of what the client may do with the topic.
func (c *call) topicOperations(topic string) int32 {
	return security.AuthorizedOperations(c.authorizer, c.client(), kmsg.ACLResourceTypeTopic, topic)
}

// groupOperations is the bit field of what the client may do with the group.
func (c *call) groupOperations(group string) int32 {
	return security.AuthorizedOperations(c.authorizer, c.client(), kmsg.ACLResourceTypeGroup, group)
}

func (c *call) clusterOperations() int32 {
	return security.AuthorizedOperations(c.authorizer, c.client(), kmsg.ACLResourceTypeCluster, security.ClusterName)
}

// Apache's texts for codes that have no better one.
const (
	textUnknownTopic   = "This server does not host this topic-partition."
	textTopicRefused   = "Topic authorization failed."
	textClusterRefused = "Cluster authorization failed."
	textInvalidRequest = "This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details."
)

// resolve finds a topic by name, or by id where the version of the request goes
// by ids. Which of the two errors it gives depends on that. The name that it gives
// does not lie in the request's bytes.
func resolve(img *image.Image, byID bool, name string, id kafka.UUID) (topic string, code kafka.ErrorCode) {
	if !byID {
		t := img.Topics.ByName(name)
		if t == nil {
			return strings.Clone(name), kafka.ErrUnknownTopicOrPartition
		}
		return t.Name, kafka.ErrNone
	}
	t := img.Topics.ByID(id)
	if t == nil {
		return "", kafka.ErrUnknownTopicID
	}
	return t.Name, kafka.ErrNone
}

package api

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"time"

	"barnabas/internal/node/network"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxEnvelopeMemory bounds what decoding the request inside an envelope may allocate. It is
// the most that a broker admits of a request that is costly for its size.
const maxEnvelopeMemory = 512 << 20

// envelope serves Envelope v0 (KIP-590): a client's request that a broker forwards. The
// broker needs CLUSTER_ACTION; the request inside is authorized as the client.
func (c *Controller) envelope(outer *call) {
	resp := kmsg.NewPtrEnvelopeResponse()
	if !clusterAction(outer, resp, func(code int16) { resp.ErrorCode = code }) {
		return
	}
	inner, code, err := c.unwrap(outer, outer.Msg.(*kmsg.EnvelopeRequest))
	if err != nil {
		c.Log.Warn("invalid Envelope request", "broker", outer.client().Address, "error", err)
		resp.ErrorCode = int16(code)
		outer.ReplyMessage(resp)
		return
	}
	if c.checkACLsLoaded(inner) != nil {
		resp.ErrorCode = int16(kafka.ErrNotController) // the broker retries
		outer.ReplyMessage(resp)
		return
	}
	inner.reply = func(msg kmsg.Response) {
		if c.needsAnotherController(inner.Header.Key, msg) {
			resp.ErrorCode = int16(kafka.ErrNotController)
		} else {
			h := &inner.Header
			resp.ResponseData = msg.AppendTo(wire.AppendResponseHeader(nil, h.Key, h.Version, h.CorrelationID))
		}
		outer.ReplyMessage(resp)
	}
	c.functions[inner.Header.Key](c, inner)
}

// unwrap decodes the request in an envelope, or returns the envelope's error code.
func (c *Controller) unwrap(outer *call, envelope *kmsg.EnvelopeRequest) (*call, kafka.ErrorCode, error) {
	address, ok := netip.AddrFromSlice(envelope.ClientHostAddress)
	if !ok {
		return nil, kafka.ErrInvalidRequest, fmt.Errorf("a client address of %d bytes", len(envelope.ClientHostAddress))
	}
	identity, err := decodePrincipal(envelope.RequestPrincipal)
	if err != nil {
		return nil, kafka.ErrPrincipalDeserializationFailure, err
	}
	header, body, err := wire.ParseRequestHeader(envelope.RequestData, "")
	if err != nil {
		return nil, kafka.ErrInvalidRequest, err
	}
	if row, _ := wire.Lookup(header.Key); !row.NeedsController {
		return nil, kafka.ErrInvalidRequest, fmt.Errorf("%s cannot be forwarded", row.Name)
	}
	row, err := c.served.Admit(&header, wire.Controller)
	if err != nil {
		return nil, kafka.ErrUnsupportedVersion, err
	}
	cost, err := c.served.Measure(&header, body)
	if err == nil && cost.Memory > maxEnvelopeMemory {
		err = fmt.Errorf("%s would take %d bytes of memory", row.Name, cost.Memory)
	}
	if err != nil {
		return nil, kafka.ErrInvalidRequest, err
	}
	msg, err := wire.Decode(&header, body)
	if err != nil {
		return nil, kafka.ErrInvalidRequest, err
	}
	return &call{
		Request: &network.Request{Header: header, API: row, Msg: msg, Arrived: time.Now(), Size: len(envelope.RequestData)},
		conn:    outer.conn, authorizer: c.Authorizer, audit: c.Audit, errors: c.uncounted,
		onBehalfOf: &security.Client{Principal: identity.Principal, Address: address}, forwarded: true, forwardedToken: identity.Token,
	}, kafka.ErrNone, nil
}

// needsAnotherController reports whether resp says that this controller is not the active
// one. The broker then retries the envelope, and its client never sees the error.
func (c *Controller) needsAnotherController(key int16, resp kmsg.Response) bool {
	moved := false
	c.errors.places[key].count(reflect.ValueOf(resp).Elem(), func(code int16) {
		switch kafka.ErrorCode(code) {
		case kafka.ErrNotController:
			moved = true
		case kafka.ErrNotLeaderOrFollower:
			k := kmsg.Key(key)
			moved = moved || k == kmsg.DescribeQuorum || k == kmsg.AddRaftVoter || k == kmsg.RemoveRaftVoter
		}
	})
	return moved
}

// ServeLocal serves a request from the broker or controller of this process, without a
// connection. The node trusts itself, so only a request inside an Envelope is authorized.
func (c *Controller) ServeLocal(req kmsg.Request, done func(kmsg.Response)) {
	row, _ := wire.Lookup(req.Key())
	if req.GetVersion() == 0 {
		req.SetVersion(row.Max)
	}
	c.functions[req.Key()](c, &call{
		Request:    &network.Request{Header: wire.RequestHeader{Key: req.Key(), Version: req.GetVersion()}, API: &row, Msg: req},
		authorizer: security.AllowAll{}, errors: c.uncounted, onBehalfOf: &security.Client{}, reply: done,
	})
}

// encodePrincipal writes an identity as Kafka's DefaultPrincipalData, version 0.
func encodePrincipal(id security.Identity) []byte {
	kind, name, _ := strings.Cut(id.Principal, ":")
	b := kbin.AppendInt16(nil, 0)
	b = kbin.AppendCompactString(b, kind)
	b = kbin.AppendCompactString(b, name)
	b = kbin.AppendBool(b, id.Token)
	return kbin.AppendUvarint(b, 0)
}

func decodePrincipal(data []byte) (security.Identity, error) {
	r := kbin.Reader{Src: data}
	version := r.Int16()
	kind := r.CompactString()
	name := r.CompactString()
	token := r.Bool()
	r.Uvarint() // the number of tagged fields; none is defined
	if !r.Ok() || version != 0 {
		return security.Identity{}, errors.New("the principal is not DefaultPrincipalData version 0")
	}
	return security.Identity{Principal: kind + ":" + name, Token: token}, nil
}

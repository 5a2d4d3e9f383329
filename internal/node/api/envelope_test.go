package api_test

import (
	"net/netip"
	"sync/atomic"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alice is User:alice as DefaultPrincipalData version 0.
const alice = "\x00\x00\x05User\x06alice\x00\x00"

func envelope(req kmsg.Request) *kmsg.EnvelopeRequest {
	return &kmsg.EnvelopeRequest{
		RequestData:      kmsg.NewRequestFormatter(kmsg.FormatterClientID("admin")).AppendRequest(nil, req, 17)[4:],
		RequestPrincipal: []byte(alice), ClientHostAddress: []byte{127, 0, 0, 9},
	}
}

func createRequest(topic string) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: limitMillis, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}}
}

// creators records who was asked about when a topic is created.
type creators struct {
	security.AllowAll
	last atomic.Value
}

func (c *creators) Allows(who security.Client, op kmsg.ACLOperation, _ kmsg.ACLResourceType, _ string) bool {
	if op == kmsg.ACLOperationCreate {
		c.last.Store(who)
	}
	return true
}

func TestAForwardedRequestIsAuthorizedAsItsClient(t *testing.T) {
	asked := &creators{}
	n := start(t, asked)
	req := createRequest("a")
	outer := ask[*kmsg.EnvelopeResponse](n.conn("CONTROLLER"), envelope(req))
	resp, err := peer.DecodeResponse(req, 17, outer.ResponseData)
	if err != nil || outer.ErrorCode != 0 || resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode != 0 {
		t.Fatalf("envelope %+v, response %+v, %v", outer, resp, err)
	}
	if got, want := asked.last.Load(), (security.Client{Principal: "User:alice", Address: netip.MustParseAddr("127.0.0.9")}); got != want {
		t.Errorf("authorized %v, want %v", got, want)
	}
	n.conn("PLAINTEXT").create("b", 1)
	if got, want := asked.last.Load(), (security.Client{Principal: "User:ANONYMOUS", Address: netip.MustParseAddr("127.0.0.1")}); got != want {
		t.Errorf("through the broker: authorized %v, want %v", got, want)
	}
}

func TestABadEnvelopeChangesNothing(t *testing.T) {
	n := start(t, nil)
	c := n.conn("CONTROLLER")
	for name, test := range map[string]struct {
		spoil func(*kmsg.EnvelopeRequest)
		want  kafka.ErrorCode
	}{
		"no principal":    {func(e *kmsg.EnvelopeRequest) { e.RequestPrincipal = nil }, kafka.ErrPrincipalDeserializationFailure},
		"later principal": {func(e *kmsg.EnvelopeRequest) { e.RequestPrincipal[1] = 1 }, kafka.ErrPrincipalDeserializationFailure},
		"short address":   {func(e *kmsg.EnvelopeRequest) { e.ClientHostAddress = []byte{1} }, kafka.ErrInvalidRequest},
		"short header":    {func(e *kmsg.EnvelopeRequest) { e.RequestData = e.RequestData[:5] }, kafka.ErrInvalidRequest},
		"short body":      {func(e *kmsg.EnvelopeRequest) { e.RequestData = e.RequestData[:22] }, kafka.ErrInvalidRequest},
		"later version":   {func(e *kmsg.EnvelopeRequest) { e.RequestData[3] = 99 }, kafka.ErrUnsupportedVersion},
		"nested":          {func(e *kmsg.EnvelopeRequest) { *e = *envelope(envelope(createRequest("a"))) }, kafka.ErrInvalidRequest},
		"heartbeat":       {func(e *kmsg.EnvelopeRequest) { *e = *envelope(kmsg.NewPtrBrokerHeartbeatRequest()) }, kafka.ErrInvalidRequest},
	} {
		e := envelope(createRequest("a"))
		test.spoil(e)
		if got := kafka.ErrorCode(ask[*kmsg.EnvelopeResponse](c, e).ErrorCode); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
	c.create("a", 1) // fails if the topic exists
}

func TestControllerRefusesTokenRequestsOfAClientWithAToken(t *testing.T) {
	c := start(t, nil).conn("CONTROLLER")
	for token, want := range []kafka.ErrorCode{kafka.ErrDelegationTokenAuthDisabled, kafka.ErrDelegationTokenRequestNotAllowed} {
		req := &kmsg.CreateDelegationTokenRequest{Version: 3}
		e := envelope(req)
		e.RequestPrincipal[len(alice)-2] = byte(token)
		resp, err := peer.DecodeResponse(req, 17, ask[*kmsg.EnvelopeResponse](c, e).ResponseData)
		if err != nil || resp.(*kmsg.CreateDelegationTokenResponse).ErrorCode != int16(want) {
			t.Errorf("token flag %d: %+v, %v", token, resp, err)
		}
	}
}

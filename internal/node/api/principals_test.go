package api_test

import (
	"encoding/base64"
	"net"
	"net/netip"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
	"barnabas/internal/security/credentials/jaas"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func onlyOn(op kmsg.ACLOperation, resource kmsg.ACLResourceType, name string) rule {
	return func(o kmsg.ACLOperation, r kmsg.ACLResourceType, n string) bool {
		return o == kmsg.ACLOperationClusterAction || (o == op && r == resource && n == name) // the first is for forwarding
	}
}

// A token's description contains its HMAC, which is all that a client needs to act as its owner.
func TestTokensAreCreatedAndShownOnlyWithARightOnTheirOwner(t *testing.T) {
	g := &gate{}
	n := start(t, g, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "delegation.token.secret.key=k",
		"listener.name.plaintext.plain.sasl.jaas.config="+jaas.PlainModule+" required username=requester password=p user_requester=p user_stranger=p;")
	login := func(user string) *conn {
		c := n.conn("PLAINTEXT")
		c.exchange(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		c.exchange(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00" + user + "\x00p")})
		return c
	}
	requester := login("requester")
	create := func(rightOn string) *kmsg.CreateDelegationTokenResponse {
		g.allow(onlyOn(kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, rightOn))
		return ask[*kmsg.CreateDelegationTokenResponse](requester,
			&kmsg.CreateDelegationTokenRequest{Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: new("owner"), MaxLifetimeMillis: -1})
	}
	refused := create("User:requester")
	token := create("User:owner")
	if kafka.ErrorCode(refused.ErrorCode) != kafka.ErrDelegationTokenAuthorizationFailed || token.ErrorCode != 0 {
		t.Fatalf("with a right on the requester: %+v; on the owner: %+v", refused, token)
	}
	stranger := login("stranger")
	for i, c := range []struct {
		right rule
		want  int
	}{
		{right: onlyOn(kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, "User:owner"), want: 1},
		{right: onlyOn(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeDelegationToken, token.TokenID), want: 1},
		{right: onlyOn(kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, "User:requester")},
		{right: onlyOn(kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, "User:stranger")},
		{right: onlyOn(kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, "User:owner")},
	} {
		g.allow(c.right)
		for _, owners := range [][]kmsg.DescribeDelegationTokenRequestOwner{nil, {{PrincipalType: "User", PrincipalName: "owner"}}} {
			got := ask[*kmsg.DescribeDelegationTokenResponse](stranger, &kmsg.DescribeDelegationTokenRequest{Version: 3, Owners: owners})
			if got.ErrorCode != 0 || len(got.TokenDetails) != c.want {
				t.Errorf("right %d, owners %v: %+v", i, owners, got)
			}
		}
	}
}

// A token that could get, renew or read a token would never expire.
func TestAClientWithATokenCannotUseTheTokenRequests(t *testing.T) {
	n := start(t, nil, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"delegation.token.secret.key=k", "listener.name.plaintext.plain.sasl.jaas.config="+jaas.PlainModule+" required username=owner password=p user_owner=p;")
	c := n.conn("PLAINTEXT")
	c.exchange(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	c.exchange(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: []byte("\x00owner\x00p")})
	create := &kmsg.CreateDelegationTokenRequest{Version: 3, MaxLifetimeMillis: -1}
	describe := &kmsg.DescribeDelegationTokenRequest{Version: 3}
	token := ask[*kmsg.CreateDelegationTokenResponse](c, create)
	testwait.Until(t, "the broker knows the token", func() bool { return len(ask[*kmsg.DescribeDelegationTokenResponse](c, describe).TokenDetails) == 1 })

	c = n.conn("PLAINTEXT")
	c.exchange(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"})
	auth := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	session, message, err := auth.AsSha256Mechanism().Authenticate(t.Context(), "")
	for done := false; err == nil && !done; {
		challenge := ask[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message})
		done, message, err = session.Challenge(challenge.SASLAuthBytes)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, req := range []kmsg.Request{create, describe,
		&kmsg.RenewDelegationTokenRequest{Version: 2, HMAC: token.HMAC}, &kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: token.HMAC}} {
		resp, _ := c.exchange(req)
		checkRefused(t, req, resp, []kafka.ErrorCode{kafka.ErrDelegationTokenRequestNotAllowed})
	}
}

func TestTheControllerSeesTheAddressOfAForwardedClient(t *testing.T) {
	asked := &creators{}
	n := start(t, asked)
	from := netip.MustParseAddr("127.0.0.9")
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from.AsSlice()}}
	socket, err := dialer.Dial("tcp", n.Address("PLAINTEXT").String())
	if err != nil {
		t.Fatal("the test needs the loopback address 127.0.0.9:", err)
	}
	defer func() { _ = socket.Close() }()
	c := &conn{Conn: socket, t: t}
	c.create("a", 1)
	if got := asked.last.Load().(security.Client); got.Address != from {
		t.Errorf("authorized %v", got)
	}
}

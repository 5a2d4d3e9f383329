package mixed

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// serviceTicket is a ticket from the KDC. Unlike a client, a test can present it after its end, or
// with a token that it has sent before.
type serviceTicket struct {
	user, realm string // what the authenticator claims
	ticket      messages.Ticket
	key         types.EncryptionKey
}

// ticket returns a principal's ticket for kafka/localhost in a realm.
func (k *kerberized) ticket(t *testing.T, principal, serviceRealm string) serviceTicket {
	client := kerberosClient(t, k.kdc, principal)
	defer client.Destroy()
	client.Config.DomainRealm["localhost"] = serviceRealm
	ticket, key, err := client.GetServiceTicket("kafka/localhost")
	check(t, err)
	user, realm, _ := strings.Cut(principal, "@")
	return serviceTicket{user: user, realm: realm, ticket: ticket, key: key}
}

// newToken returns a login with a new authenticator.
func (s serviceTicket) newToken(t *testing.T) recordedLogin {
	authenticator, err := types.NewAuthenticator(s.realm, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, s.user))
	check(t, err)
	authenticator.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: []byte{0: 16, 20: gssapi.ContextFlagInteg, 23: 0}}
	request, err := messages.NewAPReq(s.ticket, s.key, authenticator)
	check(t, err)
	encoded, err := request.Marshal()
	check(t, err)
	noLayer, err := gssapi.NewInitiatorWrapToken([]byte{1, 0, 0, 0}, s.key)
	check(t, err)
	choice, err := noLayer.Marshal()
	check(t, err)
	const start = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00" // the mechanism, and the id of an AP-REQ
	return recordedLogin{token: asn1tools.AddASNAppTag(slices.Concat([]byte(start), encoded), 0), choice: choice}
}

// recordedLogin sends the same messages on each connection.
type recordedLogin struct{ token, choice []byte }

func (recordedLogin) Name() string { return "GSSAPI" }

func (r recordedLogin) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return r, r.token, nil
}

func (r recordedLogin) Challenge([]byte) (bool, []byte, error) { return true, r.choice, nil }

// presentToken logs in on one connection, and sends a request.
func presentToken(t *testing.T, address string, login recordedLogin) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.SASL(login))
	check(t, err)
	defer cl.Close()
	return cl.Ping(t.Context())
}

package kerberos

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Initiation is a security context that waits for the service to prove itself.
type Initiation struct {
	slot          *slot
	ticket        *credential
	authenticator types.Authenticator
	permitted     []int32
}

// Initiate returns the first token for the service on a host. If it has no ticket for it, it blocks
// until a KDC has responded, ctx is done, or 30 seconds have passed.
func (c *Client) Initiate(ctx context.Context, host string) (*Initiation, []byte, error) {
	s := c.slotOf(host)
	ticket, err := c.get(ctx, s, func(ctx context.Context) (*credential, error) { return c.fetchServiceTicket(ctx, host) })
	if err != nil {
		return nil, nil, cmp.Or(ctx.Err(), err)
	}
	now := c.opts.Now()
	s.notePresented(now)
	authenticator := newAuthenticator(ticket.client, now)
	authenticator.SubKey = randomKey(ticket.key.KeyType)
	authenticator.SeqNumber = int64(randomNumber())
	checksum := make([]byte, checksumSize)
	checksum[0] = 16 // the length of the channel bindings, which are zero
	binary.LittleEndian.PutUint32(checksum[checksumFlagsAt:], flagMutual|flagSequence|flagIntegrity)
	authenticator.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: checksum}
	options := types.NewKrbFlags()
	types.SetFlag(&options, flags.APOptionMutualRequired)
	request, err := ticket.present(authenticator, keyusage.AP_REQ_AUTHENTICATOR, options)
	if err != nil {
		return nil, nil, err
	}
	return &Initiation{slot: s, ticket: ticket, authenticator: authenticator, permitted: c.opts.Config.Permitted}, frame(requestToken, request), nil
}

// Complete verifies the service's token.
func (i *Initiation) Complete(token []byte) (_ *Context, err error) {
	defer recoverMalformed(&err)
	message, err := unframe(replyToken, token)
	if err != nil {
		return nil, err
	}
	var reply messages.APRep
	if reply.Unmarshal(message) != nil {
		return nil, errMalformed
	}
	var part messages.EncAPRepPart
	plain, err := decrypt(reply.EncPart.Cipher, i.ticket.key, keyusage.AP_REP_ENCPART)
	if err != nil || part.Unmarshal(plain) != nil {
		return nil, fmt.Errorf("the server has not proved that it is %s", i.ticket.service)
	}
	if !part.CTime.Equal(i.authenticator.CTime) || part.Cusec != i.authenticator.Cusec {
		return nil, errors.New("the server's token belongs to another login")
	}
	i.slot.noteAccepted()
	established := &Context{key: i.authenticator.SubKey, sequence: uint64(i.authenticator.SeqNumber)}
	if part.Subkey.KeyType != 0 {
		established.key = part.Subkey
		established.acceptorSubkey = true
	}
	return established, checkKey("the server's subkey", established.key, i.permitted)
}

func newAuthenticator(client Principal, now time.Time) types.Authenticator {
	return types.Authenticator{AVNO: iana.PVNO, CRealm: client.Realm, CName: client.clientName(), CTime: now.UTC().Truncate(time.Second), Cusec: now.Nanosecond() / 1000}
}

// present returns an AP-REQ.
func (c *credential) present(authenticator types.Authenticator, usage uint32, options asn1.BitString) ([]byte, error) {
	plain, err := authenticator.Marshal()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(plain, c.key, usage, 0)
	if err != nil {
		return nil, err
	}
	request := messages.APReq{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REQ, APOptions: options, Ticket: c.ticket, EncryptedAuthenticator: encrypted}
	return request.Marshal()
}

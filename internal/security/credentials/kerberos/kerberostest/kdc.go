package kerberostest

import (
	"encoding/binary"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// KDC serves any realm on loopback, and requires preauthentication. Its tickets last a minute.
type KDC struct {
	Address string
	// RefusesReferrals makes the KDC refuse the option canonicalize, as Apache Directory Server does.
	RefusesReferrals atomic.Bool

	now      func() time.Time
	mu       sync.Mutex
	dialect  Dialect                   // guarded by mu
	keys     map[string]Key            // guarded by mu
	requests []string                  // guarded by mu
	change   func(*Reply) (raw []byte) // guarded by mu
}

// Reply is the encrypted part of a reply.
type Reply = messages.EncKDCRepPart

// StartKDC starts a KDC that knows the principals, and the ticket-granting service of Realm.
func StartKDC(t testing.TB, now func() time.Time, principals ...string) *KDC {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	k := &KDC{Address: listener.Addr().String(), now: now, dialect: Dialects()[0], keys: map[string]Key{}}
	for _, p := range append(principals, "krbtgt/"+Realm+"@"+Realm) {
		k.SetKey(KeyOf(p))
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { k.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close() // Nothing was written to it.
		serving.Wait()
	})
	return k
}

// Realms returns the section of krb5.conf that names the KDC for Realm and others.
func (k *KDC) Realms(others ...string) string {
	var text strings.Builder
	text.WriteString("[realms]\n")
	for _, realm := range append(others, Realm) {
		text.WriteString(realm + " = {\nkdc = tcp/" + k.Address + "\n}\n")
	}
	return text.String()
}

// SetDialect makes the KDC follow the rules of a vendor.
func (k *KDC) SetDialect(d Dialect) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.dialect = d
}

// SetKey adds a principal or replaces its key.
func (k *KDC) SetKey(key Key) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.keys[key.Principal] = key
}

// Change edits each reply. If change returns bytes, they are sent instead.
func (k *KDC) Change(change func(*Reply) (raw []byte)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.change = change
}

// Requests returns the services for which authenticated clients have asked since the last call.
func (k *KDC) Requests() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	requests := k.requests
	k.requests = nil
	return requests
}

func (k *KDC) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }() // The client notices a response that did not arrive.
	var size uint32
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	request, err := io.ReadAll(io.LimitReader(conn, int64(size)))
	if err != nil {
		return
	}
	response := k.Respond(request)
	_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...)) // The client may have left.
}

// Refusal returns the response with an error code.
func Refusal(code int32) []byte {
	m := messages.NewKRBError(types.NewPrincipalName(1, "krbtgt"), Realm, code, "")
	return must(m.Marshal())
}

func join(name types.PrincipalName, realm string) string {
	return name.PrincipalNameString() + "@" + realm
}

// Respond returns the response to one request.
func (k *KDC) Respond(request []byte) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	var as messages.ASReq
	if as.Unmarshal(request) == nil {
		client, known := k.findLocked(join(as.ReqBody.CName, as.ReqBody.Realm))
		var timestamp types.EncryptedData
		switch {
		case !known:
			return Refusal(errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN)
		case !slices.Contains(as.ReqBody.EType, client.Type):
			return Refusal(errorcode.KDC_ERR_ETYPE_NOSUPP)
		case len(as.PAData) == 0 || timestamp.Unmarshal(as.PAData[0].PADataValue) != nil:
			return Refusal(errorcode.KDC_ERR_PREAUTH_REQUIRED)
		}
		if _, err := crypto.DecryptEncPart(timestamp, client.value(), keyusage.AS_REQ_PA_ENC_TIMESTAMP); err != nil {
			return Refusal(errorcode.KDC_ERR_PREAUTH_FAILED)
		}
		return k.issue(as.KDCReqFields, NewLogin(client.Principal, k.now()), client.value(), keyusage.AS_REP_ENCPART)
	}
	var tgs messages.TGSReq
	var proof messages.APReq
	if tgs.Unmarshal(request) != nil || proof.Unmarshal(tgs.PAData[0].PADataValue) != nil ||
		proof.Ticket.SName.PrincipalNameString() != "krbtgt/"+tgs.ReqBody.Realm ||
		proof.Ticket.Decrypt(k.keys[join(proof.Ticket.SName, proof.Ticket.Realm)].value()) != nil {
		return Refusal(errorcode.KRB_AP_ERR_NOT_US)
	}
	if proof.Ticket.EncPart.KVNO > math.MaxInt32 { // Active Directory refuses a version of five bytes.
		return Refusal(errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN)
	}
	tgt := proof.Ticket.DecryptedEncPart
	if k.now().After(tgt.EndTime) {
		return Refusal(errorcode.KRB_AP_ERR_TKT_EXPIRED)
	}
	if types.IsFlagSet(&tgs.ReqBody.KDCOptions, flags.Renew) != (join(tgs.ReqBody.SName, tgs.ReqBody.Realm) == join(proof.Ticket.SName, proof.Ticket.Realm)) {
		return Refusal(errorcode.KDC_ERR_BADOPTION)
	}
	if k.RefusesReferrals.Load() && types.IsFlagSet(&tgs.ReqBody.KDCOptions, flags.Canonicalize) {
		return Refusal(errorcode.KDC_ERR_BADOPTION)
	}
	if proof.DecryptAuthenticator(tgt.Key) != nil || proof.Authenticator.CRealm != tgt.CRealm {
		return Refusal(errorcode.KRB_AP_ERR_BADMATCH)
	}
	l := NewLogin(join(tgt.CName, tgt.CRealm), k.now())
	l.Ticket.Transited = transited(proof.Ticket, tgs.ReqBody.Realm)
	if k.dialect.approvesPath {
		types.SetFlag(&l.Ticket.Flags, flags.TransitedPolicyChecked)
	}
	return k.issue(tgs.KDCReqFields, l, tgt.Key, keyusage.TGS_REP_ENCPART_SESSION_KEY)
}

// transited returns the realms between the client's and the one to which it has presented tgt.
func transited(tgt messages.Ticket, realm string) messages.TransitedEncoding {
	crossed := string(tgt.DecryptedEncPart.Transited.Contents)
	if tgt.Realm != realm && tgt.Realm != tgt.DecryptedEncPart.CRealm {
		crossed = strings.TrimPrefix(crossed+","+tgt.Realm, ",")
	}
	return messages.TransitedEncoding{TRType: 1, Contents: []byte(crossed)}
}

func (k *KDC) findLocked(principal string) (Key, bool) {
	for name, key := range k.keys {
		if name == principal || (k.dialect.IgnoresCase && strings.EqualFold(name, principal)) {
			return key, true
		}
	}
	return Key{}, false
}

func (k *KDC) issue(request messages.KDCReqFields, l *Login, replyKey types.EncryptionKey, usage uint32) []byte {
	service := join(request.ReqBody.SName, request.ReqBody.Realm)
	k.requests = append(k.requests, service)
	key, known := k.findLocked(service)
	if !known {
		return Refusal(errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN)
	}
	l.ServiceKey = key
	if k.dialect.pacSize > 0 {
		l.AddPAC(k.dialect.pacSize)
	}
	l.Ticket.EndTime = l.Ticket.AuthTime.Add(time.Minute)
	part := Reply{Key: l.Ticket.Key, Nonce: request.ReqBody.Nonce, Flags: l.Ticket.Flags, AuthTime: l.Ticket.AuthTime, EndTime: l.Ticket.EndTime}
	if types.IsFlagSet(&request.ReqBody.KDCOptions, flags.Renew) {
		part.RenewTill = part.EndTime.Add(time.Hour)
	}
	part.SName, part.SRealm = split(key.Principal)
	if k.change != nil {
		if raw := k.change(&part); raw != nil {
			return raw
		}
	}
	reply := messages.KDCRepFields{PVNO: 5, MsgType: request.MsgType + 1, CRealm: l.Ticket.CRealm, CName: l.Ticket.CName, Ticket: l.ticket(),
		EncPart: must(crypto.GetEncryptedData(must(part.Marshal()), replyKey, usage, 0))}
	if strings.HasPrefix(key.Principal, "krbtgt/") {
		reply.Ticket.EncPart.KVNO |= int(int16(k.dialect.controller)) << 16
	}
	if request.MsgType == msgtype.KRB_AS_REQ {
		return must((&messages.ASRep{KDCRepFields: reply}).Marshal())
	}
	return must((&messages.TGSRep{KDCRepFields: reply}).Marshal())
}

// Refer makes the KDC respond to requests for a service with a ticket for another, known one.
func (k *KDC) Refer(service, ticketGranting string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.keys[service] = k.keys[ticketGranting]
}

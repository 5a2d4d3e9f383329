// Package kerberostest is a Kerberos realm inside a test: keys, keytabs, tickets and a small KDC.
// It shares no code with package kerberos.
package kerberostest

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Encryption types.
const (
	AES256 = 18
	RC4    = 23
)

// The realm and the service that are used unless a test names others.
const (
	Realm   = "MAIN.TEST"
	Service = "kafka/localhost@" + Realm
)

// Key names a long-term key, from which its bytes are derived.
type Key struct {
	Principal string
	Version   int
	Type      int32
}

// KeyOf returns the first AES-256 key of a principal.
func KeyOf(principal string) Key { return Key{Principal: principal, Version: 1, Type: AES256} }

func (k Key) value() types.EncryptionKey {
	sum := sha256.Sum256(fmt.Append(nil, strings.ToLower(k.Principal), k.Version, k.Type))
	if k.Type == 18 || k.Type == 20 {
		return types.EncryptionKey{KeyType: k.Type, KeyValue: sum[:]}
	}
	return types.EncryptionKey{KeyType: k.Type, KeyValue: sum[:16]}
}

func split(principal string) (types.PrincipalName, string) { return types.ParseSPNString(principal) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// File writes a file in a directory of its own, and returns its path.
func File(t testing.TB, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Conf writes a krb5.conf with Realm as the default and without lookups of KDCs, and returns its
// path. More starts in [libdefaults].
func Conf(t testing.TB, more string) string {
	return File(t, []byte("[libdefaults]\n"+more+"\n[libdefaults]\ndefault_realm="+Realm+"\ndns_lookup_kdc=false\ndns_canonicalize_hostname=false\n"))
}

// Keytab returns the content of a keytab.
func Keytab(keys ...Key) []byte {
	file := []byte{5, 2}
	for _, k := range keys {
		name, realm := split(k.Principal)
		counted := func(b []byte, s string) []byte { return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...) }
		entry := counted([]byte{0, byte(len(name.NameString))}, realm)
		for _, component := range name.NameString {
			entry = counted(entry, component)
		}
		entry = append(entry, 0, 0, 0, 1, 0, 0, 0, 0, byte(k.Version), 0, byte(k.Type))
		entry = binary.BigEndian.AppendUint32(counted(entry, string(k.value().KeyValue)), uint32(k.Version))
		file = append(binary.BigEndian.AppendUint32(file, uint32(len(entry))), entry...)
	}
	return file
}

// Login is a ticket and its authenticator, which a test may change before it calls Token.
type Login struct {
	// ServiceKey encrypts the ticket, and gives it its service and key version.
	ServiceKey    Key
	Ticket        messages.EncTicketPart
	Authenticator types.Authenticator
	// Change, if set, edits the message before it is encoded.
	Change func(*messages.APReq)
}

var sessions struct {
	sync.Mutex
	count int
}

// NewLogin returns a login to Service that is valid for an hour. As with the clients of Java and
// franz-go, it does not ask for mutual authentication.
func NewLogin(client string, now time.Time) *Login {
	sessions.Lock()
	defer sessions.Unlock()
	sessions.count++
	name, realm := split(client)
	now = now.UTC()
	return &Login{
		ServiceKey: KeyOf(Service),
		Ticket: messages.EncTicketPart{Flags: types.NewKrbFlags(), Key: Key{Version: sessions.count, Type: AES256}.value(),
			CRealm: realm, CName: name, AuthTime: now, EndTime: now.Add(time.Hour)},
		Authenticator: types.Authenticator{AVNO: 5, CRealm: realm, CName: name, CTime: now, Cusec: now.Nanosecond() / 1000,
			Cksum: types.Checksum{CksumType: 0x8003, Checksum: []byte{0: 16, 20: 48, 23: 0}}},
	}
}

// UseSessionKey replaces the session key with one of another type.
func (l *Login) UseSessionKey(encryptionType int32) { l.Ticket.Key = Key{Type: encryptionType}.value() }

// AddPAC adds authorization data of a size, as Active Directory does. It is not a valid PAC.
func (l *Login) AddPAC(size int) {
	pac := must(asn1.Marshal(types.AuthorizationData{{ADType: 128, ADData: slices.Repeat([]byte{0xff}, size)}}))
	l.Ticket.AuthorizationData = types.AuthorizationData{{ADType: 1, ADData: pac}}
}

func (l *Login) ticket() messages.Ticket {
	name, realm := split(l.ServiceKey.Principal)
	plain := asn1tools.AddASNAppTag(must(asn1.Marshal(l.Ticket)), asnAppTag.EncTicketPart)
	return messages.Ticket{TktVNO: 5, Realm: realm, SName: name,
		EncPart: must(crypto.GetEncryptedData(plain, l.ServiceKey.value(), keyusage.KDC_REP_TICKET, l.ServiceKey.Version))}
}

// Token returns the client's first SASL message.
func (l *Login) Token() []byte {
	request := must(messages.NewAPReq(l.ticket(), l.Ticket.Key, l.Authenticator))
	if l.Change != nil {
		l.Change(&request)
	}
	return asn1tools.AddASNAppTag(slices.Concat(must(asn1.Marshal(gssapi.OIDKRB5.OID())), []byte{1, 0}, must(request.Marshal())), 0)
}

// Choice returns the client's last SASL message: a security layer and an authorization id.
func (l *Login) Choice(layer byte, actAs string) []byte {
	return must(must(gssapi.NewInitiatorWrapToken(append([]byte{layer, 0, 0, 0}, actAs...), l.Ticket.Key)).Marshal())
}

// TicketCache returns the content of a cache whose ticket-granting ticket lasts a minute. It can be
// renewed if renewable is positive.
func TicketCache(client string, now time.Time, renewable time.Duration) []byte {
	l := NewLogin(client, now)
	l.ServiceKey = KeyOf("krbtgt/" + Realm + "@" + Realm)
	l.Ticket.EndTime = l.Ticket.AuthTime.Add(time.Minute)
	number := binary.BigEndian.AppendUint32
	counted := func(b, value []byte) []byte { return append(number(b, uint32(len(value))), value...) }
	principal := func(b []byte, text string) []byte {
		name, realm := split(text)
		b = counted(number(number(b, 1), uint32(len(name.NameString))), []byte(realm))
		for _, component := range name.NameString {
			b = counted(b, []byte(component))
		}
		return b
	}
	file := principal(principal(principal([]byte{5, 4, 0, 0}, client), client), l.ServiceKey.Principal)
	file = counted(append(file, 0, AES256), l.Ticket.Key.KeyValue)
	for _, at := range []time.Time{now, now, l.Ticket.EndTime, now.Add(renewable)} {
		file = number(file, uint32(at.Unix()))
	}
	file = append(file, make([]byte, 1+4+4+4)...) // user-to-user mark, flags, addresses and authorization data
	ticket := l.ticket()
	return counted(counted(file, must(ticket.Marshal())), nil)
}

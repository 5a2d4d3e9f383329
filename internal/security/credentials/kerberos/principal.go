package kerberos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Principal is a Kerberos name such as kafka/host@REALM. The zero value names nobody.
type Principal struct {
	Components []string
	Realm      string
}

// ParsePrincipal parses name[/instance][@REALM]. The realm follows the last at sign.
func ParsePrincipal(text, defaultRealm string) (Principal, error) {
	name := text
	realm := defaultRealm
	if at := strings.LastIndexByte(text, '@'); at >= 0 {
		name = text[:at]
		realm = text[at+1:]
	}
	p := Principal{Components: strings.Split(name, "/"), Realm: realm}
	switch {
	case slices.Contains(p.Components, ""):
		return Principal{}, fmt.Errorf("the principal %q has an empty part", text)
	case realm == "":
		return Principal{}, fmt.Errorf("the principal %q has no realm, and krb5.conf has no default_realm", text)
	}
	return p, nil
}

func (p Principal) String() string { return strings.Join(p.Components, "/") + "@" + p.Realm }

// IsZero reports whether p names nobody.
func (p Principal) IsZero() bool { return len(p.Components) == 0 }

func (p Principal) equal(q Principal) bool {
	return p.Realm == q.Realm && slices.Equal(p.Components, q.Components)
}

// equalFold ignores case, as Active Directory does.
func (p Principal) equalFold(q Principal) bool {
	return strings.EqualFold(p.Realm, q.Realm) && slices.EqualFunc(p.Components, q.Components, strings.EqualFold)
}

// ticketGranting is the service of the realm at that issues tickets for the realm of.
func ticketGranting(of, at string) Principal {
	return Principal{Components: []string{"krbtgt", of}, Realm: at}
}

// grantsFor returns the realm for which p issues tickets, or "" if p is an ordinary service.
func (p Principal) grantsFor() string {
	if len(p.Components) == 2 && p.Components[0] == "krbtgt" {
		return p.Components[1]
	}
	return ""
}

func principalOf(name types.PrincipalName, realm string) Principal {
	return Principal{Components: name.NameString, Realm: realm}
}

func (p Principal) clientName() types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: p.Components}
}

// serviceName has the name type with which a KDC refers a client to the realm of a host.
func (p Principal) serviceName() types.PrincipalName {
	if p.grantsFor() != "" {
		return types.PrincipalName{NameType: nametype.KRB_NT_SRV_INST, NameString: p.Components}
	}
	return types.PrincipalName{NameType: nametype.KRB_NT_SRV_HST, NameString: p.Components}
}

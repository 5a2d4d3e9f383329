package secretkeeper

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/security/credentials/ca"
)

func TestOneLostAuthorityIsNotReplaced(t *testing.T) {
	for _, key := range []string{nodesAuthorityKey, clientsAuthorityKey} {
		w := newWorldWithoutKafka(t)
		_, err := w.keepAuthorities(t.Context(), source{}, time.Now())
		must(t, err)
		w.store(w.secretOf(node), &secret{Data: entries{nodeFile: []byte("in use")}})
		delete(w.secrets["k-authorities"].Data, key)
		_, err = w.keepAuthorities(t.Context(), source{}, time.Now())
		if !strings.Contains(fmt.Sprint(err), "has lost its authorities") || w.entry("authorities", key) != "" {
			t.Errorf("without %s: %v", key, err)
		}
	}
}

func TestADamagedAuthorityIsNotReplaced(t *testing.T) {
	data := entries{nodesAuthorityKey: []byte("damaged")}
	if _, err := keepAuthority(data, nodesAuthorityKey, time.Now()); err == nil || string(data[nodesAuthorityKey]) != "damaged" {
		t.Errorf("got %v", err)
	}
}

func TestACertificateIsKeptOnlyWhileItIsGood(t *testing.T) {
	now := time.Now()
	own := newAuthority(t)
	first := identity{name: "k", hosts: []string{"a"}}
	old, err := keepCertificate(nil, own, first, now)
	must(t, err)
	for name, c := range map[string]struct {
		authority *ca.Authority
		id        identity
		days      int
		// want has the hosts of a new certificate.
		want []string
	}{
		"good":                    {authority: own, id: first},
		"of another authority":    {authority: newAuthority(t), id: first, want: []string{"a"}},
		"old":                     {authority: own, id: first, days: 250, want: []string{"a"}},
		"for another host":        {authority: own, id: identity{hosts: []string{"b"}}, want: []string{"b"}},
		"for a broker that moved": {authority: own, id: identity{hosts: []string{"b"}, keepsHosts: true}, want: []string{"b", "a"}},
	} {
		got, err := keepCertificate(old, c.authority, c.id, now.AddDate(0, 0, c.days))
		must(t, err)
		chain, err := chainOf(got)
		must(t, err)
		if isNew := !bytes.Equal(got, old); isNew != (c.want != nil) || (isNew && !slices.Equal(chain[0].DNSNames, c.want)) {
			t.Errorf("%s: renewed: %t, for %q", name, isNew, chain[0].DNSNames)
		}
	}
}

func TestOnlyASelfSignedCertificateIsRefusedAsOne(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	otherKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	for name, c := range map[string]struct {
		issuer string
		signer *ecdsa.PrivateKey
		want   string
	}{
		"its own name and key":    {issuer: "kafka", signer: key, want: "is self-signed"},
		"an issuer with its name": {issuer: "kafka", signer: otherKey, want: "it has no ca.crt"},
		"an issuer with its key":  {issuer: "corporate", signer: key, want: "it has no ca.crt"},
	} {
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{Subject: pkix.Name{CommonName: "kafka"}},
			&x509.Certificate{Subject: pkix.Name{CommonName: c.issuer}}, key.Public(), c.signer)
		must(t, err)
		data := entries{"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), "tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})}
		if _, err := parseSource(data, nil, time.Now()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestTheFormerAuthorityStaysTrustedUntilItsTime(t *testing.T) {
	now := time.Now()
	for until, want := range map[string]bool{now.Add(day).Format(time.RFC3339): true, now.Add(-day).Format(time.RFC3339): false, "damaged": true} {
		change := authorityChange{data: entries{formerTrustKey: []byte("former"), formerUntilKey: []byte(until)}, generated: []byte("generated")}
		trust, err := new(keeper).chooseSource(change, source{}, now)
		if err != nil || bytes.Contains(trust, []byte("former")) != want {
			t.Errorf("until %s: clients trust %q: %v", until, trust, err)
		}
	}
}

package main

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"math/big"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"barnabas/internal/security/credentials/keystore"
)

func TestTrustStoreWithANegativeSerialNumber(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(0x7abcde)}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	// Go makes no such certificate. The signature of a trusted one is not checked.
	negative := &x509.Certificate{Raw: bytes.Replace(der, []byte{0x7a, 0xbc, 0xde}, []byte{0xfa, 0xbc, 0xde}, 1)}
	store, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{negative}, "changeit")
	if err != nil {
		t.Fatal(err)
	}
	trusted, err := keystore.Trusted(store, "changeit")
	if err != nil || trusted[0].SerialNumber.Sign() >= 0 {
		t.Fatalf("trusted %v: %v", trusted, err)
	}
}

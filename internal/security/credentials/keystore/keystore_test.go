package keystore

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// stores returns a key and a chain of two certificates in each format.
func stores() map[string][]byte {
	caKey := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "ca"}}
	ca = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey))))
	leaf := must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, &x509.Certificate{Subject: pkix.Name{CommonName: "leaf"}}, ca, key.Public(), caKey))))
	block := func(label string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}) }
	chain := slices.Concat(block("CERTIFICATE", ca.Raw), block("CERTIFICATE", leaf.Raw))
	plain := must(x509.MarshalPKCS8PrivateKey(key))
	store := jks.New()
	java := new(bytes.Buffer)
	must(0, store.SetPrivateKeyEntry("key", jks.PrivateKeyEntry{PrivateKey: plain,
		CertificateChain: []jks.Certificate{{Type: "X.509", Content: leaf.Raw}, {Type: "X.509", Content: ca.Raw}}}, []byte("hunter2")))
	must(0, store.SetTrustedCertificateEntry("ca", jks.TrustedCertificateEntry{Certificate: jks.Certificate{Type: "X.509", Content: ca.Raw}}))
	must(0, store.Store(java, []byte("hunter2")))
	return map[string][]byte{
		"PEM":             slices.Concat(block("PRIVATE KEY", plain), chain),
		"PEM on one line": bytes.ReplaceAll(slices.Concat(chain, block("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(key)))), []byte("\n"), []byte(" ")),
		"encrypted PEM":   slices.Concat(block("ENCRYPTED PRIVATE KEY", must(pkcs8.MarshalPrivateKey(key, []byte("hunter2"), nil))), chain),
		"PKCS#12":         must(pkcs12.Modern.Encode(key, ca, []*x509.Certificate{leaf, ca}, "hunter2")),
		"JKS":             java.Bytes(),
	}
}

func TestFormats(t *testing.T) {
	for name, data := range stores() {
		identity, err := Identity(data, "hunter2", "")
		if err != nil || identity.Leaf.Subject.CommonName != "leaf" || len(identity.Certificate) != 2 {
			t.Errorf("%s: %d certificates, %v", name, len(identity.Certificate), err)
		}
		if trusted, err := Trusted(data, "hunter2"); err != nil || len(trusted) < 2 {
			t.Errorf("%s: %d trusted, %v", name, len(trusted), err)
		}
		if _, err := Trusted(data, ""); (err != nil) != (name == "PKCS#12") {
			t.Errorf("%s without a password: %v", name, err)
		}
		_, err = Identity(data, "hunter3", "")
		if !strings.HasPrefix(name, "PEM") && (err == nil || !strings.Contains(err.Error(), "password is wrong") || strings.Contains(err.Error(), "hunter")) {
			t.Errorf("%s with a wrong password: %v", name, err)
		}
		if _, err := Identity(data[:len(data)-40], "hunter2", ""); err == nil {
			t.Errorf("%s: a truncated store is accepted", name)
		}
	}
}

func TestClientChoosesTheKeyWhoseIssuerTheServerAccepts(t *testing.T) {
	store := jks.New()
	certificates := map[string]*x509.Certificate{}
	for alias, password := range map[string]string{"aaa": "hunter2", "bbb": "another", "cli": "hunter2"} {
		key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
		template := &x509.Certificate{Subject: pkix.Name{CommonName: alias}}
		certificates[alias] = must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))))
		must(0, store.SetPrivateKeyEntry(alias, jks.PrivateKeyEntry{PrivateKey: must(x509.MarshalPKCS8PrivateKey(key)),
			CertificateChain: []jks.Certificate{{Type: "X.509", Content: certificates[alias].Raw}}}, []byte(password)))
	}
	data := new(bytes.Buffer)
	must(0, store.Store(data, []byte("hunter2")))
	request := tls.CertificateRequestInfo{AcceptableCAs: [][]byte{certificates["cli"].RawSubject}, Version: tls.VersionTLS13,
		SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256}}
	all := must(Identities(data.Bytes(), "hunter2", ""))
	if len(all) != 2 || request.SupportsCertificate(&all[0]) == nil || request.SupportsCertificate(&all[1]) != nil {
		t.Errorf("%d keys, of which the second must be the accepted one", len(all))
	}
	if first := must(Identity(data.Bytes(), "hunter2", "")); !first.Leaf.Equal(certificates["aaa"]) {
		t.Errorf("a server would present %v", first.Leaf.Subject)
	}
	if _, err := Trusted(certificates["cli"].Raw, ""); !errors.Is(err, errFormat) {
		t.Errorf("a DER certificate as a trust store: %v", err)
	}
}

func TestPEMThatPowerShellHasSavedIsRead(t *testing.T) {
	data := []byte("\xff\xfe")
	for _, c := range bytes.ReplaceAll(stores()["PEM"], []byte("\n"), []byte("\r\n")) {
		data = append(data, c, 0)
	}
	path := filepath.Join(t.TempDir(), "node.pem")
	must(0, os.WriteFile(path, data, 0o600))
	if identity, err := Identity(must(ReadFile(path)), "", ""); err != nil || len(identity.Certificate) != 2 {
		t.Errorf("%d certificates, %v", len(identity.Certificate), err)
	}
}

func TestContentInPlaceOfAPathIsNotQuoted(t *testing.T) {
	for _, path := range []string{"data:text/plain;base64,/u3+7Q", "-----BEGIN PRIVATE KEY-----/u3+7Q"} {
		if _, err := ReadFile(path); err == nil || strings.Contains(err.Error(), "u3+7Q") {
			t.Errorf("the error is %v", err)
		}
	}
}

// tripleDESKeyPEM is from "openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES", with the password "hünter2".
const tripleDESKeyPEM = `-----BEGIN ENCRYPTED PRIVATE KEY-----
MIGxMBwGCiqGSIb3DQEMAQMwDgQIEryBHya4EWwCAggABIGQZeZrdg3HMrOGPMAO
VwuE77n6pD+kkg+ldmPQ5iocZmyEYavOnca8yxC2d3Yq6DbowO0moSzhg9Yi9Xd0
Vm026U2NDZqYnux5gpo0Obt5dlOzlVWGzP6uRaPVmguaFq7Y3STpY8EAf0eJO3xj
MWvii59gvqF4GkUri8WVZ+shUC0SR7JkJ+df5s1mapJAmS3R
-----END ENCRYPTED PRIVATE KEY-----`

func TestKeyEncryptedWithTripleDES(t *testing.T) {
	password := "hünter2"
	key, _, err := decodePEM([]byte(tripleDESKeyPEM), &password)
	if err != nil {
		t.Fatal(err)
	}
	public := must(x509.MarshalPKIXPublicKey(key.(*ecdsa.PrivateKey).Public()))
	if got := fmt.Sprintf("%.8x", sha256.Sum256(public)); got != "1b8a3bb8c300a650" {
		t.Errorf("the hash of the public key starts with %s", got)
	}
	password = "hunter2"
	if _, _, err := decodePEM([]byte(tripleDESKeyPEM), &password); err == nil || !strings.Contains(err.Error(), "password is wrong") {
		t.Errorf("with a wrong password: %v", err)
	}
}

func FuzzStores(f *testing.F) {
	f.Add([]byte(tripleDESKeyPEM))
	for _, data := range stores() {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if identity, err := Identity(data, "", "hunter2"); err == nil && identity.Leaf == nil {
			t.Error("an identity without a certificate")
		}
		if trusted, err := Trusted(data, ""); err == nil && len(trusted) == 0 {
			t.Error("a trust store without a certificate")
		}
	})
}

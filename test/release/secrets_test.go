package release

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/test/kit"
)

// TestReleasedSecretsAreKept gives the Secrets that the release has generated for the Helm chart to the tree's
// kubernetes-secrets, with one more service. It may renew certificates, as it does once they are old enough.
func TestReleasedSecretsAreKept(t *testing.T) {
	t.Parallel()
	b := binary(t)
	const services = "connect,schema-registry,rest-proxy,console,backup"
	eachReleaseInParallel(t, since("0.5"), func(t *testing.T, r release) {
		archive := r.file("secrets.tar.gz")
		if recording() {
			recordSecrets(t, b, archive, services)
		}
		dir := t.TempDir()
		unpack(t, archive, dir)
		var released secrets
		data, err := os.ReadFile(filepath.Join(dir, secretsFile))
		check(t, err)
		check(t, json.Unmarshal(data, &released))
		authorities := released.authorities(t)
		want := released.describe(t, authorities)
		password := released["k-logins"].Data["barnabas-standby"]
		if len(password) == 0 {
			t.Fatal("the archive has no password of the standby")
		}

		kept := keepSecrets(t, b, released, services+",standby")
		got := kept.describe(t, authorities)
		if gone := without(want, got); len(gone) > 0 {
			t.Errorf("removed or changed since the release:\n%s", strings.Join(gone, "\n"))
		}
		added := kept["k-standby-credentials"].Data
		if issuer := issuerOf(leafOf(t, added["server.pem"]), authorities); issuer != "clients.pem" {
			t.Errorf("the new service has a certificate of %s; want one of the release's clients.pem", issuer)
		}
		if login := string(added["sasl.jaas.config"]); !strings.Contains(login, `"`+string(password)+`"`) {
			t.Errorf("the new service logs in with %s; want the release's password", login)
		}
	})
}

const secretsFile = "secrets.json"

func recordSecrets(t *testing.T, b *kit.Barnabas, archive, services string) {
	var passwords secret
	passwords.Metadata.ResourceVersion = "1"
	passwords.Data = map[string][]byte{alice.user: []byte(alice.password)}
	data, err := json.MarshalIndent(keepSecrets(t, b, secrets{"passwords": passwords}, services), "", " ")
	check(t, err)
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, secretsFile), data, 0o644))
	pack(t, archive, dir, secretsFile)
}

// authorities returns the certificates of the two generated authorities, by their keys in the Secret.
func (s secrets) authorities(t *testing.T) map[string]*x509.Certificate {
	authorities := map[string]*x509.Certificate{}
	for _, key := range []string{"nodes.pem", "clients.pem"} {
		authorities[key] = leafOf(t, s["k-authorities"].Data[key])
	}
	return authorities
}

// leafOf returns the first certificate of a key store, which must have that certificate's private key.
func leafOf(t *testing.T, keyStore []byte) *x509.Certificate {
	pair, err := tls.X509KeyPair(keyStore, keyStore)
	check(t, err)
	return pair.Leaf
}

// issuerOf looks only at the signature, so it does not depend on the date.
func issuerOf(c *x509.Certificate, authorities map[string]*x509.Certificate) string {
	for key, authority := range authorities {
		if c.CheckSignatureFrom(authority) == nil {
			return key
		}
	}
	return "an unknown authority"
}

var (
	pemBlock = regexp.MustCompile(`(?s)-----BEGIN ([A-Z ]+)-----(.*?)-----END [A-Z ]+-----`)
	// pemFiller matches the line breaks of a block, also in a properties file.
	pemFiller = regexp.MustCompile(`\\n|[\\\s]`)
)

// describe lists every line of every entry. In place of a PEM block it has what a renewal keeps.
func (s secrets) describe(t *testing.T, authorities map[string]*x509.Certificate) (facts []string) {
	for name, content := range s {
		for key, value := range content.Data {
			if strings.HasSuffix(key, ".pem") {
				leafOf(t, value)
			}
			text := pemBlock.ReplaceAllStringFunc(string(value), func(block string) string { return describeBlock(t, block, authorities) })
			for line := range strings.Lines(text) {
				facts = append(facts, fmt.Sprintf("%s %s: %s", name, key, strings.TrimSpace(line)))
			}
		}
	}
	return slices.Sorted(slices.Values(facts))
}

func describeBlock(t *testing.T, block string, authorities map[string]*x509.Certificate) string {
	m := pemBlock.FindStringSubmatch(block)
	if m[1] != "CERTIFICATE" {
		return m[1]
	}
	der, err := base64.StdEncoding.DecodeString(pemFiller.ReplaceAllString(m[2], ""))
	check(t, err)
	c, err := x509.ParseCertificate(der)
	check(t, err)
	if c.IsCA {
		return fmt.Sprintf("the authority %s with the key %x", c.Subject, sha256.Sum256(c.RawSubjectPublicKeyInfo))
	}
	return fmt.Sprintf("a certificate of %s for %s %s, signed by %s", c.Subject, c.DNSNames, c.IPAddresses, issuerOf(c, authorities))
}

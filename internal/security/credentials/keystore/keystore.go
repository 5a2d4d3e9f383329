package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"barnabas/internal/base/textfile"
)

// maxFileSize is far above any real store; the JDK's trust store has about 200 KB.
const maxFileSize = 16 << 20

var (
	errPassword = errors.New("the password is wrong or the store is damaged")
	errFormat   = errors.New("the content is not PEM in UTF-8, PKCS#12 or JKS")
	errNoKey    = errors.New("the store has no private key")
	errInline   = errors.New("the value must be the path of a file, and not its content")
)

// Inline reports whether a text that should be a path is the content of a store: PEM, or a data URL as
// Confluent Cloud takes it. No message may quote such a text.
func Inline(path string) bool {
	return strings.Contains(path, "-----BEGIN") || strings.Contains(path, ";base64,")
}

// ReadFile reads a store of at most 16 MiB. A file with a byte-order mark is text, and is returned as UTF-8.
func ReadFile(path string) ([]byte, error) {
	if Inline(path) {
		return nil, errInline
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if len(data) > maxFileSize {
		err = fmt.Errorf("%s is larger than %d bytes", path, maxFileSize)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	data, err = textfile.Convert(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, nil
}

// Identity returns the first of a store's Identities, which is the one that a server presents.
func Identity(data []byte, storePassword, keyPassword string) (tls.Certificate, error) {
	all, err := Identities(data, storePassword, keyPassword)
	if err != nil {
		return tls.Certificate{}, err
	}
	return all[0], nil
}

// Identities returns a store's private keys with their certificate chains, at least one. An empty
// keyPassword means storePassword. Only a JKS store can have several, which are ordered by alias.
// A client offers the first whose issuer the server accepts, as in Java.
func Identities(data []byte, storePassword, keyPassword string) (all []tls.Certificate, err error) {
	defer recoverDamaged(&err)
	if keyPassword == "" {
		keyPassword = storePassword
	}
	var key any
	var certificates []*x509.Certificate
	switch {
	case isJKS(data):
		return jksIdentities(data, storePassword, keyPassword)
	case isPKCS12(data):
		key, certificates, err = pkcs12Identity(data, storePassword)
	case isPEM(data):
		key, certificates, err = decodePEM(data, &keyPassword)
	default:
		err = errFormat
	}
	if err != nil {
		return nil, err
	}
	identity, err := chainFor(key, certificates)
	return []tls.Certificate{identity}, err
}

// Trusted returns the certificates of a trust store. As in Java, a JKS store can be read
// without its password, which skips the integrity check.
func Trusted(data []byte, password string) (certificates []*x509.Certificate, err error) {
	defer recoverDamaged(&err)
	switch {
	case isJKS(data):
		certificates, err = jksTrusted(data, password)
	case isPKCS12(data):
		certificates, err = pkcs12.DecodeTrustStore(data, password)
		if err != nil {
			// A key store may serve as a trust store too.
			if _, all, again := pkcs12Identity(data, password); again == nil {
				return all, nil
			}
			err = pkcs12Error(err)
		}
	case isPEM(data):
		_, certificates, err = decodePEM(data, nil)
	default:
		err = errFormat
	}
	if err == nil && len(certificates) == 0 {
		err = errors.New("the store has no certificate")
	}
	return certificates, err
}

// recoverDamaged turns a panic into an error: the decoding libraries do not check every
// length in encrypted keys.
func recoverDamaged(err *error) {
	if recover() != nil {
		*err = errors.New("the store is damaged")
	}
}

// isPKCS12 recognizes an ASN.1 sequence with a long or indefinite length, other than a DER certificate.
func isPKCS12(data []byte) bool {
	if len(data) < 2 || data[0] != 0x30 || data[1] < 0x80 {
		return false
	}
	_, err := x509.ParseCertificate(data)
	return err != nil
}

func pkcs12Identity(data []byte, password string) (any, []*x509.Certificate, error) {
	key, first, others, err := pkcs12.DecodeChain(data, password)
	if err != nil {
		return nil, nil, pkcs12Error(err)
	}
	return key, append([]*x509.Certificate{first}, others...), nil
}

func pkcs12Error(err error) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return errPassword
	}
	if strings.Contains(err.Error(), "exactly one key bag") { // the library has no variable for this error
		return errors.New("a PKCS#12 store must hold only one key; copy the right one with keytool -importkeystore -srcalias")
	}
	return err
}

// chainFor finds the key's certificate and its issuers. A store may hold them in any order
// and beside unrelated certificates.
func chainFor(key any, certificates []*x509.Certificate) (tls.Certificate, error) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return tls.Certificate{}, errNoKey
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	i := slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if i < 0 {
		return tls.Certificate{}, errors.New("no certificate matches the private key")
	}
	identity := tls.Certificate{PrivateKey: key, Leaf: certificates[i]}
	for i >= 0 {
		current := certificates[i]
		identity.Certificate = append(identity.Certificate, current.Raw)
		certificates = slices.DeleteFunc(certificates, current.Equal)
		i = slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, current.RawIssuer) })
	}
	return identity, nil
}

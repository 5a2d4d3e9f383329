package keystore

import (
	"bytes"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}) }

func loadJKS(data []byte, password string) (jks.KeyStore, error) {
	store := jks.New(jks.WithOrderedAliases())
	end, ok := jksEntriesEnd(data)
	if !ok {
		return store, errors.New("the JKS store is truncated or damaged")
	}
	if password == "" {
		// The library always checks the digest, so give it that of the empty password.
		digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), data[:end]))
		data = slices.Concat(data[:end], digest[:])
	}
	latin1, err := jksPassword(password)
	if err != nil {
		return store, err
	}
	if store.Load(bytes.NewReader(data), latin1) != nil {
		return store, errPassword
	}
	return store, nil
}

// jksPassword encodes a password for the library, which takes one byte per character.
func jksPassword(password string) (latin1 []byte, err error) {
	for _, r := range password {
		if r > 0xff {
			return nil, errors.New("JKS passwords must be within ISO-8859-1; convert the store to PKCS#12")
		}
		latin1 = append(latin1, byte(r))
	}
	return latin1, nil
}

// jksEntriesEnd checks that every length in a store lies within the data, because the
// library allocates whatever a length says. It returns the offset of the digest.
func jksEntriesEnd(data []byte) (end int, ok bool) {
	rest := data
	ok = true
	take := func(n uint64) (taken []byte) {
		ok = ok && n <= uint64(len(rest))
		if ok {
			taken = rest[:n]
			rest = rest[n:]
		}
		return taken
	}
	number := func(size uint64) (n uint64) {
		for _, b := range take(size) {
			n = n<<8 | uint64(b)
		}
		return n
	}
	take(4) // magic
	version := number(4)
	for entries := number(4); ok && entries > 0; entries-- {
		const privateKeyTag = 1
		tag := number(4)
		certificates := uint64(1)
		take(number(2) + 8) // alias and creation time
		if tag == privateKeyTag {
			take(number(4))
			certificates = number(4)
		}
		for ; ok && certificates > 0; certificates-- {
			if version == 2 {
				take(number(2)) // certificate type
			}
			take(number(4))
		}
	}
	return len(data) - len(rest), ok && len(rest) >= sha1.Size
}

// jksIdentities fails if the first key is unusable. It leaves out further keys that are, such as those with another password.
func jksIdentities(data []byte, storePassword, keyPassword string) (all []tls.Certificate, err error) {
	store, err := loadJKS(data, storePassword)
	if err != nil {
		return nil, err
	}
	for _, alias := range store.Aliases() {
		if !store.IsPrivateKeyEntry(alias) {
			continue
		}
		identity, err := jksIdentity(store, alias, keyPassword)
		if err == nil {
			all = append(all, identity)
		} else if all == nil {
			return nil, err
		}
	}
	if all == nil {
		return nil, errNoKey
	}
	return all, nil
}

func jksIdentity(store jks.KeyStore, alias, keyPassword string) (identity tls.Certificate, err error) {
	latin1, err := jksPassword(keyPassword)
	if err != nil {
		return identity, err
	}
	entry, err := store.GetPrivateKeyEntry(alias, latin1)
	if err != nil {
		return identity, errors.New("the key's password is wrong")
	}
	key, err := parseKey("PRIVATE KEY", entry.PrivateKey, "")
	if err != nil {
		return identity, err
	}
	chain, err := parseCertificates(entry.CertificateChain)
	if err != nil {
		return identity, err
	}
	return chainFor(key, chain)
}

// jksTrusted returns the trusted entries and, as Java does, each key's own certificate.
func jksTrusted(data []byte, password string) ([]*x509.Certificate, error) {
	store, err := loadJKS(data, password)
	if err != nil {
		return nil, err
	}
	var trusted []jks.Certificate
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			trusted = append(trusted, entry.Certificate)
		} else if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			trusted = append(trusted, chain[0])
		}
	}
	// Go rejects some old roots in the JDK's own store, which must not disable the rest.
	parsed, err := parseCertificates(trusted)
	if len(parsed) > 0 {
		err = nil
	}
	return parsed, err
}

// parseCertificates returns the valid certificates and an error for the others.
func parseCertificates(encoded []jks.Certificate) (parsed []*x509.Certificate, failed error) {
	for _, c := range encoded {
		if certificate, err := x509.ParseCertificate(c.Content); err != nil {
			failed = err
		} else {
			parsed = append(parsed, certificate)
		}
	}
	return parsed, failed
}

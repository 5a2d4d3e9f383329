package secure

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/credentials/keystore"
)

const (
	authorityKeyFile   = "ca-key.pem"
	clientKeyStoreFile = "client.pem"
	serverFile         = "server.properties"
)

// holder is a node, a client or the services, with a directory in a Dir.
type holder struct {
	id                   int // 0 unless it is a node
	keyStore, trustStore string
	certificate          *x509.Certificate
}

// holders returns the clients, and then the nodes by id.
func (d Dir) holders() ([]holder, error) {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return nil, err
	}
	var list []holder
	for _, entry := range entries {
		sub := Dir(d.File(entry.Name()))
		if info, err := os.Stat(string(sub)); err == nil && !info.IsDir() {
			continue
		}
		h := holder{trustStore: sub.File(TrustFile)}
		kind, name, _ := strings.Cut(entry.Name(), "-")
		switch id, _ := strconv.Atoi(name); {
		case kind == "node" && id > 0 && name == strconv.Itoa(id):
			h.id = id
			h.keyStore = sub.File(KeyStoreFile)
		case kind == "client" && name != "":
			h.keyStore = sub.File(clientKeyStoreFile)
		case entry.Name() == servicesDir:
			h.keyStore = sub.File(servicesKeyStoreFile)
		default:
			continue
		}
		data, err := keystore.ReadFile(h.keyStore)
		if errors.Is(err, fs.ErrNotExist) && !h.isNode() {
			continue // a directory of the user's own
		}
		if err != nil {
			return nil, err
		}
		identity, err := keystore.Identity(data, "", "")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", h.keyStore, err)
		}
		h.certificate = identity.Leaf
		list = append(list, h)
	}
	sorting.SortStableFunc(list, func(a, b holder) int { return cmp.Compare(a.id, b.id) })
	if !slices.ContainsFunc(list, holder.isNode) {
		return nil, fmt.Errorf("%s has no directory node-N: give --dir what barnabas secure wrote, or copy the nodes' directories back into it", d)
	}
	return list, nil
}

func (h holder) isNode() bool { return h.id > 0 }

func (h holder) signedBy(authority *x509.Certificate) bool {
	return h.certificate.CheckSignatureFrom(authority) == nil
}

func readTrusted(path string) ([]*x509.Certificate, error) {
	data, err := keystore.ReadFile(path)
	if err != nil {
		return nil, err
	}
	trusted, err := keystore.Trusted(data, "")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return trusted, nil
}

// authorityOf returns the authority that signed a holder's certificate. Signing with that one
// is safe at every step of a change of authority.
func (s *session) authorityOf(h holder) (*ca.Authority, error) {
	trusted, err := readTrusted(s.dir.File(TrustFile))
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(trusted, h.signedBy)
	if i < 0 {
		return nil, fmt.Errorf("no authority in %s has signed %s: renew it where it was issued", s.dir.File(TrustFile), h.keyStore)
	}
	return s.loadAuthority(trusted[i])
}

// loadAuthority finds the key of an authority that is still valid.
func (s *session) loadAuthority(certificate *x509.Certificate) (*ca.Authority, error) {
	if time.Now().After(certificate.NotAfter) {
		return nil, fmt.Errorf("the authority %q expired on %s: replace it with %s", certificate.Subject.CommonName, day(certificate.NotAfter), s.stepCommand(stepTrust))
	}
	paths, err := s.keyFiles()
	if err != nil {
		return nil, err
	}
	var failures error
	for _, path := range paths {
		data, err := keystore.ReadFile(path)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		authority, err := ca.Load(data)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", path, err))
		} else if authority.Certificate.Equal(certificate) {
			return authority, nil
		}
	}
	return nil, errors.Join(failures, fmt.Errorf("the key of the authority %q is not in %s: name its file with --authority-key. If it is lost, replace the authority with %s",
		certificate.Subject.CommonName, cmp.Or(s.set.Get("authority-key"), string(s.dir)), s.stepCommand(stepTrust)))
}

// keyFiles returns the files that may hold the key of an authority.
func (s *session) keyFiles() (paths []string, err error) {
	if s.set.Has("authority-key") {
		return []string{s.set.Get("authority-key")}, nil
	}
	entries, err := os.ReadDir(string(s.dir))
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "ca-key") && strings.HasSuffix(entry.Name(), ".pem") {
			paths = append(paths, s.dir.File(entry.Name()))
		}
	}
	return paths, err
}

// notAfter returns the end of a new certificate, and warns once if the authority ends earlier.
func (s *session) notAfter(authority *ca.Authority) time.Time {
	wanted := time.Now().AddDate(0, 0, s.days)
	end := authority.Certificate.NotAfter
	if wanted.Before(end) {
		return wanted
	}
	warning := fmt.Sprintf("WARNING: The authority %q expires on %s, and so do the certificates that it signs. Before then, replace it with:\n\n  %s\n\n",
		authority.Certificate.Subject.CommonName, day(end), s.stepCommand(stepTrust))
	if !strings.Contains(s.out.String(), warning) {
		s.out.WriteString(warning)
	}
	return end
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }

package secure

import (
	"crypto/rand"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/security/preset"
)

// Names of files in a Dir.
const (
	TrustFile = "ca.pem"
	// ClientFile is written last, so it marks a complete Dir.
	ClientFile     = "admin.properties"
	HTTPClientFile = "admin-http.properties"
)

// Names of files in a node's directory, which also has a TrustFile.
const (
	KeyStoreFile = "node.pem"
	ScramFile    = "admin.scram"
	UsersFile    = "http-users.properties"
	listenerFile = "admin-listener.properties"
)

// AuditFile is the name of a node's audit log, which is beside its log directories.
const AuditFile = "audit.log"

// Dir is the absolute path of the directory with a cluster's credentials.
type Dir string

// File returns the path of a file in d.
func (d Dir) File(name string) string { return filepath.Join(string(d), name) }

// NodeFile returns the path of a node's file.
func (d Dir) NodeFile(id int, name string) string {
	return filepath.Join(string(d), fmt.Sprint("node-", id), name)
}

// InternalOffset is added to a node's client port to give that of its listener INTERNAL.
const InternalOffset = 2

// Listeners returns the value of listeners for a node with the given client port.
func Listeners(host string, port int, controller bool) string {
	at := func(offset int) string { return net.JoinHostPort(host, strconv.Itoa(port+offset)) }
	list := "CLIENT://" + at(0) + ",INTERNAL://" + at(InternalOffset)
	if controller {
		list += ",CONTROLLER://" + at(1)
	}
	return list
}

// NodeSettings returns the security settings of a node that has Listeners.
func (d Dir) NodeSettings(id int) map[string]string {
	return preset.NodeSettings(d.NodeFile(id, KeyStoreFile), d.NodeFile(id, TrustFile), d.NodeFile(id, listenerFile))
}

// HTTPSettings returns the settings of an HTTPS listener with a node's certificate and the user admin.
func (d Dir) HTTPSettings(id int) map[string]string {
	return preset.HTTPSettings(d.NodeFile(id, KeyStoreFile), d.NodeFile(id, UsersFile))
}

// file is a file that Create writes.
type file struct {
	path    string
	content []byte
	mode    fs.FileMode
}

// Create writes an authority, the user admin with a random password, and the credentials of a
// node for each host. servers is the clients' bootstrap.servers.
func (d Dir) Create(hosts []string, servers string, days int) error {
	now := time.Now()
	password := rand.Text()
	authority, err := preset.NewAuthority(now)
	if err != nil {
		return err
	}
	files := []file{{d.File(TrustFile), authority.CertPEM, 0o644}, {d.File(authorityKeyFile), authority.KeyStore(), 0o600}}
	for i, host := range hosts {
		id := i + 1
		pair, err := authority.Issue(pkix.Name{CommonName: preset.NodeName}, nodeNames(host), now.AddDate(0, 0, days))
		if err != nil {
			return err
		}
		files = append(files, file{
			path:    d.NodeFile(id, TrustFile),
			content: authority.CertPEM,
			mode:    0o644,
		}, file{
			path:    d.NodeFile(id, KeyStoreFile),
			content: pair.KeyStore(),
			mode:    0o600,
		},
			file{path: d.NodeFile(id, UsersFile), content: []byte("admin=" + password + "\n"), mode: 0o600},
			file{path: d.NodeFile(id, listenerFile), content: preset.FormatProperties(d.HTTPSettings(id)), mode: 0o644},
			file{path: d.NodeFile(id, ScramFile), content: []byte(preset.Mechanism + "=[name=admin,password=" + password + "]\n"), mode: 0o600})
	}
	for _, f := range append(files, d.clientFiles(servers, password)...) {
		if err := createFile(f.path, f.content, f.mode); err != nil {
			return err
		}
	}
	return nil
}

// nodeNames returns the alternative names of a node's certificate.
func nodeNames(host string) []string {
	return slices.Compact(sorting.Sorted(slices.Values([]string{host, "localhost", "127.0.0.1"})))
}

func (d Dir) clientFiles(servers, password string) []file {
	trust := d.File(TrustFile)
	settings := preset.ClientSettings(servers, preset.Admin, password)
	settings["ssl.truststore.location"] = trust
	return []file{
		// librdkafka's tools read no escapes.
		{d.File("admin-librdkafka.properties"), fmt.Appendf(nil, "bootstrap.servers=%s\nsecurity.protocol=SASL_SSL\nssl.ca.location=%s\n"+
			"sasl.mechanisms=%s\nsasl.username=admin\nsasl.password=%s\n", servers, trust, preset.Mechanism, password), 0o600},
		{d.File(HTTPClientFile), preset.FormatProperties(preset.HTTPClientSettings(trust, preset.Admin, password)), 0o600},
		{d.File(ClientFile), preset.FormatProperties(settings), 0o600},
	}
}

// createFile writes a file that must not exist.
func createFile(path string, content []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

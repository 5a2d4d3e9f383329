package postgres

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestTLS(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	root := filepath.Join(t.TempDir(), "root.pem")
	check(t, os.WriteFile(root, public, 0o600))

	// The server writes its own file, because it accepts only a key that it owns.
	db := server(t)
	_, err = db.SQL(db.Name, fmt.Sprintf("copy (select unnest(string_to_array('%s%s', E'\\n'))) to program 'umask 077; cat > both.pem'",
		public, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	check(t, err)
	db.Settings = append(db.Settings, "ssl=on", "ssl_cert_file=both.pem", "ssl_key_file=both.pem")
	check(t, db.Restart())

	k := run(t, db, oneTable, "database.sslmode=verify-full", "database.sslrootcert="+root)
	k.untilStreaming()
	check(t, k.Poll(t.Context(), k.source)) // a read that times out must leave the connection usable
	k.sql("insert into a values (2)")
	k.expect("a r 1; a c 2")
	if got := k.sql("select ssl from pg_stat_ssl join pg_stat_replication using (pid)"); got != "t" {
		t.Errorf("TLS of the replication connection: %q", got)
	}
	delete(k.config, "database.sslrootcert")
	if err := k.open(); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("an unknown issuer gives %v", err)
	}
}

package jdbc

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/test/kit"
)

func TestSinkIsStrictOnAServerThatIsNot(t *testing.T) {
	row := newShape(field("s", connect.String, true), field("n", connect.Int32, true), field("d", connect.Float64, true))
	record := func(s string, n int, d float64) connect.Record {
		return connect.Record{Value: row.of(s, n, connect.Float64Value(d))}
	}
	onEach(t, func(d db) {
		mode := d.sql("SELECT @@global.sql_mode")
		d.Cleanup(func() { d.sql("SET GLOBAL sql_mode = '" + mode + "'") })
		d.sql("CREATE TABLE t (s varchar(5), n tinyint, d decimal(5,2)); CREATE TABLE m (s varchar(5), n tinyint, d decimal(5,2)) ENGINE=MyISAM")
		for _, lax := range []string{"NO_ENGINE_SUBSTITUTION", map[string]string{"mariadb": "EMPTY_STRING_IS_NULL"}[d.server.Kind]} {
			d.sql("DELETE FROM t; DELETE FROM m; SET GLOBAL sql_mode = '" + lax + "'")
			for _, table := range []string{"t", "m"} {
				s := d.openSink("table.name.format=" + table)
				s.worker.Tolerate = true
				s.put(record("", 1, 1.5), record("abcdefghij", 1, 1), record("a", 300, 1), record("a", 1, 123456.78))
				d.expect("SELECT DISTINCT * FROM "+table, "|1|1.50")
				if len(s.worker.Rejected) != 3 {
					d.Errorf("rejected %v", s.worker.Rejected)
				}
			}
		}
	}, "mariadb", "mysql")
}

func TestServerWithoutECDHEIsReachedUnlessItMustBeVerified(t *testing.T) {
	server, err := kit.StartMariaDB(t)
	if err != nil {
		t.Fatal(err)
	}
	d := db{T: t, server: server, name: server.Name}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	d.must(err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	template.Subject.CommonName = "server"
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	d.must(err)
	file := filepath.Join(t.TempDir(), "server.pem")
	d.must(os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})...), 0o600))
	server.Settings = []string{"ssl-cert=" + file, "ssl-key=" + file, "tls-version=TLSv1.2", "ssl-cipher=DHE-RSA-AES128-GCM-SHA256:AES128-GCM-SHA256"}
	d.must(server.Restart())
	got := showFields(d.read(1, "topic.prefix=p", "query=SHOW SESSION STATUS LIKE 'Ssl_cipher'")[0].Value)
	if got != "STRING Ssl_cipher, STRING AES128-GCM-SHA256" {
		t.Errorf("got %s", got)
	}
	_, err = d.plan(1, "mode=bulk", "connection.sslMode=VERIFY_CA", "connection.serverSslCert="+file)
	d.expectError(err, true, "ECDHE", "ssl_cipher")
}

func TestReadOnlyConnectionWritesNothing(t *testing.T) {
	onEach(t, func(d db) {
		d.sql(items + "INSERT INTO t VALUES (1, 'a')")
		worker := new(connectortest.Source)
		source := d.openSource(worker, "mode=bulk", "topic.prefix=p", "query=DELETE FROM t RETURNING id", "connection.readOnly=true",
			"transaction.isolation.mode=REPEATABLE_READ")
		err := worker.PollUntil(d.Context(), source, func() bool { return len(worker.Records) > 0 })
		d.expectError(err, false, "read-only")
	}, "postgresql")
}

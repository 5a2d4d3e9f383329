package kit

import (
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed iceberg/pom.xml
var icebergPOM []byte

//go:embed iceberg/Catalog.java
var icebergCatalogSource []byte

// InstallIceberg fetches Apache Iceberg's jars with Maven and returns their directory. It is also
// the plugin directory of Apache's Iceberg sink.
func InstallIceberg() (string, error) {
	return installed([]string{"iceberg", fmt.Sprintf("%.4x", sha256.Sum256(icebergPOM))}, func(dir string) error {
		return errors.Join(os.WriteFile(filepath.Join(dir, "pom.xml"), icebergPOM, 0o644),
			commands(dir, []string{"mvn", "-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory=lib"}))
	}, "lib")
}

// InstallLakeReaders is InstallPython for pyiceberg, pyarrow, and DuckDB with its extensions.
func InstallLakeReaders() (string, error) {
	return installPython("pyiceberg[pyarrow]==0.12.0", "duckdb==2.0.0", "duckdb-extension-avro==2.0.0",
		"duckdb-extension-iceberg==2.0.0", "duckdb-extension-httpfs==2.0.0")
}

// RunLakeReaders runs a Python program in the environment of InstallLakeReaders and returns its
// standard output. A non-zero exit is an error.
func RunLakeReaders(program string, args ...string) (string, error) {
	python, err := InstallLakeReaders()
	if err != nil {
		return "", err
	}
	cmd := exec.Command(python, append([]string{"-"}, args...)...)
	cmd.Stdin = strings.NewReader(program)
	cmd.Env = append(os.Environ(), NoAWSLookups()...)
	out, err := Run(cmd)
	if err == nil && out.Exit != 0 {
		err = fmt.Errorf("python: exit %d: %s", out.Exit, out.Stderr)
	}
	return out.Stdout, err
}

// IcebergCatalog is Apache Iceberg's REST catalog, with its state in SQLite.
type IcebergCatalog struct{ httpServer }

// StartIcebergCatalog runs a catalog in dir. New tables are stored below warehouse, a file:// or
// s3:// URL. The S3 server may be nil if no table is on S3. The process is killed when the test ends.
func StartIcebergCatalog(t Test, dir, warehouse string, s3 *MinIO) (*IcebergCatalog, error) {
	lib, err := InstallIceberg()
	if err != nil {
		return nil, err
	}
	jars := filepath.Join(lib, "*")
	classes, err := installed([]string{"iceberg-catalog", fmt.Sprintf("%.4x", sha256.Sum256(icebergCatalogSource))}, func(dir string) error {
		return errors.Join(os.WriteFile(filepath.Join(dir, "Catalog.java"), icebergCatalogSource, 0o644),
			commands(dir, []string{"javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, "Catalog.java"}))
	}, ".")
	if err != nil {
		return nil, err
	}
	ports, err := FreePorts(1)
	if err != nil {
		return nil, err
	}
	command := append(append([]string{"java", "-Xmx1g"}, fastStart...), "-cp", classes+":"+jars, "Catalog", fmt.Sprint(ports[0]),
		"uri=jdbc:sqlite:"+filepath.Join(dir, "catalog.db"), "warehouse="+warehouse, "jdbc.schema-version=V1", "clients=1")
	if s3 != nil {
		command = append(command, "io-impl=org.apache.iceberg.io.ResolvingFileIO", "s3.endpoint="+s3.URL, "s3.path-style-access=true",
			"client.region="+MinIORegion, "s3.access-key-id="+MinIOAccessKey, "s3.secret-access-key="+MinIOSecretKey)
	}
	c := &IcebergCatalog{httpServer{URL: fmt.Sprint("http://127.0.0.1:", ports[0]), health: "/v1/config",
		logFile: filepath.Join(dir, "catalog.log"), env: NoAWSLookups(), command: command}}
	return c, c.startFor(t)
}

// Rows reads a table with Iceberg's Java reader, which applies position and equality deletes. Each row is
// a JSON object with sorted keys. Bytes are hexadecimal; decimals, times and UUIDs are Java's text.
// An empty branch is the main branch.
func (c *IcebergCatalog) Rows(table, branch string) ([]json.RawMessage, error) {
	client := &http.Client{Timeout: Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Get(c.URL + "/rows?" + url.Values{"table": {table}, "branch": {branch}}.Encode())
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(r.Body)
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("read %s: %s: %.3000s", table, r.Status, body)
	}
	var rows []json.RawMessage
	err = json.Unmarshal(body, &rows)
	return rows, err
}

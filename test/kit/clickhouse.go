package kit

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
)

// The versions of ClickHouse's engine.
const (
	ClickHouseCurrent  = "26.12"
	ClickHouseLongTerm = "25.8"
)

// chdbPackages has the packages of each version. The older one does not load without pyarrow.
var chdbPackages = map[string][]string{
	ClickHouseCurrent:  {"chdb-core==26.12.0"},
	ClickHouseLongTerm: {"chdb==3.7.2", "pyarrow==27.0.0"},
}

// clickHouseDebianVersion is that of Debian 12.
const clickHouseDebianVersion = "18.16.1+ds-7.3+b2"

// The only account of a ClickHouse server.
const (
	ClickHouseUser     = "tester"
	ClickHousePassword = "pass word&ü"
)

//go:embed clickhouse/front.py
var clickHouseFront []byte

// ClickHouse is a server with ClickHouse's HTTP interface.
type ClickHouse struct {
	httpServer
	Port int
	// Dir holds its files.
	Dir string
}

// InstallChDB installs a version of ClickHouse's embedded engine from its makers' package, and returns the Python that has it.
func InstallChDB(version string) (string, error) {
	packages, found := chdbPackages[version]
	if !found {
		return "", fmt.Errorf("ClickHouse's engine is available as %s and %s, not %s", ClickHouseCurrent, ClickHouseLongTerm, version)
	}
	return installedWithPython(packages, func(dir, python string) error {
		install := []string{python, "-m", "pip", "--python", "env/bin/python", "install", "-q", "--disable-pip-version-check", "--no-deps", "--no-compile"}
		return commands(dir, []string{python, "-m", "venv", "--without-pip", "env"}, append(install, packages...))
	}, "env/bin/python")
}

// InstallClickHouseServer unpacks Debian's server and the libraries that this machine lacks, and returns their root.
// Installing the package would add a user and a service.
func InstallClickHouseServer() (string, error) {
	return installed([]string{"clickhouse-server", clickHouseDebianVersion}, func(dir string) error {
		return withApt(func() error {
			return commands(dir, []string{"sh", "-ec", `
list() { apt-get -s --no-install-recommends install "clickhouse-server=$1" | awk '$1 == "Inst" && $2 !~ /^clickhouse/ { print $2 }'; }
apt-cache show "clickhouse-server=$1" >/dev/null 2>&1 || apt-get -qq update
apt-get -qq download "clickhouse-server=$1" "clickhouse-common=$1" $(list "$1")
for package in *.deb; do dpkg -x "$package" root; rm "$package"; done`, "sh", clickHouseDebianVersion})
		})
	}, "root")
}

func newClickHouse(dir string) (*ClickHouse, error) {
	ports, err := FreePorts(1)
	if err != nil {
		return nil, err
	}
	c := &ClickHouse{Port: ports[0], Dir: filepath.Join(dir, fmt.Sprint("clickhouse-", ports[0]))}
	c.httpServer = httpServer{URL: fmt.Sprint("http://127.0.0.1:", c.Port), health: "/ping", logFile: c.Dir + ".log"}
	return c, os.MkdirAll(c.Dir, 0o755)
}

// ClickHouseEngine describes ClickHouse's embedded engine. The zero value is ClickHouseCurrent in UTC.
type ClickHouseEngine struct{ Version, TimeZone string }

// StartClickHouseEngine starts the zero ClickHouseEngine.
func StartClickHouseEngine(t Test, dir string) (*ClickHouse, error) {
	return ClickHouseEngine{}.Start(t, dir)
}

// Start runs the engine, which has no server of its own, behind clickhouse/front.py. The process is killed when the test ends.
func (e ClickHouseEngine) Start(t Test, dir string) (*ClickHouse, error) {
	python, err := InstallChDB(cmp.Or(e.Version, ClickHouseCurrent))
	if err != nil {
		return nil, err
	}
	c, err := newClickHouse(dir)
	if err != nil {
		return nil, err
	}
	front := filepath.Join(c.Dir, "front.py")
	if err := os.WriteFile(front, clickHouseFront, 0o644); err != nil {
		return nil, err
	}
	c.env = []string{"TZ=" + cmp.Or(e.TimeZone, "UTC")}
	c.command = []string{python, front, fmt.Sprint(c.Port), c.Dir, ClickHouseUser, ClickHousePassword}
	return c, c.startFor(t)
}

const clickHouseConfig = `<yandex>
<logger><console>1</console><level>warning</level></logger>
<listen_host>127.0.0.1</listen_host><http_port>%d</http_port>
<path>%s/</path><mark_cache_size>16777216</mark_cache_size><timezone>UTC</timezone>
<users_config>config.xml</users_config>
<profiles><default/></profiles><quotas><default/></quotas>
<users><%[3]s><password><![CDATA[%[4]s]]></password><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota></%[3]s></users>
</yandex>
`

// StartClickHouseServer runs Debian's server. Its HTTP interface is real, but it is too old for the sink. The process is
// killed when the test ends.
func StartClickHouseServer(t Test, dir string) (*ClickHouse, error) {
	root, err := InstallClickHouseServer()
	if err != nil {
		return nil, err
	}
	c, err := newClickHouse(dir)
	if err != nil {
		return nil, err
	}
	config := filepath.Join(c.Dir, "config.xml")
	if err := os.WriteFile(config, fmt.Appendf(nil, clickHouseConfig, c.Port, c.Dir, ClickHouseUser, ClickHousePassword), 0o644); err != nil {
		return nil, err
	}
	system, err1 := filepath.Glob(root + "/lib/*-linux-gnu")
	user, err2 := filepath.Glob(root + "/usr/lib/*-linux-gnu")
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	c.env = []string{"LD_LIBRARY_PATH=" + strings.Join(append(system, user...), ":")}
	c.command = []string{root + "/usr/sbin/clickhouse-server", "--config-file=" + config}
	return c, c.startFor(t)
}

// PID is the process id of a running server.
func (c *ClickHouse) PID() int { return c.proc.PID() }

// SQL runs a statement, and returns its result as TabSeparated without the last newline.
func (c *ClickHouse) SQL(statement string) (string, error) {
	return c.Post("/", strings.NewReader(statement))
}

// Post sends a request to a path with its parameters.
func (c *ClickHouse) Post(path string, body io.Reader) (string, error) {
	request, err := http.NewRequest(http.MethodPost, c.URL+path, body)
	if err != nil {
		return "", err
	}
	request.SetBasicAuth(ClickHouseUser, ClickHousePassword)
	request.Close = true
	response, err := (&http.Client{Timeout: Patience}).Do(request)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return strings.TrimSuffix(string(text), "\n"), errors.Join(err, response.Body.Close())
}

// ConnectorKeys returns the keys with which the ClickHouse sink reaches the server.
func (c *ClickHouse) ConnectorKeys() map[string]string {
	return map[string]string{"hostname": "127.0.0.1", "port": fmt.Sprint(c.Port), "username": ClickHouseUser, "password": ClickHousePassword}
}

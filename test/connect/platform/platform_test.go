// Package platform runs the services of contrib/compose/platform.yml as local processes.
package platform

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

type service struct {
	Command        []string
	Environment    map[string]string
	Ports, Volumes []string
	Configs        []struct{ Source, Target string }
	DependsOn      map[string]struct{ Condition string } `yaml:"depends_on"`
	Healthcheck    struct{ Test []string }
}

// platform maps each port of each container to a free port on loopback, and each volume and config to
// a temporary path.
type platform struct {
	Services map[string]service
	Configs  map[string]struct{ Content string }

	t           *testing.T
	binary, dir string
	db          *kit.Database
	addresses   map[string]string // by service:port
	running     map[string]*exec.Cmd
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (p *platform) address(service, port string) string {
	key := service + ":" + port
	if p.addresses[key] == "" {
		ports, err := kit.FreePorts(1)
		check(p.t, err)
		p.addresses[key] = fmt.Sprint("127.0.0.1:", ports[0])
	}
	return p.addresses[key]
}

// published returns the address behind a port of the host.
func (p *platform) published(hostPort string) string {
	for name, s := range p.Services {
		for _, mapping := range s.Ports {
			if port, ok := strings.CutPrefix(mapping, "127.0.0.1:"+hostPort+":"); ok {
				return p.address(name, port)
			}
		}
	}
	p.t.Fatalf("no service publishes port %s", hostPort)
	return ""
}

// localize replaces the addresses, paths and Compose variables in a text of a service.
func (p *platform) localize(name, text string) string {
	text = regexp.MustCompile(`([a-z0-9.-]*):(\d+)\b`).ReplaceAllStringFunc(text, func(address string) string {
		host, port, _ := strings.Cut(address, ":")
		if _, ok := p.Services[host]; ok {
			return p.address(host, port)
		}
		switch host {
		case "", "0.0.0.0":
			return p.address(name, port)
		case "127.0.0.1":
			return p.address(name+"-loopback", port) // other containers cannot reach it
		case "localhost":
			return p.published(port)
		}
		p.t.Fatalf("%s: the host of %s is not in the file", name, address)
		return ""
	})
	for _, mount := range p.Services[name].Volumes {
		volume, path, _ := strings.Cut(mount, ":")
		text = strings.ReplaceAll(text, path, filepath.Join(p.dir, volume))
	}
	for _, c := range p.Services[name].Configs {
		text = strings.ReplaceAll(text, c.Target, filepath.Join(p.dir, c.Source+filepath.Ext(c.Target)))
	}
	return strings.NewReplacer("$$", "$", "${POSTGRES_PASSWORD:-shop}", "shop",
		"hostname=postgres\n", "hostname="+p.db.Host+"\n", "port=5432\n", fmt.Sprintf("port=%d\n", p.db.Port)).Replace(text)
}

// startPostgres does what the image of PostgreSQL does at its first start.
func (p *platform) startPostgres() {
	s := p.Services["postgres"]
	if !slices.Contains(s.Command, "wal_level=logical") {
		p.t.Fatalf("capture needs wal_level=logical, as the kit's server has: %v", s.Command)
	}
	var err error
	p.db, err = kit.StartPostgres(p.t)
	check(p.t, err)
	env := func(name string) string { return p.localize("postgres", s.Environment["POSTGRES_"+name]) }
	for _, statement := range []string{"CREATE ROLE " + env("USER") + " SUPERUSER LOGIN PASSWORD '" + env("PASSWORD") + "'", "CREATE DATABASE " + env("DB")} {
		_, err = p.db.SQL(p.db.Name, statement)
		check(p.t, err)
	}
	_, err = p.db.SQL(env("DB"), p.Configs[s.Configs[0].Source].Content)
	check(p.t, err)
}

// up starts a service after those that it depends on. It returns when the service is ready or, if it
// has no health check, has succeeded.
func (p *platform) up(name string) {
	if p.running[name] != nil || name == "postgres" {
		return
	}
	s := p.Services[name]
	for other, dependency := range s.DependsOn {
		if dependency.Condition != "service_healthy" || len(p.Services[other].Healthcheck.Test) == 0 {
			p.t.Fatalf("%s does not wait for a health check of %s", name, other)
		}
		p.up(other)
	}
	for _, c := range s.Configs {
		check(p.t, os.WriteFile(p.localize(name, c.Target), []byte(p.localize(name, p.Configs[c.Source].Content)), 0o600))
	}
	cmd := exec.Command(p.binary)
	for _, arg := range s.Command {
		cmd.Args = append(cmd.Args, p.localize(name, arg))
	}
	cmd.Env = []string{"HOME=" + p.dir}
	for variable, value := range s.Environment {
		if strings.HasSuffix(variable, "_HOST_NAME") && value == name {
			value = "127.0.0.1"
		}
		cmd.Env = append(cmd.Env, variable+"="+p.localize(name, value))
	}
	log, err := os.Create(filepath.Join(p.dir, name+".log"))
	check(p.t, err)
	cmd.Stdout = log
	cmd.Stderr = log
	check(p.t, cmd.Start())
	check(p.t, log.Close())
	p.running[name] = cmd
	p.t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
		if p.t.Failed() {
			p.t.Logf("%s:\n%s", name, p.log(name))
		}
	})
	if len(s.Healthcheck.Test) == 0 {
		check(p.t, cmd.Wait())
		return
	}
	// The check itself would cover every process of the machine. It passes once this line is printed.
	testwait.NoError(p.t, "a service", func() error {
		if !strings.Contains(p.log(name), " is ready ") {
			return fmt.Errorf("%s is not ready", name)
		}
		return nil
	})
	if text := p.log(name); strings.Contains(text, "no effect") {
		p.t.Errorf("%s has a setting without effect", name)
	}
}

func (p *platform) log(name string) string {
	text, err := os.ReadFile(filepath.Join(p.dir, name+".log"))
	check(p.t, err)
	return string(text)
}

func (p *platform) upAll() {
	for _, name := range slices.Sorted(maps.Keys(p.Services)) {
		p.up(name)
	}
}

// call sends a request to a published port and returns the body of a successful response.
func (p *platform) call(method, hostPort, path, body string) (string, error) {
	request, err := http.NewRequestWithContext(p.t.Context(), method, "http://"+p.published(hostPort)+path, strings.NewReader(body))
	check(p.t, err)
	if body != "" {
		request.Header.Set("Content-Type", "application/vnd.kafka.v2+json")
	}
	response, err := http.DefaultClient.Do(request)
	check(p.t, err)
	text, err := io.ReadAll(response.Body)
	check(p.t, err)
	check(p.t, response.Body.Close())
	if response.StatusCode >= 300 {
		return "", fmt.Errorf("%s %s: %s %s", method, path, response.Status, text)
	}
	return string(text), nil
}

func (p *platform) awaitText(hostPort, path, want string) {
	testwait.NoError(p.t, "a response", func() error {
		text, err := p.call("GET", hostPort, path, "")
		if err == nil && !strings.Contains(text, want) {
			err = fmt.Errorf("%s lacks %s: %s", path, want, text)
		}
		return err
	})
}

// expectItems reads the captured topic from its start, through the REST proxy and the registry.
func (p *platform) expectItems(group string, want ...string) {
	instance := "/consumers/" + group + "/instances/i"
	_, err := p.call("POST", "8082", "/consumers/"+group, `{"name": "i", "format": "avro", "auto.offset.reset": "earliest"}`)
	check(p.t, err)
	_, err = p.call("POST", "8082", instance+"/assignments", `{"partitions": [{"topic": "shop.public.orders", "partition": 0}]}`)
	check(p.t, err)
	var got []string
	testwait.NoError(p.t, "the records", func() error {
		text, err := p.call("GET", "8082", instance+"/records", "")
		for _, match := range regexp.MustCompile(`"item": ?"(\w+)"`).FindAllStringSubmatch(text, -1) {
			got = append(got, match[1])
		}
		if err == nil && len(got) < len(want) {
			err = fmt.Errorf("the topic has only %v", got)
		}
		return err
	})
	if !slices.Equal(got, want) {
		p.t.Errorf("the topic has %v, want %v", got, want)
	}
}

func TestPlatformCapturesATable(t *testing.T) {
	p := &platform{t: t, dir: t.TempDir(), addresses: map[string]string{}, running: map[string]*exec.Cmd{}}
	text, err := os.ReadFile("../../../contrib/compose/platform.yml")
	check(t, err)
	check(t, yaml.Unmarshal(text, p))
	barnabas, err := kit.BuildBarnabas(p.dir)
	check(t, err)
	p.binary = barnabas.Binary
	insert := func(item string) {
		_, err := p.db.SQL("shop", "INSERT INTO orders (item) VALUES ('"+item+"')")
		check(t, err)
	}

	p.startPostgres()
	p.upAll()
	p.awaitText("8080", "/api/topics", "shop.public.orders")
	p.expectItems("snapshot", "tea")
	insert("milk")
	p.expectItems("stream", "tea", "milk")
	p.awaitText("8081", "/subjects", "shop.public.orders-value")
	p.awaitText("8083", "/connectors/shop/status", "RUNNING")
	p.awaitText("8080", "/api/connectors", `"shop"`)

	// After a stop of all but the database, the same file continues with what changed meanwhile.
	for _, name := range []string{"console", "connect", "rest-proxy", "schema-registry", "kafka"} {
		check(t, p.running[name].Process.Signal(syscall.SIGTERM))
		check(t, p.running[name].Wait())
	}
	clear(p.running)
	insert("sugar")
	p.upAll()
	p.expectItems("restart", "tea", "milk", "sugar")
}

package main

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/tlsconfig"
)

var (
	procedures = flag.Bool("procedures", false, "run the manual's procedures on a secured cluster")
	secureWith = flag.String("secure-with", "", "the binary that writes that cluster's directory; by default this one")
)

// brokerOnly is the id of the node that is no controller.
const brokerOnly = 5

// manualCluster is a secured cluster on this machine that the commands of the manual operate.
type manualCluster struct {
	t       *testing.T
	dir     string
	port    int
	servers string
	admin   string   // the options of a tool
	environ []string // of the manual's shell
	nodes   map[int]*program
}

// section returns the commands under a heading of the manual's page.
func (c *manualCluster) section(heading string) (commands []string) {
	page, err := os.ReadFile("../../docs/security/certificates.md")
	must(c.t, err)
	_, text, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for _, m := range regexp.MustCompile(`(?m)^ *((?:barnabas|curl) .*)`).FindAllStringSubmatch(text, -1) {
		commands = append(commands, m[1])
	}
	if len(commands) == 0 {
		c.t.Fatalf("the manual has no commands under %q", heading)
	}
	return commands
}

func (c *manualCluster) address(id, offset int) string {
	return fmt.Sprint("127.0.0.1:", c.port+100*(id-1)+offset)
}

// shell runs a command of the manual on a node's host.
func (c *manualCluster) shell(id int, line string) (string, error) {
	line = strings.NewReplacer("kafka1:9093", c.address(1, 1), "127.0.0.1:9095", c.address(id, 3), "kafka4", "127.0.0.1").Replace(line)
	cmd := command(c.t, "sh", "-c", line)
	cmd.Env = c.environ
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", line, err, out)
	}
	return string(out), nil
}

// run runs commands once each, and leaves a server running. It returns the last output.
func (c *manualCluster) run(id int, commands ...string) (out string) {
	c.t.Helper()
	for _, line := range commands {
		if strings.HasPrefix(line, "barnabas server ") {
			c.nodes[id] = startProgram(c.t, nil, strings.Fields(strings.ReplaceAll(line, "$DIR", c.dir))[1:]...)
			continue
		}
		if strings.Contains(line, "metadata-quorum") {
			c.nodes[id].await(c.t, "Barnabas is ready")
		}
		var err error
		out, err = c.shell(id, line)
		must(c.t, err)
	}
	return out
}

// awaitHealthy repeats the manual's checks until they pass, and doctor has read every node.
func (c *manualCluster) awaitHealthy(id int) {
	c.t.Helper()
	for _, line := range c.section("Check the cluster") {
		testwait.NoError(c.t, line, func() error {
			out, err := c.shell(id, line)
			if err != nil && onlyTheHostIsFull(err.Error()) {
				out = err.Error()
				err = nil
			}
			if strings.Contains(out, "Isr:") || strings.Contains(out, "not checked") {
				return errors.New(out)
			}
			return err
		})
	}
}

func (c *manualCluster) stop(id int) {
	must(c.t, c.nodes[id].cmd.Process.Signal(syscall.SIGTERM))
	if code := c.nodes[id].exitCode(c.t); code != 0 {
		c.t.Fatalf("node %d exits with %d", id, code)
	}
}

// change runs a command that changes files, and waits until every listener uses them.
func (c *manualCluster) change(line string) {
	c.t.Helper()
	const loaded, kafkaListeners = "loaded a new TLS configuration", 3
	before := map[int]int{}
	for id, p := range c.nodes {
		before[id] = strings.Count(p.String(), loaded)
	}
	c.run(1, line)
	for id, p := range c.nodes {
		stores, err := tlsconfig.Load(map[string]string{"ssl.keystore.location": fmt.Sprintf("%s/node-%d/node.pem", c.dir, id), "ssl.truststore.location": c.dir + "/ca.pem"})
		must(c.t, err)
		testwait.NoError(c.t, "the new certificates", func() error {
			if strings.Count(p.String(), loaded) < before[id]+kafkaListeners {
				return fmt.Errorf("node %d has not loaded its files after %s", id, line)
			}
			for offset := range 4 {
				if id == brokerOnly && offset == 1 {
					continue // it has no controller listener
				}
				config := stores.Client("127.0.0.1")
				config.ClientSessionCache = nil
				conn, err := tls.Dial("tcp", c.address(id, offset), config)
				if err != nil {
					return err
				}
				served := conn.ConnectionState().PeerCertificates[0]
				_ = conn.Close() // nothing was written
				if !served.Equal(stores.Chain[0]) {
					return fmt.Errorf("%s has its old certificate after %s", c.address(id, offset), line)
				}
			}
			return nil
		})
	}
}

func startManualCluster(t *testing.T) *manualCluster {
	c := &manualCluster{t: t, dir: t.TempDir(), port: freeNodePorts(t, 5), nodes: map[int]*program{}}
	c.servers = c.address(1, 0) + "," + c.address(2, 0)
	c.admin = " --command-config " + c.dir + "/admin.properties"
	self, err := os.Executable()
	must(t, err)
	bin := t.TempDir()
	must(t, os.Symlink(self, filepath.Join(bin, "barnabas")))
	c.environ = []string{runAsProgram + "=1", "PATH=" + bin + ":" + os.Getenv("PATH"), "DIR=" + c.dir, "B=--bootstrap-server " + c.address(1, 0) + c.admin}
	writer := "barnabas"
	if *secureWith != "" {
		writer = *secureWith
	}
	printed := c.run(1, fmt.Sprintf("%s secure --dir $DIR --nodes 3 --days 100 --port %d", writer, c.port))
	c.environ = append(c.environ, "CLUSTER_ID="+regexp.MustCompile(`--cluster-id (\S+)`).FindStringSubmatch(printed)[1])
	for i, m := range regexp.MustCompile(`(?m)^  (barnabas (?:storage|server) .*)`).FindAllStringSubmatch(printed, -1) {
		c.run(i/2+1, m[1])
	}
	awaitOutput(t, c.servers, "broker-api-versions"+c.admin, `(?s)(\(id: .*){3}`)
	c.run(1, "barnabas topics $B --create --topic t --partitions 3")
	c.awaitHealthy(1)
	return c
}

// load produces numbered records, each batch over new connections, until the result is called.
// That returns their number. No batch may fail.
func (c *manualCluster) load() (stop func() int) {
	var stopping atomic.Bool
	var producer sync.WaitGroup
	sent := 0
	producer.Go(func() {
		for !stopping.Load() {
			var lines strings.Builder
			for i := range 20 {
				fmt.Fprintln(&lines, sent+i)
			}
			if _, err := tool(c.t, c.servers, lines.String(), "console-producer --topic t --sync --request-required-acks all --message-send-max-retries 1000"+c.admin); err != nil {
				c.t.Errorf("the producer has failed: %v", err)
				return
			}
			sent += 20
		}
	})
	stop = func() int {
		stopping.Store(true)
		producer.Wait()
		return sent
	}
	c.t.Cleanup(func() { stop() })
	return stop
}

func TestSecuredClusterFollowsTheManualUnderLoad(t *testing.T) {
	if !*procedures {
		t.Skip("it belongs to the long form: run it with -procedures")
	}
	c := startManualCluster(t)
	stopLoad := c.load()

	c.change(c.section("Renew the certificates")[0])
	client := c.section("Issue a client certificate")
	c.run(1, client[0])
	if _, err := c.shell(1, client[2]); err == nil || !strings.Contains(strings.ToLower(err.Error()), "authoriz") {
		t.Errorf("a client certificate without ACLs: %v", err)
	}
	c.run(1, client[1:]...)

	old := regexp.MustCompile(`(?m)^3\s+(\S+)`).FindStringSubmatch(c.run(1, "barnabas metadata-quorum $B describe --replication"))[1]
	c.environ = append(c.environ, "OLD_DIRECTORY_ID="+old)
	c.stop(3)
	must(t, os.RemoveAll(c.dir+"/node-3/data"))
	replace := c.section("Replace a node")
	c.run(3, replace[:len(replace)-1]...)
	// The general pages name a broker, at which the node's file has no login.
	c.run(3, "barnabas metadata-quorum --bootstrap-server "+c.address(1, 0)+" --command-config $DIR/node-3/server.properties add-controller --dry-run", replace[len(replace)-1])
	c.awaitHealthy(3)

	c.run(4, c.section("Add a node")...)
	awaitOutput(t, c.servers, "metadata-quorum"+c.admin+" describe --status", `CurrentVoters:(.*"id": \d){4}`)
	for _, m := range regexp.MustCompile(`(?m)^  (barnabas .*)`).FindAllStringSubmatch(c.run(1, "barnabas secure add-node --dir $DIR --host 127.0.0.1"), -1) {
		c.run(brokerOnly, m[1])
	}
	c.awaitHealthy(brokerOnly)

	for _, step := range c.section("Change the authority") {
		c.change(step)
		c.awaitHealthy(1)
	}
	// A restart ends the connections that were opened with the old certificates.
	for id := 1; id <= len(c.nodes); id++ {
		if refusal := regexp.MustCompile(`.*(is refused|are not loaded).*`).FindString(c.nodes[id].String()); refusal != "" {
			t.Errorf("node %d: %s", id, refusal)
		}
		c.stop(id)
		c.run(id, fmt.Sprintf("barnabas server $DIR/node-%d/server.properties", id))
		c.awaitHealthy(id)
	}
	c.run(1, client[2])
	metrics := c.run(1, `curl -fs --cacert $DIR/ca.pem -u "$(sed -n 's/^basic.auth.user.info=//p' $DIR/admin-http.properties)" https://127.0.0.1:9095/metrics`)
	if !strings.Contains(metrics, `barnabas_tls_certificate_expiry_timestamp_seconds{listener="admin",store="keystore"}`) {
		t.Error("the metrics omit the admin listener's certificate")
	}

	sent := stopLoad()
	out, err := tool(t, c.servers, "", fmt.Sprint("console-consumer --topic t --from-beginning --max-messages ", sent, c.admin))
	must(t, err)
	read := map[string]bool{}
	for value := range strings.FieldsSeq(out) {
		read[value] = true
	}
	if sent == 0 || len(read) != sent {
		t.Errorf("%d records were acknowledged, and %d different ones are read", sent, len(read))
	}
	t.Logf("%d records", sent)
}

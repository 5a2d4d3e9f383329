package mixed

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/test/kit"
)

// TestMigrationGuide follows docs/start/migrate-from-kafka.md on three nodes with default
// timeouts, there and back. Unlike TestRollingReplacement it waits only for what the guide names.
func TestMigrationGuide(t *testing.T) {
	apache, err := kit.InstallApache()
	check(t, err)
	apache.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	c, err := kit.NewCluster(apache, t.TempDir(), kit.ClusterOptions{Combined: 3, Properties: []string{"min.insync.replicas=2"}})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	load := startLoad(t, c)
	g := &guide{t: t, c: c, barnabas: barnabas, load: load, began: time.Now()}
	for _, server := range []kit.Server{barnabas, apache} {
		g.migrateTo(server)
		load.awaitProgress()
	}
	load.finish()
	compared, err := c.WaitEqualReplicas()
	check(t, err)
	t.Logf("equal replicas: %+v", compared)
}

type guide struct {
	t        *testing.T
	c        *kit.Cluster
	barnabas *kit.Barnabas
	load     *load
	began    time.Time
}

func (g *guide) logf(format string, args ...any) {
	g.t.Logf("%5.1fs, %d records: %s", time.Since(g.began).Seconds(), partitions*g.load.acknowledged.Load(), fmt.Sprintf(format, args...))
}

// tool runs a command with the guide's $B.
func (g *guide) tool(name string, args ...string) kit.Output {
	out, err := g.barnabas.Tool(append([]string{name, "--bootstrap-server", g.c.Bootstrap()}, args...)...)
	check(g.t, err)
	return out
}

// mustRun is tool for a command that has to succeed.
func (g *guide) mustRun(name string, args ...string) string {
	out := g.tool(name, args...)
	if out.Exit != 0 {
		g.t.Fatalf("%s: %+v", name, out)
	}
	return out.Stdout
}

func (g *guide) migrateTo(server kit.Server) {
	g.mustRun("doctor")
	leader := regexp.MustCompile(`LeaderId:\s+(\d+)`).FindStringSubmatch(g.mustRun("metadata-quorum", "describe", "--status"))
	if groups := g.mustRun("groups", "--list"); leader == nil || !strings.Contains(groups, "Classic") || !strings.Contains(groups, "Consumer") {
		g.t.Fatal("the commands do not show the leader and the types of the groups")
	}
	id, err := strconv.Atoi(leader[1])
	check(g.t, err)
	last := g.c.Node(int32(id))
	for _, n := range append(slices.DeleteFunc(slices.Clone(g.c.Nodes), func(n *kit.Node) bool { return n == last }), last) {
		g.awaitDoctor()
		check(g.t, n.Stop())
		g.logf("node %d has stopped", n.ID)
		check(g.t, exec.Command("cp", "-a", n.DataDir()+"/.", g.t.TempDir()).Run())
		before, err := os.Stat(n.LogFile())
		check(g.t, errors.Join(err, n.Switch(server), n.Launch()))
		if n.Is(g.barnabas) {
			g.awaitReady(n)
			g.checkWarnings(n, before.Size())
		}
	}
	g.awaitDoctor()
	g.mustRun("leader-election", "--election-type", "preferred", "--all-topic-partitions")
}

// awaitDoctor is step 1. When it ends, every replica must be in sync, or the next stop could take
// a partition below min.insync.replicas.
func (g *guide) awaitDoctor() {
	check(g.t, g.c.Await("doctor", func() error {
		var report struct {
			Findings []struct{ Severity, Check, Problem string }
		}
		check(g.t, json.Unmarshal([]byte(g.tool("doctor", "--json").Stdout), &report))
		for _, f := range report.Findings {
			if f.Severity != "note" && slices.Contains([]string{"bootstrap", "quorum", "brokers", "partitions"}, f.Check) {
				time.Sleep(time.Second) // leaves the processors to a node that starts
				return errors.New(f.Problem)
			}
		}
		g.logf("doctor: %+v", report.Findings)
		return nil
	}))
	for _, n := range g.c.Nodes {
		all, err := n.Partitions()
		check(g.t, err)
		if i := slices.IndexFunc(all, func(p kit.Partition) bool { return len(p.ISR) < len(p.Replicas) }); i >= 0 {
			g.t.Errorf("doctor reports nothing, but on node %d %s has the ISR %v", n.ID, all[i], all[i].ISR)
		}
	}
}

func (g *guide) awaitReady(n *kit.Node) {
	check(g.t, g.c.Await("/readyz", func() error {
		resp, err := http.Get("http://" + n.Admin + "/readyz")
		if err != nil {
			return err
		}
		if err := resp.Body.Close(); err != nil || resp.StatusCode == http.StatusOK {
			return err
		}
		return errors.New(resp.Status)
	}))
	g.logf("node %d is ready", n.ID)
}

// expectedWarnings are those that the guide announces.
var expectedWarnings = regexp.MustCompile(`DUPLICATE_BROKER_REGISTRATION`)

// checkWarnings reads what a node has logged from a position on.
func (g *guide) checkWarnings(n *kit.Node, from int64) {
	log, err := os.ReadFile(n.LogFile())
	check(g.t, err)
	for line := range strings.Lines(string(log[from:])) {
		if strings.Contains(line, "WARN") || strings.Contains(line, "ERROR") {
			g.logf("node %d: %s", n.ID, strings.TrimSpace(line))
			if !expectedWarnings.MatchString(line) {
				g.t.Error("the guide does not announce that warning")
			}
		}
	}
}

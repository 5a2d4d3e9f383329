package mixed

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestMigrationCheck plants problems on a node of Apache Kafka, follows the report of
// doctor --migration to the letter, and then starts Barnabas on the node's file and data.
func TestMigrationCheck(t *testing.T) {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	for _, release := range []string{"3.7.2", "3.9.1", kit.ApacheVersion} {
		t.Run(release, func(t *testing.T) {
			m := startMigration(t, barnabas, release)
			wanted := m.plant()
			report := m.await("the planted problems", func(r migrationReport) bool { return r.has(wanted...) })
			t.Log(m.tool("doctor", "--migration", m.node.Properties()).Stdout)
			if report.exit != 3 || strings.Contains(report.text, migrationPassword) {
				t.Fatalf("exit code %d, or a password in %s", report.exit, report.text)
			}
			m.expectRefusals(report)
			m.follow(report)
			m.await("a clean report", func(r migrationReport) bool { return r.Status == "ok" })
			m.takeOver()
		})
	}
}

const (
	migrationPassword  = "not-for-reports"
	migrationProtocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT"
	awkwardGroup       = "-it's $(a) group"
)

type migrationEdit struct {
	Line int
	Text string
}

type migrationReport struct {
	Status   string
	Findings []struct {
		Severity, Problem string
		Affected          []string
		Edits             []migrationEdit
		Commands          []struct{ Line string }
	}
	text string
	exit int
}

// has reports whether there is a finding for each "severity text".
func (r migrationReport) has(wanted ...string) bool {
	return !slices.ContainsFunc(wanted, func(w string) bool {
		severity, text, _ := strings.Cut(w, " ")
		for _, f := range r.Findings {
			if f.Severity == severity && strings.Contains(fmt.Sprint(f.Problem, f.Affected), text) {
				return false
			}
		}
		return true
	})
}

type migrationRun struct {
	t        *testing.T
	barnabas *kit.Barnabas
	apache   *kit.Apache
	node     *kit.Node
	address  string // of the listener with SASL
	client   string // the file for --command-config
}

func startMigration(t *testing.T, barnabas *kit.Barnabas, release string) *migrationRun {
	apache, err := kit.InstallApacheVersion(release)
	check(t, err)
	apache.Heap = "256m"
	apache.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
	apache.Plugins = t.TempDir()
	out, err := exec.Command("javac", "-proc:none", "-cp", apache.ClassPath(), "-d", apache.Plugins, "testdata/Plugin.java", "testdata/NoRemoteStorage.java").CombinedOutput()
	if err != nil {
		t.Fatalf("javac: %v: %s", err, out)
	}
	lines := []string{"create.topic.policy.class.name=Plugin", "metric.reporters=Plugin", "num.io.threads=4", "offsets.topic.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1", "log.cleaner.dedupe.buffer.size=8388608", "sasl.enabled.mechanisms=PLAIN",
		fmt.Sprintf("listener.name.client.plain.sasl.jaas.config=%s required \\\n  user_admin=%q;", kit.PlainModule, migrationPassword)}
	if apache.Before(4, 0) {
		lines = append(lines, "log.segment.bytes=500000")
	}
	if !apache.Before(3, 9) { // which can turn tiering off
		lines = append(lines, "remote.log.storage.system.enable=true", "remote.log.storage.manager.class.name=NoRemoteStorage",
			"remote.log.metadata.manager.listener.name=PLAINTEXT", "rlmm.config.remote.log.metadata.topic.replication.factor=1",
			"rlmm.config.remote.log.metadata.topic.min.isr=1", "rlmm.config.remote.log.metadata.topic.num.partitions=1")
	}
	if release == "3.9.1" {
		lines = append(lines, "group.coordinator.rebalance.protocols=classic,consumer")
	}
	m := &migrationRun{t: t, barnabas: barnabas, apache: apache, client: filepath.Join(t.TempDir(), "the admin's.properties")}
	m.node, err = kit.NewNode(apache, t.TempDir(), lines...)
	check(t, err)
	m.node.EndWith(t)
	m.address, err = m.node.AddListener("CLIENT")
	check(t, err)
	check(t, m.node.AddProperties("listener.security.protocol.map="+migrationProtocols))
	check(t, os.WriteFile(m.client, fmt.Appendf(nil, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=%s required username=admin password=%q;\n",
		kit.PlainModule, migrationPassword), 0o600))
	check(t, m.node.Start())
	return m
}

func (m *migrationRun) tool(name string, args ...string) kit.Output {
	out, err := m.barnabas.Tool(append([]string{name, "--bootstrap-server", m.address, "--command-config", m.client}, args...)...)
	check(m.t, err)
	return out
}

func (m *migrationRun) must(name string, args ...string) string {
	m.t.Helper()
	out := m.tool(name, args...)
	if out.Exit != 0 {
		m.t.Fatalf("%s %q: %+v", name, args, out)
	}
	return out.Stdout
}

// plant adds the problems that are not in the file, and returns all that a report must have.
func (m *migrationRun) plant() []string {
	m.must("topics", "--create", "--topic", "orders")
	m.must("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "metric.reporters=Plugin")
	wanted := []string{"blocker create.topic.policy.class.name", "change metric.reporters", "change cluster's default", "note num.io.threads", "manual JMX",
		"blocker dynamic value of listener.security.protocol.map"}
	m.must("configs", "--alter", "--entity-type", "brokers", "--entity-name", "1", "--add-config", "listener.security.protocol.map=["+migrationProtocols+",NEXT:SSL]")
	if !m.apache.Before(3, 9) {
		m.must("topics", "--create", "--topic", "tiered", "--config", "remote.storage.enable=true")
		wanted = append(wanted, "blocker remote.log.storage.manager.class.name", "blocker topics with tiered storage")
	}
	if !m.apache.Before(4, 0) {
		m.heartbeat(awkwardGroup, &kmsg.ShareGroupHeartbeatRequest{GroupID: awkwardGroup, MemberID: "member", SubscribedTopicNames: []string{"orders"}},
			&kmsg.ShareGroupHeartbeatRequest{GroupID: awkwardGroup, MemberID: "member", MemberEpoch: -1})
		topology := &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"orders"}}}}
		none := []kmsg.TaskIDs{}
		m.heartbeat("app", &kmsg.StreamsGroupHeartbeatRequest{Group: "app", MemberID: "member", RebalanceTimeoutMillis: 1000, Topology: topology,
			ActiveTasks: none, StandbyTasks: none, WarmupTasks: none, ProcessID: new("process")},
			&kmsg.StreamsGroupHeartbeatRequest{Group: "app", MemberID: "member", MemberEpoch: -1, RebalanceTimeoutMillis: -1})
		return wanted // neither group blocks the migration
	}
	m.must("topics", "--create", "--topic=-old", "--config", "segment.bytes=1000", "--config", "message.timestamp.difference.max.ms=60000",
		"--config", "message.downconversion.enable=false")
	wanted = append(wanted, "blocker log.segment.bytes", "change segment.bytes", "change message.timestamp.difference.max.ms", "change over an hour ahead",
		"note message.downconversion.enable", "note num.recovery.threads.per.data.dir=1 (becomes 2)", "manual KIP-896")
	if m.apache.Version == "3.9.1" {
		join := &kmsg.ConsumerGroupHeartbeatRequest{Group: awkwardGroup, MemberID: "member", RebalanceTimeoutMillis: 1000, SubscribedTopicNames: []string{"orders"},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
		m.heartbeat(awkwardGroup, join, &kmsg.ConsumerGroupHeartbeatRequest{Group: awkwardGroup, MemberID: "member", MemberEpoch: -1, RebalanceTimeoutMillis: -1})
		wanted = append(wanted, "blocker consumer protocol")
	}
	return wanted
}

// heartbeat sends requests to the coordinator of a group, each until it is accepted.
func (m *migrationRun) heartbeat(group string, requests ...kmsg.Request) {
	for _, req := range requests {
		testwait.NoError(m.t, "a heartbeat", func() error {
			_, err := kit.Request[*kmsg.FindCoordinatorResponse](m.node.Address(), &kmsg.FindCoordinatorRequest{CoordinatorKey: group, CoordinatorKeys: []string{group}})
			check(m.t, err)
			resp, err := kit.Request[kmsg.Response](m.node.Address(), req)
			check(m.t, err)
			if reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").IsZero() {
				return nil
			}
			return fmt.Errorf("%+v", resp)
		})
	}
}

func (m *migrationRun) await(what string, done func(migrationReport) bool) (r migrationReport) {
	m.t.Helper()
	testwait.NoError(m.t, what, func() error {
		out := m.tool("doctor", "--migration", m.node.Properties(), "--json")
		r = migrationReport{text: out.Stdout + out.Stderr, exit: out.Exit}
		check(m.t, json.Unmarshal([]byte(out.Stdout), &r))
		if done(r) && (r.Status == "ok") == (r.exit == 0) {
			return nil
		}
		return errors.New(r.text)
	})
	return r
}

// edited returns the node's file with the edits of all findings but one.
func (m *migrationRun) edited(r migrationReport, except int) []byte {
	text, err := os.ReadFile(m.node.Properties())
	check(m.t, err)
	lines := strings.Split(string(text), "\n")
	for i, f := range r.Findings {
		for _, e := range f.Edits {
			if i != except && e.Line == 0 {
				lines = append(lines, e.Text)
			} else if i != except {
				lines[e.Line-1] = e.Text
			}
		}
	}
	return []byte(strings.Join(lines, "\n") + "\n")
}

// expectRefusals checks that each blocker of the file stops the server by itself.
func (m *migrationRun) expectRefusals(r migrationReport) {
	for i, f := range r.Findings {
		if f.Severity != "blocker" || !strings.HasPrefix(f.Problem, "The server refuses to start") {
			continue
		}
		file := filepath.Join(m.t.TempDir(), "server.properties")
		check(m.t, os.WriteFile(file, m.edited(r, i), 0o600))
		out, err := kit.Run(exec.CommandContext(testwait.Context(m.t), m.barnabas.Binary, "server", file))
		check(m.t, err)
		line := fmt.Sprint(f.Edits[0].Line)
		if len(f.Affected) == 1 && strings.HasPrefix(f.Affected[0], m.node.Properties()+":") {
			_, line, _ = strings.Cut(f.Affected[0], ":") // the edit is of another line than the refused one
		}
		if place := fmt.Sprintf("%s:%s: ", file, line); out.Exit != 1 || !strings.Contains(out.Stderr, place) {
			m.t.Errorf("the server does not refuse %s(%s): %+v", place, f.Problem, out)
		}
	}
}

// follow makes the edits of a report and runs its commands in a shell.
func (m *migrationRun) follow(r migrationReport) {
	check(m.t, os.WriteFile(m.node.Properties(), m.edited(r, -1), 0o600))
	path := m.t.TempDir()
	check(m.t, os.Symlink(m.barnabas.Binary, filepath.Join(path, "barnabas")))
	for _, f := range r.Findings {
		for _, c := range f.Commands {
			cmd := exec.Command("sh", "-c", c.Line)
			cmd.Env = []string{"PATH=" + path}
			if out, err := cmd.CombinedOutput(); err != nil {
				m.t.Fatalf("%s: %v: %s", c.Line, err, out)
			}
		}
	}
}

func (m *migrationRun) takeOver() {
	check(m.t, m.node.Stop())
	check(m.t, m.node.Switch(m.barnabas))
	check(m.t, m.node.Start())
	m.await("a clean report of Barnabas", func(r migrationReport) bool { return r.Status == "ok" && strings.Contains(r.text, `"Barnabas"`) })
	m.must("topics", "--describe", "--topic", "orders")
	if !m.apache.Before(4, 0) {
		return
	}
	// The report calls the topic's removed key harmless, so it must not get in the way of a change.
	m.must("configs", "--alter", "--entity-type", "topics", "--entity-name=-old", "--add-config", "retention.ms=1000000")
	settings := m.must("configs", "--describe", "--entity-type", "topics", "--entity-name=-old")
	for _, want := range []string{"segment.bytes=1048576", "message.timestamp.before.max.ms=60000", "message.timestamp.after.max.ms=60000"} {
		if !strings.Contains(settings, want) {
			m.t.Errorf("the topic lacks %s: %s", want, settings)
		}
	}
}

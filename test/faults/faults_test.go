package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli"
	"barnabas/kafkatest"
)

var (
	useApache = flag.Bool("apache", false, "run Apache Kafka's tools and client instead of Barnabas's")
	rewrite   = flag.Bool("rewrite", false, "with -apache: record the outcomes")
)

// run is a call in one situation.
type run struct {
	call
	id   string // client id, topic, group and transactional id
	dir  string // holds stdin, stdout, stderr and the call's files
	stop context.CancelFunc
	done chan struct{}
	exit int
}

// runner runs a tool or a script with the streams in dir, and returns its exit code.
type runner func(ctx context.Context, dir string, args []string) (int, error)

func TestOutcomesEqualApaches(t *testing.T) {
	if *rewrite && !*useApache {
		t.Fatal("-rewrite needs -apache")
	}
	execute := runBarnabas
	if *useApache {
		execute = startApache(t)
	}
	for _, s := range situations() {
		t.Run(s.name, func(t *testing.T) {
			if !*useApache { // Apache Kafka's tools have fixed timeouts, which a crowded JVM misses
				t.Parallel()
			}
			runs, outcomes := runSituation(t, s, execute)
			path := filepath.Join("testdata", s.name+".txt")
			if *rewrite && !t.Failed() {
				writeRecording(t, path, runs, outcomes)
				return
			}
			recorded := readRecording(t, path)
			if len(recorded) != len(runs) {
				t.Errorf("%s has %d outcomes for %d calls", path, len(recorded), len(runs))
			}
			for _, r := range runs {
				want := recorded[r.name]
				if !*useApache {
					want = applyDifferences(t, s.name, r.name, want)
				}
				if got := outcomes[r.name]; got != want {
					t.Errorf("%s: %s\ngot:\n%swant:\n%sstandard error:\n%.2000s", r.name, r.line, got, want, r.read("stderr"))
				}
			}
		})
	}
}

// A new tool that talks to a cluster needs a row.
func TestTableHasEveryTool(t *testing.T) {
	var help strings.Builder
	cli.Main(t.Context(), []string{"barnabas", "help", "all"}, cli.Streams{Stdout: &help})
	commands := regexp.MustCompile(`(?m)^  (\S+) `).FindAllStringSubmatch(help.String(), -1)
	if len(commands) == 0 {
		t.Fatalf("no commands in:\n%s", &help)
	}
	notTools := []string{"server", "dev", "doctor", "restore-records", "secure", "schema-registry", "rest-proxy", "console", "connect-distributed", "connect-standalone", "connect-mirror-maker", "connect", "storage", "dump-log", "completion", "version",
		"health", "kubernetes-secrets", "kubernetes-updater", "kubernetes-locator", "backup", "standby", "manual",
		"topic", "consume", "produce", "group", "schema", "broker", "user", "acl", "profile", "dead-letters"} // Apache Kafka has no short commands to compare with
	for _, m := range commands {
		if m[1] == "delegation-tokens" {
			continue // it needs a login, and the cluster of these tests has none
		}
		if !slices.Contains(notTools, m[1]) && !slices.ContainsFunc(calls(), func(c call) bool { return c.program() == m[1] }) {
			t.Errorf("no call runs %s", m[1])
		}
	}
}

func runSituation(t *testing.T, s situation, execute runner) (runs []*run, outcomes map[string]string) {
	for _, call := range calls() {
		if call.runsIn(s.name) {
			runs = append(runs, &run{call: call, id: fmt.Sprintf("c%08x", crc32.ChecksumIEEE([]byte(call.name))), dir: t.TempDir(), done: make(chan struct{})})
		}
	}
	c := startCluster(t, s, runs)
	c.prepare()
	var set []*trap
	if s.strike == nil {
		c.writeLaterRecords()
	} else {
		for _, r := range runs {
			set = append(set, r.newTrap())
		}
		c.traps.all.Store(&set)
	}
	if s.leaderless {
		c.stopVictim((*kafkatest.Node).Stop)
		c.awaitMetadata(c.others...)(func(m *kmsg.MetadataResponse) bool { return len(m.Brokers) == 2 })
	}
	for i, r := range runs {
		c.start(r, execute)
		switch {
		case r.alone && set != nil:
			c.awaitTrap(r, set[i])
		case r.alone:
			c.finish(r)
		}
	}
	for i, trap := range set {
		c.awaitTrap(runs[i], trap)
	}
	if s.strike != nil {
		s.strike(c, func() { close(c.traps.release) })
	}
	for _, r := range runs {
		c.finish(r)
	}
	if s.leaderless {
		c.startVictim()
	}
	states := c.finalStates()
	outcomes = map[string]string{}
	for _, r := range runs {
		outcomes[r.name] = r.outcome(states[r.id])
	}
	return runs, outcomes
}

func (r *run) newTrap() *trap {
	t := &trap{clientID: []byte(r.id), mark: []byte(strings.ReplaceAll(r.mark, "{id}", r.id)), keys: r.at, caught: make(chan struct{})}
	t.left.Store(int32(r.skip + 1))
	return t
}

func (c *cluster) awaitTrap(r *run, t *trap) {
	select {
	case <-t.caught:
	case <-r.done:
		if t.left.Load() > 0 {
			c.t.Errorf("%s ended before the fault: %.600s", r.name, r.read("stderr"))
		}
	}
}

func (c *cluster) start(r *run, execute runner) {
	config := filepath.Join(r.dir, "config")
	file := filepath.Join(r.dir, "file")
	expand := strings.NewReplacer("{common}", "--bootstrap-server "+c.bootstrap()+" --command-config "+config, "{servers}", c.bootstrap(),
		"{config}", config, "{file}", file, "{id}", r.id,
		"{victim}", fmt.Sprint(c.victim), "{second}", fmt.Sprint(c.others[0]), "{third}", fmt.Sprint(c.others[1])).Replace
	properties := strings.Fields("bootstrap.servers={servers} client.id={id} " + c.situation.properties[r.kind()] + " " + r.properties)
	if *useApache {
		properties = append(properties, strings.Fields(r.apacheProperties)...)
	}
	for name, text := range map[string]string{"config": strings.Join(properties, "\n"), "file": r.file, "stdin": r.stdin, "stdout": "", "stderr": ""} {
		c.check(os.WriteFile(filepath.Join(r.dir, name), []byte(expand(text)), 0o600))
	}
	var ctx context.Context
	ctx, r.stop = context.WithTimeout(c.t.Context(), testwait.Limit)
	c.t.Cleanup(func() { r.stop(); <-r.done })
	args := strings.Fields(expand(r.line))
	go func() {
		defer close(r.done)
		var err error
		r.exit, err = execute(ctx, r.dir, args)
		if err != nil || errors.Is(ctx.Err(), context.DeadlineExceeded) {
			c.t.Errorf("%s did not end: %v", r.name, errors.Join(err, ctx.Err()))
		}
	}()
}

// finish waits for the end of a call, or interrupts it once it has printed what it should.
func (c *cluster) finish(r *run) {
	if r.until != "" {
		testwait.NoError(c.t, "the output of "+r.name, func() error {
			select {
			case <-r.done:
				return nil
			default:
				return unless(strings.Contains(r.read("stdout"), r.until), "it lacks %q", r.until)
			}
		})
		r.stop()
	}
	<-r.done
}

func (r *run) read(stream string) string {
	text, err := os.ReadFile(filepath.Join(r.dir, stream))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func runBarnabas(ctx context.Context, dir string, args []string) (exit int, err error) {
	var files []*os.File
	for _, name := range []string{"stdin", "stdout", "stderr"} {
		f, openErr := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
		if openErr != nil {
			return 0, openErr
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		files = append(files, f)
	}
	streams := cli.Streams{Stdin: files[0], Stdout: files[1], Stderr: files[2]}
	if isScript(args[0]) {
		return 0, runScript(ctx, args[0], filepath.Join(dir, "config"), args[1:], streams)
	}
	return cli.Main(ctx, append([]string{"barnabas"}, args...), streams), nil
}

package chaos

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var examplesDir = flag.String("examples", "", "directory with the programs wordcount and orders; by default they are built")

// buildExamples returns a directory with the programs wordcount and orders.
func buildExamples(t *testing.T) string {
	if *examplesDir != "" {
		return *examplesDir
	}
	dir := t.TempDir()
	cmd := exec.Command("go", "build", "-o", dir, "./examples/wordcount", "./examples/orders")
	cmd.Dir = filepath.Join("..", "..")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// instance is one instance of an example, across its restarts.
type instance struct {
	t             *testing.T
	args          []string
	stateDir, log string
	cmd           *exec.Cmd // nil while it is stopped
}

// startInstance starts a program that dies with the test.
func startInstance(t *testing.T, program, bootstrap string, properties ...string) *instance {
	dir := t.TempDir()
	in := &instance{t: t, stateDir: filepath.Join(dir, "state"), log: filepath.Join(dir, "log")}
	in.args = []string{program, "-bootstrap", bootstrap, "-state-dir", in.stateDir}
	for _, p := range properties {
		in.args = append(in.args, "-property", p)
	}
	t.Cleanup(func() {
		if in.cmd != nil {
			in.end(syscall.SIGKILL)
		}
		if text := in.logged(); t.Failed() {
			t.Logf("%v:\n%s", in.args, text[max(0, len(text)-10_000):])
		}
	})
	in.start()
	return in
}

func (in *instance) start() {
	log, err := os.OpenFile(in.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	check(in.t, err)
	cmd := exec.Command(in.args[0], in.args[1:]...)
	// In the caller's session, a frozen process gets SIGHUP if its process group is orphaned.
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setsid: true}
	check(in.t, cmd.Start())
	in.cmd = cmd
	check(in.t, log.Close())
}

// end ends the process. It must have been running, and must exit with 0 unless it is killed.
func (in *instance) end(s syscall.Signal) {
	in.t.Helper()
	cmd := in.cmd
	in.cmd = nil
	defer time.AfterFunc(testwait.Limit, func() { _ = cmd.Process.Kill() }).Stop()
	check(in.t, cmd.Process.Signal(s))
	err := cmd.Wait()
	if killed := cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL; killed != (s == syscall.SIGKILL) || (!killed && err != nil) {
		in.t.Errorf("%s ended with %v after %v", in.args[0], cmd.ProcessState, s)
	}
}

func (in *instance) logged() string {
	text, err := os.ReadFile(in.log)
	check(in.t, err)
	return string(text)
}

// wiped is what an instance logs when it discards local state.
const wiped = "restoring a store from the beginning"

// startExamples starts one instance of each example.
func startExamples(t *testing.T, dir, bootstrap string, properties ...string) []*instance {
	return []*instance{startInstance(t, filepath.Join(dir, "wordcount"), bootstrap, properties...),
		startInstance(t, filepath.Join(dir, "orders"), bootstrap, properties...)}
}

// history writes some minutes of orders in time order, without waiting for the program.
func (l *exampleLoad) history(minutes int) {
	for range minutes {
		l.nextMinute()
		orders := l.orders(300)
		slices.SortFunc(orders, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
		check(l.t, l.send(slices.Concat(orders, l.lines(30))...))
	}
}

// TestExamplesOnOneNode takes one instance of each example through its life: input that is there
// before it starts, output topics that are not, a burst, a stop, a kill and a reset.
func TestExamplesOnOneNode(t *testing.T) {
	t.Logf("seed %d", *seed)
	programs := buildExamples(t)
	address := newNode(t).Address()
	createTopics(t, address, examplePartitions, linesTopic, "orders", "customers")
	l := newExampleLoad(t, address)
	l.history(30)
	instances := startExamples(t, programs, address)
	l.checkCounts()
	l.checkRevenue()
	l.history(10)
	l.checkRevenue()
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		stop := l.flow()
		l.awaitRead("wordcount", linesTopic)
		for _, in := range instances {
			in.end(s)
			in.start()
		}
		stop()
		l.checkCounts()
		l.checkRevenue()
	}
	for _, in := range instances {
		in.end(syscall.SIGTERM)
		if line := regexp.MustCompile(`restoring .*store=(counts|customers) .*from=0 .*|` + wiped).FindString(in.logged()); line != "" {
			t.Errorf("an instance has lost its local state: %s", line)
		}
	}

	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	out, err := barnabas.Tool("streams-application-reset", "--bootstrap-server", address, "--application-id", "wordcount", "--input-topics", linesTopic)
	if err != nil || out.Exit != 0 {
		t.Fatalf("reset: %+v, %v", out, err)
	}
	_, err = l.adm.DeleteTopic(l.ctx, countsTopic)
	check(t, err)
	instances[0].start()
	l.checkCounts()
	if !strings.Contains(instances[0].logged(), wiped) {
		t.Error("the instance does not report that it has dropped its state")
	}
}

// TestExamplesTakeOverFromJava stops a Java word count, and has the example count on with its
// offsets, changelog and repartition topic. The orders example runs beside it.
func TestExamplesTakeOverFromJava(t *testing.T) {
	t.Logf("seed %d", *seed)
	install, err := kit.InstallApache()
	check(t, err)
	programs := buildExamples(t)
	address := newNode(t).Address()
	createTopics(t, address, examplePartitions, linesTopic, countsTopic, "orders", "customers", "revenue")
	l := newExampleLoad(t, address)
	l.history(10)
	java := newProgram(t, install.Program("256m", "java/WordCount.java", address, t.TempDir()))
	check(t, java.start(func([]byte) error { return nil }))
	l.checkCounts()
	stop := l.flow()
	l.awaitRead("wordcount", linesTopic)
	check(t, java.end())
	stop()

	instances := startExamples(t, programs, address)
	check(t, l.send(l.lines(500)...))
	l.checkCounts()
	l.checkRevenue()
	for _, in := range instances {
		in.end(syscall.SIGTERM)
	}
}

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	exampleDir = "../../../examples/lakehouse"
	// pageWorker is the worker's URL in the README. The test replaces it, since it uses free ports.
	pageWorker = "http://127.0.0.1:8083"
)

var (
	// blocks matches a script, whether it is repeated until it succeeds, and the output shown after it.
	blocks    = regexp.MustCompile("(?s)```sh( repeat)?\n(.*?)```\n(?:\n```text\n(.*?)```)?")
	devWorker = regexp.MustCompile(`(?m)^ +connect +(http://\S+)\n`)
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestCommandsOfTheREADME(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two JVMs")
	}
	page, err := os.ReadFile(filepath.Join(exampleDir, "README.md"))
	check(t, err)
	steps := blocks.FindAllStringSubmatch(string(page), -1)
	if len(steps) < 2 || !strings.HasPrefix(steps[0][2], "barnabas dev ") {
		t.Fatalf("the page has %d scripts, and the first must start the cluster", len(steps))
	}
	dir := t.TempDir()
	built, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	binary, err := filepath.Abs(built.Binary)
	check(t, err)
	check(t, os.Symlink(binary, filepath.Join(dir, "barnabas")))
	variables, tools, err := startServers(t, dir)
	check(t, err)
	r := &reader{t: t, dir: dir, env: append(variables, "HOME="+dir, "TMPDIR="+dir, "PATH="+dir+":"+tools+":"+os.Getenv("PATH"))}
	r.startCluster(steps[0][2])
	for _, step := range steps[1:] {
		r.run(step[2], step[3], step[1] != "")
	}
}

// reader runs scripts in the example's directory.
type reader struct {
	t           *testing.T
	dir, worker string
	env         []string
}

func (r *reader) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eu", "-o", "pipefail", "-c", strings.ReplaceAll(script, pageWorker, r.worker))
	cmd.Dir = exampleDir
	cmd.Env = r.env
	cmd.WaitDelay = time.Minute
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd
}

func (r *reader) startCluster(command string) {
	cmd := r.shell(r.t.Context(), "exec "+strings.TrimSpace(command)+` --port 0 >"$HOME/dev.log" 2>&1`)
	check(r.t, cmd.Start())
	r.t.Cleanup(func() { _ = cmd.Wait() }) // it reports that the context has ended
	testwait.NoError(r.t, "barnabas dev", func() error {
		log, _ := os.ReadFile(filepath.Join(r.dir, "dev.log"))
		found := devWorker.FindSubmatch(log)
		if found == nil {
			return fmt.Errorf("it has started no worker:\n%s", log)
		}
		r.worker = string(found[1])
		return nil
	})
}

func (r *reader) run(script, shown string, repeat bool) {
	try := func() error {
		out, err := kit.Run(r.shell(testwait.Context(r.t), script))
		check(r.t, err)
		if out.Exit == 0 && (shown == "" || out.Stdout == shown) {
			r.t.Logf("\n%s%s", script, out.Stdout)
			return nil
		}
		_, statuses, _ := kit.ConnectClient{URL: r.worker}.Call("GET /connectors?expand=status", "")
		return fmt.Errorf("\n%s\nexit %d:\n%s%s\nthe page shows:\n%s\nconnectors: %s", script, out.Exit, out.Stdout, out.Stderr, shown, statuses)
	}
	if repeat {
		testwait.NoError(r.t, "the output of a block", try)
	} else {
		check(r.t, try())
	}
}

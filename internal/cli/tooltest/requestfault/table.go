package requestfault

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/workers"
	"barnabas/internal/cli/tool"
)

// runsAtATime is how many runs of one row overlap. A run mostly waits for a node or for its next attempt.
const runsAtATime = 4

// Row is one way to call a command.
type Row struct {
	// Name begins with the words of the command, such as "topic alter".
	Name string
	// Fails names requests that must be among the failed ones, such as "CreatePartitions 2".
	Fails []string
	// Resumes says that a second run completes what a failed one has begun.
	Resumes bool
	// Prepare makes fresh state for one run. It is called concurrently.
	Prepare func(t *testing.T) Run
}

// Run is a command line, and the state that it is to bring about.
type Run struct {
	// Command runs the command against the addresses that via gives it, and returns the exit code.
	Command func(via *Proxy, o tool.IO) int
	// State describes the cluster, without a proxy. It returns Want if the command has done its work.
	State func() (string, error)
	Want  string
	// Message is a text that reports a failure on standard output. Without one, only standard error counts.
	Message string
}

// Check runs the rows in parallel, each with all its faults.
func Check(t *testing.T, rows []Row) {
	for _, row := range rows {
		t.Run(row.Name, func(t *testing.T) {
			t.Parallel()
			row.check(t)
		})
	}
}

// RequireRows fails unless each of the commands either has a row or is listed as one that only reads.
func RequireRows(t *testing.T, rows []Row, commands []string, onlyRead ...string) {
	t.Helper()
	for _, command := range commands {
		hasRow := slices.ContainsFunc(rows, func(r Row) bool { return strings.HasPrefix(r.Name+" ", command+" ") })
		if hasRow == slices.Contains(onlyRead, command) {
			t.Errorf("%s must either have a row or be listed as a command that only reads", command)
		}
	}
}

// ClientConfig returns a file for --command-config that shortens the pause before a client's next attempt.
func ClientConfig(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("retry.backoff.ms=5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func (r Row) check(t *testing.T) {
	var faults []fault
	if !t.Run("no fault", func(t *testing.T) { faults = r.try(t, fault{}).possible }) {
		return
	}
	var mu sync.Mutex
	var failed []string
	ran := 0
	workers.Each(len(faults), runsAtATime, func(i int) {
		t.Run(faults[i].String(), func(t *testing.T) {
			proxy := r.try(t, faults[i])
			mu.Lock()
			defer mu.Unlock()
			ran++
			if proxy.fired {
				failed = append(failed, faults[i].request)
			}
		})
	})
	t.Logf("%d of %d faults were injected", len(failed), len(faults))
	if ran < len(faults) {
		return // A run has failed, or -run has selected only some.
	}
	if len(failed) == 0 {
		t.Error("no request was failed")
	}
	for _, request := range r.Fails {
		if !slices.Contains(failed, request) {
			t.Errorf("the request %s was never failed; these were: %q", request, failed)
		}
	}
}

// try runs the command with one fault on fresh state. It returns the proxy, which is closed.
func (r Row) try(t *testing.T, f fault) *Proxy {
	run := r.Prepare(t)
	if state, err := run.State(); err == nil && state == run.Want {
		t.Fatalf("the state is %q before the command has run", state)
	}
	proxy, succeeded := run.call(t, f)
	if !succeeded && !r.Resumes {
		return proxy
	}
	if !succeeded {
		run.call(t, fault{})
	}
	AwaitState(t, "the state that the exit code 0 promises", run.Want, run.State)
	return proxy
}

// AwaitState waits until state returns want and no error.
func AwaitState(t *testing.T, what, want string, state func() (string, error)) {
	t.Helper()
	testwait.Equal(t, what, want, func() string {
		got, err := state()
		if err != nil {
			return "an error: " + err.Error()
		}
		return got
	})
}

// call ends the test if the command hangs, or if it fails without a fault or without a message.
func (r Run) call(t *testing.T, f fault) (proxy *Proxy, succeeded bool) {
	proxy = newProxy(t, f)
	ctx := testwait.Context(t)
	var stdout, stderr testwait.Log
	exit := r.Command(proxy, tool.IO{Context: ctx, Stdin: strings.NewReader(""), Stdout: &stdout, Stderr: &stderr})
	proxy.close()
	t.Logf("exit code %d\n%s%s", exit, &stdout, &stderr)
	reported := hasError(stderr.String()) || (r.Message != "" && strings.Contains(stdout.String(), r.Message))
	switch {
	case ctx.Err() != nil:
		t.Fatal("the command has neither failed nor tried again")
	case exit != 0 && !proxy.fired:
		t.Fatal("the command has failed, although no request has")
	case exit != 0 && !reported:
		t.Fatal("the command has failed without a message")
	}
	return proxy, exit == 0
}

// hasError reports whether standard error has a line that is no warning.
func hasError(stderr string) bool {
	for line := range strings.Lines(stderr) {
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(strings.ToLower(line), "warning") {
			return true
		}
	}
	return false
}

package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"syscall"
	"time"

	"barnabas/internal/cli/options"
)

const about = `Usage: barnabas health [--lenient]

Checks the nodes and services that run in this container, or outside containers on this
machine. It prints a line for each, and exits with 0 if all are ready and otherwise with 1.
It needs no address or credentials, and works only on Linux.

`

// maxStatusBytes bounds the JSON of one Status.
const maxStatusBytes = 64 << 10

// startGrace is how long a lenient check waits for a process that was started with it.
const startGrace = time.Second

// Options returns the command's flags.
func Options() *options.Set {
	return options.New(
		options.Option{Name: "lenient", Help: "Also succeed if a node waits for the metadata quorum or is loading logs, and if no node or service runs here."},
		options.Option{Name: "h", Help: "The same as --help."},
	)
}

// Run is the command health. It returns 0 or 1, the two codes that container engines accept.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	set := Options()
	err := set.Parse(args)
	switch {
	case err == nil && set.HasAny("help", "h"):
		_, _ = io.WriteString(stdout, about) // there is nowhere to report an error
		set.Usage(stdout)
		return 0
	case err == nil && set.Has("version"):
		err = errors.New("use barnabas version")
	case err == nil && len(set.Rest()) > 0:
		err = fmt.Errorf("unexpected argument %q", set.Rest()[0])
	case err == nil && runtime.GOOS != "linux":
		err = errors.New("the command works only on Linux; use /readyz")
	}
	if err != nil {
		_, _ = fmt.Fprintf(stderr, "barnabas health: %v\nSee barnabas health --help.\n", err)
		return 1
	}
	statuses := ownScope().collect(ctx)
	if len(statuses) == 0 && set.Has("lenient") {
		time.Sleep(startGrace)
		statuses = ownScope().collect(ctx)
	}
	text, healthy := judge(statuses, set.Has("lenient"))
	if _, err := io.WriteString(stdout, text); err != nil || !healthy {
		return 1
	}
	return 0
}

// judge returns the lines to print and the result of the check.
func judge(statuses []Status, lenient bool) (text string, healthy bool) {
	if len(statuses) == 0 {
		return "No node or service runs here.\n", lenient
	}
	var lines strings.Builder
	healthy = true
	for _, s := range statuses {
		lines.WriteString(s.Text + "\n")
		healthy = healthy && (s.Ready || (lenient && s.Working))
	}
	return lines.String(), healthy
}

// collect returns the status of each process in the scope. One that does not respond is not ready.
func (s scope) collect(ctx context.Context) []Status {
	var statuses []Status
	for slot := range maxProcesses {
		status, err := readStatus(ctx, s.address(slot))
		switch {
		case errors.Is(err, syscall.ECONNREFUSED):
		case err != nil:
			statuses = append(statuses, Status{Text: fmt.Sprintf("a process does not report its status: %v", err)})
		default:
			statuses = append(statuses, status)
		}
	}
	return statuses
}

func readStatus(ctx context.Context, address string) (status Status, err error) {
	dialer := net.Dialer{Timeout: statusTimeout}
	conn, err := dialer.DialContext(ctx, "unix", address)
	if err != nil {
		return status, err
	}
	defer func() { _ = conn.Close() }() // nothing was written
	if err := conn.SetReadDeadline(time.Now().Add(statusTimeout)); err != nil {
		return status, err
	}
	err = json.NewDecoder(io.LimitReader(conn, maxStatusBytes)).Decode(&status)
	return status, err
}

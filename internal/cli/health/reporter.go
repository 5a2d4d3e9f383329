package health

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// maxProcesses is how many nodes and services can report in one PID namespace.
const maxProcesses = 64

// statusTimeout bounds the transfer of one Status.
const statusTimeout = 3 * time.Second

// Status is what a process reports.
type Status struct {
	Ready bool `json:"ready"`
	// Working is set if the process is not ready, but a restart would not help it: it waits for
	// other nodes, or already serves some of its partitions.
	Working bool `json:"working"`
	// Text names the process and its state, for people.
	Text string `json:"text"`
}

// scope is the prefix of the names of all sockets that one check sees.
type scope string

func ownScope() scope {
	namespace, _ := os.Readlink("/proc/self/ns/pid") // without /proc, all processes share one scope
	return scope("@barnabas-health/" + namespace)
}

func (s scope) address(slot int) string { return fmt.Sprintf("%s/%d", s, slot) }

// Reporter sends the status of this process to each check that connects.
type Reporter struct {
	status   atomic.Pointer[func() Status]
	listener net.Listener // nil if there is no socket
	done     chan struct{}
}

// Start reports that the named command is starting, until Set is called. The process can work
// without the socket, so a failure is only logged. The caller calls Close.
func Start(command string, log *slog.Logger) *Reporter {
	r, err := ownScope().start(command)
	if err != nil {
		log.Info("barnabas health cannot check this process", "reason", err)
	}
	return r
}

// start returns a usable Reporter even with an error.
func (s scope) start(command string) (*Reporter, error) {
	r := &Reporter{done: make(chan struct{})}
	r.Set(func() Status { return Status{Text: command + ": starting"} })
	if runtime.GOOS != "linux" {
		return r, nil
	}
	for slot := range maxProcesses {
		listener, err := net.Listen("unix", s.address(slot))
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			return r, err
		}
		r.listener = listener
		go r.serve()
		return r, nil
	}
	return r, fmt.Errorf("%d other nodes and services already run here", maxProcesses)
}

// Set replaces the source of the status. It is called from another goroutine, once for each check.
func (r *Reporter) Set(status func() Status) { r.status.Store(&status) }

func (r *Reporter) serve() {
	defer close(r.done)
	for {
		conn, err := r.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(100 * time.Millisecond) // the process may be out of file descriptors
			continue
		}
		status := *r.status.Load()
		// The check reports a status that does not arrive.
		_ = conn.SetWriteDeadline(time.Now().Add(statusTimeout))
		_ = json.NewEncoder(conn).Encode(status())
		_ = conn.Close()
	}
}

// Close removes the socket, and waits for a report that is under way.
func (r *Reporter) Close() {
	if r.listener != nil {
		_ = r.listener.Close() // nothing is buffered
		<-r.done
	}
}

package kit

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

const mongoDBVersion = "8.3.7"

// MongoDB is one mongod as a process on loopback. It keeps its port and its data across restarts.
type MongoDB struct {
	Addr string
	// Options are added to the command line at the next Start.
	Options []string

	binary, dir string
	port        int
	proc        *Process
}

// StartMongoDB installs MongoDB from conda-forge if needed, and runs it in dir. It has a small cache, and
// accepts fail points. The process is killed when the test ends.
func StartMongoDB(t Test, dir string, options ...string) (*MongoDB, error) {
	binary, err := installed([]string{"mongodb", mongoDBVersion}, func(dir string) error {
		return commands(dir, []string{"micromamba", "create", "-q", "-y", "-p", filepath.Join(dir, "env"), "-c", "conda-forge", "mongodb=" + mongoDBVersion})
	}, "env/bin/mongod")
	if err != nil {
		return nil, err
	}
	ports, err := FreePorts(1)
	if err != nil {
		return nil, err
	}
	m := &MongoDB{Addr: fmt.Sprint("127.0.0.1:", ports[0]), Options: options, binary: binary, dir: dir, port: ports[0]}
	if err := os.MkdirAll(filepath.Join(dir, "data"), 0o755); err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		if err := m.Kill(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("log of MongoDB at %s:\n%s", m.Addr, tail(filepath.Join(dir, "log")))
		}
	})
	return m, m.Start()
}

// Start starts the process, if it is not running, and waits until it listens.
func (m *MongoDB) Start() (err error) {
	if m.proc != nil {
		return nil
	}
	line := []string{"--dbpath", filepath.Join(m.dir, "data"), "--bind_ip", "127.0.0.1", "--port", strconv.Itoa(m.port), "--nounixsocket", "--quiet",
		"--setParameter", "enableTestCommands=1", "--setParameter", "diagnosticDataCollectionEnabled=false",
		"--setParameter", "shutdownTimeoutMillisForSignaledShutdown=100", "--wiredTigerCacheSizeGB", "0.25"}
	m.proc, err = startProcess(filepath.Join(m.dir, "log"), m.binary, nil, append(line, m.Options...)...)
	if err != nil {
		return err
	}
	return m.proc.waitPort(m.Addr)
}

// PID is the process id of a running server.
func (m *MongoDB) PID() int { return m.proc.PID() }

// Kill sends SIGKILL and waits until the process has ended.
func (m *MongoDB) Kill() error { return m.end(syscall.SIGKILL) }

// Stop shuts the server down cleanly.
func (m *MongoDB) Stop() error { return m.end(syscall.SIGTERM) }

// Freeze suspends the process.
func (m *MongoDB) Freeze() error { return m.proc.cmd.Process.Signal(syscall.SIGSTOP) }

// Thaw resumes it.
func (m *MongoDB) Thaw() error { return m.proc.cmd.Process.Signal(syscall.SIGCONT) }

func (m *MongoDB) end(s syscall.Signal) error {
	if m.proc == nil {
		return nil
	}
	proc := m.proc
	m.proc = nil
	return proc.Signal(s)
}

// StartRouter runs a mongos for the replica set of config servers of which m is the only member, and
// returns its address. The process is killed when the test ends.
func (m *MongoDB) StartRouter(t Test, setName string) (addr string, err error) {
	ports, err := FreePorts(1)
	if err != nil {
		return "", err
	}
	addr = fmt.Sprint("127.0.0.1:", ports[0])
	proc, err := startProcess(filepath.Join(m.dir, "router.log"), filepath.Join(filepath.Dir(m.binary), "mongos"), nil,
		"--configdb", setName+"/"+m.Addr, "--bind_ip", "127.0.0.1", "--port", strconv.Itoa(ports[0]), "--nounixsocket", "--quiet",
		"--setParameter", "diagnosticDataCollectionEnabled=false")
	if err != nil {
		return "", err
	}
	t.Cleanup(func() {
		if err := proc.Signal(syscall.SIGKILL); err != nil {
			t.Error(err)
		}
	})
	return addr, proc.waitPort(addr)
}

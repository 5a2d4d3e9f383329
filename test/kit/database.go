package kit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"barnabas/internal/base/testwait"
)

// Database is a PostgreSQL, MariaDB or MySQL server as a process on loopback. It keeps its port
// and its data across restarts. Only the fields, URL and SQL may be used by several goroutines at a time.
type Database struct {
	Kind     string // "postgresql", "mariadb" or "mysql", as in a jdbc: URL
	Host     string
	Port     int
	User     string // has every privilege
	Password string
	Name     string // an empty database
	// Settings ("name=value") apply at the next Start, after the kit's own.
	Settings []string

	dir     string // holds data/ and the log
	command func() []string
	proc    *Process
}

const databaseUser, databasePassword, databaseName = "connect", "kit-s3cret", "test"

// startDatabase copies the data directory that initialize made, once per user and key, and starts the server.
func startDatabase(t Test, d *Database, key string, initialize func(dir string) error) (*Database, error) {
	ports, err := FreePorts(1)
	if err != nil {
		return nil, err
	}
	d.Host = "127.0.0.1"
	d.Port = ports[0]
	d.User = databaseUser
	d.Password = databasePassword
	d.Name = databaseName
	d.dir, err = os.MkdirTemp("", "kit-"+d.Kind+"-")
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(d.dir, 0o755); err != nil { // PostgreSQL may run as another user
		return nil, err
	}
	template, err := cached(key, func(template string) error {
		if err := initialize(d.dir); err != nil {
			return err
		}
		return commands(d.dir, []string{"cp", "-a", "data", template}, []string{"rm", "-r", "data"})
	})
	if err == nil {
		err = commands(d.dir, []string{"cp", "-a", "--sparse=always", filepath.Join(template, "data"), "."})
	}
	if err == nil {
		err = d.Start()
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if t != nil {
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("log of %s at %s:\n%s", d.Kind, d.Addr(), d.Log())
			}
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	return d, nil
}

// Addr is the server's host and port.
func (d *Database) Addr() string { return fmt.Sprint(d.Host, ":", d.Port) }

// URL is the jdbc: URL of a database of this server, without credentials.
func (d *Database) URL(database string) string {
	return "jdbc:" + d.Kind + "://" + d.Addr() + "/" + database
}

// Log returns the end of the server's log.
func (d *Database) Log() string { return tail(filepath.Join(d.dir, "log")) }

// SQL runs statements with the server's command-line client and stops at the first error. Each
// row of a result is a line, with tabs between the values and NULL for null.
func (d *Database) SQL(database, statements string) (string, error) {
	cmd := d.mysqlClient(database)
	if d.Kind == "postgresql" {
		cmd = d.postgresClient(database)
	}
	cmd.Stdin = strings.NewReader(statements)
	out, err := Run(cmd)
	if err == nil && out.Exit != 0 {
		err = fmt.Errorf("%s: %s", d.Kind, strings.TrimSpace(out.Stderr))
	}
	return strings.TrimSuffix(out.Stdout, "\n"), err
}

// Start starts the server, if it is not running, and waits until it runs queries.
func (d *Database) Start() (err error) {
	if d.proc != nil {
		return nil
	}
	line := d.command()
	for _, setting := range d.Settings {
		line = append(line, "--"+setting)
	}
	d.proc, err = startProcess(filepath.Join(d.dir, "log"), line[0], nil, line[1:]...)
	if err != nil {
		return err
	}
	if err := d.proc.waitPort(d.Addr()); err != nil {
		return err
	}
	crashed := func() error {
		select {
		case <-d.proc.Ended():
			return fmt.Errorf("%s has ended by itself:\n%s", d.Kind, d.Log())
		default:
			return nil
		}
	}
	return awaitReady(d.Kind, crashed, func() error {
		_, err := d.SQL(d.Name, "SELECT 1")
		return err
	})
}

// Kill sends SIGKILL to the server and to its child processes. It needs Linux.
func (d *Database) Kill() error {
	if d.proc == nil {
		return nil
	}
	// A stopped server neither starts new children nor reaps the dead, so their ids stay theirs.
	if d.proc.cmd.Process.Signal(syscall.SIGSTOP) == nil {
		pid := d.proc.PID()
		waitForState(pid, "TZ")
		children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
		for field := range strings.FieldsSeq(string(children)) {
			if child, err := strconv.Atoi(field); err == nil && syscall.Kill(child, syscall.SIGKILL) == nil {
				waitForState(child, "Z")
			}
		}
	}
	return d.signal(syscall.SIGKILL)
}

// waitForState returns when the process is in one of the states of proc(5), or is gone.
func waitForState(pid int, states string) {
	_ = testwait.Poll(context.Background(), func() error { // The caller goes on to kill the server in any case.
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if _, state, ok := strings.Cut(string(stat), ") "); err != nil || !ok || strings.Contains(states, state[:1]) {
			return nil
		}
		return errors.New("the process is in another state")
	})
}

// Stop shuts the server down cleanly, without waiting for its clients.
func (d *Database) Stop() error {
	if d.Kind == "postgresql" {
		return d.signal(syscall.SIGINT)
	}
	return d.signal(syscall.SIGTERM)
}

// Restart is Kill and Start: the server recovers from its log.
func (d *Database) Restart() error {
	if err := d.Kill(); err != nil {
		return err
	}
	return d.Start()
}

// Close ends the server and removes its data.
func (d *Database) Close() error {
	sig := syscall.SIGKILL
	if d.Kind == "postgresql" {
		sig = syscall.SIGQUIT // ends the children too, and frees the shared memory
	}
	return errors.Join(d.signal(sig), os.RemoveAll(d.dir))
}

func (d *Database) signal(sig syscall.Signal) error {
	proc := d.proc
	d.proc = nil
	if proc == nil {
		return nil
	}
	return proc.Signal(sig)
}

// withInput runs a command line in dir with text on standard input.
func withInput(dir, input string, line ...string) error {
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(line, " "), err, out)
	}
	return nil
}

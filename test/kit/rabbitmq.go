package kit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// The only account of a RabbitMQ node.
const (
	RabbitMQUser     = "courier"
	RabbitMQPassword = "courier-secret"
)

// unpackRabbitMQ unpacks Debian's packages instead of installing them, so that none of their scripts
// starts a service. The launcher is replaced because it has the system's path of Erlang built in.
// One directory links to all modules, because a search of some hundred for each makes a start slow.
const unpackRabbitMQ = `set -e
packages="rabbitmq-server erlang-base erlang-asn1 erlang-crypto erlang-eldap erlang-inets erlang-mnesia erlang-os-mon erlang-parsetools
	erlang-public-key erlang-runtime-tools erlang-ssl erlang-syntax-tools erlang-tools erlang-xmerl"
apt-get -qq download $packages || { apt-get -qq update && apt-get -qq download $packages; }
for file in *.deb; do dpkg-deb -x "$file" .; rm "$file"; done
ln -s usr/lib/erlang/erts-*/bin bin
ln -s usr/lib/rabbitmq/lib/rabbitmq_server-* server
mkdir modules
ln -srf usr/lib/erlang/lib/*/ebin/*.beam server/plugins/*/ebin/*.beam modules
rm -f bin/erl
printf '#!/bin/sh\nexec "$BINDIR/erlexec" "$@"\n' >bin/erl
chmod +x bin/erl
`

// RabbitMQ is one node as a process on loopback. It keeps its ports and its data across restarts.
type RabbitMQ struct {
	// Name is the Erlang node name.
	Name string
	// Addr is the AMQP listener.
	Addr string

	root, dir, cookie  string
	epmdPort, distPort int
	proc               *Process
}

// StartRabbitMQ starts a cluster in dir, with an epmd of its own. The lines are added to each node's
// rabbitmq.conf. All processes are killed when the test ends.
func StartRabbitMQ(t Test, dir string, nodes int, lines ...string) ([]*RabbitMQ, error) {
	root, err := cached("rabbitmq-server", func(dir string) error {
		return withApt(func() error { return commands(dir, []string{"sh", "-c", unpackRabbitMQ}) })
	})
	if err != nil {
		return nil, err
	}
	ports, err := FreePorts(1 + 2*nodes)
	if err != nil {
		return nil, err
	}
	if err := startEPMD(t, root, dir, ports[0]); err != nil {
		return nil, err
	}
	cookie := rand.Text()
	var cluster []*RabbitMQ
	for i := range nodes {
		r := &RabbitMQ{Name: fmt.Sprintf("rabbit%d@localhost", i), Addr: fmt.Sprint("127.0.0.1:", ports[1+2*i]),
			root: root, dir: filepath.Join(dir, fmt.Sprint("rabbit", i)), cookie: cookie, epmdPort: ports[0], distPort: ports[2+2*i]}
		cluster = append(cluster, r)
		t.Cleanup(func() {
			if err := r.Kill(); err != nil {
				t.Error(err)
			}
			if t.Failed() {
				t.Logf("log of %s:\n%s", r.Name, tail(filepath.Join(r.dir, "log")))
			}
		})
		if err := r.configure(cluster[0], lines); err != nil {
			return nil, err
		}
		if err := r.Start(); err != nil {
			return nil, err
		}
	}
	return cluster, nil
}

func startEPMD(t Test, root, dir string, port int) error {
	// With -address, epmd also listens on the IPv6 loopback address, and on no other.
	epmd, err := startProcess(filepath.Join(dir, "epmd.log"), filepath.Join(root, "bin/epmd"), nil, "-address", "127.0.0.1", "-port", strconv.Itoa(port))
	if err != nil {
		return err
	}
	t.Cleanup(func() {
		if err := epmd.Signal(syscall.SIGKILL); err != nil {
			t.Error(err)
		}
	})
	return epmd.waitPort(fmt.Sprint("127.0.0.1:", port))
}

func (r *RabbitMQ) configure(seed *RabbitMQ, lines []string) error {
	all := []string{"listeners.tcp.1 = " + r.Addr, "default_user = " + RabbitMQUser, "default_pass = " + RabbitMQPassword,
		"log.console = true", "log.file = false", "raft.wal_max_size_bytes = 16000000"}
	if seed != r {
		all = append(all, "cluster_formation.peer_discovery_backend = classic_config", "cluster_formation.classic_config.nodes.1 = "+seed.Name)
	}
	if err := os.MkdirAll(r.dir, 0o755); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(r.dir, "rabbitmq.conf"), []byte(strings.Join(append(all, lines...), "\n")+"\n"), 0o600),
		os.WriteFile(filepath.Join(r.dir, ".erlang.cookie"), []byte(r.cookie), 0o400))
}

// Start starts the process, if it is not running, and waits until it listens. It runs the Erlang
// machine without RabbitMQ's shell script, so that signals reach the node itself.
func (r *RabbitMQ) Start() (err error) {
	if r.proc != nil {
		return nil
	}
	server := filepath.Join(r.root, "server")
	env := []string{
		"ROOTDIR=" + filepath.Join(r.root, "usr/lib/erlang"), "BINDIR=" + filepath.Join(r.root, "bin"), "EMU=beam", "PROGNAME=erl",
		"HOME=" + r.dir, "LANG=C.UTF-8", "ERL_LIBS=" + filepath.Join(server, "plugins"), "ERL_CRASH_DUMP_SECONDS=0",
		"ERL_EPMD_PORT=" + strconv.Itoa(r.epmdPort),
		// The short-lived nodes that RabbitMQ starts inherit these flags.
		"ERL_FLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none",
		"RABBITMQ_HOME=" + server, "RABBITMQ_PLUGINS_DIR=" + filepath.Join(server, "plugins"),
		"RABBITMQ_NODENAME=" + r.Name, "RABBITMQ_DIST_PORT=" + strconv.Itoa(r.distPort),
		"RABBITMQ_CONFIG_FILE=" + filepath.Join(r.dir, "rabbitmq.conf"), "RABBITMQ_CONFIG_FILES=" + filepath.Join(r.dir, "conf.d"),
		"RABBITMQ_ADVANCED_CONFIG_FILE=" + filepath.Join(r.dir, "advanced.config"), "RABBITMQ_CONF_ENV_FILE=" + filepath.Join(r.dir, "env.conf"),
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + filepath.Join(r.dir, "plugins"),
		"RABBITMQ_MNESIA_BASE=" + filepath.Join(r.dir, "data"), "RABBITMQ_LOG_BASE=" + r.dir,
	}
	r.proc, err = startProcess(filepath.Join(r.dir, "log"), filepath.Join(r.root, "bin/erlexec"), env,
		"-noinput", "-pa", filepath.Join(r.root, "modules"), "-s", "rabbit", "boot", "-boot", "start_sasl", "-syslog", "logger", "[]", "-syslog", "syslog_error_logger", "false",
		"-kernel", "prevent_overlapping_partitions", "false")
	if err != nil {
		return err
	}
	return r.proc.waitPort(r.Addr)
}

// Eval evaluates Erlang expressions, with their final period, in the node, and returns the printed result.
func (r *RabbitMQ) Eval(expressions string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	call := exec.CommandContext(ctx, filepath.Join(r.root, "usr/lib/erlang/bin/erl_call"), "-address", fmt.Sprint("127.0.0.1:", r.distPort), "-c", r.cookie, "-R", "-e")
	call.Stdin = strings.NewReader(expressions + "\n")
	out, err := call.CombinedOutput()
	result, ok := strings.CutPrefix(strings.TrimSpace(string(out)), "{ok, ")
	if err != nil || !ok {
		return "", errors.Join(fmt.Errorf("evaluating %s in %s: %s", expressions, r.Name, out), err)
	}
	return strings.TrimSuffix(result, "}"), nil
}

// Kill sends SIGKILL and waits until the process has ended.
func (r *RabbitMQ) Kill() error { return r.end(syscall.SIGKILL) }

// Stop shuts the node down cleanly.
func (r *RabbitMQ) Stop() error { return r.end(syscall.SIGTERM) }

// Freeze suspends the process.
func (r *RabbitMQ) Freeze() error { return r.proc.cmd.Process.Signal(syscall.SIGSTOP) }

// Thaw resumes it.
func (r *RabbitMQ) Thaw() error { return r.proc.cmd.Process.Signal(syscall.SIGCONT) }

func (r *RabbitMQ) end(s syscall.Signal) error {
	if r.proc == nil {
		return nil
	}
	proc := r.proc
	r.proc = nil
	return proc.Signal(s)
}

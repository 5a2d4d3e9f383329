package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/vfs"
	"barnabas/internal/cli/options"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

const (
	maxNodes   = 9
	maxLogDirs = 9
	// nodePlaceholder, in the value of an override, stands for the node's id.
	nodePlaceholder = "{node}"
)

const about = `Usage: barnabas dev [--nodes N] [--dir DIR] [--port PORT] [--secure] [--tiered] [--backup] [--demo]
                    [--override key=value]...

Runs a cluster on this machine until SIGINT, SIGTERM or SIGHUP. Each node is a separate
barnabas server process with both roles, and is restarted if it exits. If the directory
already holds a cluster, that cluster is resumed. A schema registry (port 8081), a REST
proxy (8082), a Connect worker (8083) and the web console (8080) run beside the nodes; with
another --port they use that port + 4, + 5, + 6 and + 7.
KAFKA_* and BARNABAS_* settings in the environment do not apply.

`

// Options returns the command's flags.
func Options() *options.Set {
	return options.New(
		options.Option{Name: "nodes", Argument: options.Required, Value: "count", Default: "3",
			Help: "The number of nodes of a new cluster, 1 to 9."},
		options.Option{Name: "dir", Argument: options.Required, Value: "directory",
			Help: "The cluster's directory. (default: ~/.local/share/barnabas-dev)"},
		options.Option{Name: "port", Argument: options.Required, Value: "port", Default: "9092",
			Help: "The client port of node 1 of a new cluster; 0 picks free ports. A node also uses its port + 1 (controller) and + 3 (admin). Each further node adds 100."},
		options.Option{Name: "log-dirs", Argument: options.Required, Value: "count", Default: "1",
			Help: "The number of log directories of each node of a new cluster, 1 to 9."},
		options.Option{Name: "secure", Help: "Create the cluster with TLS, SCRAM and ACLs, as barnabas secure does. A node also uses its port + 2."},
		options.Option{Name: "tiered", Help: "Turn on tiered storage, with the subdirectory remote as the store. It stays on for this cluster."},
		options.Option{Name: backupName, Help: "Run barnabas backup into the subdirectory backup, on port 8084 or --port + 8. It stays on for this cluster."},
		options.Option{Name: demoName, Help: "Start a demonstration: three topics with registered schemas, connectors that fill them, and a consumer group. It stays on for this cluster."},
		options.Option{Name: "kafka-only", Help: "Do not run the schema registry, the REST proxy, the Connect worker and the console."},
		options.Option{Name: "override", Argument: options.Required, Value: "key=value", Many: true,
			Help: "A setting for all nodes, for this run. " + nodePlaceholder + " in the value is replaced by the node's id."},
	)
}

// arguments is the parsed command line.
type arguments struct {
	dir       string
	shape     shape
	given     []string // names of the flags that were given
	overrides map[string]string
}

// Run runs a cluster until ctx ends. It returns 0 after a requested stop, and 1 if the
// cluster could not start or no node is left. The plugins are the Connect worker's.
func Run(ctx context.Context, args []string, stdout, stderr io.Writer, plugins ...connect.Plugin) int {
	set := Options()
	err := set.Parse(args)
	switch {
	case err == nil && set.Has("help"):
		printf(stdout, "%s", about)
		set.Usage(stdout)
		return 0
	case err == nil && set.Has("version"):
		printf(stdout, "%s\n", kafka.Release)
		return 0
	}
	var a arguments
	if err == nil {
		a, err = readArguments(set)
	}
	if err == nil {
		err = run(ctx, a, plugins, stdout)
	}
	if err != nil {
		printf(stderr, "barnabas dev: %v\n", err)
		return 1
	}
	return 0
}

// printf writes for a person. The cluster keeps running if nobody can read it.
func printf(w io.Writer, format string, args ...any) { _, _ = fmt.Fprintf(w, format, args...) }

func readArguments(set *options.Set) (a arguments, err error) {
	if rest := set.Rest(); len(rest) > 0 {
		return a, fmt.Errorf("unexpected argument %q: see barnabas dev --help", rest[0])
	}
	a.shape, err = parseShape(set.Get)
	if err != nil {
		return a, fmt.Errorf("--%w", err)
	}
	a.given = set.Given()
	a.shape.secure = set.Has("secure")
	a.overrides = map[string]string{}
	for _, pair := range set.All("override") {
		key, value, ok := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			return a, fmt.Errorf("--override %s: expected key=value", pair)
		}
		if isManagedKey(key) {
			return a, fmt.Errorf("--override %s: barnabas dev sets the ids, roles, addresses and directories of its nodes; see --nodes, --port, --dir and --log-dirs", key)
		}
		a.overrides[key] = value
	}
	dir := set.Get("dir")
	if dir == "" {
		if set.Has("dir") {
			return a, errors.New("--dir is empty")
		}
		home, err := os.UserHomeDir()
		if err != nil {
			return a, fmt.Errorf("%w: name a directory with --dir", err)
		}
		dir = filepath.Join(home, ".local", "share", "barnabas-dev")
	}
	a.dir, err = filepath.Abs(dir)
	if err != nil {
		return a, err
	}
	if strings.Contains(a.dir, ",") {
		return a, fmt.Errorf("--dir %s: log.dirs cannot name a path that contains a comma", a.dir)
	}
	return a, checkDemo(a)
}

func run(ctx context.Context, a arguments, plugins []connect.Plugin, stdout io.Writer) (err error) {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(a.dir, 0o755); err != nil {
		return err
	}
	if err := checkDirectory(a.dir); err != nil {
		return err
	}
	makePrivate(a, stdout)
	lock, err := logdir.Acquire(vfs.NewOS(nil), a.dir)
	if inUse := new(logdir.InUseError); errors.As(err, &inUse) {
		holder := "another barnabas dev"
		if inUse.PID != 0 {
			holder += fmt.Sprintf(" (pid %d)", inUse.PID)
		}
		return fmt.Errorf("%s is in use by %s: stop it, or choose another --dir and --port", a.dir, holder)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Release()) }()

	c, err := openCluster(a)
	if err != nil {
		return err
	}
	if slices.Contains(a.given, "tiered") {
		c.enableTiering()
	}
	l := launcher{program: program, environ: nodeEnvironment(os.Environ())}
	if err := c.prepare(l, a.overrides); err != nil {
		return err
	}
	if slices.Contains(a.given, demoName) {
		if err := c.enableDemo(); err != nil {
			return err
		}
	}
	if slices.Contains(a.given, backupName) {
		if err := c.enableBackup(); err != nil {
			return err
		}
	}
	s := newSupervisor(c, l.start, stdout)
	s.startServices = func() []service { return startServices(ctx, c, plugins) }
	if slices.Contains(a.given, "kafka-only") {
		s.startServices = func() []service {
			c.createLogins(ctx)
			return c.startBackup(ctx)
		}
	}
	return s.run(ctx)
}

// nodeEnvironment removes the variables that would configure a node or address the
// service manager: they are meant for one process, not for each node of a cluster.
func nodeEnvironment(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return name == "NOTIFY_SOCKET" || name == "CLUSTER_ID" || strings.HasPrefix(name, "KAFKA_") ||
			(strings.HasPrefix(name, "BARNABAS_") && name != "BARNABAS_LOG_LEVEL")
	})
}

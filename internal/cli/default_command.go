package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"barnabas/internal/cli/dev"
	"barnabas/internal/cli/imagevars"
	"barnabas/internal/cli/run"
	"barnabas/internal/config"
)

const defaultLogDirFlag = "--default-log-dir="

// serverCommand is the command server. With the arguments that the image has by default, it runs the
// service that the environment describes: a container for a service's own image has no command.
func serverCommand(ctx context.Context, args []string, s Streams) int {
	command, err := chooseService(args, os.Environ(), slog.New(slog.NewTextHandler(s.Stderr, nil)))
	if err != nil {
		return write(s.Stderr, fmt.Sprintf("barnabas server: %v\n", err), 1)
	}
	if command != "" {
		return Main(ctx, []string{"barnabas", command}, s)
	}
	dev.ExitWithParent(s.Stdin)
	return run.Server(ctx, args, s.Stdout, s.Stderr)
}

// chooseService returns the command of the service to run in place of a node, or "" for a node. It
// fails if the environment describes more than one of them.
func chooseService(args, environ []string, log *slog.Logger) (command string, err error) {
	if len(args) != 2 || args[0] != "--auto-format" || !strings.HasPrefix(args[1], defaultLogDirFlag) {
		return "", nil
	}
	env := imagevars.Parse(environ)
	node := env.Set(nodeVariables()...)
	found := findServices(env, (*imagevars.Service).Marks)
	if len(found) == 0 && len(node) == 0 {
		found = findServices(env, (*imagevars.Service).Hints)
	}
	if len(found) == 0 {
		return "", nil
	}
	dir, err := findNodeData(strings.TrimPrefix(args[1], defaultLogDirFlag), environ)
	switch first := found[0]; {
	case dir != "":
		log.Warn("running a node, because a log directory holds its data, although the environment describes a service; to run that, give the container its command",
			"directory", dir, "variable", first.variable, "command", first.command)
		return "", nil
	case err == nil && len(found) == 1 && len(node) == 0:
		log.Info("running a service in place of a node, because the environment describes it", "variable", first.variable, "command", first.command)
		return first.command, nil
	}
	var choices strings.Builder
	for _, c := range found {
		fmt.Fprintf(&choices, "\n  command: [%s]  (%s is set)", c.command, c.variable)
	}
	// The order tells this command from the default.
	fmt.Fprintf(&choices, "\n  command: [server, %s, %s]", args[1], args[0])
	if len(node) > 0 {
		fmt.Fprintf(&choices, "  (%s is set)", node[0])
	} else if err != nil {
		fmt.Fprintf(&choices, "  (it may have data: %v)", err)
	}
	return "", errors.New("the environment does not show what to run; give the container one of these commands, exactly as written:" + choices.String())
}

// candidate is a service, with a variable that speaks for it.
type candidate struct{ command, variable string }

func findServices(env imagevars.Environment, evidence func(*imagevars.Service, imagevars.Environment) []string) (found []candidate) {
	for _, service := range imagevars.Services() {
		if names := evidence(service, env); len(names) > 0 {
			found = append(found, candidate{command: service.Command, variable: names[0]})
		}
	}
	return found
}

// nodeVariables returns the variables that only a node needs. Others, such as KAFKA_OPTS, are also
// common in the containers of services.
func nodeVariables() []string {
	names := []string{"CLUSTER_ID"}
	for _, prefix := range []string{"KAFKA_", "KAFKA_CFG_", "BARNABAS_"} {
		for _, name := range []string{"PROCESS_ROLES", "NODE_ID", "BROKER_ID", "LISTENERS", "ADVERTISED_LISTENERS", "CONTROLLER_LISTENER_NAMES",
			"CONTROLLER_QUORUM_VOTERS", "CONTROLLER_QUORUM_BOOTSTRAP_SERVERS", "INITIAL_CONTROLLERS", "CLUSTER_ID", "KRAFT_CLUSTER_ID",
			"LOG_DIRS", "LOG_DIR", "METADATA_LOG_DIR"} {
			names = append(names, prefix+name, prefix+name+"_FILE")
		}
	}
	return names
}

// findNodeData returns a directory with the data of a node, or "". It fails if it finds none and cannot
// read one of the directories.
func findNodeData(defaultDir string, environ []string) (string, error) {
	dirs := []string{defaultDir}
	// The configuration may be invalid without what the server adds to it, so the variables are read too.
	formatting, _, _ := config.ReadFormatting(config.Formatting{}, environ)
	if c, _, err := config.Load(config.Options{Environ: environ, DefaultLogDir: defaultDir, ClusterID: formatting.ClusterID}); err == nil {
		dirs = slices.Concat(dirs, c.Node.LogDirs, []string{c.Node.MetadataLogDir})
	}
	env := imagevars.Parse(environ)
	for _, name := range env.Set(nodeVariables()...) {
		if strings.HasSuffix(name, "_LOG_DIRS") || strings.HasSuffix(name, "_LOG_DIR") {
			dirs = append(dirs, strings.Split(env.Text(name), ",")...)
		}
	}
	var unreadable error
	for _, dir := range dirs {
		for _, name := range []string{"meta.properties", "__cluster_metadata-0"} {
			_, err := os.Stat(filepath.Join(strings.TrimSpace(dir), name))
			if err == nil {
				return dir, nil
			}
			if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
				unreadable = err
			}
		}
	}
	return "", unreadable
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"

	"barnabas/connect"
	"barnabas/internal/cli/completion"
	"barnabas/internal/cli/dev"
	"barnabas/internal/cli/health"
	"barnabas/internal/cli/offline/dumplog"
	"barnabas/internal/cli/offline/storage"
	"barnabas/internal/cli/progress"
	"barnabas/internal/cli/secure"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/acls"
	"barnabas/internal/cli/tools/backups"
	"barnabas/internal/cli/tools/checkup"
	"barnabas/internal/cli/tools/cluster"
	"barnabas/internal/cli/tools/configs"
	"barnabas/internal/cli/tools/connectors"
	"barnabas/internal/cli/tools/console"
	"barnabas/internal/cli/tools/features"
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tools/quorum"
	"barnabas/internal/cli/tools/reassign"
	"barnabas/internal/cli/tools/rebalance"
	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tools/tokens"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tools/transactions"
	"barnabas/internal/cli/tools/verifiable"
	"barnabas/internal/node"
)

// Streams are what a command reads and writes, and what else it gets from its program.
type Streams struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Plugins returns the plugins of a Connect worker; nil means none. They are passed in so that
	// only the program links their drivers.
	Plugins func() []connect.Plugin
}

func (s Streams) plugins() []connect.Plugin {
	if s.Plugins == nil {
		return nil
	}
	return s.Plugins()
}

// command is one command of the program.
type command struct {
	group  string // of the help text
	name   string // "topics"
	script string // Kafka's name for it without prefix and ending; "" if there is none
	about  string
	run    func(ctx context.Context, args []string, s Streams) int
}

// commands lists the commands, in the order of the help text; those of one group stand
// together.
func commands() []command {
	var all []command
	for _, c := range shortCommands() {
		all = append(all, command{group: dailyGroup, name: c.Name, about: c.About, run: runShort(c)})
	}
	return append(all, otherCommands()...)
}

// otherCommands lists the commands that are not short ones.
func otherCommands() []command {
	return []command{
		{"Run a node", "server", "kafka-server-start", "run a node", needsUnix(serverCommand)},
		{"Run a node", "dev", "", "run a cluster of three nodes on this machine", needsUnix(func(ctx context.Context, args []string, s Streams) int {
			return dev.Run(ctx, args, s.Stdout, s.Stderr, s.plugins()...)
		})},
		{"Run a node", "secure", "", "write the certificates and properties of a cluster with TLS, SCRAM and ACLs", needsUnix(offline(secure.Run))},
		{"Run a node", "storage", "kafka-storage", "format, inspect and recover log directories", needsUnix(storageCommand)},
		{"Run a node", "health", "", "check that the nodes and services in this container are ready", func(ctx context.Context, args []string, s Streams) int {
			return health.Run(ctx, args, s.Stdout, s.Stderr)
		}},
		{"Run a service", "schema-registry", "schema-registry-start", "run a schema registry", schemaRegistry},
		{"Run a service", "rest-proxy", "kafka-rest-start", "run a REST proxy", restProxy},
		{"Run a service", "console", "", "run the web console", webConsole},
		{"Run a service", "backup", "", "back up a cluster continuously", backupService},
		{"Run a service", "standby", "", "apply a backup to a standby cluster continuously", standbyService},
		{"Run a service", "kubernetes-updater", "", "replace the outdated pods of the Helm chart, one at a time", kubernetesUpdater},
		{"Run a service", "kubernetes-locator", "", "find the rack and the outside address of a pod of the Helm chart", kubernetesLocator},
		{"Run a service", "kubernetes-secrets", "", "keep the certificates and logins of the Helm chart in Secrets", kubernetesSecrets},
		{"Connect", "connect-distributed", "connect-distributed", "run a Connect worker in a group", connectDistributed},
		{"Connect", "connect-standalone", "connect-standalone", "run a single Connect worker", connectStandalone},
		{"Connect", "connect-mirror-maker", "connect-mirror-maker", "mirror topics and group offsets between clusters", connectMirrorMaker},
		{"Connect", "connect", "", "list, apply, describe, pause and restart connectors", connectCommand},
		{"Topics and records", "topics", "kafka-topics", "create, list, describe, alter and delete topics; why TOPIC: explain its retention", waits("topics", topics.Topics)},
		{"Topics and records", "configs", "kafka-configs", "describe and alter configurations", waits("configs", configs.Configs)},
		{"Topics and records", "console-producer", "kafka-console-producer", "write each line of standard input to a topic", direct(console.Producer)},
		{"Topics and records", "console-consumer", "kafka-console-consumer", "print the records of a topic", direct(console.Consumer)},
		{"Topics and records", "console-share-consumer", "kafka-console-share-consumer", "print and acknowledge records as a member of a share group", direct(console.ShareConsumer)},
		{"Topics and records", "get-offsets", "kafka-get-offsets", "print the offsets of partitions", waits("get-offsets", records.GetOffsets)},
		{"Topics and records", "delete-records", "kafka-delete-records", "delete the records before an offset", waits("delete-records", records.DeleteRecords)},
		{"Topics and records", "restore-records", "", "produce the records that a broker kept when it truncated a log", direct(records.RestoreRecords)},
		{"Consumer groups", "consumer-groups", "kafka-consumer-groups", "list, describe and delete consumer groups, and reset their offsets", waits("consumer-groups", groups.ConsumerGroups)},
		{"Consumer groups", "share-groups", "kafka-share-groups", "list, describe and delete share groups, and reset their start offsets", waits("share-groups", groups.ShareGroups)},
		{"Consumer groups", "streams-groups", "kafka-streams-groups", "list, describe and delete streams groups, and reset their offsets", waits("streams-groups", groups.StreamsGroups)},
		{"Consumer groups", "groups", "kafka-groups", "list groups of all types; why GROUP: explain its rebalances and lag", waits("groups", groups.Groups)},
		{"Consumer groups", "streams-application-reset", "kafka-streams-application-reset", "reset a Streams application's offsets and delete its internal topics", waits("streams-application-reset", groups.StreamsReset)},
		{"Transactions", "transactions", "kafka-transactions", "list, describe and abort transactions; find hanging ones", waits("transactions", transactions.Transactions)},
		{"Cluster", "doctor", "", "check a cluster and its addresses, and say what to do", waits("doctor", checkup.Doctor(node.Rules{}))},
		{"Cluster", "cluster", "kafka-cluster", "rebalance; drain BROKER; restore; promote; lost-records; restore-points; verify-backup; verify-standby; verify-remote; list and unregister nodes", clusterCommand},
		{"Cluster", "broker-api-versions", "kafka-broker-api-versions", "list the API versions that each broker supports", waits("broker-api-versions", cluster.BrokerAPIVersions)},
		{"Cluster", "features", "kafka-features", "describe and change feature levels", waits("features", features.Features)},
		{"Cluster", "metadata-quorum", "kafka-metadata-quorum", "describe the controller quorum; add and remove controllers", waits("metadata-quorum", quorum.MetadataQuorum)},
		{"Cluster", "reassign-partitions", "kafka-reassign-partitions", "move replicas between brokers and log directories", waits("reassign-partitions", reassign.ReassignPartitions)},
		{"Cluster", "leader-election", "kafka-leader-election", "run a preferred or unclean leader election", waits("leader-election", reassign.LeaderElection)},
		{"Cluster", "replica-verification", "kafka-replica-verification", "check that the replicas of partitions hold the same batches", direct(reassign.ReplicaVerification)},
		{"Cluster", "log-dirs", "kafka-log-dirs", "list the replicas in each log directory, with their sizes", waits("log-dirs", cluster.LogDirs)},
		{"Cluster", "client-metrics", "kafka-client-metrics", "describe and alter which metrics clients push", waits("client-metrics", configs.ClientMetrics)},
		{"Security", "acls", "kafka-acls", "list, add and remove access control lists", waits("acls", acls.ACLs)},
		{"Security", "delegation-tokens", "kafka-delegation-tokens", "create, renew, expire and describe delegation tokens", waits("delegation-tokens", tokens.DelegationTokens)},
		{"Files", "dump-log", "kafka-dump-log", "print log segments, indexes and snapshots", dumpLog},
		{"Measure and test", "producer-perf-test", "kafka-producer-perf-test", "measure producer throughput and latency", direct(perf.Producer)},
		{"Measure and test", "consumer-perf-test", "kafka-consumer-perf-test", "measure consumer throughput", direct(perf.Consumer)},
		{"Measure and test", "share-consumer-perf-test", "kafka-share-consumer-perf-test", "measure the throughput of a share group", direct(perf.ShareConsumer)},
		{"Measure and test", "e2e-latency", "kafka-e2e-latency", "measure the latency from producer to consumer", waits("e2e-latency", perf.E2ELatency)},
		{"Measure and test", "verifiable-producer", "kafka-verifiable-producer", "produce increasing numbers and print each result as JSON", direct(verifiable.Producer)},
		{"Measure and test", "verifiable-consumer", "kafka-verifiable-consumer", "consume in a group and print each event as JSON", direct(verifiable.Consumer)},
		{"Measure and test", "verifiable-share-consumer", "kafka-verifiable-share-consumer", "consume in a share group and print each event as JSON", direct(verifiable.ShareConsumer)},
		{"Help", "completion", "", "print the completion script for bash, zsh or fish", completionCommand},
		{"Help", "manual", "", "print a page of the manual, or find one by a word", manualCommand},
		{"Help", "version", "", "print the Barnabas version and the Kafka release that it matches", versionCommand},
	}
}

// waits has a tool that asks and prints tell on a terminal that it takes long. When it
// is stopped it says nothing more: all that fails from then on fails for that.
func waits(name string, f func([]string, tool.IO) int) func(context.Context, []string, Streams) int {
	return func(ctx context.Context, args []string, s Streams) int {
		line := progress.Start(s.Stderr, name)
		defer line.Close()
		return exitCode(ctx, f(args, tool.IO{Context: ctx, Stdin: s.Stdin, Progress: line.Set,
			Stdout: whileWanted{ctx, line.Before(s.Stdout)}, Stderr: whileWanted{ctx, line.Before(s.Stderr)}}))
	}
}

// reportsInterruption is waits for a tool that must still say, after it was stopped, what it has changed and undone.
func reportsInterruption(name string, f func([]string, tool.IO) int) func(context.Context, []string, Streams) int {
	return func(ctx context.Context, args []string, s Streams) int {
		line := progress.Start(s.Stderr, name)
		defer line.Close()
		return exitCode(ctx, f(args, tool.IO{Context: ctx, Stdin: s.Stdin, Progress: line.Set, Stdout: line.Before(s.Stdout), Stderr: line.Before(s.Stderr)}))
	}
}

// clusterCommand runs rebalance and drain without the progress line, which would overwrite
// their question. They print their own progress, and a last message when they are stopped.
func clusterCommand(ctx context.Context, args []string, s Streams) int {
	if len(args) > 0 && slices.Contains(rebalance.Commands(), args[0]) {
		return direct(rebalance.Run)(ctx, args, s)
	}
	if len(args) > 0 && args[0] == "promote" {
		return reportsInterruption("cluster promote", backups.Run)(ctx, args, s)
	}
	if len(args) > 0 && slices.Contains(backups.Commands(), args[0]) {
		return waits("cluster "+args[0], backups.Run)(ctx, args, s)
	}
	return waits("cluster", cluster.Cluster)(ctx, args, s)
}

// connectCommand runs delete without the progress line, which would overwrite its question.
func connectCommand(ctx context.Context, args []string, s Streams) int {
	if slices.Contains(args, "delete") {
		return direct(connectors.Connect)(ctx, args, s)
	}
	return waits("connect", connectors.Connect)(ctx, args, s)
}

// whileWanted drops what is written after the end of its context.
type whileWanted struct {
	ctx context.Context
	w   io.Writer
}

func (w whileWanted) Write(p []byte) (int, error) {
	if w.ctx.Err() != nil {
		return len(p), nil
	}
	return w.w.Write(p)
}

func direct(f func([]string, tool.IO) int) func(context.Context, []string, Streams) int {
	return func(ctx context.Context, args []string, s Streams) int {
		return exitCode(ctx, f(args, tool.IO{Context: ctx, Stdin: s.Stdin, Stdout: s.Stdout, Stderr: s.Stderr}))
	}
}

func offline(f func(args []string, stdout, stderr io.Writer) int) func(context.Context, []string, Streams) int {
	return func(ctx context.Context, args []string, s Streams) int {
		return exitCode(ctx, f(args, s.Stdout, s.Stderr))
	}
}

func storageCommand(ctx context.Context, args []string, s Streams) int {
	return exitCode(ctx, storage.RunContext(ctx, args, s.Stdout, s.Stderr))
}

func dumpLog(ctx context.Context, args []string, s Streams) int {
	line := progress.Start(s.Stderr, "dump-log")
	defer line.Close()
	return exitCode(ctx, dumplog.Run(ctx, args, line.Before(s.Stdout), line.Before(s.Stderr), line.Set))
}

// Signalled is the cause of a context that a signal ended.
type Signalled syscall.Signal

func (s Signalled) Error() string { return syscall.Signal(s).String() }

// exitCode is a tool's exit code, or what a shell knows for a process that a signal
// ended: 130 after Ctrl-C, as Kafka's tools have it.
func exitCode(ctx context.Context, exit int) int {
	var s Signalled
	if errors.As(context.Cause(ctx), &s) {
		return 128 + int(s)
	}
	return exit
}

// Main runs the command that argv asks for and returns the exit code. The
// context ends when the program is asked to stop.
func Main(ctx context.Context, argv []string, s Streams) int {
	if len(argv) == 0 {
		return write(s.Stderr, overview(), 1)
	}
	argv = withoutEntryPoint(argv)
	if isShellProgram(argv[0]) {
		return refuseProgram(s.Stderr, argv[0])
	}
	called := scriptName(argv[0])
	for _, c := range commands() {
		if c.script != "" && called == c.script {
			return c.runWithProfile(ctx, argv[1:], s)
		}
	}
	if script := console.RegistryScript(called); script != nil {
		return direct(script)(ctx, argv[1:], s)
	}
	if len(argv) < 2 {
		return write(s.Stderr, overview(), 1)
	}
	name, args := argv[1], argv[2:]
	if at := short.Leading(shortCommands(), argv[1:]) + 1; at > 0 {
		name = argv[at]
		args = slices.Concat(argv[1:at], argv[at+1:])
	}
	switch {
	case name == "--version":
		name = "version"
	case isHelp(name) && (len(args) == 0 || isHelp(args[0])):
		return write(s.Stdout, overview(), 0)
	case isHelp(name) && (args[0] == "all" || args[0] == "--all" || args[0] == "-a"):
		return write(s.Stdout, allCommands(), 0)
	case name == completion.Request:
		return completeWord(ctx, args, s)
	case isHelp(name):
		name, args = args[0], append(slices.Clone(args[1:]), "--help")
	}
	for _, c := range commands() {
		if name == c.name {
			return c.runWithSuggestions(ctx, args, s)
		}
	}
	if looksLikeFile(name) {
		return refuseProgram(s.Stderr, name)
	}
	text := fmt.Sprintf("barnabas: unknown command %q\n", name)
	if meant := suggestCommand(name, args); meant != "" {
		text += didYouMean(meant)
	}
	return write(s.Stderr, text+"barnabas help lists the commands.\n", 1)
}

func didYouMean(command string) string { return "Did you mean: barnabas " + command + "\n" }

// runWithSuggestions runs a command that was called by its name, not by that of Kafka's script.
func (c command) runWithSuggestions(ctx context.Context, args []string, s Streams) int {
	if meant := suggestInstead(c.name, args); meant != "" {
		exit := 1
		if c.group == dailyGroup {
			exit = short.ExitUsage
		}
		return write(s.Stderr, fmt.Sprintf("barnabas %s does not take these arguments.\n%s", c.name, didYouMean(meant)), exit)
	}
	followed, err := followProfile(c.name, args)
	if err != nil {
		return write(s.Stderr, tool.Message(err)+"\n", 1)
	}
	exit := c.runWithProfile(ctx, followed, s)
	if exit == 1 {
		if meant := suggestAfterFailure(c.name, args); meant != "" {
			return write(s.Stderr, didYouMean(meant), exit)
		}
	}
	return exit
}

func (c command) runWithProfile(ctx context.Context, args []string, s Streams) int {
	args, err := expandProfile(c.name, args, s.Stderr)
	if err != nil {
		return write(s.Stderr, tool.Message(err)+"\n", 1)
	}
	return c.run(ctx, args, s)
}

func isHelp(word string) bool { return word == "help" || word == "--help" || word == "-h" }

// write writes text and returns exit, or 1 if the write fails.
func write(w io.Writer, text string, exit int) int {
	if _, err := io.WriteString(w, text); err != nil {
		return 1
	}
	return exit
}

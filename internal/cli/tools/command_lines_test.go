package tools

import (
	"errors"
	"strings"
	"testing"

	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/cluster"
	"barnabas/internal/cli/tools/console"
	"barnabas/internal/cli/tools/features"
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/perf"
	"barnabas/internal/cli/tools/quorum"
	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tools/transactions"
	"barnabas/internal/cli/tooltest"
)

// The first lines are those of Apache Kafka 4.4.0's tools.
func TestMistakesOnCommandLines(t *testing.T) {
	tools := map[string]func([]string, tool.IO) int{"topics": topics.Topics, "console-producer": console.Producer, "console-consumer": console.Consumer, "get-offsets": records.GetOffsets,
		"consumer-groups": groups.ConsumerGroups, "groups": groups.Groups}
	for line, want := range map[string]string{
		"topics": "Command must include exactly one action: --list, --describe, --create, --alter or --delete",
		"topics --list --create --bootstrap-server h:1": "Command must include exactly one action: --list, --describe, --create, --alter or --delete",
		"topics --boot h:1 --list":                      "boot is not a recognized option",
		"topics -nosuch":                                "n is not a recognized option",
		"topics --topic":                                "Option topic requires an argument",
		"topics --list --bootstrap-server h:1 --bootstrap-server h:1": "Found multiple arguments for option bootstrap-server, but you asked for only one",
		"topics --create --topic a --list-nothing":                    "list-nothing is not a recognized option",
		"topics --list":                                                             "--bootstrap-server must be specified",
		"topics --create --bootstrap-server h:1":                                    `Missing required argument "[topic]"`,
		"topics --create --topic a --if-exists --bootstrap-server h:1":              `Option "[create]" can't be used with option "[if-exists]"`,
		"console-producer --topic":                                                  "Option topic requires an argument",
		"console-producer --topic a --topic b":                                      "Found multiple arguments for option topic, but you asked for only one",
		"console-producer --bootstrap-server h:1":                                   `Missing required argument "[topic]"`,
		"console-consumer --nosuch":                                                 "nosuch is not a recognized option",
		"console-consumer":                                                          "Exactly one of the following arguments is required: [topic], [include]",
		"console-consumer --topic a --bootstrap-server h:1 --offset 5":              "The partition is required when offset is specified.",
		"console-consumer --topic a --bootstrap-server h:1 --group g --partition 0": "Options group and partition cannot be specified together.",
		"console-consumer --topic a --bootstrap-server h:1 --group g --command-property group.id=h":                      "The group ids provided in different places (directly using '--group', via '--consumer-property', or via '--consumer.config') do not match. Detected group ids: 'g', 'h'",
		"console-consumer --topic a --bootstrap-server h:1 --from-beginning --command-property auto.offset.reset=latest": "Can't simultaneously specify --from-beginning and 'auto.offset.reset=latest', please remove one option\n",
		"consumer-groups":                                                                 `Missing required argument "[bootstrap-server]"`,
		"consumer-groups --bootstrap-server h:1":                                          "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, --validate-regex",
		"consumer-groups --bootstrap-server h:1 --describe":                               "Option [describe] takes one of these options: [group], [all-groups]",
		"consumer-groups --bootstrap-server h:1 --describe --group g --state Stable":      "Option [describe] does not take a value for [state]",
		"consumer-groups --bootstrap-server h:1 --describe --group g --members --offsets": "Option [describe] takes at most one of these options: [members], [offsets], [state]",
		"consumer-groups --bootstrap-server h:1 --delete":                                 "Option [delete] takes one of these options: [group], [all-groups]",
		"consumer-groups --bootstrap-server h:1 --delete-offsets --group g":               "Option [delete-offsets] takes the following options: [topic], [group]",
		"consumer-groups --bootstrap-server h:1 --list --state nosuch":                    "Invalid state list 'nosuch'. Valid states are: Stable, Assigning, Reconciling, PreparingRebalance, CompletingRebalance, Dead, Empty",
		"consumer-groups --bootstrap-server h:1 --list --type share":                      "Invalid types list 'share'. Valid types are: Consumer, Classic",
		"groups":                        "Missing required option(s) [bootstrap-server]",
		"groups --bootstrap-server h:1": "Command must include exactly one action: --list.",
		"groups --bootstrap-server h:1 --list --group-type nosuch": "--group-type must be a valid group type.",
		"get-offsets --nosuch": "nosuch is not a recognized option",
		"get-offsets --time":   "Option time requires an argument",
		"get-offsets":          `Missing required argument "[bootstrap-server]"`,
		"get-offsets --bootstrap-server h:1 --time soon":                     "Malformed time argument soon.",
		"get-offsets --bootstrap-server h:1 --topic a --topic-partitions b:": "--topic-partitions cannot be used with --topic or --partitions",
	} {
		words := strings.Fields(line)
		stdout, stderr, exit := tooltest.Call(tools[words[0]], words[1:]...)
		if exit != 1 || stdout != "" || !strings.HasPrefix(stderr, want) {
			t.Errorf("%s: exit %d\n%s%s\nwant %s", line, exit, stdout, stderr, want)
		}
	}
}

func TestMistakesOnCommandLinesOfLogTools(t *testing.T) {
	for _, x := range []struct {
		tool func([]string, tool.IO) int
		args string
		want string
	}{
		{records.DeleteRecords, "", `Missing required argument "[bootstrap-server]"`},
		{records.DeleteRecords, "--bootstrap-server h:1", `Missing required argument "[offset-json-file]"`},
		{records.DeleteRecords, "--bootstrap-server h:1 --offset-json-file /nonexistent", "open /nonexistent: no such file or directory"},
		{cluster.LogDirs, "--describe", `Missing required argument "[bootstrap-server]"`},
		{cluster.LogDirs, "--bootstrap-server h:1", `Missing required argument "[describe]"`},
		{cluster.LogDirs, "--bootstrap-server h:1 --describe -o xml", "-o xml is not supported: only json is"},
	} {
		_, stderr, exit := tooltest.Call(x.tool, strings.Fields(x.args)...)
		if first, _, _ := strings.Cut(stderr, "\n"); exit != 1 || first != x.want {
			t.Errorf("%s: exit %d, %q", x.args, exit, first)
		}
	}
}

// The complaints are those of Apache Kafka 4.4.0's tools; what follows is a table.
func TestComplaintsOfTools(t *testing.T) {
	for _, c := range []struct {
		tool       func([]string, tool.IO) int
		line, want string
	}{
		{cluster.BrokerAPIVersions, "", "This tool helps to retrieve broker version information.\n"},
		{perf.Consumer, "", "This tool is used to verify the consumer performance.\n"},
		{perf.Consumer, "--bootstrap-server a:1", "Exactly one of the following arguments is required: [topic], [include]\n"},
		{perf.Consumer, "--bootstrap-server a:1 --topic x --messages 1 --num-records 1", "Exactly one of the following arguments is required: [messages], [num-records]\n"},
		{perf.E2ELatency, "a b c d", "Invalid number of arguments. Expected 5 or 6 positional arguments, but got 4. Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config\n"},
		{perf.E2ELatency, "--bootstrap-server a:1 --topic x --num-records 1 --producer-acks 7 --record-size 1", "Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'.\n"},
		{perf.E2ELatency, "--bootstrap-server a:1 --topic x --num-records 1 --producer-acks 1 --record-size -1", "Value for --record-size must be a non-negative integer.\n"},
		{features.Features, "nosuch", "Command line error: invalid choice: 'nosuch' (choose from 'describe', 'upgrade', 'downgrade', 'disable', 'version-mapping', 'feature-dependencies'). Type --help for help."},
		{features.Features, "describe", "Command line error: You must specify either --bootstrap-controller or --bootstrap-server. Type --help for help.\n"},
		{features.Features, "--bootstrap-server a:1 upgrade", "You must specify at least one feature to upgrade\n"},
		{features.Features, "--bootstrap-server a:1 upgrade --metadata 4.0 --release-version 4.0", "Can not specify `release-version` with other feature flags.\n"},
		{features.Features, "--bootstrap-server a:1 upgrade --feature x=y", "Can't parse feature=level string x=y: unable to parse y as a short.\n"},
		{features.Features, "--bootstrap-server a:1 upgrade --feature group.version=0", "The upgradeType flag should be set to SAFE_DOWNGRADE or UNSAFE_DOWNGRADE when the provided maxVersionLevel:0 is < 1.\n"},
		{transactions.Transactions, "", "usage: kafka-transactions.sh [-h] [-v] [--command-config FILE]\n                             --bootstrap-server host:port COMMAND ...\nkafka-transactions.sh: error: too few arguments\n"},
		{transactions.Transactions, "--bootstrap-server a:1 abort --topic t --partition 0", "The transaction to abort must be identified either with --start-offset"},
		{transactions.Transactions, "--bootstrap-server a:1 abort --topic t --partition 0 --producer-id 7", "Missing required argument --producer-epoch\n"},
		{transactions.Transactions, "--bootstrap-server a:1 find-hanging", "The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search\n"},
		{transactions.Transactions, "--bootstrap-server a:1 find-hanging --partition 1 --broker-id 1", "The --partition argument requires --topic to be provided\n"},
		{quorum.MetadataQuorum, "--bootstrap-server a:1 describe --status --replication", "Only one of --status or --replication should be specified with describe sub-command\n"},
		{quorum.MetadataQuorum, "--bootstrap-server a:1 remove-controller -i -4 -d AAAAAAAAAAAAAAAAAAAABQ", "Invalid negative --controller-id: -4\n"},
		{cluster.Cluster, "cluster-id -b a:1 --config x -c y", "--config and --command-config cannot be specified together.\n"},
		{cluster.Cluster, "unregister -b a:1 --id 3 -o json", "-o json is not supported by unregister: only cluster-id, list-endpoints, api-versions can print it\n"},
		{features.Features, "-o json version-mapping", "-o json is not supported by version-mapping: only describe can print it\n"},
		{features.Features, "--bootstrap-server a:1 describe -o yaml", "-o yaml is not supported: only json is\n"},
		{quorum.MetadataQuorum, "--bootstrap-server a:1 -o json add-controller", "-o json is not supported by add-controller: only describe can print it\n"},
		{quorum.MetadataQuorum, "--bootstrap-server a:1 describe --status -o yaml", "-o yaml is not supported: only json is\n"},
		{cluster.Cluster, "cluster-id -b a:1 -o yaml", "-o yaml is not supported: only json is\n"},
	} {
		_, stderr, exit := tooltest.CallLine(c.tool, c.line)
		if exit != 1 || !strings.HasPrefix(stderr, c.want) {
			t.Errorf("%s: exit %d, %q, want %q", c.line, exit, stderr, c.want)
		}
	}
	for _, c := range []struct{ line, want string }{
		{"--topic a --throughput 1", "argument --num-records is required"},
		{"--topic a --throughput 1 --num-records 5", "one of the arguments --record-size --payload-file --payload-monotonic is required"},
		{"--topic a --throughput x --num-records 5", `argument --throughput: could not convert 'x' to Double (For input string: "x")`},
		{"--topic a --throughput 1 --num-records 5 --record-size 3 --payload-monotonic", "argument --payload-monotonic: not allowed with argument --record-size"},
	} {
		_, err := perf.ProducerTool().Parse(strings.Fields(c.line))
		var usage *argparse.UsageError
		if !errors.As(err, &usage) || usage.Message() != c.want {
			t.Errorf("%s: %v", c.line, err)
		}
	}
}

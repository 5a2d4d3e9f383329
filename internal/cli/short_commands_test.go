package cli

import (
	"slices"
	"strings"
	"testing"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestHelpFitsOneScreenAndLeadsToEveryCommand(t *testing.T) {
	help, _, _ := call("barnabas", "help")
	lines := strings.Split(strings.TrimSuffix(help, "\n"), "\n")
	if len(lines) > 23 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 }) || !strings.Contains(help, "barnabas help all") {
		t.Errorf("%d lines:\n%s", len(lines), help)
	}
	all, _, _ := call("barnabas", "help", "all")
	for _, c := range commands() {
		if !strings.Contains(all, "\n  "+c.name+" ") {
			t.Errorf("help all lacks %s", c.name)
		}
	}
}

func TestShortCommandsDeclareNoOptionTwice(t *testing.T) {
	var visit func(c short.Command)
	visit = func(c short.Command) {
		seen := map[string]bool{}
		for _, o := range c.AllOptions() {
			if seen[o.Name] || (o.Letter != "" && seen[o.Letter]) {
				t.Errorf("%s has --%s or its letter twice", c.Name, o.Name)
			}
			seen[o.Name] = true
			seen[o.Letter] = true
		}
		for _, sub := range c.Commands {
			visit(sub)
		}
	}
	visit(short.Command{Commands: shortCommands()})
}

func TestKafkasToolsUseAProfileOnlyWithTheOption(t *testing.T) {
	t.Setenv(profile.DirVariable, t.TempDir())
	t.Setenv(profile.Variable, "test")
	node := testnode.Start(t, kafkatest.Topic("orders", 1), testnode.AutoCreateTopics()) // no command may create a missing topic
	if _, stderr, exit := call("barnabas", "profile", "create", "test", "-b", node.Addr(), "--registry", "http://"+node.Addr(), "--use"); exit != 0 {
		t.Fatal(stderr)
	}
	for line, want := range map[string]string{
		"barnabas topics --profile test --list":                     "orders\n",
		"kafka-topics.sh --list --profile=test":                     "orders\n",
		"barnabas cluster --profile test cluster-id":                "Cluster ID",
		"barnabas features describe --profile test":                 "metadata.version",
		"barnabas metadata-quorum --profile test describe --status": "LeaderId",
		"barnabas --profile test -o json topic list":                `"orders"`,
	} {
		if stdout, stderr, exit := call(strings.Fields(line)...); exit != 0 || stderr != "" || !strings.Contains(stdout, want) {
			t.Errorf("%s: exit %d\n%s%s", line, exit, stdout, stderr)
		}
	}
	// Barnabas's own tools have a default address, which the chosen profile replaces.
	for line, want := range map[string]string{"doctor": "Brokers: 1.", "doctor -b " + node.Addr(): "Brokers: 1.", "topics why absent": "absent"} {
		if stdout, stderr, _ := call(strings.Fields("barnabas " + line)...); !strings.Contains(stdout+stderr, want) || strings.Contains(stdout+stderr, ":909") {
			t.Errorf("%s:\n%s%s", line, stdout, stderr)
		}
	}
	for line, want := range map[string]string{
		"topics --list":                                           "--bootstrap-server must be specified",
		"topics --list --topic --profile":                         "--bootstrap-server must be specified",
		"topics --list --profile":                                 "needs the name",
		"topics --list --profile typo":                            `unknown profile "typo"`,
		"topics --list --profile test --bootstrap-server ADDRESS": "only to its own cluster",
		"cluster cluster-id --profile test -b ADDRESS":            "only to its own cluster",
		"features --bootstrap-c=ADDRESS --profile test describe":  "only to its own cluster",
		"console-producer --topic t --profile test --command-property bootstrap.servers=ADDRESS": "only to its own cluster",
		"connect list":            "add --url",
		"dump-log --profile test": "not a recognized option",
	} {
		words := strings.Fields("barnabas " + strings.ReplaceAll(line, "ADDRESS", node.Addr()))
		if _, stderr, exit := call(words...); exit != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d\n%s", line, exit, stderr)
		}
	}
}

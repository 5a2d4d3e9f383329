package cli

import (
	"strings"
	"testing"
)

func TestAMistypedCommandSuggestsTheRightOne(t *testing.T) {
	for line, want := range map[string]string{
		"topcis":                  "topics",
		"consumer orders":         "consume",
		"schemas list":            "schema",
		"list topics":             "topic list",
		"topic lsit":              "topic list",
		"topic consume orders":    "consume",
		"topics list":             "topic list",
		"topics create foo":       "topic create",
		"topics --list -b host:1": "topic list",
		"topics -b host:1 list":   "topic list",
		"groups describe billing": "group describe",
		"acls list":               "acl list",
		"schema-registry list":    "schema list",
		"cluster rebalanse":       "cluster rebalance",
		"cluster info":            "broker list",
		"brokers":                 "broker",
		"connect lsit":            "connect list",
	} {
		stdout, stderr, exit := call(strings.Fields("barnabas " + line)...)
		if exit == 0 || stdout != "" || !strings.Contains(stderr, "Did you mean: barnabas "+want+"\n") || strings.Contains(stderr, "Description") {
			t.Errorf("%s: exit %d\n%s", line, exit, stderr)
		}
	}
}

func TestClusterInfoPrintsNoUsageOfKafka(t *testing.T) {
	if _, stderr, exit := call("barnabas", "cluster", "info"); exit != 1 || strings.Contains(stderr, "kafka-cluster") {
		t.Errorf("exit %d\n%s", exit, stderr)
	}
}

func TestSuggestionsLeaveKafkasCommandLinesAlone(t *testing.T) {
	for line, want := range map[string]string{
		"barnabas topics list --list":          "--bootstrap-server must be specified",
		"barnabas topics list -describe":       "--bootstrap-server must be specified",
		"kafka-topics.sh list":                 "Command must include exactly one action",
		"barnabas schema-registry list.config": "list.config",
	} {
		if _, stderr, exit := call(strings.Fields(line)...); exit != 1 || !strings.Contains(stderr, want) || strings.Contains(stderr, "Did you mean") {
			t.Errorf("%s: exit %d\n%s", line, exit, stderr)
		}
	}
}

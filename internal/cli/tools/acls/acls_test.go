package acls

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/cli/tool"
	"barnabas/internal/config"
	"barnabas/kafkatest"

	"barnabas/internal/testnode"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func secured() []kafkatest.Option {
	return []kafkatest.Option{kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS")}
}

func call(t *testing.T, stdin string, args ...string) (stdout, stderr string, exit int) {
	var out, errs bytes.Buffer
	exit = ACLs(args, tool.IO{Context: t.Context(), Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &errs})
	return out.String(), errs.String(), exit
}

// on returns a function that runs a command line against a node.
func on(t *testing.T, target string) func(stdin, line string) (stdout, stderr string, exit int) {
	return func(stdin, line string) (string, string, int) {
		return call(t, stdin, strings.Split(target+" "+line, " ")...)
	}
}

func TestRemoveAsksAndNeverRemovesMoreThanItNames(t *testing.T) {
	run := on(t, "--bootstrap-server "+testnode.Start(t, secured()...).Addr())
	run("", "--add --allow-principal User:a --operation read --operation write --topic t")
	for _, c := range []struct {
		stdin, line, says string
		exit, left        int
	}{
		{"", "--remove --topic t", "Use --force", 1, 2},
		{"n\n", "--remove --topic t", "Are you sure you want to delete all ACLs for resource filter `ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)`? (y/n)\n", 0, 2},
		{"", "--remove --topic t --operation read --force", "needs --allow-principal", 1, 2},
		{"", "--remove --topic t --producer --force", "needs --allow-principal", 1, 2},
		{"", "--remove --topic t --allow-principal User:a --force", "No ACL", 0, 2},
		{"Y\n", "--remove --topic t --allow-principal User:a --operation read", "remove ACLs: \n \t(principal=User:a, host=*, operation=READ, permissionType=ALLOW)\n from resource filter", 0, 1},
		{"n\ny\n", "--remove --topic t --group g", "name=g", 0, 0},
	} {
		stdout, stderr, exit := run(c.stdin, c.line)
		list, _, _ := run("", "--list")
		if exit != c.exit || !strings.Contains(stdout+stderr, c.says) || strings.Count(list, "principal=") != c.left {
			t.Errorf("%s: exit %d\n%s%.300s\nleft:\n%s", c.line, exit, stdout, stderr, list)
		}
	}
}

func TestThroughEveryControllerAsJSON(t *testing.T) {
	cluster := testnode.StartCluster(t, 3, secured()...)
	var run func(stdin, line string) (string, string, int)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	log := kmsg.DescribeQuorumRequestTopic{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}
	quorum, err := (&kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{log}}).RequestWith(t.Context(), client)
	if err != nil || len(quorum.Nodes) != 3 {
		t.Fatalf("%+v, %v", quorum, err)
	}
	for i, n := range quorum.Nodes {
		run = on(t, fmt.Sprintf("--bootstrap-controller %s:%d", n.Listeners[0].Host, n.Listeners[0].Port))
		if stdout, stderr, exit := run("", fmt.Sprintf("--add --deny-principal User:u%d --group g\x1b[2J", i)); exit != 0 || strings.Contains(stdout, "\x1b") {
			t.Fatalf("exit %d: %q %s", exit, stdout, stderr)
		}
	}
	stdout, _, _ := run("", "--list --principal User:u1 -o json")
	var got bytes.Buffer
	const want = `[{"resourceType":"GROUP","name":"g\u001b[2J","patternType":"LITERAL","acls":[{"principal":"User:u1","host":"*","operation":"ALL","permissionType":"DENY"}]}]`
	if err := json.Compact(&got, []byte(stdout)); err != nil || got.String() != want {
		t.Errorf("got %s, %v", stdout, err)
	}
}

func TestWithoutAnAuthorizer(t *testing.T) {
	run := on(t, "--bootstrap-server "+testnode.Start(t).Addr())
	for _, line := range []string{"--list", "--remove --topic t --force"} {
		if stdout, stderr, exit := run("", line); exit != 1 || !strings.Contains(stdout, "SecurityDisabledException: No Authorizer is configured") || !strings.Contains(stderr, "authorizer.class.name") {
			t.Errorf("%s: exit %d\n%s%s", line, exit, stdout, stderr)
		}
	}
}

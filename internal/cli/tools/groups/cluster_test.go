package groups

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// cluster runs consumer-groups against bootstrap servers.
type cluster struct {
	*testing.T
	servers string
}

// want checks that standard output contains a text, with runs of white space as one space.
func (c cluster) want(line, want string, more ...string) (stderr string) {
	c.Helper()
	args := append(strings.Fields("--bootstrap-server "+c.servers+" "+line), more...)
	stdout, stderr, exit := tooltest.Call(ConsumerGroups, args...)
	if exit != 0 || !strings.Contains(strings.Join(strings.Fields(stdout), " ")+" ", want+" ") || strings.Contains(stderr, "Exception") {
		c.Errorf("%q: exit %d, want %q in\n%s%s", args, exit, want, stdout, stderr)
	}
	return stderr
}

func (c cluster) write(topic string, partition int32, records int) {
	c.Helper()
	p, err := client.NewProducer(client.Properties{"bootstrap.servers": c.servers})
	check(c.T, err)
	for range records {
		p.Send(c.Context(), client.ProducerRecord{Topic: topic, Partition: &partition, Value: []byte("v")}, nil)
	}
	check(c.T, p.Close())
}

func (c cluster) admin() *tool.Admin {
	c.Helper()
	admin, err := tool.OpenAdmin(tool.IO{Context: c.Context(), Stderr: c.Output()}, tool.Target{Servers: c.servers})
	check(c.T, err)
	c.Cleanup(admin.Done)
	return admin
}

func nodeWithRecords(t *testing.T, options ...kafkatest.Option) cluster {
	c := cluster{T: t, servers: testnode.Start(t, append(options, kafkatest.Topic("t", 1))...).Addr()}
	c.write("t", 0, 10)
	return c
}

func fileWith(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "plan.csv")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestOffsetsAreResetOnANodeThatHasNoCoordinatorYet(t *testing.T) {
	t.Parallel()
	c := nodeWithRecords(t)
	c.want("--group g --reset-offsets --topic t --to-offset 3 --execute", "g t 0 3")
	c.want("--group g --describe", "g t 0 3 10 7 - - -")
	for scenario, want := range map[string]string{
		"--to-datetime 2020-11-01T00:00:00.0": "0", "--to-datetime 2200-1-1T0:0:0.0": "10", "--by-duration PT1H": "0",
		"--to-earliest": "0", "--to-latest": "10", "--to-current": "3", "--shift-by -2": "1", "--shift-by 20": "10",
	} {
		c.want("--group g --reset-offsets --topic t --topic t:0 --export --dry-run "+scenario, "t,0,"+want)
	}
	c.want("--group g --describe", "g t 0 3 10 7 - - -")
}

func TestPlansAreReadAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	c := nodeWithRecords(t)
	const reset = "--group g --reset-offsets --dry-run --from-file"
	for _, content := range []string{
		"t,0,3", "t,0,3,\n", "g,t,0,3,,\n", "\ufefft,0,3\r\n", "\n \t\n,,,\nt,0,3\n\n,,\n", "t,0,1\rt,0,3\r", " t , 0 , 3 \n", `"g","t","0","3",""`,
		string(tooltest.EncodeUTF16("\ufefft,0,3\r\n", binary.LittleEndian)), string(tooltest.EncodeUTF16("\ufeffg,t,0,3\n", binary.BigEndian)),
	} {
		c.want(reset, "NEW-OFFSET g t 0 3", fileWith(t, content))
	}
	for content, want := range map[string]string{
		"tt,0,3\n":                        "partition tt-0 because metadata for topic `tt` could not be found",
		"t t,0,3\n":                       "due to invalid topic `t t`",
		"t,7,3\n":                         `The partitions "t-7" do not exist`,
		"\n\nt,0,x\n":                     `plan.csv: line 3: offset "x" is not a number`,
		"topic,partition,offset\nt,0,3\n": `line 1: partition "partition" is not a number`,
		"t;0;3\n":                         "line 1: fields must be separated by commas,",
		"g,t,0,3\n\nt,0,3\n":              "line 3: expected 4 fields, found 3",
		"t,0,3\n\"t,0,3\n":                "line 2,",
		"\n":                              "No reset plan for group g found.",
	} {
		c.want(reset, want, fileWith(t, content))
	}
	if stderr := c.want("--group g --reset-offsets --dry-run --to-latest --topic t --topic tt", "does not host"); !strings.Contains(stderr, "topic tt") {
		t.Errorf("the topic is not named: %s", stderr)
	}
}

func FuzzPlansAndDates(f *testing.F) {
	f.Add("g,t,0,3,\r\n", "g")
	f.Add("2020-11-01T00:00:00.0+02", "")
	f.Fuzz(func(t *testing.T, text, only string) {
		if at, err := parseDateTime(text); err == nil && at.Year() > 10_000 {
			t.Errorf("%q is %v", text, at)
		}
		plan, _ := parsePlan(text, only)
		for group, offsets := range plan {
			if len(offsets) == 0 {
				t.Errorf("group %q has an empty plan", group)
			}
		}
	})
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestAnExportThatCannotBeWrittenFails(t *testing.T) {
	t.Parallel()
	args := strings.Fields("--group g --reset-offsets --topic t --to-current --dry-run --export --bootstrap-server " + nodeWithRecords(t).servers)
	var stderr strings.Builder
	if exit := ConsumerGroups(args, tool.IO{Context: t.Context(), Stdout: fullDisk{}, Stderr: &stderr}); exit != 1 || !strings.Contains(stderr.String(), "no space") {
		t.Errorf("exit %d: %s", exit, &stderr)
	}
}

// The expected texts are those of Apache Kafka's tool in the same situations.
func TestLeaderlessPartitionsRestartsAndRecreatedTopics(t *testing.T) {
	t.Parallel()
	nodes := testnode.StartCluster(t, 3)
	c := cluster{T: t, servers: strings.Join(nodes.Addrs(), ",")}
	admin := c.admin()
	ctx := t.Context()
	check(t, admin.CreateTopics(ctx, client.NewTopic{Name: "l", Partitions: 2, ReplicationFactor: 1}))
	c.write("l", 0, 5)
	c.write("l", 1, 5)
	c.want("--group g --reset-offsets --topic l --to-offset 2 --execute", "g l 1 2")

	down := nodes.Node(nodes.Leader("l", 1))
	check(t, down.Stop())
	c.want("--group g --describe", "g l 0 2 5 3 - - - g l 1 2 - - - - -")
	c.want("--group g --reset-offsets --all-topics --to-earliest --execute", `The partitions "l-1" have no leader`)
	c.want("--group g --reset-offsets --topic l:0 --shift-by 1 --execute", "g l 0 3")
	c.want("--list", "g")

	restarted := make(chan error)
	go func() { restarted <- down.Restart() }()
	c.want("--group g --reset-offsets --execute --from-file", "g l 1 4", fileWith(t, "l,1,4\n")) // It waits for the leader.
	check(t, <-restarted)

	check(t, admin.DeleteTopics(ctx, "l"))
	testwait.NoError(t, "the deletion of the topic's offsets", func() error {
		if offsets, err := admin.ListConsumerGroupOffsets(ctx, "g"); err != nil || len(offsets) > 0 {
			return fmt.Errorf("got %v, %v", offsets, err)
		}
		return nil
	})
	check(t, admin.CreateTopics(ctx, client.NewTopic{Name: "l", Partitions: 1}))
	c.write("l", 0, 1)
	c.want("--group g --reset-offsets --topic l --to-latest --execute", "NEW-OFFSET g l 0 1")
	c.want("--group g --delete-offsets --topic l --topic gone", "gone - Error:")
	c.want("--group g --delete-offsets --topic gone:0,1", "gone 1 Error:")
	c.want("--group g --delete", "Deletion of requested consumer groups ('g') was successful.")
}

func TestNamesThatClientsChooseAreEscaped(t *testing.T) {
	t.Parallel()
	c := nodeWithRecords(t)
	const name, escaped = "x\x1b[2J\ny", `x\x1b[2J\ny`
	c.want("--reset-offsets --topic t --to-latest --execute --group", escaped+" t 0 10", name)
	m, err := groupmember.Start(groupmember.Config{ProtocolType: "consumer",
		Properties: client.Properties{"bootstrap.servers": c.servers, "group.id": name, "client.id": name},
		Assign: func(_ context.Context, g groupmember.Group) (map[string][]byte, error) {
			return map[string][]byte{g.LeaderID: []byte("\x00\x00\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x01\x00\x00\x00\x00\xff\xff\xff\xff")}, nil
		}})
	check(t, err)
	defer func() { check(t, m.Close(t.Context(), groupmember.Leave)) }()
	testwait.Receive(t, "an event of the member", m.Events()).(groupmember.Rebalance).Join(groupmember.Protocol{Name: name})
	_ = testwait.Receive(t, "an event of the member", m.Events()).(groupmember.Assigned)

	all := "--all-groups "
	for _, line := range []string{"--list", "--list --state", all + "--describe", all + "--describe --members --verbose", all + "--describe --state",
		all + "--delete", all + "--reset-offsets --all-topics --to-latest --dry-run", "groups"} {
		run := ConsumerGroups
		if line == "groups" {
			run = Groups
			line = "--list"
		}
		stdout, stderr, _ := tooltest.CallLine(run, "--bootstrap-server "+c.servers+" "+line)
		if !strings.Contains(stdout, escaped) || strings.Contains(stdout+stderr, "\x1b") {
			t.Errorf("%s: %q %q", line, stdout, stderr)
		}
	}
}

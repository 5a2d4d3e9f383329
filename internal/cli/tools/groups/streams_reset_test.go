package groups

import (
	"context"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// reset runs the tool for the application "app", and checks the exit code and a part of its output.
func (c cluster) reset(line string, wantExit int, want string) {
	c.Helper()
	stdout, stderr, exit := tooltest.Call(StreamsReset, strings.Fields("--bootstrap-server "+c.servers+" --application-id app "+line)...)
	if exit != wantExit || !strings.Contains(stdout+stderr, want) {
		c.Errorf("%s: exit %d, want %d and %q in\n%s%s", line, exit, wantExit, want, stdout, stderr)
	}
}

func TestStreamsResetMovesOffsets(t *testing.T) {
	t.Parallel()
	c := nodeWithRecords(t, testnode.AutoCreateTopics()) // the tool must not create a missing input topic
	c.reset("--input-topics t --shift-by -7", 0, "Offset: 3\nDone.\nDeleting inferred internal topics []\nDone.\n")
	for scenario, want := range map[string]string{
		"": "Offset: 0", "--to-earliest": "Offset: 0", "--to-latest": "Offset: 10", "--to-offset 4": "Offset: 4", "--shift-by 2": "Offset: 5",
		"--to-offset -1":                        "New offset (-1) is lower than earliest offset. Value will be set to 0\nTopic: t Partition: 0 Offset: 0",
		"--shift-by 9223372036854775807":        "Value will be set to 10\nTopic: t Partition: 0 Offset: 10",
		"--to-datetime 2200-01-01T00:00:00.000": "Falling back to latest known offset.\nTopic: t Partition: 0 Offset: 10",
		"--by-duration PT1H":                    "Offset: 0",
		"--from-file " + fileWith(t, "t,0,6\n"): "Offset: 6",
	} {
		c.reset("--input-topics t --dry-run "+scenario, 0, want+"\n")
	}
	for scenario, want := range map[string]string{
		"--to-latest --to-earliest": "can't be used with", "--to-offset x": "'x'", "--by-duration 1h": "Duration", "--to-datetime today": "'T'",
		"--from-file " + fileWith(t, ""): "no offset for t-0", "--from-file " + fileWith(t, "t,0,1\nu,0,1\n"): "u-0 is not a partition",
		"--internal-topics t": "t is not an internal topic",
	} {
		c.reset("--input-topics t "+scenario, 1, want)
	}
	c.want("--group app --describe", "app t 0 3 10 7")
	c.reset("--input-topics nosuch,t", 1, "Following input topics are not found, skipping them\nTopic: nosuch\n")
	c.want("--group app --describe", "app t 0 0 10 10")
	c.reset("--intermediate-topics t", 0, "will be reset to end (for consumer group app)\nTopic: t\nDone.\n")
	c.want("--group app --describe", "app t 0 10 10 0")
}

func TestStreamsResetDeletesOnlyTheApplicationsInternalTopics(t *testing.T) {
	t.Parallel()
	kept := []string{"app-eu-s-changelog", "app-in-repartition", "app-output", "app2-s-changelog", "my-app-s-changelog"}
	internal := []string{"app-s-changelog", "app-r-repartition", "app-j-subscription-registration-topic", "app-j-subscription-response-topic",
		"app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"}
	var topics []kafkatest.Option
	for _, name := range slices.Concat(kept, internal) {
		topics = append(topics, kafkatest.Topic(name, 1))
	}
	c := cluster{T: t, servers: testnode.Start(t, topics...).Addr()}
	admin := c.admin()
	for _, group := range []string{"app-eu", "app-s"} {
		check(t, admin.AlterConsumerGroupOffsets(t.Context(), group, client.Offsets{{Topic: "app-output"}: client.At(0)}))
	}
	remains := func(want ...string) {
		t.Helper()
		names, err := admin.ListTopics(t.Context())
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "__") })
		slices.Sort(names)
		if err != nil || !slices.Equal(names, slices.Sorted(slices.Values(want))) {
			t.Errorf("the topics are %v (%v), want %v", names, err, want)
		}
	}
	c.reset("--dry-run", 0, "app-eu-s-changelog is kept because it may belong to the application app-eu")
	c.reset("--internal-topics app-s-changelog,app2-s-changelog", 1, "app2-s-changelog is not an internal topic")
	remains(slices.Concat(kept, internal)...)
	c.reset("--internal-topics app-s-changelog", 0, "Deleting specified internal topics [app-s-changelog]\n")
	remains(slices.Concat(kept, internal[1:])...)
	c.reset("--input-topics app-in-repartition", 0, "Deleting inferred")
	remains(kept...)
	c.reset("--internal-topics app-eu-s-changelog", 0, "Done.")
	remains(kept[1:]...)
}

func TestStreamsResetNeedsForceForAGroupWithMembers(t *testing.T) {
	t.Parallel()
	c := nodeWithRecords(t)
	m, err := groupmember.Start(groupmember.Config{ProtocolType: "consumer",
		Properties: client.Properties{"bootstrap.servers": c.servers, "group.id": "app", "group.instance.id": "crashed", "session.timeout.ms": "600000"},
		Assign:     func(context.Context, groupmember.Group) (map[string][]byte, error) { return nil, nil }})
	check(t, err)
	testwait.Receive(t, "an event of the member", m.Events()).(groupmember.Rebalance).Join(groupmember.Protocol{Name: "streams"})
	_ = testwait.Receive(t, "an event of the member", m.Events()).(groupmember.Assigned)
	check(t, m.Close(t.Context(), groupmember.Remain))

	c.reset("--input-topics t --force --dry-run", 0, "Force deleting")
	c.reset("--input-topics t", 1, "Consumer group 'app' is still active and has following members: [crashed-")
	c.reset("--input-topics t --force", 0, "Force deleting all active members in the group: app\n")
	c.want("--group app --describe", "app t 0 0 10 10")
}

func TestStreamsResetWarnsOfTopicsThatKeepTheirOffsets(t *testing.T) {
	t.Parallel()
	var topics []kafkatest.Option
	offsets := client.Offsets{}
	for _, name := range []string{"orders", "prices", "regions", "app-r-repartition"} {
		topics = append(topics, kafkatest.Topic(name, 2))
		offsets[client.TopicPartition{Topic: name, Partition: 0}] = client.At(0)
		offsets[client.TopicPartition{Topic: name, Partition: 1}] = client.At(0)
	}
	c := cluster{T: t, servers: testnode.Start(t, topics...).Addr()}
	check(t, c.admin().AlterConsumerGroupOffsets(t.Context(), "app", offsets))
	for _, run := range []struct{ line, omitted string }{
		{line: "--dry-run", omitted: "[orders, prices, regions]"},
		{line: "--input-topics orders --dry-run", omitted: "[prices, regions]"},
		{line: "--input-topics orders,prices --intermediate-topics regions --dry-run"},
		{line: "--input-topics orders,regions", omitted: "[prices]"},
		{line: "--input-topics orders,prices,regions"},
	} {
		stdout, stderr, exit := tooltest.Call(StreamsReset, strings.Fields("--bootstrap-server "+c.servers+" --application-id app "+run.line)...)
		if exit != 0 || strings.Contains(stdout, "Warning") || (stderr == "") != (run.omitted == "") || !strings.Contains(stderr, run.omitted) {
			t.Errorf("%s: exit %d, want 0 and a warning of %q\nstandard output:\n%sstandard error:\n%s", run.line, exit, run.omitted, stdout, stderr)
		}
	}
}

package groups

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// scopeCluster has the topics t and u. Their partitions t-0, t-1 and u-0 have the offsets 2 to 9.
// The record at offset n was written n tenths of a second after the start of the year 2020.
type scopeCluster struct {
	cluster
	client     *client.Admin
	partitions []client.TopicPartition
}

func newScopeCluster(t *testing.T, options ...kafkatest.Option) scopeCluster {
	options = append(options, kafkatest.Topic("t", 2), kafkatest.Topic("u", 1), kafkatest.Config("offsets.topic.num.partitions", "1"))
	c := scopeCluster{T: t, servers: testnode.Start(t, options...).Addr(),
		partitions: []client.TopicPartition{{Topic: "t"}, {Topic: "t", Partition: 1}, {Topic: "u"}}}
	c.client = c.admin().Admin
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": c.servers})
	check(t, err)
	starts := map[client.TopicPartition]int64{}
	for _, p := range c.partitions {
		starts[p] = 2
		for n := range 10 {
			at := time.Date(2020, 1, 1, 0, 0, 0, n*1e8, time.UTC)
			producer.Send(t.Context(), client.ProducerRecord{Topic: p.Topic, Partition: &p.Partition, Timestamp: at}, nil)
		}
	}
	check(t, producer.Close())
	_, err = c.client.DeleteRecords(t.Context(), starts)
	check(t, err)
	return c
}

// commit gives a group the offsets 4, 5 and 6.
func (c scopeCluster) commit(group string) {
	offsets := client.Offsets{}
	for i, p := range c.partitions {
		offsets[p] = client.At(int64(4 + i))
	}
	check(c.T, c.client.AlterConsumerGroupOffsets(c.Context(), group, offsets))
}

// expectOffsets compares the offsets of a group in the three partitions. A dash is none.
func (c scopeCluster) expectOffsets(after, group, want string) {
	c.Helper()
	offsets, err := c.client.ListConsumerGroupOffsets(c.Context(), group)
	check(c.T, err)
	got := []string{"-", "-", "-"}
	for i, p := range c.partitions {
		if o, ok := offsets[p]; ok {
			got[i] = fmt.Sprint(o.Offset)
		}
	}
	if strings.Join(got, " ") != want {
		c.Errorf("%s: group %s is at %v, want %s", after, group, got, want)
	}
}

func (c scopeCluster) run(line string) string {
	stdout, stderr, _ := tooltest.CallLine(ConsumerGroups, "--bootstrap-server "+c.servers+" "+line)
	return stdout + stderr
}

func TestAResetChangesOnlyTheNamedOffsetsAndOnlyWithExecute(t *testing.T) {
	t.Parallel()
	c := newScopeCluster(t)
	c.commit("other")
	days := (time.Now().Year() - 2018) * 365
	for line, want := range map[string]string{
		"--topic t:1 --to-latest":                                       "4 10 6",
		"--topic t --to-earliest":                                       "2 2 6",
		"--all-topics --to-current":                                     "4 5 6",
		"--all-topics --shift-by -3":                                    "2 2 3",
		"--all-topics --shift-by 5":                                     "9 10 10",
		"--topic u --to-offset 1":                                       "4 5 2",
		"--topic t:0 --topic u --to-datetime 2020-01-01T00:00:00.700":   "7 5 7",
		"--topic u --to-datetime 2019-12-31T22:00:00.301-02:00":         "4 5 4",
		"--topic u --to-datetime 2020-01-01T05:30:00.800+05:30":         "4 5 8",
		fmt.Sprintf("--topic u --by-duration P%dD", days):               "4 5 2",
		"--from-file " + fileWith(t, "other,t,0,9\ng,t,1,8\ng,u,0,0\n"): "4 8 2",
	} {
		c.commit("g")
		for _, mode := range []string{"", "--dry-run ", "--export "} {
			c.run("--group g --reset-offsets " + mode + line)
			c.expectOffsets(mode+line, "g", "4 5 6")
		}
		c.run("--group g --reset-offsets --execute " + line)
		c.expectOffsets(line, "g", want)
	}
	c.commit("g")
	c.run("--group g --group other --reset-offsets --execute --from-file " + fileWith(t, "t,0,9\n"))
	c.expectOffsets("a plan without groups", "g", "4 5 6")
	c.run("--group new --reset-offsets --execute --topic t --shift-by 3")
	c.expectOffsets("a shift without offsets", "new", "- - -")

	saved := fileWith(t, c.run("--all-groups --reset-offsets --all-topics --to-current --export --dry-run"))
	c.run("--group g --delete-offsets --topic t:1")
	c.expectOffsets("a deletion", "g", "4 - 6")
	c.run("--all-groups --reset-offsets --execute --from-file " + saved)
	c.expectOffsets("an exported plan", "g", "4 5 6")
	c.expectOffsets("all of these", "other", "4 5 6")

	c.commit("app")
	c.reset("--input-topics t --to-offset 0", 0, "Done.")
	c.expectOffsets("a reset of an application", "app", "2 2 6")
}

func TestAResetThatChangesNothingSaysSo(t *testing.T) {
	t.Parallel()
	c := newScopeCluster(t, kafkatest.Config("allow.everyone.if.no.acl.found", "true"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	c.commit("active")
	m, err := groupmember.Start(groupmember.Config{ProtocolType: "consumer",
		Properties: client.Properties{"bootstrap.servers": c.servers, "group.id": "active"},
		Assign:     func(context.Context, groupmember.Group) (map[string][]byte, error) { return nil, nil }})
	check(t, err)
	defer func() { check(t, m.Close(t.Context(), groupmember.Leave)) }()
	testwait.Receive(t, "an event of the member", m.Events()).(groupmember.Rebalance).Join(groupmember.Protocol{Name: "range"})
	testwait.Receive(t, "an event of the member", m.Events())
	c.want("--group active --reset-offsets --all-topics --to-latest --execute", "can only be reset if the group 'active' is inactive,")
	c.expectOffsets("a reset", "active", "4 5 6")

	check(t, c.client.CreateACLs(t.Context(), client.ACL{ResourceType: "TOPIC", ResourceName: "u", PatternType: "LITERAL",
		Principal: "User:ANONYMOUS", Host: "*", Operation: "DESCRIBE", Permission: "ALLOW"}))
	testwait.Until(t, "the effect of the ACL", func() bool {
		return c.client.AlterConsumerGroupOffsets(t.Context(), "probe", client.Offsets{{Topic: "u"}: client.At(0)}) != nil
	})
	if output := c.run("--group g --reset-offsets --topic u --to-latest --execute"); strings.Contains(output, "NEW-OFFSET") || !strings.Contains(output, "Error") {
		t.Errorf("a rejected commit printed:\n%s", output)
	}
}

func TestStreamsResetKeepsUserTopicsThatLookInternal(t *testing.T) {
	t.Parallel()
	c := cluster{T: t, servers: testnode.Start(t, kafkatest.Topic("app-own-repartition", 1), kafkatest.Config("offsets.topic.num.partitions", "1")).Addr()}
	for _, option := range []string{"--input-topics", "--intermediate-topics"} {
		c.reset(option+" app-own-repartition", 0, "Deleting inferred internal topics []")
	}
}

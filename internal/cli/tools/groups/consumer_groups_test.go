package groups

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/protocol/kafka"
)

func TestDatesAreReadAsApacheReadsThem(t *testing.T) {
	for text, want := range map[string]int64{
		"2020-01-01T00:00:00.000": 1577836800000, "2020-01-01T00:00:00.250Z": 1577836800250, "2020-01-01T02:00:00.000+02:00": 1577836800000, "2020-01-01T00:00:00.000-01": 1577840400000,
		"2020-11-01T00:00:00.0": 1604188800000, "2020-11-01T00:00:00.5": 1604188800005, "2020-11-01T00:00:00.0005": 1604188800005, "2020-1-1T0:0:0.0": 1577836800000,
		" 2020-11- 01T00:00:00.000 Z": 1604188800000, "2020-11-01T00:00:00.000+14:00": 1604138400000,
		"2020-11-01T02:00:00.000+0230": 1604187000000, // Java drops the minutes.
		"2020-11-01T00:00:00.1000":     -1, "2020-11-01T00:00:00": -1, "2020-02-30T00:00:00.000": -1, "2020-11-01T24:00:00.000": -1,
		"2020-11-01T00:00:00.000+2": -1, "2020-11-01T00:00:00.000-14:00": -1, "2020-11-01T00:00:00.000+02:60": -1,
		"2020-01-01": -1, "2020-01-01T": -1, "2020-01-01T00:00": -1, "2020-13-01T00:00:00.000": -1,
	} {
		at, err := parseDateTime(text)
		got := at.UnixMilli()
		if err != nil {
			got = -1
		}
		if got != want {
			t.Errorf("%q: %d, want %d", text, got, want)
		}
	}
}

func TestPlansAreReadAsTheyAreExported(t *testing.T) {
	for _, group := range []string{"g", `a b,c"d`, "a-name-of-more-than-24-characters"} {
		offsets := []newOffset{{client.TopicPartition{Topic: "t.1", Partition: 2}, 7}, {client.TopicPartition{Topic: "t.1", Partition: 0}, 0}}
		for _, withGroup := range []bool{true, false} {
			text := exportCSV([]groupOffsets{{group: group, offsets: offsets}}, withGroup)
			plan, err := parsePlan(text+"\n", group)
			if err != nil || fmt.Sprint(plan[group]) != fmt.Sprint(offsets) {
				t.Errorf("%q: %v, %v", text, plan, err)
			}
		}
	}
	if got := exportCSV([]groupOffsets{{group: "a-name-of-more-than-24-characters", offsets: []newOffset{{client.TopicPartition{Topic: "t"}, 1}}}}, true); got != "\"a-name-of-more-than-24-characters\",t,0,1\n" {
		t.Errorf("a long name: %s", got)
	}
	for _, bad := range []string{"t,0", "t,x,1", "t,0,x", "g,t,0,1,2"} {
		if plan, err := parsePlan(bad, "g"); err == nil {
			t.Errorf("%s gives %v", bad, plan)
		}
	}
}

// The groups are those that Apache Kafka 4.4 reads. It rejects the lines without one.
func TestPlansMayHaveWhiteSpaceAfterAQuote(t *testing.T) {
	for line, group := range map[string]string{
		`"g"  ,t,1,7`: "g", "\"g\"\t,\"t\" ,1,\"7\"  ": "g", `"a"" ,b" ,t,1,7`: `a" ,b`, `"g " ,t,1,7`: "g ",
		`"g" x,t,1,7`: "", `"g" "h",t,1,7`: "",
	} {
		plan, err := parsePlan(line, "")
		want := resetPlan{group: {{client.TopicPartition{Topic: "t", Partition: 1}, 7}}}
		if (err != nil) != (group == "") || (err == nil && fmt.Sprint(plan) != fmt.Sprint(want)) {
			t.Errorf("%s: %v, %v", line, plan, err)
		}
	}
}

func TestRegularExpressionsAreValidated(t *testing.T) {
	for pattern, want := range map[string]string{
		"a.*b": "The regular expression `a.*b` is valid.\n",
		"(":    "The regular expression `(` is invalid: missing closing ).\n",
		"a+*":  "The regular expression `a+*` is invalid: invalid nested repetition operator.\n",
	} {
		if out, _, exit := tooltest.Call(ConsumerGroups, "--validate-regex", pattern); out != want || exit != 0 {
			t.Errorf("%s: exit %d, %s", pattern, exit, out)
		}
	}
}

func TestMembersAreATable(t *testing.T) {
	d := client.GroupDescription{GroupID: "g", Type: "Consumer", State: "Stable", TargetEpoch: 3, Members: []client.MemberDescription{
		{MemberID: "m1", ClientID: "c", Host: "/127.0.0.1", InstanceID: "i", Epoch: 3, Upgraded: new(true),
			Assignment: []client.TopicPartition{{Topic: "b", Partition: 10}, {Topic: "b", Partition: 9}, {Topic: "a", Partition: 0}}},
		{MemberID: "m2", ClientID: "c", Host: "/127.0.0.1", Epoch: 2, Upgraded: new(false)},
	}}
	var out bytes.Buffer
	set := ConsumerGroupsOptions()
	if err := set.Parse([]string{"--describe", "--members", "--verbose"}); err != nil {
		t.Fatal(err)
	}
	(&groupsTool{set: set, o: tool.IO{Context: context.Background(), Stdout: &out, Stderr: &out}}).printMembers(d)
	want := `
GROUP           CONSUMER-ID     GROUP-INSTANCE-ID HOST            CLIENT-ID       #PARTITIONS     CURRENT-EPOCH   CURRENT-ASSIGNMENT   TARGET-EPOCH    TARGET-ASSIGNMENT    UPGRADED
g               m1              i                 /127.0.0.1      c               3               3               a:0;b:9,10           3               -                    true
g               m2                                /127.0.0.1      c               0               2               -                    3               -                    false
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

func TestGroupsInJSON(t *testing.T) {
	epoch := int32(3)
	offset := int64(7)
	d := client.GroupDescription{GroupID: "g", Type: "Classic", State: "Stable", Coordinator: 1, CoordinatorHost: "h", CoordinatorPort: 2,
		Members: []client.MemberDescription{{MemberID: "m", ClientID: "c", Host: "/127.0.0.1", Assignment: []client.TopicPartition{{Topic: "t"}}}}}
	rows := []offsetRow{{partition: client.TopicPartition{Topic: "t"}, epoch: &epoch, offset: &offset, owner: &d.Members[0]},
		{partition: client.TopicPartition{Topic: "t", Partition: 1}}}
	const head = `"group":"g","state":"Stable","assignor":"","coordinator":{"id":1,"host":"h","port":2},"groupEpoch":null,"targetAssignmentEpoch":null,"memberCount":1`
	for option, want := range map[string]string{
		"--state":   `[{` + head + `}]`,
		"--members": `[{` + head + `,"members":[{"consumerId":"m","groupInstanceId":null,"host":"/127.0.0.1","clientId":"c","currentEpoch":null,"currentAssignment":[{"topic":"t","partition":0}]}]}]`,
		"--offsets": `[{` + head + `,"partitions":[{"topic":"t","partition":0,"leaderEpoch":3,"currentOffset":7,"logEndOffset":null,"lag":null,"consumerId":"m","host":"/127.0.0.1","clientId":"c"},` +
			`{"topic":"t","partition":1,"leaderEpoch":null,"currentOffset":null,"logEndOffset":null,"lag":null,"consumerId":null,"host":null,"clientId":null}]}]`,
	} {
		set := ConsumerGroupsOptions()
		if err := set.Parse([]string{"--describe", option}); err != nil {
			t.Fatal(err)
		}
		var indented, got bytes.Buffer
		tool := &groupsTool{set: set, o: tool.IO{Stdout: &indented}, asJSON: true}
		if err := tool.printDescribedJSON(map[string]client.GroupDescription{"g": d}, map[string][]offsetRow{"g": rows}); err != nil {
			t.Fatal(err)
		}
		if err := json.Compact(&got, indented.Bytes()); err != nil || got.String() != want {
			t.Errorf("%s: %v\n got %s\nwant %s", option, err, got.String(), want)
		}
	}
	for _, line := range []string{"--bootstrap-server h:1 --validate-regex g -o json", "--bootstrap-server h:1 --reset-offsets --group g --dry-run --export -o json", "--bootstrap-server h:1 --list -o yaml"} {
		if out, _, exit := tooltest.Call(ConsumerGroups, strings.Fields(line)...); exit != 1 || out != "" {
			t.Errorf("%s: exit %d, %s", line, exit, out)
		}
	}
}

// TestChangesOfGroupsInJSON: what is refused stands in the document, and the exit
// code is 1.
func TestChangesOfGroupsInJSON(t *testing.T) {
	partition := client.TopicPartition{Topic: "t", Partition: 1}
	gone := tool.CodeError(int16(kafka.ErrGroupIDNotFound), nil)
	for name, c := range map[string]struct {
		line    string
		tell    func(*groupsTool) error
		want    string
		refused bool
	}{
		"reset": {"--reset-offsets --execute", func(g *groupsTool) error {
			return g.printNewOffsetsJSON([]groupOffsets{{group: "h", refused: "busy"}, {group: "g", offsets: []newOffset{{partition, 7}, {client.TopicPartition{Topic: "t"}, 5}}}})
		}, `[{"group":"g","committed":true,"partitions":[{"topic":"t","partition":0,"offset":5},{"topic":"t","partition":1,"offset":7}]},` +
			`{"group":"h","committed":false,"error":"busy","partitions":[]}]`, true},
		"dry run": {"--reset-offsets --dry-run", func(g *groupsTool) error {
			return g.printNewOffsetsJSON([]groupOffsets{{group: "g", offsets: []newOffset{{partition, 7}}}})
		}, `[{"group":"g","committed":false,"partitions":[{"topic":"t","partition":1,"offset":7}]}]`, false},
		"delete": {"--delete", func(g *groupsTool) error { return g.printDeletedJSON([]string{"h", "g"}, map[string]error{"h": gone}) },
			`[{"group":"g"},{"group":"h","error":"org.apache.kafka.common.errors.GroupIdNotFoundException: The group id does not exist."}]`, true},
		"delete offsets": {"--delete-offsets", func(g *groupsTool) error {
			return g.printDeletedOffsetsJSON("g", nil, map[client.TopicPartition]error{partition: nil})
		}, `{"group":"g","partitions":[{"topic":"t","partition":1}]}`, false},
		"delete offsets of no topic": {"--delete-offsets", func(g *groupsTool) error {
			return g.printDeletedOffsetsJSON("g", nil, map[client.TopicPartition]error{{Topic: "x", Partition: -1}: tool.CodeError(int16(kafka.ErrUnknownTopicOrPartition), nil)})
		}, `{"group":"g","partitions":[{"topic":"x","partition":null,"error":"org.apache.kafka.common.errors.UnknownTopicOrPartitionException: This server does not host this topic-partition."}]}`, true},
	} {
		set := ConsumerGroupsOptions()
		if err := set.Parse(strings.Fields(c.line)); err != nil {
			t.Fatal(err)
		}
		var indented, got bytes.Buffer
		err := c.tell(&groupsTool{set: set, o: tool.IO{Stdout: &indented}, asJSON: true})
		if errors.Is(err, errReported) != c.refused || (!c.refused && err != nil) {
			t.Errorf("%s: %v", name, err)
		}
		if err := json.Compact(&got, indented.Bytes()); err != nil || got.String() != c.want {
			t.Errorf("%s: %v\n got %s\nwant %s", name, err, got.String(), c.want)
		}
	}
}

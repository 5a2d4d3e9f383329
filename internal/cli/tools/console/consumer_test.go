package console

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	kafkaclient "barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/kafka"
)

func TestPositionsOfAGroupReader(t *testing.T) {
	g, err := newGroupReader(map[string]string{"auto.offset.reset": "latest", "auto.commit.interval.ms": "100"})
	if err != nil || g.interval != 100*time.Millisecond || !g.autoCommit {
		t.Fatal(g, err)
	}
	at := kafka.TopicPartition{Topic: "t", Partition: 1}
	if _, err := g.resolve(context.Background(), map[string]map[int32]kgo.Offset{"t": {1: kgo.NewOffset().At(5).WithEpoch(2)}}); err != nil {
		t.Fatal(err)
	}
	if p := g.positions[at]; p.next != 5 || p.epoch != 2 {
		t.Errorf("at first %+v", p)
	}
	first := &kgo.Record{Topic: "t", Partition: 1, Offset: 5, LeaderEpoch: 4}
	last := &kgo.Record{Topic: "t", Partition: 1, Offset: 6, LeaderEpoch: 4}
	g.polled(kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: "t", Partitions: []kgo.FetchPartition{{Partition: 1, Records: []*kgo.Record{first, last}}}}}}})
	g.consumed(first)
	if p := g.positions[at]; p.next != 6 || p.epoch != -1 {
		t.Errorf("in the middle of a poll %+v", p)
	}
	g.consumed(last)
	if p := g.positions[at]; p.next != 7 || p.epoch != 4 {
		t.Errorf("at the end of a poll %+v", p)
	}
	g.forget(map[string][]int32{"t": {1}})
	if len(g.positions) != 0 {
		t.Errorf("after the partition was taken away %+v", g.positions)
	}
}

func TestAReaderOfAPartitionCommitsIfItIsAskedTo(t *testing.T) {
	for line, want := range map[string]string{
		"--command-property enable.auto.commit=true":  "commits",
		"--command-property enable.auto.commit=false": "",
		"": "",
	} {
		set := ConsumerOptions()
		if err := set.Parse(strings.Fields("--bootstrap-server h:1 --topic t --partition 0 " + line)); err != nil {
			t.Fatal(err)
		}
		c, err := newConsoleConsumer(set, tool.IO{Context: context.Background()})
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		c.cl.Close()
		got := ""
		if c.group != nil && c.group.autoCommit && strings.HasPrefix(c.group.alone, "console-consumer-") {
			got = "commits"
		}
		if got != want {
			t.Errorf("%s: %+v", line, c.group)
		}
	}
	if _, stderr, exit := tooltest.Call(Consumer, strings.Fields("--bootstrap-server h:1 --topic t --partition 0 --command-property enable.auto.commit=perhaps")...); exit != 1 || !strings.Contains(stderr, "enable.auto.commit") {
		t.Errorf("exit %d, %s", exit, stderr)
	}
}

func TestResetPolicies(t *testing.T) {
	for value, want := range map[string]string{"earliest": "-2", "Latest": "-1", "none": "none", "by_duration:PT1H": "hour", "by_duration:-PT1H": "error", "soon": "error"} {
		p, err := resetPolicyOf(value)
		got := "error"
		switch {
		case err != nil:
		case p.none:
			got = "none"
		case p.timestamp() < 0:
			got = fmt.Sprint(p.timestamp())
		default:
			if ago := time.Now().UnixMilli() - p.timestamp(); ago >= 3600_000 && ago < 3700_000 {
				got = "hour"
			}
		}
		if got != want {
			t.Errorf("%s: %s %v, want %s", value, got, err, want)
		}
	}
	g := &groupReader{reset: resetPolicy{none: true}, positions: map[kafka.TopicPartition]position{}}
	_, err := g.resolve(context.Background(), map[string]map[int32]kgo.Offset{"t": {1: kgo.NewOffset().AtEnd()}})
	if err == nil || !strings.Contains(err.Error(), "no reset policy for partitions: [t-1]") {
		t.Errorf("no offset and no policy: %v", err)
	}
}

func TestAGroupReaderOfEachProtocolOpens(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		props := map[string]string{"bootstrap.servers": "h:1", "group.id": "g", "auto.offset.reset": "latest", "group.protocol": protocol}
		if _, err := newGroupReader(props); err != nil {
			t.Fatal(err)
		}
		if _, _, err := kafkaclient.Options(kafkaclient.ForConsumer, props); err != nil {
			t.Errorf("%s: %v", protocol, err)
		}
	}
}

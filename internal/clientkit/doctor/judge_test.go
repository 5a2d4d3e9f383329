package doctor

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/clientkit/balance"
)

func expectFindings(t *testing.T, e *exam, want ...string) {
	t.Helper()
	got := lines(&e.report)
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("no %q in:\n%s", text, got)
		}
	}
	if len(e.report.Findings) != len(want) {
		t.Errorf("want %d findings:\n%s", len(want), got)
	}
}

func brokersInRacks(racks ...string) (s *balance.State) {
	s = &balance.State{}
	for i, rack := range racks {
		s.Brokers = append(s.Brokers, balance.Broker{ID: int32(i + 1), Rack: rack, Live: true})
	}
	return s
}

func TestDisks(t *testing.T) {
	e := &exam{state: brokersInRacks("")}
	e.state.Brokers[0].Dirs = []balance.LogDir{{Path: "/fine", Total: 1000, Usable: 100}, {Path: "/unknown", Total: -1, Usable: -1},
		{Path: "/tight", Total: 1000, Usable: 99}, {Path: "/full", Total: 1000, Usable: 19}, {Path: "/failed", Offline: true}}
	e.judgeDisks()
	expectFindings(t, e, "warning : The log directory /tight", "critical : The log directory /full", "/failed of broker 1 is offline")
}

func TestBalanceAndRacks(t *testing.T) {
	for _, c := range []struct{ racks, want []string }{
		{[]string{"a", "b"}, nil},
		{[]string{"a", "b", "c"}, []string{"broker 3 has 0 replicas, 0 preferred leaders, 0 B; its share is 20 replicas"}},
		{[]string{"a", "a", "b"}, []string{"in one rack than necessary: 30.", "its share is 30 replicas"}},
		{[]string{"a", ""}, []string{"others have none"}},
	} {
		e := &exam{state: brokersInRacks(c.racks...)}
		for n := range int32(30) {
			e.state.Partitions = append(e.state.Partitions, balance.Partition{Topic: "t", Partition: n,
				Leader: 1 + n%2, Replicas: []int32{1 + n%2, 2 - n%2}})
		}
		e.checkBalance(context.Background())
		expectFindings(t, e, c.want...)
	}
}

func TestQuorum(t *testing.T) {
	replica := func(id int32, end, caughtUp int64) quorumReplica {
		return quorumReplica{ReplicaID: id, LogEndOffset: end, LastCaughtUpTimestamp: caughtUp}
	}
	e := &exam{state: brokersInRacks("", "", "", "", "", "", "")}
	e.judgeQuorum(kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1, HighWatermark: 100,
		CurrentVoters: []quorumReplica{replica(1, 100, 60_000), replica(2, 99, 59_500), replica(3, 70, 30_000), replica(4, -1, -1), replica(5, 100, 60_000)},
		Observers:     []quorumReplica{replica(4, 100, 60_000), replica(6, 10, 1000), replica(7, 10, 1000), replica(7, 100, 60_000), replica(8, 10, 1000)}})
	expectFindings(t, e, "Voter 3 was last caught up 30s ago, and is 30 records behind. 3 of 5", "Voter 4 runs as an observer", "outdated metadata: 1. [broker 6")
}

func TestCausesOfAFailedDial(t *testing.T) {
	for want, err := range map[string]error{"does not resolve": &net.DNSError{}, "refuses": syscall.ECONNREFUSED, "cannot be reached": context.DeadlineExceeded} {
		if cause, _ := explainDial(&net.OpError{Op: "dial", Err: err}); !strings.Contains(cause, want) {
			t.Errorf("%v: %s", err, cause)
		}
	}
}

func TestMetrics(t *testing.T) {
	for _, rule := range metricRules() {
		samples, err := parseMetrics(strings.NewReader("# HELP " + rule.name + " 5\n" + rule.name + `{a="x y"} 2` + "\n" + rule.name + " 0\n" + rule.name + "_other 9\n"))
		must(t, err)
		e := &exam{}
		e.judgeMetrics(4, samples, time.Unix(0, 0))
		count := "2"
		if rule.name == lostMetric {
			count = "at least 2"
		}
		expectFindings(t, e, "Node 4: "+rule.problem+": "+count+".")
	}
}

// A put-back has replaced the offsets 0 to 99, and the broker is certain only of the last.
func TestLostOffsetsAreALowerBound(t *testing.T) {
	samples, err := parseMetrics(strings.NewReader(lostMetric + `{first_offset="99",last_offset="99"} 1`))
	must(t, err)
	e := &exam{}
	e.judgeMetrics(1, samples, time.Unix(0, 0))
	expectFindings(t, e, "no longer has: at least 1.")
	expectFindings(t, e, "earlier and later ones may be lost too")
}

func TestDamagedPartitionsAreNamed(t *testing.T) {
	const text = damagedOffsetMetric + `{partition="0",topic="one"} 0` + "\n" + damagedOffsetMetric + `{partition="0",topic="two"} 1.2345678e+07`
	samples, err := parseMetrics(strings.NewReader(text))
	must(t, err)
	e := &exam{state: brokersInRacks("", "")}
	e.state.Partitions = []balance.Partition{{Topic: "one", Replicas: []int32{1}},
		{Topic: "two", Replicas: []int32{1, 2}}}
	e.judgeMetrics(1, samples, time.Unix(0, 0))
	expectFindings(t, e, "no other replica to repair them from: 1. [one-0 (the last damaged offset is 0)]",
		"not repaired yet: 1. [two-0 (the last damaged offset is 12345678)]")
}

func TestReplicasThatAreNotInSyncAreExplained(t *testing.T) {
	e := &exam{state: brokersInRacks("", "", "", "")}
	e.state.Brokers[3].Live = false
	e.state.Partitions = []balance.Partition{{Leader: 1, Replicas: []int32{1, 2, 3, 4}, ISR: []int32{1}, Offline: []int32{3, 4}}}
	e.judgePartitions()
	expectFindings(t, e, "not in sync: broker 2 runs, broker 3 has a failed or full disk, broker 4 is down")
}

func FuzzParseMetrics(f *testing.F) {
	f.Add(nodeInfoMetric + `{node_id="1"} 1`)
	f.Fuzz(func(t *testing.T, text string) {
		samples, _ := parseMetrics(strings.NewReader(text)) // a long line is an error
		if len(samples) != len(metricRules())+9 {
			t.Errorf("%d names are kept", len(samples))
		}
	})
}

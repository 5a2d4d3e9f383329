package doctor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestStraysAreListed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := testnode.Start(t, kafkatest.Dir(dir), kafkatest.Config(adminListenerKey, "127.0.0.1:0"))
	must(t, n.Stop())
	for name, size := range map[string]int{"gone-3": 700, "old-0.1-stray": 100, "old-0.2-stray": 50, "empty-0.1-stray": 0, "__cluster_metadata-0.1-stray": 9} {
		must(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, name, "00000000000000000000.log"), make([]byte, size), 0o600))
	}
	address := n.Addr()
	must(t, n.Restart())
	e := &exam{Timeout: testwait.Limit, nodes: map[int32]*node{1: {host: "127.0.0.1", settings: balance.Settings{adminListenerKey: {Value: n.AdminAddr()}}}}}
	e.state = &balance.State{ClusterID: Run(t.Context(), connect(t, nil, address).conn, Options{}).ClusterID}
	e.checkMetrics(t.Context())
	expectFindings(t, e, "warning : Node 1: Partitions with a stray directory, which is not served and can be the only copy of its records: 2. "+
		"[gone-3 (broker 1 has 700 B in "+dir+"/gone-3.*-stray) old-0 (broker 1 has 150 B in "+dir+"/old-0.*-stray)]")
}

func TestStraysPrecedeTheAdviceOfAnElection(t *testing.T) {
	long := strings.Repeat("x", 249)
	samples, err := parseMetrics(strings.NewReader(strayMetric + `{dir="/b",partition="0",topic="t"} 900` + "\n" +
		strayMetric + `{dir="/b",partition="0",topic="` + long[:214] + `"} 5`))
	must(t, err)
	judge := func(topic string, scrapes map[int32]scraped) Finding {
		e := &exam{state: brokersInRacks("", ""), scrapes: scrapes}
		e.state.Partitions = []balance.Partition{{Topic: topic, Leader: -1, Replicas: []int32{1, 2}}}
		e.judgePartitions()
		if len(e.report.Findings) != 1 {
			t.Fatalf("findings: %s", lines(&e.report))
		}
		return e.report.Findings[0]
	}
	all := map[int32]scraped{1: {samples: map[string][]sample{}}, 2: {samples: samples}}
	for _, c := range []struct {
		finding Finding
		example string
		caution bool
	}{
		{finding: judge("t", all), example: "broker 2 has 900 B in /b/t-0.*-stray", caution: true},
		{finding: judge(long, all), example: "broker 2 has 5 B", caution: true},
		{finding: judge("t2", all)},
		{finding: judge("t2", map[int32]scraped{2: {samples: samples}}), caution: true},
	} {
		before, _, elects := strings.Cut(c.finding.Action, "leader-election")
		if !elects || strings.Contains(before, "stray") != c.caution || !strings.Contains(c.finding.Examples[0], c.example) {
			t.Errorf("got %+v", c.finding)
		}
	}
}

func TestDrainIsNotAdvisedAloneForPartitionsWithoutALeader(t *testing.T) {
	e := &exam{state: brokersInRacks("", "")}
	e.state.Brokers[1].Live = false
	e.state.Partitions = []balance.Partition{{Leader: -1, Replicas: []int32{2}}}
	e.checkBrokers(t.Context())
	expectFindings(t, e, "A drain cannot move its partitions that have no leader")
}

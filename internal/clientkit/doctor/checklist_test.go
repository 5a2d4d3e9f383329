package doctor

import (
	"strings"
	"testing"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// productionCluster returns three nodes and a topic that meet every point of the checklist.
func productionCluster() *exam {
	e := &exam{state: brokersInRacks("a", "b", "c"), nodes: map[int32]*node{}, scrapes: map[int32]scraped{},
		topics: map[string]balance.Settings{}, report: Report{Status: OK}}
	for _, b := range e.state.Brokers {
		e.nodes[b.ID] = &node{settings: balance.Settings{}}
		setKeys(e.nodes[b.ID].settings, "process.roles=broker,controller", "default.replication.factor=3", "offsets.topic.replication.factor=3",
			"listeners=CLIENT://:9092,CONTROLLER://:9093", "listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:SSL",
			"barnabas.admin.listener=127.0.0.1:9095", "barnabas.admin.security.file=", "authorizer.class.name=StandardAuthorizer",
			"auto.create.topics.enable=false", "log.dir=/tmp/kafka-logs", "log.dirs=/var/lib/barnabas")
		e.scrapes[b.ID] = scraped{samples: map[string][]sample{descriptorLimitMetric: {{value: recommendedDescriptors}}}}
	}
	addTopic(e, "orders", 3, "min.insync.replicas=2", "unclean.leader.election.enable=false")
	return e
}

func setKeys(settings balance.Settings, lines ...string) {
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		settings[key] = balance.Setting{Value: value}
	}
}

func addTopic(e *exam, name string, factor int, settings ...string) {
	e.state.Partitions = append(e.state.Partitions, balance.Partition{Topic: name, Replicas: []int32{1, 2, 3}[:factor]})
	e.topics[name] = balance.Settings{}
	setKeys(e.topics[name], settings...)
}

func TestChecklist(t *testing.T) {
	onNode := func(lines ...string) func(*exam) {
		return func(e *exam) { setKeys(e.nodes[2].settings, lines...) }
	}
	topic := func(name string, factor int, settings ...string) func(*exam) {
		return func(e *exam) { addTopic(e, name, factor, settings...) }
	}
	for name, c := range map[string]struct {
		change func(*exam)
		want   string // the only finding, or none
	}{
		"every point is met":  {onNode(), ""},
		"unreadable settings": {func(e *exam) { e.nodes[2].settings = nil; e.topics = nil; e.scrapes = nil }, ""},
		"one broker": {func(e *exam) { e.state = brokersInRacks(""); addTopic(e, "__consumer_offsets", 1) },
			"too few brokers to keep three copies of a record: 1."},
		"no racks": {func(e *exam) { e.state.Brokers = brokersInRacks("", "", "").Brokers }, "No broker has a broker.rack"},

		"internal topic":    {topic("__consumer_offsets", 1), "fewer than three replicas: 1. [__consumer_offsets (replicas: 1)]"},
		"one replica":       {topic("t", 1, "min.insync.replicas=1"), ""},
		"two replicas":      {topic("t", 2, "min.insync.replicas=1"), "while a broker is down: 1. [t]"},
		"low min ISR":       {topic("t", 3, "min.insync.replicas=1"), "only one broker has: 1. [t]"},
		"high min ISR":      {topic("t", 3, "min.insync.replicas=3"), "stops writes with acks=all: 1. [t]"},
		"unclean elections": {topic("t", 3, "unclean.leader.election.enable=true"), "can lose acknowledged records: 1. [t]"},

		"low defaults": {onNode("default.replication.factor=1", "offsets.topic.replication.factor=2"),
			"[node 2: default.replication.factor=1, offsets.topic.replication.factor=2]"},
		"default that a broker does not use": {onNode("process.roles=broker", "default.replication.factor=1"), ""},
		"default of a topic that exists":     {func(e *exam) { onNode("offsets.topic.replication.factor=1")(e); addTopic(e, "__consumer_offsets", 3) }, ""},

		"listeners without TLS": {onNode("listener.security.protocol.map=CLIENT:SASL_PLAINTEXT"), "without TLS: 1. [node 2: CLIENT://:9092, CONTROLLER://:9093]"},
		"loopback listeners":    {onNode("listeners=PLAINTEXT://localhost:9092,OTHER://[::1]:9094"), ""},
		"open admin listener":   {onNode("barnabas.admin.listener=:9095"), "without a login: 1. [node 2: :9095]"},
		"secured admin":         {onNode("barnabas.admin.listener=:9095", "barnabas.admin.security.file=admin.properties"), ""},
		"no admin listener":     {onNode("barnabas.admin.listener=none"), ""},
		"no authorizer":         {onNode("authorizer.class.name="), "to do everything: 1. [node 2]"},
		"automatic creation":    {onNode("auto.create.topics.enable=true"), "asks for it: 1. [broker 2]"},

		"default directory":  {onNode("log.dirs="), "may empty: 1. [node 2: /tmp/kafka-logs]"},
		"metadata directory": {onNode("log.dirs=/tmpdata,/data/tmp", "metadata.log.dir=/dev/shm"), "may empty: 1. [node 2: /dev/shm]"},
		"unused directory":   {onNode("process.roles=controller", "log.dirs=", "metadata.log.dir=/data"), ""},
		"reported directory": {func(e *exam) { e.state.Brokers[0].Dirs = []balance.LogDir{{Path: "/var/tmp/a"}} }, "[node 1: /var/tmp/a]"},
		"few descriptors":    {func(e *exam) { e.scrapes[3].samples[descriptorLimitMetric][0].value = 1024 }, "descriptors: 1. [node 3: 1024]"},
	} {
		t.Run(name, func(t *testing.T) {
			e := productionCluster()
			c.change(e)
			e.checkChecklist(t.Context())
			if c.want == "" {
				expectFindings(t, e)
			} else {
				expectFindings(t, e, c.want)
			}
			if e.snapshot().Status != OK {
				t.Errorf("the status is %s", e.snapshot().Status)
			}
		})
	}
}

func TestChecklistReadsTheSettingsOfACluster(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 3, kafkatest.Config(autoCreateKey, "true"), kafkatest.NodeConfig(2, offsetsFactorKey, "2"),
		kafkatest.Topic("t", 1, "min.insync.replicas=1", "unclean.leader.election.enable=true"))
	connect(t, nil, c.Addrs()...).expect(OK, "note checklist: No broker has a broker.rack", "only one broker has: 1. [t]",
		"can lose acknowledged records: 1. [t]", "node 2: offsets.topic.replication.factor=2", "to do everything: 3.", "asks for it: 3.")
}

package doctor

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestPartialSyncing(t *testing.T) {
	const (
		never   = "9223372036854775807"
		offsets = kafka.ConsumerOffsetsTopic
		remedy  = "--entity-default --add-config log.flush.interval.messages=1"
	)
	var (
		off = balance.Setting{Value: never, Source: kmsg.ConfigSourceDefaultConfig}
		on  = balance.Setting{Value: "1", Source: kmsg.ConfigSourceStaticBrokerConfig}
		own = balance.Setting{Value: "5", Source: kmsg.ConfigSourceDynamicBrokerConfig}
	)
	for name, c := range map[string]struct {
		brokers []balance.Setting // the other brokers' settings cannot be read
		topics  map[string]string // their own values, or "" for that of broker 1
		want    []string          // parts of the only finding, or nil
	}{
		"nothing":             {brokers: []balance.Setting{off, off, off}, topics: map[string]string{"a": "", "b": "1000", offsets: ""}},
		"every broker":        {brokers: []balance.Setting{on, on, on}, topics: map[string]string{"a": "", "b": "1", offsets: ""}},
		"every topic":         {brokers: []balance.Setting{off, off, off}, topics: map[string]string{"a": "1", offsets: "1"}},
		"the standby's topic": {brokers: []balance.Setting{off, off, off}, topics: map[string]string{"a": "", kafka.StandbyStateTopic: "1"}},
		"unreadable brokers":  {topics: map[string]string{"a": "1", offsets: ""}},
		"one readable broker": {brokers: []balance.Setting{on}, topics: map[string]string{"a": ""}},

		"some brokers": {brokers: []balance.Setting{on, off, on}, topics: map[string]string{"a": ""},
			want: []string{"=1: 1. [broker 2 (from the built-in default)]", remedy}},
		"a broker's override": {brokers: []balance.Setting{on, on, own},
			want: []string{"[broker 3 (from its dynamic configuration)]", "--entity-name 3 --delete-config log.flush.interval.messages"}},
		"a topic's override": {brokers: []balance.Setting{on, on, on}, topics: map[string]string{"a": "", "b": "2"},
			want: []string{"before a sync: 1. [b]", "--delete flush.messages"}},
		"no coordinator": {brokers: []balance.Setting{off, off, off}, topics: map[string]string{"A": "", "b": "1", offsets: "1", kafka.TransactionStateTopic: ""},
			want: []string{"such as b.", "a coordinator's topic is not synced", "2. [__transaction_state A]", remedy}},
		"no consumer yet": {brokers: []balance.Setting{off, off, off}, topics: map[string]string{"a": "1"},
			want: []string{"1. [__consumer_offsets (not created yet)]"}},
		"only a coordinator": {brokers: []balance.Setting{off, off, off}, topics: map[string]string{"a": "", "b": "9", offsets: "1"},
			want: []string{"such as __consumer_offsets. Topics that acknowledge writes before a sync: 2. [a b]", remedy, "--delete flush.messages"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := productionCluster()
			// A controller has no partitions, so its value does not count.
			e.nodes[9] = &node{settings: balance.Settings{rolesKey: {Value: "controller"}, brokerFlushKey: off}}
			inherited := off
			for i, setting := range c.brokers {
				e.nodes[int32(i+1)].settings[brokerFlushKey] = setting
				inherited = c.brokers[0]
			}
			for topic, value := range c.topics {
				addTopic(e, topic, 3)
				e.topics[topic][topicFlushKey] = inherited
				if value != "" {
					e.topics[topic][topicFlushKey] = balance.Setting{Value: value, Source: kmsg.ConfigSourceDynamicTopicConfig}
				}
			}
			e.checkChecklist(t.Context())
			if len(e.report.Findings) != min(len(c.want), 1) || e.snapshot().Status != OK {
				t.Fatalf("status %s:\n%s", e.snapshot().Status, lines(&e.report))
			}
			for _, want := range c.want {
				if got := lines(&e.report) + e.report.Findings[0].Action; !strings.Contains(got, want) {
					t.Errorf("no %q in:\n%s", want, got)
				}
			}
		})
	}
}

func TestPartialSyncingIsReadFromACluster(t *testing.T) {
	t.Parallel()
	c := testnode.StartCluster(t, 3, kafkatest.NodeConfig(1, brokerFlushKey, "1"), kafkatest.NodeConfig(3, brokerFlushKey, "1"),
		kafkatest.Topic("inherits", 1), kafkatest.Topic("overrides", 1, "flush.messages=100"))
	connect(t, nil, c.Addrs()...).expect(OK, "=1: 1. [broker 2 (from the built-in default)]", "before a sync: 1. [overrides]")
}

package store

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/testnode"
)

// testTopic is a topic with a client to change it.
type testTopic struct {
	*testing.T
	config Config
	admin  *client.Admin
	log    logLines
}

func newTestTopic(t *testing.T, addr, name string) *testTopic {
	connection := client.Properties{"bootstrap.servers": addr}
	admin, err := client.NewAdmin(connection)
	check(t, err)
	t.Cleanup(func() { check(t, admin.Close()) })
	log := make(logLines, 1000)
	return &testTopic{T: t, admin: admin, log: log, config: Config{Properties: connection, Topic: name, ReplicationFactor: 1,
		Group: "other", WriteTimeout: testwait.Limit, Log: slog.New(slog.NewTextHandler(log, nil))}}
}

func (t *testTopic) produce(records ...catalog.Record) {
	producer, err := client.NewProducer(t.config.Properties)
	check(t.T, err)
	for _, r := range records {
		_, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: t.config.Topic, Key: r.Key, Value: r.Value})
		check(t.T, err)
	}
	check(t.T, producer.Close())
}

// setPolicy returns when the broker reports the policy.
func (t *testTopic) setPolicy(policy string) {
	topic := client.TopicConfigs(t.config.Topic)
	check(t.T, t.admin.AlterConfigs(t.Context(), client.ConfigChanges{topic: {client.Set("cleanup.policy", policy)}}))
	testwait.Until(t.T, "the policy "+policy, func() bool {
		described, err := t.admin.DescribeConfigs(t.Context(), topic)
		check(t.T, err)
		return slices.ContainsFunc(described[topic], func(e client.ConfigEntry) bool { return e.Name == "cleanup.policy" && e.Value == policy })
	})
}

// deleteBefore deletes records, which brokers allow only under the policy delete, and then sets a policy.
func (t *testTopic) deleteBefore(offset int64, policy string) {
	t.setPolicy("delete")
	_, err := t.admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: t.config.Topic}: offset})
	check(t.T, err)
	t.setPolicy(policy)
}

// logged returns the lines since the last call.
func (t *testTopic) logged() string {
	var text strings.Builder
	for len(t.log) > 0 {
		text.WriteString(<-t.log)
	}
	return text.String()
}

// start opens and closes a store, and returns its error or else its log.
func (t *testTopic) start() string {
	t.logged()
	s, err := Open(t.Context(), t.config)
	if err != nil {
		return "refused: " + err.Error()
	}
	check(t.T, s.Close())
	return "opened: " + t.logged()
}

// expect checks that a text has each part, and none that follows "!".
func expect(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if part, negated := strings.CutPrefix(part, "!"); strings.Contains(text, part) == negated {
			t.Errorf("got %q, want %q", text, parts)
			return
		}
	}
}

func TestTheStartJudgesWhatTheTopicHolds(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, testnode.AutoCreateTopics()).Addr() // the store must create its topic before the broker does
	first := schemaRecord("a", 1, `"int"`)
	second := schemaRecord("b", 2, `"long"`)
	level := catalog.Record{Key: []byte(`{"keytype":"CONFIG","magic":0}`), Value: []byte(`{"compatibilityLevel":"FULL"}`)}
	maxID := catalog.Record{Key: []byte(`{"keytype":"NOOP","context":".","magic":0}`), Value: []byte(`{"maxId":1}`)}
	foreign := []catalog.Record{{Key: []byte("k"), Value: []byte("v")}, {Key: []byte(`{"id":7}`), Value: []byte(`{}`)}}
	const gone = "earliest offset is above 0"
	for name, c := range map[string]struct {
		records []catalog.Record
		start   int64
		policy  string
		skip    bool
		want    []string
	}{
		"emptied":        {[]catalog.Record{first, second}, 2, "compact", false, []string{"refused", "before offset 2", "kafkastore.topic.skip.validation"}},
		"only-a-setting": {[]catalog.Record{first, level}, 1, "compact", false, []string{"refused", "before offset 1"}},
		"emptied-skip":   {[]catalog.Record{first}, 1, "compact", true, []string{"opened", gone}},
		"partly-lost":    {[]catalog.Record{first, second}, 1, "compact", false, []string{"opened", gone}},
		"all-deleted":    {[]catalog.Record{first, maxID, {Key: first.Key}}, 1, "compact", false, []string{"opened", gone}},
		"whole":          {[]catalog.Record{first}, 0, "compact", false, []string{"opened", "!WARN", "!created"}},
		"empty":          {nil, 0, "compact", false, []string{"opened", "!WARN"}},
		"expiring":       {[]catalog.Record{first}, 0, "delete", false, []string{"refused", "would delete", "check kafkastore.topic", "!already"}},
		"expired":        {[]catalog.Record{first}, 1, "delete", false, []string{"refused", "before offset 1 are already gone", "check kafkastore.topic"}},
		"foreign":        {foreign, 0, "compact", false, []string{"refused", "none of a schema registry", "check kafkastore.topic"}},
		"foreign-skip":   {foreign, 0, "compact", true, []string{"opened"}},
		"shared":         {append([]catalog.Record{level}, foreign...), 0, "compact", false, []string{"opened"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			topic := newTestTopic(t, addr, name)
			expect(t, topic.start(), "opened", "created the schemas topic")
			topic.produce(c.records...)
			topic.deleteBefore(c.start, c.policy)
			topic.config.SkipValidation = c.skip
			expect(t, topic.start(), c.want...)
		})
	}
}

package topics_test

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestATopicBelowItsMinimumIsToldFromOneThatStillWorks(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": cluster.Node(1).Addr()})
	for _, minimum := range []string{"1", "2", "3"} {
		c.Must("POST", "/api/topics", object{"name": "min" + minimum, "partitions": 1, "replicas": 3, "configs": object{"min.insync.replicas": minimum}}, nil)
	}
	if err := cluster.Node(3).Stop(); err != nil {
		t.Fatal(err)
	}
	type judged struct{ Conditions map[string]int }
	c.Until("the conditions in the list", func() bool {
		var page struct{ Rows []judged }
		c.Do("GET", "/api/topics?unhealthy=true", nil, &page)
		return fmt.Sprint(page.Rows) == "[{map[underReplicated:1]} {map[atMinimum:1]} {map[refusesWrites:1]}]"
	})
	c.Until("the condition on the topic's page", func() bool {
		var topic judged
		c.Do("GET", "/api/topics/min3", nil, &topic)
		return topic.Conditions["refusesWrites"] == 1
	})
}

func TestANewTopicThatCannotWorkAsAskedIsRefusedPlainly(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Config("log.cleanup.policy", "compact")).Addr()})
	for want, topic := range map[string]object{
		"replication factor of 99999 is more than": {"name": "t", "replicas": 99999},
		"cannot have 4294967297 partitions":        {"name": "t", "partitions": int64(1<<32 + 1)},
		"retention.ms has no effect":               {"name": "t", "configs": object{"cleanup.policy": "compact", "retention.ms": "1000"}},
		"retention.bytes has no effect":            {"name": "t", "configs": object{"retention.bytes": "1000"}},
	} {
		if status := c.Do("POST", "/api/topics", topic, nil); status != 400 || !strings.Contains(string(c.Body), want) {
			t.Errorf("%v: %d %s", topic, status, c.Body)
		}
	}
	c.Must("POST", "/api/topics", object{"name": "t", "configs": object{"cleanup.policy": "compact", "retention.ms": "-1"}}, nil)
	c.Must("POST", "/api/topics", object{"name": "u", "configs": object{"cleanup.policy": "compact,delete", "retention.ms": "1000"}}, nil)
}

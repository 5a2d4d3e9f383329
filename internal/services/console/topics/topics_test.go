package topics_test

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

type object = map[string]any

func TestListIsFilteredSortedAndPaged(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("_own", 1), kafkatest.Topic("a", 2), kafkatest.Topic("Big", 1), kafkatest.Topic("c", 3))
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr()})
	c.Must("POST", "/api/topics/Big/records", object{}, nil)
	for query, want := range map[string]string{
		"": "{[{Big} {a} {c}] 3 1}", "q=bI": "{[{Big}] 1 0}", "internal=true&offset=1&limit=2": "{[{_own} {a}] 4 0}", "offset=9": "{[] 3 1}",
		"sort=partitions&desc=true": "{[{c} {a} {Big}] 3 1}", "sort=size": "{[{a} {c} {Big}] 3 1}", "unhealthy=true": "{[] 0 0}",
	} {
		var page struct {
			Rows          []struct{ Name string }
			Total, Hidden int
		}
		c.Must("GET", "/api/topics?"+query, nil, &page)
		if fmt.Sprint(page) != want {
			t.Errorf("%s: %v, want %s", query, page, want)
		}
	}
	for _, query := range []string{"sort=colour", "limit=501", "offset=-1"} {
		if status := c.Do("GET", "/api/topics?"+query, nil, nil); status != 400 {
			t.Errorf("%s: status %d", query, status)
		}
	}
	var stats map[string]struct{ Records int }
	c.Must("GET", "/api/topic-stats?topic=Big&topic=a&topic=gone", nil, &stats)
	if fmt.Sprint(stats) != "map[Big:{1} a:{0}]" {
		t.Errorf("the statistics are %v", stats)
	}
}

func TestRetentionRulesFollowTheConfiguration(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 1)).Addr()})
	for _, step := range []struct {
		configs object
		want    string
	}{
		{object{"retention.ms": "-1"}, "are unlimited"},
		{object{"retention.bytes": "3145728"}, "at least 3 MiB"},
		{object{"retention.ms": nil}, "older than 7 d"},
		{object{"cleanup.policy": "compact"}, "does not include delete"},
	} {
		c.Must("PATCH", "/api/topics/t/configs", step.configs, nil)
		c.Until(step.want, func() bool {
			var report struct{ Rules []string }
			c.Must("GET", "/api/topics/t/retention", nil, &report)
			return strings.Contains(fmt.Sprint(report.Rules), step.want)
		})
	}
	if status := c.Do("PATCH", "/api/topics/t/configs", object{"retention.ms": "soon"}, nil); status != 400 {
		t.Errorf("a bad value: status %d", status)
	}
}

package node

import (
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/node/metrics"
)

// isOfTiering reports whether only a broker with tiered storage has a metric.
func isOfTiering(name string) bool {
	return regexp.MustCompile(`^(barnabas_(topic_)?remote_|kafka_log_remote_|kafka_server_brokertopicmetrics_(build)?remote)`).MatchString(name)
}

func TestTieredBrokerReportsEveryMetricOfTiering(t *testing.T) {
	t.Parallel()
	c := tieredNode(t)
	c.createTopic()
	c.write(30)
	c.awaitTiered(1)
	c.read(0)
	testwait.Until(t, "the topic's uploads are counted", func() bool { return sum(c.nodes[1].scrape()["barnabas_topic_remote_upload_bytes_total"]) > 0 })
	families := c.nodes[1].scrape()
	for _, m := range metrics.Table() {
		switch family := families[m.Name]; {
		case !isOfTiering(m.Name):
		case family == nil:
			t.Errorf("%s is not reported", m.Name)
		case strings.ToLower(family.GetType().String()) != string(m.Kind):
			t.Errorf("%s is a %s, want a %s", m.Name, family.GetType(), m.Kind)
		}
	}
}

// Records in an active segment are due for no upload, so the lag does not show them.
func TestRecordsThatAreNotUploadedAreCountedWithTheirAge(t *testing.T) {
	t.Parallel()
	c := tieredNode(t)
	c.createTopic("internal.segment.bytes=1048576", "local.retention.ms=-2", "local.retention.bytes=-2")
	c.write(30)
	testwait.Until(t, "the records are counted", func() bool {
		c.nodes[1].broker.watcher.ObserveUploads()
		return c.metric(1, "barnabas_remote_unuploaded_offsets") == 30
	})
	for _, name := range []string{"barnabas_remote_unuploaded_age_seconds", "barnabas_topic_remote_unuploaded_age_seconds"} {
		testwait.Until(t, name+" grows", func() bool { return sum(c.nodes[1].scrape()[name]) > 0 })
	}
	c.alter("local.retention.ms=1")
	testwait.Until(t, "everything is uploaded", func() bool {
		c.nodes[1].broker.watcher.ObserveUploads()
		return c.metric(1, "barnabas_remote_unuploaded_offsets") == 0 && c.metric(1, "barnabas_remote_unuploaded_age_seconds") == 0
	})
}

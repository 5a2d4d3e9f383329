package elasticsearch

import (
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/connectortest"
)

func TestRemovedKeyOnlyWarns(t *testing.T) {
	_, c := connectortest.Configure(t, Plugins(), "ElasticsearchSinkConnector", properties("http://127.0.0.1:1", "topic.index.map=a:b"))
	if c.Err() != nil || len(c.Warnings) != 1 || !strings.HasPrefix(c.Warnings[0], "topic.index.map has no effect") {
		t.Error(c.Err(), c.Warnings)
	}
}

package store

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"barnabas/internal/connect/worker/assign"
)

func TestOwnedConnectorKeepsItsFormat(t *testing.T) {
	config := map[string]string{"name": "a", "connector.class": "File", "barnabas.owner": "shop"}
	const want = `{"properties":{"barnabas.owner":"shop","connector.class":"OwnedConnectorThatNeedsBarnabas06","name":"a"},` +
		`"barnabas.owned":{"version":1,"properties":{"barnabas.owner":"shop","connector.class":"File","name":"a"}}}`
	records := append([]Record{ConnectorRecord("a", config)}, TaskRecords("a", []map[string]string{config})...)
	for _, r := range records[:2] {
		if string(r.Value) != want {
			t.Errorf("%s is %s", r.Key, r.Value)
		}
	}
	if c := replay(quiet(), records).Snapshot().Connectors["a"]; !maps.Equal(c.Config, config) || !maps.Equal(c.Tasks[0], config) {
		t.Errorf("read back %+v", c)
	}
	later := raw("connector-a", strings.Replace(want, `"version":1`, `"version":2`, 1))
	if c := replay(quiet(), []Record{later}).Snapshot().Connectors["a"]; c.Config["connector.class"] != placeholderClass || c.Owner() != "shop" {
		t.Errorf("a later version gives %+v", c)
	}
}

func TestStatusesAndTopicsKeepTheirOwner(t *testing.T) {
	task := assign.Job{Connector: "a"}
	writer := NewStatuses(quiet())
	writer.Put(task, Status{State: "FAILED", Owner: "pay"})
	writer.UseTopic(task, "pay", "pay.orders", time.UnixMilli(5))
	writer.UseTopic(task, "pay", "common", time.UnixMilli(5))
	writer.UseTopic(task, "shop", "common", time.UnixMilli(5))
	reader := NewStatuses(quiet())
	for offset, r := range flush(t, writer) {
		reader.Apply(int64(offset), r)
	}
	topics := func() string {
		return fmt.Sprint(reader.Topics("a", "pay"), reader.Topics("a", "shop"), reader.Topics("a", ""))
	}
	if got := reader.Get(task).Owner + " " + topics(); got != "pay [pay.orders] [common] []" {
		t.Errorf("got %s", got)
	}
	reader.ResetTopics("a", "shop")
	if got := topics(); got != "[pay.orders] [] []" {
		t.Errorf("after a reset: %s", got)
	}
}

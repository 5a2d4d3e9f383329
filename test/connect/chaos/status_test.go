package chaos

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// awaitTrace waits until the connector or its task is in the state with a trace that has all the parts.
func (p *platform) awaitTrace(name, state string, parts ...string) {
	p.Helper()
	_, err := p.live().WaitStatus(name, func(s kit.ConnectorStatus) bool {
		return slices.ContainsFunc(append(s.Tasks, s.Connector), func(one kit.ConnectState) bool {
			if strings.Contains(one.Trace, p.db.Password) || strings.Contains(one.Trace, "hunter2") {
				p.Errorf("the trace has a password: %s", one.Trace)
			}
			found := one.State == state && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(one.Trace, part) })
			if found {
				p.Logf("%s is %s: %s", name, state, one.Trace)
			}
			return found
		})
	})
	p.must(err)
}

// offsets returns the offset of a connector's one partition as the REST API shows it.
func (p *platform) offsets(name string) map[string]any {
	var result struct {
		Offsets []struct{ Offset map[string]any }
	}
	p.must(p.live().Do("GET /connectors/"+name+"/offsets", nil, &result))
	if len(result.Offsets) == 0 {
		return nil
	}
	return result.Offsets[0].Offset
}

func (p *platform) expectSinkOffset(want float64) {
	p.Helper()
	if got, _ := p.offsets("mirror")["kafka_offset"].(float64); got != want {
		p.Fatalf("the sink's offset is %v, want %v", got, want)
	}
}

func (p *platform) insert(id int) {
	p.Helper()
	p.sql(p.db.Name, fmt.Sprintf("INSERT INTO items VALUES (%d, %[1]d, 0, NULL, now(), '')", id))
}

func (p *platform) awaitIDs(ids string) {
	p.Helper()
	testwait.NoError(p.T, "the rows "+ids, func() error {
		if got := strings.Fields(p.sql(targetDatabase, "SELECT id FROM items ORDER BY id")); !slices.Equal(got, strings.Fields(ids)) {
			return fmt.Errorf("the table has %v", got)
		}
		return nil
	})
}

func (p *platform) produce(value string) float64 {
	producer, err := client.NewProducer(p.clientProperties())
	p.must(err)
	written, err := producer.SendSync(p.Context(), client.ProducerRecord{Topic: topic, Value: []byte(value)})
	p.must(err)
	p.must(producer.Close())
	return float64(written.Offset)
}

func TestStatusNamesTheCauseAndNoOffsetPassesAnUndeliveredRecord(t *testing.T) {
	p := startPlatform(t, "postgresql", 1)
	api := p.live()
	capture := p.captureConfig()
	mirror := p.sinkConfig("items")
	p.sql(p.db.Name, p.itemsTable())
	p.sql(targetDatabase, p.itemsTable()+"ALTER TABLE items ADD CONSTRAINT lucky CHECK (id <> 13)")
	p.insert(1)

	t.Log("a wrong password")
	p.must(api.Put("capture", with(capture, "database.password=hunter2")))
	p.awaitTrace("capture", "FAILED", "password authentication failed", p.db.Addr())
	p.must(api.Put("capture", capture))
	p.must(api.Put("mirror", with(mirror, "connection.password=hunter2")))
	p.awaitTrace("mirror", "FAILED", "password authentication failed", p.db.Addr())
	p.expectSinkOffset(0)
	p.must(api.Put("mirror", mirror))
	p.awaitIDs("1")

	t.Log("a lost database")
	p.must(p.db.Kill())
	p.awaitTrace("capture", "RESTARTING", "connection", p.db.Addr())
	p.must(api.Do("POST /connectors/mirror/tasks/0/restart", nil, nil)) // an idle sink does not notice
	p.awaitTrace("mirror", "RESTARTING", "connection refused", p.db.Addr())
	p.must(p.db.Start())
	p.insert(2)
	p.awaitIDs("1 2")

	t.Log("a record that the converter cannot read, and one that the table refuses")
	poison := p.produce("not JSON")
	p.insert(3)
	p.awaitTrace("mirror", "FAILED", "looks like plain text", topic, fmt.Sprint("offset ", poison))
	if got, _ := p.offsets("mirror")["kafka_offset"].(float64); got > poison {
		t.Fatalf("the sink's offset is %v, after the bad record at %v", got, poison)
	}
	p.must(api.Set("mirror", "stop"))
	p.must(api.WaitState("mirror", "STOPPED", 0))
	p.must(api.Do("PATCH /connectors/mirror/offsets", map[string]any{"offsets": []any{map[string]any{
		"partition": map[string]any{"kafka_topic": topic, "kafka_partition": 0}, "offset": map[string]any{"kafka_offset": poison + 1}}}}, nil))
	p.must(api.Set("mirror", "resume"))
	p.awaitIDs("1 2 3")
	p.insert(13)
	p.insert(14)
	p.awaitTrace("mirror", "FAILED", `check constraint "lucky"`, "table items")
	p.awaitIDs("1 2 3")
	p.sql(targetDatabase, "ALTER TABLE items DROP CONSTRAINT lucky")
	p.must(api.Do("POST /connectors/mirror/tasks/0/restart", nil, nil))
	p.awaitIDs("1 2 3 13 14")

	t.Log("a dropped slot")
	p.must(api.Set("capture", "stop"))
	p.must(api.WaitState("capture", "STOPPED", 0))
	testwait.NoError(p.T, "the slot", func() error {
		_, err := p.db.SQL(p.db.Name, "SELECT pg_drop_replication_slot('shop')")
		return err
	})
	before := fmt.Sprint(p.offsets("capture"))
	p.insert(15)
	p.must(api.Set("capture", "resume"))
	p.awaitTrace("capture", "FAILED", "slot", "shop")
	if after := fmt.Sprint(p.offsets("capture")); after != before {
		t.Errorf("the offset moved from %s to %s", before, after)
	}
}

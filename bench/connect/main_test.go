package main

import (
	"encoding/json"
	"strings"
	"testing"

	"barnabas/client"
)

func TestOrdersAreJSONThatStaysValid(t *testing.T) {
	var kept [][]byte
	want := eachOrder(10_000, func(_ int, order []byte) { kept = append(kept, order) })
	var got checksum
	for id, order := range kept {
		var fields struct{ ID int }
		if err := json.Unmarshal(order, &fields); err != nil || fields.ID != id {
			t.Fatalf("order %d is %s: %v", id, order, err)
		}
		got.add(order)
	}
	if err := got.compare(want); err != nil {
		t.Error(err)
	}
}

func TestChecksumOfEventsCoversRowsAndNotTimes(t *testing.T) {
	const event = `{"schema":{"name":"go"},"payload":{"before":null,"after":{"id":1},"source":{"ts_ms":5},"op":"c","ts_ms":5}}`
	sum := func(from, to string) (c checksum) {
		c.addEvent(&client.Record{Key: []byte(`{"id":1}`), Value: []byte(strings.ReplaceAll(event, from, to))})
		return c
	}
	same := sum("", "")
	if sum("5", "6") != same || sum("go", "java") != same || sum("1", "2") == same || sum(`"c"`, `"u"`) == same {
		t.Fail()
	}
}

package messages_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestARecordIsProducedAndShownWhole(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"schema":"\"int\""}`)
	}))
	t.Cleanup(registry.Close)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("t", 9)).Addr(), "schema.registry.url": registry.URL})
	headers := []object{{"name": "__value_schema_id", "value": object{"format": "hex", "text": "0000000001"}}}
	want := "[{__value_schema_id {hex 0000000001  []}}"
	for i := range 9 {
		headers = append(headers, object{"name": "h", "value": object{"format": []string{"null", "text"}[i%2]}})
		want += []string{" {h {null   []}}", " {h {text   []}}"}[i%2]
	}
	for _, p := range []int{7, 2} {
		c.Must("POST", "/api/topics/t/records", object{
			"partition": p, "key": object{"format": "text", "text": "k"}, "value": object{"format": "hex", "text": "0e"}, "headers": headers,
		}, nil)
		var m struct {
			Key, Value datum
			Headers    []struct {
				Name  string
				Value datum
			}
		}
		c.Must("GET", fmt.Sprintf("/api/topics/t/records/%d/0", p), nil, &m)
		if got := fmt.Sprint(m); got != "{{text k  []} {avro 7  [14]} "+want+"]}" {
			t.Errorf("got %s", got)
		}
	}
	if found := search(t, c, object{}).Messages; len(found) != 2 || !found[0].Truncated {
		t.Errorf("previews with some of the headers: %+v", found)
	}
}

func TestASearchFindsExactlyWhatAllItsConditionsSelect(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	write(t, producer, 8, func(i int) client.ProducerRecord {
		return client.ProducerRecord{Key: fmt.Append(nil, i%2), Value: fmt.Append(nil, i), Headers: []client.Header{{Key: "h", Value: fmt.Append(nil, i%3)}}}
	})
	for want, query := range map[string]object{
		"5 6 7": {"from": "offset", "offset": 5},
		"1 3":   {"from": "oldest", "key": "1", "value": "[0-3]", "regex": true},
		"0 6":   {"from": "oldest", "key": "0", "header": "h=0"},
	} {
		if got := values(searchAll(t, c, query)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%v: found %v, want %s", query, got, want)
		}
	}
}

package restproxy_test

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

// events returns the data of the first n events of a stream, or of fewer if it ends, and its last id.
func (r rig) events(query, lastID string, n int) (data []string, id string) {
	r.t.Helper()
	ctx := testwait.Context(r.t)
	request, err := http.NewRequestWithContext(ctx, "GET", r.url+"/topics/t/events?"+query, nil)
	check(r.t, err)
	request.Header.Set("Accept", "text/event-stream")
	request.Header.Set("Last-Event-ID", lastID)
	response, err := http.DefaultClient.Do(request)
	check(r.t, err)
	defer func() { check(r.t, response.Body.Close()) }()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		switch field, text, _ := strings.Cut(lines.Text(), ": "); field {
		case "data":
			data = append(data, text)
		case "id":
			id = text
			if len(data) >= n {
				return data, id
			}
		}
	}
	return data, id
}

func TestAnEventStreamSkipsNoRecordThatStillExists(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	logs := r.fill(3)
	_, err := r.admin.DeleteRecords(t.Context(), map[client.TopicPartition]int64{{Topic: "t"}: 2})
	check(t, err)
	if got := r.must("GET /topics/t/partitions/0/offsets", "-", ""); got != `{"beginning_offset":2,"end_offset":3}` {
		t.Errorf("the bounds are %s", got)
	}
	// The id "3,1" is from a time when the topic had two partitions.
	for lastID, from := range map[string][3]int{"": {2, 0, 0}, "3,1": {3, 1, 0}, "0,3,2": {2, 3, 2}} {
		var want []string
		for _, c := range slices.Concat(logs[0][from[0]:], logs[1][from[1]:], logs[2][from[2]:]) {
			want = append(want, `{"topic":"t","key":`+r.encode(c.Key)+`,"value":`+r.encode(c.Value)+`,"partition":`+r.encode(c.Partition)+
				`,"offset":`+r.encode(c.Offset)+`,"timestamp":`+r.encode(1000*(c.Offset+1))+`}`)
		}
		query := "from=latest"
		if lastID == "" {
			query = "from=earliest"
		}
		got, id := r.events(query, lastID, len(want))
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) || id != "3,3,3" {
			t.Errorf("after %q: id %s and\n%s, want\n%s", lastID, id, got, want)
		}
	}
}

func TestRecordsAreDecodedWithTheirOwnSchemasAndWaitForTheRegistry(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		schema := map[string]string{"/schemas/ids/1?subject=t-key": "int", "/schemas/ids/1?subject=t-value": "boolean"}[r.URL.RequestURI()]
		if schema == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, `{"schema":"\"`+schema+`\""}`)
	}))
	t.Cleanup(registry.Close)
	r := startRig(t, "schema.registry.url="+registry.URL)
	first := new(int32(0))
	r.write(
		client.ProducerRecord{
			Partition: first, Key: []byte{0, 0, 0, 0, 1, 14}, Value: []byte{1}, Headers: []client.Header{{Key: "__value_schema_id", Value: []byte{0, 0, 0, 0, 1}}},
		},
		client.ProducerRecord{Partition: first, Value: []byte{0, 0, 0, 0, 2, 0}},
		client.ProducerRecord{Partition: first})
	if data, id := r.events("from=earliest&format=avro", "", 3); len(data) != 2 || !strings.Contains(data[0], `"key":7,"value":true`) || id != "1,0,0" {
		t.Errorf("the stream ends with id %s after %s", id, data)
	}
	if data, _ := r.events("from=earliest&format=avro&key_format=binary", "", 1); len(data) != 1 || !strings.Contains(data[0], `"key":"AAAAAAEO","value":true`) {
		t.Errorf("with a format for keys: %s", data)
	}
	c := r.instance("g", `,"format":"avro"`)
	r.must("POST "+c+"/assignments", "-", allOfT)
	if got := r.must("GET "+c+"/records?timeout=60000", "avro", ""); got != `[{"topic":"t","key":7,"value":true,"partition":0,"offset":0}]` {
		t.Errorf("a read gets %s", got)
	}
	r.must("DELETE "+c, "-", "")
	if got := r.committed("g"); got != [3]int64{1, 0, 0} {
		t.Errorf("%v is committed", got)
	}
}

func TestEventsSkipNoRecordWhoseSchemaCannotBeFetched(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }))
	t.Cleanup(registry.Close)
	r := startRig(t, "schema.registry.url="+registry.URL)
	first := new(int32(0))
	r.write(client.ProducerRecord{Partition: first, Value: []byte{0, 0, 0, 0, 1, 0}}, client.ProducerRecord{Partition: first})
	if data, id := r.events("from=earliest&format=avro", "", 2); len(data) != 1 || !strings.Contains(data[0], "error 400") || id != "0,0,0" {
		t.Errorf("the stream ends with id %s after %s", id, data)
	}
}

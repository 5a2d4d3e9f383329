package restproxy_test

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// halfRandom returns n bytes that compression shortens, but not to a constant size.
func halfRandom(n int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	data := make([]byte, n)
	for i := range n / 2 {
		data[i] = byte(random.Uint32())
	}
	return data
}

// largestAccepted finds the limit by writing to the topic other with a producer that has the proxy's properties.
func largestAccepted(r rig, setting string, record func(n int) client.ProducerRecord) int {
	key, value, _ := strings.Cut(setting, "=")
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": r.addr, key: value})
	check(r.t, err)
	defer func() { check(r.t, producer.Close()) }()
	accepted := 0
	refused := 4096
	for refused-accepted > 1 {
		middle := (accepted + refused) / 2
		probe := record(middle)
		probe.Topic = "other"
		if _, err := producer.SendSync(r.t.Context(), probe); err == nil {
			accepted = middle
		} else {
			refused = middle
		}
	}
	return accepted
}

func TestARecordIsRefusedBeforehandExactlyIfItIsTooLarge(t *testing.T) {
	t.Parallel()
	record := func(n int) client.ProducerRecord {
		return client.ProducerRecord{Partition: new(int32(0)), Key: []byte("k"), Value: halfRandom(n), Headers: []client.Header{{Key: "h", Value: []byte("v")}}}
	}
	for _, setting := range []string{"compression.type=none", "compression.type=gzip", "compression.type=zstd", "max.request.size=700", "buffer.memory=500"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			node := testnode.Start(t, kafkatest.Topic("t", 3, "max.message.bytes=1000"), kafkatest.Topic("other", 1, "max.message.bytes=1000"))
			r := rigOn(t, node.Addr(), "producer."+setting)
			n := largestAccepted(r, setting, record)
			for route, send := range []sender{sendV2, sendV3Batch, sendV3Whole} {
				if status, reports := send(r, []client.ProducerRecord{record(1), record(n + 1)}); status != 400 || reports[0].Code != 50003 {
					t.Errorf("route %d, %d bytes: got %d %s", route, n+1, status, r.encode(reports))
				}
				// Together they are larger than a batch may be.
				if status, reports := send(r, []client.ProducerRecord{record(n), record(1), record(n), record(n)}); status/100 != 2 {
					t.Errorf("route %d, %d bytes: got %d %s", route, n, status, r.encode(reports))
				}
			}
			if stored := len(r.stored()[0]); stored != 3*4 {
				t.Errorf("the topic has %d records", stored)
			}
		})
	}
}

func TestACallerWhoMayOnlyWriteRepeatsNoRecordWithARefusedRequest(t *testing.T) {
	t.Parallel()
	call := startAsCaller(t)
	cluster := clusterOf(call)
	large := `{"key":1,"value":"` + strings.Repeat("x", 2000) + `"}`
	request := func(topic, middle string) string {
		return "POST /topics/" + topic + ` {"records":[{"key":1},` + middle + `,{"key":2}]}`
	}
	const written, refused, withheld = `{"partition":0[^}]*}`, `{[^}]*:50002[^}]*}`, `{[^}]*:50003[^}]*}`
	expectCalls(t, call, [][3]string{
		{"root:r", "POST " + cluster + `/topics {"topic_name":"c","partitions_count":1,"configs":[{"name":"cleanup.policy","value":"compact"},{"name":"max.message.bytes","value":"1000"}]}`, "201"},
		{"root:r", "POST " + cluster + `/acls {"resource_type":"TOPIC","resource_name":"c","pattern_type":"LITERAL","principal":"User:*","host":"*","operation":"WRITE","permission":"ALLOW"}`, "201"},
		{"alice:a", "GET /topics", `~200 \["c"\]`},
		{"alice:a", request("c", large), `400 {"offsets":\[` + written + "," + refused + "," + written},
		{"alice:a", request("c", `{"value":1}`), `400 {"offsets":\[` + written + "," + refused + "," + written},
		{"alice:a", request("c", large), `400 {"offsets":\[` + withheld + "," + refused + "," + withheld},
		{"alice:a", request("c", `{"value":1}`), `400 {"offsets":\[` + withheld + "," + refused + "," + withheld},
		{"alice:a", request("c", `{"key":1,"value":"`+strings.Repeat("x", 900)+`"}`), `200.*"offset":6`},
		// Another caller learns in version 3.
		{"bob:b", "POST " + cluster + "/topics/c/records {}", `400 {"error_code":40002`},
		{"bob:b", "POST " + cluster + "/topics/c/records {}", `400.*is compacted`},
	})
}

func TestATemporaryRefusalHasStatus503(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer registry.Close()
	r := startRig(t, "schema.registry.url="+registry.URL)
	const needsSchema = `{"value":{"schema_id":1,"data":1}}`
	for body, want := range map[string]int{`{}` + needsSchema: 503, needsSchema + `{"timestamp":"noon"}`: 400} {
		if status, reports := postV3(r, strings.NewReader(body)); status != want || reports[0].Code != 50003 {
			t.Errorf("%s: got %d %s", body, status, r.encode(reports))
		}
	}
}

func TestABodyWithMoreRecordsThanABatchIsAStream(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	for records, want := range map[int]int{10_000: 404, 10_001: 200} {
		body := `{"partition_id":-1}` + strings.Repeat("{}", records-1)
		if status, reports := postV3(r, chunked(body)); status != want || len(reports) != records {
			t.Errorf("%d chunked records: got %d and %d reports", records, status, len(reports))
		}
		status, response := call("POST", r.url+r.v3+"/topics/t/records", "-", body)
		if status != want || strings.Count(response, "\r\n") != records {
			t.Errorf("%d records: got %d %.200s", records, status, response)
		}
	}
	if logs := r.stored(); len(logs[0])+len(logs[1])+len(logs[2]) != 2*10_000 {
		t.Errorf("the partitions have %d, %d and %d records", len(logs[0]), len(logs[1]), len(logs[2]))
	}
}

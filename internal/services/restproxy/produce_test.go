package restproxy_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
)

const maxRecordBytes = 20_000

// randomBytes returns null, no bytes, or up to most bytes.
func randomBytes(random *rand.Rand, most int) []byte {
	if n := random.IntN(6); n < 2 {
		return [][]byte{nil, {}}[n]
	}
	data := make([]byte, 1+random.IntN(most))
	for i := range data {
		data[i] = byte(random.Uint32())
	}
	return data
}

// report is what a response says of one record. Both versions of the API decode into it.
type report struct {
	ID          string
	Partition   int32
	PartitionID int32 `json:"partition_id"`
	Offset      *int64
	Code        int `json:"error_code"`
}

// sender writes records through one route, and returns the status and their reports in the order of the records.
// It removes from the records what the route cannot carry.
type sender func(r rig, records []client.ProducerRecord) (int, []report)

func sendV2(r rig, records []client.ProducerRecord) (int, []report) {
	return sendV2To(r, "/topics/t", records)
}

// sendV2ToPartition names a partition in the path, which overrides those of the records.
func sendV2ToPartition(r rig, records []client.ProducerRecord) (int, []report) {
	fixed := int32(len(records) % 3)
	status, reports := sendV2To(r, fmt.Sprint("/topics/t/partitions/", fixed), records)
	for i := range records {
		records[i].Partition = &fixed
	}
	return status, reports
}

func sendV2To(r rig, path string, records []client.ProducerRecord) (int, []report) {
	var list []object
	for i, record := range records {
		list = append(list, object{"key": record.Key, "value": record.Value, "partition": record.Partition, "headers": headersOf(record)})
		records[i].Timestamp = time.Time{}
	}
	var response struct{ Offsets []report }
	status, body := call("POST", r.url+path, "binary", r.encode(object{"records": list}))
	check(r.t, json.Unmarshal([]byte(body), &response))
	return status, response.Offsets
}

func headersOf(record client.ProducerRecord) (headers []object) {
	for _, h := range record.Headers {
		headers = append(headers, object{"name": h.Key, "value": h.Value})
	}
	return headers
}

func v3Record(record client.ProducerRecord) object {
	return object{
		"partition_id": record.Partition, "headers": headersOf(record), "timestamp": cmp.Or(record.Timestamp, time.Now()).Format(time.RFC3339Nano),
		"key": object{"type": "BINARY", "data": record.Key}, "value": object{"type": "BINARY", "data": record.Value},
	}
}

func sendV3Batch(r rig, records []client.ProducerRecord) (int, []report) {
	var entries []object
	for i, record := range records {
		entries = append(entries, v3Record(record))
		entries[i]["id"] = strconv.Itoa(i)
	}
	var response struct{ Successes, Failures []report }
	status, body := call("POST", r.url+r.v3+"/topics/t/records:batch", "-", r.encode(object{"entries": entries}))
	check(r.t, json.Unmarshal([]byte(body), &response))
	reports := make([]report, len(response.Successes)+len(response.Failures))
	for _, one := range append(response.Successes, response.Failures...) {
		i, err := strconv.Atoi(one.ID)
		check(r.t, err)
		reports[i] = one
	}
	return status, reports
}

func sendV3Whole(r rig, records []client.ProducerRecord) (int, []report) {
	return postV3(r, v3Body(r, records))
}

func sendV3Chunked(r rig, records []client.ProducerRecord) (int, []report) {
	return postV3(r, io.MultiReader(v3Body(r, records))) // which hides the length
}

func sendV3Stream(r rig, records []client.ProducerRecord) (int, []report) {
	return postV3(r, asStream(v3Body(r, records)))
}

func v3Body(r rig, records []client.ProducerRecord) *strings.Reader {
	var body strings.Builder
	for _, record := range records {
		body.WriteString(r.encode(v3Record(record)))
	}
	return strings.NewReader(body.String())
}

func postV3(r rig, body io.Reader) (status int, reports []report) {
	response, err := open("POST", r.url+r.v3+"/topics/t/records", "-", body)
	check(r.t, err)
	text, err := io.ReadAll(response.Body)
	check(r.t, err)
	check(r.t, response.Body.Close())
	for line := range strings.Lines(string(text)) {
		var one report
		check(r.t, json.Unmarshal([]byte(line), &one))
		reports = append(reports, one)
	}
	return response.StatusCode, reports
}

func isUnacceptable(record client.ProducerRecord) bool {
	return *record.Partition == 3 || len(record.Value) > maxRecordBytes
}

// randomRecords returns records of which some are too large or name no existing partition.
func randomRecords(random *rand.Rand, n int) []client.ProducerRecord {
	// The first value fills a block of the encoder exactly.
	records := []client.ProducerRecord{{Partition: new(int32(0)), Value: make([]byte, 16<<10), Timestamp: time.UnixMilli(1)}}
	for len(records) < n {
		record := client.ProducerRecord{
			Partition: new(random.Int32N(4)), Key: randomBytes(random, 20), Value: randomBytes(random, 3000), Timestamp: time.UnixMilli(1 + random.Int64N(1e12)),
		}
		for range random.IntN(4) {
			record.Headers = append(record.Headers, client.Header{Key: fmt.Sprint(`"}h`, random.IntN(2)), Value: randomBytes(random, 9)})
		}
		if random.IntN(8) == 0 {
			record.Value = make([]byte, 2*maxRecordBytes)
		}
		records = append(records, record)
	}
	return records
}

func TestRecordsAreStoredWholeInOrderAndAsReported(t *testing.T) {
	t.Parallel()
	r := startRig(t, fmt.Sprint("max.request.body.bytes=", streamPadding), fmt.Sprint("producer.max.request.size=", maxRecordBytes))
	random := rand.New(rand.NewPCG(1, 2))
	var want [3][]client.ProducerRecord
	for route, send := range []sender{sendV3Stream, sendV2, sendV2ToPartition, sendV3Batch, sendV3Whole, sendV3Chunked} {
		for round, n := range []int{30, 30, 7, 20, 3, 3} {
			records := randomRecords(random, n)
			if round%2 == 1 {
				records = slices.DeleteFunc(records, isUnacceptable)
			}
			status, reports := send(r, records)
			refused := route > 0 && slices.ContainsFunc(records, isUnacceptable)
			if len(reports) != len(records) || (status/100 == 4) != refused || status >= 500 {
				t.Fatalf("route %d: %d records have status %d and %d reports", route, len(records), status, len(reports))
			}
			for i, got := range reports {
				p := *records[i].Partition
				if refused || isUnacceptable(records[i]) {
					if got.Offset != nil || got.Code < 400 || (got.Code == 50003) == isUnacceptable(records[i]) {
						t.Fatalf("route %d: record %d must not be written, and has the report %s", route, i, r.encode(got))
					}
					continue
				}
				if got.Offset == nil || *got.Offset != int64(len(want[p])) || got.Partition+got.PartitionID != p {
					t.Fatalf("route %d: record %d belongs at %d-%d, and has the report %s", route, i, p, len(want[p]), r.encode(got))
				}
				want[p] = append(want[p], records[i])
			}
		}
	}
	for p, log := range r.stored() {
		if len(log) != len(want[p]) {
			t.Fatalf("partition %d has %d records, want %d", p, len(log), len(want[p]))
		}
		for i, got := range log {
			sent := want[p][i]
			same := r.encode([]any{got.Key, got.Value, append([]client.Header{}, got.Headers...)}) ==
				r.encode([]any{sent.Key, sent.Value, append([]client.Header{}, sent.Headers...)})
			if !same || (!sent.Timestamp.IsZero() && !got.Timestamp.Equal(sent.Timestamp)) {
				t.Fatalf("%d-%d is\n%.300s, want\n%.300s", p, i, r.encode(got), r.encode(sent))
			}
		}
	}
}

func TestVersion2StoresEachShapeOfHeaders(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	rows := [][2]string{
		{`[{"name":"a","value":"YQ=="},{"name":"a","value":""},{"name":"b"}]`, `a="a" a="" b=null`},
		{`[{"key":"a","value":"Yg=="},{"name":"c","key":"ignored","value":null}]`, `a="b" c=null`},
		{`null`, ``},
		{`{"a":"test","name":7,"c":null,"d":{"e": true}}`, `a="test" name="7" c=null d="{\"e\":true}"`},
		{`[]`, ``},
	}
	var records []string
	for _, row := range rows {
		records = append(records, `{"value":{"headers":1},"headers":`+row[0]+`}`)
	}
	r.must("POST /topics/t/partitions/0", "json", `{"records":[`+strings.Join(records, ",")+`]}`)
	log := r.stored()[0]
	if len(log) != len(rows) {
		t.Fatalf("the partition has %d records", len(log))
	}
	for i, record := range log {
		var got []string
		for _, h := range record.Headers {
			value := "null"
			if h.Value != nil {
				value = strconv.Quote(string(h.Value))
			}
			got = append(got, h.Key+"="+value)
		}
		if strings.Join(got, " ") != rows[i][1] {
			t.Errorf("%s: got %s", rows[i][0], got)
		}
	}
}

func TestAStreamWritesNoRecordThatItCannotReadWhole(t *testing.T) {
	t.Parallel()
	r := startRig(t, smallBodies)
	for _, bad := range []string{
		`{"value":{"type":"STRING","data":"cut off`, `{"value":nonsense}`, `[]`, `{"timestamp":"noon"}`, `{"headers":[{"value":"YQ=="}]}`,
		`{"partition_id":4294967296}`, `{"key":{"type":"BINARY","data":"?"}}`, `{"value":{"type":"STRING","data":1}}`,
	} {
		response, err := open("POST", r.url+r.v3+"/topics/t/records", "-", asStream(strings.NewReader(`{"partition_id":0}`+bad)))
		check(t, err)
		body, err := io.ReadAll(response.Body)
		check(t, err)
		check(t, response.Body.Close())
		if lines := strings.Split(string(body), "\r\n"); len(lines) != 3 || !strings.Contains(lines[0], `"offset"`) || !strings.Contains(lines[1], `"error_code":400`) {
			t.Errorf("%s: got %s", bad, body)
		}
		if status, reports := postV3(r, strings.NewReader(`{"partition_id":0}`+bad)); status != 400 || len(reports) != 2 {
			t.Errorf("%s with its length: got %d %s", bad, status, r.encode(reports))
		}
	}
	if logs := r.stored(); len(logs[0]) != 8 || len(logs[1])+len(logs[2]) > 0 {
		t.Errorf("the topic has %s", r.encode(logs))
	}
}

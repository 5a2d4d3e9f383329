package console_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/config"
	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/copying"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// put writes records, each to its own topic and partition, and returns a job that selects them.
func (r rig) put(records ...*kgo.Record) (job copying.Job) {
	r.t.Helper()
	r.check(r.engine().ProduceSync(r.t.Context(), records...).FirstErr())
	for _, record := range records {
		job.Records = append(job.Records, backend.Source{Partition: record.Partition, Offset: record.Offset, TimestampMs: new(record.Timestamp.UnixMilli())})
	}
	return job
}

// contents returns all records of a partition.
func (r rig) contents(topic string, partition int32) (all []*kgo.Record) {
	r.t.Helper()
	p := client.TopicPartition{Topic: topic, Partition: partition}
	ends, err := r.admin.ListOffsets(r.t.Context(), client.LatestOffset, p)
	r.check(err)
	c := r.engine(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	ctx := testwait.Context(r.t)
	for int64(len(all)) < ends[p] {
		fetches := c.PollFetches(ctx)
		r.check(fetches.Err())
		all = append(all, fetches.Records()...)
	}
	return all
}

func (r rig) previewCopy(from, to string, job *copying.Job) (preview copying.Preview) {
	r.t.Helper()
	r.Must("POST", "/api/topics/"+from+"/copy-preview?to="+to, job, &preview)
	return preview
}

func (r rig) copyRecords(from, to string, job copying.Job) (outcomes []copying.Outcome) {
	r.t.Helper()
	r.Must("POST", "/api/topics/"+from+"/copy?to="+to, job, &outcomes)
	return outcomes
}

// postSeen returns the status of a change that is based on a preview.
func (r rig) postSeen(path string, basis backend.Basis, body any) int {
	r.t.Helper()
	encoded, err := json.Marshal(body)
	r.check(err)
	request, err := http.NewRequestWithContext(r.t.Context(), http.MethodPost, r.URL+path, bytes.NewReader(encoded))
	r.check(err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("If-Match", string(basis))
	response, err := r.HTTP.Do(request)
	r.check(err)
	r.check(response.Body.Close())
	return response.StatusCode
}

func headersOf(pairs ...string) (headers []kgo.RecordHeader) {
	for pair := range slices.Chunk(pairs, 2) {
		headers = append(headers, kgo.RecordHeader{Key: pair[0], Value: []byte(pair[1])})
	}
	return headers
}

func TestACopyHasTheBytesAndTheOrderOfItsRecords(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("from", 2, "retention.ms=-1"), kafkatest.Topic("to", 2, "retention.ms=-1"), kafkatest.Topic("wide", 7))
	old := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	records := []*kgo.Record{
		{Key: []byte{0, 0xff, '\r'}, Value: []byte{0, 0, 0, 0, 1, 2, 2, 0xfe}, Headers: headersOf("a", "1", "a", "\xff\x00", "\xfe", "")},
		{Key: []byte{}, Value: nil, Headers: []kgo.RecordHeader{{Key: "null"}}},
		{Key: nil, Value: []byte{}},
	}
	for i := range 300 { // the selection has gaps that are wider than a fetch
		records = append(records, &kgo.Record{Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte{byte(i)}, 4000)})
	}
	for _, record := range records {
		record.Topic = "from"
		record.Partition = 1
		record.Timestamp = old
	}
	all := r.put(records...).Records
	job := copying.Job{Records: []backend.Source{all[302], all[2], all[0], all[150], all[1], all[0]}, KeepTimestamps: true}
	if preview := r.previewCopy("from", "to", &job); preview.Partitioning != "same" || len(preview.Warnings) > 0 || len(r.contents("to", 1)) > 0 {
		t.Fatalf("the preview is %+v, or it wrote records", preview)
	}
	outcomes := r.copyRecords("from", "to", job)
	copies := r.contents("to", 1)
	if len(copies) != 5 || len(outcomes) != 5 {
		t.Fatalf("%d copies, outcomes %+v", len(copies), outcomes)
	}
	for i, offset := range []int{0, 1, 2, 150, 302} {
		got := copies[i]
		want := records[offset]
		if !reflect.DeepEqual([]any{got.Key, got.Value}, []any{want.Key, want.Value}) || !got.Timestamp.Equal(old) ||
			!slices.EqualFunc(got.Headers, want.Headers, func(a, b kgo.RecordHeader) bool { return reflect.DeepEqual(a, b) }) {
			t.Errorf("the copy of offset %d is %+v", offset, got)
		}
		if o := outcomes[i]; o.State != "written" || o.Offset != int64(offset) || o.ToPartition != 1 || o.ToOffset != int64(i) {
			t.Errorf("the outcome of offset %d is %+v", offset, o)
		}
	}

	r.refuses(409, "older than retention.ms", "POST", "/api/topics/from/copy?to=wide", job)
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": r.addr})
	r.check(err)
	defer func() { r.check(producer.Close()) }()
	for _, o := range r.copyRecords("from", "wide", copying.Job{Records: all[3:13]}) {
		placed, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: "wide", Key: records[o.Offset].Key})
		r.check(err)
		if got := r.contents("wide", o.ToPartition)[o.ToOffset]; placed.Partition != o.ToPartition || got.Timestamp.Equal(old) {
			t.Errorf("%+v has the time %v; a producer puts its key in partition %d", o, got.Timestamp, placed.Partition)
		}
	}
}

func TestACopyWritesNothingThatItsPreviewDidNotShow(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("from", 1), kafkatest.Topic("to", 1), kafkatest.Topic("other", 1), testnode.AutoCreateTopics()) // the console must not create a missing topic
	good := r.put(&kgo.Record{Topic: "from", Value: []byte("good")})
	const path = "/api/topics/from/copy?to=to"
	if status := r.postSeen(path, r.previewCopy("from", "other", &good).Basis, good); status != http.StatusPreconditionFailed {
		t.Errorf("a copy with the preview of another topic gives %d", status)
	}
	r.refuses(404, "There is no topic", "POST", "/api/topics/from/copy-preview?to=typo", good)
	r.refuses(400, "Select 1 to", "POST", path, copying.Job{Records: make([]backend.Source, 2001)})

	transactional := r.engine(kgo.TransactionalID("t"))
	aborted := &kgo.Record{Topic: "from"}
	open := &kgo.Record{Topic: "from"}
	r.check(transactional.BeginTransaction())
	r.check(transactional.ProduceSync(t.Context(), aborted).FirstErr())
	r.check(transactional.EndTransaction(t.Context(), kgo.TryAbort))
	r.check(transactional.BeginTransaction())
	r.check(transactional.ProduceSync(t.Context(), open).FirstErr())
	r.refuses(400, "Only brokers write", "POST", "/api/topics/from/copy-preview?to=__transaction_state", good)
	for _, bad := range []backend.Source{{Offset: aborted.Offset}, {Offset: open.Offset}, {Offset: 99}, {Offset: -1}} {
		job := copying.Job{Records: append([]backend.Source{bad}, good.Records...)}
		r.previewCopy("from", "to", &job)
		r.refuses(409, "no committed record", "POST", path, job)
	}
	replaced := copying.Job{Records: []backend.Source{{TimestampMs: new(int64(7))}}}
	r.previewCopy("from", "to", &replaced)
	r.refuses(409, "Another record is now at this offset", "POST", path, replaced)

	r.previewCopy("from", "to", &good)
	rigFor(t, r.addr, map[string]string{"read.only": "true"}).refuses(403, "read-only", "POST", path, good)
	if written := r.contents("to", 0); len(written) > 0 {
		t.Errorf("%d records were written", len(written))
	}
}

func TestACopyWarnsOfCompactionAndReportsEachRefusal(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("from", 2), kafkatest.Topic("table", 2, "cleanup.policy=compact", "max.message.bytes=30000"),
		kafkatest.Topic("closed", 2), kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	job := r.put(&kgo.Record{Topic: "from", Key: []byte("k")}, &kgo.Record{Topic: "from", Partition: 1, Key: []byte("k"), Value: make([]byte, 40000)})
	warnings := fmt.Sprint(r.previewCopy("from", "table", &job).Warnings)
	for _, part := range []string{"tombstone deletes its key", "replaces the current value", "larger than its max.message.bytes"} {
		if !strings.Contains(warnings, part) {
			t.Errorf("no warning says %q: %s", part, warnings)
		}
	}
	if o := r.copyRecords("from", "table", job); o[0].State != "written" || o[1].State != "refused" || o[1].Problem == "" {
		t.Errorf("%+v", o)
	}
	r.Must("POST", "/api/acls", []access.ACL{{Principal: "User:ANONYMOUS", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: "closed", Operations: []string{"WRITE"}}}, nil)
	r.Until("the ACL", func() bool {
		return strings.Contains(fmt.Sprint(r.previewCopy("from", "closed", &job).Warnings), "cannot be read")
	})
	if o := r.copyRecords("from", "closed", job); o[0].State != "written" || o[1].State != "written" {
		t.Errorf("%+v", o)
	}
}

func TestACopyRefusesPlainTextAmongRecordsWithASchema(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("from", 1), kafkatest.Topic("typed", 1))
	r.put(&kgo.Record{Topic: "typed", Value: []byte("\x00\x00\x00\x00\x01\x14some words")})
	job := r.put(&kgo.Record{Topic: "from", Value: []byte("plain")})
	r.refuses(409, "have a schema and this one has none", "POST", "/api/topics/from/copy?to=typed", job)
	job.AllowPlain = true
	if o := r.copyRecords("from", "typed", job); o[0].ToOffset != 1 {
		t.Errorf("%+v", o)
	}
}

func TestALetterIsReturnedAsItsPreviewShowedIt(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("dead", 1), kafkatest.Topic("orders", 3))
	letter := &kgo.Record{Topic: "dead", Key: []byte("k"), Value: []byte("bad"), Headers: headersOf("x-original-topic", "orders", "x-original-partition", "2")}
	records := append(r.put(letter).Records, backend.Source{Offset: 99})
	edited := func(format, text string) map[string]any {
		return map[string]any{"records": records, "edits": []any{map[string]any{"offset": 0, "value": map[string]string{"format": format, "text": text}}}}
	}
	const path = "/api/topics/dead/return"
	var preview copying.ReturnReport
	r.Must("POST", path+"-preview", edited("json", "{"), &preview)
	if l := preview.Letters; !strings.Contains(l[0].Reason, "cannot be encoded") || !strings.Contains(l[1].Reason, "no committed record") {
		t.Errorf("the preview is %s", r.Body)
	}
	r.Must("POST", path+"-preview", edited("text", "good"), &preview)
	statuses := []int{r.postSeen(path, preview.Basis, edited("text", "other")), r.postSeen(path, preview.Basis, edited("text", "good")),
		r.postSeen(path, preview.Basis, edited("text", "good")), r.Do("POST", path, edited("text", "good"), nil)}
	if !slices.Equal(statuses, []int{412, 200, 412, 200}) || !strings.Contains(string(r.Body), `"earlier"`) {
		t.Errorf("statuses %v, and then %s", statuses, r.Body)
	}
	reader := r.engine(kgo.ConsumeTopics("orders"))
	if got := reader.PollFetches(testwait.Context(t)).Records(); len(got) != 1 || got[0].Partition != 2 || string(got[0].Value) != "good" {
		t.Errorf("the origin has %+v", got)
	}
}

func TestAPreviewShowsADestinationThatTheUserMayNotWrite(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("allow.everyone.if.no.acl.found", "true"),
		kafkatest.Topic("from", 1), kafkatest.Topic("open", 1), kafkatest.Topic("closed", 1))
	job := r.put(&kgo.Record{Topic: "from", Headers: headersOf("x-original-topic", "open")}, &kgo.Record{Topic: "from", Headers: headersOf("x-original-topic", "closed")})
	r.Must("POST", "/api/acls", []access.ACL{{Principal: "User:ANONYMOUS", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: "closed", Operations: []string{"READ"}}}, nil)
	r.Until("the refusal of a copy", func() bool { return r.Do("POST", "/api/topics/from/copy-preview?to=closed", job, nil) == 403 })
	var preview copying.ReturnReport
	r.Must("POST", "/api/topics/from/return-preview", copying.Return{Records: job.Records}, &preview)
	if l := preview.Letters; l[0].State != "ready" || l[1].State != "refused" || !strings.Contains(l[1].Reason, "may not write") {
		t.Errorf("the preview is %s", r.Body)
	}
}

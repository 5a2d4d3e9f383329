package console_test

import (
	"bytes"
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

// previewCopy returns the preview, and enters its digest in the job.
func (r rig) previewCopy(from, to string, job *copying.Job) (preview copying.Preview) {
	r.t.Helper()
	r.Must("POST", "/api/topics/"+from+"/copy-preview?to="+to, job, &preview)
	job.Digest = preview.Digest
	return preview
}

func (r rig) copyRecords(from, to string, job copying.Job) (outcomes []copying.Outcome) {
	r.t.Helper()
	r.previewCopy(from, to, &job)
	r.Must("POST", "/api/topics/"+from+"/copy?to="+to, job, &outcomes)
	return outcomes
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

	if preview := r.previewCopy("from", "wide", &job); !strings.Contains(fmt.Sprint(preview.Warnings), "older than retention.ms") {
		t.Errorf("warnings about old timestamps: %q", preview.Warnings)
	}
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
	r.refuses(409, "not those of the preview", "POST", path, good)
	r.previewCopy("from", "other", &good)
	r.refuses(409, "not those of the preview", "POST", path, good)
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

func TestDeadLettersGoBackToThePartitionThatTheirLastFailureNames(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("dead", 1), kafkatest.Topic("orders", 3), kafkatest.Topic("_schemas", 1))
	const two = "\x00\x00\x00\x02"
	own := []string{"x-original-uri", "/a", "dead-letter-owner", "mine", "x-exception-team", "a", "x-original-topic-owner", "b", "trace", "\xff"}
	var letters []*kgo.Record
	for _, failure := range [][]string{
		{"__connect.errors.topic", "orders", "__connect.errors.partition", "2", "__connect.errors.stage", "VALUE_CONVERTER"},
		{"__streams.errors.topic", "orders", "__streams.errors.partition", "2", "__streams.errors.message", "m"},
		{"__dlq.errors.topic", "orders", "__dlq.errors.partition", "2", "__dlq.errors.delivery.count", "5"},
		{"kafka_dlt-original-topic", "earlier", "kafka_dlt-original-partition", "\x00\x00\x00\x00", "kafka_dlt-original-topic", "orders", "kafka_dlt-original-partition", two},
		{"kafka_original-topic", "orders", "kafka_original-partition", two, "retry_topic-attempts", two, "kafka_exception-message", "m"},
		{"x-original-topic", "orders", "x-original-partition", two, "x-original-timestamp-type", "CreateTime", "x-exception-fqcn", "E"},
		{"dead-letter-topic", "orders", "dead-letter-partition", "2", "dead-letter-reason", "r"},
	} {
		letters = append(letters, &kgo.Record{Topic: "dead", Key: []byte("k"), Value: []byte(failure[0]), Headers: headersOf(slices.Concat(own, failure)...)})
	}
	job := r.put(letters...)
	job.SendBack = true
	r.copyRecords("dead", "", job)
	job.KeepFailureHeaders = true
	r.copyRecords("dead", "", job)
	returned := r.contents("orders", 2)
	if len(returned) != 2*len(letters) {
		t.Fatalf("%d records came back: %s", len(returned), r.Body)
	}
	for i, letter := range letters {
		if got := returned[i]; !bytes.Equal(got.Value, letter.Value) || !reflect.DeepEqual(got.Headers, headersOf(own...)) {
			t.Errorf("%s came back with %q", letter.Value, got.Headers)
		}
		if got := returned[len(letters)+i]; !reflect.DeepEqual(got.Headers, letter.Headers) {
			t.Errorf("%s kept only %q", letter.Value, got.Headers)
		}
	}

	for problem, headers := range map[string][]string{
		"no header names the topic":     own,
		"no key and no value":           {"__dlq.errors.topic", "orders", "__dlq.errors.partition", "2"},
		"is empty":                      {"__streams.errors.topic", ""},
		"There is no topic":             {"dead-letter-topic", "not/a topic"},
		"the internal topic":            {"__connect.errors.topic", "_schemas", "__connect.errors.partition", "0"},
		"has no partition 3":            {"__connect.errors.topic", "orders", "__connect.errors.partition", "3"},
		"not the number of a partition": {"x-original-topic", "orders", "x-original-partition", "\xff\xff\xff\xff"},
	} {
		job := r.put(&kgo.Record{Topic: "dead", Headers: headersOf(headers...)})
		job.SendBack = true
		r.previewCopy("dead", "", &job)
		r.refuses(http.StatusConflict, problem, "POST", "/api/topics/dead/copy", job)
	}
}

func TestAPreviewShowsADestinationThatTheUserMayNotWrite(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("allow.everyone.if.no.acl.found", "true"),
		kafkatest.Topic("from", 1), kafkatest.Topic("open", 1), kafkatest.Topic("closed", 1))
	job := r.put(&kgo.Record{Topic: "from", Headers: headersOf("x-original-topic", "open")}, &kgo.Record{Topic: "from", Headers: headersOf("x-original-topic", "closed")})
	r.Must("POST", "/api/acls", []access.ACL{{Principal: "User:ANONYMOUS", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: "closed", Operations: []string{"READ"}}}, nil)
	r.Until("the refusal of a copy", func() bool { return r.Do("POST", "/api/topics/from/copy-preview?to=closed", job, nil) == 403 })
	job.SendBack = true
	if steps := r.previewCopy("from", "", &job).Steps; steps[0].Problem != "" || !strings.Contains(steps[1].Problem, "may not write") {
		t.Errorf("the steps are %+v", steps)
	}
	if status := r.Do("POST", "/api/topics/from/copy", job, nil); status < 400 || len(r.contents("open", 0)) > 0 {
		t.Errorf("status %d, or a record was written", status)
	}
}

package apiv2

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
	"barnabas/internal/services/restproxy/members"
)

const (
	// maxRecords bounds the records of one request.
	maxRecords = 50_000
	// recordBytes is the memory of a record in flight, beside its key and value.
	recordBytes = 400
	// acceptTimeout bounds the wait for room in the producer's buffer, for a whole request.
	acceptTimeout = 30 * time.Second
)

// produceRequest and produceResponse only describe the bodies, which are read and written directly.
type produceRequest struct {
	KeySchema     *string `json:"key_schema" unless:"key_schema_id"`
	KeySchemaID   *int32  `json:"key_schema_id" unless:"key_schema"`
	ValueSchema   *string `json:"value_schema" unless:"value_schema_id"`
	ValueSchemaID *int32  `json:"value_schema_id" unless:"value_schema"`
	Records       []struct {
		Key       json.RawMessage `json:"key" member:"address"`
		Value     json.RawMessage `json:"value" member:"content" except:"topic,offset,timestamp"`
		Partition *int32          `json:"partition" member:"address" also:"partition_id"`
		Headers   []recordHeader  `json:"headers"`
	} `json:"records" openapi:"required" member:"content"`
}

var (
	topicBody     = backend.BodyOf[produceRequest](backend.CodeUnknownMember)
	partitionBody = backend.BodyOf[produceRequest](backend.CodeUnknownMember, members.Needless("partition"))
)

type produceResponse struct {
	Offsets []struct {
		Partition *int32  `json:"partition"`
		Offset    *int64  `json:"offset"`
		ErrorCode *int32  `json:"error_code"`
		Error     *string `json:"error"`
	} `json:"offsets"`
	KeySchemaID   *int32 `json:"key_schema_id"`
	ValueSchemaID *int32 `json:"value_schema_id"`
}

// batch is the records of one request.
type batch struct {
	topic   string
	format  backend.Format
	schemas [2]*registryclient.Schema // of keys and values
	entries []entry
	headers []client.Header // of all entries
	encoder backend.Encoder
	buffer  []byte // the request until its records are encoded, and then the response

	remaining atomic.Int32 // records without a result
	done      chan struct{}
}

// batches holds small batches for reuse, so that a request allocates nothing per record.
var batches = sync.Pool{New: func() any { return &batch{done: make(chan struct{}, 1)} }}

// maxReusedRecords bounds the batches that are reused.
const maxReusedRecords = 1000

// release makes a batch available again. The producer must hold none of its records.
func (b *batch) release() {
	if cap(b.entries) > maxReusedRecords || cap(b.headers) > 8*maxReusedRecords || cap(b.buffer) > 128*maxReusedRecords {
		return
	}
	for i := range b.entries {
		b.entries[i] = entry{delivered: b.entries[i].delivered}
	}
	clear(b.headers)
	b.headers = b.headers[:0]
	b.schemas = [2]*registryclient.Schema{}
	b.encoder.Reset()
	batches.Put(b)
}

// resize makes the batch have n entries.
func (b *batch) resize(n int) {
	if n > cap(b.entries) {
		b.entries = make([]entry, n)
		for i := range b.entries {
			e := &b.entries[i]
			e.delivered = func(m client.RecordMetadata, err error) {
				e.result = m
				e.err = err
				b.finish()
			}
		}
	}
	b.entries = b.entries[:n]
}

func (b *batch) finish() {
	if b.remaining.Add(-1) == 0 {
		b.done <- struct{}{}
	}
}

type entry struct {
	record    client.ProducerRecord
	result    client.RecordMetadata
	err       error
	delivered func(client.RecordMetadata, error)
}

// parts names the members of a record, in the order of batch.schemas.
func parts() [2]string { return [2]string{"key", "value"} }

func (a *API) produce(r *httpd.Request) (any, error) {
	b := batches.Get().(*batch)
	bodyType := r.BodyType()
	b.topic = r.PathValue("topic")
	b.format = backend.Binary
	for _, f := range backend.Formats() {
		if bodyType == mediaTypeOf(f) {
			b.format = f
		}
	}
	body, err := r.ReadBodyInto(b.buffer)
	if err != nil {
		return nil, err
	}
	b.buffer = body
	if !backend.IsTopicName(b.topic) {
		return nil, client.ErrUnknownTopic
	}
	reader := topicBody
	if r.PathValue("partition") != "" {
		reader = partitionBody
	}
	if err := reader.WithTree(r, body, func(tree jsontree.Value) error { return a.encode(r, b, tree) }); err != nil {
		return nil, err
	}
	if err := a.checkRecords(r, b); err != nil {
		return nil, err
	}
	r.Status = b.outcome().Refusal()
	if r.Status != 0 {
		b.withhold()
	} else {
		if err := a.send(r.Context(), b); err != nil {
			return nil, err
		}
		r.Status = b.outcome().Failure()
	}
	return httpd.Raw{Body: b.response(), Sent: b.release}, nil
}

func (b *batch) outcome() (o backend.Outcome) {
	for i := range b.entries {
		o = o.With(b.entries[i].err)
	}
	return o
}

// withhold fails the records that have no error of their own.
func (b *batch) withhold() {
	withheld := backend.Withheld()
	for i := range b.entries {
		if e := &b.entries[i]; e.err == nil {
			e.err = withheld
		}
	}
}

func (a *API) encode(r *httpd.Request, b *batch, tree jsontree.Value) error {
	records := tree.Get("records")
	switch {
	case !backend.IsNull(records) && records.Kind() != jsontree.Array:
		return httpd.Errorf(400, "Malformed request: records must be an array.")
	case backend.IsNull(records) || records.Len() == 0:
		return httpd.Errorf(422, "The request has no records.")
	case records.Len() > maxRecords:
		return httpd.Errorf(413, "The request has more than %d records.", maxRecords)
	}
	if err := r.Reserve(int64(records.Len()) * recordBytes); err != nil {
		return err
	}
	b.resize(records.Len())
	if err := b.readHeaders(r.Reserve, records); err != nil {
		return err
	}
	if err := a.findSchemas(r.Context(), b, tree); err != nil {
		return err
	}
	hasSchemas := b.format.SchemaType() != ""
	for i, record := range records.Items() {
		if record.Kind() != jsontree.Object {
			return httpd.Errorf(400, "Malformed request: record %d must be an object.", i)
		}
		var encoded [2][]byte
		for part, name := range parts() {
			value := record.Get(name)
			if hasSchemas && b.schemas[part] == nil && !backend.IsNull(value) {
				return httpd.Errorf(codeKeySchemaMissing+part, "Record %d has a %s, but the request has neither %[2]s_schema nor %[2]s_schema_id.", i, name)
			}
			var err error
			encoded[part], err = b.encoder.Encode(b.format, b.schemas[part], value)
			if err != nil {
				return httpd.Errorf(400, "The %s of record %d cannot be encoded: %v.", name, i, err)
			}
		}
		partition, err := backend.Int32(record, "partition")
		if err != nil {
			return err
		}
		e := &b.entries[i]
		e.record = client.ProducerRecord{Topic: b.topic, Partition: partition, Key: encoded[0], Value: encoded[1], Headers: e.record.Headers}
	}
	return nil
}

// findSchemas fetches or registers the schemas that the request names.
func (a *API) findSchemas(ctx context.Context, b *batch, tree jsontree.Value) error {
	for part, name := range parts() {
		id, idErr := backend.Int32(tree, name+"_schema_id")
		text, textErr := backend.Text(tree, name+"_schema")
		if err := cmp.Or(idErr, textErr); err != nil {
			return err
		}
		if id == nil && text == "" {
			continue
		}
		if b.format.SchemaType() == "" {
			return httpd.Errorf(422, "The format %s takes no schema; use the Content-Type of Avro, Protobuf or JSON Schema.", b.format)
		}
		registry, err := a.Registry()
		if err != nil {
			return err
		}
		if subject := b.topic + "-" + name; id != nil {
			b.schemas[part], err = registry.ByID(ctx, *id, subject)
		} else {
			b.schemas[part], err = a.Register(ctx, b.topic, subject, registryclient.Definition{Type: b.format.SchemaType(), Text: text})
		}
		if err != nil {
			return backend.SchemaError(err)
		}
		if got := b.schemas[part].Type(); got != b.format.SchemaType() {
			return httpd.Errorf(backend.CodeInvalidSchema, "The %s schema has the type %s, which does not match the Content-Type.", name, got)
		}
	}
	return nil
}

// checkRecords applies the partition in the path, and fails each record that the topic would
// refuse or whose partition does not exist. The producer would wait for it to appear.
func (a *API) checkRecords(r *httpd.Request, b *batch) error {
	var fixed *int32
	if r.PathValue("partition") != "" {
		n, err := partitionOf(r)
		if err != nil {
			return err
		}
		fixed = &n
	}
	highest := int32(0)
	for i := range b.entries {
		record := &b.entries[i].record
		record.Partition = cmp.Or(fixed, record.Partition)
		if record.Partition != nil {
			highest = max(highest, *record.Partition)
		}
	}
	target, err := a.Target(r.Context(), b.topic, highest)
	if err != nil {
		return err
	}
	if fixed != nil && *fixed >= target.Partitions {
		return partitionNotFound()
	}
	for i := range b.entries {
		e := &b.entries[i]
		e.err = target.Check(&e.record)
		if p := e.record.Partition; p != nil && (*p < 0 || *p >= target.Partitions) {
			e.err = httpd.Errorf(codePartitionNotFound, "Topic %s has no partition %d.", b.topic, *p)
		}
	}
	return nil
}

// send returns when every record has been acknowledged or has failed, or when the client has left.
func (a *API) send(ctx context.Context, b *batch) error {
	accepting, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	b.remaining.Store(int32(len(b.entries)))
	for i := range b.entries {
		a.Producer.Send(accepting, b.entries[i].record, b.entries[i].delivered)
	}
	select {
	case <-b.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	for i := range b.entries {
		if e := &b.entries[i]; e.err != nil {
			a.NoteFailure(&e.record, e.err)
		}
	}
	return nil
}

func (b *batch) response() []byte {
	out := append(slices.Grow(b.buffer[:0], 72*len(b.entries)+64), `{"offsets":[`...)
	for i := range b.entries {
		if i > 0 {
			out = append(out, ',')
		}
		e := &b.entries[i]
		if e.err == nil {
			out = strconv.AppendInt(append(out, `{"partition":`...), int64(e.result.Partition), 10)
			out = strconv.AppendInt(append(out, `,"offset":`...), e.result.Offset, 10)
			out = append(out, `,"error_code":null,"error":null}`...)
			continue
		}
		failure := backend.Translate(e.err, codeTopicNotFound)
		if failure.Code == backend.CodeKafkaRefused {
			failure.Code = backend.CodeKafka // this version's code for a record that must not be sent again
		}
		out = strconv.AppendInt(append(out, `{"partition":null,"offset":null,"error_code":`...), int64(failure.Code), 10)
		out = append(jsonstring.Append(append(out, `,"error":`...), failure.Message), '}')
	}
	out = append(out, ']')
	for part, name := range parts() {
		out = append(append(append(out, `,"`...), name...), `_schema_id":`...)
		if schema := b.schemas[part]; schema != nil {
			out = strconv.AppendInt(out, int64(schema.ID), 10)
		} else {
			out = append(out, "null"...)
		}
	}
	b.buffer = append(out, '}')
	return b.buffer
}

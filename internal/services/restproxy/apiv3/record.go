package apiv3

import (
	"cmp"
	"encoding/json"
	"time"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// produceRequest and produceData only describe a record, which is read from a JSON tree.
type produceRequest struct {
	Partition *int32 `json:"partition_id" member:"address" also:"partition"`
	Headers   []struct {
		Name  string `json:"name" openapi:"required"`
		Value []byte `json:"value" member:"content"`
	} `json:"headers"`
	Key       *produceData `json:"key" member:"address"`
	Value     *produceData `json:"value" member:"content"`
	Timestamp *string      `json:"timestamp"`
}

type produceData struct {
	Type     string          `json:"type" unless:"schema_id,schema_version,subject"`
	Subject  string          `json:"subject" unless:"type=BINARY|STRING|JSON"`
	Strategy string          `json:"subject_name_strategy" unless:"subject,type=BINARY|STRING|JSON"`
	SchemaID *int32          `json:"schema_id" member:"address" unless:"schema,schema_version,type=BINARY|STRING|JSON"`
	Version  *int32          `json:"schema_version" member:"address" also:"version" unless:"schema,schema_id,type=BINARY|STRING|JSON"`
	Schema   string          `json:"schema" unless:"schema_id,schema_version,type=BINARY|STRING|JSON"`
	Data     json.RawMessage `json:"data" member:"content"`
}

// dataReport describes a key or value that was written.
type dataReport struct {
	Type     backend.Format `json:"type,omitempty"`
	Subject  string         `json:"subject,omitempty"`
	SchemaID *int32         `json:"schema_id,omitempty"`
	Version  int32          `json:"schema_version,omitempty"`
	Size     int            `json:"size"`
}

// delivery is one record on its way. done is closed when result or err is set.
type delivery struct {
	record     client.ProducerRecord
	key, value *dataReport
	result     client.RecordMetadata
	err        error
	done       chan struct{}
}

// encode reads a record. Its mistake is in the delivery's err.
func (c call) encode(encoder *backend.Encoder, tree jsontree.Value) *delivery {
	d := &delivery{record: client.ProducerRecord{Topic: c.PathValue("topic_name")}, done: make(chan struct{})}
	if tree.Kind() != jsontree.Object {
		d.err = httpd.Errorf(400, "Malformed request: a record must be an object.")
		return d
	}
	d.record.Partition, d.err = backend.Int32(tree, "partition_id")
	d.err = cmp.Or(d.err, readTimestamp(d, tree), readHeaders(d, encoder, tree.Get("headers")))
	if d.err == nil {
		d.record.Key, d.key, d.err = c.encodeData(encoder, tree.Get("key"), registryclient.Place{Topic: d.record.Topic, Key: true})
	}
	if d.err == nil {
		d.record.Value, d.value, d.err = c.encodeData(encoder, tree.Get("value"), registryclient.Place{Topic: d.record.Topic})
	}
	if d.err == nil {
		d.err = c.checkRecord(&d.record)
	}
	return d
}

// checkRecord returns why the topic would not take a record, or nil.
func (c call) checkRecord(r *client.ProducerRecord) error {
	partition := *cmp.Or(r.Partition, new(int32))
	target, err := c.Target(c.Context(), r.Topic, partition)
	if err != nil {
		return err
	}
	if partition < 0 || partition >= target.Partitions {
		return httpd.Errorf(404, "Topic %s has no partition %d.", r.Topic, partition)
	}
	return target.Check(r)
}

func readTimestamp(d *delivery, tree jsontree.Value) error {
	text, err := backend.Text(tree, "timestamp")
	if text == "" {
		return err
	}
	d.record.Timestamp, err = time.Parse(time.RFC3339, text)
	if err != nil || d.record.Timestamp.UnixMilli() < 0 {
		return httpd.Errorf(400, "The timestamp must be after 1970 and look like 2030-01-31T12:00:00Z.")
	}
	return nil
}

func readHeaders(d *delivery, encoder *backend.Encoder, headers jsontree.Value) error {
	if !backend.IsNull(headers) && headers.Kind() != jsontree.Array {
		return httpd.Errorf(400, "Malformed request: headers must be an array.")
	}
	for i, header := range headers.Items() {
		name, nameErr := backend.Text(header, "name")
		value, err := encoder.Encode(backend.Binary, nil, header.Get("value"))
		if err != nil || nameErr != nil || backend.IsNull(header.Get("name")) {
			return httpd.Errorf(400, "Malformed request: header %d needs a name, and its value must be base64.", i)
		}
		d.record.Headers = append(d.record.Headers, client.Header{Key: name, Value: value})
	}
	return nil
}

func readData(tree jsontree.Value) (data produceData, err error) {
	if tree.Kind() != jsontree.Object {
		return data, httpd.Errorf(400, "Malformed request: a key or value must be an object with type and data.")
	}
	var errs [6]error
	data.Type, errs[0] = backend.Text(tree, "type")
	data.Subject, errs[1] = backend.Text(tree, "subject")
	data.Strategy, errs[2] = backend.Text(tree, "subject_name_strategy")
	data.Schema, errs[3] = backend.Text(tree, "schema")
	data.SchemaID, errs[4] = backend.Int32(tree, "schema_id")
	data.Version, errs[5] = backend.Int32(tree, "schema_version")
	return data, cmp.Or(errs[:]...)
}

// encodeData encodes a key or value. Without a type, its format is that of its schema.
func (c call) encodeData(encoder *backend.Encoder, tree jsontree.Value, at registryclient.Place) ([]byte, *dataReport, error) {
	if backend.IsNull(tree) {
		return nil, nil, nil
	}
	data, err := readData(tree)
	if err != nil {
		return nil, nil, err
	}
	report := new(dataReport)
	if data.Type != "" {
		report.Type, err = backend.ParseFormat(data.Type)
		if err != nil {
			return nil, nil, httpd.Errorf(400, "Malformed request: %v.", err)
		}
	}
	namesSchema := data.Subject != "" || data.Strategy != "" || data.Schema != "" || data.SchemaID != nil || data.Version != nil
	var schema *registryclient.Schema
	switch plain := data.Type != "" && report.Type.SchemaType() == ""; {
	case plain && namesSchema:
		return nil, nil, httpd.Errorf(400, "The type %s takes no schema or subject.", report.Type)
	case plain, !namesSchema && backend.IsNull(tree.Get("data")):
	default:
		schema, err = c.findSchema(data, report, at)
		if err != nil {
			return nil, nil, err
		}
	}
	encoded, err := encoder.Encode(report.Type, schema, tree.Get("data"))
	report.Size = len(encoded)
	if err != nil {
		return nil, nil, httpd.Errorf(400, "The data cannot be encoded: %v.", err)
	}
	return encoded, report, nil
}

// findSchema returns the schema that is given by its text, id or version, or else the subject's latest.
func (c call) findSchema(data produceData, report *dataReport, at registryclient.Place) (schema *registryclient.Schema, err error) {
	strategy, err := registryclient.ParseStrategy(data.Strategy)
	switch {
	case err != nil:
		return nil, httpd.Errorf(400, "Malformed request: %v.", err)
	case data.Subject != "" && data.Strategy != "", data.Schema != "" && (data.SchemaID != nil || data.Version != nil), data.SchemaID != nil && data.Version != nil:
		return nil, httpd.Errorf(400, "Give at most one of subject and subject_name_strategy, and one of schema, schema_id and schema_version.")
	case data.Schema != "" && data.Type == "":
		return nil, httpd.Errorf(400, "A schema needs a type.")
	}
	registry, err := c.Registry()
	if err != nil {
		return nil, err
	}
	ctx := c.Context()
	definition := registryclient.Definition{Type: report.Type.SchemaType(), Text: data.Schema}
	topicSubject, _ := registryclient.TopicName.Subject(at, "") // this strategy cannot fail
	recordName := ""
	if data.SchemaID != nil {
		schema, err = registry.ByID(ctx, *data.SchemaID, cmp.Or(data.Subject, topicSubject))
	} else if data.Schema != "" {
		schema, err = registry.Parse(ctx, definition)
	}
	if schema != nil {
		recordName = schema.Name()
	}
	report.Subject = data.Subject
	if err == nil && data.Subject == "" {
		report.Subject, err = strategy.Subject(at, recordName)
	}
	if err == nil && data.Schema != "" {
		schema, err = c.Register(ctx, at.Topic, report.Subject, definition)
	} else if err == nil && data.SchemaID == nil {
		schema, err = registry.ByVersion(ctx, report.Subject, *cmp.Or(data.Version, new(int32(registryclient.Latest))))
	}
	if err != nil {
		return nil, backend.SchemaError(err)
	}
	if report.Type != "" && report.Type.SchemaType() != schema.Type() {
		return nil, httpd.Errorf(400, "The type is %s, but the schema's is %s.", report.Type, schema.Type())
	}
	report.Type = backend.FormatOf(schema.Type())
	report.SchemaID = &schema.ID
	report.Version = schema.Version
	if data.SchemaID != nil || report.Version == 0 {
		report.Version = c.SchemaVersion(ctx, schema.ID, report.Subject)
	}
	return schema, nil
}

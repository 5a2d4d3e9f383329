package messages

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

type newRecord struct {
	// Partition is null to let the key decide.
	Partition *int32 `json:"partition"`
	Key       input  `json:"key"`
	Value     input  `json:"value"`
	Headers   []struct {
		Name  string `json:"name"`
		Value input  `json:"value"`
	} `json:"headers"`
}

// input is a key or value as a user types it.
type input struct {
	// Format is null (also if empty), text, json, hex, base64, or registry for JSON that is converted
	// with the latest schema of Subject.
	Format  string `json:"format"`
	Text    string `json:"text"`
	Subject string `json:"subject"`
}

type position struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

func produce(r *backend.Request, given newRecord) (any, error) {
	t, err := r.Topic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	if p := given.Partition; p != nil && (*p < 0 || int(*p) >= len(t.Partitions)) {
		return nil, httpd.Errorf(400, "The topic has the partitions 0 to %d.", len(t.Partitions)-1)
	}
	encode := func(part string, in input) []byte {
		data, failure := in.encode(r)
		if failure != nil && err == nil {
			err = httpd.Errorf(400, "The %s cannot be encoded: %v", part, failure)
		}
		return data
	}
	record := client.ProducerRecord{Topic: *t.Topic, Partition: given.Partition, Key: encode("key", given.Key), Value: encode("value", given.Value)}
	for _, h := range given.Headers {
		record.Headers = append(record.Headers, client.Header{Key: h.Name, Value: encode("header "+h.Name, h.Value)})
	}
	if err != nil {
		return nil, err
	}
	producer, err := r.NewProducer()
	if err != nil {
		return nil, err
	}
	written, err := producer.SendSync(r.Context(), record)
	_ = producer.CloseContext(r.Context()) // the outcome of its only record is known
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, httpd.Errorf(503, "The record was not acknowledged in time. It may have been written, so look for it before you send it again.")
	}
	return position{Partition: written.Partition, Offset: written.Offset}, err
}

// encode returns nil only for the format null.
func (in input) encode(r *backend.Request) ([]byte, error) {
	switch in.Format {
	case "", "null":
		return nil, nil
	case "text":
		return append([]byte{}, in.Text...), nil
	case "json":
		return []byte(in.Text), json.Unmarshal([]byte(in.Text), new(json.RawMessage))
	case "hex":
		return hex.AppendDecode([]byte{}, []byte(strings.Join(strings.Fields(in.Text), "")))
	case "base64":
		return base64.StdEncoding.AppendDecode([]byte{}, []byte(strings.Join(strings.Fields(in.Text), "")))
	case "registry":
		registry, err := r.Schemas()
		if err != nil {
			return nil, err
		}
		// The client's cache would hide a version that the user has just registered.
		var latest struct{ ID int32 }
		if err := r.Registry.Do(r.Context(), "GET", "/subjects/"+backend.Segment(in.Subject)+"/versions/latest", nil, &latest); err != nil {
			return nil, err
		}
		schema, err := registry.ByID(r.Context(), latest.ID, in.Subject)
		if err != nil {
			return nil, err
		}
		return schema.AppendFromJSON(registryclient.AppendHeader(nil, latest.ID), []byte(in.Text))
	}
	return nil, errors.New("the formats are null, text, json, hex, base64 and registry")
}

package messages

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/formats/protofiles"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas/limits"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

type newRecord struct {
	// Partition is null to let the key decide.
	Partition *int32 `json:"partition"`
	Key       input  `json:"key"`
	Value     input  `json:"value"`
	Headers   []struct {
		Name string `json:"name"`
		// RawName, if set, replaces Name.
		RawName rawName `json:"rawName"`
		Value   input   `json:"value"`
	} `json:"headers"`
	// Files are the definitions for the format protobuf.
	Files []protofiles.File `json:"files"`
	// Allow overrules objections to the record: keyEncoding, valueEncoding and expiry.
	Allow []string `json:"allow"`
}

// rawName is base64 in JSON, with an error that names its field.
type rawName []byte

func (n *rawName) UnmarshalText(text []byte) (err error) {
	*n, err = base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return fmt.Errorf("the rawName of a header must be base64: %w", err)
	}
	return nil
}

type position struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// destination is what the form for producing knows of its topic.
type destination struct {
	// Basis changes if the topic is deleted and created again.
	Basis backend.Basis `json:"basis"`
}

func getDestination(r *backend.Request) (any, error) {
	t, err := r.Topic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	return destination{Basis: backend.BasisOf(t.TopicID)}, nil
}

func produce(r *backend.Request, given newRecord) (any, error) {
	t, err := r.Topic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	if err := r.Require(backend.BasisOf(t.TopicID), "The topic "+*t.Topic+" was deleted and created again. It"); err != nil {
		return nil, err
	}
	if p := given.Partition; p != nil && (*p < 0 || int(*p) >= len(t.Partitions)) {
		return nil, httpd.Errorf(400, "The topic has the partitions 0 to %d.", len(t.Partitions)-1)
	}
	// Unlike a read, a write cannot be canceled once it waits: the record might still be stored.
	if restoring := adminops.RestoringTopics(r.Context(), r.Admin, *t.Topic); len(restoring) > 0 {
		return nil, adminops.RestoreInProgress(restoring...)
	}
	record, err := given.encode(r)
	if err != nil {
		return nil, err
	}
	record.Topic = *t.Topic
	if err := fitToTopic(r, &record, len(t.Partitions), given.Allow); err != nil {
		return nil, err
	}
	return write(r, record)
}

func write(r *backend.Request, record client.ProducerRecord) (any, error) {
	producer, err := r.NewProducer()
	if err != nil {
		return nil, err
	}
	written, err := producer.SendSync(r.Context(), record)
	_ = producer.CloseContext(r.Context()) // the outcome of its only record is known
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, httpd.Errorf(503, "The record was not acknowledged in time. It may have been written, so look for it before you send it again.")
	}
	// A user who may not read the topic's configuration learns of compaction only here.
	if record.Key == nil && errors.Is(err, kerr.InvalidRecord) {
		return nil, httpd.Errorf(400, "The broker has refused the record, probably because %s", keyRequired)
	}
	return position{Partition: written.Partition, Offset: written.Offset}, backend.WriteError(err, record.Topic)
}

func (given newRecord) encode(r *backend.Request) (record client.ProducerRecord, err error) {
	record.Partition = given.Partition
	for _, h := range given.Headers {
		value, err := h.Value.encode(r, given.Files, registryclient.Place{})
		if err != nil {
			return record, httpd.Errorf(400, "The header %s cannot be encoded: %v", limits.Quote(h.Name), err)
		}
		record.Headers = append(record.Headers, client.Header{Key: cmp.Or(string(h.RawName), h.Name), Value: value})
	}
	record.Key, err = given.Key.encode(r, given.Files, registryclient.Place{Key: true, Headers: record.Headers})
	if err != nil {
		return record, httpd.Errorf(400, "The key cannot be encoded: %v", err)
	}
	record.Value, err = given.Value.encode(r, given.Files, registryclient.Place{Headers: record.Headers})
	if err != nil {
		return record, httpd.Errorf(400, "The value cannot be encoded: %v", err)
	}
	return record, nil
}

package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"barnabas/internal/base/testwait"
)

// franzSerde is franz-go's package sr. It has no codecs, so the short strings of an order are
// encoded here.
type franzSerde struct{}

// orderSchemas returns the schema of the customer, the name that refers to it, and that of an order.
func orderSchemas(format string, version int) (customer sr.Schema, name, text string) {
	pick := func(texts ...string) string { return texts[version-1] }
	switch format {
	case "avro":
		const note = `,{"name":"note","type":"string","default":""}`
		return sr.Schema{Schema: `{"type":"record","name":"shop.Customer","fields":[{"name":"name","type":"string"}]}`}, "shop.Customer",
			fmt.Sprintf(`{"type":"record","name":"shop.Order","fields":[{"name":"id","type":%q},{"name":"customer","type":"shop.Customer"}%s]}`,
				pick("string", "string", "int"), pick("", note, note))
	case "protobuf":
		const head, note = `syntax = "proto3"; package shop; `, "string note = 3;"
		return sr.Schema{Type: sr.TypeProtobuf, Schema: head + "message Customer { string name = 1; }"}, "customer.proto",
			fmt.Sprintf(head+`import "customer.proto"; message Order { %s id = 1; Customer customer = 2; %s }`, pick("string", "string", "int32"), pick("", note, note))
	}
	const note = `,"note":{"type":"string"}`
	return sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object","properties":{"name":{"type":"string"}}}`}, "customer.json",
		fmt.Sprintf(`{"type":"object","additionalProperties":false,"properties":{"id":{"type":%q},"customer":{"$ref":"customer.json"}%s}}`,
			pick("string", "string", "integer"), pick("", note, note))
}

func encodeOrder(kind sr.SchemaType, o order) (b []byte, err error) {
	if kind == sr.TypeJSON {
		return json.Marshal(o)
	}
	for i, text := range []string{o.ID, o.Customer.Name, o.Note} {
		switch n := byte(len(text)); {
		case text == "":
		case kind == sr.TypeAvro:
			b = append(b, 2*n)
		case i == 1:
			b = append(b, 2<<3|2, n+2, 1<<3|2, n)
		default:
			b = append(b, byte(i+1)<<3|2, n)
		}
		b = append(b, text...)
	}
	return b, nil
}

// decodeOrder returns the order whose encoding is the payload.
func decodeOrder(kind sr.SchemaType, payload []byte) (o order, err error) {
	if kind == sr.TypeJSON {
		return o, json.Unmarshal(payload, &o)
	}
	for _, o := range orders() {
		if b, err := encodeOrder(kind, o); err == nil && slices.Equal(b, payload) {
			return o, nil
		}
	}
	return o, fmt.Errorf("%q is not the encoding of an order", payload)
}

func (franzSerde) write(t *testing.T, s services, topics []string) {
	ctx := testwait.Context(t)
	registry, err := sr.NewClient(sr.URLs(s.registry.URL), sr.HTTPClient(http.DefaultClient))
	noError(t, err)
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.bootstrap), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	noError(t, err)
	defer producer.Close()
	for _, topic := range topics {
		for i, o := range orders() {
			customer, name, text := orderSchemas(formatOf(topic), i+1)
			referenced, err := registry.CreateSchema(ctx, topic+"/customer", customer)
			noError(t, err)
			schema := sr.Schema{Type: customer.Type, Schema: text, References: []sr.SchemaReference{{Name: name, Subject: referenced.Subject, Version: referenced.Version}}}
			compatibility, err := registry.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), topic+"-value", -1, schema)
			noError(t, err)
			created, err := registry.CreateSchema(ctx, topic+"-value", schema)
			if refusal, ok := errors.AsType[*sr.ResponseError](err); i == 2 {
				if !ok || refusal.StatusCode != 409 || compatibility.Is || !strings.Contains(fmt.Sprint(compatibility.Messages), "id") {
					t.Fatalf("%s: version 3 got %+v, %v", topic, compatibility, err)
				}
				break
			}
			noError(t, err)
			referrers, err := registry.SchemaReferences(ctx, referenced.Subject, referenced.Version)
			if err != nil || !compatibility.Is || created.Version != i+1 || len(referrers) != i+1 {
				t.Fatalf("%s: %+v, %+v, referrers %+v, %v", topic, compatibility, created, referrers, err)
			}
			options := []sr.EncodingOpt{sr.EncodeFn(func(v any) ([]byte, error) { return encodeOrder(schema.Type, v.(order)) })}
			if schema.Type == sr.TypeProtobuf {
				options = append(options, sr.Index(0))
			}
			var serde sr.Serde
			serde.Register(created.ID, order{}, options...)
			value, err := serde.Encode(o)
			noError(t, err)
			noError(t, producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr())
		}
	}
}

func (franzSerde) read(t *testing.T, s services, topics []string) (all []topicOrder) {
	ctx := testwait.Context(t)
	registry, err := sr.NewClient(sr.URLs(s.registry.URL), sr.HTTPClient(http.DefaultClient))
	noError(t, err)
	consumer, err := kgo.NewClient(kgo.SeedBrokers(s.bootstrap), kgo.ConsumeTopics(topics...))
	noError(t, err)
	defer consumer.Close()
	for len(all) < len(orders())*len(topics) {
		fetches := consumer.PollFetches(ctx)
		noError(t, fetches.Err())
		for _, record := range fetches.Records() {
			var header sr.ConfluentHeader
			id, payload, err := header.DecodeID(record.Value)
			noError(t, err)
			schema, err := registry.SchemaByID(ctx, id)
			if err == nil && schema.Type == sr.TypeProtobuf {
				_, payload, err = header.DecodeIndex(payload, 1)
			}
			if err != nil || len(schema.References) != 1 {
				t.Fatalf("schema %d is %+v, %v", id, schema, err)
			}
			o, err := decodeOrder(schema.Type, payload)
			noError(t, err)
			all = append(all, topicOrder{Topic: record.Topic, Value: o})
		}
	}
	return all
}

package registry_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"barnabas/client"
	"barnabas/serde"
	"barnabas/serde/registry"
)

func ExampleAvro() {
	const schema = `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"},{"name":"count","type":"int"}]}`
	type Order struct {
		Item  string `avro:"item"`
		Count int32  `avro:"count"`
	}
	// This server stands in for a registry that has one schema.
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"id":1,"schema":%q}`, schema)
	}))
	defer server.Close()

	c, err := registry.NewClient(client.Properties{"schema.registry.url": server.URL})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	ctx := context.Background()
	orders, err := registry.Avro[Order](ctx, c, schema)
	if err != nil {
		log.Fatal(err)
	}

	at := &serde.Site{Context: ctx, Topic: "orders"}
	value, err := orders.Append(at, nil, Order{Item: "tea", Count: 2}) // for a client.ProducerRecord
	if err != nil {
		log.Fatal(err)
	}
	order, err := orders.Decode(at, value)
	fmt.Printf("% x\n%+v %v\n", value, order, err)
	// Output:
	// 00 00 00 00 01 06 74 65 61 04
	// {Item:tea Count:2} <nil>
}

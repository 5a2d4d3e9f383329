//nolint:errcheck // the example defers Close, as programs do
package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"barnabas/client"
	"barnabas/kafkatest"
)

// A record for which the handler fails is not committed, and is the first of the next call.
func ExampleConsumer_Consume() {
	node, properties := startNode(kafkatest.Topic("orders", 1))
	defer node.Stop()
	ctx := context.Background()
	fill(ctx, properties, "orders", "apples", "pears", "plums")

	consumer, err := client.NewConsumer(and(properties, "group.id", "billing", "auto.offset.reset", "earliest"))
	if err != nil {
		log.Fatal(err)
	}
	defer consumer.Close()
	if err := consumer.Subscribe([]string{"orders"}, client.RebalanceListener{}); err != nil {
		log.Fatal(err)
	}
	bill := func(_ context.Context, order *client.Record) error {
		if string(order.Value) == "pears" {
			return errors.New("pears have no price")
		}
		fmt.Printf("billed %s\n", order.Value)
		return nil
	}
	fmt.Println(consumer.Consume(ctx, bill))
	fmt.Println(consumer.Consume(ctx, bill))
	// Output:
	// billed apples
	// partition orders-0, offset 1: pears have no price
	// partition orders-0, offset 1: pears have no price
}

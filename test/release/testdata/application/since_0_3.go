package main

import (
	"time"

	"barnabas/streams"
)

func init() { additions["0.3"] = addOrders }

// addOrders adds the kinds of state that are new in 0.3, and those whose handling has changed in it.
func addOrders(b *streams.Builder) {
	orders := streams.From(b, topic("orders"))
	count := streams.Count[string]()
	prices := streams.TableFrom(b, "prices", topic("prices"), streams.Versioned(time.Hour))
	report("price", streams.LookupWithGrace("priced", orders, prices, streams.Inner, time.Minute))
	report("day", streams.AggregateWindows("days", orders, streams.Calendar(streams.Day, time.UTC, 0), count).Stream())
	report("sliding", streams.AggregateWindows("sliding", orders, streams.Sliding(10*time.Second, 0), count).Stream())
	report("limited", streams.Aggregate("totals", orders, count).Suppress("limited", time.Minute).Stream())
	origins := streams.GlobalTableFrom(b, "origins", topic("origins"))
	report("origin", streams.LookupGlobal(orders.Stream, origins, streams.Inner, func(r streams.Record[string, string]) (string, bool) { return r.Key, true }))

	// Behind a repartition, event time follows the watermark in the committed offsets.
	all := streams.SelectKey(orders.Stream, func(streams.Record[string, string]) (string, error) { return "all", nil }).Repartition("all", text, text, 1)
	report("minute", streams.Final("closed-minutes", streams.AggregateWindows("minutes", all, streams.Tumbling(time.Minute, 0), count)))
}

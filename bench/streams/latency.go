package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/bench/table"
	"barnabas/client"
)

const (
	// liveKeys is the number of rows in the table.
	liveKeys = 1000
	// liveInterval is the time between two orders. It does not divide the 100 ms of linger.ms and
	// poll.ms, so the orders arrive in all phases of those timers.
	liveInterval = 47 * time.Millisecond
)

// writeRows fills the table and writes no order.
func writeRows(in *input, _ int) int {
	for rank := range in.keys {
		in.send(tableTopic, appendKey(nil, rank), textCustomer(rank, 0), in.start)
	}
	return 0
}

// compareLatency measures each side on a broker of its own, where it finds no backlog.
func (c *comparison) compareLatency(w workload) error {
	var medians []float64
	var foreign float64
	for _, s := range c.sides {
		err := c.withInput(w, liveKeys, func(in *input) error {
			latencies, t, err := s.runLive(in.newOutput(s.name))
			if err != nil {
				return err
			}
			warm := slices.Sorted(slices.Values(latencies[len(latencies)/2:]))
			median := warm[len(warm)/2]
			fmt.Printf("%s, %s: median %.0f ms, 90th percentile %.0f ms, of %d results; other load %.1f CPUs\n",
				w.name, s.name, median, warm[len(warm)*9/10], len(warm), t.foreign())
			medians = append(medians, median)
			foreign = max(foreign, t.foreign())
			return nil
		})
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	if len(medians) == 2 {
		row := table.Row{Workload: w.name, What: "median latency", Unit: "ms", Goal: table.Goal{RatioAtMost: 1}}
		c.table.Add(row, medians[1], medians[0], foreign > noisyCPUs)
	}
	return nil
}

// runLive sends orders to a running application. It returns their latencies in milliseconds, in
// the order of the results.
func (s side) runLive(out *output) (latencies []float64, t *trace, err error) {
	if err := out.createTopics(outputTopic(out.applicationID)); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), runTimeout)
	defer cancel()
	measured := make(chan error, 1)
	go func() {
		var err error
		latencies, err = out.measureOrders(ctx)
		measured <- err
	}()
	t, err = s.execute(out, 1+out.records)
	if err != nil {
		cancel()
	}
	if err := errors.Join(err, <-measured); err != nil {
		return nil, nil, err
	}
	return latencies, t, out.verify()
}

// measureOrders sends one order, whose result shows that the application is running, and then the
// workload's orders at a steady rate. A result has the timestamp of its order, so its age on
// arrival is its latency.
func (o *output) measureOrders(ctx context.Context) (latencies []float64, err error) {
	o.producer, err = client.NewProducer(o.properties("linger.ms", "0"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, o.producer.Close()) }()
	consumer, _, err := o.openConsumer(outputTopic(o.applicationID))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, consumer.Close()) }()
	receive := func(n int) (ages []float64, err error) {
		for err == nil && len(ages) < n {
			var records client.Records
			records, err = consumer.Poll(ctx)
			for r := range records.All() {
				ages = append(ages, time.Since(r.Timestamp).Seconds()*1000)
			}
		}
		return ages, err
	}
	o.sendOrder(0)
	if _, err := receive(1); err != nil {
		return nil, err
	}
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		ticker := time.NewTicker(liveInterval)
		defer ticker.Stop()
		for id := 1; id <= o.records && ctx.Err() == nil; id++ {
			<-ticker.C
			o.sendOrder(id)
		}
	}()
	latencies, err = receive(o.records)
	<-sent
	return latencies, err
}

// sendOrder sends an order of a random customer, with the current time.
func (in *input) sendOrder(id int) {
	rank := in.random.IntN(in.keys)
	key := appendKey(nil, rank)
	value, joined := textOrder(id, rank, 0)
	in.expected[hash(key)] += hash(joined)
	in.send(inputTopic, key, value, time.Now())
}

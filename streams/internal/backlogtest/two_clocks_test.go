package backlogtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams"
)

// pricedOrders repartitions the orders of the topic left by their product, and writes "found ORDER PRICE".
// derive makes the table from the topic right.
func pricedOrders(derive func(rows streams.Keyed[string, string]) streams.Table[string, string]) *streams.Builder {
	b := new(streams.Builder)
	orders := rekey("by-product", hooks{}.from(b, "left").Stream)
	emit("found", streams.Lookup(orders, derive(hooks{}.from(b, "right")), streams.Inner), func(r pair) string { return r.Value.Left + " " + r.Value.Right })
	return b
}

var priceTables = []func(streams.Keyed[string, string]) streams.Table[string, string]{
	func(rows streams.Keyed[string, string]) streams.Table[string, string] { return rows.ToTable("prices") },
	func(rows streams.Keyed[string, string]) streams.Table[string, string] {
		return streams.Aggregate("prices", rows, streams.Reduce(text, func(_, last string) string { return last }))
	},
}

// pricedInput gives each order a new product, whose first price is sent up to 100 ms before it and whose next one
// 20 to 1,000 ms after it. The orders of a slow producer are named so.
func (s *simulation) pricedInput(orders int, slowShare float64) (input []sending) {
	between := func(least, most int) time.Duration {
		return time.Duration(least+s.random.IntN(most-least+1)) * time.Millisecond
	}
	send := func(topic, key, value string, at time.Time, behind time.Duration) {
		input = append(input, sending{at: at, ProducerRecord: client.ProducerRecord{Topic: topic, Key: []byte(key), Value: []byte(value), Timestamp: at.Add(-behind)}})
	}
	pace := []int{20, 300}[s.random.IntN(2)]
	now := s.Now().Add(time.Second)
	for n := range orders {
		now = now.Add(between(1, pace))
		product := fmt.Sprint("p", n)
		send("right", product, "first", now.Add(-between(1, 100)), 0)
		if s.random.Float64() < slowShare {
			send("left", fmt.Sprint("slow", n), product, now, between(500, 4000))
		} else {
			send("left", fmt.Sprint("correct", n), product, now, 0)
		}
		send("right", product, "next", now.Add(between(20, []int{40, 1000}[s.random.IntN(2)])), 0)
	}
	slices.SortStableFunc(input, func(a, b sending) int { return a.at.Compare(b.at) })
	return input
}

// runInterrupted sends each record at its time, while the application runs, moves its tasks, crashes, or is stopped.
func (s *simulation) runInterrupted(input []sending) {
	var stoppedUntil time.Time
	stopped := false
	for _, r := range input {
		if stopped && r.at.After(stoppedUntil) {
			check(s.t, s.Restart())
			stopped = false
		}
		for !stopped && s.Now().Add(4*time.Millisecond).Before(r.at) {
			s.steps(1)
		}
		s.Advance(max(r.at.Sub(s.Now()), 0))
		check(s.t, s.Append(r.ProducerRecord))
		switch chance := s.random.IntN(60); {
		case stopped:
		case chance == 0:
			check(s.t, s.Close())
			stopped = true
			stoppedUntil = r.at.Add(time.Duration(s.random.IntN(8000)) * time.Millisecond)
		case chance == 1:
			s.disturb()
		}
	}
	if stopped {
		check(s.t, s.Restart())
	}
	check(s.t, s.Settle())
}

func TestSchedulerJoinsEachOrderWithThePriceOfItsTimeAcrossRestartsWithTwoClocks(t *testing.T) {
	const orders = 40
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seeds, 600); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := simulate(t, seed, pricedOrders(priceTables[seed%2]), 3, begin, nil)
			check(t, s.Settle())
			s.runInterrupted(s.pricedInput(orders, []float64{0, 0.5, 1}[seed/2%3]))
			joined := map[string]bool{}
			for _, r := range s.out {
				fields := strings.Fields(string(r.Value))
				joined[fields[1]] = true
				if strings.HasPrefix(fields[1], "correct") && fields[2] != "first" {
					t.Errorf("order %s has the price of its future", fields[1])
				}
			}
			if len(joined) != orders || (s.exactlyOnce && len(s.out) != orders) {
				t.Errorf("%d of %d orders are in %d results", len(joined), orders, len(s.out))
			}
		})
	}
}

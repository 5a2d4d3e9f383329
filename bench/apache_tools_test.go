package main

import (
	"slices"
	"testing"
)

func TestSummariesOfApacheKafkasTools(t *testing.T) {
	for _, c := range []struct {
		pattern, output string
		want            []float64
	}{
		{
			pattern: producerSummary,
			output: "100 records sent, 20.5 records/sec (0.02 MB/sec), 9.00 ms avg latency, 12.00 ms max latency, 8 ms 50th, 10 ms 95th, 11 ms 99th, 12 ms 99.9th.\n" +
				"50 steady state records sent, 40.5 records/sec (0.04 MB/sec), 3.00 ms avg latency, 7.00 ms max latency, 2 ms 50th, 4 ms 95th, 5 ms 99th, 7 ms 99.9th.\n",
			want: []float64{50, 40.5, 5},
		},
		{
			pattern: consumerSummary,
			output: "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec\n" +
				"2026-01-01 10:00:00:000, 2026-01-01 10:00:02:000, 95.3674, 47.6837, 100000, 50000.0000, 400, 1600, 59.6046, 62500.0000\n",
			want: []float64{100000, 62500},
		},
		{pattern: latencySummary, output: "0\t80.1\nAvg latency: 1.2500 ms\nPercentiles: 50th = 1, 99th = 6, 99.9th = 14\n", want: []float64{1.25, 6}},
	} {
		if got, err := figures(c.output, c.pattern); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("got %v and %v, want %v", got, err, c.want)
		}
		if _, err := figures("an exception", c.pattern); err == nil {
			t.Error("an output without a summary is accepted")
		}
	}
}

package main

import "testing"

func TestEveryKeyAppearsAndFewAreFrequent(t *testing.T) {
	in := newModel(workload{records: 9000}, 1000)
	counts := make([]int, in.keys)
	for range in.size {
		rank, isNew := in.nextRank()
		if isNew != (counts[rank] == 0) {
			t.Fatalf("rank %d has occurred %d times, but isNew is %v", rank, counts[rank], isNew)
		}
		counts[rank]++
	}
	// Zipf's law gives the first rank about a ninth of the records.
	if in.seen != in.keys || counts[0] < 800 || counts[0] > 1400 {
		t.Errorf("%d of %d keys appeared, and the first %d times", in.seen, in.keys, counts[0])
	}
}

package logcompare

import (
	"testing"

	"barnabas/internal/protocol/kafka"
)

func TestWhatIsLostOfABatchThatEndedAt900InEpoch7(t *testing.T) {
	for _, c := range []struct {
		name     string
		start    kafka.Offset
		epoch    kafka.LeaderEpoch
		epochEnd kafka.Offset
		want     Range
	}{
		{"the leader's epoch 7 ends at 850", 0, 7, 850, Range{First: 850, End: 900}},
		{"it ends just before the batch does", 0, 7, 899, Range{First: 899, End: 900}},
		{"it ends with the batch", 0, 7, 900, Range{}},
		{"the leader has no epoch 7, and its epoch 6 ends at 950", 0, 6, 950, Range{First: 899, End: 900}},
		{"all but the last offset are deleted", 899, 6, 950, Range{First: 899, End: 900}},
		{"the last offset is deleted too", 900, 6, 950, Range{}},
	} {
		if got := (Missing{End: 900, Epoch: 7}).LostIn(c.start, c.epoch, c.epochEnd); got != c.want {
			t.Errorf("%s: %+v are lost, want %+v", c.name, got, c.want)
		}
	}
}

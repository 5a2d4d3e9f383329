package eventtime

import (
	"slices"
	"testing"
)

func TestDueTimesAreBounded(t *testing.T) {
	var d dueTimes
	d.addInterval(6)
	d.addInterval(4)
	const last = 10 * maxDueTimes
	for time := range int64(last + 1) {
		d.note(time)
	}
	if n := len(d.times); n > maxDueTimes || n < maxDueTimes/2 || d.times[0] != 0 || d.times[n-1] < last-16 {
		t.Fatalf("%d times from %d to %d", n, d.times[0], d.times[n-1])
	}
}

func TestDueTimeIsForgottenWhenTheWatermarkReachesIt(t *testing.T) {
	for watermark, want := range map[int64][]int64{99: {100, 200}, 100: {200}} {
		d := dueTimes{times: []int64{100, 200}}
		d.dropThrough(watermark)
		if !slices.Equal(d.times, want) {
			t.Errorf("at %d the times are %v, want %v", watermark, d.times, want)
		}
	}
}

func TestDueTimesAreSpreadAfterTheStartAndUpToTheEnd(t *testing.T) {
	for from, want := range map[int64][]int64{100: nil, 99: {100}, 80: {90, 100}} {
		var d dueTimes
		d.spreadOver(from, 100, 2)
		if !slices.Equal(d.times, want) {
			t.Errorf("two times from %d to 100 are %v, want %v", from, d.times, want)
		}
	}
}

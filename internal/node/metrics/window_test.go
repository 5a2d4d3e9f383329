package metrics

import (
	"testing"
	"time"
)

func TestWindowForgetsAnOldBurst(t *testing.T) {
	start := time.Unix(1000, 0)
	w := NewWindow(start, 50)
	for _, scrape := range []struct {
		second      int
		value, want float64
	}{{0, 50, 0}, {10, 650, 60}, {30, 650, 20}, {50, 650, 12}, {60, 650, 0}, {70, 730, 2}} {
		if got := w.Rate(start.Add(time.Duration(scrape.second)*time.Second), scrape.value); got != scrape.want {
			t.Errorf("second %d: %v, want %v", scrape.second, got, scrape.want)
		}
	}
}

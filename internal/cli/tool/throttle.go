package tool

import (
	"time"

	"barnabas/internal/base/chans"
)

// Throttle holds a loop to a number of rounds per second, about.
type Throttle struct {
	Begin     time.Time
	PerSecond float64 // 0 or less: no limit
}

// Wait sleeps until the round of a number is due.
func (t Throttle) Wait(done <-chan struct{}, number int64) {
	if t.PerSecond <= 0 {
		return
	}
	due := t.Begin.Add(time.Duration(float64(number) / t.PerSecond * float64(time.Second)))
	if early := time.Until(due); early > 0 {
		chans.Sleep(done, early)
	}
}

package repair

import "time"

// Clock measures and spends the time between the steps of checks and repairs.
type Clock interface {
	Now() time.Time
	// Sleep blocks for d, or until it can receive from wake, which may be nil. It returns false
	// if the broker stops first.
	Sleep(d time.Duration, wake <-chan struct{}) bool
}

// systemClock is the Clock outside simulations.
type systemClock struct{ stop <-chan struct{} }

func (systemClock) Now() time.Time { return time.Now() }

func (c systemClock) Sleep(d time.Duration, wake <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-c.stop:
		return false
	case <-wake:
	case <-timer.C:
	}
	return true
}

// Package chans provides the operations on channels that carry no value: those that are closed to
// announce an event once, and those with a capacity of one that wake a goroutine.
package chans

import "time"

// IsClosed reports whether c is closed, without blocking. Nothing must be sent on c.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Wake sends on c without blocking. If c is full, its receiver has a wake-up pending already.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Sleep waits for d. It returns false if stop is closed first.
func Sleep(stop <-chan struct{}, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-stop:
		return false
	}
}

package metrics

import "time"

// windowLength is the length of Apache Kafka's metric samples.
const windowLength = 30 * time.Second

// Window turns a counter into its recent growth, for the few gauges that Apache Kafka reports as
// rates. It is moved by scrapes, so with rare scrapes it covers up to two of their intervals.
type Window struct{ window[float64] }

// window holds two earlier readings of something that grows.
type window[T any] struct{ older, newer sample[T] }

type sample[T any] struct {
	at    time.Time
	value T
}

// advance keeps the reading if one is due, which moves older, the start of the window.
func (w *window[T]) advance(now time.Time, value T) {
	if now.Sub(w.newer.at) >= windowLength {
		w.older = w.newer
		w.newer = sample[T]{at: now, value: value}
	}
}

// NewWindow returns the window of a counter that has the given value at start.
func NewWindow(start time.Time, value float64) Window {
	first := sample[float64]{at: start, value: value}
	return Window{older: first, newer: first}
}

// Rate returns the growth per second over the last 30 to 60 seconds, or since the start.
func (w *Window) Rate(now time.Time, value float64) float64 {
	w.advance(now, value)
	seconds := now.Sub(w.older.at).Seconds()
	if seconds <= 0 {
		return 0
	}
	return (value - w.older.value) / seconds
}

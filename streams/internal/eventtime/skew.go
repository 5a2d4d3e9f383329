package eventtime

import "time"

const (
	// minSamples is the number of fetches from which an input's age is known, and maxSamples that after which
	// a new generation of samples begins.
	minSamples, maxSamples = 8, 64
	// skewMargin is the difference between two ages that counts as none.
	skewMargin = 20 * time.Millisecond
)

// ages estimates how old the timestamps of a live input are when its records arrive. The least age of recent fetches is
// the error of the producer's clock plus the shortest way through the network.
type ages struct {
	// current and previous are the least ages of two generations.
	current, previous time.Duration
	samples           int
}

func (a *ages) add(age time.Duration) {
	switch {
	case a.samples == 0:
		a.previous = age
		a.current = age
	case a.samples%maxSamples == 0:
		a.previous = a.current
		a.current = age
	default:
		a.current = min(a.current, age)
	}
	a.samples++
}

// behind returns how far at most the input's timestamps are steadily behind those of another, or 0.
//
// If a stream's records are never less than 520 ms old when they arrive, and a table's 20 ms, the stream's
// clock is about 500 ms slow. The result, 750 ms, has a margin of as much again, up to sendingSlack.
func (a *ages) behind(other *ages) time.Duration {
	skew := min(a.current, a.previous) - min(other.current, other.previous)
	if min(a.samples, other.samples) < minSamples || skew <= skewMargin {
		return 0
	}
	// The margin errs on the high side. An estimate that is too high only gives a lookup a newer row, but one that is
	// too low can leave it without a row.
	return skew + min(skew, sendingSlack)
}

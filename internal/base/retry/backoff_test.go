package retry

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestDelaysDoubleUpToTheLimit(t *testing.T) {
	for _, c := range []struct {
		first, limit time.Duration
		want         []time.Duration
	}{
		{first: 2, limit: 9, want: []time.Duration{2, 4, 8, 9, 9}},
		{first: 2, limit: 8, want: []time.Duration{2, 4, 8, 8}},
		{first: 5, limit: 3, want: []time.Duration{3, 3}},
		{first: 1 << 62, limit: math.MaxInt64, want: []time.Duration{1 << 62, math.MaxInt64, math.MaxInt64}},
	} {
		var b Backoff
		var next, counted []time.Duration
		for i := range c.want {
			next = append(next, b.Next(c.first, c.limit))
			counted = append(counted, Delay(i+1, c.first, c.limit))
		}
		if !slices.Equal(next, c.want) || !slices.Equal(counted, c.want) || b.Last() != c.limit {
			t.Errorf("%+v: Next gave %d, Delay %d and Last %d", c, next, counted, b.Last())
		}
		if got := Delay(math.MaxInt, c.first, c.limit); got != c.limit {
			t.Errorf("%+v: after very many failures the delay is %d", c, got)
		}
	}
}

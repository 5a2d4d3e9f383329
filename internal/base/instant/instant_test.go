package instant

import (
	"testing"
	"time"
)

func TestOnlySoonerTakesTheZeroTimeForNever(t *testing.T) {
	var zero time.Time
	first := time.Unix(1, 0)
	second := time.Unix(2, 0)
	for _, c := range []struct{ a, b, earlier, later, sooner time.Time }{
		{a: first, b: second, earlier: first, later: second, sooner: first},
		{a: second, b: first, earlier: first, later: second, sooner: first},
		{a: zero, b: first, earlier: zero, later: first, sooner: first},
		{a: first, b: zero, earlier: zero, later: first, sooner: first},
	} {
		if !Earlier(c.a, c.b).Equal(c.earlier) || !Later(c.a, c.b).Equal(c.later) || !Sooner(c.a, c.b).Equal(c.sooner) {
			t.Errorf("%v and %v: got %v, %v and %v", c.a, c.b, Earlier(c.a, c.b), Later(c.a, c.b), Sooner(c.a, c.b))
		}
	}
}

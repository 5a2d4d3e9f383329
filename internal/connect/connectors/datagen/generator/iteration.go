package generator

import (
	"cmp"
	"encoding/binary"
	"math"
	"math/big"
	"math/bits"
	"strconv"

	"barnabas/internal/formats/schemas/avro"
)

// iteration makes a sequence. Each value is a function of its position, so resuming costs nothing.
func (c *compiler) iteration(n *avro.Node, a *annotations) rule {
	a.exclude("iteration", "length", "regex", "range")
	settings := a.object("iteration")
	if member(settings, "start") == nil {
		a.fail("iteration needs start")
	}
	next := c.newPosition()
	switch n.Kind {
	case avro.Boolean:
		start := settings.Get("start")
		if text := start.Text(); (text != "true" && text != "false") || settings.Len() > 1 {
			a.fail("the iteration of a boolean has only start, which is true or false")
		}
		first := start.Text() == "true"
		return rule{append: func(dst []byte, _ *Random) []byte { return avro.AppendBoolean(dst, first == (next()%2 == 0)) }}
	case avro.Int, avro.Long:
		at := integerSequence(a, widthOf(n))
		return rule{append: func(dst []byte, _ *Random) []byte { return binary.AppendVarint(dst, at(next())) }}
	case avro.String:
		at := integerSequence(a, widthOf(n))
		return withAffixes(a, rule{append: func(dst []byte, _ *Random) []byte { return strconv.AppendInt(dst, at(next()), 10) }})
	case avro.Float:
		at := decimalSequence(a, 32, math.MaxFloat32)
		return rule{append: func(dst []byte, _ *Random) []byte {
			f, _ := at(next()).Float32()
			return avro.AppendFloat(dst, f)
		}}
	case avro.Double:
		at := decimalSequence(a, 64, math.MaxFloat64)
		return rule{append: func(dst []byte, _ *Random) []byte {
			f, _ := at(next()).Float64()
			return avro.AppendDouble(dst, f)
		}}
	}
	a.fail("iteration needs a number, a boolean or a string")
	return rule{}
}

// newPosition adds an element to Generator.Positions, and returns a function that advances it.
func (c *compiler) newPosition() (next func() int64) {
	g := c.generator
	i := len(g.Positions)
	g.Positions = append(g.Positions, 0)
	return func() int64 {
		g.Positions[i]++
		return g.Positions[i] - 1
	}
}

// progression is the annotation iteration with its defaults filled in.
type progression[N int64 | float64] struct{ start, restart, step, initial N }

// readProgression reads numbers with read. Without restart, a sequence runs to lowest or highest.
func readProgression[N int64 | float64](a *annotations, read func(key string, fallback N) N, lowest, highest N) progression[N] {
	p := progression[N]{start: read("start", 0), restart: highest}
	if read("step", 1) < 0 {
		p.restart = lowest
	}
	p.restart = read("restart", p.restart)
	direction := cmp.Compare(p.restart, p.start)
	p.step = read("step", N(direction))
	p.initial = read("initial", p.start)
	if direction == 0 || cmp.Compare(p.step, 0) != direction {
		a.fail("iteration.step must lead from start towards restart, which must differ")
	}
	return p
}

func integerSequence(a *annotations, width int) (at func(position int64) int64) {
	read := func(key string, fallback int64) int64 { return a.integer("iteration", key, width, fallback) }
	p := readProgression(a, read, -greatestInteger(width)-1, greatestInteger(width))
	if a.err != nil {
		return nil
	}
	// Distances from start are unsigned, because they may exceed the type.
	direction := int64(cmp.Compare(p.step, 0))
	period := uint64((p.restart - p.start) * direction)
	stride := uint64(p.step * direction)
	second := big.NewInt(p.initial)
	second.Sub(second, big.NewInt(p.start))
	second.Add(second, big.NewInt(p.step))
	origin := second.Mod(second.Abs(second), new(big.Int).SetUint64(period)).Uint64()
	return func(position int64) int64 {
		if position == 0 {
			return p.initial
		}
		high, low := bits.Mul64(uint64(position-1), stride)
		low, carry := bits.Add64(low, origin, 0)
		return p.start + direction*int64(bits.Rem64(high+carry, low, period))
	}
}

// decimalSequence counts in decimal arithmetic, so that three steps of 0.1 are 0.3.
func decimalSequence(a *annotations, width int, limit float64) (at func(position int64) *big.Rat) {
	read := func(key string, fallback float64) float64 { return a.float("iteration", key, width, fallback) }
	p := readProgression(a, read, -limit, limit)
	if a.err != nil {
		return nil
	}
	// All four become whole numbers over a common denominator.
	denominator := big.NewInt(1)
	for _, f := range []float64{p.start, p.restart, p.step, p.initial} {
		denominator.Mul(denominator, shortestDecimal(f).Denom())
	}
	scaled := func(f float64) *big.Int {
		exact := shortestDecimal(f)
		return exact.Mul(exact, new(big.Rat).SetInt(denominator)).Num()
	}
	start := scaled(p.start)
	step := scaled(p.step)
	period := new(big.Int).Sub(scaled(p.restart), start)
	origin := new(big.Int).Sub(scaled(p.initial), start)
	var n big.Int
	var result big.Rat
	return func(position int64) *big.Rat {
		n.SetInt64(position)
		n.Mul(&n, step)
		n.Add(&n, origin)
		if position > 0 {
			n.Rem(&n, period)
		}
		return result.SetFrac(n.Add(&n, start), denominator)
	}
}

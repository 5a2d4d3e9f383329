package generator

import (
	"encoding/binary"
	"math"
	"math/big"
	"strconv"

	"barnabas/internal/formats/schemas/avro"
)

const emptyRange = "range.max must be greater than range.min"

// widthOf returns the bits of a numeric type. A string counts as an int, as it does in an iteration.
func widthOf(n *avro.Node) int {
	if n.Kind == avro.Long || n.Kind == avro.Double {
		return 64
	}
	return 32
}

func greatestInteger(width int) int64 { return math.MaxInt64 >> (64 - width) }

func boolean(a *annotations) rule {
	v := a.get("odds")
	if v == nil {
		return rule{append: func(dst []byte, r *Random) []byte { return avro.AppendBoolean(dst, r.bool()) }}
	}
	odds, ok := floatOf(v, 64)
	if !ok || odds < 0 || odds > 1 {
		a.fail("odds must be a number from 0 to 1")
	}
	return rule{append: func(dst []byte, r *Random) []byte { return avro.AppendBoolean(dst, r.float64() < odds) }}
}

func integer(a *annotations, width int) rule {
	switch {
	case a.get("range") != nil:
	case width == 32:
		return rule{append: func(dst []byte, r *Random) []byte { return binary.AppendVarint(dst, int64(r.bits(32))) }}
	default:
		return rule{append: func(dst []byte, r *Random) []byte { return binary.AppendVarint(dst, r.int64()) }}
	}
	low := a.integer("range", "min", width, -greatestInteger(width)-1)
	high := a.integer("range", "max", width, greatestInteger(width))
	if low >= high {
		a.fail(emptyRange)
	}
	count := uint64(high - low) // unsigned, because it may exceed the type
	return rule{append: func(dst []byte, r *Random) []byte {
		return binary.AppendVarint(dst, low+int64(min(uint64(r.float64()*float64(count)), count-1)))
	}}
}

// interval is a range of floating-point numbers.
type interval struct{ low, high float64 }

// readInterval reads the annotation range. A missing end is limit or its negative.
func readInterval(a *annotations, width int, limit float64) interval {
	i := interval{low: a.float("range", "min", width, -limit), high: a.float("range", "max", width, limit)}
	if i.low >= i.high {
		a.fail(emptyRange)
	}
	return i
}

// interpolate returns the number at a fraction of the way from low to high. The conversions forbid
// fused multiplications, with which the result would depend on the processor.
func interpolate[F float32 | float64](low, high, fraction F) F {
	if distance := high - low; !math.IsInf(float64(distance), 0) {
		return low + F(fraction*distance)
	}
	return F(low*(1-fraction)) + F(high*fraction)
}

func float(a *annotations) rule {
	i := interval{high: 1}
	if a.get("range") != nil {
		i = readInterval(a, 32, math.MaxFloat32)
	}
	return rule{append: func(dst []byte, r *Random) []byte {
		return avro.AppendFloat(dst, interpolate(float32(i.low), float32(i.high), r.float32()))
	}}
}

func double(a *annotations) rule {
	i := interval{high: 1}
	if a.get("range") != nil {
		i = readInterval(a, 64, math.MaxFloat64)
	}
	return rule{append: func(dst []byte, r *Random) []byte {
		return avro.AppendDouble(dst, interpolate(i.low, i.high, r.float64()))
	}}
}

func powerOfTen(exponent int64) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(exponent), nil)
}

// shortestDecimal returns the number with the fewest digits that reads back as f, which is finite.
func shortestDecimal(f float64) *big.Rat {
	exact, _ := new(big.Rat).SetString(strconv.FormatFloat(f, 'g', -1, 64))
	return exact
}

// decimalInRange returns a function that draws the unscaled value of a decimal with the annotation range.
func decimalInRange(a *annotations, precision, scale int64) func(*Random) *big.Int {
	i := readInterval(a, 64, min(math.Pow10(int(precision-scale)), math.MaxFloat64))
	factor := powerOfTen(scale)
	return func(r *Random) *big.Int {
		drawn := shortestDecimal(interpolate(i.low, i.high, r.float64()))
		unscaled := new(big.Int).Mul(drawn.Num(), factor)
		return unscaled.Quo(unscaled, drawn.Denom())
	}
}

// anyDecimal is decimalInRange for any number of that many digits.
func anyDecimal(precision int64) func(*Random) *big.Int {
	const groupDigits = 15 // what one double gives
	groups := (precision + groupDigits - 1) / groupDigits
	group := powerOfTen(groupDigits)
	surplus := powerOfTen(groups*groupDigits - precision)
	return func(r *Random) *big.Int {
		n := new(big.Int)
		for range groups {
			n.Mul(n, group)
			n.Add(n, big.NewInt(int64(r.float64()*1e15)))
		}
		n.Quo(n, surplus)
		if r.bool() {
			n.Neg(n)
		}
		return n
	}
}

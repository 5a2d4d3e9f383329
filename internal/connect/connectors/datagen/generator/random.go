package generator

// Random is the generator that the documentation of java.util.Random specifies. The offsets of the
// Java connector hold its seeds.
type Random struct{ state uint64 }

const (
	multiplier = 0x5DEECE66D
	stateMask  = 1<<48 - 1
)

// Seed restarts the sequence.
func (r *Random) Seed(seed int64) { r.state = (uint64(seed) ^ multiplier) & stateMask }

// Reseed restarts the sequence from its next number, which it returns. That number is then the whole state.
func (r *Random) Reseed() int64 {
	seed := r.int64()
	r.Seed(seed)
	return seed
}

func (r *Random) bits(count int) int32 {
	r.state = (r.state*multiplier + 11) & stateMask
	return int32(r.state >> (48 - count))
}

func (r *Random) int64() int64 {
	high := int64(r.bits(32)) << 32
	return high + int64(r.bits(32))
}

func (r *Random) bool() bool { return r.bits(1) != 0 }

func (r *Random) float32() float32 { return float32(r.bits(24)) / (1 << 24) }

func (r *Random) float64() float64 {
	high := int64(r.bits(26)) << 27
	return float64(high+int64(r.bits(27))) / (1 << 53)
}

// below returns a number from 0 to n-1. n is positive and has at most 31 bits.
func (r *Random) below(n int) int {
	bound := int64(n)
	if bound&(bound-1) == 0 {
		return int(bound * int64(r.bits(31)) >> 31)
	}
	// Numbers in the last, incomplete multiple of the bound would favor small results.
	for limit := 1<<31 - 1<<31%bound; ; {
		if drawn := int64(r.bits(31)); drawn < limit {
			return int(drawn % bound)
		}
	}
}

// between returns a number from least to most.
func (r *Random) between(least, most int) int { return least + r.below(most-least+1) }

func (r *Random) appendBytes(dst []byte, count int) []byte {
	var word int32
	for i := range count {
		if i%4 == 0 {
			word = r.bits(32)
		}
		dst = append(dst, byte(word))
		word >>= 8
	}
	return dst
}

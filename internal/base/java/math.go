package java

// FloorDiv is Math.floorDiv for a positive divisor: it rounds down, not toward zero.
func FloorDiv[N int | int64](n, by N) N {
	if n%by < 0 {
		return n/by - 1
	}
	return n / by
}

package codec

import (
	"bytes"
	"math/big"
	"slices"
	"strconv"
)

// UnlimitedScale is the scale that JDBC sources give a numeric column without a precision.
const UnlimitedScale = 127

// AppendDecimalText is AppendPaddedDecimal without the zeros that only fill UnlimitedScale.
func AppendDecimalText(dst []byte, unscaled *big.Int, scale int) []byte {
	dst = AppendPaddedDecimal(dst, unscaled, scale)
	if scale == UnlimitedScale {
		return bytes.TrimSuffix(bytes.TrimRight(dst, "0"), []byte("."))
	}
	return dst
}

// AppendPaddedDecimal appends unscaled × 10^-scale without an exponent, as BigDecimal.toPlainString does.
func AppendPaddedDecimal(dst []byte, unscaled *big.Int, scale int) []byte {
	start := len(dst) // of the digits
	if unscaled.Sign() < 0 {
		start++
	}
	if unscaled.IsInt64() {
		dst = strconv.AppendInt(dst, unscaled.Int64(), 10)
	} else {
		dst = unscaled.Append(dst, 10)
	}
	if scale <= 0 {
		if unscaled.Sign() == 0 {
			return dst
		}
		return append(dst, bytes.Repeat([]byte("0"), -scale)...)
	}
	if missing := scale + 1 - (len(dst) - start); missing > 0 {
		dst = append(dst, make([]byte, missing)...)
		copy(dst[start+missing:], dst[start:])
		for i := range missing {
			dst[start+i] = '0'
		}
	}
	return slices.Insert(dst, len(dst)-scale, '.')
}

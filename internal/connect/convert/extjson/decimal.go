package extjson

import (
	"errors"
	"math/bits"
	"strconv"
	"strings"
)

// A Decimal128 is a sign, an exponent of ten and a binary coefficient (IEEE 754, BID encoding).
const (
	decimalSign        = 1 << 63
	decimalInfinity    = 0x78 << 56
	decimalNaN         = 0x7c << 56
	decimalDigits      = 34
	decimalMinExponent = -6176
	decimalMaxExponent = 6111
)

// AppendDecimal128 appends the text of the Decimal128 with the given halves.
func AppendDecimal128(dst []byte, high, low uint64) []byte {
	if high&decimalNaN == decimalNaN {
		return append(dst, "NaN"...)
	}
	if high&decimalSign != 0 {
		dst = append(dst, '-')
	}
	if high&decimalInfinity == decimalInfinity {
		return append(dst, "Infinity"...)
	}
	var scratch [40]byte
	digits := append(scratch[:0], '0')
	// The second layout, which has two bits before the exponent, holds no valid coefficient but zero.
	exponent := int(high>>47&0x3fff) + decimalMinExponent
	if high>>61&3 != 3 {
		exponent = int(high>>49&0x3fff) + decimalMinExponent
		digits = appendUint128(scratch[:0], high&(1<<49-1), low)
	}
	point := len(digits) + exponent
	switch {
	case exponent == 0:
		return append(dst, digits...)
	case exponent < 0 && point > 0:
		dst = append(dst, digits[:point]...)
		dst = append(dst, '.')
		return append(dst, digits[point:]...)
	case exponent < 0 && point > -6:
		dst = append(dst, "0.00000"[:2-point]...)
		return append(dst, digits...)
	}
	dst = append(dst, digits[0])
	if len(digits) > 1 {
		dst = append(dst, '.')
		dst = append(dst, digits[1:]...)
	}
	dst = append(dst, 'E')
	if point > 1 {
		dst = append(dst, '+')
	}
	return strconv.AppendInt(dst, int64(point-1), 10)
}

// appendUint128 needs a high half below 10^18.
func appendUint128(dst []byte, high, low uint64) []byte {
	if high == 0 {
		return strconv.AppendUint(dst, low, 10)
	}
	quotient, remainder := bits.Div64(high, low, 1e18)
	dst = strconv.AppendUint(dst, quotient, 10)
	// A leading 1 keeps the zeros at the start of the remainder.
	var scratch [20]byte
	return append(dst, strconv.AppendUint(scratch[:0], 1e18+remainder, 10)[1:]...)
}

var (
	errNotDecimal   = errors.New("the text is not a decimal number")
	errDecimalRange = errors.New("the number does not fit into a Decimal128 without rounding")
)

// ParseDecimal128 returns the halves of the Decimal128 that equals text. It never rounds.
func ParseDecimal128(text string) (high, low uint64, err error) {
	unsigned := text
	if text != "" && (text[0] == '-' || text[0] == '+') {
		unsigned = text[1:]
	}
	var sign uint64
	if strings.HasPrefix(text, "-") {
		sign = decimalSign
	}
	switch {
	case strings.EqualFold(unsigned, "nan") && text[0] != '+':
		return sign | decimalNaN, 0, nil
	case strings.EqualFold(unsigned, "inf"), strings.EqualFold(unsigned, "infinity"):
		return sign | decimalInfinity, 0, nil
	}
	digits, exponent, err := splitDecimal(unsigned)
	if err != nil {
		return 0, 0, err
	}
	if digits == "" {
		exponent = min(max(exponent, decimalMinExponent), decimalMaxExponent)
	}
	for (len(digits) > decimalDigits || exponent < decimalMinExponent) && strings.HasSuffix(digits, "0") {
		digits = digits[:len(digits)-1]
		exponent++
	}
	for exponent > decimalMaxExponent && len(digits) < decimalDigits {
		digits += "0"
		exponent--
	}
	if len(digits) > decimalDigits || exponent < decimalMinExponent || exponent > decimalMaxExponent {
		return 0, 0, errDecimalRange
	}
	for _, digit := range []byte(digits) {
		overflow, product := bits.Mul64(low, 10)
		sum, carry := bits.Add64(product, uint64(digit-'0'), 0)
		high = high*10 + overflow + carry
		low = sum
	}
	return sign | uint64(exponent-decimalMinExponent)<<49 | high, low, nil
}

// splitDecimal returns the digits of an unsigned number, without leading zeros, and the exponent of the last.
func splitDecimal(text string) (digits string, exponent int64, err error) {
	if e := strings.IndexAny(text, "eE"); e >= 0 {
		exponent, err = strconv.ParseInt(text[e+1:], 10, 32)
		if err != nil {
			return "", 0, errNotDecimal
		}
		text = text[:e]
	}
	whole, fraction, _ := strings.Cut(text, ".")
	digits = whole + fraction
	if digits == "" || countDigits(digits) != len(digits) {
		return "", 0, errNotDecimal
	}
	return strings.TrimLeft(digits, "0"), exponent - int64(len(fraction)), nil
}

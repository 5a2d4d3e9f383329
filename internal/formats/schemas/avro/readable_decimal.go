package avro

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"barnabas/internal/base/phrase"
)

// maxDecimalDigits bounds a decimal that is converted to or from text, which takes more than linear time.
const maxDecimalDigits = 1000

func (f form) maxDigits() int64 {
	if f.precision == 0 {
		return maxDecimalDigits
	}
	return min(f.precision, maxDecimalDigits)
}

// appendDecimal writes a big-endian two's complement number at the form's scale. It declines a number
// that parseDecimal would refuse.
func (f form) appendDecimal(dst, content []byte) ([]byte, bool) {
	if len(content) == 0 || len(content) > maxDecimalDigits {
		return dst, false
	}
	unscaled := new(big.Int).SetBytes(content)
	negative := content[0] >= 0x80
	if negative {
		unscaled.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(content))), unscaled)
	}
	digits := unscaled.String()
	if int64(len(digits)) > f.maxDigits() {
		return dst, false
	}
	if negative {
		dst = append(dst, '-')
	}
	switch {
	case f.scale == 0:
		return append(dst, digits...), true
	case f.scale < 0 || f.scale > maxDecimalDigits:
		return fmt.Appendf(dst, "%sE%d", digits, -f.scale), true
	}
	digits = strings.Repeat("0", max(int(f.scale)+1-len(digits), 0)) + digits
	point := len(digits) - int(f.scale)
	return append(dst, digits[:point]+"."+digits[point:]...), true
}

// writtenScale returns the scale of a JSON number as it is written: 2 for 1.50, and -3 for 1E3.
func writtenScale(number string) int64 {
	mantissa, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	_, fraction, _ := strings.Cut(mantissa, ".")
	power, _ := strconv.ParseInt(exponent, 10, 48) // zero if absent, and the nearest value on overflow
	return int64(len(fraction)) - power
}

// parseDecimal returns a JSON number at the form's scale, in the fewest bytes of two's complement.
func (f form) parseDecimal(number string) ([]byte, error) {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	digits := strings.TrimLeft(strings.Replace(mantissa, ".", "", 1), "-0")
	significant := strings.TrimRight(digits, "0")
	zeros := f.scale - writtenScale(number) + int64(len(digits)-len(significant))
	switch {
	case significant == "":
		return []byte{0}, nil
	case zeros < 0:
		return nil, fmt.Errorf("%s would be rounded: the decimal has a scale of %d", phrase.Shorten(number, 40), f.scale)
	case int64(len(significant))+zeros > f.maxDigits():
		return nil, fmt.Errorf("%s has more than %d digits at a scale of %d", phrase.Shorten(number, 40), f.maxDigits(), f.scale)
	}
	unscaled, _ := new(big.Int).SetString(significant+strings.Repeat("0", int(zeros)), 10)
	negative := number[0] == '-'
	if negative {
		unscaled.Sub(unscaled, big.NewInt(1)) // -x is the complement of x-1
	}
	content := unscaled.FillBytes(make([]byte, unscaled.BitLen()/8+1))
	if negative {
		for i := range content {
			content[i] = ^content[i]
		}
	}
	return content, nil
}

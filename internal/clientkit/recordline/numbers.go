package recordline

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
)

// decimal is the value of a number, whatever its spelling: digits times ten to the exponent.
type decimal struct {
	negative bool
	digits   string // without leading and trailing zeros
	exponent int64
}

// exactValue takes time in proportion to the text, also for a huge exponent.
func exactValue(number json.Number) decimal {
	text, negative := strings.CutPrefix(strings.ToLower(string(number)), "-")
	mantissa, power, hasPower := strings.Cut(text, "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	padded := strings.TrimLeft(whole+fraction, "0")
	if padded == "" {
		return decimal{}
	}
	d := decimal{negative: negative, digits: strings.TrimRight(padded, "0")}
	d.exponent = int64(len(padded) - len(d.digits) - len(fraction))
	if hasPower {
		n, err := strconv.ParseInt(power, 10, 32)
		if err != nil { // such a number equals only its own spelling
			return decimal{digits: string(number)}
		}
		d.exponent += n
	}
	return d
}

func isInteger(number json.Number) bool { return !strings.ContainsAny(string(number), ".eE") }

// isLongInteger reports whether a number is an integer beyond the range in which doubles have them all.
func isLongInteger(number json.Number) bool {
	return number != "" && isInteger(number) && math.Abs(double(number)) >= 1<<53
}

// double returns the nearest double that is finite, as jq does.
func double(number json.Number) float64 {
	f, _ := number.Float64() // the only error is for an infinite result
	return max(min(f, math.MaxFloat64), -math.MaxFloat64)
}

// isPrintedDouble reports whether a number is its double with the fewest digits, with 17, or with all.
func isPrintedDouble(number json.Number) bool {
	f := double(number)
	printed := []string{strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(f, 'e', 16, 64)}
	if f == math.Trunc(f) {
		printed = append(printed, strconv.FormatFloat(f, 'f', 0, 64))
	}
	return slices.ContainsFunc(printed, func(text string) bool { return exactValue(json.Number(text)) == exactValue(number) })
}

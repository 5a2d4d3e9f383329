package codec

import (
	"math/big"
	"strings"
	"testing"
)

func TestDecimalTextIsThatOfTheExactFraction(t *testing.T) {
	for _, digits := range []string{"0", "1", "-1", "1200", "-1200", "-9223372036854775808", "9223372036854775808", "-5" + strings.Repeat("0", 130)} {
		for _, scale := range []int{-3, 0, 2, 4, 40, UnlimitedScale} {
			unscaled, _ := new(big.Int).SetString(digits, 10)
			exact, _ := new(big.Rat).SetString(digits + "e" + big.NewInt(int64(-scale)).String())
			want := "0" + exact.FloatString(max(scale, 0))
			if got := AppendPaddedDecimal([]byte("0"), unscaled, scale); string(got) != want {
				t.Errorf("%s with scale %d, padded: got %s, want %s", digits, scale, got, want)
			}
			if scale == UnlimitedScale {
				want = strings.TrimSuffix(strings.TrimRight(want, "0"), ".")
			}
			if got := AppendDecimalText([]byte("0"), unscaled, scale); string(got) != want {
				t.Errorf("%s with scale %d: got %s, want %s", digits, scale, got, want)
			}
		}
	}
}

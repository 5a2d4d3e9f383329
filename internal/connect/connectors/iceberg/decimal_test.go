package iceberg

import (
	"math/big"
	"strings"
	"testing"

	"barnabas/connect"
)

// plainNumeric returns 19.9 as the JDBC source reads it from a numeric column without a precision.
func plainNumeric() connect.Value {
	unscaled, _ := new(big.Int).SetString("199"+strings.Repeat("0", 126), 10)
	return connect.BytesValue(connect.AppendUnscaled(nil, unscaled)).As(connect.MustSchema(connect.DecimalSpec(127)))
}

func TestDecimalWithoutAPrecisionBecomesText(t *testing.T) {
	records := topic("1a")
	records[0].Value = structOf("id", "x", "v", plainNumeric())
	for _, settings := range [][]string{nil, {upsertMode}} {
		c := newCatalog(t)
		c.deliver(newGroup(), records, settings...)
		c.expect("a", "x19.9")
	}
}

func TestDecimalIDMatchesRowsThatHaveItsPaddedText(t *testing.T) {
	c := newCatalog(t)
	padded := "19.9" + strings.Repeat("0", 126)
	records := topic("1a 1b")
	records[0].Value = structOf("id", padded, "v", "a")
	records[1].Value = structOf("id", plainNumeric(), "v", "b")
	c.deliver(newGroup(), records[:1], upsertMode)
	c.deliver(newGroup(), records, upsertMode)
	c.expect("a", padded+"b")
}

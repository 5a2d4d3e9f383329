package parquet

import (
	"strings"
	"testing"
)

func TestDecimalThatDoesNotFitIsNamedAndNeverRounded(t *testing.T) {
	money := Field{Kind: Decimal, Precision: 4, Scale: 2}
	if cell, err := encodeOne(money, decimal(3, 0x4d, 0xbc)); err != nil || cell.Word != 1990 {
		t.Errorf("19.900 is %d (%v)", cell.Word, err)
	}
	if cell, err := encodeOne(money, decimal(3, 0x4d, 0xbd)); err == nil || !strings.Contains(err.Error(), "19.901") {
		t.Errorf("19.901 is %d (%v)", cell.Word, err)
	}
	if cell, err := encodeOne(money, decimal(1, 0x4d, 0xbd)); err == nil || !strings.Contains(err.Error(), "1990.1") {
		t.Errorf("1990.1 is %d (%v)", cell.Word, err)
	}
}

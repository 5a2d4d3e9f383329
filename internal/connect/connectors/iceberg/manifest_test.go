package iceberg

import (
	"fmt"
	"testing"

	"barnabas/internal/connect/drivers/parquet"
)

// Readers skip files by these bounds.
func TestBoundsOfIntegersHaveTheWidthOfTheirType(t *testing.T) {
	const four, eight = "feffffff", "feffffffffffffff"
	for kind, want := range map[parquet.Kind]string{parquet.Int32: four, parquet.Date: four,
		parquet.Int64: eight, parquet.TimeMicros: eight, parquet.TimestampMicros: eight} {
		if got := fmt.Sprintf("%x", bound(kind, int64(-2))); got != want {
			t.Errorf("the bound -2 of %v is %s, want %s", kind, got, want)
		}
	}
}

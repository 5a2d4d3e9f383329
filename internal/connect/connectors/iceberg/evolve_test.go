package iceberg

import (
	"testing"

	"barnabas/internal/connect/drivers/parquet"
)

func TestColumnsWidenButNeverNarrow(t *testing.T) {
	for narrow, wide := range map[parquet.Kind]parquet.Kind{parquet.Int32: parquet.Int64, parquet.Float: parquet.Double} {
		var c connector
		column := parquet.Field{ID: 1, Kind: narrow}
		if changed := c.merge(&column, parquet.Field{Kind: wide}, false); !changed || column.Kind != wide {
			t.Errorf("a column of %v becomes %v for a value of %v", narrow, column.Kind, wide)
		}
		if changed := c.merge(&column, parquet.Field{Kind: narrow}, false); changed || column.Kind != wide {
			t.Errorf("a column of %v becomes %v for a value of %v", wide, column.Kind, narrow)
		}
	}
}

func TestColumnsOfChangeEventsKeepThePrecisionOfTheirTimes(t *testing.T) {
	var c connector
	c.upsert = true
	for name, want := range map[string]parquet.Kind{
		"Date":           parquet.Date,
		"Timestamp":      parquet.LocalTimestampMicros,
		"MicroTimestamp": parquet.LocalTimestampMicros,
		"ZonedTimestamp": parquet.TimestampMicros,
	} {
		if got, special := c.logicalKind(parquet.Int64, "io.debezium.time."+name); !special || got != want {
			t.Errorf("%s becomes %v, want %v", name, got, want)
		}
	}
}

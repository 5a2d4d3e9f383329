package parquet

import (
	"errors"
	"testing"

	"barnabas/connect"
)

func TestNumbersKeepTheUnitAndScaleOfTheirSchema(t *testing.T) {
	seven := connect.Int64Value(7_000)
	variable := connect.StructValue(connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Name: "io.debezium.data.VariableScaleDecimal", Fields: []connect.Field{
		{Name: "scale", Schema: connect.Primitive(connect.Int32, false)}, {Name: "value", Schema: connect.Primitive(connect.Bytes, false)},
	}}), []connect.Value{connect.Int32Value(1), connect.BytesValue([]byte{15})})
	for i, c := range []struct {
		kind  Kind
		value connect.Value
		want  int64
	}{
		{kind: TimestampMicros, value: named("io.debezium.time.Timestamp", seven), want: 7_000_000},
		{kind: TimestampMicros, value: named("io.debezium.time.MicroTimestamp", seven), want: 7_000},
		{kind: TimestampMillis, value: named("io.debezium.time.MicroTimestamp", seven), want: 7},
		{kind: TimeMicros, value: named("io.debezium.time.NanoTime", seven), want: 7},
		{kind: TimestampMillis, value: named("io.debezium.time.Date", connect.Int32Value(1)), want: 86_400_000},
		{kind: Decimal, value: variable, want: 150},
		{kind: Int64, value: decimal(1, 20), want: 2},
	} {
		if cell, err := encodeOne(Field{Kind: c.kind, Precision: 9, Scale: 2}, c.value); err != nil || int64(cell.Word) != c.want {
			t.Errorf("value %d: got %d, want %d (%v)", i, cell.Word, c.want, err)
		}
	}
	if _, err := encodeOne(Field{Kind: Int64}, decimal(1, 25)); !errors.Is(err, errFraction) {
		t.Errorf("2.5 as an integer: %v", err)
	}
}

func TestCellsOfARowAndStatisticsOfRowGroupsStayApart(t *testing.T) {
	s := must(NewSchema([]Field{{Name: "a", Kind: Binary}, {Name: "b", Kind: Binary}, {Name: "n", Kind: Int64, Optional: true}}))
	w := NewWriter(s, must(NewCompressor("none", 0)))
	e := NewEncoder(s, EncoderOptions{})
	var row Row
	for i, n := range []string{"null", "1", "9", "null", "5", "2"} {
		err := e.Encode(&row, decode(`{"a":"AQ==","b":"Ag==","n":`+n+`}`))
		if err != nil || string(row.Cells[0].Bytes)+string(row.Cells[1].Bytes) != "\x01\x02" || w.Write(&row) != nil {
			t.Fatalf("row %d is %v (%v)", i, row.Cells, err)
		}
		if i%3 == 2 {
			must(w.FlushRowGroup())
		}
	}
	stats := w.Stats()[2]
	if lower, upper := stats.Bounds(16); lower.Word != 1 || upper.Word != 9 || stats.Nulls != 2 || stats.Values != 6 {
		t.Errorf("%d values with %d nulls from %d to %d", stats.Values, stats.Nulls, lower.Word, upper.Word)
	}
}

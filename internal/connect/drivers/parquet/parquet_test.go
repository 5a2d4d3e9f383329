package parquet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/convert/jsonvalue"
	"barnabas/internal/connect/drivers/parquet/parquettest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func decode(text string) connect.Value { return must(new(jsonvalue.Decoder).Decode([]byte(text))) }

func orderSchema() *Schema {
	return must(NewSchema([]Field{
		{Name: "id", ID: 1, Kind: Int64}, {Name: "paid", Kind: Boolean, Optional: true}, {Name: "note", Kind: String, Optional: true},
		{Name: "items", Kind: List, Fields: []Field{{Name: "element", Kind: Struct, Fields: []Field{
			{Name: "n", Kind: Int32, Optional: true}, {Name: "tags", Kind: List, Fields: []Field{{Name: "element", Kind: String}}}}}}},
		{Name: "prices", Kind: Map, Fields: []Field{{Name: "key", Kind: String}, {Name: "value", Kind: Double}}}}))
}

func named(name string, v connect.Value) connect.Value {
	return v.As(connect.MustSchema(connect.SchemaSpec{Type: v.Type(), Name: name}))
}

func decimal(scale int, b ...byte) connect.Value {
	return connect.BytesValue(b).As(connect.MustSchema(connect.DecimalSpec(scale)))
}

func encodeOne(f Field, v connect.Value) (Cell, error) {
	f.Name = "f"
	var row Row
	err := NewEncoder(must(NewSchema([]Field{f})), EncoderOptions{}).Encode(&row, connect.MapValue(nil, []connect.Value{connect.StringValue("f"), v}))
	if err != nil {
		return Cell{}, err
	}
	return row.Cells[0], nil
}

func TestConversions(t *testing.T) {
	money := Field{Kind: Decimal, Precision: 4, Scale: 2}
	wide := Field{Kind: Decimal, Precision: 20, Scale: 1}
	for _, c := range []struct {
		field Field
		value connect.Value
		want  any // a Word, Bytes as a string, or a part of the error
	}{
		{Field{Kind: Int32}, decode(`"12"`), 12},
		{Field{Kind: Int32}, decode(`3.0`), 3},
		{Field{Kind: Int32}, decode(`2147483648`), errRange},
		{Field{Kind: Int64}, decode(`1.5`), errFraction},
		{Field{Kind: Int64}, decode(`true`), errors.New(`column "f" of type long cannot hold the BOOLEAN value`)},
		{Field{Kind: Int64}, decode(`null`), errors.New("required")},
		{Field{Kind: Float}, decode(`1e39`), errRange},
		{Field{Kind: Float}, decode(`0.5`), 0x3fe0000000000000},
		{Field{Kind: Float}, decode(`0.1`), 0x3fb99999a0000000},
		{Field{Kind: Float}, decode(`"0.10000000149011612"`), 0x3fb99999a0000000},
		{Field{Kind: Float}, decode(`0.123456789`), errDigits},
		{Field{Kind: Float}, decode(`16777217`), errDigits},
		{Field{Kind: Double}, decode(`9007199254740993`), errDigits},
		{Field{Kind: Double}, decode(`"0.12345678901234567890"`), errDigits},
		{Field{Kind: Double}, decimal(2, 0x7f, 1, 2, 3, 4, 5, 6, 7), errDigits},
		{Field{Kind: Binary}, decimal(2, 1), errType},
		{Field{Kind: Boolean}, decode(`"TRUE"`), 1},
		{Field{Kind: Boolean}, decode(`"yes"`), errText},
		{Field{Kind: String}, decode(`{"a":[1,null]}`), `{"a":[1,null]}`},
		{Field{Kind: String}, decimal(2, 0xfb), "-0.05"},
		{Field{Kind: String}, connect.StringValue("a\xff"), errors.New("not UTF-8")},
		{Field{Kind: Binary}, decode(`"AAE="`), "\x00\x01"},
		{Field{Kind: Fixed, Length: 3}, decode(`"AAE="`), errors.New("length")},
		{Field{Kind: UUID}, decode(`"30313233-3435-3637-3839-616263646566"`), "0123456789abcdef"},
		{money, decode(`-1.005`), errScale},
		{money, decode(`-19.9`), -1990},
		{money, decode(`"1e-400"`), errScale},
		{money, decode(`"99.994"`), errScale},
		{money, decode(`"99.990"`), 9999},
		{money, decode(`"100"`), errRange},
		{money, decode(`"1e999999999"`), errText},
		{money, decimal(2, 0x27, 0x10), errRange},
		{money, decimal(-1, 2), 2000},
		{wide, decimal(1, 0xfe), strings.Repeat("\xff", 8) + "\xfe"},
		{Field{Kind: Date}, decode(`"1969-12-31"`), -1},
		{Field{Kind: Date}, named("org.apache.kafka.connect.data.Timestamp", connect.Int64Value(-1)), errFiner},
		{Field{Kind: Date}, named("org.apache.kafka.connect.data.Timestamp", connect.Int64Value(-86_400_000)), -1},
		{Field{Kind: TimestampMicros}, named("io.debezium.time.MicroTime", connect.Int64Value(1)), errType},
		{Field{Kind: TimestampMicros}, decode(`"1970-01-01T00:00:00.0000001Z"`), errFiner},
		{Field{Kind: TimeMicros}, decode(`"00:00:01.5"`), 1_500_000},
		{Field{Kind: TimeMicros}, decode(`86400000`), errRange},
		{Field{Kind: TimestampMicros}, decode(`7`), 7000},
		{Field{Kind: TimestampMicros}, decode(`"infinity"`), infinity},
		{Field{Kind: TimestampMicros}, decode(`9223372036854775807`), errRange},
		{Field{Kind: TimestampMicros}, named("io.debezium.time.NanoTimestamp", connect.Int64Value(-1)), errFiner},
		{Field{Kind: TimestampMicros}, decode(`"1970-01-01 01:00:00.000002+0100"`), 2},
		{Field{Kind: LocalTimestampMicros}, decode(`"1970-01-01T00:00:01+01:00"`), errOffset},
		{Field{Kind: LocalTimestampMicros}, decode(`"1970-01-01T00:00:01Z"`), 1_000_000},
	} {
		cell, err := encodeOne(c.field, c.value)
		var ok bool
		switch want := c.want.(type) {
		case int:
			ok = err == nil && int64(cell.Word) == int64(want)
		case string:
			ok = err == nil && string(cell.Bytes) == want
		case error:
			ok = err != nil && strings.Contains(err.Error(), want.Error())
		}
		if !ok {
			t.Errorf("%v from %v: got %d %q %v, want %v", c.field.Kind, c.value.Type(), int64(cell.Word), cell.Bytes, err, c.want)
		}
	}
}

func TestBoundsEncloseTheValues(t *testing.T) {
	bounds := func(f Field, values ...connect.Value) (lower, upper Cell) {
		w := NewWriter(must(NewSchema([]Field{f})), must(NewCompressor("none", 0)))
		for _, v := range values {
			if err := w.Write(&Row{Cells: []Cell{must(encodeOne(f, v))}}); err != nil {
				t.Fatal(err)
			}
			must(w.FlushRowGroup())
		}
		return w.Stats()[0].Bounds(2)
	}
	if lower, upper := bounds(Field{Kind: String}, decode(`"ü\udbff\udfffx"`), decode(`"aéz"`)); string(lower.Bytes) != "aé" || string(upper.Bytes) != "ý" {
		t.Errorf("strings: %q to %q", lower.Bytes, upper.Bytes)
	}
	if _, upper := bounds(Field{Kind: Binary}, connect.BytesValue([]byte{255, 255, 0})); !upper.Null {
		t.Errorf("binary: up to %q", upper.Bytes)
	}
	lower, upper := bounds(Field{Kind: Double}, connect.Float64Value(math.NaN()), decode("-1"), decode("-2.5"))
	if math.Float64frombits(lower.Word) != -2.5 || math.Float64frombits(upper.Word) != -1 {
		t.Errorf("doubles: %x to %x", lower.Word, upper.Word)
	}
	lower, upper = bounds(Field{Kind: Decimal, Precision: 38}, decode("3"), decode("-4"), decode("-2"))
	if Unscaled(lower.Bytes).Int64() != -4 || Unscaled(upper.Bytes).Int64() != 3 {
		t.Errorf("decimals: %x to %x", lower.Bytes, upper.Bytes)
	}
}

func TestBufferedIsCloseToTheMemoryHeld(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	r := rand.New(rand.NewPCG(1, 2))
	s := orderSchema()
	z := must(NewCompressor("snappy", 0))
	e := NewEncoder(s, EncoderOptions{})
	row := new(Row)
	for count, rows := range map[int]int{1000: 3, 20: 2000} {
		before := heap()
		reported := 0
		writers := make([]*Writer, count)
		for i := range writers {
			writers[i] = NewWriter(s, z)
			for j := range rows {
				if err := errors.Join(e.Encode(row, decode(string(must(json.Marshal(parquettest.RandomOrder(r, 30_100+j)))))), writers[i].Write(row)); err != nil {
					t.Fatal(err)
				}
			}
			reported += writers[i].Buffered()
		}
		if held := heap() - before; held > reported*3/2 || reported > held*3/2 {
			t.Errorf("%d writers report %d bytes and hold %d", count, reported, held)
		}
		runtime.KeepAlive(writers)
	}
}

func TestZstdCompressesTextWithoutRepeats(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var page []byte
	for len(page) < pageSize {
		page = appendByteArray(page, fmt.Sprintf("%x%x", r.Uint64(), r.Uint64()))
	}
	if size := len(must(must(NewCompressor("zstd", 0)).compress(page))); size > len(page)*2/3 {
		t.Errorf("%d bytes become %d", len(page), size)
	}
}

func FuzzConversions(f *testing.F) {
	for _, s := range []string{`1`, `"1e5"`, `"2020-01-01 00:00"`, `{"a":[]}`, `-0.0`, `"NaN"`} {
		f.Add([]byte(s))
	}
	z := must(NewCompressor("none", 0))
	f.Fuzz(func(t *testing.T, text []byte) {
		v, err := new(jsonvalue.Decoder).Decode(text)
		for kind := Boolean; err == nil && kind < Struct; kind++ {
			field := Field{Name: "f", Kind: kind, Precision: 20, Scale: 3, Length: 3}
			if cell, err := encodeOne(field, v); err == nil {
				w := NewWriter(must(NewSchema([]Field{field})), z)
				err = w.Write(&Row{Cells: []Cell{cell}})
				file := bytes.Join(must(w.Close(nil)), nil)
				if rows, readErr := parquettest.Rows(file); err != nil || readErr != nil || len(rows) != 1 {
					t.Fatal(kind, err, readErr)
				}
			}
		}
	})
}

package parquet_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	parquetgo "github.com/parquet-go/parquet-go"

	"barnabas/connect"
	"barnabas/internal/connect/convert/jsonvalue"
	"barnabas/internal/connect/drivers/parquet"
	"barnabas/internal/connect/drivers/parquet/parquettest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func decode(text string) connect.Value { return must(new(jsonvalue.Decoder).Decode([]byte(text))) }

func orderSchema() *parquet.Schema {
	return must(parquet.NewSchema([]parquet.Field{
		{Name: "id", ID: 1, Kind: parquet.Int64}, {Name: "paid", Kind: parquet.Boolean, Optional: true}, {Name: "note", Kind: parquet.String, Optional: true},
		{Name: "items", Kind: parquet.List, Fields: []parquet.Field{{Name: "element", Kind: parquet.Struct, Fields: []parquet.Field{
			{Name: "n", Kind: parquet.Int32, Optional: true}, {Name: "tags", Kind: parquet.List, Fields: []parquet.Field{{Name: "element", Kind: parquet.String}}}}}}},
		{Name: "prices", Kind: parquet.Map, Fields: []parquet.Field{{Name: "key", Kind: parquet.String}, {Name: "value", Kind: parquet.Double}}}}))
}

// LZ4 is left to pyarrow in test/connect: this reader loses LZ4 pages that compress badly.
func TestAnotherLibraryReadsNestedRows(t *testing.T) {
	for codec, count := range map[string]int{"zstd": 30_000, "snappy": 900, "gzip": 9, "none": 1} {
		r := rand.New(rand.NewPCG(1, 2))
		s := orderSchema()
		w := parquet.NewWriter(s, must(parquet.NewCompressor(codec, 0)))
		e := parquet.NewEncoder(s, parquet.EncoderOptions{})
		var want []parquettest.Order
		var pieces [][]byte
		var row parquet.Row
		for i := range count {
			want = append(want, parquettest.RandomOrder(r, i))
			if err := errors.Join(e.Encode(&row, decode(string(must(json.Marshal(want[i]))))), w.Write(&row)); err != nil {
				t.Fatal(err)
			}
			if i == 500 {
				pieces = append(pieces, must(w.FlushRowGroup())...)
			}
		}
		file := bytes.Join(append(pieces, must(w.Close(nil))...), nil)
		got, err := parquetgo.Read[parquettest.Order](bytes.NewReader(file), int64(len(file)))
		if (err != nil && !errors.Is(err, io.EOF)) || len(got) != count || w.Size() != int64(len(file)) {
			t.Fatalf("%s: %d rows, %v", codec, len(got), err)
		}
		for i := range got {
			if !reflect.DeepEqual(got[i], want[i]) {
				t.Fatalf("%s: row %d is %+v, want %+v", codec, i, got[i], want[i])
			}
		}
		if lower, upper := w.Stats()[0].Bounds(16); int64(lower.Word) != -5 || int64(upper.Word) != int64(count-6) {
			t.Errorf("%s: ids from %d to %d", codec, int64(lower.Word), int64(upper.Word))
		}
	}
}

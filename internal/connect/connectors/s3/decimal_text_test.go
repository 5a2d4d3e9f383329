package s3

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/avro/ocf"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/drivers/parquet/parquettest"
)

// The JDBC source gives a numeric column without a precision the scale 127.
func TestDecimalWithoutAPrecisionIsWrittenAsText(t *testing.T) {
	spec := connect.DecimalSpec(127)
	spec.Optional = true
	numeric := connect.MustSchema(spec)
	spec.Default = connect.BytesValue([]byte{0})
	withDefault := connect.MustSchema(spec)
	list := connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Values: numeric})
	row := connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Fields: []connect.Field{{Name: "n", Schema: withDefault}, {Name: "more", Schema: list}}})
	texts := []string{"19.9", "0", "-100", "0." + strings.Repeat("0", 126) + "1", strings.Repeat("9", 200) + ".5"}
	write := func(format string) []byte {
		w := newWorld(t, fmt.Sprint("flush.size=", len(texts)), "format.class="+format).open()
		for i, text := range texts {
			whole, fraction, _ := strings.Cut(text, ".")
			unscaled, _ := new(big.Int).SetString(whole+fraction+strings.Repeat("0", 127-len(fraction)), 10)
			n := connect.BytesValue(connect.AppendUnscaled(nil, unscaled))
			value := connect.StructValue(row, []connect.Value{n, connect.ArrayValue(list, []connect.Value{n, {}})})
			w.put(connectortest.Record("t", 0, int64(i), connect.Value{}, value))
		}
		w.stop()
		for _, object := range w.server.Objects() {
			return object.Data
		}
		return nil
	}
	t.Run("avro", func(t *testing.T) {
		reader, err := ocf.NewReader(bytes.NewReader(write(avroFormat)))
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			var got any
			if err := reader.Decode(&got); err != nil || fmt.Sprint(got) != fmt.Sprintf("map[more:[%s <nil>] n:%[1]s]", text) {
				t.Errorf("%s is read as %v (%v)", text, got, err)
			}
		}
	})
	rows, err := parquettest.Rows(write(parquetFormat))
	if err != nil || len(rows) != len(texts) {
		t.Fatalf("%d rows: %v", len(rows), err)
	}
	for i, text := range texts {
		if !slices.Equal(rows[i], []string{text, text, parquettest.Null}) {
			t.Errorf("%s is read as %v", text, rows[i])
		}
	}
}

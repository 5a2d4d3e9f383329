package iceberg

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/drivers/parquet"
)

// A reader skips files by their partition values and statistics, so a wrong one hides rows.

func TestPartitionValuesFollowTheSpecification(t *testing.T) {
	word := func(n int64) parquet.Cell { return parquet.Cell{Word: uint64(n)} }
	const instant = 1_709_168_523_000_000 // 2024-02-29 01:02:03
	for _, c := range []struct {
		transform string
		kind      parquet.Kind
		cell      parquet.Cell
		want      string
	}{
		{transform: "year", kind: parquet.TimestampMicros, cell: word(instant), want: "54"},
		{transform: "month", kind: parquet.TimestampMicros, cell: word(instant), want: "649"},
		{transform: "day", kind: parquet.LocalTimestampMicros, cell: word(instant), want: "19782"},
		{transform: "hour", kind: parquet.TimestampMicros, cell: word(instant), want: "474769"},
		{transform: "year", kind: parquet.Date, cell: word(-1), want: "-1"},
		{transform: "month", kind: parquet.Date, cell: word(31), want: "1"},
		{transform: "day", kind: parquet.TimestampMicros, cell: word(-1), want: "-1"},
		{transform: "hour", kind: parquet.TimestampMicros, cell: word(-1), want: "-1"},
		{transform: "day", kind: parquet.Date, cell: parquet.Cell{Null: true}, want: "<nil>"},
		{transform: "void", kind: parquet.Int64, cell: word(1), want: "<nil>"},
		{transform: "bucket[100]", kind: parquet.Date, cell: word(17486), want: "26"},
		{transform: "truncate[10]", kind: parquet.Int32, cell: word(-1), want: "-10"},
		{transform: "truncate[10]", kind: parquet.Decimal, cell: parquet.Cell{Bytes: []byte{0xff}}, want: "[246]"},
		{transform: "truncate[1]", kind: parquet.String, cell: parquet.Cell{Bytes: []byte("éa")}, want: "[195 169]"},
	} {
		columns := must(parquet.NewSchema([]parquet.Field{{Name: "a", ID: 1, Kind: c.kind, Precision: 20}})).Columns()
		p := must(bindSpec(spec{Fields: []specField{{Source: 1, Transform: c.transform}}}, columns))[0]
		if got := fmt.Sprint(avroValue(p.result, p.apply(&parquet.Row{Cells: []parquet.Cell{c.cell}}))); got != c.want {
			t.Errorf("%s of %v: got %s, want %s", c.transform, c.kind, got, c.want)
		}
	}
}

func TestManifestsDescribeNullsBoundsAndPartitions(t *testing.T) {
	c := newCatalog(t)
	number := connect.Primitive(connect.Int64, true)
	records := topic("1a 2a 3a 4a 5a 6a")
	// The null and the zero of the partition column must not share a file.
	for i, n := range []connect.Value{connect.Int64Value(0), {}, connect.Int64Value(256), connect.Int64Value(-2), {}, connect.Int64Value(0)} {
		records[i].Value = structOf("id", i, "n", n.As(number))
	}
	c.deliver(newGroup(), records, "iceberg.tables.default-partition-by=n")
	var list string
	c.do(func() { list = c.tables["a"].Snapshots[0].ManifestList })
	manifest := readAvro(list)[0]
	summary := manifest["partitions"].([]any)[0].(object)
	if got := fmt.Sprintf("%v %x %x", summary["contains_null"], summary["lower_bound"], summary["upper_bound"]); got != "true feffffffffffffff 0001000000000000" {
		t.Errorf("the summary is %s", got)
	}
	var got []string
	for _, entry := range readAvro(manifest["manifest_path"]) {
		d := entry["data_file"].(object)
		statistic := func(name string, column int) any { return d[name].([]any)[column].(object)["value"] }
		got = append(got, fmt.Sprintf("%v: ids %s to %s, %d of %d null", d["partition"].(object)["n"],
			statistic("lower_bounds", 0), statistic("upper_bounds", 0), statistic("null_value_counts", 1), statistic("value_counts", 1)))
	}
	slices.Sort(got)
	want := []string{"-2: ids 3 to 3, 0 of 1 null", "0: ids 0 to 5, 0 of 2 null", "256: ids 2 to 2, 0 of 1 null", "<nil>: ids 1 to 4, 2 of 2 null"}
	if !slices.Equal(got, want) {
		t.Errorf("the files are %q", got)
	}
}

func TestOnlyManifestsOfTheSameContentAndSpecAreMerged(t *testing.T) {
	l := &layout{properties: map[string]string{"commit.manifest.min-count-to-merge": "1"}}
	all := []record{{listContent: contentPositionDeletes}, {listSpec: int64(1)}, {listKeyMetadata: []byte{1}}, {listPath: []byte("same")}}
	if got := l.mergeable(&manifestKind{}, all); len(got) != 1 || got[0].text(listPath) != "same" {
		t.Errorf("these are merged: %v", got)
	}
}

func TestPositionDeletesAreSorted(t *testing.T) {
	c := newCatalog(t)
	c.deliver(newGroup(), topic("1a 2a 3a 3 1 2"), upsertMode)
	var got string
	for _, f := range c.liveFiles("a", mainBranch) {
		for i := 0; i < len(f.rows) && f.content == "1"; i++ {
			got += f.rows[i][1]
		}
	}
	if got != "012" {
		t.Errorf("the positions are %s", got)
	}
}

package parquet_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	parquetgo "github.com/parquet-go/parquet-go"

	"barnabas/internal/connect/drivers/parquet/parquettest"
)

// The unit tests compare the rows of the small reader with what they expect. If parquet-go gives the
// same rows for each of their files, then all those expectations also hold for parquet-go.
func TestAnotherLibraryReadsTheFilesOfTheUnitTests(t *testing.T) {
	for _, unit := range []struct{ pkg, tests string }{
		{"./internal/connect/connectors/iceberg", "."},
		{"./internal/connect/connectors/s3", "Decimal"},
		{"./internal/connect/drivers/parquet", "FuzzConversions"},
	} {
		t.Run(filepath.Base(unit.pkg), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			run := exec.Command("go", "test", "-C", "../..", "-count=1", "-run", unit.tests, unit.pkg)
			run.Env = append(os.Environ(), parquettest.KeepVariable+"="+dir)
			if out, err := run.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			files := must(os.ReadDir(dir))
			if len(files) == 0 {
				t.Fatal("the tests have read no file")
			}
			for _, entry := range files {
				file := must(os.ReadFile(filepath.Join(dir, entry.Name())))
				got := readRows(t, file)
				if want := must(parquettest.Rows(file)); !slices.EqualFunc(got, want, slices.Equal) {
					t.Errorf("parquet-go reads %.40q, and the unit tests %.40q", got, want)
				}
			}
		})
	}
}

// readRows returns what parquet-go reads, in the form of parquettest.Rows.
func readRows(t *testing.T, file []byte) (rows [][]string) {
	t.Helper()
	reader := parquetgo.NewReader(bytes.NewReader(file))
	for range reader.NumRows() {
		row := make([]parquetgo.Row, 1)
		if n, err := reader.ReadRows(row); n != 1 {
			t.Fatalf("row %d: %v", len(rows), err)
		}
		var texts []string
		for _, v := range row[0] {
			texts = append(texts, v.String())
		}
		rows = append(rows, texts)
	}
	return rows
}

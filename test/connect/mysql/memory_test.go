package mysql

import (
	"runtime"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/cdc/mysql"
	"barnabas/internal/connect/connectors/connectortest"
)

// countingBatch discards records, and samples the live heap at every tenth mark.
type countingBatch struct {
	connect.Batch
	records, marks int
	peak           uint64
}

func (b *countingBatch) Add(*connect.Record) error { b.records++; return nil }
func (b *countingBatch) Commit() error             { return nil }

func (b *countingBatch) Mark(_, _ connect.Position) error {
	b.marks++
	if b.marks%10 == 4 {
		runtime.GC()
		b.peak = max(b.peak, memory().HeapAlloc)
	}
	return nil
}

func memory() (stats runtime.MemStats) {
	runtime.ReadMemStats(&stats)
	return stats
}

// The test is not parallel, because it measures the whole process.
func TestMemoryIsFlatAndRowsDoNotAllocate(t *testing.T) {
	// An earlier test leaves a buffer of 16 MiB in the pool of encoding/json. Two collections empty a pool.
	runtime.GC()
	runtime.GC()
	db := sharedServer(t, "mariadb")
	sizes := map[int]int{4: 1e4, 5: 1e5}
	peaks := map[int]uint64{}
	for digits, rows := range sizes {
		k := newTask(t, db, "CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(100), price DECIMAL(10,2), at DATETIME(3), ts TIMESTAMP, e ENUM('a', 'b'), f DOUBLE);"+
			"INSERT INTO t SELECT n, REPEAT('x', 80), n / 7, NOW(3), NOW(), 'b', n / 3 FROM "+series(digits)+" s")
		source, err := k.Open(t.Context(), connectortest.New[connect.SourceConnector](t, mysql.Plugins(), "MariaDbConnector", k.config))
		if err != nil {
			t.Fatal(err)
		}
		k.source = source
		k.cancel = func() {}
		k.sql("UPDATE t SET f = f + 1")
		b := new(countingBatch)
		for _, phase := range []string{"snapshot", "transaction"} {
			allocations := memory().Mallocs
			start := time.Now()
			for b.records = 0; b.records < rows; {
				if err := source.Poll(t.Context(), b); err != nil || time.Since(start) > testwait.Limit {
					t.Fatalf("%s: %d records: %v", phase, b.records, err)
				}
			}
			perRow := float64(memory().Mallocs-allocations) / float64(rows)
			t.Logf("%s of %d rows: %v, %.3f allocations per row, live heap at most %d KB", phase, rows, time.Since(start), perRow, b.peak>>10)
			if perRow > 0.5 {
				t.Errorf("%s: %.2f allocations per row", phase, perRow)
			}
		}
		k.stop()
		peaks[digits] = b.peak
	}
	if peaks[5] > peaks[4]+1<<20 {
		t.Errorf("ten times the rows take %d bytes instead of %d", peaks[5], peaks[4])
	}
}

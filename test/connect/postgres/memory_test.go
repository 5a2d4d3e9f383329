package postgres

import (
	"runtime"
	"testing"

	"barnabas/connect"
)

// counter is a batch that keeps nothing.
type counter struct {
	connect.Batch
	records int
}

func (c *counter) Add(*connect.Record) error        { c.records++; return nil }
func (c *counter) Mark(_, _ connect.Position) error { return nil }
func (c *counter) Commit() error                    { return nil }

const orders = `create table orders (id bigint primary key, customer int not null, note text, amount numeric(12,2), placed timestamptz, day date, paid bool, tags text[], data jsonb, token uuid);
	create function fill(first int, n int) returns void language sql as $$ insert into orders select i, i % 1000, 'a note about the order ' || i, i / 100.0, now(), current_date, i % 2 = 0,
		'{new,"by phone"}', '{"items": [1, 2, 3]}', md5(i::text)::uuid from generate_series(first, first + n - 1) i $$;`

// drain polls until n more records have arrived, and returns the bytes that the process has allocated meanwhile.
func (k *task) drain(n int) uint64 {
	k.t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for c := new(counter); c.records < n; {
		if err := k.source.Poll(k.t.Context(), c); err != nil {
			k.t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// TestRowsAllocateNothing shows that memory does not grow with a table or a transaction: after
// the first row, only offsets are allocated. It does not run in parallel, since it measures the process.
func TestRowsAllocateNothing(t *testing.T) {
	const rows = 50_000
	db := server(t)
	k := run(t, db, orders+"select fill(1, 50000)")
	snapshot := k.drain(rows)
	k.sql("select fill(0, 1)")
	k.drain(1)
	k.sql("select fill(100000, %d)", rows)
	log := k.drain(rows)
	t.Logf("bytes per row: %.1f in the snapshot, %.1f in the log", float64(snapshot)/rows, float64(log)/rows)
	// The smallest allocation for each row would take 8 bytes.
	if max(snapshot, log) >= 8*rows {
		t.Fail()
	}
}

package apiv2

import (
	"runtime"
	"strings"
	"testing"

	"barnabas/internal/base/race"
	"barnabas/internal/formats/schemas/jsontree"
)

// Entries keep each list that their headers were appended to, so a list that grows is never freed.
func TestHeadersTakeNoMoreMemoryThanIsReserved(t *testing.T) {
	const record = `{"headers":{"a":"1","b":"2","c":"3","d":"4"}}`
	records, err := new(jsontree.Parser).Parse([]byte("[" + strings.Repeat(record+",", 9999) + record + "]"))
	if err != nil {
		t.Fatal(err)
	}
	b := new(batch)
	b.resize(records.Len())
	var reserved int64
	reserve := func(bytes int64) error {
		reserved += bytes
		return nil
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := b.readHeaders(reserve, records); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	// With the race detector, slices.Grow also allocates a temporary array of the same size.
	if used := int64(after.TotalAlloc - before.TotalAlloc); used > reserved && !race.Enabled {
		t.Errorf("the headers take %d bytes, but %d are reserved", used, reserved)
	}
}

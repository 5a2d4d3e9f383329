package eventtime

import (
	"testing"
	"time"
)

// The record is at offset 0, and its table is fetched up to offset 0.
func TestWhenARecordWaitsForItsTableAndWhenThatIsListed(t *testing.T) {
	for _, c := range []struct {
		name string
		// The last listing serves the records before an offset, has found an end, and began some time ago.
		before, end  int64
		ago          time.Duration
		waits, lists bool
	}{
		{"the first record after the listing", 0, 0, 0, true, true},
		{"the last record before it, with the table at its end", 1, 0, 0, false, false},
		{"the table lacks one row", 1, 1, relistInterval - time.Millisecond, true, false},
		{"it has lacked the row for so long that it may be truncated", 1, 1, relistInterval, true, true},
	} {
		r := newLookupRig(t)
		r.fetch("events", 10)
		events := r.tasks[0].inputs[0]
		events.firstUnlistedOffset = c.before
		events.tables[0].listedEnd = c.end
		r.tables.started = r.now.Add(-c.ago)
		if waits, lists := events.waitsForTables(), r.needsListing(events); waits != c.waits || lists != c.lists {
			t.Errorf("%s: it waits: %v; the table is listed: %v", c.name, waits, lists)
		}
	}
}

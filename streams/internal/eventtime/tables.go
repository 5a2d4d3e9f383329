package eventtime

import (
	"slices"
	"time"

	"barnabas/client"
)

// A consumer can get a record before a row that was acknowledged earlier, above all from another broker. So a record
// waits until the thread has listed the ends of its tables, and has fetched up to them (invariant 4). One listing
// serves all that the stream is known to have, so a backlog needs only one.

// relistInterval is how long a record waits for the listed end of a table before that is listed again. The
// partition may have been truncated.
const relistInterval = time.Second

// table is an input whose rows the records of another input read.
type table struct {
	*Input
	// listedEnd is the end that was listed for the records before Input.tablesListed of the other input.
	listedEnd int64
}

// direct reports whether the rows come from outside the application. Otherwise the watermark covers them.
func (tb table) direct() bool { return tb.upstream == nil }

// ReadsRowsOf notes that the input's records read a store that another input of the task fills.
func (in *Input) ReadsRowsOf(rows *Input) { in.tables = append(in.tables, table{Input: rows}) }

func (in *Input) looksUp(rows *Input) bool {
	return slices.ContainsFunc(in.tables, func(tb table) bool { return tb.Input == rows })
}

// waitsForTables reports whether the first record may follow a row that the task lacks.
func (in *Input) waitsForTables() bool {
	for _, tb := range in.tables {
		if len(tb.records) == 0 && tb.fetched < tb.listedEnd {
			return true
		}
		// Only an overdue record was released before the rows that are passed were written.
		if tb.passed() && tb.records[0].Offset < tb.listedEnd && !in.hasBefore(in.delay.overdue) {
			return true
		}
	}
	return in.records[0].Offset >= in.tablesListed
}

// tableListing is the last request for the ends of tables.
type tableListing struct {
	running bool
	started time.Time
}

// listTables lists the ends of the tables that records wait for, unless a listing is in progress.
func (t *Thread) listTables() {
	if t.tables.running {
		return
	}
	var streams []*Input
	var ends []int64
	var partitions []client.TopicPartition
	for _, task := range t.tasks {
		for _, in := range task.inputs {
			if !t.needsListing(in) {
				continue
			}
			streams = append(streams, in)
			ends = append(ends, max(in.position, in.end))
			for _, tb := range in.tables {
				if tb.direct() && !slices.Contains(partitions, tb.partition()) {
					partitions = append(partitions, tb.partition())
				}
			}
		}
	}
	if len(streams) == 0 {
		return
	}
	t.tables = tableListing{running: true, started: t.host.Now()}
	t.listEnds(partitions, func(tableEnds map[client.TopicPartition]int64) {
		t.tables.running = false
		for i, in := range streams {
			in.applyTableEnds(ends[i], tableEnds)
		}
	})
}

func (t *Thread) needsListing(in *Input) bool {
	return len(in.records) > 0 && in.waitsForTables() &&
		(in.records[0].Offset >= in.tablesListed || t.host.Now().Sub(t.tables.started) >= relistInterval)
}

// applyTableEnds notes ends that were listed after the records before an offset were written, unless one is missing.
func (in *Input) applyTableEnds(before int64, ends map[client.TopicPartition]int64) {
	for _, tb := range in.tables {
		if _, listed := ends[tb.partition()]; tb.direct() && !listed {
			return
		}
	}
	for i, tb := range in.tables {
		in.tables[i].listedEnd = ends[tb.partition()]
	}
	in.tablesListed = before
}

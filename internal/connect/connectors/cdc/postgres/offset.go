package postgres

import (
	"fmt"
	"strconv"
	"strings"

	"barnabas/connect"
)

// lsn is a position in the write-ahead log.
type lsn uint64

func (l lsn) String() string { return fmt.Sprintf("%X/%X", uint32(l>>32), uint32(l)) }

// parseLSN returns zero for anything but an LSN, such as a null.
func parseLSN(text string) lsn {
	high, low, _ := strings.Cut(text, "/")
	h, _ := strconv.ParseUint(high, 16, 32)
	l, _ := strconv.ParseUint(low, 16, 32)
	return lsn(h<<32 | l)
}

// position is where the log is resumed (invariant 2).
type position struct {
	// commit is such that the transactions that commit before it have been emitted. It advances at a
	// commit and, between transactions, at a keepalive or a message.
	commit lsn
	// kind is the type of the last emitted message of an incomplete transaction, or "". Only while it
	// is set do xid, change and count apply.
	kind string
	xid  uint32
	// The last emitted change is the count-th at the LSN change. Several may share an LSN, as in COPY.
	change lsn
	count  int64
	// last is the start of the commit record of the last transaction that has begun, and micros its
	// commit time. If none has, micros is zero and last is where reading began. The server has sent
	// no other transaction between last and commit. An older offset has no last.
	last   lsn
	micros int64
}

// reach returns the position up to which the log must be the one that was read.
func (p position) reach() lsn { return max(p.commit, p.change, p.last) }

// snapshotPosition is where an initial snapshot is resumed.
//
// It is stored in the fields snapshot_*. The key incremental_snapshot_state is JSON text. The first of its signals
// (id, type, data) stays there while it is a running blocking snapshot, and its blocking_progress then has table,
// done, row, file and xmin, which mean the same as the fields snapshot_*. Beside after and max, key_order is a
// fingerprint of the name, type, collation and enum labels of each key column: 16 hexadecimal digits of a SHA-256
// hash. If it is present and differs, the table starts again.
type snapshotPosition struct {
	// table is that of the last emitted row, and complete a checksum of the names of those before it.
	table    string
	complete int64
	// row is the greatest emitted ctid in the file, or zero if the table must be read again.
	row, file int64
	// xmin is the oldest transaction whose changes the first attempt did not see.
	xmin int64
}

// offset is a stored offset, written by this connector or by Debezium.
type offset struct {
	position
	history history
	// snapshot is nil unless one is incomplete.
	snapshot *snapshotPosition
	// debezium is set for an offset of Debezium, whose driver may have confirmed the slot beyond it.
	debezium bool
}

func parseOffset(stored connect.Position) (o offset, err error) {
	number := func(key string) int64 {
		n, ok := stored[key].(int64)
		if stored[key] != nil && (!ok || n < 0) {
			err = connect.Fatal(fmt.Errorf("%s in the connector's offset must be a whole number; correct or reset the offset", key))
		}
		return n
	}
	o.commit = lsn(number("lsn_commit"))
	o.change = lsn(number("lsn"))
	o.micros = number("ts_usec")
	o.last = lsn(number("lsn_last_tx"))
	o.history = history{timeline: timeline{id: number("timeline"), start: lsn(number("timeline_start"))}, options: number("stream_options")}
	if system := stored["system_id"]; system != nil {
		o.history.system = fmt.Sprint(system)
	}
	o.xid = uint32(number("txId"))
	o.count = number("lsn_events_processed")
	o.debezium = stored["writer"] == nil
	if kind, _ := stored["messageType"].(string); kind != "COMMIT" && o.xid != 0 {
		o.kind = kind
	}
	switch {
	case o.kind == "BEGIN":
		o.count = 0
	case o.kind == "MESSAGE":
		o.count = max(o.count, 1)
	case o.xid == 0 && o.commit == 0 && stored["snapshot"] == nil:
		o.commit = o.change // an offset that an operator has written
	}
	if o.commit == 0 && o.change == 0 && err == nil {
		err = connect.Fatal(fmt.Errorf("the connector's offset has no lsn; correct or reset the offset"))
	}
	// Before Debezium 3.0, snapshot is true, and the last record has last_snapshot_record.
	if (stored["snapshot"] == "INITIAL" || stored["snapshot"] == true) && stored["snapshot_completed"] != true && stored["last_snapshot_record"] != true {
		o.snapshot = &snapshotPosition{row: number("snapshot_row"), file: number("snapshot_file"), xmin: number("snapshot_xmin"), complete: number("snapshot_done")}
		o.snapshot.table, _ = stored["snapshot_table"].(string)
	}
	return o, err
}

func (p position) encode() connect.Position {
	o := connect.Position{"writer": "barnabas", "lsn_commit": int64(p.commit), "ts_usec": p.micros}
	at := p.commit
	kind := "COMMIT"
	if p.kind != "" {
		at = p.change
		kind = p.kind
		o["txId"] = int64(p.xid)
		o["lsn_events_processed"] = p.count
	}
	o["lsn"] = int64(at)
	o["lsn_proc"] = int64(at)
	o["messageType"] = kind
	if p.last != 0 {
		o["lsn_last_tx"] = int64(p.last)
	}
	return o
}

func (h history) store(o connect.Position) {
	if h.system != "" {
		o["system_id"] = h.system // as text, because many JSON tools round a number of this size
	}
	if h.timeline.id != 0 {
		o["timeline"] = h.timeline.id
		o["timeline_start"] = int64(h.timeline.start)
	}
	if h.options != 0 {
		o["stream_options"] = h.options
	}
}

func (p snapshotPosition) store(o connect.Position) {
	o["snapshot"] = "INITIAL"
	o["snapshot_completed"] = false
	o["last_snapshot_record"] = false
	o["snapshot_table"] = p.table
	o["snapshot_row"] = p.row
	o["snapshot_file"] = p.file
	o["snapshot_xmin"] = p.xmin
	o["snapshot_done"] = p.complete
}

package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// busyWait is how long a Poll that has records waits for more.
const busyWait = 5 * time.Millisecond

// stream follows the log.
type stream struct {
	*source
	conn *replication
	// logged holds the tables that the server has described, by OID.
	logged map[uint32]*loggedTable
	// typeNames holds the types that the server has named for the table that it describes next, by OID.
	typeNames map[uint32]typeName
	// skipped holds the tables that checkSkipped has yet to look up. Each Poll empties it.
	skipped []*loggedTable

	// xid is zero between transactions. The last change that the server has sent was the count-th at
	// the LSN change. These trail source.position while a transaction is replayed, and then equal it.
	xid    uint32
	change lsn
	count  int64
	// beforeChange is source.position as it was before that change.
	beforeChange position
	// lastCommit is the end of the last transaction that the server has sent.
	lastCommit lsn
	// recent holds the ids of the last transactions, as a ring whose next place is ended. A chunk is
	// read only when none of them is still invisible to queries.
	recent [1024]uint32
	ended  int
	// inherited holds the transactions that an earlier task may have emitted and that were not visible
	// when the stream opened. They count as recent. There is at most one for each session of the server.
	inherited []uint32
	// visible is the last transaction that queries are known to see.
	visible uint32

	// writers holds the transactions for which the snapshot of added tables waits, as of writersRead. It is nil between such snapshots.
	writers     map[string]bool
	writersRead time.Time

	// watermark is the end of the log after the open chunk of an incremental snapshot was read, or
	// zero. The chunk is emitted between transactions, when position.commit has reached it.
	watermark lsn
	// events counts the changes of this Poll. A Poll that has any ends with a mark.
	events                 int
	lastMark, lastReported time.Time

	// changed is the table of before and after.
	changed                  *loggedTable
	before, after            []cell
	unavailable              []bool
	scratch                  cdc.Scratch
	messageKey, messageValue *connect.Schema
	messageBlock             *connect.Schema
}

// loggedTable is a table as the log describes it. Its relation is built at the first change.
type loggedTable struct {
	relationMessage
	captured bool
	relation *relation
	// entered is set once enterTable has passed.
	entered bool
	// unsent is set along with relation.
	unsent unsentKey
	// partialPartition is the result of hasPartialPartition, as "t" or "f", or empty.
	partialPartition string
	// reduced is the table without the columns that the last incomplete row lacked, or nil.
	reduced *loggedTable
	// filter is the result of rowFilter for filterOID in the transaction filterXID, or empty.
	filter    string
	filterOID int64
	filterXID uint32
	// noted is set while the table is in stream.skipped, and stays set if it needs no further check.
	noted bool
	// renamedTo is the captured name of a root that the log describes under another, or empty.
	renamedTo string
}

func (s *source) startCommand(from lsn) string {
	options := "proto_version '1', publication_names " + literal(quote(s.publication))
	if s.version >= 140000 {
		options += ", messages 'true'"
	}
	if s.origin != "" {
		options += ", origin " + literal(s.origin)
	}
	return fmt.Sprintf("START_REPLICATION SLOT %s LOGICAL %v (%s)", quote(s.slot), from, options)
}

func (s *source) openStream(ctx context.Context) (*stream, error) {
	inherited, err := s.invisibleCommits(ctx)
	if err != nil {
		return nil, err
	}
	session, err := s.login(ctx, "database")
	if err != nil {
		return nil, err
	}
	if err := s.checkUnchanged(ctx, session); err != nil {
		session.close()
		return nil, err
	}
	conn, err := startReplication(ctx, session, s.startCommand(s.position.commit), s.statusInterval, s.durable)
	if err != nil {
		return nil, fmt.Errorf("read the replication slot %s: %w", s.slot, err)
	}
	s.log.Info("following the log", "slot", s.slot, "lsn", s.position.commit.String())
	return &stream{source: s, conn: conn, inherited: inherited, logged: map[uint32]*loggedTable{}, typeNames: map[uint32]typeName{},
		lastCommit: s.position.commit, lastMark: time.Now()}, nil
}

// durable returns the position up to which the slot may be confirmed, or zero. It runs on any goroutine.
func (s *source) durable() lsn {
	if !s.flush || s.flushMode == "manual" {
		return 0
	}
	commit, _ := s.task.Committed(s.partition)["lsn_commit"].(int64)
	// An offset outside this range belongs to an earlier slot or to another task.
	if commit <= 0 || lsn(commit) < s.confirmed || uint64(commit) > s.markedCommit.Load() {
		return s.confirmed
	}
	return lsn(commit)
}

func (s *stream) poll(ctx context.Context, b connect.Batch) error {
	s.events = 0
	if err := s.maintain(ctx, b); err != nil || s.refusal != nil {
		return err
	}
	wait := pollTime
	deadline := time.Now().Add(pollTime)
	asked := false
	for n := 1; s.events < s.BatchSize; n++ {
		// Windows open and close between transactions. A Poll reads at most one chunk.
		if s.position.kind == "" && !asked {
			// The query may be slow, and the worker cannot commit records until the Poll ends.
			asked = true
			if s.events > 0 && s.incremental.Pending() {
				break
			}
			if err := s.openWindow(ctx); err != nil {
				return err
			}
			if err := s.prepareBlocking(ctx); err != nil {
				return err
			}
			if s.blocking != nil {
				break
			}
		}
		if s.position.kind == "" && s.watermark != 0 && s.position.commit >= s.watermark {
			if err := s.closeWindow(b); err != nil {
				return err
			}
			break
		}
		if s.events > 0 || s.incremental.Pending() {
			wait = busyWait
		}
		kind, body, err := s.conn.next(ctx, wait)
		if err == nil && kind == 'd' {
			err = s.handle(ctx, b, body)
		}
		if err != nil {
			return err
		}
		if (kind == 0 && s.conn.idle()) || ((kind == 0 || n%64 == 0 || s.events < 64) && time.Now().After(deadline)) {
			break
		}
	}
	if err := s.checkSkipped(ctx); err != nil {
		return err
	}
	if s.blocking != nil {
		return s.mark(b)
	}
	// An offset that has only followed the server's log is marked at intervals, since each mark may cost a Kafka transaction.
	if s.events > 0 || s.incremental.Revision() != s.markedRevision || (s.position != s.marked && time.Since(s.lastMark) >= s.statusInterval) {
		s.lastMark = time.Now()
		return s.mark(b)
	}
	return nil
}

func (s *stream) maintain(ctx context.Context, b connect.Batch) error {
	if err := s.watchCatalog(ctx); err != nil {
		return err
	}
	s.watchCoverage(ctx)
	if time.Since(s.lastReported) >= s.statusInterval {
		s.lastReported = time.Now()
		if err := s.reportSlot(ctx); err != nil {
			return err
		}
	}
	if !s.emitter.HeartbeatDue() {
		return nil
	}
	if s.HeartbeatQuery != "" {
		if err := s.runHeartbeatQuery(ctx); err != nil {
			return fmt.Errorf("heartbeat.action.query: %w", err)
		}
	}
	s.events++
	return s.emitter.Heartbeat(b)
}

// runHeartbeatQuery returns an error only if the session is lost. The statement waits for a lock for one second at most.
func (s *stream) runHeartbeatQuery(ctx context.Context) error {
	previous, err := s.catalog.row(ctx, "SELECT current_setting('lock_timeout'), set_config('lock_timeout', '1000', false)")
	if err != nil {
		return err
	}
	restore := "SET lock_timeout = " + literal(previous[0])
	_, err = s.catalog.query(ctx, s.HeartbeatQuery)
	switch {
	case err == nil:
	case !isServerError(err) || s.catalog.conn.IsClosed():
		return err
	default:
		s.emitter.HeartbeatQueryFailed(s.explain(err))
	}
	if s.catalog.conn.TxStatus() == 'E' {
		restore = "ROLLBACK; " + restore
	}
	_, err = s.catalog.query(ctx, restore)
	return err
}

func (s *stream) openWindow(ctx context.Context) error {
	if opened, err := s.incremental.OpenWindow(ctx); !opened {
		return err
	}
	row, err := s.catalog.row(ctx, "SELECT "+logEnd)
	if err == nil {
		s.watermark = parseLSN(row[0])
	}
	return err
}

func (s *stream) closeWindow(b connect.Batch) error {
	s.watermark = 0
	s.events++
	return s.incremental.CloseWindow(b, func(t *cdc.Table) {
		s.setSource(t.ID, 0, s.lastCommit, s.position.commit)
		s.emitter.Source.Time = time.Now()
		s.emitter.Source.Fields[sourceLSN] = connect.Value{}
	})
}

// handle processes a message of the streaming replication protocol.
func (s *stream) handle(ctx context.Context, b connect.Batch, body []byte) error {
	d := decoder{data: body}
	switch kind, at := d.byte(), d.lsn(); kind {
	case 'k':
		d.time()
		reply := d.byte()
		if d.err != nil {
			return d.err
		}
		return s.keepalive(at, reply)
	case 'w':
		d.take(16)
		return s.handleData(ctx, b, at, &d)
	}
	return errMessage
}

// keepalive reports that the server has sent all transactions that commit before sent. Following
// it keeps the slot moving while only other tables or databases change.
func (s *stream) keepalive(sent lsn, reply byte) error {
	s.conn.received.Store(max(s.conn.received.Load(), uint64(sent)))
	if s.xid == 0 {
		if s.position.kind != "" && sent >= s.endAtOpen {
			s.position = position{commit: s.position.commit, last: s.position.commit} // the transaction of the offset was not sent
		}
		s.position.commit = max(s.position.commit, sent)
	}
	if reply == 0 {
		return nil
	}
	// A server that shuts down waits until the flushed position, or the received one if there
	// is none, reaches its own. With the durable position it would wait for the next commit.
	return s.conn.sendStatus(0, 0)
}

func (s *stream) handleData(ctx context.Context, b connect.Batch, at lsn, d *decoder) (err error) {
	switch kind := d.byte(); kind {
	case 'B':
		err = s.begin(b, at, d)
	case 'C':
		err = s.commit(b, d)
	case 'O':
		fields := s.emitter.Source.Fields
		fields[sourceOriginLSN] = connect.Int64Value(int64(d.lsn()))
		fields[sourceOrigin] = connect.StringValue(d.text())
	case 'R':
		t := &loggedTable{relationMessage: d.relation()}
		for i := range t.attributes {
			t.attributes[i].loggedType = s.typeNames[t.attributes[i].typeOID]
		}
		clear(s.typeNames)
		s.logged[t.oid] = t
		t.captured, err = s.captures(t.id)
	case 'Y':
		oid := d.uint32()
		s.typeNames[oid] = typeName{namespace: d.text(), name: d.text()}
	case 'I', 'U', 'D':
		err = s.row(ctx, b, kind, at, d)
		if errors.Is(err, cdc.ErrDropped) {
			err = nil
		}
	case 'T':
		err = s.truncate(ctx, b, at, d)
	case 'M':
		err = s.message(b, at, d)
	default:
		return connect.Fatal(fmt.Errorf("pgoutput has sent a message of the unknown type %q at %v", kind, at))
	}
	if d.err != nil {
		return d.err
	}
	return err
}

func (s *stream) begin(b connect.Batch, at lsn, d *decoder) error {
	commit := d.lsn()
	s.emitter.Source.Time = d.time()
	s.xid = d.uint32()
	s.change = 0
	s.count = 0
	s.emitter.StartPosition()
	s.emitter.Replaying = s.position.kind != "" && s.position.xid == s.xid
	if !s.emitter.Replaying {
		s.position = position{commit: s.position.commit, kind: "BEGIN", xid: s.xid, change: at}
	}
	s.position.last = commit
	s.position.micros = s.emitter.Source.Time.UnixMicro()
	if !s.Transactions() || d.err != nil {
		return nil
	}
	s.events++
	s.setSource(cdc.TableID{}, s.xid, s.lastCommit, at)
	return s.emitter.Begin(b, s.emitter.Source.Transaction)
}

func (s *stream) commit(b connect.Batch, d *decoder) (err error) {
	d.take(9)
	end := d.lsn()
	if d.err != nil {
		return nil
	}
	s.emitter.Replaying = false
	if s.Transactions() {
		s.events++
		s.setSource(cdc.TableID{}, s.xid, s.lastCommit, end)
		err = s.emitter.End(b)
	}
	s.recent[s.ended] = s.xid
	s.ended = (s.ended + 1) % len(s.recent)
	s.position = position{commit: end, last: s.position.last, micros: s.position.micros}
	s.lastCommit = end
	s.xid = 0
	clear(s.emitter.Source.Fields[sourceOrigin:])
	return err
}

// step moves to the next change of the transaction, which may lie before the offset.
func (s *stream) step(kind string, at lsn) {
	s.beforeChange = s.position
	if at != s.change {
		s.change = at
		s.count = 0
	}
	s.count++
	p := &s.position
	s.emitter.Replaying = s.emitter.Replaying && (at < p.change || (at == p.change && s.count <= p.count))
	if !s.emitter.Replaying {
		p.kind = kind
		p.change = at
		p.count = s.count
	}
}

// prepare sets the source of a change that produces events.
func (s *stream) prepare(id cdc.TableID, at lsn) {
	s.setSource(id, s.xid, s.lastCommit, at)
	if !s.emitter.Replaying {
		s.events++
	}
}

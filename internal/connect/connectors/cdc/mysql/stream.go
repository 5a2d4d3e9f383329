package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/drivers/mysqlconn"
)

const (
	idleWait = 500 * time.Millisecond // for the first record of a Poll
	linger   = 2 * time.Millisecond   // for each further one
	pollTime = 100 * time.Millisecond // after which a busy Poll returns
)

// stream reads the binlog.
type stream struct {
	*source
	conn    *session
	decoder binlog.Decoder
	event   binlog.Event
	// started reports that the server has accepted the offset. Until then the offset does not move,
	// and nothing is marked.
	started bool
	// silence is how long the stream has waited since the last packet.
	silence time.Duration
	// resuming is set until the transaction of offset.partial is found, or the stream has reached
	// firstEnd, where the binlog ended when it started. The offset is ahead of the stream meanwhile.
	resuming bool
	firstEnd binlog.Position
	// windowEnd is the end of the binlog after the open chunk of an incremental snapshot was read, or nil.
	// The chunk is emitted between transactions, when the stream has reached it.
	windowEnd *binlog.Position
	// lastChange is the end of the last transaction with a captured change. Rows are not read from an
	// older view. It starts as firstEnd, which covers what earlier tasks have emitted.
	lastChange binlog.Position

	// transactions counts those that have begun.
	transactions int64
	tx           transaction
	ahead        lookahead
	// replay is nil except within the commit of a prepared XA transaction. It then supplies the events.
	replay *replay
	tableMaps
}

// transaction is the state of a transaction, or of a statement outside of one.
type transaction struct {
	// compressed is set if all events of the transaction have one position.
	compressed bool
	// open is set from the GTID event on, and begun from BEGIN on.
	open, begun bool
	group       binlog.Group
	gtid        []byte
	thread      connect.Value
	query       []byte
	// events counts the events since BEGIN, as Debezium does. BEGIN itself is the first.
	events int64
	// row counts the rows of the current event that have been handled. It is zero between events.
	row int64
	// skip is the part that an earlier task has emitted. It is set only for the transaction that the
	// offset names, and no mark is made until events has passed it.
	skip partial
	// changes is set once the transaction has changed a captured table.
	changes bool
	// excluded is set if the transaction comes from a server whose changes are dropped.
	excluded bool

	// start is the position of the GTID event or, if the stream has begun after that, of BEGIN.
	start binlog.Position
	// rowEvents counts the row events that have been handled.
	rowEvents int64
	// examined is set once the stream looks ahead for rollbacks.
	examined  bool
	rollbacks rollbacks
	// withholding is nil unless the transaction ends in XA PREPARE.
	withholding *withholding
	// tables holds those that have events of this transaction, up to maxNamedTables.
	tables []cdc.TableID
}

func (s *source) startStream() error {
	end, err := s.server.end()
	if err != nil {
		return err
	}
	conn, err := s.server.dump(uint32(s.config.serverID), &s.offset)
	if err != nil {
		return err
	}
	s.stream = &stream{source: s, conn: conn, firstEnd: end, lastChange: end, resuming: s.offset.partial != partial{}}
	s.emitter.Rows = s.stream
	s.emitter.Stream = s.stream
	s.log.Info("reading the binlog", "position", s.offset.position.String(), "gtids", s.offset.encode()["gtids"])
	return nil
}

func (s *stream) poll(ctx context.Context, b *trackedBatch) error {
	start := time.Now()
	signalsRead := false
	for b.records < s.config.common.BatchSize {
		if !s.tx.open && !s.resuming {
			if s.started && s.snapshot == nil && !signalsRead {
				if err := s.openWindow(ctx); err != nil {
					return err
				}
				if err := s.prepareBlocking(); err != nil {
					return err
				}
				if s.blocking != nil {
					break
				}
				start = time.Now()
				signalsRead = true // a slow chunk must not use up the time for the binlog
			}
			if stop, err := s.betweenTransactions(b); err != nil {
				return err
			} else if stop {
				break
			}
		}
		elapsed := time.Since(start)
		wait := idleWait - elapsed
		if b.records > 0 || (s.incremental.Pending() && s.snapshot == nil) {
			wait = min(linger, pollTime-elapsed)
		}
		found, err := s.next(ctx, wait)
		if found {
			err = s.handle(b, &s.event)
		}
		if err != nil {
			return err
		} else if !found {
			break
		}
	}
	return s.finishPoll(b)
}

// betweenTransactions ends the catching up before a resumed snapshot, and closes the window of an
// incremental one. It reports whether Poll should return.
func (s *stream) betweenTransactions(b *trackedBatch) (stop bool, err error) {
	if s.snapshot != nil && s.decoder.Position.Compare(s.snapshot.start) >= 0 {
		s.conn.close()
		s.source.stream = nil //nolint:staticcheck // names whose stream it is
		return true, nil
	}
	if s.windowEnd == nil || s.decoder.Position.Compare(*s.windowEnd) < 0 {
		return false, nil
	}
	s.windowEnd = nil
	return true, s.incremental.CloseWindow(b, func(t *cdc.Table) { s.setSource(t.ID, time.Now()) })
}

// openWindow handles signals and reads the next chunk of an incremental snapshot.
func (s *stream) openWindow(ctx context.Context) error {
	if opened, err := s.incremental.OpenWindow(ctx); err != nil || !opened {
		return err
	}
	end, err := s.server.end()
	s.windowEnd = &end
	return err
}

func (s *stream) finishPoll(b *trackedBatch) error {
	if s.resuming || (s.tx.open && s.tx.events <= s.tx.skip.events && s.tx.skip != (partial{})) || !s.started {
		return nil // the offset is still ahead
	}
	if s.tx.begun {
		s.offset.partial = partial{events: s.tx.events, gtid: string(s.tx.gtid)}
	}
	if s.emitter.HeartbeatDue() {
		if query := s.config.common.HeartbeatQuery; query != "" {
			_, err := s.server.value(query)
			if _, rejected := errors.AsType[*mysqlconn.Error](err); rejected {
				s.emitter.HeartbeatQueryFailed(err)
			} else if err != nil {
				return fmt.Errorf("heartbeat.action.query: %w", err)
			}
		}
		if err := s.emitter.Heartbeat(b); err != nil {
			return err
		}
	}
	return s.mark(b)
}

// read reads an event from the connection into s.event, unless none arrives in time.
func (s *stream) read(ctx context.Context, wait time.Duration) (found bool, err error) {
	if found, err := s.decoder.Inner(&s.event); found || err != nil {
		return found, err
	}
	found, err = s.conn.readEventWithin(ctx, wait, &s.decoder, &s.event)
	if found || err != nil {
		s.silence = 0
		return err == nil, err
	}
	s.silence += wait
	if s.silence > s.config.keepAlive {
		return false, fmt.Errorf("no event or heartbeat has arrived for %v (connect.keep.alive.interval.ms)", s.config.keepAlive)
	}
	return false, nil
}

func (s *stream) handle(b *trackedBatch, e *binlog.Event) (err error) {
	s.emitter.Replaying = s.tx.begun && s.tx.events < s.tx.skip.events
	if s.tx.withholding != nil {
		return s.withhold(b, e)
	}
	switch e.Type {
	case binlog.HeartbeatEvent, binlog.RotateEvent, binlog.FormatEvent, binlog.PayloadEvent:
		if e.Type == binlog.FormatEvent && s.offset.anchor.position.File != s.decoder.Position.File {
			s.offset.anchor = anchorOf(s.decoder.Position.File, e)
		}
		if e.Type == binlog.PayloadEvent {
			s.tx.compressed = true
			s.emitter.StartPosition()
		}
		s.advance(e.Type == binlog.HeartbeatEvent)
		return nil
	case binlog.GTIDEvent, binlog.AnonymousGTIDEvent, binlog.TaggedGTIDEvent, binlog.MariaDBGTIDEvent:
		err = s.openGroup(b, e)
	case binlog.QueryEvent, binlog.LoadQueryEvent:
		err = s.handleQuery(b, e)
	case binlog.XIDEvent, binlog.XAPrepareEvent:
		err = s.commit(b, e)
	case binlog.TableMapEvent:
		if !s.tx.excluded {
			err = s.handleTableMap(e)
		}
	case binlog.WriteRowsEvent, binlog.UpdateRowsEvent, binlog.DeleteRowsEvent, binlog.PartialUpdateEvent:
		if !s.tx.excluded && !s.tx.rollbacks.covers(s.tx.rowEvents) {
			err = s.handleRows(b, e)
		}
		s.tx.rowEvents++
	case binlog.RowsQueryEvent, binlog.AnnotateRowsEvent:
		if s.config.includeQuery {
			s.tx.query = appendValidUTF8(s.tx.query[:0], e.Statement())
		} else if e.Type == binlog.AnnotateRowsEvent {
			return nil // Debezium does not ask for these events, so its offsets do not count them
		}
	case binlog.IncidentEvent:
		return connect.Fatal(fmt.Errorf("the binlog has an incident event at %v: the server failed to log some changes; reset the offset for a new snapshot", s.decoder.Position))
	default:
		s.advance(false)
	}
	if s.tx.begun {
		s.tx.events++
	}
	return err
}

// advance moves the offset past an event that is not part of a transaction. A server sends some
// of those before it has checked the offset, but no heartbeat.
func (s *stream) advance(accepted bool) {
	s.started = s.started || accepted
	if s.tx.open || !s.started {
		return
	}
	if s.resuming && s.decoder.Position.Compare(s.firstEnd) < 0 {
		return
	}
	s.resuming = false
	s.offset.position = s.decoder.Position
	s.offset.partial = partial{}
	s.refreshDefinitions()
}

// refreshDefinitions is called between transactions.
func (s *stream) refreshDefinitions() {
	if s.catalog.refresh(s.offset.position) {
		clear(s.byName)
	}
}

func (s *stream) openGroup(b *trackedBatch, e *binlog.Event) error {
	group, err := e.Group()
	if err != nil {
		return err
	}
	if s.tx.begun {
		return connect.Fatal(fmt.Errorf("the transaction before %v has no end in the binlog", s.decoder.Position))
	}
	s.started = true
	s.tx.open = true
	s.tx.group = group
	s.tx.gtid = s.tx.gtid[:0]
	if !group.GTID.IsZero() {
		s.tx.gtid = group.GTID.Append(s.tx.gtid)
	}
	s.tx.excluded = s.config.sources.dropsRows(s.tx.gtid)
	s.offset.anchor = anchorOf(s.decoder.Position.File, e)
	s.tx.start = s.offset.anchor.position
	s.warnOfSkippedGTIDs(group.GTID)
	resumes := s.resuming && len(s.tx.gtid) > 0 && s.offset.partial.gtid == string(s.tx.gtid)
	if resumes && s.offset.position != s.tx.start {
		s.repeatTransaction()
		s.resuming = false
	}
	if !s.resuming || resumes {
		s.offset.position = s.tx.start
		s.refreshDefinitions()
	}
	if group.Begins {
		return s.begin(b, e)
	}
	return nil
}

// repeatTransaction forgets how much of the offset's transaction has been emitted. That is a count of
// events, and another server may have logged the same transaction with other events.
func (s *source) repeatTransaction() {
	if s.offset.partial != (partial{}) {
		s.log.Warn("the offset lies within a transaction of another binlog; its first changes are repeated", "gtid", s.offset.partial.gtid)
	}
	s.offset.partial = partial{}
}

func (s *stream) begin(b *trackedBatch, e *binlog.Event) error {
	at := binlog.Position{File: s.decoder.Position.File, Offset: e.Start}
	if s.resuming {
		// Without a GTID, the offset is the start of BEGIN or of the short event before it. If
		// another transaction comes first, repeating changes is better than losing some.
		const maxGroupSize = 128
		want := s.offset.partial
		distance := at.Offset - s.offset.position.Offset
		if (want.gtid == string(s.tx.gtid) && want.gtid != "") || (want.gtid == "" && at.File == s.offset.position.File && distance >= 0 && distance <= maxGroupSize) {
			s.tx.skip = want
		} else {
			s.log.Warn("the offset lies within a transaction that is not the next one in the binlog; its first changes may be repeated", "position", at.String())
			s.offset.position = at
			s.offset.partial = partial{}
		}
	}
	s.resuming = false
	s.started = true
	s.tx.open = true
	s.tx.begun = true
	s.transactions++
	if s.tx.start.File == "" {
		s.tx.start = at
	}
	s.lookAhead()
	s.emitter.Replaying = s.tx.skip.events > 0
	if !s.config.common.Transactions() {
		return nil
	}
	id := string(s.tx.gtid)
	if id == "" {
		id = fmt.Sprintf("file=%s,pos=%d", at.File, at.Offset)
	}
	s.emitter.Source.Time = s.timeOf(e)
	return s.emitter.Begin(b, id)
}

// commit ends a transaction or a statement outside of one.
func (s *stream) commit(b *trackedBatch, e *binlog.Event) error {
	s.emitter.Source.Time = s.timeOf(e)
	if err := s.emitter.End(b); err != nil {
		return err
	}
	s.warnOfAmbiguousRollback()
	s.endReplay()
	if s.tx.group.GTID.IsZero() && s.tx.open {
		s.offset.gtids = nil // a set cannot say that this transaction is done
	} else if s.offset.gtids != nil {
		s.offset.gtids.Add(s.tx.group.GTID)
	}
	if s.tx.changes {
		s.lastChange = s.decoder.Position
	}
	s.offset.position = s.decoder.Position
	s.offset.partial = partial{}
	s.offset.serverID = int64(e.ServerID)
	s.offset.time = e.Time
	s.tx = transaction{gtid: s.tx.gtid[:0], query: s.tx.query[:0], tables: s.tx.tables[:0]}
	s.resuming = false
	s.started = true
	s.emitter.Replaying = false
	clear(s.byID)
	return nil
}

// timeOf follows Debezium, which prefers MySQL's time of the commit if GTIDs are on.
func (s *stream) timeOf(e *binlog.Event) time.Time {
	if g := &s.tx.group; g.CommitMicros != 0 && !g.GTID.IsZero() {
		return time.UnixMicro(g.CommitMicros)
	}
	return time.Unix(e.Time, 0)
}

// setEventSource describes an event of the binlog.
func (s *stream) setEventSource(id cdc.TableID, e *binlog.Event) {
	s.setSource(id, s.timeOf(e))
	fields := s.emitter.Source.Fields
	fields[sourceServerID] = connect.Int64Value(int64(e.ServerID))
	fields[sourceThread] = s.tx.thread
	fields[sourceFile] = connect.StringValue(s.decoder.Position.File)
	fields[sourcePos] = connect.Int64Value(e.Start)
	if len(s.tx.gtid) > 0 {
		fields[sourceGTID] = connect.TextValue(s.tx.gtid)
	}
	if len(s.tx.query) > 0 {
		fields[sourceQuery] = connect.TextValue(s.tx.query)
	}
}

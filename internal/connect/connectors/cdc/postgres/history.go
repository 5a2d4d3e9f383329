package postgres

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/drivers/dbconn"
)

// probeInterval is the time between requests for the server's position while its log is compared with an offset.
const probeInterval = 100 * time.Millisecond

// releaseTimeout bounds the wait for the server to release the slot after that comparison.
const releaseTimeout = 5 * time.Minute

// history names the log that a position belongs to. A zero field is unknown.
type history struct {
	// system is the system identifier, which all physical copies of a cluster share.
	system string
	// timeline is unknown on a standby, where it can change while the log is read.
	timeline timeline
	// options is a checksum of the plugin's options, which decide what transactions the server sends.
	options int64
}

// timeline has its start as well as its number, because two promotions can choose the same number.
type timeline struct {
	id    int64
	start lsn
}

// lineage is a server's system identifier and its timelines, the current one last.
type lineage struct {
	system    string
	timelines []timeline
	// unread is why the history file could not be read. Only the current timeline is then known.
	unread error
}

// identify reads the lineage on a replication connection.
func (s *session) identify(ctx context.Context) (lineage, error) {
	row, err := s.row(ctx, "IDENTIFY_SYSTEM")
	if err != nil {
		return lineage{}, err
	}
	current := integer(row[1])
	var file string
	var unread error
	if current > 1 {
		response, err := s.row(ctx, fmt.Sprint("TIMELINE_HISTORY ", current))
		switch {
		case dbconn.Classify(err) != dbconn.Passing || isMissingFile(err):
			unread = err // a server need not have the file, as after pg_resetwal
		case err != nil:
			return lineage{}, err
		default:
			file = response[1]
		}
	}
	return lineage{system: row[0], timelines: parseTimelines(file, current), unread: unread}, nil
}

// parseTimelines reads a history file, whose lines have an earlier timeline and the position at which it ended.
func parseTimelines(file string, current int64) (timelines []timeline) {
	var start lsn
	for line := range strings.Lines(file) {
		fields := strings.Fields(line)
		if len(fields) >= 2 && integer(fields[0]) > 0 {
			timelines = append(timelines, timeline{id: integer(fields[0]), start: start})
			start = parseLSN(fields[1])
		}
	}
	return append(timelines, timeline{id: current, start: start})
}

// checkComparable fails if only the history file can show whether the lineage includes a history, and it was not read.
func (l lineage) checkComparable(h history) error {
	current := l.timelines[len(l.timelines)-1].id
	otherSystem := h.system != "" && h.system != l.system
	if l.unread == nil || otherSystem || h.timeline.id == 0 || h.timeline.id >= current {
		return nil
	}
	return connect.Fatal(fmt.Errorf("cannot check whether the server's timeline %d continues the timeline %d of the connector's offset, because TIMELINE_HISTORY failed: %w. "+
		"The slot and the offset are kept. Allow that command or restore pg_wal/%08X.history, and restart the task; "+
		"or drop the slot and reset the connector's offsets for a new snapshot", current, h.timeline.id, l.unread, current))
}

// conflict says why the lineage does not include a history up to a position, or returns "".
func (l lineage) conflict(h history, upTo lsn) string {
	if h.system != "" && h.system != l.system {
		return fmt.Sprintf("belongs to the database system %s, and the connector's offset to the system %s: the database was replaced", l.system, h.system)
	}
	if h.timeline.id == 0 {
		return ""
	}
	current := len(l.timelines) - 1
	for i, t := range l.timelines {
		switch {
		case t.id != h.timeline.id:
		case t.start != h.timeline.start && t.start != 0 && h.timeline.start != 0:
		case i < current && l.timelines[i+1].start < upTo:
			return fmt.Sprintf("belongs to a log that left timeline %d at %v, before the connector's offset %v: a standby that was behind was promoted, or a backup was restored",
				t.id, l.timelines[i+1].start, upTo)
		default:
			return ""
		}
	}
	return fmt.Sprintf("belongs to timeline %d, which does not continue the timeline %d of the connector's offset: another server was promoted, or a backup was restored",
		l.timelines[current].id, h.timeline.id)
}

// checkHistory sets s.history to the server's. It says why the slot cannot continue from the offset, or
// returns "" (invariant 4). The slot and the offset may be nil.
func (s *source) checkHistory(ctx context.Context, slot *slotState, o *offset) (string, error) {
	session, err := s.login(ctx, "database")
	if err != nil {
		return "", err
	}
	defer session.close()
	server, err := session.identify(ctx)
	if err != nil {
		return "", err
	}
	s.history = history{system: server.system, options: int64(crc32.ChecksumIEEE([]byte(s.publication + "\x00" + s.origin)))}
	if !s.standby {
		s.history.timeline = server.timelines[len(server.timelines)-1]
	}
	if cause := s.gap(slot, o); cause != "" || o == nil {
		return cause, nil
	}
	if err := server.checkComparable(o.history); err != nil {
		return "", err
	}
	if cause := server.conflict(o.history, o.reach()); cause != "" {
		return cause, nil
	}
	p := newProbe(o, slot.confirmed, s.history.options)
	if p == nil {
		return "", nil
	}
	pid := session.conn.PID()
	conn, err := startReplication(ctx, session, s.startCommand(p.from), probeInterval, func() lsn { return 0 })
	if err != nil {
		return "", fmt.Errorf("read the replication slot %s: %w", s.slot, err)
	}
	err = p.run(ctx, conn)
	conn.close()
	if err == nil {
		err = s.awaitRelease(ctx, pid)
	}
	if err != nil || !p.differs {
		return "", err
	}
	return fmt.Sprintf("has other transactions before the connector's offset %v than the connector has read: the database was restored or replaced", o.reach()), nil
}

// awaitRelease waits until the probe's server process has released the slot, or for releaseTimeout. Within a
// large transaction that process is slow to notice a closed connection. A restart would not help, because
// the next probe would leave it in the same transaction.
func (s *source) awaitRelease(ctx context.Context, pid uint32) error {
	query := fmt.Sprintf("SELECT active_pid FROM pg_replication_slots WHERE slot_name = %s AND active_pid = %d", literal(s.slot), pid)
	for deadline := time.Now().Add(releaseTimeout); time.Now().Before(deadline); {
		rows, err := s.catalog.query(ctx, query)
		if err != nil || len(rows) == 0 {
			return err
		}
		if !retry.Sleep(ctx, probeInterval) {
			return ctx.Err()
		}
	}
	return nil
}

// probe reads the log between the slot and the offset again. A copy of the data directory that is
// started without a promotion keeps its system identifier, its timeline and its slots, so only its
// transactions show that the log has taken another course.
type probe struct {
	position
	from lsn
	// awaited is set until the server has sent the offset's last transaction, if the slot still has it.
	awaited bool

	done, differs bool
}

// newProbe returns nil if there is nothing to compare.
func newProbe(o *offset, confirmed lsn, options int64) *probe {
	p := &probe{position: o.position, from: max(o.last, confirmed), awaited: o.micros != 0 && o.last != 0 && o.last >= confirmed}
	switch {
	case o.last != 0 && o.history.options != options:
		return nil
	case o.last == 0 && (o.debezium || o.micros == 0 || o.kind != ""):
		return nil // the offset's time need not be that of the last commit before it
	case !p.awaited && p.from >= o.commit:
		return nil
	}
	return p
}

func (p *probe) run(ctx context.Context, conn *replication) error {
	for !p.done {
		kind, body, err := conn.next(ctx, pollTime)
		if err != nil {
			return err
		}
		if kind != 'd' {
			continue
		}
		d := decoder{data: body}
		switch kind, at := d.byte(), d.lsn(); kind {
		case 'k':
			p.keepalive(at)
		case 'w':
			d.take(16)
			if d.byte() == 'B' {
				commit := d.lsn()
				p.begin(commit, d.time().UnixMicro())
			}
		}
		if d.err != nil {
			return d.err
		}
	}
	return nil
}

func (p *probe) keepalive(sent lsn) {
	if p.awaited {
		p.differs = sent > p.last
		p.done = p.differs
		return
	}
	p.done = sent >= p.commit
}

// begin takes the start of a transaction's commit record and its commit time.
func (p *probe) begin(commit lsn, micros int64) {
	switch {
	case p.awaited:
		p.awaited = false
		p.differs = commit != p.last || micros != p.micros
		p.done = p.differs || commit >= p.commit
	case commit >= p.commit:
		p.done = true
	case p.last == 0:
		// The offset has only the time of its last transaction. Those of a restored server are later.
		p.differs = micros > p.micros
	default:
		p.differs = true
		p.done = true
	}
}

// checkUnchanged makes the task open again if the server or the slot is no longer the one that was
// checked. Nothing holds the slot during a snapshot, and the server would skip to a later position in silence.
func (s *source) checkUnchanged(ctx context.Context, replication *session) error {
	server, err := replication.identify(ctx)
	if err != nil {
		return err
	}
	slot, err := s.findSlot(ctx)
	if err != nil {
		return err
	}
	promoted := !s.standby && server.timelines[len(server.timelines)-1] != s.history.timeline
	if server.system != s.history.system || promoted || slot == nil || slot.confirmed > s.position.commit {
		return restartError("the server or the replication slot " + s.slot + " has changed since the task started; the offset is checked again")
	}
	return nil
}

// openWithoutSlot begins the snapshot of snapshot.mode=initial_only, whose user may not be allowed to
// replicate. An interrupted snapshot of another system, or of a longer log, starts again.
func (s *source) openWithoutSlot(ctx context.Context, stored *offset) error {
	s.position.commit = cmp.Or(s.position.commit, s.endAtOpen)
	if stored != nil && stored.snapshot == nil {
		s.history = stored.history
		return nil
	}
	switch row, err := s.catalog.row(ctx, "SELECT system_identifier FROM pg_control_system()"); {
	case err == nil:
		s.history.system = row[0]
	case dbconn.Classify(err) == dbconn.Passing:
		return err
	}
	if stored != nil && (stored.commit > s.endAtOpen || (stored.history.system != "" && stored.history.system != s.history.system)) {
		s.log.Warn("the database was restored or replaced, so the snapshot starts again")
		stored = nil
		s.position = position{commit: s.endAtOpen}
	}
	if err := s.planSnapshot(ctx, stored); err != nil {
		return err
	}
	return s.snapshot.begin(ctx, "")
}

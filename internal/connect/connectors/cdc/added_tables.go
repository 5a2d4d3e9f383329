package cdc

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
)

// A table that comes to match the lists has rows for which the log has no events. The offset names the tables that
// are accounted for, and any other gets a blocking snapshot. That snapshot is requested by a signal of the
// connector's own, so the request enters the offset together with the table, and a new task continues it.

const (
	knownKey     = "captured_tables"
	knownVersion = "1"
	// addedSignal is the type of the signal, whose data are the digests of the tables' names.
	addedSignal = "snapshot-added-tables"
	// maxKnownTables bounds the tables that the offset names, at up to 16 bytes for each.
	maxKnownTables = 10_000
	digestSize     = 8
)

// CapturedTable is a table that matches the lists.
type CapturedTable struct {
	ID TableID
	// Identity tells the table from others. The default is its name.
	Identity string
	// Membership changes whenever the server begins to send the table's changes again. It is empty if the
	// server sends those of any table, so that it leaves no gap when one table replaces another.
	Membership string
	// Unsent is set while the server does not send the table's changes.
	Unsent bool
	// Logged is set if the server has sent all changes of the table under this name since it was created.
	Logged bool
	// PublishedInTime is set if the Membership is no later than the transaction that gave the table its name.
	PublishedInTime bool
	// MissesDeletes is set if rows have been deleted from the table, and a gap before its Membership needs a decision.
	MissesDeletes bool
}

// ErrGap is the cause of the fatal error for deletes that have no events.
var ErrGap = errors.New("its copies keep any rows that were deleted")

const gapPage = "see barnabas manual connect/cdc-postgresql#new-and-replaced-tables"

// unsentDigest stands for a table that has been seen as Unsent, and digest for one that needs no snapshot.
func (t CapturedTable) unsentDigest() string { return digest("unsent " + t.identity()) }
func (t CapturedTable) digest() string       { return digest(t.Membership + " " + t.identity()) }

// nameDigest stands for a name under which changes have been captured. For a table without Identity or Membership, it is its digest.
func (t CapturedTable) nameDigest() string { return digest(" " + t.ID.String()) }

func (t CapturedTable) identity() string {
	if t.Identity == "" {
		return t.ID.String()
	}
	return t.Identity
}

// Digest returns eight characters that stand for the name in an offset.
func (id TableID) Digest() string { return digest(id.String()) }

// digests is a set of results of digest.
type digests map[string]bool

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:digestSize*3/4])
}

func (d digests) encode() string { return strings.Join(sorting.Keys(d), "") }

func parseDigests(text string) digests {
	d := digests{}
	for ; len(text) >= digestSize; text = text[digestSize:] {
		d[text[:digestSize]] = true
	}
	return d
}

// knownTables is what the offset says about the captured tables.
type knownTables struct {
	// tables is nil if it says nothing. The present tables then count as accounted for.
	tables digests
	// lists is the fingerprint of the lists that selected them.
	lists string
	// stored is the offset's field, or "".
	stored string
}

func (k *knownTables) load(offset connect.Position) error {
	text, found := offset[knownKey].(string)
	if !found {
		return nil
	}
	parts := strings.Split(text, ":")
	if len(parts) != 3 || parts[0] != knownVersion || len(parts[2])%digestSize != 0 {
		return connect.Fatal(errors.New(knownKey + " in the connector's offset is damaged or from a later release; remove it, and the present tables count as read"))
	}
	*k = knownTables{tables: parseDigests(parts[2]), lists: parts[1], stored: text}
	return nil
}

func (c *Config) listsFingerprint() string {
	return Fingerprint(fmt.Sprintf("%q %q", c.namespaces.expressions(), c.tables.expressions()))
}

// AdoptTables makes the next FollowTables count all tables as accounted for. The connector calls it if an
// initial snapshot will read them.
func (n *Incremental) AdoptTables() { n.known.tables = nil }

// FollowTables takes all tables that match the lists now, and requests a snapshot of those that are new.
func (n *Incremental) FollowTables(tables []CapturedTable) error {
	// Under other lists, the task may have skipped the changes of a table that is Logged.
	sameLists := n.known.lists == n.emitter.config.listsFingerprint()
	present := make(digests, len(tables))
	var added []TableID
	for _, t := range tables {
		followed := n.known.tables[t.nameDigest()]
		if followed || !t.Unsent {
			present[t.nameDigest()] = true
		}
		if t.Unsent {
			present[t.unsentDigest()] = true
			continue
		}
		present[t.digest()] = true
		if n.known.tables == nil || n.known.tables[t.digest()] {
			continue
		}
		// Online migrations end by giving a copy with the same rows the name of the table.
		takesOver := followed && (t.Membership == "" || t.PublishedInTime)
		wasUnsent := n.known.tables[t.unsentDigest()]
		if !wasUnsent && (takesOver || (t.Logged && sameLists)) {
			if followed && t.Logged {
				n.noteDropped(t.ID, "has been created again, and the rows of the former table have no deletes")
			}
			continue
		}
		if followed && wasUnsent && t.MissesDeletes && n.emitter.config.StopsAtBadEvents() {
			return connect.Fatal(fmt.Errorf("the table %s has been replaced, and its deletes until it was published have no events, so %w. "+
				"To go on with a snapshot of it, start once with event.processing.failure.handling.mode=warn; %s", t.ID, ErrGap, gapPage))
		}
		added = append(added, t.ID)
		if followed {
			// A snapshot cannot repair the deletes among those changes.
			n.noteDropped(t.ID, "has been replaced or published again, and its changes in between have no events, so "+ErrGap.Error())
		}
	}
	if err := n.requestAdded(added); err != nil {
		return err
	}
	n.setKnown(present, len(tables))
	return nil
}

// ReportLateTable counts the changes that a new table had before it was published. FollowTables counts those of one that replaces another.
func (n *Incremental) ReportLateTable(id TableID) {
	if !n.known.tables[CapturedTable{ID: id}.nameDigest()] {
		n.noteDropped(id, "had changes before it was published, which have no events; a snapshot shows only the rows that they leave")
	}
}

// tableGap makes the worker count a gap, and no record.
type tableGap struct{ error }

func (tableGap) Gap() {}

// noteDropped counts a time for which the server has not sent the changes of a table.
func (n *Incremental) noteDropped(id TableID, predicate string) {
	n.emitter.task.NoteDropped(&connect.Record{Topic: n.emitter.config.topic(id)}, tableGap{fmt.Errorf("the table %s %s; %s", id, predicate, gapPage)})
}

// FollowTable is FollowTables for one table that the log shows to have been created or renamed.
func (n *Incremental) FollowTable(t CapturedTable) error {
	if n.known.tables == nil || n.known.tables[t.digest()] {
		return nil
	}
	if !t.Logged {
		if err := n.requestAdded([]TableID{t.ID}); err != nil {
			return err
		}
	}
	present := maps.Clone(n.known.tables)
	present[t.digest()] = true
	n.setKnown(present, len(present))
	return nil
}

// KnowsTable reports whether the offset accounts for a table, or FollowTables could not tell that it is new.
func (n *Incremental) KnowsTable(t CapturedTable) bool {
	return n.known.tables == nil || n.known.tables[t.digest()]
}

// ListsChanged reports whether the offset's tables were selected by other lists.
func (n *Incremental) ListsChanged() bool {
	return n.known.lists != n.emitter.config.listsFingerprint()
}

func (n *Incremental) setKnown(tables digests, count int) {
	var known knownTables
	if count > maxKnownTables {
		n.emitter.task.WarnOnce(fmt.Sprintf("more than %d tables are captured, so a table that is added needs a snapshot by signal", maxKnownTables))
	} else {
		known.tables = tables
		known.lists = n.emitter.config.listsFingerprint()
		known.stored = knownVersion + ":" + known.lists + ":" + tables.encode()
	}
	if known.stored != n.known.stored {
		n.modified()
	}
	n.known = known
}

func (n *Incremental) requestAdded(tables []TableID) error {
	c := n.emitter.config
	names := digests{}
	for _, id := range tables {
		read, err := c.Snapshots(id)
		switch {
		case err != nil:
			return err
		case c.isSignalTable(id):
		case read && !c.NoData:
			n.emitter.log.Info("a table is new to the connector, and gets a snapshot", "table", id.String())
			names[digest(id.String())] = true
		default:
			n.emitter.log.Warn("a table is new to the connector, and snapshot.mode or snapshot.include.collection.list leaves out the rows that it has; "+
				"a snapshot by signal reads them", "table", id.String())
		}
	}
	if len(names) > 0 {
		n.state.Signals = append(n.state.Signals, signal{ID: "added tables", Type: addedSignal, Data: names.encode()})
		n.modified()
	}
	return nil
}

// beginAdded handles an addedSignal. A table that is gone by now needs no snapshot.
func (n *Incremental) beginAdded(ctx context.Context, s signal) error {
	tables, err := n.reader.Tables(ctx)
	if err != nil {
		return err
	}
	names := parseDigests(s.Data)
	request := &Blocking{signals: n, queries: map[TableID]string{}, Added: true}
	for _, id := range tables {
		if names[digest(id.String())] {
			request.queries[id] = n.emitter.config.SelectOverride(id)
		}
	}
	if len(request.queries) > 0 {
		n.blocking = request
		n.window = nil // its rows could be older than those of the snapshot
	}
	return nil
}
